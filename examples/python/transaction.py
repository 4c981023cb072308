"""Writes exactly one invoice for each order, until Ctrl-C.

An error ends the program. Its next start aborts the open transaction and repeats that work.
"""

import signal
import threading

from confluent_kafka import Consumer, KafkaException, Producer

# Each running copy needs its own transactional id, and keeps it across restarts.
producer = Producer({"bootstrap.servers": "localhost:9092", "transactional.id": "billing-1"})
producer.init_transactions()
consumer = Consumer(
    {
        "bootstrap.servers": "localhost:9092",
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,  # The transaction commits the offsets.
        "isolation.level": "read_committed",
    }
)
consumer.subscribe(["orders"])
stop = threading.Event()
signal.signal(signal.SIGINT, lambda *_: stop.set())
try:
    while not stop.is_set():
        order = consumer.poll(1)
        if order is None:
            continue
        if order.error():
            raise KafkaException(order.error())
        item = (order.value() or b"").decode()
        producer.begin_transaction()
        producer.produce("invoices", key=order.key(), value=f"invoice for {item}")
        offsets = consumer.position(consumer.assignment())
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        producer.commit_transaction()
        print(f"Billed {item}")
finally:
    consumer.close()
