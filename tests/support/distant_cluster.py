"""Three kavka brokers on loopback, whose client listeners are behind a slow link.

    with SlowLink(rtt_ms=100) as link, DistantCluster(kavka, link, directory) as cluster:
        cluster.near("topics create t")                        # bypasses the link
        cluster.run("topics list " + cluster.options("SASL_SSL"))

Node 1 is the bootstrap server and the only controller. Needs openssl.
"""

import os
import shlex

from harness import HOST, Cluster, execute, run

NODES = (1, 2, 3)
PROTOCOLS = ("PLAINTEXT", "SASL_SSL")
JAAS = "org.apache.kafka.common.security.scram.ScramLoginModule required"
CONFIGS = {
    "listener.security.protocol.map":
        "NEAR:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
    "group.initial.rebalance.delay.ms": 0,
    "offsets.topic.num.partitions": 6,
    "kavka.shards": 1,
    "ssl.keystore.type": "PEM",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": f"{JAAS};",
}


class DistantCluster(Cluster):
    broker_listeners = ["NEAR", *PROTOCOLS]

    def __init__(self, kavka, link, directory, configs=()):
        env = {key: value for key, value in os.environ.items()
               if not key.startswith(("KAVKA_", "XDG_"))}
        super().__init__(directory, CONFIGS | dict(configs), binary=kavka,
                         env=env | {"HOME": str(directory)})
        self.link = link
        for node_id in NODES:
            node = self.add(node_id, "broker,controller" if node_id == 1 else "broker")
            node.advertised = {name: link.forward(node.ports[name]) for name in PROTOCOLS}
        self._write_credentials()
        self.format("--add-scram", "SCRAM-SHA-512=[name=user,password=secret]")
        self.start()
        self.near(f"wait --ready --brokers {len(NODES)}")

    def options(self, protocol="PLAINTEXT"):
        """The options that make a command use the link."""
        return f"-b {HOST}:{self[1].advertised[protocol]} --command-config {protocol}.properties"

    def run(self, arguments, text="", status=0):
        """Runs kavka with this standard input, and checks its exit status."""
        return execute(self.binary, *shlex.split(arguments), stdin=text, status=status, seconds=300,
                       cwd=self.directory, env=self.env)

    def near(self, arguments, text="", status=0):
        return self.run(f"{arguments} -b {self[1].broker}", text, status)

    def _write(self, name, *lines):
        (self.directory / name).write_text("".join(f"{line}\n" for line in lines))

    def _write_credentials(self):
        command = ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc "
                   f"-subj /CN=broker -addext subjectAltName=IP:{HOST} -keyout key -out cert")
        run(*command.split(), cwd=self.directory)
        self._write("keystore", *((self.directory / name).read_text() for name in ("key", "cert")))
        self.configs["ssl.keystore.location"] = self.directory / "keystore"
        self._write("PLAINTEXT.properties")
        self._write("SASL_SSL.properties", "security.protocol=SASL_SSL",
                    "sasl.mechanism=SCRAM-SHA-512",
                    f'sasl.jaas.config={JAAS} username="user" password="secret";',
                    "ssl.truststore.type=PEM", "ssl.truststore.location=cert")
