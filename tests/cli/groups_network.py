"""groups and wait over a slow link and during outages; run by groups-network.bats."""

import json
import os
import signal
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from distant_cluster import DistantCluster
from harness import execute
from slow_link import SlowLink

NAMES = [f"g{i}" for i in range(60)]
GROUPS = " ".join(f"--group {name}" for name in NAMES)
PARTIAL = 7
# A frozen broker stays in the metadata.
CONFIGS = {"broker.session.timeout.ms": 600000, "offsets.topic.replication.factor": 1,
           "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
           "allow.everyone.if.no.acl.found": "true"}


def objects(done):
    return [json.loads(line) for line in done.stdout.splitlines()]


class Groups(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.link = self.enterContext(SlowLink())
        self.cluster = self.enterContext(
            DistantCluster(os.environ["KAVKA_BIN"], self.link, directory, CONFIGS))
        self.cluster.near("topics create t --replica-assignment 1,2,3 --wait")
        self.cluster.near(f"groups reset --create {GROUPS} --topic t --to-earliest --execute")

    def run_all(self, commands, protocol="PLAINTEXT", status=0):
        def run(command):
            return self.cluster.run(f"{command} {self.cluster.options(protocol)}", status=status)

        with ThreadPoolExecutor(len(commands)) as pool:
            return list(pool.map(run, commands))

    def groups_without(self, node):
        groups = objects(self.cluster.near("groups describe --all-groups --json --timeout 60s"))
        return sorted(group["group"] for group in groups if group["coordinator"] != node)

    def test_round_trips(self):
        self.link.rtt_ms = 30
        for command in ("describe", "reset --shift-by 1 --execute", "delete"):
            self.link.reset_round_trips()
            self.run_all([f"groups {command} {GROUPS}"])
            self.assertLess(self.link.round_trips, len(NAMES), command)

    def test_round_trips_of_many_groups(self):
        groups = " ".join(f"--group many{i}" for i in range(2000))
        self.link.rtt_ms = 100
        for command in ("reset --create --topic t --to-earliest --execute", "delete"):
            self.link.reset_round_trips()
            self.run_all([f"groups {command} {groups}"])
            self.assertLess(self.link.round_trips, 20, command)

    def at_terminal(self, command):
        line = f"{self.cluster.binary} {command} {self.cluster.options('SASL_SSL')}"
        return execute("script", "-qec", line, "/dev/null", cwd=self.cluster.directory,
                       env=self.cluster.env | {"NO_COLOR": "1"}).stdout

    def test_distant_summaries(self):
        groups = " ".join(f"--group many{i}" for i in range(2000))
        self.cluster.near(f"groups reset --create {groups} --topic t --to-earliest --execute")
        self.cluster.near("producer t", "record\n")
        self.link.rtt_ms = 300
        with ThreadPoolExecutor() as pool:
            topic, listed = pool.map(self.at_terminal, ["topics describe t", "groups list"])
        self.assertIn("g0 (Empty, lag 1)", topic)
        self.assertNotIn("unknown", topic)
        self.assertEqual(sum(row.split()[-3:] == ["0", "1", "t"] for row in listed.splitlines()),
                         2000 + len(NAMES))

    def test_distant(self):
        self.link.rtt_ms = 600
        groups, _, consumer = self.run_all(
            ["groups describe --all-groups --json",
             "wait --timeout 4m --ready --in-sync --group g0 --caught-up",
             "consumer t --group g1 --exit"], "SASL_SSL")
        self.assertNotIn("warning", consumer.stderr)
        self.assertEqual((len(objects(groups)), groups.stderr), (len(NAMES), ""))

    def test_frozen_broker(self):
        known = self.groups_without(3)
        self.cluster[3].signal(signal.SIGSTOP)
        listed, every, named = self.run_all(
            ["groups list --json", "groups describe --all-groups --json",
             f"groups describe {GROUPS} --json"], status=PARTIAL)
        for done in listed, every, named:
            self.assertEqual(sorted(group["group"] for group in objects(done)), known)
        self.assertIn("cannot list the groups of broker 3", listed.stderr)
        self.assertIn("log offsets of t-2", every.stderr)
        for name in set(NAMES) - set(known):
            self.assertIn(f"group {name}:", named.stderr)

    def test_offline_partition(self):
        known = self.groups_without(3)
        self.cluster[3].stop()
        self.cluster.near("wait --ready")
        # Waiting for a leader would outlast the test.
        done, listed = self.run_all([f"groups describe {known[0]} --json --timeout 3600s",
                                     "groups list"])
        self.assertIn("log offsets of t-2", done.stderr)
        self.assertEqual([group["totalLag"] for group in objects(done)], [None])
        [top] = objects(self.cluster.near("top --once --json"))
        [topic] = [topic for topic in top["topics"] if topic["topic"] == "t"]
        self.assertEqual({top["totalLag"], topic["records"], topic["bytes"],
                          topic["allReplicasBytes"], top["groups"][0]["totalLag"]}, {None})
        self.assertIsNone(objects(self.cluster.near("topics list t --sizes --json"))[0]["bytes"])
        plan = objects(self.cluster.near("reassign --topic t --replication-factor 1 --dry-run "
                                         "--json"))[0]
        self.assertEqual([broker["before"]["bytes"] for broker in plan["brokers"]], [0, 0, None])
        self.assertIn("groups may be missing", listed.stderr)
        for command in "reset --topic t:0 --to-latest --execute", "delete":
            done = self.cluster.near(f"groups {command} --all-groups", status=PARTIAL)
            self.assertIn("groups may be missing", done.stderr)

    def test_offline_partition_of_a_hidden_topic(self):
        reset = "groups reset --all-groups --topic t:0 --to-latest --execute"
        self.cluster.near("acls add --topic __consumer_offsets --allow-principal User:other "
                          "--operation read")
        while "__consumer_offsets" in self.cluster.near("topics --list").stdout:
            pass
        self.assertEqual(self.cluster.near(reset).stderr, "")
        self.cluster[3].stop()
        self.cluster.near("wait --ready")
        self.assertIn("groups may be missing",
                      self.cluster.near(f"{reset} --timeout 3s", status=PARTIAL).stderr)


if __name__ == "__main__":
    unittest.main()
