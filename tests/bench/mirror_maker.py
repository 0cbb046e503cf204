"""Apache's MirrorMaker 2 as a dedicated process, tuned for throughput."""

import os
import sys

from brokers import CONNECT_JVM_OPTS, wait_for
from harness import CACHE, SUPPORT, Server, write_properties

CONFIG = {
    "clusters": "source,target",
    "source->target.enabled": "true",
    "tasks.max": os.cpu_count(),
    "source.consumer.max.poll.records": 5000,
    "source.consumer.receive.buffer.bytes": -1,
    "target.producer.send.buffer.bytes": -1,
    "target.producer.batch.size": 262144,
    "target.producer.linger.ms": 10,
    "target.producer.enable.idempotence": "true",
    "target.producer.max.in.flight.requests.per.connection": 5,
    # Records only.
    **{f"{feature}.enabled": "false" for feature in (
        "emit.heartbeats", "emit.checkpoints", "emit.offset-syncs", "sync.topic.acls",
        "sync.topic.configs", "refresh.groups")},
    # Each cluster is one broker.
    **{f"{topics}replication.factor": 1 for topics in (
        "", "heartbeats.topic.", "offset.storage.", "config.storage.", "status.storage.")},
    # The worker stays in its group while it is suspended.
    "target.session.timeout.ms": 300000,
    "target.rebalance.timeout.ms": 300000,
}


class MirrorMaker(Server):
    def __init__(self, directory, source, target, topic, codec):
        super().__init__(directory / "mirror-maker")
        self.target, self.topic, self.remote_topic = target, topic, f"source.{topic}"
        self.config = {**CONFIG, "source.bootstrap.servers": source.address,
                       "target.bootstrap.servers": target.address, "source->target.topics": topic,
                       "target.producer.compression.type": codec}

    def start(self):
        """Returns once the remote topic exists; the tasks start during the first round."""
        jars = CACHE / "java" / "mirror"
        if not jars.exists():
            sys.exit("MirrorMaker is not installed (run tests/support/peers mirror)")
        properties = self.directory / "mm2.properties"
        write_properties(properties, self.config)
        self.launch("java", *CONNECT_JVM_OPTS, "-cp", f"{jars}/*",
                    f"-Dlog4j2.configurationFile={SUPPORT}/apache/tools-log4j2.properties",
                    "org.apache.kafka.connect.mirror.MirrorMaker", properties)

        def has_created_topic():
            if self.has_died:
                sys.exit(f"MirrorMaker did not start:\n{self.output()}")
            return self.remote_topic in self.target.run("topics", "--list").split()

        wait_for("MirrorMaker's start", has_created_topic, interval_s=0.5)

    def stop(self):
        self.kill()
