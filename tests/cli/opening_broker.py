"""opening_broker.py BROKER ARGUMENT...: runs kavka against a broker that behaves like Apache's
while it opens the logs that it has begun to lead: it lists no groups, and refuses to list offsets.
That ends with the second refusal."""

import os
import subprocess
import sys
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("support", "sweep")]

import faults

BROKER, *ARGUMENTS = sys.argv[1:]


class Opening(faults.Proxies):
    def _failure(self, request):
        is_opening = self.requests["ListOffsets"] < 2
        super()._failure(request)
        if is_opening:
            return {"ListGroups": "NONE", "ListOffsets": "NOT_LEADER_OR_FOLLOWER"}.get(request)
        return None


with Opening(None) as proxies:
    Path("client.properties").write_text(f"kavka.address.map={BROKER}={proxies.kafka(BROKER)}\n")
    sys.exit(subprocess.call([os.environ["KAVKA_BIN"], *ARGUMENTS, "-b", BROKER,
                              "--command-config", "client.properties"]))
