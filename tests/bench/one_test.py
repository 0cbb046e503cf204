"""The cost of a broker to one integration test. Every broker gets the same clients: kavka's
commands, so that no JVM starts for a client."""

import os
import shutil
import subprocess
import sys

from brokers import implementation
from conditions import Meter
from figures import columns
from harness import SUPPORT

RECORD_COUNT = 100
TEST = f"""
    "$0" topics create orders --partitions 3 --quiet
    seq {RECORD_COUNT} | "$0" producer orders
    "$0" consumer orders --group billing --from-beginning --max-messages {RECORD_COUNT} --quiet
"""


def on_kavka(test, directory):
    directory.mkdir()
    output = subprocess.check_output([test[-1], "run", "--", *test],
                                     env={**os.environ, "TMPDIR": str(directory)})
    directory.rmdir()
    return output


def on_apache(test, directory):
    """With the script's JVM flags for a quick start, and killed at the end, as kavka is."""
    script = SUPPORT / "apache-kafka"
    try:
        address = subprocess.check_output([script, "start", directory], text=True).split()[-1]
        return subprocess.check_output(test, env={**os.environ, "KAVKA_BOOTSTRAP_SERVERS": address})
    finally:
        subprocess.run([script, "kill", directory], check=True)
        shutil.rmtree(directory)


def measure(bench):
    runners = {"apache": on_apache, "kavka": on_kavka}
    results = {name: [] for name in bench.options.contenders}
    for number in range(bench.options.rounds + 1):
        for name, rounds in results.items():
            kind, binary = implementation(bench.options, name)
            meter = Meter()
            output = runners[kind](["sh", "-ec", TEST, binary], bench.directory / "test-cluster")
            result = meter.read()
            if sorted(map(int, output.split())) != list(range(1, RECORD_COUNT + 1)):
                sys.exit(f"{name}: the consumer did not receive the records")
            if number > 0:
                rounds.append(result)
    bench.figures.add("start, topic, produce, consume, clean up",
                      columns(results, lambda r: r["seconds"] * 1000), "ms")
