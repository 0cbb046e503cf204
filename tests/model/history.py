"""Builds a random history. Each step changes both the cluster and the model, and returns when the
cluster has caught up, so a seed always yields the same offsets."""

import random
from dataclasses import dataclass, field

from confluent_kafka import Producer
from confluent_kafka.admin import NewPartitions
from harness import WAIT_S, Failed, wait_for
from model import Group, Outcome, Partition, Topic
from system import HOUR_MS, eventually, results
from values import HEADERS, KEYS, random_order

# Records carry event times of 2020, so every transaction marker is newer than every record.
EPOCH_MS = 1_600_000_000_000
SEGMENT_BYTES = 1 << 20
PARTITIONS_MAX = 5


@dataclass
class Writer:
    producer: Producer
    is_transactional: bool
    pending: list = field(default_factory=list)  # the records of its open transaction


class History:
    """The topics and groups of one seed. All their names begin with `prefix`."""

    def __init__(self, system, encodings, seed):
        self.system, self.encodings = system, encodings
        self.rng = random.Random(seed)
        self.prefix = f"seed{seed}-"
        self.groups = [Group(self.prefix + name) for name in ("billing", "audit")]
        self.builders, self.members = [], []
        self.snapshot = None
        self.transcript = []

    @property
    def topics(self):
        return [builder.topic for builder in self.builders]

    @property
    def partitions(self):
        return {(topic.name, p.index): p for topic in self.topics for p in topic.partitions}

    def build(self):
        rng = self.rng
        for name in ["orders", "returns"][:rng.choice([1, 1, 1, 2])]:
            topic = Topic(self.prefix + name, rng.choice(self.encodings), rng.random() < 0.3)
            self.builders.append(TopicBuilder(self.system, rng, topic, self.groups))
            self.builders[-1].build()
        if rng.random() < 0.4:
            self.join(rng.choice(self.groups), rng.choice(self.topics))

    # ---- Between changes, on a cluster that no other seed uses -----------------------------------

    def step(self, function):
        """Runs a method of the history or of one of its builders."""
        owner = function.__self__
        self.transcript.append(f"# {function.__name__} {'' if owner is self else owner.topic.name}")
        function()

    def advance(self, count, **weights):
        """Takes random steps of TopicBuilder, given by name, and leaves no transaction open."""
        for name in self.rng.choices(list(weights), list(weights.values()), k=count):
            self.step(getattr(self.rng.choice(self.builders), name))
        for builder in self.builders:
            builder.end_transactions()

    def add_topic(self):
        name = f"{self.prefix}orders{len(self.builders) + 1}"
        topic = Topic(name, self.rng.choice(self.encodings), is_compacted=False)
        builder = TopicBuilder(self.system, self.rng, topic, self.groups)
        builder.replication_factor = len(self.system.brokers)
        builder.create()
        builder.produce()
        self.builders.append(builder)

    def restart(self, copy=None):
        for builder in self.builders:
            builder.close_writers()
        self.system.restart(copy)
        for topic in self.topics:
            self.system.await_topic(topic.name, len(topic.partitions))

    def take_snapshot(self):
        self.restart(copy=("data", "snapshot"))
        self.snapshot = {b: [p.copy() for p in b.topic.partitions] for b in self.builders}

    def roll_back(self):
        """Puts all disks back from the snapshot."""
        self.builders = list(self.snapshot)
        for builder, partitions in self.snapshot.items():
            builder.topic.partitions = [p.copy() for p in partitions]
            builder.topic.is_rewritten = True
        self.restart(copy=("snapshot", "data"))

    # ---- Members and reports ---------------------------------------------------------------------

    def join(self, group, topic):
        """Adds a member that never commits."""
        member = self.system.consumer(group.name, {"session.timeout.ms": HOUR_MS // 2,
                                                   "max.poll.interval.ms": HOUR_MS})
        self.members.append(member)
        member.subscribe([topic.name])

        def is_assigned():
            member.poll(0)
            return member.assignment()

        member.pause(wait_for(f"the assignment of {group.name}", is_assigned))
        group.subscription = [topic]

    def close_members(self):
        while self.members:
            self.members.pop().close()
        for group in self.groups:
            group.subscription = []

    def close(self):
        self.close_members()
        for builder in self.builders:
            builder.close_writers()
        self.system.remove(self.prefix)

    def describe(self):
        """Yields the lines of a summary for a failure report."""
        marks = {Outcome.COMMITTED: "", Outcome.ABORTED: "(aborted)", Outcome.OPEN: "(open)"}
        yield f"logs, as offset@(timestamp - {EPOCH_MS}):"
        for topic in self.topics:
            for p in topic.partitions:
                entries = {offset: "(marker)" for offset in p.markers}
                entries |= {r.offset: f"@{r.timestamp - EPOCH_MS}{marks[r.outcome]}"
                            for r in p.records}
                log = " ".join(f"{offset}{entry}" for offset, entry in sorted(entries.items()))
                yield f"  {topic.name}-{p.index} [{p.start}, {p.end}): {log}"
        for group in self.groups:
            commits = {f"{t.name}-{p.index}": at for t, p, at in group.positions()}
            yield f"{group.name}{' (active)' if group.subscription else ''}: {commits}"


class TopicBuilder:
    def __init__(self, system, rng, topic, groups):
        self.system, self.rng, self.topic, self.groups = system, rng, topic, groups
        self.replication_factor = rng.choice([1, 1, 1, len(system.brokers)])
        self.disorder = rng.choice([0, 0.1, 0.4])
        self.rolls_by_time = not topic.is_compacted and rng.random() < 0.3
        self.clock_s = 0
        self.writers = {}

    def build(self):
        rng = self.rng
        weights = {
            self.produce: 6,
            self.transact: rng.choice([0, 8, 8]),
            self.commit_offsets: 2,
            self.compact: int(self.topic.is_compacted),
            self.delete_records: 1.5,
            self.add_partition: 0.7,
            self.recreate: 0.2,
        }
        self.create()
        for step in rng.choices(list(weights), list(weights.values()), k=rng.randint(6, 18)):
            step()
        if self.topic.is_compacted:
            self.compact()
        if rng.random() < 0.15:
            self.send(self.writer("second"), self.random_records(Outcome.OPEN))
            rng.choice([self.produce, self.transact])()
        self.commit_offsets()

    # ---- Topics ----------------------------------------------------------------------------------

    def new_partition(self):
        """Adds it to the model, and returns its replicas."""
        replicas = self.rng.sample(self.system.brokers, self.replication_factor)
        self.topic.partitions.append(Partition(len(self.topic.partitions), leader=replicas[0]))
        return replicas

    def create(self):
        assignment = [self.new_partition() for _ in range(self.rng.randint(1, 3))]
        configs = {"cleanup.policy": "compact,delete" if self.topic.is_compacted else "delete",
                   "segment.bytes": str(SEGMENT_BYTES)}
        if self.rolls_by_time:
            configs["segment.ms"] = "5000"  # of the records' timestamps
        self.system.create_topic(self.topic.name, len(assignment), replica_assignment=assignment,
                                 config=configs)

    def add_partition(self):
        name, count = self.topic.name, len(self.topic.partitions) + 1
        if count > PARTITIONS_MAX:
            return
        change = NewPartitions(name, count, replica_assignment=[self.new_partition()])
        results(self.system.admin.create_partitions([change]))
        self.system.await_topic(name, count)
        for writer in self.writers.values():
            self.system.partition_count(name, writer.producer)

    def recreate(self):
        system, name = self.system, self.topic.name
        self.close_writers()
        results(system.admin.delete_topics([name]))
        eventually(f"the deletion of {name} and its offsets",
                   lambda: system.partition_count(name) == 0
                   and not any(system.committed(group.name, name) for group in self.groups))
        for group in self.groups:
            group.commits = {k: v for k, v in group.commits.items() if k[0] is not self.topic}
        self.topic.partitions.clear()
        self.topic.is_rewritten = True
        self.create()

    # ---- Records ---------------------------------------------------------------------------------

    def writer(self, transactional_id=None, codecs=("none", "gzip", "snappy", "lz4", "zstd")):
        if transactional_id not in self.writers:
            # flush() ends a batch, not a timer.
            configs = {"compression.type": self.rng.choice(codecs), "linger.ms": 60_000,
                       "message.max.bytes": 2 * SEGMENT_BYTES}
            if transactional_id:
                # librdkafka's socket timeout follows the transaction's by default, and an hour
                # overflows its int of microseconds.
                configs |= {"transactional.id": f"{self.topic.name}-{transactional_id}",
                            "transaction.timeout.ms": HOUR_MS, "socket.timeout.ms": 60_000}
            producer = self.system.producer(configs)
            self.system.partition_count(self.topic.name, producer)
            if transactional_id:
                producer.init_transactions(WAIT_S)
            self.writers[transactional_id] = Writer(producer, bool(transactional_id))
        return self.writers[transactional_id]

    def close_writers(self):
        self.end_transactions()
        self.writers.clear()

    def random_record(self, partition, outcome):
        rng, encoding = self.rng, self.topic.encoding
        self.clock_s += rng.choice([0, 1, 1, 2])
        skew_s = rng.choice([-10**8, -20, -5, -2, 5]) if rng.random() < self.disorder else 0
        value = document = None
        if rng.random() < 0.9:
            data, document = encoding.serialize(random_order(rng))
            value = encoding.prefix + data
        return partition.append(
            # Timestamps are equal only within a partition, where the offset breaks the tie.
            timestamp=EPOCH_MS + (self.clock_s + skew_s) * 1000 + partition.index,
            key=rng.choice(KEYS if self.topic.is_compacted else [*KEYS, None]),
            headers=rng.choices(HEADERS, k=rng.choice([0, 1, 1, 3])),
            value=value, document=document, outcome=outcome)

    def send(self, writer, records):
        if writer.is_transactional:
            if not writer.pending:
                writer.producer.begin_transaction()
            writer.pending += records
        errors = []
        for r in records:
            writer.producer.produce(self.topic.name, r.value, r.key, r.partition,
                                    timestamp=r.timestamp, headers=r.headers,
                                    on_delivery=lambda error, _: errors.append(error))
        if writer.producer.flush(WAIT_S) or any(errors):
            raise Failed(f"cannot produce to {self.topic.name}: {errors}")

    def random_records(self, outcome):
        partitions = self.rng.choices(self.topic.partitions, k=2)
        return [self.random_record(self.rng.choice(partitions), outcome)
                for _ in range(self.rng.randint(1, 10))]

    def produce(self):
        self.send(self.writer(), self.random_records(Outcome.COMMITTED))

    def transact(self):
        """Two producers interleave their transactions."""
        writer = self.writer(self.rng.choice(["first", "first", "second"]))
        self.send(writer, self.random_records(Outcome.OPEN))
        if self.rng.random() < 0.75:
            self.end_transaction(writer)

    def end_transaction(self, writer, outcome=None):
        name, partitions = self.topic.name, self.topic.partitions
        outcome = outcome or (Outcome.COMMITTED if self.rng.random() < 0.7 else Outcome.ABORTED)
        if outcome is Outcome.COMMITTED:
            writer.producer.commit_transaction(WAIT_S)
        else:
            writer.producer.abort_transaction(WAIT_S)
        for record in writer.pending:
            record.outcome = outcome
        for index in {record.partition for record in writer.pending}:
            partitions[index].append_marker()
        writer.pending = []
        ends = [p.end for p in partitions]
        eventually(f"the end offsets {ends} of {name}",
                   lambda: self.system.end_offsets(name, len(ends), False) == ends)

    def end_transactions(self):
        for writer in self.writers.values():
            if writer.pending:
                self.end_transaction(writer)

    def delete_records(self):
        p = self.rng.choice(self.topic.partitions)
        p.delete_before(self.rng.randint(p.start, p.last_stable_offset))
        self.system.delete_records(self.topic.name, p.index, p.start)

    def compact(self):
        """The cleaner skips the active segment. An aborted record that fills a segment rolls the
        log before and after itself, and the cleaner then removes it too."""
        self.end_transactions()
        name, p = self.topic.name, self.rng.choice(self.topic.partitions)
        writer = self.writer("filler", codecs=["none"])
        self.send(writer, [p.append(timestamp=EPOCH_MS, key="-", value=bytes(SEGMENT_BYTES - 100),
                                    headers=[], document=None, outcome=Outcome.OPEN)])
        self.end_transaction(writer, Outcome.ABORTED)
        p.compact()
        kept = [r.offset for r in p.records]
        wait_for(f"the compaction of {name}-{p.index} to the offsets {kept}",
                 lambda: [m.offset() for m in self.system.read(name, [p.index], False)] == kept,
                 interval_s=0.3)

    # ---- Groups ----------------------------------------------------------------------------------

    def consume(self):
        """Groups commit as consumers do, with the leader epoch of the last record read."""
        name = self.topic.name
        messages = self.system.read(name, range(len(self.topic.partitions)), False)
        for group in self.groups:
            if messages and self.rng.random() < 0.7:
                last = {m.partition(): m for m in self.rng.choices(messages, k=4)}
                group.commits |= {(self.topic, i): m.offset() + 1 for i, m in last.items()}
                self.system.commit(group.name, name, {i: m.offset() + 1 for i, m in last.items()},
                                   {i: m.leader_epoch() for i, m in last.items()})

    def commit_offsets(self):
        rng, partitions = self.rng, self.topic.partitions
        group, offsets = rng.choice(self.groups), {}
        for p in rng.sample(partitions, rng.randint(1, len(partitions))):
            after_records = p.records[-1].offset + 1 if p.records else p.start
            [offset] = rng.choices([rng.randint(0, p.end), after_records, p.end, p.end + 3],
                                   [12, 4, 2, 1])
            offsets[p.index] = group.commits[self.topic, p.index] = offset
        self.system.commit(group.name, self.topic.name, offsets)
