"""The load of a rolling upgrade: librdkafka's idempotent producer and a consumer.

Runs until its standard input ends, then prints one JSON object: for each partition the number of
records sent, and the [offset, value] of those acknowledged and of those consumed; and the errors.
A partition's values are 0, 1, 2 and so on.

usage: load.py BOOTSTRAP TOPIC PARTITIONS
"""
import json
import select
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition

DRAIN_S = 60


def main(bootstrap, topic, partitions):
    common = {"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 500}
    producer = Producer({**common, "enable.idempotence": True, "compression.type": "lz4"})
    consumer = Consumer({**common, "group.id": "load", "enable.auto.commit": False,
                         "auto.offset.reset": "error", "check.crcs": True})
    consumer.assign([TopicPartition(topic, partition, 0) for partition in range(partitions)])
    acknowledged, consumed = ([[] for _ in range(partitions)] for _ in range(2))
    sent, errors = 0, []

    def note(into, error, message):
        if error:
            errors.append(str(error))
        else:
            into[message.partition()].append([message.offset(), int(message.value())])

    def consume(timeout_s):
        for message in consumer.consume(1000, timeout_s):
            note(consumed, message.error(), message)

    while not select.select([sys.stdin], [], [], 0.01)[0]:
        for partition in range(partitions):
            producer.produce(topic, b"%200d" % sent, partition=partition,
                             on_delivery=lambda error, message: note(acknowledged, error, message))
        sent += 1
        producer.poll(0)
        consume(0)
    producer.flush(DRAIN_S)
    end = time.monotonic() + DRAIN_S
    while min(map(len, consumed)) < sent and time.monotonic() < end:
        consume(0.1)
    consumer.close()
    # librdkafka reports no offset for a batch whose success it infers from a later response.
    acknowledged = [[[value if offset is None else offset, value] for offset, value in acks]
                    for acks in acknowledged]
    json.dump({"sent": sent, "acknowledged": acknowledged, "consumed": consumed, "errors": errors},
              sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
