"""Temporary Kafka clusters for tests, run by `kavka run`.

    with kavka.Cluster(topics={"orders": 3}) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})

With pytest, use the fixture `kafka_cluster`.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import warnings
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

__all__ = ["Cluster", "KavkaError", "KavkaWarning", "Topic", "find_binary"]

# If these are inherited, they belong to another cluster.
_FOREIGN_VARIABLES = ("KAVKA_REGISTRY_URL", "KAVKA_COMMAND_CONFIG")
# What a review prints besides its warnings: a note with its indented lines, and the summary.
_REVIEW_NOTES = re.compile(r"^(INFO .*(\n .*)*|(no|[\d,]+) warnings? from .*)\n?", re.MULTILINE)


class KavkaError(Exception):
    """The binary is missing, or a command failed. The message is that of the command."""


class KavkaWarning(UserWarning):
    """An injected fault never fired, a node exited unexpectedly, or the review warned."""


def _is_requested_as_error(report: str) -> bool:
    """Whether a filter singles the report out, by class or by text, unlike a plain `-W error`."""
    for action, message, category, _, _ in warnings.filters:
        if action != "error" or (message and not re.match(message, report)):
            continue
        if category is KavkaWarning or (message and issubclass(KavkaWarning, category)):
            return True
    return False


@dataclass(frozen=True)
class Topic:
    """A topic to create. `replicas` defaults to three, or to one per broker if there are fewer."""

    partitions: int = 1
    replicas: int | None = None
    config: Mapping[str, str | int] = field(default_factory=dict)


def _pairs(config: Mapping[str, str | int]) -> list[str]:
    return [f"{k}={str(v).lower() if isinstance(v, bool) else v}" for k, v in config.items()]


def _topic_option(name: str, topic: int | Topic) -> str:
    if not isinstance(topic, Topic):
        topic = Topic(topic)
    counts = [str(count) for count in (topic.partitions, topic.replicas) if count is not None]
    return ":".join([f"--topic={name}", *counts, *_pairs(topic.config)])


def _joined(values: str | Iterable[object]) -> str:
    return values if isinstance(values, str) else ",".join(map(str, values))


def find_binary() -> str:
    """Returns the binary in this package, or else the one in $KAVKA_BIN or on the PATH."""
    bundled = Path(__file__).parent / "bin" / "kavka"
    if bundled.is_file():
        return str(bundled)
    name = os.environ.get("KAVKA_BIN") or "kavka"
    found = shutil.which(name)
    if found is None:
        raise KavkaError(f"cannot find the executable {name}: set KAVKA_BIN or PATH")
    return os.path.abspath(found)


class Cluster:
    """A running cluster. It is deleted by close(), or when this process exits.

    The arguments are the options of `kavka run`. `topics` maps the topics to create to a Topic or
    a partition count, and `config` has broker configs. With `doctor`, close() reviews how the
    clients used Kafka.
    """

    bootstrap_servers: str
    registry_url: str | None
    directory: Path

    def __init__(
        self,
        *,
        brokers: int = 1,
        topics: Mapping[str, int | Topic] | None = None,
        config: Mapping[str, str | int] | None = None,
        port: int = 0,
        registry: bool = False,
        secure: bool = False,
        tiered: bool = False,
        first_node_id: int = 1,
        controllers: int = 0,
        racks: Iterable[str] = (),
        release_version: str | None = None,
        apache: str | os.PathLike[str] | None = None,
        apache_nodes: Iterable[int] = (),
        direct: bool = False,
        doctor: bool = False,
        registry_port: int | None = None,
    ) -> None:
        values = {
            "brokers": brokers,
            "port": port or None,
            "registry-port": registry_port,
            "first-node-id": first_node_id,
            "controllers": controllers or None,
            "racks": _joined(racks) or None,
            "release-version": release_version,
            "apache": apache and os.fspath(apache),
            "apache-nodes": _joined(apache_nodes) or None,
        }
        flags = {
            "registry": registry,
            "secure": secure,
            "tiered": tiered,
            "direct": direct,
            "doctor": doctor,
        }
        self._binary = find_binary()
        self._is_secure = secure
        command = [self._binary, "run"]
        command += [f"--{name}={value}" for name, value in values.items() if value is not None]
        command += [f"--{name}" for name, is_set in flags.items() if is_set]
        command += [_topic_option(name, topic) for name, topic in (topics or {}).items()]
        command += [f"--config={pair}" for pair in _pairs(config or {})]
        # In its own session, the cluster outlives Ctrl-C for the teardown or the debugger.
        self._process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )
        assert self._process.stdout
        line = self._process.stdout.readline()
        if not line:
            _, error = self._process.communicate()
            raise KavkaError(error.strip() or f"kavka run exited with {self._process.returncode}")
        ready = json.loads(line)
        self.bootstrap_servers = ready["bootstrapServers"]
        self.registry_url = ready["registryUrl"]
        self.directory = Path(ready["directory"])
        self._env: dict[str, str] = ready["environment"]

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, exception_type: type[BaseException] | None, *_: object) -> None:
        try:
            if exception_type and (logged := self.broker_warnings()):
                print(f"The brokers logged these warnings:\n{logged}", end="", file=sys.stderr)
        except KavkaError as error:  # it must not replace the caller's exception
            print(f"Cannot read the brokers' logs: {error}", file=sys.stderr)
        finally:
            self.close()

    def close(self) -> None:
        """Stops the cluster, and returns when its processes and files are gone.

        Issues a KavkaWarning if an injected fault never fired, a node exited unexpectedly, or
        the review has WARN findings. Where all warnings are errors, it is printed instead, unless
        a filter names it.
        """
        assert self._process.stderr
        if self._process.stderr.closed:
            return
        # Closing stdin is not enough: a forked child of ours may hold the pipe too.
        with self._process:
            self._process.terminate()
            report = _REVIEW_NOTES.sub("", self._process.stderr.read()).strip()
        if not report:
            return
        try:
            warnings.warn(report, KavkaWarning, stacklevel=2)
        except KavkaWarning:
            if _is_requested_as_error(report):
                raise
            print(report, file=sys.stderr)

    @property
    def env(self) -> dict[str, str]:
        """The variables that `kavka run` gives its command."""
        return dict(self._env)

    def client_config(self, user: str = "admin") -> dict[str, str]:
        """The configs for a librdkafka client; with `secure`, as admin, alice or bob."""
        config = {"bootstrap.servers": self.bootstrap_servers}
        if self._is_secure:
            path = self.directory / "secure" / f"{user}.librdkafka.properties"
            for line in path.read_text("utf-8").splitlines():
                key, _, value = line.partition("=")
                config[key] = value
        return config

    def broker_warnings(self) -> str:
        """The last warnings and errors in the brokers' logs; empty once the cluster is deleted."""
        return self.run("lab", "log", "--warnings") if self.directory.exists() else ""

    def run(self, *args: str, input: str = "") -> str:
        """Runs a kavka command, such as run("lab", "kill", "2"), and returns its output."""
        inherited = {k: v for k, v in os.environ.items() if k not in _FOREIGN_VARIABLES}
        result = subprocess.run(
            [self._binary, *args],
            input=input,
            env={**inherited, **self.env},
            capture_output=True,
            encoding="utf-8",
            errors="replace",
        )
        if result.returncode != 0:
            raise KavkaError(result.stderr.strip() or f"kavka exited with {result.returncode}")
        return result.stdout

    def inject(
        self,
        request: str,
        *,
        error: str | int | None = None,
        delay_ms: int = 0,
        lose_response: bool = False,
        count: int = 1,
    ) -> None:
        """Makes the next `count` requests of an API fail, as `kavka lab inject` does."""
        args = [request, f"--count={count}", f"--delay={delay_ms}"]
        if error is not None:
            args.append(f"--error={error}")
        if lose_response:
            args.append("--lose-response")
        self.run("lab", "inject", *args)
