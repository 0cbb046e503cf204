"""Applications with librdkafka, each with a mistake or as its correct look-alike.

applications.py NAME flawed|correct
"""

import contextlib
import logging
import os
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

CLIENT = {
    "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
    "client.id": "app",
    "logger": logging.Logger("silent", logging.CRITICAL + 1),
}
CONSUMER_PROTOCOL = {"group_protocol": "consumer"}
CLASSIC_PROTOCOL = {
    "group_protocol": "classic",
    "session_timeout_ms": 1500,
    "heartbeat_interval_ms": 300,
}


def dotted(configs):
    return CLIENT | {key.replace("_", "."): value for key, value in configs.items()}


def producer(**configs):
    client = Producer(dotted({"linger_ms": 1, "retry_backoff_ms": 20} | configs))
    if "transactional_id" in configs:
        client.list_topics(timeout=60)
        client.init_transactions(60)
    return client


def write(client, topic, count, partitions=1, value=b"record", **fields):
    for i in range(count):
        client.produce(topic, value, partition=i % partitions, **fields)
    assert client.flush(60) == 0


def consumer(topic, **configs):
    usual = {
        "group_id": "billing",
        "auto_offset_reset": "earliest",
        "enable_auto_commit": False,
        "fetch_wait_max_ms": 50,
    }
    client = Consumer(dotted(usual | configs))
    client.subscribe([topic])
    return client


def read(client, count):
    while count > 0:
        record = client.poll(60)
        if not record.error():
            count -= 1
            yield record


def off_by_one(is_flawed):
    """Markers leave the same lag."""
    writer = producer() if is_flawed else producer(transactional_id="shop")
    if not is_flawed:
        writer.begin_transaction()
    write(writer, "orders", 9, partitions=3)
    if not is_flawed:
        writer.commit_transaction(60)
    client = consumer("orders")
    last = {r.partition(): r.offset() + (not is_flawed) for r in read(client, 9)}
    client.commit(
        offsets=[TopicPartition("orders", *at) for at in last.items()], asynchronous=False
    )
    client.close()


def refused(is_flawed):
    """A test of the limit."""
    client = producer()
    for _ in range(5 if is_flawed else 2):
        write(client, "small", 1, value=b"x" * 2000)


def read_nothing(topic):
    client = Consumer(dotted({"group_id": "mail", "enable_partition_eof": True}))
    client.assign([TopicPartition(topic, 0, 0)])
    assert client.poll(60).error()
    client.close()


def misspelt(is_flawed):
    """Names that differ in a label."""
    write(producer(), "ordres" if is_flawed else "events-us", 3)
    read_nothing("orders" if is_flawed else "events-eu")


def misspelt_and_missing(is_flawed):
    """A topic of another name."""
    write(producer(), "invoces" if is_flawed else "receipts", 3)
    client = consumer("invoices")
    assert client.poll(60).error()
    client.close()


def open_transaction(is_flawed):
    """An abort."""
    client = producer(transactional_id="shop")
    client.begin_transaction()
    write(client, "orders", 3)
    if not is_flawed:
        client.abort_transaction(60)


def fenced(is_flawed):
    """A test of fencing."""
    old = producer(transactional_id="shop")
    for _ in range(4 if is_flawed else 1):
        new = producer(transactional_id="shop")
        with contextlib.suppress(KafkaException, SystemError):
            old.begin_transaction()
            write(old, "orders", 1)
            old.commit_transaction(60)
        old = new
        time.sleep(0.05)


def partitioners(is_flawed):
    """Both use murmur2."""
    for name in "murmur2_random", "consistent_random" if is_flawed else "murmur2_random":
        client = producer(partitioner=name)
        for i in range(60):
            client.produce("orders", b"record", b"customer-%d" % i)
        assert client.flush(60) == 0


def seconds(is_flawed):
    """A fixture's constant."""
    write(producer(), "orders", 3, timestamp=int(time.time()) if is_flawed else 1234567890)


def slow_poll(is_flawed, protocol=CONSUMER_PROTOCOL):
    """The same work within the limit."""
    write(producer(), "orders", 3)
    client = consumer("orders", max_poll_interval_ms=1500 if is_flawed else 60_000, **protocol)
    for _ in read(client, 3):
        time.sleep(2.5)
    client.close()


def slow_poll_classic(is_flawed):
    slow_poll(is_flawed, CLASSIC_PROTOCOL)


def slow_close(_):
    """Members that keep polling, and close without a commit just after max.poll.interval.ms.
    Another one with their client id rejoins its own group."""
    write(producer(), "orders", 1)
    client = consumer("orders", group_id="other", enable_auto_commit=True)
    list(read(client, 1))
    client.unsubscribe()
    while client.assignment():
        client.poll(0.1)
    client.subscribe(["orders"])
    while not client.assignment():
        client.poll(0.1)
    client.close()
    for protocol in CONSUMER_PROTOCOL, CLASSIC_PROTOCOL:
        for _ in range(2):
            group = protocol["group_protocol"]
            client = consumer("orders", group_id=group, max_poll_interval_ms=1500, **protocol)
            list(read(client, 1))
            for _ in range(20):
                assert client.poll(0.1) is None
            client.close()


def slow_idle(_):
    """Members that outlive max.poll.interval.ms with nothing to read."""
    for _ in range(2):
        client = consumer("orders", group_protocol="consumer", max_poll_interval_ms=1500)
        while not client.assignment():
            client.poll(0.1)
        assert client.poll(2) is None
        client.close()


def no_commit(is_flawed):
    """A group for each test."""
    write(producer(), "orders", 1)
    for i in range(2):
        client = consumer("orders", group_id="billing" if is_flawed else f"test-{i}")
        list(read(client, 1))
        client.close()


def rereading_tests(_):
    """One test commits, and the later ones read on without a commit."""
    write(producer(), "orders", 1)
    client = consumer("orders")
    client.commit(next(read(client, 1)), asynchronous=False)
    client.close()
    write(producer(), "orders", 5)
    for _ in range(3):
        client = consumer("orders")
        list(read(client, 5))
        client.close()


def no_leave(is_flawed):
    """A static member."""
    write(producer(), "orders", 1)
    client = consumer("orders", **{} if is_flawed else {"group_instance_id": "one"})
    list(read(client, 1))
    os._exit(0)


def producer_per_record(is_flawed):
    """Tests with one client id."""
    for i in range(24):
        write(producer(), "orders" if is_flawed or i % 2 else "small", 1)


def commit_per_record(is_flawed):
    """Records that arrive singly."""
    writer, client = producer(linger_ms=0 if not is_flawed else 100), consumer("orders")
    if is_flawed:
        write(writer, "orders", 110)
    for _ in range(110):
        if not is_flawed:
            write(writer, "orders", 1)
        client.commit(next(read(client, 1)), asynchronous=False)
    client.close()


def started_at_end(is_flawed):
    """A consumer that waits for its partitions before the records are written."""
    writer = producer()
    if is_flawed:
        write(writer, "orders", 9, partitions=3)
    client = consumer("orders", auto_offset_reset="latest", enable_partition_eof=True)
    for _ in range(3):
        assert client.poll(60).error()
    if not is_flawed:
        write(writer, "orders", 1)
        list(read(client, 1))
    client.close()


def commits_go_back(is_flawed):
    """The same commits in order."""
    write(producer(), "orders", 8)
    client = consumer("orders")
    records = list(read(client, 8))
    for i in range(8):
        client.commit(records[i ^ is_flawed], asynchronous=False)
        time.sleep(0.01)
    client.commit(records[-1], asynchronous=False)
    client.close()


def retries(is_flawed):
    """The record succeeds in the end."""
    write(producer(), "orders", 8)
    client = consumer("orders")
    client.commit(list(read(client, 4))[-1], asynchronous=False)
    for _ in range(22):
        record = next(read(client, 1))
        time.sleep(1)
        client.seek(TopicPartition("orders", record.partition(), record.offset()))
    if not is_flawed:
        client.commit(next(read(client, 1)), asynchronous=False)
    client.close()


def no_flush(is_flawed):
    """A flush."""
    client = producer(linger_ms=60_000)
    client.list_topics("orders", 60)
    client.produce("orders", b"record")
    if not is_flawed:
        client.flush(60)
    os._exit(0)


def commit_of_non_member(is_flawed):
    """A group of its own."""
    write(producer(), "orders", 1)
    member = consumer("orders")
    list(read(member, 1))
    other = Consumer(dotted({"group_id": "billing" if is_flawed else "audit", "client_id": "job"}))
    for _ in range(4):
        with contextlib.suppress(KafkaException):
            other.commit(offsets=[TopicPartition("orders", 0, 1)], asynchronous=False)
        time.sleep(0.05)
    other.close()
    member.close()


def slow_transaction(is_flawed):
    """The same work within the limit. Each instance follows the last, and fences nobody."""
    for _ in range(3):
        limit_ms = 1000 if is_flawed else 60_000
        client = producer(transactional_id="shop", transaction_timeout_ms=limit_ms)
        with contextlib.suppress(KafkaException, SystemError):
            client.begin_transaction()
            write(client, "orders", 1)
            time.sleep(2)
            client.commit_transaction(60)


def acks_zero(is_flawed):
    """The leader's acknowledgement."""
    client = producer(acks=0 if is_flawed else 1)
    write(client, "orders", 3)
    client.list_topics(timeout=60)


if __name__ == "__main__":
    globals()[sys.argv[1]](sys.argv[2] == "flawed")
