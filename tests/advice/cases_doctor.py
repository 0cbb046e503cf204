"""The remedies of `kavka doctor`, and the commands in a broker's log."""

import json
import shutil
import socket
import ssl
import struct
import subprocess
import time

from harness import HOST, KAVKA, Server, wait_for
from stage import Staging, case, slow

MINUTE_MS, HOUR_MS, DAY_MS = 60_000, 3_600_000, 86_400_000
MB = 1 << 20
METADATA, SASL_HANDSHAKE, SASL_AUTHENTICATE = 3, 17, 36
# For a fault that doctor waits out until its timeout.
BRIEFLY = {"timeout_ms": 1000}
NO_COMMITS = "--command-property=enable.auto.commit=false"


def findings(s, name, *words, text="", user=None, timeout_ms=30_000):
    """Those of the check or cause `name` that contain `text`."""
    output = s.kavka("doctor", "--json", f"--timeout={timeout_ms}ms", *words, user=user,
                     status=None)
    found = [json.loads(line) for line in output.splitlines() if line.startswith("{")]
    assert found, output
    return [f for f in found if name in (f["check"], f.get("cause"))
            and text in f"{f['subject']}: {f['message']} -> {f['remedy']}"]


def remedy(s, name, *words, **options):
    def offered():
        return [f["remedy"] for f in findings(s, name, *words, **options) if f["remedy"]]

    return wait_for(f"a remedy for {name}", offered, interval_s=0.5)[0]


def gone(s, name, *words, **options):
    wait_for(f"the end of {name}", lambda: not findings(s, name, *words, **options), interval_s=0.5)


def logged(nodes, text):
    def lines():
        return [line for node in nodes for line in node.output().splitlines() if text in line]

    return wait_for(f"'{text}' in the log", lines)[-1]


def create(s, topic, *configs, replicas="1"):
    """Returns the option that selects the topic."""
    s.kavka("topics", "create", f"--topic={topic}", f"--replica-assignment={replicas}", "--wait",
            *(f"--config={pair}" for pair in configs))
    return f"--topic={topic}"


def records(count=1, age_ms=0, **fields):
    timestamp = int(time.time() * 1000) - age_ms
    record = {"partition": 0, "key": "k", "value": "ok", "timestamp": timestamp} | fields
    return f"{json.dumps(record)}\n" * count


def write(s, topic, lines, *words):
    s.kavka("producer", topic, "--input=json", "--compression-codec=none", *words, stdin=lines)


def commit(s, name, topic, offset):
    """Returns the option that selects the group."""
    s.kavka("groups", "reset", "--create", f"--group={name}", topic, f"--to-offset={offset}",
            "--execute")
    return f"--group={name}"


def start_member(s, topic, group, *words):
    """It never commits."""
    member = Server(s.directory / f"member-{time.monotonic_ns()}")
    s.callback(member.kill)
    member.launch(KAVKA, "consumer", topic, group, NO_COMMITS, "-b", s.cluster[1].broker, *words)


def allow_ann(s, *resources):
    s.kavka("acls", "add", "--allow-principal=User:ann", "--operation=Read",
            "--operation=Describe", "--force", *resources)


def segment(node, topic):
    return node.data / f"{topic}-0/{0:020}.log"


# ---- Checks of a topic or group ------------------------------------------------------------------


@case(4)
def missing_topic(s):
    topic = f"--topic={s.topic}"
    s.paste(remedy(s, "topic", topic), "cmd/doctor/topic.c: topics --create --topic %s")
    gone(s, "topic", topic, text="does not exist")


@case()
def missing_topic_at_a_terminal(s):
    line = f"kavka doctor --topic={s.topic} --timeout=30s -b {s.cluster[1].broker}"
    screen = s.execute("script", "-qec", line, "/dev/null", env={"NO_COLOR": "1"}, status=1).stdout
    s.paste(screen, "cmd/doctor/topic.c: topics create --topic=%s")
    gone(s, "topic", f"--topic={s.topic}", text="does not exist")


@case()
def lagging_group_left_out(s):
    """Five groups are examined, by descending lag."""
    s.own_cluster(1)
    topic = create(s, s.topic)
    write(s, topic, records(6))
    for offset in range(6):
        commit(s, f"{s.name}-{offset}", topic, offset)
    output = s.paste(remedy(s, "groups", text="1 of 6 groups"),
                     "cmd/doctor/lagging.c: doctor --group %.*s")
    assert f"{s.name}-5: 1 record" in output, output


@case(4)
def denied(s):
    caller = "cmd/doctor/doctor.c: acls --add --allow-principal"
    topic, group = create(s, s.topic), f"--group={s.name}"
    for check, words, text in (("group", [group], "administrator"),
                               ("topic", [topic], "administrator"),
                               ("access", [topic], "Read is denied"),
                               ("probe", [topic, "--probe"], "cannot be written")):
        s.paste_as_administrator(remedy(s, check, *words, text=text, user="ann"), caller)
        gone(s, check, *words, text=text, user="ann")


# ---- Causes in a topic ---------------------------------------------------------------------------


def reconfigure(s, cause, topic, lines, pair):
    """A dry run must change nothing. Some configs apply only to later records."""
    def is_set():
        return pair in s.kavka("configs", "describe", topic, "--output=text").split()

    write(s, topic, lines)
    line = s.line(remedy(s, cause, topic), "lib/diagnosis/topic_rules.c: configs set --topic=%.*s")
    s.shell(line)
    if " --dry-run" in line:
        assert not is_set()
        s.shell(line.replace(" --dry-run", ""))
    wait_for(pair, is_set)
    write(s, topic, lines)
    gone(s, cause, topic, text=pair)


@case()
def retention(s):
    large = records(3, value="x" * 500_000)
    for number, (cause, configs, lines, pair) in enumerate((
        ("retention-active-segment", [f"retention.ms={HOUR_MS}"],
         records(age_ms=3 * DAY_MS) + records(), f"segment.ms={HOUR_MS}"),
        ("future-timestamp", [f"message.timestamp.after.max.ms={DAY_MS}"],
         records(age_ms=-2 * HOUR_MS), f"retention.bytes={1024 * MB}"),
        ("retention-bytes-per-partition", [f"retention.bytes={MB}"], large, f"segment.bytes={MB}"),
        ("retention-bytes-per-partition", [f"retention.bytes={MB}", f"segment.bytes={MB}"], large,
         f"retention.bytes={MB // 2}"),
        ("no-delete-policy", ["cleanup.policy=compact", f"retention.ms={DAY_MS}"],
         records(age_ms=2 * DAY_MS) + records(), "cleanup.policy=compact,delete"),
        ("timestamps-in-seconds", ["retention.ms=-1"], records(timestamp=int(time.time())),
         "message.timestamp.type=LogAppendTime"),
        ("compaction-active-segment", ["cleanup.policy=compact"], records(2),
         f"segment.ms={HOUR_MS}"),
        ("compaction-lag", ["cleanup.policy=compact", f"min.compaction.lag.ms={DAY_MS}"],
         records(2), "min.compaction.lag.ms=0"),
    )):
        topic = create(s, f"{s.topic}-{number}", *configs, replicas="1,2" if number == 3 else "1")
        reconfigure(s, cause, topic, lines, pair)


@case()
def open_transaction(s):
    topic = create(s, s.topic)
    group = commit(s, s.name, topic, 0)
    producer = s.enter_context(subprocess.Popen(
        [KAVKA, "producer", topic, "--input=json", f"--transactional-id={s.name}", "-b",
         s.cluster[1].broker, "--command-property=transaction.timeout.ms=900000"],
        stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
    producer.stdin.write(records(age_ms=10 * MINUTE_MS))
    producer.stdin.flush()
    assert "Ongoing" in s.paste(
        remedy(s, "transaction-blocks-log", topic),
        "lib/diagnosis/topic_rules_producers.c: transactions describe --transactional-id=%.*s")
    assert "Ongoing" in s.paste(
        remedy(s, "blocking-transaction", group),
        "lib/diagnosis/topic_rules_producers.c: transactions describe --transactional-id=%.*s")

    # ann cannot see the transactional id.
    allow_ann(s, topic, group)
    s.paste(remedy(s, "transaction-blocks-log", topic, user="ann"),
            "lib/diagnosis/topic_rules_producers.c: transactions find-hanging --topic=%.*s "
            "--partition %d")
    s.paste(remedy(s, "blocking-transaction", group, user="ann"),
            "lib/diagnosis/topic_rules_producers.c: transactions find-hanging --topic=%.*s "
            "--partition %d")


# ---- Causes in a group ---------------------------------------------------------------------------


@case()
def unread_records_expire(s):
    topic = create(s, s.topic, f"retention.ms={10 * HOUR_MS}")
    write(s, topic, records(10, 9 * HOUR_MS, value="x" * 1000))
    group = commit(s, s.name, topic, 0)
    s.paste(remedy(s, "unread-expiring", group),
            "lib/diagnosis/group_rules_expiry.c: configs alter --topic %.*s --add-config "
            "retention.ms=%d")
    gone(s, "unread-expiring", group)
    s.kavka("configs", "set", topic, "retention.bytes=11000")
    s.paste(remedy(s, "unread-expiring", group),
            "lib/diagnosis/group_rules_expiry.c: configs alter --topic %.*s --add-config "
            "retention.bytes=%d")
    gone(s, "unread-expiring", group)


@case()
def crash_loop(s):
    def crash(name, first, second):
        commit(s, name, f"{topic}:0", first)
        group = commit(s, name, f"{topic}:1", second)
        for _ in range(2):
            s.kavka("consumer", topic, group, NO_COMMITS, "-n", 1)
        return remedy(s, "crash-loop", group)

    topic = create(s, s.topic, replicas="1,2")
    write(s, topic, records(3, MINUTE_MS) + records(3, MINUTE_MS, partition=1))
    assert s.paste(crash(f"{s.name}-any", 0, 0),
                   "lib/diagnosis/group_rules_stalls.c: consumer --topic %.*s -o @%013d "
                   "--until @%013d -e --json").count('"ok"') == 6
    assert s.paste(crash(f"{s.name}-next", 1, 3),
                   "lib/diagnosis/group_rules_stalls.c: consumer --topic %.*s -p %d -o %d -n %d "
                   "-e --json").count('"ok"') == 2
    line = s.line(crash(s.name, 2, 3),
                  "lib/diagnosis/group_rules_stalls.c: groups reset --group %.*s --topic %.*s:%d "
                  "--to-offset %d --dry-run")
    s.shell(line)
    assert findings(s, "crash-loop", f"--group={s.name}")
    s.shell(line.replace("--dry-run", "--execute"))
    gone(s, "crash-loop", f"--group={s.name}")


@case()
def hot_key_and_idle_member(s):
    topic = create(s, s.topic, replicas="1,2")
    write(s, topic, records(50, MINUTE_MS, key="merchant"))
    group = commit(s, s.name, topic, 0)
    for _ in range(3):
        start_member(s, topic, group)
    line = s.line(remedy(s, "idle-members", group, text="1 of 3"),
                  "lib/diagnosis/group_rules_pace.c: topics alter %.*s --partitions %u --dry-run")
    assert "merchant" in s.paste(
        remedy(s, "hot-key", group),
        "lib/diagnosis/group_rules_pace.c: topics analyze %.*s --since 10m")
    s.shell(line)
    assert "PartitionCount: 2" in s.kavka("topics", "describe", topic)
    s.shell(line.replace(" --dry-run", ""))
    wait_for("a partition", lambda: "PartitionCount: 3" in s.kavka("topics", "describe", topic))


@case()
@slow
def stalled_members(s):
    topic = create(s, s.topic)
    # Large enough for the broker to throttle the member's first fetch.
    write(s, topic, records(1000, 3 * HOUR_MS, value="ok" * 200))
    stuck, unsure, throttled = (commit(s, f"{s.name}-{i}", topic, offset)
                                for i, offset in enumerate((0, 990, 990)))
    quota = ["--entity-type=clients", f"--entity-name={s.name}"]
    s.kavka("configs", "alter", *quota, "--add-config=consumer_byte_rate=2000")
    start_member(s, topic, stuck)
    start_member(s, topic, unsure)
    start_member(s, topic, throttled, f"--command-property=client.id={s.name}")

    assert "rate=2000.0" in s.kavka("configs", "describe", *quota)
    s.paste(remedy(s, "consumer-quota", throttled),
            "lib/diagnosis/group_rules_pace.c: configs alter")
    wait_for("the quota", lambda: "rate=2000.0" not in s.kavka("configs", "describe", *quota))
    line = s.line(remedy(s, "stuck-member", unsure),
                  "lib/diagnosis/group_rules_stalls.c: doctor --group %.*s --observe 5m")
    assert "may have stopped committing" in s.shell(line.replace("--observe 5m", "--observe 1s"))
    assert "ok" in s.paste(
        remedy(s, "stuck-member", stuck, text="but has stopped committing"),
        "lib/diagnosis/group_rules_stalls.c: consumer --topic %.*s -p %d -o %d -n 1")


# ---- Causes among the clients --------------------------------------------------------------------


def send(connection, api_key, version, body=b""):
    request = struct.pack(">hhih4s", api_key, version, 0, 4, b"till") + body
    connection.sendall(struct.pack(">i", len(request)) + request)
    connection.recv(struct.unpack(">i", connection.recv(4))[0], socket.MSG_WAITALL)


def connect(s, listener):
    return s.enter_context(socket.create_connection((HOST, s.cluster[1].ports[listener])))


@case()
@slow
def continuing_denials(s):
    def keeps_failing():
        s.kavka("api", "Produce", json.dumps(produce), "--version=9", user="ann", status=None)
        send(lookup, METADATA, 0, struct.pack(">ih", 1, len(s.topic) + 1) + f"{s.topic}2".encode())
        return all(findings(s, "continuing-denial", topic) for topic in (written, looked_up))

    written, looked_up = create(s, s.topic), create(s, f"{s.topic}2")
    produce = {"acks": 1, "topicData": [
        {"name": s.topic, "partitionData": [{"index": 0, "records": [{"value": "ok"}]}]}]}
    # kavka's own lookups do not count.
    lookup = connect(s, "USERS")
    send(lookup, SASL_HANDSHAKE, 1, b"\0\5PLAIN")
    send(lookup, SASL_AUTHENTICATE, 0, b"\0\0\0\13\0ann\0secret")
    wait_for("the denials", keeps_failing, interval_s=1)

    s.paste(remedy(s, "continuing-denial", looked_up),
            "lib/diagnosis/broker_rules_errors.c: acls list --%s %.*s "
            "--resource-pattern-type match")
    s.paste(remedy(s, "continuing-denial", written),
            "lib/diagnosis/broker_rules_errors.c: acls add --%s %.*s --allow-principal %.*s "
            "--operation %s")
    s.kavka("producer", written, user="ann", stdin="ok\n")


@case()
def single_broker(s):
    def leaks():
        for _ in range(40):
            send(connect(s, "PLAINTEXT"), METADATA, 1, struct.pack(">i", 0))
        return findings(s, "connection-leak")

    store = s.directory / "store"
    node = s.own_cluster(1, {
        "offsets.retention.minutes": 90, "kavka.log.scrub.interval.ms": 500,
        "kavka.remote.storage.url": store, "remote.log.manager.task.interval.ms": 100,
        "rlmm.config.remote.log.metadata.topic.num.partitions": 1})[1]
    topic = create(s, s.topic, "min.insync.replicas=2")
    caller = ("cmd/doctor/partitions.c: configs --alter --entity-type topics --entity-name %.*s "
              "--add-config min.insync.replicas=%d")
    assert s.line(remedy(s, "partitions"), caller) == remedy(s, "topic", topic)
    s.paste(remedy(s, "partitions"), caller)
    gone(s, "partitions", text="min.insync.replicas")

    for _ in range(2):
        write(s, topic, records())
    group = commit(s, s.name, topic, 1)
    assert f"{s.topic},0,1" in s.paste(
        remedy(s, "offsets-expiring", group),
        "lib/diagnosis/group_rules_expiry.c: groups reset --group %.*s --to-current --dry-run "
        "--export")

    with segment(node, s.topic).open("r+b") as file:
        file.seek(65)
        file.write(b"X")
    line = s.line(remedy(s, "damage", text="no replica has"),
                  "cmd/doctor/cluster.c: repair --topic %.*s")
    assert "lost" in s.shell(line) and findings(s, "damage")
    s.shell(f"{line} --skip-lost --yes")
    gone(s, "damage")

    line = s.line(wait_for("a leak", leaks, interval_s=1)[0]["remedy"],
                  "lib/diagnosis/broker_rules.c: doctor --observe %dm")
    s.shell(line.replace("--observe 5m", "--observe 1s"))

    shutil.rmtree(store, ignore_errors=True)
    store.touch()
    tiered = create(s, "tiered", "remote.storage.enable=true", f"segment.bytes={MB}")
    write(s, tiered, records(5, value="x" * 600_000))
    assert "FAIL" in s.paste(remedy(s, "uploads", **BRIEFLY),
                             "cmd/doctor/uploads.c: doctor --broker-config <FILE>",
                             {"FILE": node.directory / "server.properties"}, status=1)


# ---- The cluster ---------------------------------------------------------------------------------


@case()
def broker_is_down(s):
    cluster = s.own_cluster(3, {"offsets.topic.replication.factor": 3,
                                "default.replication.factor": 3})
    create(s, s.topic, "min.insync.replicas=2", replicas="1:2")
    cluster[3].stop()

    # It has no replica, but is registered.
    for check in "internal", "configs":
        assert remedy(s, check) == "start broker 3, or see in the log why it is fenced"
    advice = remedy(s, "redundancy")
    assert advice.startswith("when all brokers are back") and "min.insync" not in advice

    s.kavka("api", "AlterPartitionReassignments", json.dumps({"topics": [
        {"name": s.topic, "partitions": [{"partitionIndex": 0, "replicas": [1, 3]}]}]}))
    assert s.topic in s.paste(remedy(s, "partitions", text="moving"),
                              "cmd/doctor/partitions.c: reassign --list")
    s.paste(remedy(s, "brokers"), "cmd/doctor/partitions.c: reassign --drain %s")
    gone(s, "brokers", text="offline")
    gone(s, "partitions", text="moving")


@case()
def audit(s):
    s.cluster = cluster = s.enter_context(
        Staging(s.directory / "cluster", 3, {"replica.fetch.max.bytes": 100_000}))
    for node, rack in zip(cluster.nodes.values(), "aab", strict=True):
        node.arguments = ["--override", f"broker.rack={rack}"]
    cluster.launch()
    topic = create(s, s.topic, "leader.replication.throttled.replicas=*", replicas="1:2")
    s.kavka("configs", "alter", "--broker=1", "--add-config=leader.replication.throttled.rate=1")
    cluster[2].stop()
    write(s, topic, records(20, value="x" * 100_000))
    cluster[2].start()

    waiting = remedy(s, "partitions", text="catching up")
    s.paste(remedy(s, "throttles"), "cmd/doctor/audit.c: reassign --clear-throttles")
    gone(s, "throttles")
    s.paste(waiting, "cmd/doctor/partitions.c: wait --in-sync")
    assert not findings(s, "partitions", text="not in sync")
    s.paste(remedy(s, "racks"), "cmd/doctor/audit.c: reassign --balance")
    gone(s, "racks")

    create(s, f"{s.topic}2", "min.insync.replicas=3")
    chain = remedy(s, "redundancy")
    s.line(chain, "cmd/doctor/audit.c: reassign --topic %.*s --replication-factor %d")
    s.paste(chain, "cmd/doctor/audit.c: configs alter --topic %.*s --add-config "
                   "min.insync.replicas=%d")
    gone(s, "redundancy")


@case()
def no_eligible_leader(s):
    def elect(line, name, edits=()):
        s.shell(line, edits)
        remedy(s, "topic", f"--topic={name}", text="no leader", **BRIEFLY)
        s.shell(line.replace(" --dry-run", ""), edits)
        s.kavka("wait", f"--topic={name}")

    cluster = s.own_cluster(3)
    names = s.topic, f"{s.topic}2"
    topics = [create(s, name, replicas="2:3") for name in names]
    group = commit(s, s.name, topics[0], 0)
    s.kavka("reassign", "--topic=__consumer_offsets", "--to=1", "--wait")
    allow_ann(s, topics[0])
    s.kavka("acls", "add", "--allow-principal=User:ann", "--operation=Describe", "--cluster")
    for node_id in 2, 3:
        for topic in topics:
            write(s, topic, records())
        cluster[node_id].stop()
    for name in names:
        segment(cluster[3], name).write_bytes(b"")
    cluster[2].start()
    cluster[3].start()

    # ann cannot find out whether the brokers have the dry run.
    assert s.topic in s.paste(remedy(s, "topic", topics[0], text="compare", user="ann", **BRIEFLY),
                              "cmd/doctor/partitions.c: log-dirs --describe --topic-list=%.*s")
    assert s.topic in s.paste(remedy(s, "group", group, text="for the causes", **BRIEFLY),
                              "cmd/doctor/group.c: groups describe %s")
    elect(s.line(remedy(s, "topic", topics[0], text="preview", **BRIEFLY),
                 "cmd/doctor/partitions.c: elect --election-type unclean --topic=%.*s "
                 "--partition %d --dry-run"), names[0])
    elect(s.line(logged([cluster[3]], f"{names[1]}-0: committed records"),
                 "broker/replica/opening.c: elect --election-type unclean --topic %.*s "
                 "--partition %d --dry-run --bootstrap-server <BROKER>"),
          names[1], {"BROKER": cluster[1].broker})


def format_by_its_advice(s, node):
    """For a node with an empty directory."""
    node.start()
    node.process.wait()
    s.paste(logged([node], "is not formatted"),
            "broker/metadata/storage_ensure.c: storage format --config",
            {"CLUSTER_ID": s.cluster.id})
    node.start()


@case()
def new_broker(s):
    cluster = s.own_cluster(1)
    cluster.configs["min.insync.replicas"] = 2
    format_by_its_advice(s, cluster.add(2, "broker"))
    s.paste(logged([cluster[2]], "has no effect, because"),
            "broker/server/images.c: configs --alter --broker-defaults --add-config "
            "min.insync.replicas=%d --bootstrap-server <BROKER>", {"BROKER": cluster[1].broker})
    wait_for("the config", lambda: "min.insync.replicas=2" in s.kavka(
        "configs", "describe", "--broker-defaults"))


@case()
def staged_keystore(s):
    def issue():
        s.execute("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                  "-nodes", "-subj", "/CN=node", "-keyout", "key", "-out", "certificate")
        certificate = (s.directory / "certificate").read_text()
        store.write_text((s.directory / "key").read_text() + certificate)
        return certificate

    def served(address):
        host, port = address.split(":")
        return ssl.get_server_certificate((host, int(port)))

    store = s.directory / f"{s.topic}.pem"
    issue()
    s.cluster = cluster = s.enter_context(Staging(s.directory / "cluster", 1, {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SSL,CONTROLLER:PLAINTEXT",
        "ssl.keystore.type": "PEM", "ssl.keystore.location": store}))
    cluster.launch()
    certificate = issue()
    s.paste(logged([cluster[1]], "has changed"),
            "broker/server/listener_watch.c: configs --alter --broker %d --add-config "
            "listener.name.%s.ssl.%s.location=%s", {"BROKER": cluster[1].broker})
    wait_for("the certificate", lambda: served(cluster[1].address("USERS")) == certificate)


@case()
def voter_lost_its_directory(s):
    def replace_disk():
        node.stop()
        shutil.rmtree(node.data)
        for each in cluster.controllers():
            each.log.write_text("")
        format_by_its_advice(s, node)
        return remedy(s, "controller", text="lost its metadata directory")

    def add_again():
        gone(s, "controller", text="lost its metadata directory")
        s.execute("kavka", "quorum", "add-controller", "-b", cluster[1].broker,
                  "--command-config", node.directory / "server.properties")

    s.cluster = cluster = s.enter_context(Staging(s.directory / "cluster", 1))
    cluster.is_static = False
    cluster.add(2, "controller")
    node = cluster.add(3, "controller")
    cluster.launch()
    s.paste(replace_disk(), "lib/monitor/quorum_faults.c: quorum remove-controller "
                            "--controller-id %d --controller-directory-id %s")
    add_again()
    replace_disk()
    s.paste(logged(cluster.controllers(), "runs with a new metadata directory"),
            "broker/raft/raft_watch.c: quorum remove-controller --controller-id %d "
            "--controller-directory-id %s --bootstrap-server <BROKER>",
            {"BROKER": cluster[1].broker})
    add_again()
