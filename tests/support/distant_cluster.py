"""Three kavka brokers on loopback, whose client listeners are behind a slow link.

    with SlowLink(rtt_ms=100) as link, DistantCluster(kavka, link, directory) as cluster:
        cluster.near("topics create t")                        # bypasses the link
        cluster.run("topics list " + cluster.options("SASL_SSL"))

Node 1 is the bootstrap server and the only controller. Needs openssl.
"""

import os
import shlex
import socket
import subprocess
from pathlib import Path

HOST = "127.0.0.1"
NODES = (1, 2, 3)
PROTOCOLS = ("PLAINTEXT", "SASL_SSL")
LISTENERS = ("NEAR", *PROTOCOLS, "CONTROLLER")
JAAS = "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required"


class DistantCluster:
    def __init__(self, kavka, link, directory, configs=()):
        self.kavka, self.directory = os.path.abspath(kavka), Path(directory)
        self.link, self.configs = link, configs
        self.brokers, self._bound, self._advertised = {}, {}, {}
        self._env = {key: value for key, value in os.environ.items()
                     if not key.startswith(("KAVKA_", "XDG_"))}
        self._env["HOME"] = str(directory)

    def __enter__(self):
        try:
            self._start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for broker in self.brokers.values():
            broker.kill()
            broker.wait()

    def options(self, protocol="PLAINTEXT"):
        """The options that make a command use the link."""
        return f"-b {HOST}:{self._advertised[1, protocol]} --command-config {protocol}.properties"

    def run(self, arguments, text="", status=0):
        """Runs kavka with this standard input, and checks its exit status."""
        done = subprocess.run([self.kavka, *shlex.split(arguments)], input=text, text=True,
                              capture_output=True, timeout=300, cwd=self.directory,
                              env=self._env, check=False)
        if done.returncode != status:
            raise RuntimeError(f"{arguments}: exit {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def near(self, arguments, text="", status=0):
        return self.run(f"{arguments} -b {HOST}:{self._bound[1, 'NEAR']}", text, status)

    def _start(self):
        self._write_credentials()
        cluster_id = self.run("storage random-uuid").stdout.strip()
        held = {(node, name): socket.create_server((HOST, 0))
                for node in NODES for name in LISTENERS}
        for (node, name), sock in held.items():
            port = self._bound[node, name] = sock.getsockname()[1]
            self._advertised[node, name] = self.link.forward(port) if name in PROTOCOLS else port
        for node in NODES:
            config = f"{node}.properties"
            self._write(config, *self._broker_configs(node), *self.configs)
            self.run(f"storage format -c {config} --cluster-id={cluster_id} "
                     "--add-scram SCRAM-SHA-512=[name=user,password=secret]")
            for name in LISTENERS:
                held[node, name].close()
            with open(self.directory / f"{node}.log", "w") as log:
                self.brokers[node] = subprocess.Popen([self.kavka, "broker", config], stdout=log,
                                                      stderr=log, cwd=self.directory, env=self._env)
        self.near(f"wait --ready --brokers {len(NODES)}")

    def _write(self, name, *lines):
        (self.directory / name).write_text("".join(f"{line}\n" for line in lines))

    def _write_credentials(self):
        command = ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc "
                   f"-subj /CN=broker -addext subjectAltName=IP:{HOST} -keyout key -out cert")
        subprocess.run(command.split(), cwd=self.directory, capture_output=True, check=True)
        self._write("keystore", *((self.directory / name).read_text() for name in ("key", "cert")))
        self._write("PLAINTEXT.properties")
        self._write("SASL_SSL.properties", "security.protocol=SASL_SSL",
                    "sasl.mechanism=SCRAM-SHA-512", f'{JAAS} username="user" password="secret";',
                    "ssl.truststore.type=PEM", "ssl.truststore.location=cert")

    def _broker_configs(self, node):
        def listeners(ports):
            return ",".join(f"{name}://{HOST}:{ports[node, name]}" for name in LISTENERS
                            if node == 1 or name != "CONTROLLER")

        protocols = ",".join(f"{n}:{n if n in PROTOCOLS else 'PLAINTEXT'}" for n in LISTENERS)
        return [
            f"node.id={node}",
            f"process.roles={'broker,controller' if node == 1 else 'broker'}",
            f"log.dirs=data{node}",
            f"listeners={listeners(self._bound)}",
            f"advertised.listeners={listeners(self._advertised)}",
            f"listener.security.protocol.map={protocols}",
            "inter.broker.listener.name=NEAR",
            "controller.listener.names=CONTROLLER",
            f"controller.quorum.voters=1@{HOST}:{self._bound[1, 'CONTROLLER']}",
            "group.initial.rebalance.delay.ms=0",
            "offsets.topic.num.partitions=6",
            "kavka.shards=1",
            "ssl.keystore.type=PEM",
            "ssl.keystore.location=keystore",
            "sasl.enabled.mechanisms=SCRAM-SHA-512",
            f"listener.name.sasl_ssl.scram-sha-512.{JAAS};",
        ]
