"""Temporary Kafka clusters for tests, run by `kavka run`.

    with kavka.Cluster(topics={"orders": 3}) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})

With pytest, use the fixture `kafka_cluster`.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path

__all__ = ["Cluster", "KavkaError", "find_binary"]


class KavkaError(Exception):
    """The binary is missing, or a command failed. The message is that of the command."""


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
    """A running cluster on free ports. It is deleted by close(), or when this process exits.

    `topics` maps the topics to create to their partition counts, `registry` adds a schema
    registry, and `config` has broker configs.
    """

    bootstrap_servers: str
    registry_url: str | None
    directory: Path

    def __init__(
        self,
        *,
        brokers: int = 1,
        topics: Mapping[str, int] | None = None,
        registry: bool = False,
        config: Mapping[str, str | int] | None = None,
    ) -> None:
        self._binary = find_binary()
        command = [self._binary, "run", f"--brokers={brokers}"]
        command += [f"--topic={name}:{count}" for name, count in (topics or {}).items()]
        command += [f"--config={key}={value}" for key, value in (config or {}).items()]
        if registry:
            command.append("--registry")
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

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Stops the cluster, and returns when its processes and files are gone."""
        # Closing stdin is not enough: a forked child of ours may hold the pipe too.
        with self._process:
            self._process.terminate()

    @property
    def env(self) -> dict[str, str]:
        """The variables that `kavka run` gives its command."""
        variables = {
            "KAVKA_BOOTSTRAP_SERVERS": self.bootstrap_servers,
            "KAFKA_BOOTSTRAP_SERVERS": self.bootstrap_servers,
            "KAVKA_LAB_DIR": str(self.directory),
        }
        if self.registry_url:
            variables["KAVKA_REGISTRY_URL"] = self.registry_url
            variables["SCHEMA_REGISTRY_URL"] = self.registry_url
        return variables

    def run(self, *args: str, input: str = "") -> str:
        """Runs a kavka command, such as run("lab", "kill", "2"), and returns its output."""
        inherited = {k: v for k, v in os.environ.items() if k != "KAVKA_REGISTRY_URL"}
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
