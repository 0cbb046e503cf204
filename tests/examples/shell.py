"""Runs shell scripts in a scratch directory that is also their home."""

import os
import re
import subprocess
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("KAVKA_BUILD", TOP / "build/release"))
KAVKA = Path(os.environ.get("KAVKA_BIN", BUILD / "kavka")).resolve()
DEADLINE_S = 120
WARNING = re.compile(r"^kavka[a-z -]*: warning: .*", re.MULTILINE)


class Failure(Exception):
    pass


def reject_warnings(output):
    """An ordinary run is quiet."""
    if warning := WARNING.search(output.read_text(errors="replace")):
        raise Failure(f"it warns: {warning[0]}")


def start(script, directory, output_name="output", prefix=()):
    environment = {
        "AWS_EC2_METADATA_DISABLED": "true",
        "PATH": f"{directory}/bin:{os.environ['PATH']}",
        "HOME": directory,
        "XDG_STATE_HOME": f"{directory}/state",
    }
    # Not a pipe: daemons would hold it open.
    with open(f"{directory}/{output_name}", "w") as output:
        return subprocess.Popen(
            [*prefix, "bash", "-ec", script],
            cwd=directory,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
        )


def finish(process, accepted=(0,)):
    try:
        status = process.wait(DEADLINE_S)
    except subprocess.TimeoutExpired:
        process.kill()
        raise Failure("it does not end") from None
    if status not in accepted:
        raise Failure(f"exit status {status}")
