"""Produces one record to each partition with librdkafka and reads them back.

    stock_round_trip.py TOPIC PARTITIONS BOOTSTRAP...

Runs in the clients' virtual environment. Each bootstrap address gets clients of its own, so every
request goes through the listener that the address belongs to.
"""

import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

TIMEOUT_S = 40


def round_trip(topic, partitions, bootstrap):
    common = {"bootstrap.servers": bootstrap, "log_level": 3}
    errors = []
    producer = Producer({**common, "message.timeout.ms": TIMEOUT_S * 1000})
    for partition in range(partitions):
        producer.produce(
            topic, bootstrap, partition=partition, on_delivery=lambda error, _: errors.append(error)
        )
    producer.flush()
    assert errors == [None] * partitions, f"Produce through {bootstrap}: {errors}"

    consumer = Consumer(
        {**common, "group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 20}
    )
    consumer.assign([TopicPartition(topic, p, OFFSET_BEGINNING) for p in range(partitions)])
    missing = set(range(partitions))
    deadline = time.monotonic() + TIMEOUT_S
    while missing and time.monotonic() < deadline:
        message = consumer.poll(0.5)
        if message is not None and message.value() == bootstrap.encode():
            missing.discard(message.partition())
    consumer.close()
    assert not missing, f"Fetch through {bootstrap}: nothing from partitions {missing}"


if __name__ == "__main__":
    for address in sys.argv[3:]:
        round_trip(sys.argv[1], int(sys.argv[2]), address)
