"""The stock clients of test_mirror_kafka.py: `produce|consume BOOTSTRAP NAME`.

Each runs until its stdin has a line or ends, and prints the values that it committed or consumed.
"""

import itertools
import random
import select
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

TOPIC, PARTITIONS, TIMEOUT_S = "orders", 6, 120


def must_stop(wait_s):
    return bool(select.select([sys.stdin], [], [], wait_s)[0])


def end_transaction(producer, commits):
    """Returns whether the transaction is committed."""
    try:
        (producer.commit_transaction if commits else producer.abort_transaction)(TIMEOUT_S)
    except KafkaException as error:
        if not error.args[0].txn_requires_abort():
            raise
        producer.abort_transaction(TIMEOUT_S)
        return False
    return commits


def produce(settings, name):
    """The name is also the codec. The last transaction stays open."""
    chance = random.Random(name)
    own = {"transactional.id": name, "compression.type": name, "transaction.timeout.ms": 900000}
    producer = Producer(settings | own)
    producer.init_transactions(TIMEOUT_S)
    for number in itertools.count():
        producer.begin_transaction()
        values = [f"{name}-{number}-{i}" for i in range(chance.randint(1, 40))]
        for value in values:
            producer.produce(TOPIC, value, bytes(200), chance.randrange(PARTITIONS))
        producer.flush(TIMEOUT_S)
        if must_stop(0.02):
            return
        if end_transaction(producer, chance.random() < 0.7):
            print("\n".join(values), flush=True)


def consume(settings, group):
    """With fixed partitions no rebalance repeats records while Kafka's nodes are killed."""
    own = {"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer(settings | own)
    partitions = [TopicPartition(TOPIC, index) for index in range(PARTITIONS)]
    consumer.assign(partitions)
    while not must_stop(0):
        polled = consumer.consume(500, 0.3)
        sys.stderr.writelines(f"{record.error()}\n" for record in polled if record.error())
        records = [record for record in polled if not record.error()]
        if records:
            print("\n".join(record.value().decode() for record in records), flush=True)
            consumer.commit()
    results = consumer.commit(offsets=consumer.position(partitions), asynchronous=False)
    assert not any(result.error for result in results), results
    consumer.close()


if __name__ == "__main__":
    role, bootstrap, client_name = sys.argv[1:]
    common = {"bootstrap.servers": bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 500}
    {"produce": produce, "consume": consume}[role](common, client_name)
