"""The state of topics and groups, and the definitions of range, order and lag. It does no I/O."""

import enum
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from values import Encoding


class Outcome(enum.Enum):
    """Of a record's transaction. A record outside any transaction is COMMITTED."""

    COMMITTED = enum.auto()
    ABORTED = enum.auto()
    OPEN = enum.auto()


@dataclass(eq=False)
class Record:
    partition: int
    offset: int
    timestamp: int
    key: str | None
    value: bytes | None
    headers: list
    document: dict | None  # the decoded value
    outcome: Outcome


class Position(NamedTuple):
    """An argument of --offset or --until: beginning, end, 7, +7, -7 or @TIME."""

    prefix: str
    number: int | None = None

    def __str__(self):
        return self.prefix + ("" if self.number is None else str(self.number))


BEGINNING = Position("beginning")
END = Position("end")


@dataclass
class Partition:
    index: int
    leader: int
    start: int = 0
    end: int = 0
    records: list = field(default_factory=list)
    markers: list = field(default_factory=list)  # their offsets
    deleted: list = field(default_factory=list)  # the committed records below `start`

    def copy(self):
        return replace(self, records=[*self.records], markers=[*self.markers],
                       deleted=[*self.deleted])

    def append(self, **fields):
        self.records.append(Record(self.index, self.end, **fields))
        self.end += 1
        return self.records[-1]

    def append_marker(self):
        self.markers.append(self.end)
        self.end += 1

    def delete_before(self, offset):
        self.deleted += [r for r in self.visible(True) if r.offset < offset]
        self.start = offset
        self.records = [r for r in self.records if r.offset >= offset]
        self.markers = [marker for marker in self.markers if marker >= offset]

    def compact(self):
        """Tombstones and markers stay, as they do until delete.retention.ms has passed."""
        self.records = sorted(last_by_key(self.visible(True)).values(), key=lambda r: r.offset)

    @property
    def last_stable_offset(self):
        return next((r.offset for r in self.records if r.outcome is Outcome.OPEN), self.end)

    def visible(self, read_committed):
        """The records that a consumer receives."""
        if not read_committed:
            return self.records
        end = self.last_stable_offset
        return [r for r in self.records if r.offset < end and r.outcome is Outcome.COMMITTED]

    def clamp(self, offset):
        return min(max(offset, self.start), self.end)

    def resolve(self, position, read_committed, first=0):
        """A time is the first record of that time or later, from the offset `first` on."""
        end = self.last_stable_offset if read_committed else self.end
        match position:
            case "beginning", _:
                return self.start
            case "end", _:
                return end
            case "", offset:
                return offset
            case "+", count:
                return self.start + count
            case "-", count:
                return end - count
            case "@", time:
                records = (r for r in self.visible(read_committed) if r.offset >= first)
                return next((r.offset for r in records if r.timestamp >= time), end)

    def read(self, start, until, read_committed):
        """For a run that saves its progress, to which a time is a position."""
        first = self.resolve(start, read_committed)
        end = self.resolve(until, read_committed, first)
        return [r for r in self.visible(read_committed) if first <= r.offset < end]

    def is_within(self, record, start, until, read_committed):
        """A time is compared with the record's timestamp, and any other bound with its offset."""
        def has_reached(position):
            if position.prefix == "@":
                return record.timestamp >= position.number
            return position != END and record.offset >= self.resolve(position, read_committed)

        return has_reached(start) and not has_reached(until)

    def select(self, start, until, read_committed):
        """For a run that saves no progress."""
        return [r for r in self.visible(read_committed)
                if self.is_within(r, start, until, read_committed)]

    def hidden(self, start=BEGINNING, until=END):
        """The committed records of the range that follow an open transaction. -N counts from the
        readable end, unless the transaction leaves nothing to read."""
        if until.prefix == "-" and self.last_stable_offset <= self.start:
            until = Position("", self.end - until.number)
        return [r for r in self.records if r.offset >= self.last_stable_offset and
                r.outcome is Outcome.COMMITTED and self.is_within(r, start, until, True)]

    def lag(self, committed):
        """`committed` is None without a commit. Negative if the commit lies beyond the end."""
        return self.end - (self.start if committed is None else committed)

    def backlog(self, committed):
        """The lag for `kavka wait`, which starts at the first record that is left to consume."""
        if committed is None or not self.start <= committed <= self.end:
            committed = self.start
        unread = (r.offset for r in self.visible(True) if r.offset >= committed)
        return self.end - next(unread, max(committed, self.last_stable_offset))


@dataclass(eq=False)
class Topic:
    name: str
    encoding: Encoding
    is_compacted: bool
    partitions: list = field(default_factory=list)
    is_rewritten: bool = False  # re-created or rolled back, so offsets were used twice

    @property
    def has_open_transaction(self):
        return any(p.last_stable_offset < p.end for p in self.partitions)

    def read(self, start=BEGINNING, until=END, read_committed=False):
        """By partition, then by offset."""
        return [r for p in self.partitions for r in p.read(start, until, read_committed)]

    def select(self, start, until, read_committed):
        return [r for p in self.partitions for r in p.select(start, until, read_committed)]


@dataclass
class Group:
    name: str
    commits: dict = field(default_factory=dict)  # (Topic, partition index): offset
    subscription: list = field(default_factory=list)  # the topics of its member, if it has one

    @property
    def topics(self):
        topics = {topic for topic, _ in self.commits} | set(self.subscription)
        return sorted(topics, key=lambda topic: topic.name)

    def positions(self):
        """(topic, partition, committed offset or None) for every partition of its topics."""
        return [(t, p, self.commits.get((t, p.index))) for t in self.topics for p in t.partitions]

    def total_lag(self):
        lags = [p.lag(committed) for _, p, committed in self.positions()]
        return None if min(lags) < 0 else sum(lags)

    def minimum_lag(self):
        return sum(max(p.lag(at), 0) for _, p, at in self.positions() if at is not None)

    def removed_records(self):
        return sum(max(p.start - at, 0) for _, p, at in self.positions() if at is not None)


def within_times(records, start, until):
    """A record's position in the log does not matter."""
    return [r for r in records if start <= r.timestamp < until]


def by_partition(records):
    partitions = {}
    for record in records:
        partitions.setdefault(record.partition, []).append(record)
    return partitions.values()


def by_time(records):
    return sorted(records, key=lambda r: (r.timestamp, r.offset))


def last_by_key(records):
    return {r.key: r for r in records if r.key is not None}


def tail(records, count, seen):
    """The newest among at least the last `count` records of each partition. A reader may go further
    back, and has done so as far as the (partition, offset) pairs in `seen`."""
    candidates = []
    for part in by_partition(records):
        reached = [i for i, r in enumerate(part) if (r.partition, r.offset) in seen]
        candidates += part[min([max(len(part) - count, 0), *reached]):]
    return by_time(candidates)[-count:]


def latest(records):
    """The offset decides within a partition, and the timestamp between partitions."""
    candidates = (r for part in by_partition(records) for r in last_by_key(part).values())
    winners = last_by_key(by_time(candidates))
    return [r for _, r in sorted(winners.items()) if r.value is not None]
