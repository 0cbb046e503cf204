"""The whole-cluster commands: migrate, backup and apply. They run against kavka's brokers, which
leave most of the machine to the tools that are compared."""

import contextlib
import json
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import zlib

from brokers import Kavka, wait_for
from conditions import Meter
from figures import columns
from mirror_maker import MirrorMaker

PARTITIONS = 6
RECORD_BYTES = 500
KEY = "user-{{int 100000 999999}}"
# With its key, about RECORD_BYTES. Like real events, it is partly repetitive and partly random.
VALUE = json.dumps({
    "id": "{{uuid}}", "user": "{{key}}", "time": "{{clock 2026-01-01 1s}}",
    "type": "order.{{choice created paid shipped returned}}",
    "items": [{"sku": "sku-{{int 10000 99999}}", "quantity": "{{int 1 9}}",
               "price": "{{float 1 500}}", "currency": "{{choice EUR USD}}"}] * 3,
    "address": {"street": "{{text 20}}", "city": "{{choice Berlin Lisbon Prague Vienna}}"},
    "note": "{{text 79}}"}, separators=(",", ":"))
KEYS_AND_VALUES = ["--from-beginning", "--exit", "--quiet", "--formatter-property",
                   "print.key=true"]


class Cluster(Kavka):
    """One broker, and the commands that are run against it."""

    settings = ["log.retention.check.interval.ms=100"]

    def stop(self):
        """Its data is discarded, so nothing needs to be flushed."""
        self.kill()

    def command(self, *args, binary=None):
        return [binary or self.binary, *map(str, args), "--bootstrap-server", self.address]

    def run(self, *args):
        return subprocess.check_output(self.command(*args), text=True)

    def create(self, topic):
        self.run("topics", "create", topic, "--partitions", PARTITIONS, "--wait")

    def fill(self, topic, count, codec, seed):
        self.run("producer", topic, "--count", count, "--seed", seed, "--key", KEY,
                 "--generate", VALUE, "--compression-codec", codec)

    def offsets(self, topic):
        """The sum of the end offsets."""
        return sum(int(line.split(":")[2]) for line in self.run("offsets", topic).splitlines())

    def contents(self, topic):
        """The size and checksum of each partition's committed keys and values."""
        sums = []
        for partition in range(PARTITIONS):
            size = crc = 0
            with subprocess.Popen(
                    self.command("consumer", topic, "--partition", partition, *KEYS_AND_VALUES,
                                 "--isolation-level", "read_committed"),
                    stdout=subprocess.PIPE) as consumer:
                while chunk := consumer.stdout.read(1 << 16):
                    size, crc = size + len(chunk), zlib.crc32(chunk, crc)
            require(consumer.returncode == 0 and size > 0, f"cannot read {topic}-{partition}")
            sums.append((size, crc))
        return sums

    def empty(self, topic):
        """Frees the page cache of its records, for the same reason as Broker.forget()."""
        data = self.directory / "data"
        segments = [log for log in data.glob(f"{topic}-*/*.log") if log.stat().st_size > 0]
        self.run("configs", "alter", "--topic", topic, "--add-config", "retention.ms=0")
        wait_for(f"the deletion of {topic}'s segments",
                 lambda: not any(any(log.parent.glob(f"{log.name}*")) for log in segments))
        self.run("configs", "alter", "--topic", topic, "--delete-config", "retention.ms")


def require(condition, message):
    if not condition:
        sys.exit(message)


@contextlib.contextmanager
def running(program):
    program.start()
    try:
        yield program
    finally:
        program.stop()
        shutil.rmtree(program.directory)


def timed(command, stdout=subprocess.DEVNULL):
    """From exec to exit. A child of Python inherits its peak memory, so GNU time measures that."""
    with tempfile.NamedTemporaryFile("r") as peak:
        meter, before = Meter(), resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(["time", "-f", "%M", "-o", peak.name, *command], check=True, stdout=stdout)
        result, after = meter.read(), resource.getrusage(resource.RUSAGE_CHILDREN)
        user = after.ru_utime - before.ru_utime
        return {**result, "user": user, "cpu": user + after.ru_stime - before.ru_stime,
                "peak_mb": int(peak.read()) / 1024}


def collect(rounds, measure):
    """`measure` gives a result for each contender. The first round does not count."""
    results = [measure(number) for number in range(rounds + 1)][1:]
    return {name: [result[name] for result in results] for name in results[0]}


def record_count(options):
    return options.megabytes * 1000000 // RECORD_BYTES


def migrate_rounds(options, directory, codec):
    """All tools copy the same backlog, which builds up while MirrorMaker is suspended."""
    topic, count = f"events-{codec}", record_count(options)

    def measure(number):
        with suspended():
            source.fill(topic, count, codec, number)
            results = {name: timed(source.command("migrate", "--to", targets[name].address,
                                                  "--topic", topic, binary=binary))
                       for name, binary in options.binaries.items()}
            meter = Meter(mirror)
        if mirror:
            seconds = wait_for("MirrorMaker", lambda: (
                mirror.target.offsets(mirror.remote_topic) >= count * (number + 1)))
            results["apache"] = {**meter.read(), "seconds": seconds,
                                 "peak_mb": mirror.memory_mb("VmHWM")}
        with suspended():
            expected = source.contents(topic)
            source.empty(topic)
            for name, target in targets.items():
                copy = mirror.remote_topic if name == "apache" else topic
                require(target.contents(copy) == expected, f"{name}'s copy differs from its source")
                target.empty(copy)
        return results

    with contextlib.ExitStack() as stack:
        source = stack.enter_context(running(Cluster(options, directory / "source")))
        targets = {name: stack.enter_context(running(Cluster(options, directory / f"to-{name}")))
                   for name in options.contenders}
        source.create(topic)
        mirror, suspended = None, contextlib.nullcontext
        if "apache" in targets:
            mirror = stack.enter_context(running(
                MirrorMaker(directory, source, targets["apache"], topic, codec)))
            suspended = mirror.suspended
        return collect(options.rounds, measure)


def migrate(options, directory, figures):
    count = record_count(options)
    for codec, title in ("none", "uncompressed"), ("lz4", "lz4"):
        results = migrate_rounds(options, directory, codec)
        figures.add(f"records copied, {title}",
                    columns(results, lambda r: count / 1000 / r["seconds"]), "1,000/s")
        figures.add("  CPU time of the tool",
                    columns(results, lambda r: r["cpu"] * 1e9 / count), "ns each")
        figures.add("  peak memory of the tool", columns(results, "peak_mb"), "MB")


def backup_round(binaries, source, topic, count):
    """Each result is deleted before the next is written, so that all get the same memory."""
    store, file = source.directory / "backup", source.directory / "file"
    results = {}
    for name, binary in binaries.items():
        results[name] = timed(source.command("backup", store, binary=binary))
        size = sum(log.stat().st_size for log in store.glob("records/*/*/*.log"))
        report = subprocess.check_output([binary, "backup", store, "--verify", "--json"])
        saved = sum(json.loads(line).get("records", 0) for line in report.splitlines())
        require(saved == count, f"the backup has {saved} of {count} records")
        shutil.rmtree(store)
        os.sync()

    total = json.loads(source.run("perf", "consume", "--topic", topic, "--num-records", count,
                                  "--json"))
    require(total["records"] == count, f"perf consume read {total['records']} of {count} records")
    results["perf"] = {"seconds": total["fetchMs"] / 1000}

    writers = {"consumer": source.command("consumer", topic, *KEYS_AND_VALUES),
               "disk": ["dd", "if=/dev/zero", "bs=1M", f"count={size}B", "status=none"]}
    for name, command in writers.items():
        with open(file, "wb") as out:
            meter = Meter()
            subprocess.run(command, check=True, stdout=out)
            os.fsync(out.fileno())
            results[name] = meter.read()
        require(file.stat().st_size > 0.95 * size, f"{name} wrote less than the backup")
        file.unlink()
        os.sync()
    return {name: {**result, "megabytes": size / 1e6} for name, result in results.items()}


def backup(options, directory, figures):
    count = record_count(options)
    with running(Cluster(options, directory)) as source:
        source.create("events")
        source.fill("events", count, "none", 0)
        os.sync()
        results = collect(options.rounds,
                          lambda _: backup_round(options.binaries, source, "events", count))
    rates = columns(results, lambda r: r["megabytes"] / r["seconds"])
    own = {name: results[name] for name in options.binaries}
    own_rates = {name: rates[name] for name in own}
    for name, title in (("perf", "perf consume, which writes nothing"),
                        ("consumer", "consumer to a file, with fsync"),
                        ("disk", "dd from /dev/zero, with fsync")):
        figures.add(f"beside {title}", {**own_rates, "baseline": rates[name]}, "MB/s")
    figures.add("CPU time of backup", columns(own, lambda r: r["cpu"] * 1e6 / r["megabytes"]),
                "us/MB")
    figures.add("peak memory of backup", columns(own, "peak_mb"), "MB")


def apply(options, directory, figures):
    """One round only: it takes the file system far longer to create and remove the directories."""
    path = directory / "topics.yaml"
    for count in 10000, 20000:
        path.write_text("version: 1\ntopics:\n" + "".join(
            f"  - name: topic-{i}\n    partitions: 1\n    replicationFactor: 1\n"
            "    config:\n      retention.ms: 3d\n" for i in range(count)))
        created, checked = {}, {}
        for name in options.binaries:
            cluster = Cluster(options, directory / "apply", name)
            cluster.settings = []  # frequent retention checks of so many logs keep a broker busy
            with running(cluster):
                created[name] = [timed(cluster.command("apply", path))]
                cluster.wait_until_idle()  # the partitions are being opened
                # With --dry-run, any difference from the file is an error.
                checked[name] = [timed(cluster.command("apply", path, "--dry-run"))]
                listed = len(cluster.run("topics", "--list").splitlines())
                require(listed == count, f"apply created {listed} of {count} topics")
        for title, results in ("creation acknowledged", created), ("checked for drift", checked):
            figures.add(f"{count} topics: {title}", columns(results, "seconds"), "s")
            figures.add("  CPU time of the tool", columns(results, "cpu"), "s")
            figures.add("  peak memory of the tool", columns(results, "peak_mb"), "MB")
