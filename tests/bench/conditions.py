"""The conditions of a measurement: how busy the machine is, and whether a JVM has warmed up."""

import contextlib
import os
import time
from collections.abc import Callable
from pathlib import Path
from statistics import median

TICK_S = 1 / os.sysconf("SC_CLK_TCK")
# Over a shorter time, the kernel's counters are too coarse for a utilization.
UTILIZATION_MIN_S = 10 * TICK_S
LEVEL_ROUNDS, LEVEL_TOLERANCE = 3, 0.05


def idle_seconds():
    """The mean over the processors that this process may use, including waits for I/O."""
    names = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    rows = map(str.split, Path("/proc/stat").read_text().splitlines())
    return sum(int(row[4]) + int(row[5]) for row in rows if row[0] in names) * TICK_S / len(names)


class Meter:
    """Measures from its creation."""

    def __init__(self, process=None):
        self.process, self.cpu = process, process and process.cpu_seconds()
        self.begin, self.idle = time.monotonic(), idle_seconds()

    def read(self):
        """The elapsed "seconds", the process's "cpu" seconds, and the machine's "utilization"."""
        seconds = time.monotonic() - self.begin
        result = {"seconds": seconds, "utilization": None}
        if self.process:
            result["cpu"] = self.process.cpu_seconds() - self.cpu
        if seconds >= UTILIZATION_MIN_S:
            result["utilization"] = max(0, 1 - (idle_seconds() - self.idle) / seconds)
        return result


def compiler_seconds(pids):
    """The CPU time of each JIT compiler thread in these JVMs."""
    seconds = {}
    for pid in pids:
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                name, _, fields = (thread / "stat").read_text().rpartition(")")
                if "CompilerThre" in name:  # the kernel keeps 15 characters
                    seconds[thread.name] = sum(map(int, fields.split()[11:13])) * TICK_S
    return seconds


class Trend:
    """The CPU time of Apache's broker over rounds of the same work."""

    def __init__(self, broker):
        self.broker = broker
        self.costs, self.compiler_shares = [], []

    @contextlib.contextmanager
    def round(self):
        cpu, before = self.broker.cpu_seconds(), compiler_seconds(self.broker.pids())
        yield
        cost, after = self.broker.cpu_seconds() - cpu, compiler_seconds(self.broker.pids())
        self.costs.append(cost)
        self.compiler_shares.append(sum(after[t] - before.get(t, 0) for t in after) / cost)

    def compiler_share(self):
        return median(self.compiler_shares[-LEVEL_ROUNDS:])

    def is_level(self):
        """The cost alone does not show it: that is also constant while the compiler works through
        a long queue."""
        if len(self.costs) < 2 * LEVEL_ROUNDS:
            return False
        earlier, latest = self.costs[-2 * LEVEL_ROUNDS:-LEVEL_ROUNDS], self.costs[-LEVEL_ROUNDS:]
        return (median(latest) >= (1 - LEVEL_TOLERANCE) * median(earlier)
                and self.compiler_share() <= LEVEL_TOLERANCE)

    def warm_up(self, run_round: Callable[[], object], limit_s: float) -> bool:
        """Repeats `run_round`, which must enter round() once. Returns whether the CPU time became
        level in time."""
        begin = time.monotonic()
        while True:
            run_round()
            seconds = time.monotonic() - begin
            if self.is_level() or seconds >= limit_s:
                break
        print(f"(Apache is {'level' if self.is_level() else 'not level'} after round "
              f"{len(self.costs)}, {seconds:.0f} s: {self.costs[-1] / self.costs[0]:.0%} of the "
              f"first round's CPU time, {self.compiler_share():.0%} in the compiler)", flush=True)
        return self.is_level()
