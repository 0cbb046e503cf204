"""PostgreSQL, a broker and Connect workers for the tests of the PostgreSQL source."""

import contextlib
import json
import os
import subprocess
from pathlib import Path

import harness
from harness import SUPPORT, Postgres, run, wait_for

HERE = Path(__file__).resolve().parent
CLASS = "io.debezium.connector.postgresql.PostgresConnector"
JSON = "org.apache.kafka.connect.json.JsonConverter"


def equal(found, expected):
    assert found == expected, f"found {found!r:.2000}, expected {expected!r:.2000}"


class Database:
    def __init__(self, postgres, name):
        self.postgres, self.name = postgres, name
        postgres.sql(f"CREATE DATABASE {name}")

    def sql(self, text):
        return self.postgres.sql(text, self.name)

    def session(self, text):
        """A psql that has run `text`, and runs what communicate() gives it before it ends."""
        words = [SUPPORT / "postgres", "psql", self.postgres.directory, self.name]
        psql = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        psql.stdin.write(f"{text}; SELECT 'done';\n")
        psql.stdin.flush()
        while (line := psql.stdout.readline()) != "done\n":
            assert line, f"psql failed: {text}"
        return psql

    @contextlib.contextmanager
    def maintenance(self):
        """Ends its sessions, and admits no new ones meanwhile."""
        self.postgres.sql(f"ALTER DATABASE {self.name} ALLOW_CONNECTIONS false")
        sessions = f"pg_stat_activity WHERE datname = '{self.name}'"
        self.postgres.sql(f"SELECT pg_terminate_backend(pid) FROM {sessions}")
        try:
            yield
        finally:
            self.postgres.sql(f"ALTER DATABASE {self.name} ALLOW_CONNECTIONS true")

    def lsn(self, expression="pg_current_wal_lsn()", source=""):
        return int(self.sql(f"SELECT {expression} - '0/0' {source}") or 0)


@contextlib.contextmanager
def standby_of(database):
    """The database on a streaming standby, which begins with the primary's slots."""
    primary = database.postgres
    with Postgres(primary.directory.with_name(database.name)).start() as standby:
        copy, data = Database(standby, database.name), standby.directory / "data"
        standby.stop()
        primary.stop()
        run("rm", "-r", data)
        run("cp", "-a", primary.directory / "data", data)
        (data / "standby.signal").touch()
        primary.start()
        login = f"host=127.0.0.1 port={primary.address} user=postgres password=postgres"
        settings = [f"primary_conninfo={login}", "hot_standby_feedback=on"]
        standby.start(f"port={standby.address}", *settings)
        yield copy


class Worker(harness.Worker):
    """Running, with JSON converters."""

    def __init__(self, directory, mode, broker, *settings, kind="kavka", has_own_name=False):
        own_name = {"CONNECT_OWN_NAME": "1"} if has_own_name else {}
        super().__init__(directory, kind, env=os.environ | own_name)
        self.broker = broker
        converters = [f"{part}.converter={JSON}" for part in ("key", "value")]
        if not has_own_name:
            converters += ["value.converter.replace.null.with.default=false"]
        self.start(mode, broker.address, *converters, *settings)

    def rest(self, method, path, body=None):
        return self.request(method, f"/connectors/{path}", body).json()


class Source:
    """A connector, whose name is also its topic prefix and its slot's."""

    def __init__(self, worker, database, name):
        self.worker, self.database, self.name, self.sql = worker, database, name, database.sql
        self.slot = name
        self.config = {
            "connector.class": CLASS,
            "database.hostname": "127.0.0.1",
            "database.port": database.postgres.address,
            "database.user": "postgres",
            "database.password": "postgres",
            "database.dbname": database.name,
            "plugin.name": "pgoutput",
            "topic.prefix": name,
        }

    def rest(self, method, path="", body=None):
        def settled():
            response = self.worker.rest(method, self.name + path, body)
            return response.get("error_code") != 409 and [response]

        return wait_for("the end of a rebalance", settled)[0]

    def refusal(self, config):
        response = self.rest("PUT", "/config", self.config | config)
        equal(response.get("error_code"), 400)
        return response["message"]

    def stop(self):
        self.rest("PUT", "/stop")
        wait_for("the end of the task", lambda: not self.rest("GET", "/status").get("tasks"))
        wait_for("an inactive slot", lambda: self.slot_column("active") != "t")

    def start(self, config=None):
        """Starts a task that has the earlier settings and these."""
        self.stop()
        self.config |= {"slot.name": self.slot} | (config or {})
        response = self.rest("PUT", "/config", self.config)
        assert "error_code" not in response, response
        self.rest("PUT", "/resume")

    def move_to(self, database, config=None):
        self.stop()
        self.database, self.sql = database, database.sql
        self.start({"database.port": database.postgres.address} | (config or {}))

    def trace(self, state="FAILED"):
        tasks = self.rest("GET", "/status").get("tasks")
        return tasks[0].get("trace") if tasks and tasks[0]["state"] == state else None

    def awaits_maintenance(self):
        return "not currently accepting connections" in (self.trace("RESTARTING") or "")

    def fails_with(self, text):
        trace = wait_for("the task's failure", self.trace)
        assert text in trace, trace

    def wait_for(self, what, function):
        def checked():
            assert not (trace := self.trace()), trace
            return function()

        return wait_for(what, checked)

    def offset(self):
        offsets = self.rest("GET", "/offsets").get("offsets")
        return offsets[0]["offset"] if offsets else {}

    def set_offset(self, offset):
        self.stop()
        offsets = [{"partition": {"server": self.name}, "offset": offset}]
        response = self.rest("PATCH", "/offsets", {"offsets": offsets})
        assert "error_code" not in response, response

    def slot_column(self, column):
        return self.sql(f"SELECT {column} FROM pg_replication_slots WHERE slot_name='{self.slot}'")

    def confirmed_lsn(self):
        return int(self.slot_column("confirmed_flush_lsn - '0/0'") or 0)

    def catch_up(self):
        """Waits until all that the database holds now is in Kafka, and the slot knows it."""
        lsn = self.database.lsn()

        def is_there():
            offset = self.offset()
            return (
                offset.get("snapshot_completed", True)
                and offset.get("lsn_commit", offset.get("lsn", 0)) >= lsn
                and self.confirmed_lsn() >= lsn
            )

        self.wait_for("the slot to advance", is_there)

    def topics(self):
        listing = json.loads(run("kcat", "-b", self.worker.broker.address, "-L", "-J"))
        return sorted(topic["topic"] for topic in listing["topics"])

    def records(self, topic):
        """The committed ones, as dicts of "key", "value" and "headers"."""
        if topic not in self.topics():
            return []
        words = ["-t", topic, "-C", "-e", "-q", "-J", "-X", "fetch.wait.max.ms=10"]
        lines = run("kcat", "-b", self.worker.broker.address, *words).split("\n")
        return [
            {
                "key": json.loads(record["key"] or "null"),
                "value": json.loads(record["payload"] or "null"),
                "headers": record.get("headers", []),
            }
            for record in map(json.loads, filter(None, lines))
        ]

    def events(self, table):
        """The envelopes of a table in the schema `public`, or of "schema.table"."""
        table = table if "." in table else f"public.{table}"
        values = [record["value"] for record in self.records(f"{self.name}.{table}")]
        return [value.get("payload", value) for value in values if value]

    def changes(self, table):
        """For each event, its operation and the values of its row."""
        return [
            (event["op"], *(event["after"] or event["before"] or {}).values())
            for event in self.events(table)
        ]
