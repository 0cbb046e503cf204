"""The tables of README.md, docs/performance.md and RESULTS.md: selected figures, in readable units.

A page marks the place of a table with `<!-- figures: NAME -->` and `<!-- end of figures -->`.
A table has one release and one machine, so it is replaced only once all its sections agree in both.
"""

import argparse
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

import pictures
from figures import LEGEND, SATURATED, SYNCED, Figures, marks, origin, rounded, text, with_quartiles

ROOT = Path(__file__).resolve().parents[2]
SECONDS = {"ns each": 1e-9, "us": 1e-6, "ms": 1e-3, "s": 1.0}
BROKER_CPU = "CPU time of the broker"
NODES_CPU = "CPU time of the three nodes"


@dataclass(frozen=True)
class Row:
    """`title` is the start of a row's title in `section`. With `detail`, the figure is the next
    row of that title instead. `versus` describes the baseline, if that takes Apache's place."""

    label: str
    section: str
    title: str
    detail: str | None = None
    versus: str | None = None


def steady_rows(label: str, detail: str, section: str = "steady_librdkafka") -> list[Row]:
    return [Row(f"{label}, {rate:,} records/s", section, f"{rate} records/s", detail)
            for rate in (1000, 10000)]


def codec_rows(codec: str) -> list[Row]:
    return [*with_cpu([Row(f"produce with {codec}", codec, "records produced")]),
            Row("consume them", codec, "records consumed")]


def with_cpu(rows: list[Row]) -> list[Row]:
    """Each row is followed by the broker's CPU time for it."""
    return [each for row in rows for each in (
        row, Row("the broker's CPU time per record", row.section, row.title, BROKER_CPU))]


def catch_up_rows(link: str) -> list[Row]:
    return [Row(f"a consumer catches up {link}", "distant", link, versus="curl"),
            Row("a producer's p99 meanwhile", "distant", link, "producer's p99", "alone"),
            Row("the same during curl's download", "distant", link, "during curl", "alone")]


def feature_rows(section: str, labels: dict[str, str]) -> list[Row]:
    return [Row(label, section, title, versus=f"plain {section}")
            for title, label in labels.items()]


MEMORY = Row("resident memory, idle", "start", "resident memory")
COMMAND = Row("`topics --list`, exec to exit", "cli", "topics --list")
ONE_TEST = Row("a test with its own broker, from start to cleanup", "one_test", "start, topic")
LIBRDKAFKA = [
    Row("librdkafka: produce records of 100 B", "librdkafka", "records produced"),
    Row("librdkafka: consume them", "librdkafka", "records consumed"),
    Row("the same with `fetch.queue.backoff.ms=10`", "librdkafka", "with a short backoff"),
]
JAVA = [Row("Java: produce records of 100 B", "java", "records produced"),
        Row("Java: consume them", "java", "records consumed")]
REPLICATED = Row("three replicas, `acks=all`, produce and consume", "replicated",
                 "records produced and consumed")

CONSOLE = [Row("console producer, lines of 100 B", "console", "lines produced"),
           Row("console consumer", "console", "lines consumed")]


def bulk_row(client: str, count: int) -> Row:
    return Row(f"{client} in bulk, {count} partitions", "durable_bulk", f"{client}, {count} ")


# Page -> whether its tables are brief.
PAGES = {"README.md": True, "docs/performance.md": True, "tests/bench/RESULTS.md": False}
TABLES = {
    "headline": [MEMORY, COMMAND, *CONSOLE,
                 Row("Java's producer, to one broker", "durable_bulk", "Java, 6 ")],
    "start": [
        Row("start to ready, empty directory", "start", "start to ready"),
        MEMORY, COMMAND, ONE_TEST,
        Row("restart with 10,000 partitions", "slope", "10000 partitions", "later start, to ready"),
    ],
    "tools": CONSOLE,
    "load": [
        bulk_row("librdkafka", 6), bulk_row("Java", 6),
        Row("latency of an acknowledgement", "latency", "1000 records/s, ack p50"),
        REPLICATED,
        Row("the same without racks", "replicated_no_racks", REPLICATED.title),
        Row("`kill -9` of the leader to the next acknowledgement", "failover",
            "librdkafka, loss of a broker"),
    ],
    "partitions": [
        Row("resident memory with 10,000 partitions", "slope", "10000 partitions", "memory, idle"),
    ],
    "throughput": [
        Row("produce, 100 partitions", "keyed_100", "records produced"),
        Row("produce over TLS", "tls", "records produced"),
        Row("consume, 100 partitions", "keyed_100", "records consumed"),
        Row("consume over TLS", "tls", "records consumed"),
    ],
    "stock_clients": with_cpu([*LIBRDKAFKA, *JAVA]),
    "durable": [
        bulk_row("librdkafka", 100), bulk_row("Java", 100),
        Row("the same, for longer than the page cache absorbs", "durable_sustained", "Java"),
        Row("sequential transactions", "durable_transactions", "transactions"),
        Row("one record at a time, 1 client", "durable_single", "1 client"),
        Row("the same, 16 clients", "durable_single", "16 clients"),
    ],
    "durable_latency": [
        Row("one client's acknowledgement, median", "durable_latency", "one client",
            versus="the baseline with `fdatasync`"),
    ],
    "no_racks": [
        *steady_rows("steady load, median", "ack p50", "steady_librdkafka_no_racks"),
        *steady_rows("p99", "ack p99", "steady_librdkafka_no_racks"),
    ],
    "reads": [
        *with_cpu([Row("consume in a share group", "share", "records consumed in a share group"),
                   Row("consume from a cold cache", "catch_up", "records consumed")]),
        Row("a producer's acknowledgement meanwhile, median", "catch_up", "producer's ack p50"),
        Row("the same, p99", "catch_up", "producer's ack p99"),
    ],
    "cpu": [
        Row("produce, 100 partitions", "keyed_100", "records produced", BROKER_CPU),
        Row("produce over TLS", "tls", "records produced", BROKER_CPU),
        Row("consume, 100 partitions", "keyed_100", "records consumed", BROKER_CPU),
        Row("consume over TLS", "tls", "records consumed", BROKER_CPU),
        Row("three replicas, at each cluster's maximum rate", "replicated", REPLICATED.title,
            NODES_CPU),
        *steady_rows("steady load", NODES_CPU),
    ],
    "compression": [*codec_rows("zstd"), *codec_rows("gzip")],
    "latency": [
        Row("one node, `acks=1`: acknowledgement, p99", "latency", "1000 records/s, ack p99"),
        Row("the same, to a consumer, p99", "latency", "1000 records/s, end to end p99"),
        Row("the acknowledgement's p99 at 5,000 records/s", "latency", "5000 records/s, ack p99"),
        *steady_rows("steady load, p99", "ack p99"),
        Row("`kill -9` of a leader that is the active controller, to the next acknowledgement",
            "failover", "librdkafka, loss of the active controller"),
    ],
    "slow_disk": [
        Row("the other topic does not exist yet", "slow_disk", "idle, p99"),
        Row("it rolls its segments", "slow_disk", "rolls, p99"),
        Row("it loses all segments to retention", "slow_disk", "retention, p99"),
        Row("it has only one partition, whose 5,000 segments expire", "slow_disk", "segments, p99"),
    ],
    "search": [
        Row("`--jq '.amount > 998'`", "search", "condition, beside DuckDB",
            versus="DuckDB plus the plain read"),
        Row("the same", "search", "condition, beside libjq", versus="an equivalent in libjq"),
        Row("`--jq '{id, amount}'`", "search", "projection", versus="DuckDB plus the plain read"),
        Row("`--json`", "search", "json", versus="the plain read"),
        Row("`producer --compression-codec gzip`", "search", "gzip", versus="kcat"),
    ],
    "features": [
        *feature_rows("reading", {
            "--grep, ASCII": "`consumer --grep`",
            "--jq, an assignment": "`--jq '.paid = true'`",
            "a pipe into jq": "a pipe into jq",
            "--latest": "`--latest`",
            "--sort time": "`--sort time`",
            "Avro, readable": "reading Avro",
            "--exec --batch": "`--exec cat --batch 10000`",
            "copy, plain": "`copy`",
            "copy --jq": "`copy --jq`",
            "copy --pipe": "`copy --json --pipe cat`"}),
        *feature_rows("writing", {
            "--input csv": "`producer --input csv`",
            "Avro from JSON": "writing Avro from JSON",
            "Avro from CSV": "writing Avro from CSV"}),
    ],
    "connect": [
        Row("PostgreSQL source, streaming", "connect_stream", "inserts"),
        Row("peak memory of the worker meanwhile", "connect_stream", "peak memory"),
    ],
    "tiered": [*catch_up_rows("at 1 Gbit/s"), *catch_up_rows("without a bandwidth limit")],
}


def find(row: Row, sections: dict) -> dict:
    figures = iter(sections[row.section]["rows"])
    for title in filter(None, (row.title, row.detail)):
        found = next((f for f in figures if f["title"].strip().startswith(title)), None)
        if found is None:
            raise LookupError(f"section {row.section} has no row '{title}'")
    return found


def quantity(value: float, unit: str, extremes: list[float]) -> tuple[str, float]:
    """The text of a median with its range, if any, and the value that this text stands for."""
    numbers, scale, suffix = [value, *extremes], 1.0, f" {unit}"
    if unit == "1,000/s":
        numbers, suffix = [float(f"{number * 1000:.3g}") for number in numbers], "/s"
    elif unit in SECONDS:
        scale, suffix = next(((s, n) for s, n in ((1, " s"), (1e-3, " ms"))
                              if value * SECONDS[unit] >= s), (1e-6, " µs"))
        numbers = [number * SECONDS[unit] / scale for number in numbers]
    if extremes:
        suffix += f" ({text(numbers[1])} to {text(numbers[2])})"
    return text(numbers[0]) + suffix, rounded(numbers[0]) * scale


def cells(row: Row, figure: dict, is_brief: bool) -> dict[str, str]:
    """By column title. Brief figures have no spread, and leave saturation and syncs to the
    page's text."""
    other, other_title = ("baseline", "compared with") if row.versus else ("apache", "Apache Kafka")
    texts, printed = {}, {}
    for name, value in figure["values"].items():
        has_range = name in ("kavka", other) and not is_brief
        extremes = figure["ranges"].get(name, []) if has_range else []
        number, printed[name] = quantity(value, figure["unit"], extremes)
        symbols = marks(figure, name)
        if is_brief:
            symbols = symbols.replace(SATURATED, "").replace(SYNCED, "")
        texts[name] = f"{symbols} {number}".strip()
    if row.versus:
        texts[other] += f", {row.versus}"
    line = {"": row.label, "kavka": texts.pop("kavka"), other_title: texts.pop(other, ""),
            "ratio": ""}
    if printed.get(other):
        ratio = with_quartiles(printed["kavka"] / printed[other], figure, other)
        line["ratio"] = ratio.split()[0] if is_brief else ratio
    return line if is_brief else line | texts


def table(rows: list[Row], sections: dict, is_brief: bool = False) -> str:
    (source,) = {origin(sections[row.section]) for row in rows}
    found = [cells(row, find(row, sections), is_brief) for row in rows]
    titles = list(dict.fromkeys(title for line in found for title in line))
    lines = [titles, ["---", *["---:"] * (len(titles) - 1)],
             *([line.get(title, "") for title in titles] for line in found)]
    body = "".join("| " + " | ".join(line) + " |\n" for line in lines)
    notes = [f"{mark} {meaning}" for mark, meaning in LEGEND.items() if mark in body]
    return body + "\n" + "\\\n".join([f"{source}.", *notes]) + "\n"


def missing(name: str, sections: dict) -> set[str]:
    """The table's sections that are absent, or of another origin than its newest one."""
    needed = {row.section for row in TABLES[name]}
    found = sorted(needed & sections.keys(),
                   key=lambda one: (sections[one]["date"], origin(sections[one])))
    return needed - {one for one in found if origin(sections[one]) == origin(sections[found[-1]])}


def with_tables(page: str, sections: dict, is_brief: bool = False) -> str:
    def replace(match: re.Match) -> str:
        begin, name, end = match.groups()
        if missing(name, sections):
            return match[0]
        return f"{begin}\n{table(TABLES[name], sections, is_brief)}\n{end}"

    return re.sub(r"(<!-- figures: (\w+) -->\n).*?(<!-- end of figures -->)", replace, page,
                  flags=re.DOTALL)


def add_save_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--save", type=lambda name: Path(name).resolve(), metavar="DIR",
                        help="update figures.json and the charts in DIR after each section; "
                             "docs/performance also updates the docs' tables")


def save(figures: Figures, binary: Path | str, directory: Path) -> None:
    version = subprocess.check_output([binary, "--version"], text=True).strip()
    directory.mkdir(parents=True, exist_ok=True)
    sections = figures.save(directory, version)
    pictures.draw(sections, directory)
    if directory != ROOT / "docs" / "performance":
        return
    for name, is_brief in PAGES.items():
        (ROOT / name).write_text(with_tables((ROOT / name).read_text(), sections, is_brief))
    if names := sorted({section for name in TABLES for section in missing(name, sections)}):
        print(f"(the docs' tables still need: {' '.join(names)})", flush=True)
