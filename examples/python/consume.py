"""Reads orders as a member of the group "kitchen", until Ctrl-C."""

import signal
import threading

from confluent_kafka import Consumer, KafkaException

consumer = Consumer(
    {
        "bootstrap.servers": "localhost:9092",
        "group.id": "kitchen",
        "auto.offset.reset": "earliest",  # A new group starts at the first record.
        "enable.auto.offset.store": False,
    }
)
consumer.subscribe(["orders"])
stop = threading.Event()
signal.signal(signal.SIGINT, lambda *_: stop.set())
try:
    while not stop.is_set():
        record = consumer.poll(1)
        if record is None:
            continue
        if record.error():
            raise KafkaException(record.error())
        customer, item = record.key() or b"", record.value() or b""
        print(f"{customer.decode()} ordered {item.decode()}")
        # Only stored offsets are committed, so a crash before this line repeats the record.
        consumer.store_offsets(record)
finally:
    consumer.close()  # This commits, and hands the partitions to the other members.
