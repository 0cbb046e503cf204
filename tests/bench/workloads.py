"""Workloads as applications have them: keyed JSON records, many partitions, compression, TLS, share
groups, replication and a cold page cache. README.md describes the method."""

import contextlib
import functools
import json
import os
import random
import subprocess

from brokers import DELETE_DELAY_MS, JVM_OPTS, WAIT_S, Baseline
from conditions import Meter
from figures import by_round, columns, storage
from harness import CACHE, SUPPORT
from jobs import collect, record_count, require, timed

PARTITIONS = 16
VALUE_COUNT = 20000
KEY_COUNT = 100000
# Of a paced run, the first fifth does not count.
WARM_UP_PART = 5
BACKGROUND_RATE = 20000
REPLICATED_PARTITIONS, REPLICATED_CLIENTS = 100, 2
STEADY_RATES = 1000, 10000
NEWEST_LIBRDKAFKA = {**os.environ, "LD_LIBRARY_PATH": str(CACHE / "librdkafka")}
GROUP_SETTINGS = ["group.initial.rebalance.delay.ms=0",
                  "share.coordinator.state.topic.replication.factor=1",
                  "share.coordinator.state.topic.min.isr=1"]
# Apache Kafka's defaults, where the test cluster has smaller values.
NODE_SETTINGS = {"num.network.threads": 3, "num.io.threads": 8, "replica.lag.time.max.ms": 30000,
                 "broker.session.timeout.ms": 9000, "broker.heartbeat.interval.ms": 2000,
                 "log.segment.delete.delay.ms": DELETE_DELAY_MS,
                 "log.initial.task.delay.ms": DELETE_DELAY_MS}


@functools.cache
def values():
    """Lines of about 500 B. Like real events, they are partly repetitive and partly random."""
    rng = random.Random(1)
    words = ["".join(rng.choices("abcdefghijklmnop", k=rng.randint(3, 9))) for _ in range(500)]
    return [json.dumps({
        "id": rng.getrandbits(60), "user": rng.choice(words),
        "amount": round(rng.random() * 999, 2),
        "items": [{"sku": rng.getrandbits(20), "name": " ".join(rng.choices(words, k=3))}
                  for _ in range(8)]}) + "\n" for _ in range(VALUE_COUNT)]


def evict(paths):
    """From the page cache, which keeps dirty pages unless they are written first."""
    for path in paths:
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def finish(process):
    output = process.communicate()[0]
    require(process.returncode == 0, f"{process.args[0].name} {process.args[1]} failed")
    return json.loads(output)


def check_same(topic, consumed, *produced):
    for amount in "records", "bytes":
        expected = sum(result[amount] for result in produced)
        require(consumed[amount] == expected,
                f"{topic}: consumed {consumed[amount]} {amount} of {expected}")


class Topic:
    """A new topic and its clients, which have the same configs for every broker."""

    program = "bench_client"

    def __init__(self, workloads, broker, name, partitions, *options, is_tls=False):
        self.build, self.values_path = workloads.options.build, workloads.values_path
        self.broker, self.name, self.partitions = broker, name, partitions
        self.address = broker.tls_address if is_tls else broker.address
        self.configs = workloads.tls_configs if is_tls else []
        self.config_path = workloads.directory / "client.properties"
        # By default, `offsets` waits only seconds for a partition that is still being opened.
        admin_configs = [*self.configs, f"default.api.timeout.ms={WAIT_S * 1000}"]
        self.config_path.write_text("".join(f"{config}\n" for config in admin_configs))
        self.kavka("topics", "create", name, "--partitions", partitions, "--wait", *options)
        broker.wait_in_sync(name)
        self.check_stored(0)  # also waits until every log is open

    def kavka(self, *args):
        return subprocess.check_output(
            [self.build / "kavka", *map(str, args), "--bootstrap-server", self.address,
             "--command-config", self.config_path], text=True)

    def end_offsets(self):
        """In the order of the partitions."""
        rows = (line.split(":") for line in self.kavka("offsets", self.name).splitlines())
        return [int(row[2]) for row in sorted(rows, key=lambda row: int(row[1]))]

    def check_stored(self, count):
        ends = self.end_offsets()
        require(len(ends) == self.partitions and sum(ends) == count,
                f"{self.name}: {self.broker.name} has {sum(ends)} of {count} records "
                f"in {len(ends)} of {self.partitions} partitions")

    @contextlib.contextmanager
    def client(self, role, count, *args):
        with subprocess.Popen(
                [self.build / self.program, role, self.name, str(count), *map(str, args),
                 f"bootstrap.servers={self.address}", *self.configs],
                stdout=subprocess.PIPE, text=True, env=NEWEST_LIBRDKAFKA) as process:
            try:
                yield process
            finally:
                process.kill()

    def producer(self, count, *configs, rate=0, warm_up=0):
        return self.client("produce", count, self.values_path, rate, warm_up, *configs)

    def consumer(self, count, offsets=None):
        return self.client("consume", count, ",".join(map(str, offsets or [0] * self.partitions)))

    def share_consumer(self, count):
        self.kavka("configs", "alter", "--group", self.name, "--add-config",
                   "share.auto.offset.reset=earliest")
        return self.client("share", count, f"group.id={self.name}")

    def run(self, client):
        """Its result, with the broker's CPU time and the machine's utilization."""
        before = self.broker.cpu_seconds()
        with client as process:
            if process.args[1] == "share":
                process.stdout.readline()  # the machine is idle until the assignment
            meter = Meter()
            result = finish(process)
        return {**meter.read(), **result, "cpu": self.broker.cpu_seconds() - before}

    def fill(self, count, *configs):
        produced = self.run(self.producer(count, *configs))
        self.check_stored(count)
        return produced

    def read(self, consumer, produced):
        consumed = self.run(consumer(produced["records"]))
        check_same(self.name, consumed, produced)
        return consumed

    def stream(self, count, clients, rate=0):
        """Runs `clients` producers, which share the count and the rate, and as many consumers,
        which each read every new record."""
        each, offsets = count // clients, self.end_offsets()
        count = each * clients
        with contextlib.ExitStack() as stack:
            meter = Meter(self.broker)
            consumers = [stack.enter_context(self.consumer(count, offsets)) for _ in range(clients)]
            producers = [stack.enter_context(self.producer(
                each, "acks=all", "enable.idempotence=true", rate=rate / clients,
                warm_up=each // WARM_UP_PART)) for _ in range(clients)]
            produced, consumed = list(map(finish, producers)), list(map(finish, consumers))
            total = meter.read()
        self.check_stored(sum(offsets) + count)
        for result in consumed:
            check_same(self.name, result, *produced)
        return {**total, "records": count, "ack": produced, "end to end": consumed}


class Workloads:
    def __init__(self, bench):
        self.bench, self.options, self.figures = bench, bench.options, bench.figures
        self.count = record_count(self.options)
        self.directory = bench.directory / "workloads"
        self.directory.mkdir()
        self.values_path = self.directory / "values"
        self.values_path.write_text("".join(values()))
        key, certificate = self.directory / "key.pem", self.directory / "certificate.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-keyout", key, "-out", certificate,
                        "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1"],
                       check=True, capture_output=True)
        self.pem = self.directory / "keystore.pem"
        self.pem.write_text(key.read_text() + certificate.read_text())
        self.tls_configs = ["security.protocol=SSL", "ssl.truststore.type=PEM",
                            f"ssl.truststore.location={certificate}",
                            "ssl.cipher.suites=TLS_AES_256_GCM_SHA384"]

    @functools.cached_property
    def brokers(self):
        """The baseline is the last."""
        brokers = self.bench.fresh("workloads")
        for broker in brokers[:-1]:
            broker.settings = [*GROUP_SETTINGS]
            broker.listen_tls(self.pem)
        return self.bench.start_all(brokers)

    @functools.cached_property
    def tls_brokers(self):
        baseline = Baseline(self.options.build, self.directory / "tls")
        baseline.listen_tls(self.pem)
        return self.brokers[:-1] + self.bench.start_all([baseline])

    def add_rate(self, title, results, who="broker"):
        """Gives the CPU time per record."""
        cpu = columns(results, lambda r: r["cpu"] * 1e9 / r["records"])
        self.figures.add(title, columns(results, lambda r: r["records"] / 1000 / r["seconds"]),
                         "1,000/s")
        self.figures.add(f"  CPU time of the {who}", cpu, "ns each")
        return cpu

    def throughput(self, partitions=PARTITIONS, codec="none", configs=(), is_tls=False):
        def measure(broker, name):
            topic = Topic(self, broker, name, partitions, is_tls=is_tls)
            produced = topic.fill(self.count, f"compression.type={codec}", *configs)
            consumed = topic.read(topic.consumer, produced)
            require((consumed["wire_bytes"] < consumed["bytes"]) == (codec != "none"),
                    f"{name}: the size of the stored batches does not fit compression.type={codec}")
            return {"produced": produced, "consumed": consumed}

        results = self.bench.rounds(measure, self.tls_brokers if is_tls else self.brokers)
        for way in "produced", "consumed":
            self.add_rate(f"records {way}", columns(results, way))

    def share(self):
        def measure(broker, name):
            topic = Topic(self, broker, name, PARTITIONS)
            produced = topic.fill(self.count)
            plain = topic.read(topic.consumer, produced)
            if broker.name == "baseline":
                return {"plain": plain, "shared": plain}
            return {"plain": plain, "shared": topic.read(topic.share_consumer, produced)}

        results = self.bench.rounds(measure, self.brokers)
        plain = self.add_rate("records consumed by a plain consumer", columns(results, "plain"))
        shared = self.add_rate("records consumed in a share group", columns(results, "shared"))
        self.figures.add("  relative to the plain consumer", {
            name: by_round(shared[name], plain[name]) for name in shared if name != "baseline"},
            "times")

    def producer_library(self, partition_counts):
        broker = next(broker for broker in self.brokers if broker.name == "kavka")
        # The tool has keys since Kafka 4.4, whose jar is in the set "suite".
        jars = CACHE / "java" / "suite"
        require(jars.exists() or self.options.no_apache,
                "Apache's tool is not installed (run tests/support/peers suite)")
        tools = {"apache": ["java", *JVM_OPTS, "-cp", f"{jars}/*",
                            f"-Dlog4j2.configurationFile={SUPPORT}/apache/tools-log4j2.properties",
                            "org.apache.kafka.tools.ProducerPerformance"],
                 **{name: [binary, "perf", "produce"]
                    for name, binary in self.options.binaries.items()}}

        def measure(tool, name, partitions):
            topic = Topic(self, broker, name, partitions)
            result = timed(
                [*tool, "--topic", name, "--bootstrap-server", broker.address,
                 "--num-records", str(self.count), "--throughput", "-1",
                 "--payload-file", self.values_path,
                 "--key-distribution", "random", "--record-key-range", str(KEY_COUNT)])
            topic.check_stored(self.count)
            broker.forget(broker.binary, name)
            return result

        first = None
        for partitions in partition_counts:
            results = collect(self.options.rounds, lambda number, partitions=partitions: {
                name: measure(tools[name], f"library-{partitions}-{name}-{number}", partitions)
                for name in self.options.contenders})
            user = columns(results, lambda r: r["user"] * 1e9 / self.count)
            self.figures.add(f"records produced, {partitions} partition{'s' * (partitions > 1)}",
                             columns(results, lambda r: self.count / 1000 / r["seconds"]),
                             "1,000/s")
            self.figures.add("  user time of the producer", user, "ns each")
            if first:
                self.figures.add("  relative to 1 partition", {
                    name: by_round(user[name], first[name]) for name in user}, "times")
            first = first or user

    def replicated_topic(self, nodes, name):
        topic = Topic(self, nodes, name, REPLICATED_PARTITIONS, "--replication-factor", 3,
                      "--config", "min.insync.replicas=3")
        # Once these are acknowledged, every follower is fetching.
        topic.fill(10 * REPLICATED_PARTITIONS, "acks=all")
        return topic

    def steady(self, program):
        """All rounds use one topic, as an application does."""
        contenders, name = self.bench.shared_nodes(), self.bench.new_name()
        topics = {nodes: self.replicated_topic(nodes, name) for nodes in contenders}
        for topic in topics.values():
            topic.program = program
        for rate in STEADY_RATES:
            self.add_paced(f"{rate} records/s", self.bench.rounds(
                lambda nodes, _name, rate=rate: topics[nodes].stream(
                    rate * self.options.seconds, 1, rate), contenders))
        for nodes in contenders:
            nodes.forget(self.options.build / "kavka", name)

    def replicated(self):
        results = self.bench.rounds(lambda nodes, name: self.replicated_topic(nodes, name).stream(
            self.count, REPLICATED_CLIENTS), self.bench.shared_nodes())
        self.add_rate("records produced and consumed, at most", results, "three nodes")

    def add_paced(self, title, results):
        self.add_rate(title, results, "three nodes")
        for side in "ack", "end to end":
            self.add_latencies(results, side)

    def add_latencies(self, results, side):
        """Of the slowest client."""
        for quantile in "p50", "p99":
            self.figures.add(f"  {side} {quantile}", columns(
                results, lambda r, quantile=quantile: max(
                    client["latency_us"][quantile] for client in r[side])), "us")

    def catch_up_round(self, broker, name):
        backlog = Topic(self, broker, name, PARTITIONS)
        live = Topic(self, broker, f"{name}-live", PARTITIONS)
        produced = backlog.fill(self.count)
        evict(broker.log_files(name, PARTITIONS))
        with live.producer(0, rate=BACKGROUND_RATE, warm_up=BACKGROUND_RATE // 2) as producer:
            producer.stdout.readline()
            before = broker.storage_bytes_read()
            consumed = backlog.read(backlog.consumer, produced)
            read = broker.storage_bytes_read() - before
            producer.terminate()
            meanwhile = finish(producer)
        live.check_stored(meanwhile["records"])
        require(read >= 0.9 * consumed["bytes"],
                f"{broker.name} read only {read} of {consumed['bytes']} bytes from storage")
        return {**consumed, "producer's ack": [meanwhile]}

    def catch_up(self):
        if storage(self.directory).startswith("tmpfs"):
            print("  not measured: a tmpfs has no cold cache (set TMPDIR to a disk)")
            return
        results = self.bench.rounds(self.catch_up_round, self.brokers)
        self.add_rate("records consumed from a cold cache", results)
        self.add_latencies(results, "producer's ack")
