"""A consumer that retries a record for ever if it is not JSON: stuck_consumer.py SERVERS."""

import contextlib
import json
import sys
import time

from confluent_kafka import Consumer, KafkaException, TopicPartition

consumer = Consumer(
    {
        "bootstrap.servers": sys.argv[1],
        "group.id": "billing",
        "client.id": "billing-1",
        "auto.offset.reset": "earliest",
        "enable.auto.offset.store": False,
        "auto.commit.interval.ms": 200,
        "heartbeat.interval.ms": 300,
    }
)
consumer.subscribe(["orders"])
while True:
    record = consumer.poll(1)
    if record is None or record.error():
        continue
    with contextlib.suppress(KafkaException):  # the partition was lost meanwhile
        try:
            json.loads(record.value())
            consumer.store_offsets(record)
        except ValueError:
            consumer.seek(TopicPartition("orders", record.partition(), record.offset()))
            time.sleep(0.2)
