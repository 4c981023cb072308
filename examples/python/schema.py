"""Registers an Avro schema, writes a payment with it, and decodes the topic's first record."""

from pathlib import Path

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext


def check(error: KafkaError | None, _: Message) -> None:
    if error is not None:
        raise KafkaException(error)


registry = SchemaRegistryClient({"url": "http://localhost:9404/registry"})
context = SerializationContext("payments", MessageField.VALUE)

# The serializer registers the schema as "payments-value", and puts its id before the data.
serialize = AvroSerializer(registry, Path("../payment.avsc").read_text())
value = serialize({"customer": "alice", "cents": 450}, context)
producer = Producer({"bootstrap.servers": "localhost:9092", "enable.idempotence": True})
producer.produce("payments", value, on_delivery=check)
producer.flush()

consumer = Consumer({"bootstrap.servers": "localhost:9092", "group.id": "accounts"})
consumer.assign([TopicPartition("payments", 0, OFFSET_BEGINNING)])
(record,) = consumer.consume(1)
consumer.close()
check(record.error(), record)

# The deserializer fetches the writer's schema by that id.
payment = AvroDeserializer(registry)(record.value(), context)
assert isinstance(payment, dict)
print(f"{payment['customer']} paid {payment['cents']} cents")
