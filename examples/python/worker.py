"""Takes orders from a queue as a member of the share group "cooks", until Ctrl-C."""

import signal
import threading

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer

config = {
    "bootstrap.servers": "localhost:9092",
    "group.id": "cooks",
    "share.acknowledgement.mode": "explicit",
    "log_level": 3,  # Errors only. librdkafka warns that its share consumer is a preview.
}
stop = threading.Event()
signal.signal(signal.SIGINT, lambda *_: stop.set())
with ShareConsumer(config) as consumer:
    consumer.subscribe(["orders"])
    while not stop.is_set():
        for record in consumer.poll(1):
            if record.error():
                raise KafkaException(record.error())
            customer, item = record.key() or b"", record.value() or b""
            print(f"Served {item.decode()} to {customer.decode()}")
            # The next poll sends this. Until then, no worker gets this customer's next order.
            consumer.acknowledge(record, AcknowledgeType.ACCEPT)
