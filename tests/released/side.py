"""One side of the comparison: a binary, its own servers, and its runs against them."""

import collections
import json
import os
import re
import shutil
import subprocess
import termios
from concurrent.futures import ThreadPoolExecutor

import lines
import tables
from cases import CONNECTOR, INPUT, SHARED
from faults import Proxies
from harness import WAIT_S, Server, execute, read_terminal, wait_for, write_properties
from outcome import Outcome
from world import SHARED_SUFFIX, Run, World, login

HOUR_MS = 3600 * 1000
TENANT = "acls add --allow-principal User:user"
TENANT_TOPICS = "a- b- avro- orders pay new"
# All that exist: the release probes whichever group the broker happens to return first.
TENANT_GROUPS = "g- s- live audit billing new kavka console-consumer"
# Lines that have a --timeout, refuse it, or give it another meaning.
WITHOUT_TIMEOUT = r"--timeout|^(web|reassign|\S*producer) "


def each(option, values):
    return " ".join(f"{option} {value}" for value in values)


class Side(World):
    """Every trial starts from the same snapshot of the broker's directory, which the release has
    written. The release also runs the setups and reads the state, on both sides."""

    configs = {
        "group.max.session.timeout.ms": HOUR_MS,
        "broker.session.timeout.ms": HOUR_MS,
        # The logs then grow only when a command changes something.
        "metadata.max.idle.interval.ms": 0,
    }
    setup = [
        *SHARED,
        *lines.SETUP,
        f"{TENANT} --operation All --resource-pattern-type prefixed "
        f"{each('--topic', TENANT_TOPICS.split())} {each('--group', TENANT_GROUPS.split())}",
        f"{TENANT} --operation All --transactional-id *",
        f"{TENANT} --operation Describe --operation DescribeConfigs --cluster",
        # Another team's.
        "topics create other-0 --wait",
        "acls add --allow-principal User:other --operation Read "
        + each("--topic", (f"other-{number}" for number in range(100))),
        "topics create b-rdkafka -p 4 --wait",
        "groups reset --create live -t orders --to-offset 1 --execute",
    ]

    def __init__(self, binary, release):
        super().__init__()
        self.binary, self.admin_binary = binary, release

    def write_snapshot(self, snapshot):
        """The group's member stays live without heartbeats, since its session lasts an hour."""
        node = self.cluster[1]
        execute("kcat", "-b", node.broker, "-P", "-t", "b-rdkafka", "-K:",
                stdin="".join(f"user{n}:old\nUser{n}:new\n" for n in range(10, 16)))
        with Server(self.directory / "member") as member:
            member.launch("kcat", "-b", node.broker, "-X", f"session.timeout.ms={HOUR_MS}",
                          "-X", f"max.poll.interval.ms={HOUR_MS}",
                          "-X", "enable.auto.offset.store=false", "-G", "live", "orders")
            wait_for("the member's assignment", lambda: "assigned: orders" in member.output())
            member.kill()
        node.stop()
        shutil.copytree(node.data, snapshot / "data")
        shutil.copytree(self.variables["BACKUP"], snapshot / "backup")

    def adopt(self, snapshot):
        self.snapshot = snapshot
        self.variables["BACKUP"] = snapshot / "backup"
        self.restore()
        self.initial_state = self.read_state()
        self.restore()

    def restore(self):
        node = self.cluster[1]
        node.kill()
        shutil.rmtree(node.data)
        shutil.copytree(self.snapshot / "data", node.data)
        node.start()
        self.await_brokers()
        self.read("groups describe live")  # waits for the coordinator
        self.initial_sizes = self.log_sizes()

    def log_sizes(self):
        try:
            return {path: path.stat().st_size for path in self.cluster[1].data.glob("*/*.log")}
        except FileNotFoundError:
            return None  # a topic is being deleted

    def patient(self, line):
        """With a timeout that a busy machine does not reach."""
        name, verb, *_ = *line.split(), ""
        if re.search(WITHOUT_TIMEOUT, line):
            return line
        if name.startswith("kafka-"):
            return f"{line} --timeout {WAIT_S * 1000}"
        if "--timeout" in tables.options(f"{name} {verb}", self.admin_binary):
            return f"{line} --timeout {WAIT_S}s"
        return line

    def read(self, line, status=0):
        return self.admin(self.patient(line), status).stdout

    def read_state(self, status=0):
        # A broker that knows this topic has applied all earlier changes.
        self.read("topics create barrier --wait")
        return "".join([*self.read_commits(), *(self.read(line, status) for line in lines.READS)])

    def read_commits(self):
        """With their metadata, which no command shows."""
        query = {"groups": [{"groupId": json.loads(row)["group"], "topics": None}
                            for row in self.read("groups list --json").splitlines()]}
        for group in json.loads(self.read(f"api OffsetFetch '{json.dumps(query)}'"))["groups"]:
            for topic in group["topics"]:
                for p in topic["partitions"]:
                    yield (f"commit {group['groupId']} {p['partitionIndex']} "
                           f"{p['committedOffset']} metadata={p['metadata']}\n")

    def perform(self, trial):
        case = trial.case
        run = TrialRun(self, SHARED_SUFFIX if case.setup is None else None)
        for line in case.setup or []:
            run.admin(self.patient(line))
        status, out, err, received = run.observe(trial)
        is_changed = self.log_sizes() != self.initial_sizes
        # Describing a group fails in part once its member's topic is deleted.
        state = self.read_state(status=None) if is_changed else self.initial_state
        # A release cannot read the backup format of a later one.
        reader = self.binary if case.line.startswith("backup ") else None
        effect = run.admin(self.patient(case.effect), None, reader).stdout if case.effect else ""
        if case.setup == CONNECTOR or case.line in CONNECTOR:
            run.admin("connectors delete c-@", None)
        # The snapshot does not cover the registry.
        if case.line.startswith("copy avro-"):
            run.admin("registry delete --yes b-new-@-value", None)
        if is_changed:
            self.restore()
        shutil.rmtree(run.directory)
        for port in self.cluster[1].ports.values():
            out = re.sub(rf"\b{port}\b", "9092", out)
        return Outcome(trial, status, out, err, effect, state, received)


class TrialRun(Run):
    def observe(self, trial):
        """Returns the status, both outputs, and the bytes received by API."""
        is_tenant = trial.user == "tenant"
        broker = self.world.cluster[1].address("USERS" if is_tenant else "PLAINTEXT")
        configs = login("user", "secret") if is_tenant else {}
        words = self._words(self.world.patient(trial.case.line),
                            f"-b {broker} --command-config client", {})
        for name in lines.FILES.keys() & words:
            (self.directory / name).write_text(lines.FILES[name])
        with Proxies(None) as proxies:
            configs["kavka.address.map"] = f"{broker}={proxies.kafka(broker)}"
            write_properties(self.directory / "client", configs)
            if words[0] == "web":
                result = self._browse(words)
            else:
                result = self._run(words, trial)
        # Equal responses count once, because the number of polls depends on timing.
        received = collections.Counter()
        for api, response in list(proxies.responses):
            received[api] += len(response)
        return *result, received

    def _run(self, words, trial):
        command = [self.world.binary, *words]
        env = self.world.env | {"HOME": str(self.directory), "TERM": "xterm", "NO_COLOR": "1",
                                "KAVKA_REGISTRY_URL": self.world.variables["REGISTRY"]} | trial.env
        if trial.output == "terminal":
            stdin = INPUT if "producer" in words[0] else None
            return run_at_terminal(command, stdin, cwd=self.directory, env=env)
        done = execute(*command, stdin=INPUT, status=None, cwd=self.directory, env=env,
                       start_new_session=True)
        return done.returncode, done.stdout, done.stderr


def open_terminal():
    master, slave = os.openpty()
    modes = termios.tcgetattr(slave)
    modes[1] &= ~termios.OPOST
    modes[3] &= ~termios.ECHO
    termios.tcsetattr(slave, termios.TCSANOW, modes)
    termios.tcsetwinsize(slave, (24, 80))
    return master, slave


def run_at_terminal(command, stdin, **options):
    """Each output has its own terminal. Without `stdin`, questions are answered with yes."""
    (out_master, out), (err_master, err) = open_terminal(), open_terminal()
    os.write(err_master, b"y\n" * 8)
    options |= {"input": stdin.encode()} if stdin else {"stdin": err}
    with ThreadPoolExecutor(2) as pool:
        texts = pool.map(read_terminal, (out_master, err_master))
        try:
            done = subprocess.run(command, stdout=out, stderr=err, timeout=2 * WAIT_S,
                                  start_new_session=True, check=False, **options)
        finally:
            os.close(out)
            os.close(err)
        return done.returncode, *texts
