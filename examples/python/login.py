"""Logs in with SCRAM as the user "shop", and writes an order."""

import os

from confluent_kafka import KafkaError, KafkaException, Message, Producer


def report(error: KafkaError | None, record: Message) -> None:
    if error is not None:
        raise KafkaException(error)
    print(f"Logged in and stored an order at offset {record.offset()}")


settings = {
    "bootstrap.servers": "localhost:9092",
    "security.protocol": "SASL_PLAINTEXT",  # With TLS, use SASL_SSL and ssl.ca.location.
    "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.username": "shop",
    "sasl.password": os.environ["SHOP_PASSWORD"],
}
with Producer(settings) as producer:
    # The client logs a rejected login and tries again. This call gives up after 15 seconds.
    producer.list_topics(timeout=15)
    producer.produce("orders", "tea", on_delivery=report)
    producer.flush()
