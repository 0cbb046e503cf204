"""Signals commands at random moments while their reader is slow, stalled, gone or failing.

Run by stopping.bats: stopping.py COMMAND TOPIC. SEED and ROUNDS select other and more cases. This
process or a producer is the reader, so it is known exactly what has reached stdout. In every case:

- status 0 means that nothing was lost, unless the reader closed its end;
- the group continues with the first record that was not printed whole;
- the count on stderr is that of these records;
- the output ends with a whole record, unless writing has failed;
- a producer has stored or reported every line that it has read, and no part of one.
"""

import json
import os
import random
import resource
import select
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

KAVKA, BROKER = os.environ["KAVKA_BIN"], os.environ["BROKER"]
SEED, ROUNDS = int(os.environ.get("SEED", "1")), int(os.environ.get("ROUNDS", "1"))
CAN_ENLARGE_PIPES = os.environ["CAN_ENLARGE_PIPES"] == "true"
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
DEADLINE_S = 60
# The topic is so much larger that no command can finish before the reader goes on.
TAKEN_BYTES_MAX = 300_000


def kavka(*args, **options):
    return subprocess.run([KAVKA, *args, "-b", BROKER], check=True, timeout=DEADLINE_S,
                          stdout=subprocess.PIPE, **options).stdout


def make_records(rng):
    """Some are larger than a pipe, and than the command's buffer."""
    sizes = rng.choices((10, 700, 5000, 150_000), weights=(30, 40, 29, 1), k=600)
    return [b"%d %s\n" % (i, b"x" * rng.randrange(size // 2, size)) for i, size in enumerate(sizes)]


def wait_for(condition, failure):
    deadline = time.monotonic() + DEADLINE_S
    while not condition():
        assert time.monotonic() < deadline, failure
        time.sleep(0.005)


def wait_until_full(fd):
    wait_for(lambda: not select.select([], [fd], [], 0)[1], "the output does not fill up")


def restore_signals():
    for number in SIGNALS:
        signal.signal(number, signal.SIG_DFL)


class Case:
    def __init__(self, command, topic, records, name):
        self.command, self.topic, self.records = command, topic, records
        self.group = f"{topic}-{name}"
        self.rng = random.Random(f"{SEED} {command} {name}")
        self.output = b""
        self.signals = []
        self.process = self.producer = None

    def start(self, stdout, file_bytes_max=None):
        def prepare():
            restore_signals()
            if file_bytes_max:
                signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
                resource.setrlimit(resource.RLIMIT_FSIZE, (file_bytes_max, file_bytes_max))

        args = ["--bootstrap-server", BROKER, "--topic", self.topic, "--group", self.group]
        if self.command == "cat":
            args = ["backup"]
        elif self.command == "share-consumer":
            kavka("configs", "alter", "--group", self.group, "--add-config",
                  "share.auto.offset.reset=earliest")
        else:
            args += ["--from-beginning", "--command-property", "auto.commit.interval.ms=5"]
        self.process = subprocess.Popen([KAVKA, self.command, *args], stdout=stdout,
                                        stderr=subprocess.PIPE, preexec_fn=prepare)

    def take(self, fd, count=sys.maxsize):
        while count > 0:
            assert select.select([fd], [], [], DEADLINE_S)[0], "no output"
            data = os.read(fd, min(count, self.rng.randrange(1, 20_000)))
            if not data:
                return
            self.output += data
            count -= len(data)

    def signal(self, process=None):
        """Sends one or two signals; to a stopped process, so that no load can separate them."""
        self.signals = self.rng.sample(SIGNALS, self.rng.randint(1, 2))
        for number in (signal.SIGSTOP, *self.signals, signal.SIGCONT):
            (process or self.process).send_signal(number)

    def start_behind(self, ends):
        """Takes some output, then nothing until the command has filled the pipe or socket."""
        os.set_blocking(ends[1], self.rng.random() < 0.5)
        self.start(ends[1])
        self.take(ends[0], self.rng.randrange(1, TAKEN_BYTES_MAX))
        wait_until_full(ends[1])
        os.close(ends[1])
        return ends[0]

    def slow_pipe(self):
        fd = self.start_behind(os.pipe())
        self.signal()
        self.take(fd)
        self.check(is_whole=True)

    def slow_socket(self):
        fd = self.start_behind([end.detach() for end in socket.socketpair()])
        self.signal()
        self.take(fd)
        self.check(is_whole=True)

    def fast(self):
        reader, writer = os.pipe()
        self.start(writer)
        os.close(writer)
        self.take(reader, self.rng.randrange(1, TAKEN_BYTES_MAX))
        self.signal()
        self.take(reader)
        self.check(is_whole=True)

    def stalled(self):
        fd = self.start_behind(os.pipe())
        self.signal()
        if CAN_ENLARGE_PIPES:
            self.process.wait(DEADLINE_S)
        self.take(fd)
        self.check(is_whole=True)

    def closing(self):
        """After shutdown(), writes fail as with a closed pipe, but what was sent can be read."""
        reader, writer = socket.socketpair()
        self.start_behind((reader.fileno(), writer.detach()))
        self.signal()
        reader.shutdown(socket.SHUT_RD)
        self.take(reader.fileno())
        self.check(is_whole=False, is_closed=True)

    def failing(self):
        with Path("output").open("wb") as file:
            self.start(file, self.rng.randrange(1, TAKEN_BYTES_MAX))
        assert self.process.wait(DEADLINE_S) == 1
        self.output = Path("output").read_bytes()
        self.check(is_whole=False)

    def start_producer(self):
        """Returns the ends of its input pipe, once it has read a first line."""
        reader, writer = os.pipe()
        kavka("topics", "create", self.group, "--partitions", "1", "--wait")
        self.producer = subprocess.Popen([KAVKA, "producer", self.group, "-b", BROKER],
                                         stdin=reader, stderr=subprocess.PIPE,
                                         preexec_fn=restore_signals)
        os.write(writer, b"first\n")
        wait_for(lambda: not select.select([reader], [], [], 0)[0], "the producer does not read")
        return reader, writer

    def stored(self):
        return kavka("consumer", self.group, "--from-beginning", "--exit", "-q")

    def into_stalled_producer(self):
        reader, writer = self.start_producer()
        os.close(reader)
        self.producer.send_signal(signal.SIGSTOP)
        os.waitpid(self.producer.pid, os.WUNTRACED)
        self.start(writer)
        wait_until_full(writer)
        os.close(writer)
        self.signal()
        if CAN_ENLARGE_PIPES:
            self.process.wait(DEADLINE_S)
        self.producer.send_signal(signal.SIGCONT)
        errors = self.producer.communicate(timeout=DEADLINE_S)[1]
        assert self.producer.returncode == 0, errors
        self.output = self.stored().removeprefix(b"first\n")
        self.check(is_whole=True)

    def signalled_producer(self):
        """The signal reaches the last stage too, and its input ends anywhere in a line."""
        reader, writer = self.start_producer()
        sent = b"".join(self.records)[:self.rng.randrange(1, TAKEN_BYTES_MAX)]
        with open(writer, "wb") as pipe:
            pipe.write(sent)
            pipe.flush()
            self.signal(self.producer)
            errors = self.producer.communicate(timeout=DEADLINE_S)[1].decode()
        os.set_blocking(reader, True)
        self.take(reader)
        was_read = b"first\n" + sent[:len(sent) - len(self.output)]
        stored = self.stored()
        print(f"signals {self.signals}, {len(stored)} of {len(was_read)} bytes, stderr {errors!r}")
        assert self.producer.returncode - 128 in self.signals
        assert was_read.startswith(stored), "a part of a line is stored"
        next_line = stored.count(b"\n") + 1
        # On a loaded machine the broker may miss the grace period.
        assert (stored == was_read or f"nothing from line {next_line} on was sent" in errors
                or "aborted" in errors)

    def next_offset(self):
        if self.command == "share-consumer":
            return int(kavka(self.command, self.topic, "-G", self.group, "-qc1").split()[0])
        group = json.loads(kavka("groups", "describe", self.group, "--json"))
        assert group["state"] == "Empty", "the consumer has not left its group"
        return sum(row["currentOffset"] for row in group["offsets"])

    def check(self, is_whole, is_closed=False):
        errors = self.process.communicate(timeout=DEADLINE_S)[1].decode()
        status, count = self.process.returncode, self.output.count(b"\n")
        print(f"signals {self.signals}, status {status}, {count} records, stderr {errors!r}")
        assert status != 0
        assert b"".join(self.records).startswith(self.output)
        if is_whole:
            assert self.output == b"".join(self.records[:count]), "the last record is cut off"
            assert (-status if self.command == "cat" else status - 128) in self.signals
        if self.command == "cat":
            return
        assert f"Processed a total of {count} messages" in errors
        if is_closed and self.command == "consumer":
            assert self.next_offset() <= count
        else:
            assert self.next_offset() == count


def main(command, topic):
    records = make_records(random.Random(SEED))
    readers = (Case.slow_pipe, Case.slow_socket, Case.fast, Case.stalled, Case.closing,
               Case.failing, Case.into_stalled_producer)
    if command == "producer":
        readers = (Case.signalled_producer,)
    else:
        kavka("topics", "create", topic, "--partitions", "1", "--wait")
        kavka("producer", topic, input=b"".join(records))
    if command == "cat":
        kavka("backup", "backup", "--topic", topic)
    for number in range(ROUNDS):
        for reader in readers:
            print(f"SEED={SEED}, round {number}, {reader.__name__}: ", end="", flush=True)
            case = Case(command, topic, records, f"{number}-{reader.__name__}")
            try:
                reader(case)
            finally:
                for process in filter(None, (case.process, case.producer)):
                    process.kill()


if __name__ == "__main__":
    main(*sys.argv[1:])
