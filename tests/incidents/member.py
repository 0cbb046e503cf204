"""An application on librdkafka: member.py TOPIC,... WORK_MS ASSIGNS [CONFIG=VALUE...]

It takes WORK_MS for each record. At the value `poison` it restarts, and at `hang` it blocks. Unless
ASSIGNS is 0, it assigns itself that many partitions instead of subscribing.
"""

import contextlib
import signal
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, TopicPartition

RESTART_S = 3
topics, work_ms, assigns = sys.argv[1].split(","), int(sys.argv[2]), int(sys.argv[3])
configs = dict(word.split("=", 1) for word in sys.argv[4:])
is_stopping = threading.Event()


def consume(consumer):
    if assigns:
        consumer.assign([TopicPartition(topics[0], i) for i in range(assigns)])
    else:
        consumer.subscribe(topics)
    while not is_stopping.is_set():
        record = consumer.poll(0.5)
        if record is None or record.error():
            continue
        if record.value() == b"poison":
            return
        time.sleep(3600 if record.value() == b"hang" else work_ms / 1000)
        with contextlib.suppress(KafkaException):  # the partition has been revoked
            consumer.store_offsets(record)


signal.signal(signal.SIGTERM, lambda *_: is_stopping.set())
while not is_stopping.is_set():
    with contextlib.closing(Consumer(configs | {"enable.auto.offset.store": False})) as instance:
        consume(instance)
    is_stopping.wait(RESTART_S)
