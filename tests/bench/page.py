"""The tables of docs/performance.md and README.md: selected figures, in readable units.

A page marks the place of a table with `<!-- figures: NAME -->` and `<!-- end of figures -->`.
Sections may come from different runs, so a table's notes name each row's version and machine.
"""

import re
from dataclasses import dataclass

from figures import LEGEND, marks, ratio_text, rounded, text

COLUMNS = {"kavka": "kavka", "apache": "Apache Kafka", "baseline": "baseline", "kcat": "kcat"}
SECONDS = {"ns each": 1e-9, "us": 1e-6, "us/request": 1e-6, "ms": 1e-3, "s": 1.0}
BROKER_CPU = "CPU time of the broker"
NODES_CPU = "CPU time of the three nodes"
FOOTNOTES = "¹²³⁴⁵⁶⁷⁸⁹"


@dataclass(frozen=True)
class Row:
    """`title` is the start of a row's title in `section`. With `detail`, the figure is the next
    row of that title instead."""

    label: str
    section: str
    title: str
    detail: str | None = None


def steady_rows(label: str, detail: str) -> list[Row]:
    return [Row(f"{label}, {rate:,} records/s{client}", section, f"{rate} records/s", detail)
            for section, client in (("steady", ""), ("steady_librdkafka", ", librdkafka"))
            for rate in (1000, 10000)]


MEMORY = Row("resident memory, idle", "start", "resident memory")
COMMAND = Row("`topics --list`, exec to exit", "cli", "topics --list")
ONE_TEST = Row("a test with its own broker, from start to cleanup", "one_test", "start, topic")
LIBRDKAFKA = [Row("librdkafka: produce records of 100 B", "librdkafka", "records produced"),
              Row("librdkafka: consume them", "librdkafka", "records consumed")]
SHARE = Row("consume in a share group", "share", "records consumed in a share group")
REPLICATED = Row("three replicas, `acks=all`, produce and consume", "replicated",
                 "records produced and consumed")

TABLES = {
    "headline": [MEMORY, COMMAND, ONE_TEST, *LIBRDKAFKA],
    "start": [
        Row("start to ready, empty directory", "start", "start to ready"),
        MEMORY, COMMAND, ONE_TEST,
        Row("create 10,000 partitions", "slope", "10000 partitions"),
        Row("restart with them", "slope", "10000 partitions", "later start, to ready"),
        Row("resident memory with them", "slope", "10000 partitions", "memory, idle"),
        Row("restart with 500,000 partitions", "slope", "500000", "later start, to ready"),
        Row("resident memory with them", "slope", "500000", "memory, idle"),
    ],
    "throughput": [
        Row("produce, 1 partition", "keyed_1", "records produced"),
        Row("produce, 100 partitions", "keyed_100", "records produced"),
        Row("produce, 1,000 partitions", "keyed_1000", "records produced"),
        Row("produce over TLS", "tls", "records produced"),
        Row("produce with lz4 (limited by the client)", "lz4", "records produced"),
        Row("consume, 1 partition", "keyed_1", "records consumed"),
        Row("consume, 100 partitions", "keyed_100", "records consumed"),
        Row("consume over TLS", "tls", "records consumed"),
        Row("consume, 16 partitions, cold cache", "catch_up", "records consumed"),
        SHARE, REPLICATED, *LIBRDKAFKA,
    ],
    "cpu": [
        Row("produce, 100 partitions", "keyed_100", "records produced", BROKER_CPU),
        Row("produce over TLS", "tls", "records produced", BROKER_CPU),
        Row("produce with lz4", "lz4", "records produced", BROKER_CPU),
        Row("produce with zstd", "zstd", "records produced", BROKER_CPU),
        Row("produce with gzip", "gzip", "records produced", BROKER_CPU),
        Row("produce with gzip, batches of 16 KiB", "gzip_small", "records produced", BROKER_CPU),
        Row("consume, 100 partitions", "keyed_100", "records consumed", BROKER_CPU),
        Row("consume over TLS", "tls", "records consumed", BROKER_CPU),
        Row("consume, 16 partitions, cold cache", "catch_up", "records consumed", BROKER_CPU),
        Row("consume in a share group", "share", SHARE.title, BROKER_CPU),
        Row("three replicas, at each cluster's maximum rate", "replicated", REPLICATED.title,
            NODES_CPU),
        Row("three replicas, at the same rate", "replicated", "at half of the lower maximum",
            NODES_CPU),
        *steady_rows("steady load", NODES_CPU),
    ],
    "latency": [
        Row("one node, `acks=1`: acknowledgement, median", "latency", "1000 records/s, ack p50"),
        Row("the same, p99", "latency", "1000 records/s, ack p99"),
        Row("the same, to a consumer, p99", "latency", "1000 records/s, end to end p99"),
        Row("three replicas, `acks=all`: acknowledgement, median", "replicas", "acks=all, ack p50"),
        Row("the same, p99", "replicas", "acks=all, ack p99"),
        *steady_rows("steady load, p99", "ack p99"),
        Row("three replicas under the same heavy load, p99", "replicated",
            "at half of the lower maximum", "ack p99"),
        Row("acknowledgement beside a cold reader, p99", "catch_up", "producer's ack p99"),
        Row("back-to-back transactions of one record", "transactions",
            "in a transaction of its own"),
        Row("`kill -9` of the leader to the next acknowledgement", "failover",
            "kavka's client, loss of a broker"),
        Row("the same with librdkafka", "failover", "librdkafka, loss of a broker"),
        Row("`kill -9` of a leader that is also the active controller", "failover",
            "kavka's client, loss of the active controller"),
        Row("the same with librdkafka", "failover", "librdkafka, loss of the active controller"),
    ],
    "tools": [
        Row("console producer, lines of 100 B", "console", "lines produced"),
        Row("console consumer", "console", "lines consumed"),
        Row("`migrate`, beside MirrorMaker 2", "migrate", "records copied, uncompressed"),
        Row("its peak memory", "migrate", "records copied, uncompressed", "peak memory"),
        Row("`backup`", "backup", "beside dd"),
        Row("`apply`: create 10,000 topics", "apply", "10000 topics: creation"),
        Row("`apply --dry-run`: check them for drift", "apply", "10000 topics: checked"),
    ],
    "connect": [
        Row("file source", "connect_file", "lines"),
        Row("PostgreSQL source, snapshot", "connect_snapshot", "rows"),
        Row("PostgreSQL source, streaming", "connect_stream", "inserts"),
        Row("peak memory of the worker meanwhile", "connect_stream", "peak memory"),
    ],
}


def find(row: Row, sections: dict) -> dict:
    figures = iter(sections[row.section]["rows"])
    for title in filter(None, (row.title, row.detail)):
        found = next((f for f in figures if f["title"].strip().startswith(title)), None)
        if found is None:
            raise LookupError(f"section {row.section} has no row '{title}'")
    return found


def quantity(value: float, unit: str) -> tuple[str, float]:
    """The text of a figure, and the value that this text stands for."""
    if unit == "1,000/s":
        rate = float(f"{value * 1000:.3g}")
        return f"{rate:,.0f}/s", rate
    scale = 1
    if unit in SECONDS:
        value *= SECONDS[unit]
        scale, unit = next(((s, n) for s, n in ((1, "s"), (1e-3, "ms")) if value >= s),
                           (1e-6, "µs"))
    return f"{text(value / scale)} {unit}", rounded(value / scale) * scale


def origin(section: dict) -> str:
    version, processors = section["version"].split(" (")[0], section["machine"].split(", Linux")[0]
    remark = "" if "utilization" in section["rows"][0] else "; saturation was not recorded"
    return f"{version} on {processors.replace('(R)', '')}{remark}."


def table(rows: list[Row], sections: dict, columns: list[str]) -> str:
    """Leaves out the rows of sections that have not been measured."""
    rows = [row for row in rows if row.section in sections]
    figures = [find(row, sections) for row in rows]
    origins = sorted({origin(sections[row.section]) for row in rows})
    footnotes = dict(zip(origins, FOOTNOTES if len(origins) > 1 else [""]))
    columns = [name for name in columns if any(name in f["values"] for f in figures)]
    lines = [["", COLUMNS["kavka"], COLUMNS["apache"], "ratio", *(COLUMNS[c] for c in columns)],
             ["---", *["---:"] * (3 + len(columns))]]
    for row, figure in zip(rows, figures, strict=True):
        texts, printed = {}, {}
        for name, value in figure["values"].items():
            texts[name], printed[name] = quantity(value, figure["unit"])
            texts[name] = f"{marks(figure, name)} {texts[name]}".strip()
        if printed.get("apache"):
            texts["ratio"] = ratio_text(printed["kavka"] / printed["apache"])
        cells = [texts.get(name, "") for name in ("kavka", "apache", "ratio", *columns)]
        lines.append([f"{row.label} {footnotes[origin(sections[row.section])]}".strip(), *cells])
    body = "".join("| " + " | ".join(cells) + " |\n" for cells in lines)
    notes = [f"{mark} {note}".strip() for note, mark in footnotes.items()]
    notes += [f"{mark} {meaning}" for mark, meaning in LEGEND.items() if mark in body]
    return body + "\n" + "\\\n".join(notes) + "\n"


def with_tables(page: str, sections: dict) -> str:
    def replace(match: re.Match) -> str:
        extra = [] if match[2] == "headline" else ["baseline", "kcat"]
        return f"{match[1]}\n{table(TABLES[match[2]], sections, extra)}\n{match[3]}"

    return re.sub(r"(<!-- figures: (\w+) -->\n).*?(<!-- end of figures -->)", replace, page,
                  flags=re.DOTALL)
