"""The frame of the benchmarks that measure a command's CPU time beside a broker and a registry."""

import argparse
import os
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable
from statistics import median

from figures import ROUNDS, Figures
from harness import KAVKA
from page import add_save_option, save

PARTITIONS = 6
TOLERANCE = 1.1
SHELL = ["bash", "-o", "pipefail", "-c"]
READ = "$KAVKA consumer --from-beginning --exit --quiet"

Times = dict[str, float]


def cpu_seconds(command: str) -> float:
    """The user and system time of a shell command, including its child processes."""
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    subprocess.run([*SHELL, command], check=True, stdout=subprocess.DEVNULL)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def measure(commands: dict[str, tuple[str, int]], rounds: int) -> list[Times]:
    """`commands`: by name, each with the number of lines that it must print, or 0 for any."""
    for name, (command, lines) in commands.items():
        if lines and subprocess.check_output([*SHELL, command]).count(b"\n") != lines:
            sys.exit(f"{name}: wrong number of records")
    return [{name: cpu_seconds(command) for name, (command, _) in commands.items()}
            for _ in range(rounds)]


def add_row(figures: Figures, title: str, ours: list[float], baseline: list[float],
            goal: float | None) -> bool:
    """Returns whether the ratio meets its goal."""
    figures.add(title, {"kavka": ours, "baseline": baseline}, "s")
    if goal and median(ours) > median(baseline) * goal * TOLERANCE:
        print(f"  misses the goal of {goal} times the baseline")
        return False
    return True


def main(parser: argparse.ArgumentParser, topics: Iterable[str],
         run: Callable[[Figures, argparse.Namespace], bool]) -> int:
    """Starts the script again under `kavka run`. There, it calls `run` in an empty directory."""
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--in-directory", help=argparse.SUPPRESS)
    add_save_option(parser)
    args = parser.parse_args()
    if args.in_directory:
        os.chdir(args.in_directory)
        figures = Figures(args.in_directory)
        is_met = run(figures, args)
        if args.save:
            save(figures, os.environ["KAVKA"], args.save)
        return 0 if is_met else 1
    options = [f"--topic={name}:{PARTITIONS}" for name in topics]
    with tempfile.TemporaryDirectory() as directory:
        again = [sys.executable, *sys.argv, "--in-directory", directory]
        environment = {**os.environ, "KAVKA": os.path.abspath(KAVKA), "HOME": directory}
        return subprocess.call([KAVKA, "run", "--registry", *options, "--", *again],
                               env=environment)
