"""What all questions share: random arguments, running a command, and comparing its answer."""

import base64
import contextlib
import datetime
import json
import random
import shlex

from harness import WAIT_S, Failed, Server, request
from history import EPOCH_MS
from model import BEGINNING, END, Position
from system import text

# Without it, admin commands give up on a broker that is silent for five seconds.
PATIENT = ("--timeout", f"{WAIT_S}s")
EXIT_PARTIAL = 7
# Values of TZ, with their minutes east of UTC at the time of the records.
ZONES = [("UTC0", 0), ("IST-5:30", 330), ("EST5EDT,M3.2.0,M11.1.0", -240)]


def iso_time(time_ms):
    date = datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=time_ms)
    return date.isoformat(timespec="milliseconds") + "Z"


class Inexact(Exception):
    """The command has stopped because libjq would round an id, so there is nothing to compare."""


class Question:
    """The argument of a question function. It has its own generator, so it can be asked alone."""

    def __init__(self, history, name):
        self.system, self.groups = history.system, [g for g in history.groups if g.topics]
        self.name = history.prefix + name  # also for a topic, group or directory that it creates
        self.rng = random.Random(self.name)
        self.topic = self.rng.choice(history.topics)
        self.group = self.rng.choice(self.groups or history.groups)
        self.zone, self.zone_minutes = random.Random(self.name + "zone").choice(ZONES)
        self.transcript = [f"TZ={self.zone}"]

    # ---- Arguments -------------------------------------------------------------------------------

    def time(self):
        """At or next to the timestamp of a record."""
        times = [r.timestamp for r in self.topic.read()] or [EPOCH_MS]
        return self.rng.choice(times) + self.rng.choice([-1, 0, 0, 1, 5000])

    def position(self):
        prefix = self.rng.choice(["", "+", "-", "@", "@", "@"])
        if prefix == "@":
            return Position(prefix, self.time())
        return Position(prefix, self.rng.randint(1, max(p.end for p in self.topic.partitions) + 2))

    def spell(self, position):
        """A time is given in milliseconds, in UTC or as local time."""
        if position.prefix != "@":
            return str(position)
        local = iso_time(position.number + self.zone_minutes * 60_000).removesuffix("Z")
        return "@" + [str(position.number), iso_time(position.number), local][position.number % 3]

    def range(self, spell=None):
        """Returns the start, the end, and their options. Few ranges are empty."""
        start, until = self.position(), self.position()
        if not self.topic.read(start, until):
            start, until = until, start
        start, until = self.rng.choice([(start, until), (BEGINNING, until), (start, END)])
        spell = spell or self.spell
        options = [f"--offset={spell(start)}", f"--until={spell(until)}"]
        return start, until, options[:1] if until == END else options

    def reached_range(self):
        """For copy, which would wait for an end that a partition has not reached."""
        while True:
            start, until, bounds = self.range(spell=str)
            if all(p.resolve(until, True) <= p.last_stable_offset for p in self.topic.partitions):
                return start, until, bounds

    def isolation(self, default=True):
        """Returns whether to read only committed records, and the options for that."""
        return self.rng.choice([(default, []), (True, ["--isolation-level=read_committed"]),
                                (False, ["--isolation-level=read_uncommitted"])])

    # ---- Commands --------------------------------------------------------------------------------

    def run(self, *words, statuses=(0,), **options):
        self.transcript.append("$ kavka " + shlex.join(map(str, words)))
        env = (options.pop("env", None) or self.system.env) | {"TZ": self.zone}
        done = self.system.kavka(*words, status=None, seconds=2 * WAIT_S, env=env, **options)
        self.transcript += done.stderr.splitlines()
        if "libjq rounds integers" in done.stderr:
            raise Inexact
        if done.returncode not in statuses:
            raise Failed(f"exit status {done.returncode}, expected one of {statuses}")
        return done

    def json(self, *words, **options):
        output = self.run(*words, "--output=json", **options).stdout
        return [json.loads(line) for line in output.splitlines()]

    @contextlib.contextmanager
    def web(self):
        """Yields the URL and the token of a new `kavka web`, which has no samples from earlier in
        the history."""
        self.transcript.append("$ kavka web")
        with Server(self.system.directory / self.name) as server:
            url = self.system.serve(server, "web")
            yield url, server.process.stdout.readline().split("token=")[1].strip()

    def web_run(self, command, options, status=0):
        body = {"command": command, "options": options}
        with self.web() as (url, token):
            self.transcript.append(f"POST /api/run {json.dumps(body)}")
            answer = request("POST", f"{url}/api/run?token={token}", body).json()
        expect(f"exit status ({answer.get('error')})", answer.get("exit"), status)
        return answer["output"]


# ---- Comparisons ---------------------------------------------------------------------------------


def expect(what, actual, expected):
    if actual != expected:
        raise Failed(f"wrong {what}\n  kavka: {actual}\n  model: {expected}")


def in_partition_order(rows):
    """Partitions may interleave in any way, but each keeps its order."""
    return sorted(rows, key=lambda row: row["partition"])


def expect_printed(rows, records, is_decoded):
    """Compares the JSON output of a command with the model's records."""
    expect("records (partition:offset)", " ".join(f"{r['partition']}:{r['offset']}" for r in rows),
           " ".join(f"{r.partition}:{r.offset}" for r in records))
    for row, r in zip(rows, records):
        value = row["value"]
        if row.get("valueEncoding") == "base64":
            value = base64.b64decode(value)
        elif isinstance(value, str):
            value = json.loads(value) if is_decoded else value.encode()
        headers = [(header["key"], header["value"]) for header in row["headers"]]
        expect(f"record {r.partition}:{r.offset}", (row["timestamp"], row["key"], headers, value),
               (r.timestamp, r.key, r.headers, r.document if is_decoded else r.value))


def expect_filtered_table(messages, read, selected):
    """A filtered copy of a compacted topic has the values that pass, and deletes a key that stops
    passing. For a key in several partitions, the tombstones depend on the order of reading."""
    expect_written([m for m in messages if m.value() is not None],
                   [r for r in selected if r.value is not None])
    written = {text(m.key()): m.value() for m in messages}
    expect("revealed keys", set(written) - {r.key for r in selected}, set())
    for key, last in {r.key: r for r in read}.items():
        if all(r.partition == last.partition for r in read if r.key == key):
            expect(f"last value of {key}", written.get(key),
                   last.value if last in selected else None)


def expect_written(messages, records):
    """Compares the messages of a target topic, which have new offsets, with the model's records."""
    expect("records (partition@time)",
           " ".join(f"{m.partition()}@{m.timestamp()[1] - EPOCH_MS}" for m in messages),
           " ".join(f"{r.partition}@{r.timestamp - EPOCH_MS}" for r in records))
    for m, r in zip(messages, records):
        headers = [(name, text(value)) for name, value in m.headers() or []]
        expect(f"copy of record {r.partition}:{r.offset}", (text(m.key()), headers, m.value()),
               (r.key, r.headers, r.value))
