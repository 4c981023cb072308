"""Writes three orders, and prints where the broker has stored each."""

from confluent_kafka import KafkaError, KafkaException, Message, Producer


def report(error: KafkaError | None, record: Message) -> None:
    if error is not None:
        raise KafkaException(error)
    print(f"Stored in partition {record.partition()} at offset {record.offset()}")


producer = Producer(
    {
        "bootstrap.servers": "localhost:9092",
        "enable.idempotence": True,  # A retry writes no duplicate.
        "partitioner": "murmur2_random",  # A key gets the same partition as in the Java client.
    }
)
for customer, item in [("alice", "tea"), ("carol", "coffee"), ("alice", "cake")]:
    producer.produce("orders", key=customer, value=item, on_delivery=report)
producer.flush()  # produce() only queues a record. This waits for the results.
