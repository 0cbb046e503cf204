"""recreated_topic.py BROKER TOPIC [RETRY]: runs `topics delete --if-exists --wait`, loses the
response, and creates the topic again before the retry arrives. RETRY is an error for the retry, or
"old" if it finds a controller that cannot delete by id."""

import os
import re
import subprocess
import sys
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("support", "sweep")]

import faults

BROKER, TOPIC, RETRY = [*sys.argv[1:], None][:3]


def topics(*words):
    subprocess.run([os.environ["KAVKA_BIN"], "topics", *words, "-b", BROKER], check=True)


def write_downgraded(connection, frame, write=faults.write_frame):
    """In ApiVersions, lowers the maximum of DeleteTopics (key 20) from 6 to 5."""
    write(connection, re.sub(rb"(?<=\x00\x14\x00.\x00)\x06", b"\x05", frame))


class Recreating(faults.Proxies):
    def _failure(self, request):
        failure = super()._failure(request)
        if failure and RETRY == "old":
            faults.write_frame = write_downgraded
        elif request == "DeleteTopics" and not failure:
            topics("create", TOPIC, "-p", "2", "--wait")
            return None if RETRY == "old" else RETRY
        return failure


with Recreating(faults.Fault("DeleteTopics", faults.LOST, 1)) as proxies:
    Path("client.properties").write_text(f"kavka.address.map={BROKER}={proxies.kafka(BROKER)}\n")
    topics("delete", TOPIC, "--if-exists", "--wait", "--command-config", "client.properties")
