"""pykafka through the client scenarios. By default it speaks Kafka 0.9, with magic 0."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "python"))

import scenario
from pykafka import KafkaClient
from pykafka.common import CompressionType
from scenario import BIG, matrix_values, until

READING = {"fetch_message_max_bytes": 2 * BIG, "consumer_timeout_ms": 30000}
CLIENTS = []  # a topic has only a weak reference to its client


def topic_of(tag):
    """Auto-created with 4 partitions."""
    CLIENTS.append(KafkaClient(hosts=sys.argv[1]))
    return CLIENTS[-1].topics[tag.encode()]


def send(tag, values, codec="none", partition=0):
    producer = topic_of(tag).get_producer(
        partitioner=lambda partitions, _: next(one for one in partitions if one.id == partition),
        compression=getattr(CompressionType, codec.upper()),
        required_acks=-1,
        linger_ms=50,
        max_request_size=2 * BIG,
        delivery_reports=True,
    )
    for value in values:
        producer.produce(value)
    for _ in values:
        assert producer.get_delivery_report(timeout=30)[1] is None
    producer.stop()


def round_trip(tag, values, codec="none"):
    send(tag, values, codec)
    consumer = topic_of(tag).get_simple_consumer(**READING)
    got = [consumer.consume() for _ in values]
    assert [(one.offset, one.value) for one in got] == list(enumerate(values))
    assert topic_of(tag).latest_available_offsets()[0].offset == [len(values)]


def member(tag):
    return topic_of(tag).get_balanced_consumer(
        tag.encode(), managed=True, heartbeat_interval_ms=300, **READING
    )


def take(tag, count):
    consumer = member(tag)
    got = [consumer.consume().value for _ in range(count)]
    consumer.commit_offsets()
    consumer.stop()
    return got


def scenario_produce_consume(tag):
    round_trip(tag, matrix_values("v", 300))


def scenario_compression(tag, codec):
    round_trip(tag, matrix_values(codec, 200), codec)


def scenario_sizes(tag):
    round_trip(tag, [b"x", bytes(BIG), b"z"])


def scenario_nulls(tag):
    round_trip(tag, [b"v", None, b"w"])


def scenario_rebalance(tag):
    first = member(tag)
    until(lambda: len(first.partitions or ()) == 4, "the first owns all")
    second = member(tag)
    until(lambda: len(first.partitions or ()) == len(second.partitions or ()) == 2, "two halves")
    for partition in range(4):
        send(tag, [b"%d" % partition], partition=partition)
    got = [one.consume().value for one in (first, first, second, second)]
    assert sorted(got) == [b"0", b"1", b"2", b"3"]
    second.stop()
    until(lambda: len(first.partitions or ()) == 4, "the first owns all again")
    first.stop()


def scenario_committed_write(tag):
    send(tag, matrix_values("v", 20))
    assert take(tag, 7) == matrix_values("v", 7)


def scenario_committed_read(tag):
    assert take(tag, 13) == matrix_values("v", 20)[7:]


if __name__ == "__main__":
    sys.exit(scenario.main(globals()))
