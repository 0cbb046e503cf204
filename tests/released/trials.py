"""The command lines that both binaries run, in the notation of tests/sweep/cases.py."""

import dataclasses
import json
import random
import shlex
import zlib

import lines
from cases import ACL, CASES, GROUP, USER, Case
from harness import execute

MODES = [(user, output) for user in ("superuser", "tenant") for output in ("pipe", "terminal")]
RANDOM_LINE_COUNT = 20  # for each of Apache's tools
# Some generated lines wait for records that never come.
CONSUMER_TIMEOUT = ("timeout-ms", "5000")


class ZonedCase(Case):
    """It runs five hours west of UTC."""


CHANGELOG = ["topics create a-changelog -p 1 --config retention.ms=-1 --wait",
             *["producer a-changelog --key k --value v --timestamp 1500000000000"] * 2]
RENUMBERED = [*CHANGELOG, "delete-records -t a-changelog --before 1"]
MEMBER = ("api ConsumerGroupHeartbeat --coordinator new-app '" + json.dumps({
    "groupId": "new-app", "memberId": "m", "rebalanceTimeoutMs": 60000,
    "subscribedTopicNames": ["orders"], "topicPartitions": []}) + "'")

# These use the objects of side.py, or features that the sweep has no case for.
OWN_CASES = [
    Case("groups describe --json live"),
    Case("groups describe --json live --members"),
    Case("groups reset --json live --all-topics --to-latest --execute"),
    Case("kafka-consumer-groups --describe --group live"),
    Case("consumer --json --from-beginning --exit avro-@"),
    Case("consumer --json --from-beginning --exit b-rdkafka"),
    Case("configs alter --json orders --add-config retention.ms=964000000"),
    Case("producer b-rdkafka -K :"),
    Case("copy b-rdkafka b-new"),
    Case("""copy b-rdkafka b-new --pipe 'jq -c ".key |= ascii_downcase"' --json"""),
    Case("consumer --exit b-@ -G g-@ --exec cat", GROUP),
    Case("groups reset g-@ -t b-@ --to-earliest --execute",
         [*GROUP, "consumer --exit b-@ -G g-@ --exec cat"]),
]
# Each prints a warning.
WARNING_CASES = [
    Case("users delete u-@ --quiet", [*USER, f"acls add {ACL}"]),
    Case("users alter u-@ --password-file password -m SCRAM-SHA-512", USER),
    Case("features disable --feature group.version --dry-run --quiet", [MEMBER]),
    Case("topics delete a-changelog", CHANGELOG),
    Case("topics purge a-changelog", CHANGELOG),
    Case("topics alter a-changelog -p 2", CHANGELOG),
    Case("topics list a-changelog --idle 30d", CHANGELOG),
    Case("migrate --json -t a-changelog --to $TARGET --exclude acls --dry-run", RENUMBERED),
    Case("restore saved --as b-changelog", [*RENUMBERED, "backup saved -t a-changelog"]),
    ZonedCase("groups reset g-@ -t a-changelog --to-datetime 2017-07-14T00:00:00.000 --execute",
              [*CHANGELOG, "groups reset g-@ --create -t a-changelog --to-latest --execute"]),
]


@dataclasses.dataclass
class Trial:
    case: Case
    user: str
    output: str

    def __str__(self):
        return f"{self.user} {self.output}: {self.case.line.encode('unicode_escape').decode()}"

    @property
    def env(self):
        return {"TZ": "EST5"} if isinstance(self.case, ZonedCase) else {}

    def as_other_user(self):
        return dataclasses.replace(self, user="tenant" if self.user == "superuser" else "superuser")


def with_text_forms(cases):
    for case in cases:
        yield case
        if " --json" in case.line and not case.line.startswith("copy"):
            yield dataclasses.replace(case, line=case.line.replace(" --json", ""))


def apache_case(tool, line):
    if tool.name == "kafka-console-consumer":
        line = [*line, CONSUMER_TIMEOUT]
    return Case(shlex.join([tool.name, *lines.words_of(line)]))


def random_cases(binary):
    for tool in lines.TOOLS:
        options = lines.options_in_help(execute(binary, tool.name, "--help", status=None).stderr)
        table = {name: takes_value for name, takes_value in options.items()
                 if name not in lines.OMITTED and (name in tool.values or not takes_value)}
        rng = random.Random(tool.name)
        for _ in range(RANDOM_LINE_COUNT):
            yield apache_case(tool, lines.generate(tool, table, rng))


def all_trials(binary):
    """Yields each trial, and whether it is in the short part."""
    valid = [apache_case(tool, lines.parse(line)) for tool in lines.TOOLS for line in tool.valid]
    swept = [case for case in CASES if not case.is_new]
    for cases, stride in [(with_text_forms(OWN_CASES), 1), (with_text_forms(swept), len(MODES)),
                          (WARNING_CASES, len(MODES)), (valid, len(MODES)),
                          (random_cases(binary), 8 * len(MODES))]:
        for case in cases:
            for number, mode in enumerate(MODES, zlib.crc32(case.line.encode())):
                yield Trial(case, *mode), number % stride == 0
