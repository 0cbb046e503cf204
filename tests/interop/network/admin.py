#!/usr/bin/env python3
"""Admin commands from afar, during an outage, and against a service that lacks admin APIs.

KAVKA_BIN=build/debug/kavka tests/interop/network/admin.py [unittest's arguments]

They must take no round trip per topic or partition, and print partial results during the outage.
The service is a proxy that hides the APIs.
"""

import contextlib
import json
import os
import signal
import socket
import socketserver
import struct
import subprocess
import sys
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from harness import HOST, KAVKA, Cluster, execute
from slow_link import SlowLink

API_VERSIONS, DESCRIBE_CONFIGS, ALTER_CONFIGS = 18, 32, 33
CLIENT_APIS = frozenset(range(API_VERSIONS + 1))
TIMED_OUT, PARTIAL = 6, 7
CONFIGS = {
    "offsets.topic.replication.factor": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "broker.session.timeout.ms": 600000,
}


class ApiFilter(socketserver.ThreadingTCPServer):
    """A proxy whose ApiVersions responses list only the keys in `apis`, and no features."""

    daemon_threads = True

    def __init__(self, broker_port):
        super().__init__((HOST, 0), None)
        self.broker_port, self.apis = broker_port, CLIENT_APIS
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, client, _address):
        with (
            contextlib.suppress(OSError),
            socket.create_connection((HOST, self.broker_port)) as broker,
        ):
            while request := self.receive(client):
                broker.sendall(struct.pack(">i", len(request)) + request)
                response = self.receive(broker)
                if response and struct.unpack_from(">h", request)[0] == API_VERSIONS:
                    response = self.restrict(response)
                client.sendall(struct.pack(">i", len(response)) + response)

    @staticmethod
    def receive(sock):
        size = int.from_bytes(sock.recv(4, socket.MSG_WAITALL), "big")
        return sock.recv(size, socket.MSG_WAITALL)

    def restrict(self, response):
        """The correlation id and error code precede a compact array of 7-byte entries. The
        throttle time follows it, and then the features as tagged fields."""
        end = 7 * response[6]
        entries = [response[pos : pos + 7] for pos in range(7, end, 7)]
        kept = [entry for entry in entries if struct.unpack_from(">h", entry)[0] in self.apis]
        rest = response[end : end + 4] + b"\0"
        return response[:6] + bytes([len(kept) + 1]) + b"".join(kept) + rest


class ClusterTest(unittest.TestCase):
    def setUp(self):
        self.home = self.enterContext(tempfile.TemporaryDirectory())
        self.link = self.enterContext(SlowLink())

    def start_cluster(self, broker_count, forward, configs=CONFIGS):
        """Node 0 is the controller, and fences no broker during a test. Clients reach a broker at
        the port that `forward` returns for its own."""
        cluster = self.enterContext(Cluster(tempfile.mkdtemp(dir=self.home), configs))
        # The controller probes the first listener, and fences a broker once that is refused.
        cluster.broker_listeners = ["FAR", "NEAR"]
        cluster.configs["inter.broker.listener.name"] = "NEAR"
        cluster.add(0, "controller")
        for node_id in range(1, broker_count + 1):
            node = cluster.add(node_id, "broker")
            node.advertised["FAR"] = forward(node.ports["FAR"])
        cluster.format()
        cluster.start()
        self.nodes = cluster.nodes
        self.near, self.far = cluster[1].address("NEAR"), f"{HOST}:{cluster[1].advertised['FAR']}"
        self.kavka(f"wait --brokers {broker_count}", server=self.near)

    def kavka(self, line, status=0, server=None, stdin=""):
        words = [KAVKA, *line.split(), "-b", server or self.far]
        env = {**os.environ, "HOME": self.home, "XDG_CONFIG_HOME": self.home}
        return execute(*words, stdin=stdin, status=status, seconds=120, env=env)

    def create(self, topics, options):
        self.kavka(f"topics create {' '.join(topics)} {options}", server=self.near)
        self.kavka("wait" + "".join(f" --topic {topic}" for topic in topics), server=self.near)


class RoundTrips(ClusterTest):
    """The bounds separate a constant from a count per topic; tests/bench has the exact figures."""

    def assert_round_trips(self, line, limit, server=None):
        self.link.rtt_ms = 100
        self.link.reset_round_trips()
        output = self.kavka(line, server=server).stdout
        self.assertLessEqual(self.link.round_trips, limit, line)
        return output

    def test_topics_share_requests(self):
        self.start_cluster(2, self.link.forward)
        topics = [f"t{i:03}" for i in range(260)]  # more than fit into one request
        self.create(topics, "-p 1 -r 1")
        for line, key in [
            ("configs set t.* retention.ms=1d", "entityName"),
            ("configs set t.* retention.bytes=1 min.insync.replicas=2 --dry-run", "entityName"),
            ("configs describe t.*", "entityName"),
            ("topics describe --sizes --partition-size-limit-per-response 5", "topic"),
            ("topics alter t.* -p 2 --replica-assignment 1,2 --dry-run", "topic"),
        ]:
            with self.subTest(line):
                output = self.assert_round_trips(f"{line} --json", 20)
                self.assertCountEqual([json.loads(row)[key] for row in output.splitlines()], topics)

    def test_unread_records_are_fetched_together(self):
        self.start_cluster(2, self.link.forward)
        topics = [f"t{i}" for i in range(30)]
        self.create(["t", *topics], "-p 30 -r 1")
        # Batches beyond the first fetch's limit, of which a shared request returns only one.
        rows = (json.dumps({"partition": i, "value": "x" * 20_000}) + "\n" for i in range(30))
        self.kavka("producer t --input json", server=self.near, stdin="".join(rows))
        groups = " ".join(f"g{i}" for i in range(30))
        self.kavka(f"groups reset --create {groups} -t t --to-earliest --execute", server=self.near)
        for line, text, count in [
            ("groups describe --all-groups --age", '"unreadOffset":0', 900),
            ("groups peek g0", '"offset":0', 30),
            ("groups list -t t", '"group"', 30),
            ("topics list t.* --activity", '"lastWriteStatus":"never"', 30),
            ("configs set t.* retention.ms=1ms --dry-run", '"entityName"', 31),
        ]:
            with self.subTest(line):
                self.assertEqual(self.assert_round_trips(f"{line} --json", 20).count(text), count)

    def test_dead_letters_share_lookups(self):
        self.start_cluster(2, self.link.forward)
        origins = [f"t{i}" for i in range(30)]
        self.create(["connect", "share", *origins], "-p 3 -r 1")
        rows = (json.dumps({"partition": 0, "value": f"v{i}"}) + "\n" for i in range(4500))
        self.kavka("producer t0 --input json", server=self.near, stdin="".join(rows))
        # The first transaction waits for the internal topics to be created.
        self.kavka("copy t0 first -c 1", server=self.near)
        offsets = range(0, 4500, 150)
        share = {"__dlq.errors.topic": "t0", "__dlq.errors.partition": "0"}
        for topic, letters in [
            ("connect", [{"__connect.errors.topic": origin} for origin in origins[1:]]),
            ("share", [{**share, "__dlq.errors.offset": str(offset)} for offset in offsets]),
        ]:
            rows = (
                json.dumps({"partition": i % 3, "value": None, "headers": headers}) + "\n"
                for i, headers in enumerate(letters)
            )
            self.kavka(f"producer {topic} --input json", server=self.near, stdin="".join(rows))
            with self.subTest(topic):
                # A lookup for each letter would take over 100.
                output = self.assert_round_trips(f"copy {topic} --to-origin --json", 80)
                counts = [json.loads(row)["records"] for row in output.splitlines()]
                self.assertEqual(sum(counts), len(letters))
        replayed = self.kavka("consumer t0 -p 0 -o 4500 -c 30", server=self.near).stdout
        self.assertCountEqual(replayed.split(), [f"v{offset}" for offset in offsets])

    def test_acl_requests_are_pipelined(self):
        self.start_cluster(1, self.link.forward)
        topics = " ".join(f"--topic t{i}" for i in range(50))
        entry = "--allow-principal User:a --operation Read"
        for action in (f"--add {entry}", "--list", f"--remove {entry}"):
            output = self.assert_round_trips(f"acls {action} {topics} --json", 30)
            self.assertEqual(len(output.splitlines()), 50)
            self.create([action.split()[0].strip("-")], "")  # the broker applies metadata in order

    def test_targets_grow_together(self):
        self.start_cluster(1, self.link.forward)
        source = self.near
        self.create([f"t{i}" for i in range(100)], "-p 1 -r 1")
        self.start_cluster(1, self.link.forward)
        line = f"copy t.* %t --to {self.far}"
        self.kavka(line, server=source)
        self.kavka("topics alter t.* -p 2 --wait", server=source)
        # One topic at a time would take 200. The margin is for polling a busy target.
        self.assert_round_trips(line, 180, server=source)
        self.assertEqual(self.kavka("topics describe t.*").stdout.count("Partition: 1"), 100)

    def test_open_transactions_are_described_together(self):
        self.start_cluster(1, self.link.forward)
        self.create(["t"], "-p 1 -r 1")
        for i in range(20):
            line = f"producer t -b {self.near} --transactional-id p{i}"
            producer = self.enterContext(
                subprocess.Popen([KAVKA, *line.split()], stdin=subprocess.PIPE, bufsize=0)
            )
            self.addCleanup(producer.kill)
            producer.stdin.write(b"open\n")
        self.kavka("consumer t --from-beginning -c 20 --isolation-level read_uncommitted")
        line = "transactions find-hanging t --max-transaction-timeout 0 --json"
        self.assertEqual(self.assert_round_trips(line, 30), "")

    def test_verify_fetches_partitions_together(self):
        self.start_cluster(1, self.link.forward)
        source = self.near
        self.create(["t"], "-p 100 -r 1")
        lines = "".join(f"{i}\tv\n" for i in range(1000))
        self.kavka("producer t --reader-property parse.key=true", stdin=lines)
        # This one exceeds the memory for prefetching, so its cursors fetch the rest themselves.
        self.create(["wide"], "-p 1 -r 1")
        self.kavka("producer wide", server=source, stdin=("x" * 100_000 + "\n") * 100)
        self.start_cluster(1, self.link.forward)
        self.kavka(f"migrate --to {self.near}", server=source)
        self.assert_round_trips(f"migrate --to {self.far} --topic t --verify", 60, server=source)
        self.kavka(f"migrate --to {self.near} --verify", server=source)


class Selection(ClusterTest):
    def test_migrate_excludes_a_topic_name_literally(self):
        self.start_cluster(1, self.link.forward)
        source = self.near
        self.create(["pay.eu", "pay-eu"], "-p 1 -r 1")
        self.start_cluster(1, self.link.forward)
        self.kavka(f"migrate --to {self.near} --exclude-topic pay.eu", server=source)
        self.assertEqual(self.kavka("topics list pay.*").stdout, "pay-eu\n")


class Outage(ClusterTest):
    def setUp(self):
        super().setUp()
        self.start_cluster(3, self.link.forward)
        self.create(["t"], "--replica-assignment 1,2,3")

    def describe_all(self, status):
        lines = [
            "topics describe t --sizes",
            "configs describe --entity-type brokers",
            "log-dirs --json",
            "offsets --topic t --count",
            "transactions list",
            "export",
        ]
        with ThreadPoolExecutor(len(lines)) as pool:
            return list(pool.map(lambda line: self.kavka(line, status), lines))

    def test_a_distant_cluster_is_no_outage(self):
        self.link.rtt_ms = 600
        self.assertEqual([done.stderr for done in self.describe_all(0)], [""] * 6)

    def test_export_does_not_omit_an_unfenced_broker(self):
        self.nodes[3].kill()
        self.kavka("export --timeout 2s", TIMED_OUT)

    def test_export_stays_with_the_broker_that_responds(self):
        """A request to any other broker would wait for its connection until it times out."""
        config = Path(self.home, "client.properties")
        config.write_text(
            "socket.connection.setup.timeout.ms=600000\n"
            "socket.connection.setup.timeout.max.ms=600000\n"
        )
        for node_id in (0, 2, 3):
            self.nodes[node_id].signal(signal.SIGSTOP)
        export = self.kavka(f"export --only topics --command-config {config}")
        self.assertIn("name: t\n", export.stdout)

    def test_an_unavailable_partition_is_not_idle(self):
        self.nodes[3].kill()
        idle = self.kavka("topics list t --idle 1s --json", PARTIAL)
        self.assertEqual(idle.stdout, "")
        self.assertIn("the last write to t is unknown", idle.stderr)

    def test_describes_print_what_is_known(self):
        self.nodes[0].signal(signal.SIGSTOP)
        self.nodes[2].signal(signal.SIGSTOP)
        self.nodes[3].kill()
        topics, configs, log_dirs, offsets, transactions, export = self.describe_all(PARTIAL)
        self.assertRegex(export.stdout, r"(?s)partial: \[brokers\].*name: t\n")
        for missing in ("broker 2", "broker 3", "the controller"):
            self.assertIn(missing, export.stderr)
        self.assertIn("Partition: 2", topics.stdout)
        self.assertIn("cannot list the reassignments", topics.stderr)
        self.assertIn("configs for broker 1", configs.stdout)
        self.assertEqual(json.loads(log_dirs.stdout)["broker"], 1)
        for done in (topics, configs, log_dirs, transactions):
            self.assertRegex(done.stderr, "broker 2 (does not respond|is unavailable)")
            self.assertIn("broker 3 is unavailable", done.stderr)
        self.assertEqual(offsets.stdout, "t:0:0:0:0\n")
        self.assertRegex(offsets.stderr, "t-1: .*\n.*t-2: ")
        self.assertIn("TransactionalId", transactions.stdout)
        self.assertIn(
            "the controller does not respond", self.kavka("reassign --list", TIMED_OUT).stderr
        )
        producers = self.kavka("transactions describe-producers t --partition 2", TIMED_OUT)
        self.assertIn("the leader of t-2 is unavailable", producers.stderr)


class TieredOutage(ClusterTest):
    def test_sizes_do_not_wait_for_the_controller(self):
        """The lookup of local start offsets must not queue behind a forwarded request."""
        tiering = {
            "kavka.remote.storage.url": str(Path(self.home, "store")),
            "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
            "rlmm.config.remote.log.metadata.topic.replication.factor": 1,
        }
        self.start_cluster(1, self.link.forward, CONFIGS | tiering)
        self.create(["t"], "-p 1 -r 1 --config remote.storage.enable=true")
        self.nodes[0].signal(signal.SIGSTOP)
        described = self.kavka("topics describe t --sizes --json", PARTIAL)
        self.assertIn("cannot list the reassignments", described.stderr)
        self.assertIn('"localStartOffset":0', described.stdout)


class MissingApis(ClusterTest):
    def setUp(self):
        super().setUp()
        self.start_cluster(1, self.start_filter)
        self.create(["t"], "-p 1 -r 1 --config segment.ms=7000000 --config flush.ms=5")

    def start_filter(self, port):
        self.service = self.enterContext(ApiFilter(port))
        self.addCleanup(self.service.shutdown)
        return self.service.server_address[1]

    def test_no_release_is_guessed_without_features(self):
        self.assertIn("the release is unknown", self.kavka("cluster version", 1).stderr)
        row = json.loads(self.kavka("cluster version --json", 1).stdout)
        self.assertEqual((row["supportedRelease"], row["metadataRelease"]), (None, None))

    def test_reading_names_what_is_left_out(self):
        self.assertIn("CreateTopics", self.kavka("wait").stderr)
        self.assertIn("DescribeLogDirs", self.kavka("wait --in-sync").stderr)
        self.assertIn("DescribeConfigs", self.kavka("topics describe t").stderr)
        self.assertIn("DescribeConfigs", self.kavka("configs describe t", 1).stderr)
        self.assertIn("left out: topic configs", self.kavka("export").stderr)
        self.service.apis |= {DESCRIBE_CONFIGS}
        export = self.kavka("export")
        self.assertIn("segment.ms", export.stdout)
        self.assertNotIn("quotas", export.stdout)
        self.assertIn("DescribeAcls", export.stderr)
        self.assertIn("DescribeClientQuotas", export.stderr)
        self.kavka("export --only quotas", 1)

    def test_activity_does_without_sizes(self):
        self.kavka("producer t", stdin="record\n")
        activity = self.kavka("topics list t --activity --json")
        self.assertIn("DescribeLogDirs", activity.stderr)
        self.assertRegex(activity.stdout, '"bytes":null,.*"lastWriteStatus":"known"')

    def test_pruning_keeps_what_an_export_left_out(self):
        acl = "--topic t --allow-principal User:a --operation Read"
        self.kavka(f"acls --add {acl}", server=self.near)
        self.create(["later"], "-p 1 -r 1")  # the broker applies metadata in order
        before = self.kavka("export", server=self.near).stdout
        for line in ("export -q", "export -q --json"):
            self.kavka("apply - --prune --yes", server=self.near, stdin=self.kavka(line).stdout)
            self.assertEqual(self.kavka("export", server=self.near).stdout, before)

    def test_altering_keeps_the_other_overrides(self):
        self.service.apis |= {DESCRIBE_CONFIGS, ALTER_CONFIGS}
        self.kavka("configs set t segment.ms=1h --dry-run")
        self.kavka("configs set t retention.ms=1s --delete-config flush.ms")
        self.create(["later"], "-p 1 -r 1")  # the broker applies metadata in order
        configs = json.loads(self.kavka("configs describe t --json").stdout)["configs"]
        self.assertEqual(
            {config["name"]: config["value"] for config in configs},
            {"retention.ms": "1000", "segment.ms": "7000000"},
        )


if __name__ == "__main__":
    unittest.main()
