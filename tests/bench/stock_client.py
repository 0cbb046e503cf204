"""An application on confluent-kafka, which wraps librdkafka, with the default configs:

    stock_client.py produce|consume ADDRESS TOPIC COUNT [CONFIG=VALUE ...]

Prints its rate in records per second. That of `consume` counts from the first record.
"""

import sys
import time
import uuid

from confluent_kafka import Consumer, Producer

VALUE = b"x" * 100
RECORDS_PER_CALL = 1000
SILENCE_S = 60


def produce(configs: dict[str, str], topic: str, count: int) -> float:
    producer = Producer(configs)
    producer.list_topics(topic, SILENCE_S)
    begin = time.monotonic()
    while count > 0:
        try:
            producer.produce(topic, VALUE)
            count -= 1
        except BufferError:
            producer.poll(0.01)
    if producer.flush(SILENCE_S) > 0:
        sys.exit("some records were not acknowledged")
    return time.monotonic() - begin


def consume(configs: dict[str, str], topic: str, count: int) -> float:
    consumer = Consumer({"group.id": str(uuid.uuid4()), "auto.offset.reset": "earliest", **configs})
    consumer.subscribe([topic])
    count -= len(consumer.consume(1, SILENCE_S))
    begin = time.monotonic()
    while count > 0:
        records = consumer.consume(min(count, RECORDS_PER_CALL), SILENCE_S)
        if not records or records[-1].error():
            sys.exit(f"{count} records did not arrive")
        count -= len(records)
    seconds = time.monotonic() - begin
    consumer.close()
    return seconds


def main(role: str, address: str, topic: str, count: str, *pairs: str) -> None:
    configs = {"bootstrap.servers": address} | dict(pair.split("=", 1) for pair in pairs)
    work = {"produce": produce, "consume": consume}[role]
    print(int(count) / work(configs, topic, int(count)))


if __name__ == "__main__":
    main(*sys.argv[1:])
