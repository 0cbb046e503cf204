"""The lines of `kavka lab`, for a lab beside the default one, which must stay as it is."""

import json
import os
import re
import shlex
import signal
import socket
import subprocess
from pathlib import Path

from harness import HOST, KAVKA, wait_for
from stage import WAYS, case

LESSON = "title: Tea\nstep: Create {prefix}tea.\n"
CHECK = "check: kavka topics list\nwant: at least 1 line\nfound: Yes.\nelse: No.\n"
UNFINISHED = 7  # the status of a lesson whose input ends


class Lab:
    """Selected by --name and by --dir in alternate rounds, unless `selection` is given."""

    def __init__(self, s, selection=None):
        ways = ("--name", "exam"), ("--dir", "ann's lab")
        self.s = s
        self.selection = ways[WAYS.index(s.way) % 2] if selection is None else selection

    def __call__(self, *words, **options):
        done = self.s.execute("kavka", "lab", *words, *self.selection, **options)
        # Without the name of the command, which looks like a line.
        return re.sub(r"(?m)^kavka lab \w+: ", "", done.stdout + done.stderr)

    def json(self, *words):
        output = self(*words, "--json")
        return [json.loads(line) for line in output.splitlines() if line.startswith("{")]

    def states(self):
        return [node["state"] for node in self.json("ps")]

    def up(self, *words):
        return self("up", *words, "--port", 0)

    def directory(self):
        return Path(self.json("ps")[0]["directory"]).parent


def stop_labs(s):
    for state in s.directory.rglob("lab.properties"):
        s.execute("kavka", "lab", "down", "--dir", state.parent, status=None)


def beside_default(s):
    """Starts the default lab, and returns another one that does not exist yet."""
    default = Lab(s, ())

    def state():
        nodes = [(node["pid"], node["state"]) for node in default.json("ps")]
        topics = s.execute("kavka", "topics", "list", "--profile", "lab").stdout
        return nodes, topics, default("traffic"), sorted(os.listdir(default.directory()))

    def check(before):
        assert state() == before, "the default lab has changed"

    s.callback(stop_labs, s)
    default.up(1)
    s.callback(check, state())
    (s.directory / "tea.txt").write_text(LESSON)
    return Lab(s)


@case(2)
def life_cycle(s):
    lab = beside_default(s)
    s.paste(lab("ps", status=5), "lib/lab/state.c: lab up")
    assert lab.states() == ["running"] * 3
    # Another round would take the default ports while this lab is down.
    lab("reset")
    lab.up(3)

    s.paste(lab("up", 4, status=1), "cmd/extras/lab/up.c: lab add --brokers %u")
    lab("down")
    output = lab("up", 5, status=1)
    s.paste(output, "cmd/extras/lab/target.c: lab up")
    assert lab.states() == ["running"] * 5

    output = lab("up", 1, status=1)
    assert "its data" in output, output
    s.paste(output, "cmd/extras/lab/up.c: lab reset")
    lab.up(1)

    # A child that another thread forks would inherit our descriptor, and cause ETXTBSY.
    newer = s.directory / "newer"
    s.execute("cp", KAVKA, newer)
    restart = newer, "lab", "restart", *lab.selection
    output = s.execute(*restart).stderr.split(": ", 1)[1]
    s.line(output, "cmd/extras/lab/up.c: lab up")
    line = s.line(output, "cmd/extras/lab/up.c: lab down")
    s.shell(f'kavka() {{ ./newer "$@"; }}; {line}')
    assert "binary" not in s.execute(*restart).stderr

    address = lab.json("ps")[0]["address"]
    lab("down")
    line = s.line(lab("stop", 1, status=5), "lib/lab/ask.c: lab up")
    for words in "ps", "add", "heal":
        assert line in lab(words, status=None), words
    s.shell(line)
    assert lab.states() == ["running"]

    lab("down")
    with socket.create_server((HOST, int(address.split(":")[1]))):
        output = lab("up", status=1)
        assert "its data" in output, output
        s.paste(output, "cmd/extras/lab/agent_node.c: lab reset")
        lab.up(1)


@case(2)
def faults(s):
    lab = beside_default(s)
    lab.up(3)
    s.paste(lab("ps", "--draw"), "cmd/extras/lab/draw.c: topics create orders")
    wait_for("the topic", lambda: "orders-0" in lab("ps", "--draw"))
    output = lab("damage", 1, "other", status=5)
    assert "orders-0" in s.paste(output, "cmd/extras/lab/damage.c: lab ps --draw")

    lab("kill", 2, 3)
    output = lab("stop", 2, 3, status=1)
    s.line(output, "lib/lab/ask.c: lab")
    s.paste(output, "cmd/extras/lab/agent_node.c: lab start %d")
    assert lab.states() == ["running", "running", "killed"]

    def is_healed():
        return not any(node["cutOffFrom"] for node in lab.json("ps"))

    s.paste(lab("partition", 3), "cmd/extras/lab/network.c: lab heal")
    assert is_healed()
    lab("partition", 3)
    s.paste(lab("start", 3), "cmd/extras/lab/steps.c: lab heal")
    assert is_healed()

    inject = "inject", "ListTransactions", "--delay", 1
    while "already pending" not in (output := lab(*inject, status=None)):
        assert "ListTransactions" in output, output
    s.paste(output, "cmd/extras/lab/inject.c: lab heal")
    assert not lab.json("inject")

    s.paste(lab("traffic"), "cmd/extras/lab/traffic.c: lab traffic add producer")
    output = lab("traffic", "stop", "nobody", status=5)
    assert "producer-1" in s.paste(output, "cmd/extras/lab/traffic.c: lab traffic")

    os.kill(lab.json("ps")[2]["pid"], signal.SIGKILL)
    wait_for("the node's death", lambda: lab.states()[2] == "died")
    output = s.paste(lab("stop", 3, status=1), "cmd/extras/lab/agent_node.c: lab log %d")
    assert output == lab("log", 3)


@case(2)
def steps_in_another_terminal(s):
    """At a terminal, a step's command works in a shell as well as at the prompt."""
    lab = beside_default(s)
    lab.up(3)
    s.execute("kavka", "profile", "use", "lab")

    def shown(step):
        words = ["kavka", "lab", "lesson", "replication", "--step", str(step), *lab.selection]
        screen = s.execute("script", "-qec", shlex.join(words), "/dev/null", stdin="quit\n",
                           env={"NO_COLOR": "1", "TERM": "dumb"}, status=UNFINISHED).stdout
        return re.search(r"(?m)^    (.*kavka .*?)\r?$", screen)[1]

    create, describe, produce, kill = map(shown, range(1, 5))
    for line in (create, produce, kill):
        s.shell(line)
    assert lab.states() == ["running", "killed", "running"]
    lab("lesson", "--run", describe)


@case(2)
def lessons(s):
    lab = beside_default(s)
    lab.up(3)
    lab("stop", 2)
    lab("pause", 3)
    lab("slow", 1, "1ms")
    output = lab("lesson", "tea.txt", status=UNFINISHED)
    # They work both in a shell and at the lesson's prompt.
    for line in (s.line(output, "cmd/extras/lab/lesson_class.c: lab heal"),
                 s.line(output, "cmd/extras/lab/lesson_class.c: lab resume %d")):
        lab("lesson", "--run", line)
    s.paste(output, "cmd/extras/lab/lesson_class.c: lab start %d")
    output = lab("lesson", "tea.txt", stdin="\n")
    assert "first type" not in output, output
    s.paste(output, "cmd/extras/lab/lesson.c: lab lesson", status=UNFINISHED)

    registry = "lesson", "--run", "kavka registry list"
    line = s.line(lab(*registry, status=2), "cmd/extras/lab/registry.c: lab up --registry")
    assert line in lab.json(*registry)[0]["error"]
    s.shell(line)
    lab(*registry)

    names = [lesson["lesson"] for lesson in lab.json("lesson", "--list")]
    (lab.directory() / "lessons.properties").write_text("".join(f"{n}=99\n" for n in names))
    output = s.paste(lab("lesson", "nonesuch", status=5),
                     "cmd/extras/lab/lesson.c: lab lesson --list")
    assert output == lab("lesson", "--list")
    output = lab("lesson", "tea.txt", stdin="\n")
    line = s.line(output, "cmd/extras/lab/lesson.c: lab lesson %s --name %s")
    assert f"started lab '{line.split()[3]}'" in s.shell(line, status=UNFINISHED)


@case(2)
def unsaved_grades(s):
    lab = beside_default(s)

    def refusal(*fault, brokers=1):
        lab.up(brokers, "--students", 1)
        lab("assign", "topics")
        lab(*fault)
        return lab("reset", status=1)

    output = refusal("down")
    s.line(output, "cmd/extras/lab/down.c: lab reset")
    assert "saved the grades" in s.paste(output, "cmd/extras/lab/down.c: lab up")
    assert "saved the grades" in s.paste(refusal("pause", 1), "cmd/extras/lab/down.c: lab resume")
    output = refusal("partition", 1, brokers=2)
    assert "saved the grades" in s.paste(output, "cmd/extras/lab/down.c: lab heal")
    output = refusal("down").splitlines()[-1]
    assert "deleted" in s.paste(output, "cmd/extras/lab/down.c: lab reset --force")


@case(2)
def classes(s):
    lab = beside_default(s)
    lab.up(1, "--secure")
    (s.directory / "the class.csv").write_text("Name\nAnn\nBen\n")
    (s.directory / "tea.txt").write_text(LESSON + CHECK)
    output = s.paste(lab("invite", status=5),
                     "cmd/extras/lab/class.c: lab up --students <COUNT_OR_FILE>",
                     {"COUNT_OR_FILE": "the class.csv"})
    output = s.paste(output, "cmd/extras/lab/up.c: lab invite")
    invitation = re.search("kavka lab join ann:.*", output)[0]

    lab("students", "--remove", "ben")
    s.paste(lab("invite", "ben", status=5), "cmd/extras/lab/class.c: lab password %s")
    lab("students", "--remove", "ben")
    s.paste(lab("up", "--students", "the class.csv"),
            "cmd/extras/lab/class_roster.c: lab password %s")
    lab("invite", "ben")

    assigned = s.paste(lab("grade", status=5), "cmd/extras/lab/class_sheet.c: lab assign <FILE>",
                       {"FILE": "tea.txt"})
    output = lab("assign", "--remove", "nonesuch", status=5)
    assert "(assigned)" in s.paste(output, "cmd/extras/lab/class_assign.c: lab lesson --list")

    lab("grade", "topics", "--final")
    lab("grade", "topics", "ben", "--reopen")
    s.paste(lab("grade", "topics", "--final", status=1),
            "cmd/extras/lab/class_sheet.c: lab grade %s --final")
    lab("grade", "topics", "--final")

    # The student's class is not the current profile when the lines are pasted.
    student = Lab(s, ("--name", "course"))
    output = s.shell(f"{invitation} --name course")
    s.execute("kavka", "profile", "use", "lab")
    assert '"ann"' in s.paste(output, "cmd/extras/lab/class_login.c: lab settings")
    assert "ann.tea" in s.paste(output, "cmd/extras/lab/class_login.c: lab lesson",
                                status=UNFINISHED)
    output = student("grade", "tea", "--final", status=5)
    assert "not final" in s.paste(output, "cmd/extras/lab/class_preview.c: lab grade")

    # The teacher's lab is not on a student's machine.
    s.execute("kavka", "profile", "use", "course")
    output = s.paste(assigned, "cmd/extras/lab/class_assign.c: lab lesson %s", status=UNFINISHED,
                     env={"KAVKA_BOOTSTRAP_SERVERS": ""})
    assert "ann.tea" in output, output

    # Nor does a student's class replace their own default lab.
    output = Lab(s, ("--name", "lab"))("lesson", "nonesuch", status=5,
                                       env={"KAVKA_BOOTSTRAP_SERVERS": ""})
    assert output.endswith("--list --name lab\n"), output


@case()
def cluster(s):
    beside_default(s)
    lab = Lab(s, ("--dir", "ann's lab", "--name", "exam"))
    output = lab.up(1, "--secure")
    s.execute("kavka", "profile", "use", "lab")
    assert "User:alice" in s.paste(output, "cmd/extras/lab/up.c: acls list")

    line = s.line(output, "cmd/extras/lab/up.c: web")
    with subprocess.Popen(["bash", "-c", f"exec {line} --listen {HOST}:0"], env=s.env, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as web:
        greeting = web.stdout.readline()
        web.terminate()
    assert lab.json("ps")[0]["address"] in greeting, greeting

    # Without a profile, a line has the address and the login, which a lesson's prompt accepts.
    lab("down")
    lab("up", "--no-profile")
    line = s.line(lab("ps", "--draw"), "cmd/extras/lab/draw.c: topics create orders")
    s.shell(line)
    (s.directory / "tea.txt").write_text(LESSON + CHECK.replace("topics list", "lab stop 1"))
    assert "orders" in lab("lesson", "tea.txt", "--run", line.replace("create orders", "list"))

    # The remedy for a check's error would be followed by a full stop.
    lab("stop", 1)
    output = lab("lesson", "tea.txt", "--check", status=1)
    assert output == "Node 1 is not running: it is stopped.\n", output


@case()
def environment(s):
    s.callback(stop_labs, s)
    elsewhere = {"KAVKA_LAB_DIR": str(s.directory / "ann's lab")}
    default = Lab(s, ())
    s.paste(default("list", env=elsewhere), "cmd/extras/lab/ps.c: lab up", env=elsewhere)
    assert [lab["lab"] for lab in default.json("list")] == ["lab"]

    # The default lab needs no options.
    output = default("up", env={"KAVKA_BOOTSTRAP_SERVERS": ""})
    assert output.endswith(": kavka web\n"), output
    assert default("lesson", "--run", "kavka lab partition 1").endswith(": kavka lab heal\n")

    default("up", 1, "--port", 0, env=elsewhere)
    s.paste(default("up", "--secure", env=elsewhere, status=1), "cmd/extras/lab/up.c: lab reset")
    default("ps", env=elsewhere, status=5)
    assert default.states() == ["running"] * 3

    script = 'kavka lab kill 1; line=$(kavka lab stop 1 2>&1); unset KAVKA_LAB_DIR; ${line##*: }'
    assert "node 1 is running" in s.execute("kavka", "run", "--", "bash", "-c", script).stdout
