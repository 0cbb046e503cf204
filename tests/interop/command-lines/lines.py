"""Generates command lines for Apache's tools: a valid line with a few mutations."""

import dataclasses
import random
import re

# An option without its dashes, and its value.
Option = tuple[str, str | None]

# What scripts make of a value.
BLEMISHES = ["{} ", " {}", "{}\r", "{},", ",{}", "{}\t", "{}\n", '"{}"', ""]
# Both implementations have these, but they are not generated.
OMITTED = {
    "bootstrap-server": "every line has it",
    "bootstrap-controller": "it replaces --bootstrap-server",
    "help": "the text is kavka's own",
    "version": "the text is kavka's own",
    "ip": "Apache's tool looks up a malformed address in the DNS",
    "broker-logger": "the levels are not in the data directory, so they would not be restored",
    "enable-systest-events": "it prints from a shutdown hook",
    "timeout-ms": "every consumer's line has it",
}
FILES = {
    "client.properties": "client.id=test\r\n",
    "topic.properties": "retention.ms = 7200000 \r\ncleanup.policy=compact, delete\r\n",
    "reader.properties": "parse.key=true\r\nkey.separator=:\r\n",
    "formatter.properties": "print.key=true \r\n",
    "offsets.csv": "orders,0,1\r\n",
}
# kavka's commands that create what the lines name, and those that show what a line has changed.
SETUP = [
    "topics create orders pay-eu --config retention.ms=864000000 --wait",
    "topics create pay.eu --partitions 2 --wait",
    *(f"producer {target} -K :" for target in ("orders", "pay-eu", "pay.eu -p 0", "pay.eu -p 1")),
    "groups --reset-offsets --create --group billing --group audit --topic orders --topic pay.eu "
    "--to-offset 2 --execute",
    "configs --alter --user alice --add-config producer_byte_rate=1000000",
    "acls add orders * --allow-principal User:alice --producer",
]
READS = [
    "topics --describe --exclude-internal",
    "acls list --json",
    "groups --describe --all-groups",
    *(f"configs --describe --entity-type {types}"
      for types in ("brokers", "groups", "users", "clients", "users --entity-type clients")),
    r"consumer --include [^_].* --assign --from-beginning --exit -f '%t/%p/%o/%h/%K:%k/%S:%s\n'",
]
PATTERNS = r"orders pay.eu pay.* orders,pay-eu orders|new [\w-.]+eu \p{Lower}+ missing * 'orders'"


@dataclasses.dataclass
class Tool:
    name: str
    java_class: str
    valid: list[str]        # lines of NAME or NAME=VALUE
    values: dict[str, str]  # for each option that takes one
    stdin: str = ""


TOOLS = [
    Tool("kafka-topics", "org.apache.kafka.tools.TopicCommand", [
        "list topic=orders",
        "describe topic=orders",
        "create topic=new partitions=2 replication-factor=1 config=retention.ms=7200000",
        "create topic=new replica-assignment=1,1 if-not-exists",
        "alter topic=orders partitions=3",
        "delete topic=orders",
        "delete topic=pay-eu if-exists",
    ], {
        "topic": PATTERNS,
        "topic-id": "AAAAAAAAAAAAAAAAAAAAAA bm8tc3VjaC10b3BpYy1pZA",
        "partitions": "1 3 +3 03 0",
        "replication-factor": "1 2 0",
        "replica-assignment": "1 1,1,1 1:1",
        "config": "cleanup.policy=compact,delete segment.ms=7200000 retention.ms nothing=1",
        "partition-size-limit-per-response": "1 100",
    }),
    Tool("kafka-console-producer", "org.apache.kafka.tools.ConsoleProducer", [
        "topic=orders",
        "topic=orders reader-property=parse.key=true reader-property=key.separator=:",
        "topic=orders sync request-required-acks=all compression-codec=gzip",
    ], {
        "topic": "orders pay-eu",
        "batch-size": "0 100",
        "command-property": "acks=all linger.ms=1 compression.type=gzip enable.idempotence=false",
        "compression-codec": "none gzip GZIP",
        "line-reader": "org.apache.kafka.tools.LineMessageReader",
        "max-block-ms": "50000",
        "max-memory-bytes": "1000000",
        "message-send-max-retries": "5",
        "metadata-expiry-ms": "60000",
        "reader-config": "reader.properties",
        "reader-property": "parse.key=true ignore.error=true null.marker=1 parse.headers=true",
        "request-required-acks": "1 -1 all",
        "request-timeout-ms": "30000",
        "retry-backoff-ms": "10",
        "socket-buffer-size": "65536",
        "timeout": "1 10",
    }, stdin="a:1\nb:2\tc:3\r\n"),
    Tool("kafka-console-consumer", "org.apache.kafka.tools.consumer.ConsoleConsumer", [
        "topic=orders partition=0 offset=1 max-messages=2 formatter-property=print.key=true",
        "topic=orders group=billing max-messages=2",
        "include=ord.* group=new from-beginning max-messages=2",
    ], {
        "topic": "orders pay-eu",
        "include": r"orders [\w-.]+ers missing|orders",
        "group": "billing new",
        "partition": "0 +0",
        "offset": "earliest EARLIEST 2 -3",
        "max-messages": "1 0",
        "isolation-level": "read_committed read_uncommitted",
        "command-property": "group.id=billing auto.offset.reset=earliest max.poll.records=1",
        "formatter": "org.apache.kafka.tools.consumer.NoOpMessageFormatter",
        "formatter-config": "formatter.properties",
        "formatter-property": "print.offset=true print.value=false key.separator=, "
                              "print.headers=TRUE print.partition=yes",
        "key-deserializer": "org.apache.kafka.common.serialization.StringDeserializer",
        "value-deserializer": "org.apache.kafka.common.serialization.StringDeserializer",
    }),
    Tool("kafka-consumer-groups", "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand", [
        "list state=empty type=classic",
        "describe group=billing",
        "delete group=billing",
        "delete-offsets group=billing topic=pay.eu:0,1",
        "reset-offsets group=billing topic=pay.eu:0,1 to-earliest execute",
        "reset-offsets group=billing topic=orders to-offset=1 execute",
        "reset-offsets group=billing all-topics shift-by=-1 dry-run",
        "reset-offsets group=billing topic=orders to-datetime=2020-01-01T00:00:00.000 export",
        "reset-offsets group=billing topic=orders to-datetime=2020-01-01T00:00:00.000Z dry-run",
        "reset-offsets all-groups all-topics by-duration=P1D execute",
        "reset-offsets group=billing from-file=offsets.csv execute",
    ], {
        "group": "billing audit missing",
        "topic": "orders orders:0 pay.eu pay-eu",
        "by-duration": "PT5H p1d",
        "from-file": "offsets.csv",
        "shift-by": "1 +1 -100",
        "state": "Empty stable,empty",
        "type": "consumer classic,consumer",
        "timeout": "30000",
        "to-datetime": "2020-01-01T00:00:00.000Z 2099-01-01T00:00:00.000+01:00",
        "to-offset": "0 100",
        "validate-regex": "a.* [",
    }),
    Tool("kafka-configs", "org.apache.kafka.tools.ConfigCommand", [
        "describe entity-type=topics entity-name=orders",
        "describe user=alice",
        "alter topic=orders add-config=segment.ms=7200000,cleanup.policy=[compact,delete]",
        "alter topic=orders add-config-file=topic.properties",
        "alter entity-type=topics entity-name=orders delete-config=retention.ms,segment.ms",
        "alter user=alice client=app add-config=consumer_byte_rate=1024",
        "alter user=alice delete-config=producer_byte_rate",
        "alter broker=1 add-config=log.cleaner.backoff.ms=20000",
        "alter group=billing add-config=consumer.session.timeout.ms=50000",
    ], {
        "add-config": "retention.ms=-1 producer_byte_rate=1e6 retention.ms= nothing=1",
        "add-config-file": "topic.properties",
        "delete-config": "retention.ms producer_byte_rate nothing",
        "entity-type": "topics users clients groups topic",
        "entity-name": "orders alice missing",
        "broker": "1",
        "client": "app",
        "client-metrics": "all",
        "group": "billing",
        "topic": "orders missing",
        "user": "alice bob",
    }),
    Tool("kafka-acls", "org.apache.kafka.tools.AclCommand", [
        "list topic=orders resource-pattern-type=match",
        "list principal=User:alice",
        "add topic=orders allow-principal=User:bob operation=Read allow-host=127.0.0.1",
        "add topic=orders group=billing allow-principal=User:bob consumer",
        "add topic=orders transactional-id=app allow-principal=User:bob producer",
        "add cluster deny-principal=User:bob operation=Alter",
        "remove force topic=orders allow-principal=User:alice operation=Write",
        "remove force topic=orders",
    ], {
        "topic": "orders pay *",
        "group": "billing *",
        "transactional-id": "app",
        "delegation-token": "token",
        "user-principal": "User:alice",
        "resource-pattern-type": "literal PREFIXED any match",
        "operation": "read ALL DescribeConfigs describe_configs Read,Write",
        "principal": "User:alice alice",
        "allow-principal": "User:alice User:* alice",
        "deny-principal": "User:alice",
        "allow-host": "127.0.0.1 *",
        "deny-host": "127.0.0.1",
    }),
    Tool("kafka-get-offsets", "org.apache.kafka.tools.GetOffsetShell", [
        "topic=orders time=-2",
        "topic=pay.eu partitions=0,1",
        "topic-partitions=orders:0,pay.eu:0-2 exclude-internal-topics",
    ], {
        "topic": PATTERNS,
        "partitions": "0 1,5 +1",
        "time": "earliest latest max-timestamp -1 0 4102444800000",
        "topic-partitions": "orders pay.*:1- :0 pay.eu:-1 orders:",
    }),
]
COMMON_VALUES = {"command-config": "client.properties"}


def parse(line: str) -> list[Option]:
    return [(name, value if equals else None)
            for name, equals, value in (word.partition("=") for word in line.split(" "))]


def words_of(line: list[Option]) -> list[str]:
    return [word for name, value in line for word in (f"--{name}", value) if word is not None]


def options_in_help(text: str) -> dict[str, bool]:
    """Whether each option in kavka's help takes a value."""
    return {name: bool(value)
            for name, value in re.findall(r"^  (?:-\w, )?--([\w.-]+)( \[?<)?", text, re.M)}


def blemishes(value: str) -> list[str]:
    return ([form.format(value) for form in BLEMISHES] +
            [value.replace(c, form) for c in ",=:" if c in value for form in (f" {c} ", c + c)])


def blemished_lines(tool: Tool) -> list[list[Option]]:
    return [[*line[:index], (name, blemished), *line[index + 1:]]
            for line in map(parse, tool.valid)
            for index, (name, value) in enumerate(line) if value
            for blemished in blemishes(value)]


def generate(tool: Tool, table: dict[str, bool], rng: random.Random) -> list[Option]:
    """`table` has the tool's options, and whether each takes a value."""
    def choose(name: str) -> Option:
        if not table[name]:
            return name, None
        return name, rng.choice((COMMON_VALUES | tool.values)[name].split())

    line = parse(rng.choice(tool.valid))
    for _ in range(rng.choice([0, 1, 1, 2])):
        index, chance = rng.randrange(len(line)), rng.random()
        if chance < 0.55:
            line.append(choose(rng.choice(sorted(table))))
        elif chance < 0.9:
            line[index] = choose(line[index][0])
        elif len(line) > 1:
            del line[index]
    valued = [(i, name, value) for i, (name, value) in enumerate(line) if value]
    if valued and rng.random() < 0.6:
        index, name, value = rng.choice(valued)
        line[index] = name, rng.choice(blemishes(value))
    return line
