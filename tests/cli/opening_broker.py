"""Runs kavka against a broker that behaves like Apache's while it opens the logs that it has begun
to lead: it lists no groups, and refuses to list or fetch offsets. That begins with a listing of
groups, and ends with the second refusal. The command must read relay.properties."""

import argparse
import os
import re
import subprocess
import sys
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("support", "sweep")]

import faults

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--after", type=int, default=0, help="the number of complete listings before")
parser.add_argument("--opened", action="store_true",
                    help="the logs are open, but the load of the groups is not scheduled yet")
parser.add_argument("--unknown-topic", action="store_true",
                    help="the offsets topic is reported as unknown")
parser.add_argument("broker")
parser.add_argument("command", nargs=argparse.REMAINDER)
args = parser.parse_args()

REFUSALS = {"OffsetFetch": "NOT_COORDINATOR"}
if not args.opened:
    REFUSALS["ListOffsets"] = "NOT_LEADER_OR_FOLLOWER"


class Opening(faults.Proxies):
    refusal_count = 0

    def _failure(self, request):
        super()._failure(request)
        if self.requests["ListGroups"] <= args.after or self.refusal_count >= 2:
            return None
        self.refusal_count += request in REFUSALS
        return "NONE" if request == "ListGroups" else REFUSALS.get(request)


def write_renamed(connection, frame, write=faults.write_frame):
    """Swaps the name of the offsets topic with an unused one, in both directions."""
    names = {b"__consumer_offsets": b"__consumer_offsetz",
             b"__consumer_offsetz": b"__consumer_offsets"}
    write(connection, re.sub(b"|".join(names), lambda name: names[name[0]], frame))


if args.unknown_topic:
    faults.write_frame = write_renamed

with Opening(None) as proxies:
    relay = proxies.kafka(args.broker)
    Path("relay.properties").write_text(f"kavka.address.map={args.broker}={relay}\n")
    status = subprocess.call([os.environ["KAVKA_BIN"], *args.command])
    assert proxies.requests["ListGroups"] > args.after
    print(proxies.requests["OffsetFetch"], "OffsetFetch requests")
    sys.exit(status)
