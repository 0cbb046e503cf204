"""Clients that read, process and write in transactions, on three nodes of `kavka lab`, while nodes
and clients are killed, paused and cut off (see `run`):

    lab.py [--seconds N] [--seed N] [--keep] [CLIENT...]

`run` beside this prepares the clients' programs (TRANSACTIONS_DIR). With KAVKA_BROKER=apache the
nodes run Apache Kafka.
"""

import argparse
import collections
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from harness import KAVKA, within

HERE = os.path.dirname(os.path.realpath(__file__))
PROGRAMS = os.environ["TRANSACTIONS_DIR"]
PARTITIONS = 3
RATE = 300  # inputs a second
WORKERS = 2  # of each client
SOURCE = "in"
CONFIGS = {
    # A lab is quick to give up a node: too quick for one that is only busy.
    "broker.session.timeout.ms": 3000,
    "controller.quorum.fetch.timeout.ms": 3000,
    "controller.quorum.election.timeout.ms": 1000,
    "replica.lag.time.max.ms": 4000,
    "min.insync.replicas": 2,
    "group.min.session.timeout.ms": 1000,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 1000,
}
# Each reads the topic `in` and writes one of its own name.
PROGRAM_OF = {
    "java": [f"{PROGRAMS}/java", "Worker"],
    "librdkafka": [sys.executable, f"{HERE}/worker.py"],
    "franz-go": [f"{PROGRAMS}/franz-go", "work"],
    "streams": [f"{PROGRAMS}/streams", "WordCount"],
}


class Lab:
    def __init__(self, directory):
        self.dir = directory
        self.nodes = [1, 2, 3]

    def do(self, *words, check=True):
        """Runs `kavka lab`, and returns its output."""
        done = subprocess.run(
            [KAVKA, "lab", *map(str, words), "--dir", f"{self.dir}/lab"],
            stdout=subprocess.PIPE,
            stdin=subprocess.DEVNULL,
            text=True,
            check=check,
        )
        return done.stdout

    def up(self):
        more = [f"--config={name}={value}" for name, value in CONFIGS.items()]
        if os.environ.get("KAVKA_BROKER") == "apache":
            more += ["--apache", f"{PROGRAMS}/apache"]
        self.do("up", len(self.nodes), "--port", 0, "--no-profile", *more)
        nodes = [json.loads(line) for line in self.do("ps", "--json").splitlines()]
        return ",".join(node["address"] for node in nodes)

    def mend(self):
        self.do("heal", "--quiet")
        for node in map(json.loads, self.do("ps", "--json").splitlines()):
            if node["state"] != "running":
                self.do("resume" if node["state"] == "paused" else "start", node["node"])


class Worker:
    """A client's process; it is started again when it ends."""

    def __init__(self, client, number, bootstrap, directory):
        self.command = [*PROGRAM_OF[client], bootstrap, f"{client}-{number}", SOURCE, client]
        self.dir = directory
        self.log = open(f"{directory}/{client}-{number}.log", "ab")
        self.lock = threading.Lock()
        self.is_over = False
        self.starts = 0
        self.start()
        threading.Thread(target=self.watch, daemon=True).start()

    def start(self):
        self.process = subprocess.Popen(
            self.command,
            cwd=self.dir,
            stdin=subprocess.DEVNULL,
            stdout=self.log,
            stderr=self.log,
        )
        self.starts += 1

    def watch(self):
        while True:
            self.process.wait()
            with self.lock:
                if self.is_over:
                    return
                self.start()
            time.sleep(0.5)

    def end(self):
        with self.lock:
            self.is_over = True
            self.process.kill()


class Source(threading.Thread):
    """Writes inputs until it is stopped. One that is written twice is two inputs."""

    def __init__(self, bootstrap):
        super().__init__(daemon=True)
        self.producer = Producer({"bootstrap.servers": bootstrap, "linger.ms": 10, "log_level": 0})
        self.is_over = threading.Event()
        self.start()

    def run(self):
        while not self.is_over.wait(0.1):
            for n in range(RATE // 10):
                self.producer.produce(SOURCE, f"word-{n}", partition=n % PARTITIONS)
            self.producer.poll(0)

    def stop(self):
        self.is_over.set()
        self.join()
        return self.producer.flush(120)


class Faults:
    """One of each kind in any order, and again."""

    KINDS = ("kill", "pause", "partition", "worker-kill", "worker-pause", "clients")

    def __init__(self, lab, workers, chance):
        self.lab, self.workers, self.chance = lab, workers, chance

    def run(self, seconds):
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            for kind in self.chance.sample(self.KINDS, len(self.KINDS)):
                self.one(kind)

    def one(self, kind):
        node = self.chance.choice(self.lab.nodes)
        workers = [self.chance.choice(pair) for pair in self.workers.values()]
        seconds = self.chance.uniform(1, 3)
        whom = "a worker of each client" if kind.startswith("worker") else f"node {node}"
        print(f"# {kind}: {whom}, {seconds:.1f} s", flush=True)
        if kind == "worker-kill":
            for worker in workers:
                worker.process.kill()
        elif kind == "worker-pause":
            seconds += 3  # longer than their sessions: others go on in their place
            processes = [worker.process for worker in workers]
            for process in processes:
                process.send_signal(signal.SIGSTOP)
            time.sleep(seconds)
            for process in processes:
                process.send_signal(signal.SIGCONT)
        elif kind == "clients":
            self.lab.do("partition", "clients", node, "--quiet")
            time.sleep(seconds)
            self.lab.do("heal", "--quiet")
        else:
            self.lab.do(kind, node, "--quiet")
            time.sleep(seconds)
            self.lab.mend()
        time.sleep(self.chance.uniform(0.5, 1))


def read(bootstrap, topic, isolation="read_committed"):
    """All records of the topic at that isolation level: (partition, offset, value)."""
    consumer = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": "judge",
            "isolation.level": isolation,
            "enable.partition.eof": True,
            "fetch.wait.max.ms": 1,  # else somebody writes on before an end is told
            "enable.auto.commit": False,
        }
    )
    consumer.assign([TopicPartition(topic, p, 0) for p in range(PARTITIONS)])
    ended, records = set(), []
    while len(ended) < PARTITIONS:
        for m in consumer.consume(1000, timeout=0.2):
            if not m.error():
                records.append((m.partition(), m.offset(), m.value().decode()))
            elif m.error().code() == KafkaError._PARTITION_EOF:
                ended.add(m.partition())
    consumer.close()
    return records


def commit_start(bootstrap, group):
    """Commits offset 0 of the source, for workers that never reset their offsets."""
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "log_level": 0})
    offsets = [TopicPartition(SOURCE, p, 0) for p in range(PARTITIONS)]

    def commit():
        try:
            return not any(p.error for p in consumer.commit(offsets=offsets, asynchronous=False))
        except KafkaException:  # the coordinator may not know the topic yet
            return False

    if not within(60, commit, 0.2):
        raise TimeoutError(f"group {group}: offsets cannot be committed")
    consumer.close()


class Test:
    def __init__(self, options):
        self.options = options
        self.dir = tempfile.mkdtemp(prefix="kavka-transactions-")
        self.lab = Lab(self.dir)
        self.failed = 0

    def check(self, good, name, detail=""):
        print(f"ok {name}" if good else f"not ok {name}: {detail}", flush=True)
        self.failed += not good
        return good

    def open(self):
        """The open transactions, as text."""
        done = subprocess.run(
            [f"{PROGRAMS}/franz-go", "open", self.bootstrap],
            stdout=subprocess.PIPE,
            text=True,
            check=False,
        )
        return done.stdout

    def is_done(self, client, count):
        """Whether the client has committed a record for each input."""
        return len(read(self.bootstrap, client)) >= count

    def judge_copies(self, client, inputs):
        """Each input counts once in what the client has committed."""
        everything = read(self.bootstrap, client, "read_uncommitted")
        counts = collections.Counter(value for _, _, value in read(self.bootstrap, client))
        wanted = {f"{p}:{offset}" for p, offset, _ in inputs}
        missing = sorted(wanted - set(counts))
        doubled = [value for value, count in counts.items() if count > 1]
        strange = sorted(set(counts) - wanted)
        print(f"# {client}: {len(inputs)} inputs, {len(everything)} records")
        self.check(
            not missing and not doubled,
            f"{client}: each input counts once",
            f"{len(missing)} missing: {missing[:5]}, {len(doubled)} doubled: {doubled[:5]}",
        )
        self.check(
            not strange and len(everything) > counts.total(),
            f"{client}: aborted records are there, and not seen",
            f"{len(everything)} records, seen: {strange[:5]}",
        )

    def judge_words(self, client, inputs):
        """Each word's counts run from 1 to its number of occurrences, without gaps or
        duplicates."""
        counts = collections.defaultdict(list)
        for _, _, value in read(self.bootstrap, client):
            word, count = value.split()
            counts[word].append(int(count))
        words = collections.Counter(word for _, _, word in inputs)
        wrong = [word for word, n in words.items() if counts[word] != list(range(1, n + 1))]
        self.check(not wrong, f"{client}: each word counts once", f"not so: {wrong}")

    def run(self):
        self.bootstrap = self.lab.up()
        clients = self.options.clients
        topics = [NewTopic(t, PARTITIONS, 3) for t in [SOURCE, *clients]]
        admin = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})
        for done in admin.create_topics(topics).values():
            done.result(30)
        if "librdkafka" in clients:
            commit_start(self.bootstrap, "librdkafka")
        source = Source(self.bootstrap)
        workers = {
            c: [Worker(c, n, self.bootstrap, self.dir) for n in range(WORKERS)] for c in clients
        }
        try:
            for c in clients:
                begun = within(300, lambda c=c: read(self.bootstrap, c), 0.2)
                if not self.check(begun, f"{c}: works", self.open()):
                    return
            chance = random.Random(self.options.seed)
            Faults(self.lab, workers, chance).run(self.options.seconds)
            self.lab.mend()
            self.check(source.stop() == 0, "inputs are written")
            inputs = read(self.bootstrap, SOURCE)
            for c in clients:
                done = within(120, lambda c=c: self.is_done(c, len(inputs)), 0.2)
                self.check(done, f"{c}: reads to the end")
        finally:
            for worker in sum(workers.values(), []):
                worker.end()
        over = within(60, lambda: not self.open(), 0.2)
        self.check(over, "no transaction is left open", self.open())
        for c in clients:
            (self.judge_words if c == "streams" else self.judge_copies)(c, inputs)

    def end(self):
        if self.failed or self.options.keep:
            self.lab.do("down", "--quiet", check=False)
            print(f"# kept: {self.dir}")
        else:
            self.lab.do("reset", "--quiet", check=False)
            shutil.rmtree(self.dir)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=600)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 31))
    parser.add_argument("--keep", action="store_true", help="keep the directory in any case")
    parser.add_argument("clients", nargs="*", metavar="CLIENT", help=" ".join(PROGRAM_OF))
    options = parser.parse_args()
    options.clients = options.clients or list(PROGRAM_OF)
    print(f"# lab.py --seconds {options.seconds:g} --seed {options.seed}", *options.clients)
    test = Test(options)
    try:
        test.run()
    finally:
        test.end()
    return 1 if test.failed else 0


if __name__ == "__main__":
    sys.exit(main())
