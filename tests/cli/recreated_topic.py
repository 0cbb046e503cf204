"""recreated_topic.py BROKER TOPIC: runs `topics delete --if-exists`, loses the response, and
creates the topic again before the retry arrives."""

import os
import subprocess
import sys
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("support", "sweep")]

from faults import LOST, Fault, Proxies

BROKER, TOPIC = sys.argv[1:]


def topics(*words):
    subprocess.run([os.environ["KAVKA_BIN"], "topics", *words, "-b", BROKER], check=True)


class Recreating(Proxies):
    def _failure(self, request):
        if request == "DeleteTopics" and self.requests[request] == 1:
            topics("create", TOPIC, "-p", "2", "--wait")
        return super()._failure(request)


with Recreating(Fault("DeleteTopics", LOST, 1)) as proxies:
    Path("client.properties").write_text(f"kavka.address.map={BROKER}={proxies.kafka(BROKER)}\n")
    topics("delete", TOPIC, "--if-exists", "--command-config", "client.properties")
