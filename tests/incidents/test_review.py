"""`kavka run --doctor` names each staged mistake, is silent about its correct look-alike, and
changes nothing else."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from harness import CACHE, KAVKA, QUICK_JVM, wait_for

HERE = Path(__file__).resolve().parent
TOPICS = ["--topic=orders:3", "--topic=small:1:max.message.bytes=1000", "--topic=events-eu"]
CONFIGS = [
    "--config=group.min.session.timeout.ms=1000",
    "--config=transaction.abort.timed.out.transaction.cleanup.interval.ms=200",
]
ENV = os.environ | {"KAVKA": KAVKA}
LIST = "from a fixed list of mistakes"

# The application, and its finding: the level, the cause, and a part of the text.
MISTAKES = {
    "off_by_one": ("WARN", "commit-off-by-one", "(and 2 more partitions)"),
    "refused": ("WARN", "refused-records", "delivery report"),
    "misspelt": ("WARN", "misspelt-topic", "read orders, which is empty"),
    "misspelt_and_missing": ("WARN", "misspelt-topic", "read invoices, which does not exist"),
    "open_transaction": ("WARN", "open-transaction", "commit_transaction()"),
    "fenced": ("WARN", "fenced-producers", "transactional.id"),
    "partitioners": ("WARN", "mixed-partitioners", "partitioner=murmur2_random"),
    "seconds": ("WARN", "timestamps-in-seconds", "in milliseconds"),
    "slow_poll": ("WARN", "poll-interval", "max.poll.interval.ms=1500"),
    "slow_poll_classic": ("WARN", "poll-interval", "max.poll.interval.ms=1500"),
    "no_commit": ("INFO", "no-commit", "call commit()"),
    "no_leave": ("INFO", "no-leave", "app exited"),
    "producer_per_record": ("INFO", "request-shape", "short connections"),
    "commit_per_record": ("INFO", "request-shape", "nearly every record"),
    "started_at_end": ("INFO", "started-at-end", "skipped 9 earlier records"),
    "commits_go_back": ("WARN", "commits-rewound", "went back 4 times"),
    "no_flush": ("INFO", "silent-producer", "flush()"),
    "commit_of_non_member": ("WARN", "commit-of-non-member", "job "),
    "slow_transaction": ("WARN", "transaction-timeout", "transaction.timeout.ms"),
    "acks_zero": ("INFO", "acks-zero", "acks=all"),
}
both = pytest.mark.parametrize("kind", ["flawed", "correct"])


def run(*words):
    command = [KAVKA, "run", *TOPICS, *CONFIGS, *words]
    return subprocess.run(command, env=ENV, capture_output=True, text=True, timeout=300)


def application(name, kind="flawed"):
    return [sys.executable, HERE / "applications.py", name, kind]


def check(tmp_path, command, kind, *expected):
    path = tmp_path / "findings.json"
    done = run("--doctor-json", path, "--", *command)
    assert (done.returncode, done.stdout) == (0, ""), done.stderr
    findings = [json.loads(line) for line in path.read_text().splitlines()]
    expected = expected if kind == "flawed" else []
    assert [(f["status"], f.get("cause")) for f in findings] == [e[:2] for e in expected]
    for finding, (_, _, text) in zip(findings, expected):
        assert text in f"{finding['message']} {finding['remedy']}"
        assert finding["command"] is None


@both
@pytest.mark.parametrize("name", MISTAKES)
def test_librdkafka(tmp_path, name, kind):
    check(tmp_path, application(name, kind), kind, MISTAKES[name])


@pytest.mark.parametrize("kind", [pytest.param(k, id=f"{k}-slow") for k in ("flawed", "correct")])
def test_a_member_that_retried_until_it_left_was_stuck(tmp_path, kind):
    check(tmp_path, application("retries", kind), kind, ("WARN", "stuck-member", "gone back"))


def test_slow_idle_members_were_not_evicted(tmp_path):
    check(tmp_path, application("slow_idle"), "correct")


def test_members_that_close_did_not_crash():
    done = run("--doctor-strict", "--", *application("rereading_tests"))
    assert done.returncode == 0, done.stderr


def test_slow_members_that_close_were_not_evicted(tmp_path):
    check(tmp_path, application("slow_close"), "flawed", ("INFO", "no-commit", "call commit()"))


@pytest.mark.parametrize("kind", ["flawed", pytest.param("correct", id="correct-slow")])
def test_java(tmp_path, kind):
    java = ["java", *QUICK_JVM, "-cp", CACHE / "java/broker/*", HERE / "Billing.java", kind]
    check(
        tmp_path,
        ["sh", "-c", '"$@" >&2', "sh", *java],
        kind,
        ("WARN", "refused-records", "5 batches from producer-2"),
        ("WARN", "commit-off-by-one", "new OffsetAndMetadata"),
        ("WARN", "open-transaction", "commitTransaction()"),
    )


@pytest.fixture(scope="module")
def go_program(tmp_path_factory):
    directory = tmp_path_factory.mktemp("go")
    for path in HERE / "billing.go", *(HERE.parent / "interop/franz-go").glob("go.*"):
        shutil.copy(path, directory)
    env = ENV | {"GOFLAGS": "-buildvcs=false", "CGO_ENABLED": "0"}
    subprocess.run(["go", "build", "-o", "billing", "."], cwd=directory, env=env, check=True)
    return directory / "billing"


@both
def test_franz_go(tmp_path, go_program, kind):
    expected = ("WARN", "commit-off-by-one", "plus 1"), ("INFO", "no-leave", "kgo exited")
    check(tmp_path, [go_program, kind], kind, *expected)


def test_the_documented_review_is_real():
    review = run("--doctor", "--", *application("off_by_one")).stderr
    page = (HERE.parents[1] / "docs/applications.md").read_text()
    assert f"python3 billing.py\n{review}```" in page


def test_a_file_that_cannot_be_written_is_named(tmp_path):
    path = tmp_path / "missing" / "findings.json"
    assert f"cannot write {path}" in run("--doctor-json", path, "--", "true").stderr


def test_the_runs_own_clients_are_not_counted():
    done = run("--doctor", "--registry", "--secure", "--", "echo", "out")
    assert done.stdout == "out\n"
    assert done.stderr == f"no warnings {LIST}; 0 clients wrote 0 records\n"


def test_only_strict_changes_the_status_and_only_of_a_success():
    warned, noted = application("refused"), application("acks_zero")
    assert run("--doctor", "--", *warned).returncode == 0
    assert run("--doctor-strict", "--", *warned).returncode == 1
    assert run("--doctor-strict", "--", *noted).returncode == 0
    failed = run("--doctor-strict", "--", "sh", "-c", '"$@"; exit 7', "sh", *warned)
    assert failed.returncode == 7
    assert f"1 warning {LIST}; 1 client wrote" in failed.stderr
    assert run("--", *warned).stderr == ""
    assert run("--doctor", "--quiet", "--", *noted).stderr == ""


def test_a_cause_appears_once_with_its_worst_topic():
    script = """for n in 1 3 2; do "$0" -c "import applications as a, time
a.write(a.producer(), 't$n', $n, timestamp=int(time.time()))"; done"""
    done = run("--doctor", "--", "env", f"PYTHONPATH={HERE}", "sh", "-c", script, sys.executable)
    assert done.stderr.startswith("WARN  t3-0 (and 2 more topics): ")
    assert done.stderr.endswith(f"1 warning {LIST}; 1 client wrote 6 records\n")


def test_a_group_that_began_at_the_end_is_caught_up_but_a_silent_reader_is_not():
    script = """import os, subprocess, applications as a
a.write(a.producer(), 'orders', 9, partitions=3)
for group, start in ('new', 'latest'), ('old', 'earliest'):
    c = a.consumer('orders', group_id=group, client_id=group, auto_offset_reset=start,
                   enable_partition_eof=True)
    ends = 0
    while ends < 3:
        ends += bool(c.poll(60).error())
    wait = [os.environ['KAVKA'], 'wait', '--group', group, '--caught-up', '--timeout=5s', '-q']
    print(subprocess.run(wait + ['--once'] * (group == 'old')).returncode == 0)
    c.close()"""
    done = run("--", "env", f"PYTHONPATH={HERE}", sys.executable, "-c", script)
    assert done.stdout == "True\nFalse\n", done.stderr


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
@pytest.mark.parametrize("owner", ["paused", "blocked", "reading"])
def test_a_namesake_outside_the_group_does_not_hide_the_backlog(owner, protocol):
    script = """import os, subprocess, sys, applications as a
owner, protocol = sys.argv[1:]
def wait(*options):
    line = [os.environ['KAVKA'], 'wait', '--group', 'billing', '--caught-up', '-q', *options]
    print(subprocess.run(line).returncode == 0)
def tail():
    namesake = a.Consumer(a.dotted({'group_id': 'tail', 'enable_partition_eof': True}))
    namesake.assign([a.TopicPartition('orders', 0)])
    assert namesake.poll(60).error()
    wait('--timeout=3s')
    os._exit(0)
def on_assign(c, partitions):
    if owner == 'blocked':
        tail()
    assigned.extend(partitions)
    (c.assign if protocol == 'classic' else c.incremental_assign)(partitions)
    if owner == 'paused':
        c.pause(partitions)
a.write(a.producer(), 'orders', 9)
assigned = []
c = a.Consumer(a.dotted({'group_id': 'billing', 'group_protocol': protocol,
                         'auto_offset_reset': 'latest' if owner == 'reading' else 'earliest'}))
c.subscribe(['orders'], on_assign=on_assign)
while not assigned:
    c.poll(0.1)
tail() if owner == 'paused' else wait('--timeout=60s')"""
    command = sys.executable, "-uc", script, owner, protocol
    done = run("--", "env", f"PYTHONPATH={HERE}", *command)
    assert done.stdout == f"{owner == 'reading'}\n", done.stderr


def test_every_view_counts_from_the_first_fetch_until_the_member_seeks_back():
    script = r"""import json, os, re, subprocess, applications as a
def show(line):
    command = ['script', '-qec', f'"$KAVKA" {line}', '/dev/null']
    return subprocess.check_output(command, stdin=subprocess.DEVNULL, text=True)
def print_lags():
    top = subprocess.check_output([os.environ['KAVKA'], 'top', '--once', '--json'])
    print(json.loads(top)['totalLag'],
          re.search(r'(\S+) +orders', show('groups list --timeout 60s'))[1],
          re.search(r'lag (\S+)\)', show('topics describe orders --timeout 60s'))[1],
          'with a lag' in show('doctor'))
a.write(a.producer(), 'orders', 9, partitions=3)
c = a.consumer('orders', auto_offset_reset='latest', enable_partition_eof=True)
for _ in range(3):
    assert c.poll(60).error()
show('wait --group billing --caught-up')
print_lags()
c.seek(a.TopicPartition('orders', 1, 0))
next(a.read(c, 1))
print_lags()
c.close()"""
    done = run("--", "env", f"PYTHONPATH={HERE}", "NO_COLOR=1", sys.executable, "-c", script)
    assert done.stdout == "0 0 0 False\n3 ~3 ~3 True\n", done.stderr


def test_refused_records_were_not_written():
    done = run("--doctor", "--", *application("refused", "correct"))
    assert done.stderr == f"no warnings {LIST}; 1 client wrote 0 records\n"


def test_records_that_were_deleted_unread_are_lost():
    script = """seq 5 | "$KAVKA" producer orders --partition 0
"$KAVKA" groups reset billing --create --topic orders:0 --to-offset 1 --execute
echo '{"version":1,"partitions":[{"topic":"orders","partition":0,"offset":4}]}' |
    "$KAVKA" delete-records --offset-json-file /dev/stdin
for scope in "" --topic=orders --topic=small; do
    "$KAVKA" doctor $scope --json |
        jq -r 'select(.status == "WARN" and .subject == "billing").cause'
done"""
    done = run("--doctor", "--", "sh", "-ec", script)
    assert done.stdout.count("records-lost\n") == 2, done.stderr
    assert "WARN  billing: records were deleted before it read them" in done.stderr


def test_doctor_names_the_losses_of_the_topic_in_question():
    script = """for topic in events-eu orders; do
    seq 5 | "$KAVKA" producer $topic --partition 0
    "$KAVKA" groups reset billing --create --topic $topic:0 --to-offset 1 --execute
    "$KAVKA" topics purge $topic --yes
done >&2
"$KAVKA" doctor --topic orders --json | jq -r 'select(.cause == "records-lost").message'"""
    done = run("--", "sh", "-ec", script)
    assert "orders-0" in done.stdout and "more" not in done.stdout, done.stderr


def test_markers_are_not_counted_as_records():
    script = """echo one | "$KAVKA" producer orders --transactional-id shop
"$KAVKA" consumer orders --exit --quiet"""
    done = run("--doctor", "--", "sh", "-ec", script)
    assert done.stdout == "one\n"
    assert done.stderr.endswith(" wrote 1 record\n")


def test_without_a_finding_the_commits_are_shown():
    script = """seq 5 | "$KAVKA" producer orders --partition 0
"$KAVKA" consumer orders --group billing --from-beginning --max-messages 2"""
    done = run("--doctor", "--", "sh", "-ec", script)
    assert re.search(r"^group billing committed in \d of 3 partitions; its lag is 3\nno warnings",
                     done.stderr, re.MULTILINE), done.stderr


def test_a_resent_batch_counts_once():
    script = """"$KAVKA" lab inject Produce --lose-response --quiet
echo one | "$KAVKA" producer orders 2>/dev/null"""
    done = run("--doctor", "--", "sh", "-ec", script)
    assert done.stderr == f"no warnings {LIST}; 1 client wrote 1 record\n"


def test_a_fetch_that_outlives_its_connection_reads_nothing():
    script = """import os, socket, struct, applications as a
def frame(key, version, body):
    return struct.pack('>ihhih', 10 + len(body), key, version, 0, -1) + body
host, port = os.environ['KAFKA_BOOTSTRAP_SERVERS'].split(':')
fetch = struct.pack('>iiiibih6siiqi', -1, 60000, 1, 10**6, 0, 1, 6, b'orders', 1, 0, 0, 10**6)
with socket.create_connection((host, int(port))) as s:
    s.sendall(frame(1, 4, fetch) + frame(18, 0, b''))
a.write(a.producer(), 'orders', 1)"""
    command = "env", f"PYTHONPATH={HERE}", sys.executable, "-c", script
    assert run("--direct", "--doctor", "--", *command).stderr.endswith("wrote 1 record\n")


def test_injected_errors_are_no_finding():
    script = '"$KAVKA" lab inject Produce --error MESSAGE_TOO_LARGE --count 5 --quiet; "$@"'
    done = run("--doctor", "--", "sh", "-c", script, "sh", *application("refused"))
    assert done.stderr.endswith(f"no warnings {LIST}; 1 client wrote 0 records\n")
    assert "refused" not in done.stderr


@pytest.mark.parametrize("verb", ["restart", "kill", "pause"])
def test_a_partial_review_says_so(verb):
    done = run("--doctor-strict", "--", KAVKA, "lab", verb, "1")
    assert done.returncode == 0
    assert done.stderr.startswith("INFO  partial review: ")


def test_slow_the_remaining_brokers_are_reviewed_after_a_kill():
    script = '"$KAVKA" lab kill 3; "$@"'
    done = run(
        "--doctor", "--brokers=3", "--", "sh", "-c", script, "sh", *application("off_by_one")
    )
    assert done.stderr.startswith("WARN  billing: ")
    assert "partial review: broker 3 is not running" in done.stderr


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, None])
def test_without_a_command_it_reviews_at_the_end(number):
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    with subprocess.Popen([KAVKA, "run", "--doctor"], text=True, **pipes) as process:
        process.stdout.readline()
        if number:
            process.send_signal(number)
        else:
            process.stdin.close()
        assert process.stderr.read() == f"no warnings {LIST}; 0 clients wrote 0 records\n"


@pytest.mark.parametrize("is_signalled", [True, pytest.param(False, id="slow")])
def test_a_frozen_broker_delays_it_until_a_signal_or_the_deadline(is_signalled):
    script = """kill -STOP $("$KAVKA" lab ps --json | jq .pid); echo $$ "$KAVKA_LAB_DIR" """
    pipes = dict.fromkeys(["stdout", "stderr"], subprocess.PIPE)
    command = [KAVKA, "run", "--doctor", "--", "sh", "-ec", script]
    with subprocess.Popen(command, env=ENV, text=True, **pipes) as process:
        pid, directory = process.stdout.readline().split()
        wait_for("the command's end", lambda: not Path("/proc", pid).exists())
        # A signal before the review's start would count as the command's.
        while is_signalled and process.poll() is None:
            process.terminate()
            try:
                process.wait(0.1)
            except subprocess.TimeoutExpired:
                continue
        expected = "INFO  no review: " if is_signalled else "INFO  partial review: "
        assert process.stderr.read().startswith(expected)
    assert process.returncode == 0
    assert not Path(directory).exists()
