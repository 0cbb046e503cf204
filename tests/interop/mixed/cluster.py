"""A cluster whose nodes are kavka's or Apache Kafka's, each started, stopped, killed and changed by
itself; and what a test may ask of it. Every answer comes through `kavka api`, by the protocol."""

import json
import os

import harness
from harness import APACHE_TOOLS, KAVKA, QUICK_JVM, SUPPORT, Failed

WAIT_S = 60
# A JVM computes for about ten seconds before it registers, and shares the processors with every
# other server of the suites that run beside this one.
JVM_START_S = 600

# For both sides; the file is the same. Sessions are short, so that the loss of a node shows soon.
SETTINGS = {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SSL,SECURE:SASL_SSL,"
        "CONTROLLER:PLAINTEXT,INTERNAL_CONTROLLER:SSL,SECURE_CONTROLLER:SASL_SSL,"
        "TICKET:SASL_PLAINTEXT,TICKET_CONTROLLER:SASL_PLAINTEXT",
    "broker.session.timeout.ms": 4000,
    "broker.heartbeat.interval.ms": 500,
    "replica.lag.time.max.ms": 5000,
    "auto.create.topics.enable": "false",
    "auto.leader.rebalance.enable": "false",
    "controlled.shutdown.enable": "true",
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "transaction.state.log.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 3,
    "share.coordinator.state.topic.min.isr": 1,
    "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.dedupe.buffer.size": 4194304,
    "log.cleaner.threads": 1,
    "num.network.threads": 2,
    "num.io.threads": 2,
    "num.recovery.threads.per.data.dir": 1,
}

# The listeners of a node: of its broker, clients come by the first and other brokers by the last;
# of its controller, other nodes come by the first.
LISTENERS = {
    "plain": (["PLAINTEXT"], ["CONTROLLER"]),
    # Nodes talk among themselves by TLS, each with a certificate of its own.
    "tls": (["PLAINTEXT", "INTERNAL"], ["INTERNAL_CONTROLLER"]),
    # They prove who they are by Kerberos.
    "kerberos": (["PLAINTEXT", "TICKET"], ["TICKET_CONTROLLER"]),
    # Everybody logs in, by TLS.
    "sasl": (["SECURE"], ["SECURE_CONTROLLER"]),
    # The steps from "plain" to "sasl".
    "opened": (["PLAINTEXT", "SECURE", "PLAINTEXT"], ["CONTROLLER", "SECURE_CONTROLLER"]),
    "used": (["SECURE", "PLAINTEXT", "SECURE"], ["SECURE_CONTROLLER", "CONTROLLER"]),
}
TLS = {
    "ssl.client.auth": "required",
    "ssl.keystore.type": "PEM",
    "ssl.truststore.type": "PEM",
}

# Clients and brokers log in to brokers as a user in the metadata, nodes to controllers as one in
# the file.
USER, PASSWORD = "node", "node-secret"
LOGIN = "org.apache.kafka.common.security"
SCRAM = (f'{LOGIN}.scram.ScramLoginModule required username="{USER}" password="{PASSWORD}";')
SASL = {
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
    "listener.name.secure.scram-sha-512.sasl.jaas.config": SCRAM,
    "listener.name.secure_controller.sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "listener.name.secure_controller.plain.sasl.jaas.config":
        f'{LOGIN}.plain.PlainLoginModule required username="voter" password="voter-secret" '
        'user_voter="voter-secret";',
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": f"User:{USER};User:voter;User:ANONYMOUS",
}

# They prove who they are by Kerberos, with one key for all, as they are on one host.
KERBEROS = {
    "sasl.kerberos.service.name": "kafka",
    "sasl.kerberos.min.time.before.relogin": 1000,
    "connections.max.reauth.ms": 3000,
}


QUORUM = {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]}


def wait(what, ask, seconds=WAIT_S):
    """Asks until the answer is true, and gives it."""
    return harness.wait_for(what, ask, seconds, ignore=(Failed, LookupError))


def command(*words, seconds=120, **options):
    return harness.execute(*words, seconds=seconds, **options).stdout


class Node(harness.Node):
    rack = None

    def configs(self):
        cluster = self.cluster
        factor = min(3, max(1, sum(n.has("broker") for n in cluster.nodes.values())))
        configs = {"offsets.topic.replication.factor": factor,
                   "transaction.state.log.replication.factor": factor,
                   "share.coordinator.state.topic.replication.factor": factor, **super().configs()}
        if self.has("broker"):
            configs["inter.broker.listener.name"] = cluster.broker_listeners[-1]
        if cluster.kerberos:
            configs |= {**KERBEROS, **cluster.kerberos.logins()}
        elif cluster.security != "plain":
            configs |= {**TLS, **cluster.certify(self)}
        if cluster.security not in ("plain", "tls", "kerberos"):
            configs |= SASL
        if self.rack:
            configs["broker.rack"] = self.rack
        return configs

    def start(self, kind=None):
        self.kind = kind or self.kind
        super().start(start_new_session=True)

    @property
    def is_loading(self):
        """Whether this is a JVM that has yet to register, or as a controller to listen."""
        line = "is now STARTING" if self.has("broker") else "Awaiting socket connections"
        return (self.kind == "apache" and self.is_up and
                line not in self.output().rpartition("---- apache starts")[2])

    def stop(self, seconds=WAIT_S):
        status = super().stop(seconds)
        if self.kind == "kavka" and status:
            raise Failed(f"{self} stopped with {status}: {self.output()[-600:]}")

    def ask(self, request, body=None):
        """What this broker answers, be it errors."""
        text = command(self.cluster.binary, "api", "--broker", self.broker,
                       *self.cluster.at(self.broker), "--json", request, json.dumps(body or {}),
                       seconds=20, status=None)
        if not text.startswith("{"):
            raise Failed(f"node {self.id} does not answer {request}")
        return json.loads(text)


class Kerberos:
    """A KDC for all processes from now on. Its tickets end while a story is told."""

    def __init__(self, directory):
        self.dir = directory
        command(SUPPORT / "kdc", "start", directory, "kafka/localhost",
                env={**os.environ, "KDC_TICKET_LIFE": "10s"})
        os.environ["KRB5_CONFIG"] = str(directory / "krb5.conf")
        os.environ["JDK_JAVA_OPTIONS"] = f"-Djava.security.krb5.conf={directory}/krb5.conf"

    def logins(self):
        line = (f'com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true '
                f'storeKey=true keyTab="{self.dir}/kafka.keytab" principal="kafka/localhost";')
        return {f"listener.name.{name}.gssapi.sasl.jaas.config": line
                for name in ("ticket", "ticket_controller")}

    def close(self):
        command(SUPPORT / "kdc", "stop", self.dir)


class Cluster(harness.Cluster):
    node_class = Node

    def __init__(self, directory, static=False, release=None, disks=1, security="plain",
                 binary=KAVKA, jvm=QUICK_JVM, **settings):
        super().__init__(directory, SETTINGS | settings, static, binary, jvm)
        self.release, self.disks, self.security = release, disks, security
        self.kerberos = Kerberos(self.directory / "kdc") if security == "kerberos" else None

    @property
    def broker_listeners(self):
        return LISTENERS[self.security][0]

    @property
    def controller_listeners(self):
        return LISTENERS[self.security][1]

    def add(self, node_id, roles="broker,controller", kind="kavka", rack=None):
        node = super().add(node_id, roles, kind)
        node.rack = rack
        node.log_dirs += [node.directory / f"disk-{i}" for i in range(2, self.disks + 1)]
        if self.kerberos:
            node.host = "localhost"  # Kerberos knows hosts by name
        return node

    def add_brokers(self, controller, sides, rack=lambda number: None):
        """Node 1 is the controller; 2, 3, ... are brokers of these sides."""
        self.add(1, "controller", controller)
        for number, side in enumerate(sides, 2):
            self.add(number, "broker", side, rack=rack(number))

    def certify(self, node):
        """A node's key and certificate, made once, and whom it trusts."""
        authority, store = self.directory / "authority.pem", node.directory / "store.pem"
        key = self.directory / "authority.key"
        made = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", 2]
        if not authority.exists():
            command("openssl", "req", "-x509", *made, "-keyout", key, "-out", authority,
                    "-subj", "/CN=authority")
        if not store.exists():
            own, signed = node.directory / "own.key", node.directory / "own.pem"
            command("openssl", "req", "-x509", *made, "-CA", authority, "-CAkey", key,
                    "-keyout", own, "-out", signed, "-subj", f"/CN=node {node.id}",
                    "-addext", "basicConstraints=critical,CA:FALSE",
                    "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost")
            store.write_text(own.read_text() + signed.read_text())
        return {"ssl.keystore.location": store, "ssl.truststore.location": authority}

    def format(self):
        options = ["--release-version", self.release] if self.release else []
        if self.security == "sasl":
            options += ["--add-scram", f"SCRAM-SHA-512=[name={USER},password={PASSWORD}]"]
        super().format(*options)

    def start(self, *nodes):
        for n in nodes or self.nodes.values():
            n.start()
        self.wait_brokers()

    def close(self):
        super().close()
        if self.kerberos:
            self.kerberos.close()

    # ---- What the cluster says of itself

    @property
    def bootstrap(self):
        return ",".join(n.broker for n in self.up())

    @property
    def wants_login(self):
        return self.broker_listeners[0] == "SECURE"

    def clients(self, *nodes):
        """What clients of librdkafka need to reach these nodes, or those that are up."""
        login = {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512",
                 "sasl.username": USER, "sasl.password": PASSWORD,
                 "ssl.ca.location": str(self.directory / "authority.pem")}
        return {"bootstrap.servers": ",".join(n.broker for n in nodes or self.up()),
                **(login if self.wants_login else {})}

    def at(self, bootstrap, config=None):
        """The same for commands, and what the file `config` says."""
        path = self.directory / "client.properties"
        login = ("security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"
                 f"sasl.jaas.config={SCRAM}\nssl.truststore.type=PEM\n"
                 f"ssl.truststore.location={self.directory}/authority.pem\n")
        path.write_text((config.read_text() if config else "") + login * self.wants_login)
        return ["--bootstrap-server", bootstrap, "--command-config", path]

    def ask(self, request, body=None):
        """What any broker answers."""
        last = Failed("no broker is up")
        for n in self.up():
            try:
                return n.ask(request, body)
            except Failed as e:
                last = e
        raise last

    def brokers(self, asked=None):
        """{id: is fenced}, as one broker sees it."""
        got = (asked or self).ask("DescribeCluster", {"IncludeFencedBrokers": True})
        return {b["brokerId"]: b["isFenced"] for b in got["brokers"]}

    def wait_brokers(self, seconds=WAIT_S):
        """Until each broker that is up knows that each of them is up, and no other is."""
        want = {n.id for n in self.up()}
        suspects = []

        def loaded():
            suspects[:] = [n for n in self.nodes.values() if n.is_loading]
            return not suspects

        def agreed():
            for n in self.up():
                suspects[:] = [n]
                got = self.brokers(n)
                wrong = want ^ {b for b, fenced in got.items() if not fenced}
                if wrong:
                    suspects[:0] = [self[b] for b in wrong & want]
                    raise Failed(f"node {n.id} sees {got}, want {want}")
            return True

        try:
            wait("the JVMs to load", lambda: self.dead() or loaded(), JVM_START_S)
            wait("all brokers unfenced", lambda: self.dead() or agreed(), seconds)
        except Failed as e:
            logs = "".join(f"; {n} logged {n.output()[-600:]!r}" for n in suspects)
            raise Failed(f"{e}{logs}") from None
        for n in self.dead():
            raise Failed(f"{n} ended: {n.output()[-600:]}")

    def partitions(self, topic):
        """[{partition}], as the first broker that answers sees it."""
        got = self.ask("DescribeTopicPartitions", {"Topics": [{"Name": topic}]})["topics"][0]
        if got["errorCode"]:
            raise Failed(f"{topic}: error {got['errorCode']}")
        return got["partitions"]

    def wait_in_sync(self, *topics, seconds=WAIT_S):
        """Until every broker sees every partition with all its replicas in sync."""
        def agreed():
            for n in self.up():
                for topic in topics:
                    got = n.ask("DescribeTopicPartitions", {"Topics": [{"Name": topic}]})
                    for p in got["topics"][0]["partitions"]:
                        if p["leaderId"] < 0 or sorted(p["isrNodes"]) != sorted(p["replicaNodes"]):
                            raise Failed(f"node {n.id}: {topic}-{p['partitionIndex']}: {p}")
            return True
        wait(f"{', '.join(topics)} in sync", agreed, seconds)

    def leaders(self, topic):
        return {p["partitionIndex"]: p["leaderId"] for p in self.partitions(topic)}

    def wait_led(self, topic, by=None, seconds=WAIT_S):
        """Until each partition has a leader (one of `by`)."""
        def agreed():
            got = self.leaders(topic)
            if all(v >= 0 and (by is None or v in by) for v in got.values()):
                return True
            raise Failed(f"leaders {got}, want {by}")
        wait(f"{topic} led", agreed, seconds)

    def quorum(self):
        """DescribeQuorum's one partition."""
        got = self.ask("DescribeQuorum", QUORUM)
        if got["errorCode"] or got["topics"][0]["partitions"][0]["errorCode"]:
            raise Failed(f"DescribeQuorum: {got}")
        return got["topics"][0]["partitions"][0]

    def voters_listeners(self):
        """{id: names}, of controllers."""
        return {n["nodeId"]: {row["name"] for row in n["listeners"]}
                for n in self.ask("DescribeQuorum", QUORUM)["nodes"]}

    def leader(self):
        """The node that leads the quorum, once there is one."""
        return wait("a leader", lambda: self.nodes[self.quorum()["leaderId"]])

    def wait_quorum(self, voters, leader=None, seconds=WAIT_S):
        """Until the quorum has these voters, one of them leads (one of `leader`), and every node
        that is up has all that was agreed on a moment ago."""
        def agreed():
            q = self.quorum()
            if {v["replicaId"] for v in q["currentVoters"]} != set(voters):
                raise Failed(f"voters {q['currentVoters']}, want {voters}")
            if leader is not None and q["leaderId"] not in leader:
                raise Failed(f"leader {q['leaderId']}, want {leader}")
            ends = {r["replicaId"]: r["logEndOffset"] for r in q["currentVoters"] + q["observers"]}
            for n in self.nodes.values():
                if n.is_up and ends.get(n.id, -1) < q["highWatermark"] - 10:
                    raise Failed(f"node {n.id} is at {ends.get(n.id)} of {q['highWatermark']}")
            return q
        return wait("the quorum", agreed, seconds)

    # ---- What is done to it

    def kavka(self, *words, **more):
        return command(self.binary, words[0], *self.at(self.bootstrap), *words[1:], **more)

    def apache(self, tool, *words, **more):
        return command(APACHE_TOOLS / f"kafka-{tool}", *self.at(self.bootstrap), *words, **more)

    def create(self, topic, partitions=3, factor=2, assignment=None, **configs):
        how = ["--replica-assignment", assignment] if assignment else [
            "--partitions", partitions, "--replication-factor", factor]
        for k, v in configs.items():
            how += ["--config", f"{k.replace('_', '.')}={v}"]
        self.kavka("topics", "--create", "--topic", topic, *how)
        wait(f"{topic} there", lambda: self.leaders(topic))
