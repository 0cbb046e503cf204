"""Source connectors on a standalone worker, kavka's and Apache's with Debezium. Both write to the
same kavka broker, which leaves most of the machine to them. README.md describes the method."""

import contextlib
import itertools
import json
import os
import time

import harness
from brokers import CONNECT_JVM_OPTS, WAIT_S, implementation, wait_for
from conditions import Meter
from figures import columns
from jobs import Cluster, collect, record_count, require, running
from workloads import values

POLL_S = 0.02
STATUS_INTERVAL_S = 2
TRANSACTION_ROWS = 1000
JSON_CONVERTER = "org.apache.kafka.connect.json.JsonConverter"
COLUMNS = """id bigint PRIMARY KEY, customer text NOT NULL, status text NOT NULL,
             amount numeric(10, 2), quantity integer, created timestamptz, note text"""
ROW = """i, 'user-' || i % 100000, (ARRAY['created', 'paid', 'shipped'])[i % 3 + 1],
         i % 99900 / 100.0, i % 9 + 1, '2026-01-01Z'::timestamptz + i * interval '1s',
         md5(i::text)"""


class Worker(harness.Worker):
    def __init__(self, options, name, directory, broker):
        # The first two undo the script's options for a quick start.
        jvm = ["-XX:TieredStopAtLevel=4", "-XX:-UseSerialGC", *CONNECT_JVM_OPTS]
        super().__init__(directory / f"worker-{name}", *implementation(options, name),
                         {**os.environ, "CONNECT_PEERS": "debezium", "KAFKA_OPTS": " ".join(jvm)})
        self.name, self.broker = name, broker

    def start(self):
        super().start("standalone", self.broker.address, f"key.converter={JSON_CONVERTER}",
                      f"value.converter={JSON_CONVERTER}", "offset.flush.interval.ms=10000")

    def stop(self):
        self.kill()

    def rest(self, method, path, body=None):
        response = self.request(method, f"/connectors/{path}", body)
        require(response.status < 300, f"{self.name}: {method} {path}: {response.text}")
        return response.json()


class Source:
    """A connector that writes to a new topic of one partition."""

    def __init__(self, worker, name, topic, config):
        self.worker, self.broker, self.name, self.topic = worker, worker.broker, name, topic
        self.broker.run("topics", "create", topic, "--wait")
        self.meter = Meter(worker)
        worker.rest("PUT", f"{name}/config", config)

    def check_running(self):
        status = self.worker.rest("GET", f"{self.name}/status")
        for part in status["connector"], *status["tasks"]:
            require(part["state"] != "FAILED", f"{self.name} failed: {part.get('trace')}")

    def wait_for_records(self, count):
        """Times out only if nothing arrives."""
        have, progressed, checked = 0, time.monotonic(), time.monotonic()
        while (now_have := self.broker.offsets(self.topic)) < count:
            now = time.monotonic()
            if now_have > have:
                have, progressed = now_have, now
            elif now - max(progressed, checked) > STATUS_INTERVAL_S:
                checked = now
                self.check_running()
            require(now - progressed < WAIT_S, f"{self.topic} has only {have} of {count} records")
            time.sleep(POLL_S)

    def record(self, offset, pattern):
        return self.broker.run("consumer", self.topic, "--partition", 0, "--offset", offset,
                               "--max-messages", 1, "--quiet", "--format", pattern)

    def finish(self, first_offset, count):
        """Waits for `count` records from that offset on, then deletes the connector and its topic.
        The clock starts at the timestamp of the first, which leaves out the connector's start."""
        end = first_offset + count
        self.wait_for_records(end)
        result = {"ended": time.time(), **self.meter.read(),
                  "peak_mb": self.worker.memory_mb("VmHWM"), "records": count}
        result["seconds"] = result["ended"] - int(self.record(first_offset, "%T")) / 1000
        result["last"] = json.loads(self.record(end - 1, "%s"))
        self.check_running()
        self.worker.rest("DELETE", self.name)
        stored = self.broker.offsets(self.topic)
        require(stored == end, f"{self.topic} has {stored} records instead of {end}")
        self.broker.forget(self.broker.binary, self.topic)
        return result


class Postgres(harness.Postgres):
    def __init__(self, directory):
        super().__init__(directory / "postgres")

    def start(self):
        # A suspended worker stays connected, and every snapshot begins at the first row.
        super().start("wal_sender_timeout=0", "synchronize_seqscans=off")

    def stop(self):
        self.kill()

    def create(self, table):
        self.sql(f"CREATE TABLE {table} ({COLUMNS})")

    def insert(self, table, first_id, count):
        last_id = first_id + count - 1
        self.sql(f"""DO $$ BEGIN FOR low IN {first_id}..{last_id} BY {TRANSACTION_ROWS} LOOP
            INSERT INTO {table} SELECT {ROW}
                FROM generate_series(low, least(low + {TRANSACTION_ROWS - 1}, {last_id})) AS i;
            COMMIT; END LOOP; END $$""")

    def load(self, table, count):
        """Vacuumed, so that the first snapshot does not pay for setting hint bits."""
        self.create(table)
        self.insert(table, 1, count)
        self.sql(f"VACUUM FREEZE {table}")
        self.sql("CHECKPOINT")

    def source(self, worker, name, table, snapshot_mode):
        return Source(worker, name, f"{name}.public.{table}", {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
            "database.hostname": "127.0.0.1", "database.port": self.address,
            "database.user": "postgres", "database.password": "postgres",
            "database.dbname": "postgres", "plugin.name": "pgoutput", "topic.prefix": name,
            "slot.name": name, "table.include.list": f"public.{table}",
            "snapshot.mode": snapshot_mode,
            "key.converter": JSON_CONVERTER, "key.converter.schemas.enable": "false",
            "value.converter": JSON_CONVERTER, "value.converter.schemas.enable": "false"})

    def finish(self, source, operation, first_offset, count):
        result = source.finish(first_offset, count)
        last = result["last"]
        require((last["op"], last["after"]["id"]) == (operation, first_offset + count),
                f"{source.topic} ends with {last}")
        slot = f"FROM pg_replication_slots WHERE slot_name = '{source.name}'"
        wait_for("an inactive slot", lambda: self.sql(f"SELECT active {slot}") != "t")
        self.sql(f"SELECT pg_drop_replication_slot(slot_name) {slot}")
        return result


def compare(options, directory, figures, title, measure):
    """One worker of each kind serves all rounds, so the first round warms up the JVM."""
    with contextlib.ExitStack() as stack:
        broker = stack.enter_context(running(Cluster(options, directory / "connect")))
        workers = [stack.enter_context(running(Worker(options, name, directory, broker)))
                   for name in options.contenders]
        results = collect(options.rounds, lambda number: {
            worker.name: measure(worker, f"{worker.name}{number}") for worker in workers})
    add_results(figures, title, results)


def add_results(figures, title, results):
    figures.add(title, columns(results, lambda r: r["records"] / 1000 / r["seconds"]), "1,000/s")
    figures.add("  CPU time of the worker",
                columns(results, lambda r: r["cpu"] * 1e9 / r["records"]), "ns each")
    figures.add("  peak memory of the worker", columns(results, "peak_mb"), "MB")


def file(options, directory, figures):
    count, path = record_count(options), directory / "connect-lines"
    with open(path, "w") as out:
        out.writelines(itertools.islice(itertools.cycle(values()), count))
    last_line = values()[(count - 1) % len(values())].rstrip("\n")

    def measure(worker, name):
        config = {"connector.class": "FileStreamSource", "file": str(path), "topic": name}
        result = Source(worker, name, name, config).finish(0, count)
        require(result["last"]["payload"] == last_line, f"{name} ends with {result['last']}")
        return result

    compare(options, directory, figures, "lines", measure)
    path.unlink()


def snapshot(options, directory, figures):
    count = record_count(options)
    with running(Postgres(directory)) as postgres:
        postgres.load("orders", count)
        compare(options, directory, figures, "rows", lambda worker, name: postgres.finish(
            postgres.source(worker, name, "orders", "initial"), "r", 0, count))


def stream(options, directory, figures):
    count = record_count(options)

    def measure(worker, name):
        postgres.create(name)
        source = postgres.source(worker, name, name, "no_data")

        def is_streaming():
            source.check_running()
            return postgres.sql("SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'")

        wait_for("the replication stream", is_streaming, interval_s=0.5)
        postgres.insert(name, 1, 1)
        source.wait_for_records(1)
        with worker.suspended():
            postgres.insert(name, 2, count)
            source.meter = Meter(worker)
        result = postgres.finish(source, "c", 1, count)
        postgres.sql(f"DROP TABLE {name}")
        return result

    with running(Postgres(directory)) as postgres:
        compare(options, directory, figures, "inserts", measure)


def memory(options, directory, figures):
    count, percents = options.snapshot_rows, (10, 25, 50, 75, 100)
    results, resident = {}, {percent: {} for percent in percents}
    with (running(Postgres(directory)) as postgres,
          running(Cluster(options, directory / "connect")) as broker):
        postgres.load("orders", count)
        for name in options.contenders:
            with running(Worker(options, name, directory, broker)) as worker:
                source = postgres.source(worker, name, "orders", "initial")
                for percent in percents:
                    source.wait_for_records(count * percent // 100)
                    resident[percent][name] = [worker.memory_mb()]
                results[name] = [postgres.finish(source, "r", 0, count)]
    add_results(figures, f"snapshot of {count:,} rows", results)
    for percent in percents:
        figures.add(f"  resident memory after {percent}% of the rows", resident[percent], "MB")
