"""The lines of the commands that administer and use a cluster."""

import json
import re

from stage import PLAIN, Staging, case

from harness import Worker, wait_for  # isort: skip  (stage sets the path)


def create(s, topic, *options):
    s.kavka("topics", "create", f"--topic={topic}", "--wait", *options)


def until(s, text, *words, **options):
    """Brokers learn of a change one by one. Returns the first output that has `text`."""

    def attempt():
        output = s.kavka(*words, status=None, **options)
        return text in output and output

    return wait_for(f"'{text}' from {words}", attempt)


def until_success(s, *words, **options):
    wait_for(f"{words}", lambda: [s.kavka(*words, **options)], ignore=AssertionError)


@case(rounds=4)
def missing_things(s):
    create(s, s.topic)
    s.kavka("groups", "reset", "--create", f"--group={s.name}", f"--topic={s.topic}",
            "--to-earliest", "--execute")
    output = s.kavka("topics", "describe", "nothing-like-it", status=5)
    assert s.topic in s.paste(output, "cmd/topics/topics_match.c: topics --list")
    output = s.kavka("groups", "describe", "nothing-like-it", status=5)
    assert s.name in s.paste(output, "cmd/groups/groups_describe.c: groups --list")

    create(s, f"{s.topic}-other")
    output = s.kavka("groups", "delete-offsets", f"--group={s.name}", f"--topic={s.topic}-other")
    assert s.topic in s.paste(output, "cmd/groups/groups_delete.c: groups describe %.*s")

    output = s.kavka("acls", "remove", f"--group={s.name}", "--allow-principal", "User:nobody",
                     "--operation", "Read", "--force")
    s.paste(output, "cmd/acls/acls.c: acls list")

    reader = "--allow-principal", f"User:reader-{s.topic}", f"--topic={s.topic}"
    s.kavka("acls", "add", *reader, "--operation", "All")
    wait_for("the ACL", lambda: f"reader-{s.topic}" in s.kavka("acls", "list"))
    output = s.kavka("acls", "remove", *reader, "--operation", "Read", "--force", status=1)
    assert f"reader-{s.topic}" in s.paste(output, "cmd/acls/acls.c: acls list")


@case(rounds=2)
def purge_of_compacted_topic(s):
    create(s, s.topic, "--config", "cleanup.policy=compact")
    s.paste(s.kavka("topics", "purge", f"--topic={s.topic}", status=1),
            "cmd/delete_records.c: configs set --topic %.*s cleanup.policy=compact,delete "
            "--dry-run")


@case(rounds=4)
def dead_member(s):
    create(s, s.topic)
    heartbeat = {"groupId": s.name, "memberId": "m", "rebalanceTimeoutMs": 60000,
                 "subscribedTopicNames": [s.topic], "topicPartitions": []}
    s.kavka("api", "ConsumerGroupHeartbeat", f"--coordinator={s.name}", json.dumps(heartbeat))
    reset = ["groups", "reset", f"--group={s.name}", f"--topic={s.topic}", "--to-earliest"]
    s.paste(s.kavka(*reset, status=1),
            "cmd/groups/groups_problem.c: groups remove-members %.*s --all-members")
    s.kavka(*reset)


@case(rounds=2)
def unset_configs(s):
    create(s, s.topic)
    for resource, name in ([f"--topic={s.topic}", "retention.ms"],
                           [f"--group={s.name}", "consumer.session.timeout.ms"],
                           ["--broker=1", "log.retention.ms"],
                           ["--broker-defaults", "log.retention.ms"]):
        output = s.kavka("configs", "alter", resource, "--delete-config", name)
        assert name in s.paste(output, "lib/cluster/proposal_configs.c: configs describe --all")


@case()
def login_by_properties(s):
    """The console tools apply their properties themselves. The line needs the login among them."""
    login = f'{PLAIN} username="ann" password="secret";'
    create(s, s.topic, "-p", 1)
    s.kavka("acls", "add", f"--topic={s.topic}", "--allow-principal", "User:ann",
            "--operation", "All")
    words = ["kavka", "producer", f"--topic={s.topic}", "-p", 1,
             "-b", s.cluster[1].address("USERS")]
    for pair in ("security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
                 f"sasl.jaas.config={login}"):
        words += ["--command-property", pair]

    def complaint():
        return s.execute(*words, stdin="tea\n", status=None).stderr

    wait_for("the grant", lambda: "has no partition" in complaint())
    output = complaint()
    assert "secret" not in output, output
    s.paste(output, "cmd/producer/report.c: topics alter %.*s -p %d", {"SECRET": login})
    wait_for("the partition", lambda: not complaint())


@case(rounds=4)
def producer(s):
    create(s, s.topic, "-p", 1, "--config", "max.message.bytes=200")
    words = ["producer", f"--topic={s.topic}"]
    output = s.kavka(*words, "-p", 3, stdin="tea\n", status=1)
    s.paste(output, "cmd/producer/report.c: topics alter %.*s -p %d")
    until_success(s, *words, "-p", 3, stdin="tea\n")

    output = s.kavka(*words, stdin="tea" * 100, status=1)
    s.paste(output,
            "cmd/producer/delivery.c: configs alter %.*s --add-config max.message.bytes=<BYTES>",
            {"BYTES": 1000})
    until_success(s, *words, stdin="tea" * 100)


@case(rounds=4)
def replication_factor(s):
    create(s, s.topic, "--replica-assignment", "1:2", "--config", "min.insync.replicas=2")
    (s.directory / "spec.json").write_text(json.dumps({"version": 1, "topics": [
        {"name": s.topic, "partitions": 1, "replicationFactor": 1}]}))
    output = s.kavka("apply", "spec.json", "--dry-run", status=1)
    move = s.line(output, "lib/spec/diff.c: reassign --topic %.*s --replication-factor %d")
    s.paste(s.shell(move, status=1), "cmd/cli/reassign/reassign_spread.c: "
            "configs alter --topic %.*s --add-config min.insync.replicas=%d")
    wait_for("the move", lambda: [s.shell(move)], ignore=AssertionError)
    until_success(s, "apply", "spec.json", "--dry-run")


@case(rounds=4)
def missing_acls(s):
    """Two commands, of which one is about a transactional id."""
    create(s, s.topic)
    words = ["producer", f"--topic={s.topic}", f"--transactional-id={s.name}", "--input", "csv"]
    output = s.kavka(*words, user="ann", stdin="drink\ntea\n", status=4)
    assert " && " in output, output
    s.paste_as_administrator(output, "lib/client/admin/rights.c: acls --add")
    until_success(s, *words, user="ann", stdin="drink\ntea\n")


@case()
def missing_cluster_acls(s):
    s.own_cluster(1)
    words = ["reassign", "--clear-throttles"]
    output = s.kavka(*words, user="ann", status=4)
    s.paste_as_administrator(output, "lib/client/admin/rights.c: acls --add")
    until_success(s, *words, user="ann")


@case()
def secrets(s):
    """They stay out of a line, which fails until they are filled in."""
    login = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" ' \
            'password="secret";'
    s.kavka("acls", "add", "--topic=no-such", "--allow-principal", "User:ann", "--operation", "All")
    words = ["kavka", "topics", "describe", "no-such", "-b", s.cluster[1].address("USERS")]
    for pair in ("security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
                 f"sasl.jaas.config={login}"):
        words += ["--command-property", pair]
    output = wait_for("the ACL", lambda: s.execute(*words, status=5).stderr, ignore=AssertionError)
    assert "secret" not in output, output
    s.paste(output, "cmd/topics/topics_match.c: topics --list", {"SECRET": login})


@case(rounds=2)
def copy_into_fewer_partitions(s):
    """The line is about the target."""
    source = s.cluster
    create(s, s.topic, "-p", 1)
    target = s.own_cluster(1)
    create(s, s.topic, "-p", 1)
    s.cluster = source
    words = ["copy", "--to", target[1].broker, "--", re.escape(s.topic), "%t"]
    s.kavka("producer", f"--topic={s.topic}", stdin="tea\n")
    s.kavka(*words)
    s.kavka("topics", "alter", f"--topic={s.topic}", "-p", 2, "--wait")
    line = s.line(until(s, "has grown", *words), "cmd/copy/plan.c: topics alter %.*s -p %d")
    assert target[1].broker in line, line
    s.shell(line)
    wait_for("the partitions", lambda: "has grown" not in s.kavka(*words))


@case()
def broker_settings(s):
    s.cluster = s.enter_context(Staging(s.directory / "cluster", 1, {
        "auto.create.topics.enable": "false"}))
    s.cluster.launch("--feature", "share.version=0")
    create(s, "orders")
    words = ["consumer", "orders", "-G", "g", "--exit", "--exec", "true",
             f"--dead-letter={s.topic}"]
    s.paste(s.kavka(*words), "cmd/consumer/exec_letters.c: topics create %.*s")
    wait_for("the topic", lambda: "does not exist" not in s.kavka(*words))

    words = ["share-consumer", "orders", "--timeout-ms", 1000]
    s.paste(s.kavka(*words, status=1),
            "lib/client/release.c: features upgrade --feature share.version=1")
    wait_for("share groups", lambda: "not support" not in s.kavka(*words, status=None))


@case()
def unreachable_listeners(s):
    s.cluster = s.enter_context(Staging(s.directory / "cluster", 1))
    s.cluster[1].advertised = {"PLAINTEXT": 1}
    s.cluster.format()
    s.cluster.start()
    until_success(s, "topics", "create", f"--topic={s.topic}", "--if-not-exists", "--wait")
    output = s.kavka("topics", "list", "--sizes", status=3)
    assert "advertised" in s.paste(output, "lib/client/reach.c: doctor", status=None)


@case()
def removed_voter(s):
    s.cluster = s.enter_context(Staging(s.directory / "cluster", 1))
    s.cluster.is_static = False
    node = s.cluster.add(2, "controller")
    s.cluster.launch()
    words = ["quorum", "remove-controller", "--controller-id", 2, "--controller-directory-id",
             node.directory_id]
    until_success(s, *words)
    node.stop()
    output = until(s, "to unregister it", *words, "--unregister")
    voters = s.paste(output, "lib/cluster/proposal_check.c: quorum describe --replication")
    assert "Leader" in voters, voters
    s.paste(output, "cmd/quorum/quorum_voters.c: cluster unregister-controller --id %d")


@case()
def static_voter(s):
    s.cluster = s.enter_context(Staging(s.directory / "cluster", 1))
    s.cluster.add(2, "controller")
    s.cluster.launch()
    output = until(s, "static quorum", "cluster", "retire", 2)
    caller = "cmd/cluster/retire.c: features upgrade --feature kraft.version=1"
    # The leader first has to hear of each voter's directory.
    wait_for("the upgrade", lambda: [s.paste(output, caller)], ignore=AssertionError)
    until(s, "no majority", "cluster", "retire", 2)


@case()
def throttle_of_a_killed_retirement(s):
    s.own_cluster(2)
    s.kavka("configs", "alter", "--broker=1", "--add-config=leader.replication.throttled.rate=1")
    words = ["cluster", "retire", 2, "--dry-run"]
    s.paste(until(s, "already throttled", *words),
            "cmd/cluster/retire.c: reassign --clear-throttles")
    wait_for("the throttle's removal", lambda: "throttled" not in s.kavka(*words))


@case()
def groups_of_a_topic(s):
    create(s, s.topic)
    for number in range(6):
        s.kavka("groups", "reset", "--create", f"--group={s.name}-{number}", f"--topic={s.topic}",
                "--to-earliest", "--execute")
    line = f"stty cols 40; kavka topics describe --topic={s.topic} -b {s.cluster[1].broker}"
    screen = s.execute("script", "-qec", line, "/dev/null", env={"NO_COLOR": "1"})
    output = s.paste(screen.stdout, "cmd/topics/topics_summary.c: groups list --topic %.*s")
    assert output.count(s.name) == 6, output


@case()
def running_connector(s):
    caller = "cmd/extras/connect/cli/connectors/offsets.c: connectors stop %s --wait"
    worker = s.enter_context(Worker(s.directory / "worker"))
    worker.start("standalone", s.cluster[1].broker)
    (s.directory / "lines").write_text("tea\n")
    with_login = worker.address.replace("://", "://ann:tulip@")
    for name, options, env in (("a b", ["--connect", worker.address], {}),
                               ("-a", [], {"KAVKA_CONNECT_URL": worker.address}),
                               ("o'b", ["--connect", with_login], {})):
        worker.request("POST", "/connectors", {"name": name, "config": {
            "connector.class": "FileStreamSource", "file": str(s.directory / "lines"),
            "topic": s.topic}})
        words = ["kavka", "connectors", "offsets", "--reset", *options, "--", name]
        output = s.execute(*words, env=env, status=1).stderr
        assert "tulip" not in output, output
        s.paste(output, caller, {"NAME_AND_PASSWORD": "ann:tulip"})
        s.execute(*words, env=env)


@case(rounds=4)
def another_applications_group(s):
    """Each refusal has a line that only looks, one that continues and one that begins again."""
    look, adopt, restart = (f"cmd/consumer/guarding.c: {line}" for line in (
        "consumer --no-commit", "consumer --offset stored", "consumer --restart"))
    topic, group = f"--topic={s.topic}", f"--group={s.name}"

    def offset():
        return json.loads(s.kavka("groups", "describe", group, "--json"))["offsets"][0][
            "currentOffset"]

    create(s, s.topic)
    s.kavka("producer", topic, stdin="tea\nmilk\nrum\n")
    s.kavka("consumer", topic, group, "--from-beginning", "--max-messages=1")
    output = s.kavka("consumer", topic, group, "--exit", "--grep=^rum", status=1)
    assert "rum" in s.paste(output, look) and offset() == 1
    assert "rum" in s.paste(output, adopt) and offset() == 3

    output = s.kavka("consumer", topic, group, "--exit", "--offset=-2", status=1)
    assert s.paste(output, restart).startswith("milk\nrum\n")


@case()
def changed_copy(s):
    line = ("copy", "menu", "menu-to")
    create(s, "menu")
    s.kavka("producer", "menu", stdin="tea\nmilk\n")
    s.kavka(*line, "--grep=tea")
    output = s.kavka(*line, "--grep=milk", status=1)
    assert "Copied 0 records" in s.paste(output, "cmd/copy/copy.c: copy %s")
    assert "Copied 1 record" in s.shell(output.partition("begin again: ")[2].splitlines()[0])


@case()
def configured_group(s):
    create(s, s.topic)
    s.kavka("producer", f"--topic={s.topic}", "--value=tea")
    s.kavka("configs", "alter", "--group=queue", "--add-config=share.auto.offset.reset=earliest")
    for command, group, *words in (("consumer", "app", "--from-beginning"),
                                   ("share-consumer", "queue")):
        (s.directory / group).write_text(f"group.id={group}\n")
        output = s.execute("kavka", command, f"--topic={s.topic}", "--max-messages=1", *words,
                           "-b", s.cluster[1].broker, "--command-config", group, status=2).stderr
        assert "tea" in s.paste(output, "cmd/consumer/guarding.c: consumer --no-commit")
        assert "tea" in s.paste(output, f"cmd/consumer/guarding.c: {command} --group %s")
