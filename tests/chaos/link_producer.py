"""A librdkafka producer in a process of its own, for link_load.py.

usage: link_producer.py JSON

It writes numbered records to the partitions in turn, until it has sent `count` or its standard
input ends, and then waits for their delivery. It prints a line for each delivery:
NUMBER DUE DONE [ERROR], with the seconds of the monotonic clock.
"""

import functools
import json
import os
import select
import sys
import time

from confluent_kafka import Producer


def report(number, due, error, _):
    print(number, due, time.monotonic(), error.name() if error else "", flush=True)


def produce(name, topic, partitions, size, count, rate, properties):
    """Without a rate, each record is due when the client's queue has room for it."""
    producer, padding = Producer(properties), os.urandom(size)
    producer.list_topics(topic, timeout=60)
    start, number = time.monotonic(), 0
    while number != count and not select.select([sys.stdin], [], [], 0)[0]:
        now = time.monotonic()
        due = start + number / rate if rate else now
        if due > now:
            producer.poll(due - now + 0.001)
            continue
        label = f"{name}/{number};".encode()
        done = functools.partial(report, number, due)
        try:
            value = label + padding[len(label) :]
            producer.produce(topic, value, partition=number % partitions, on_delivery=done)
            number += 1
        except BufferError:
            producer.poll(0.1)
    while len(producer) > 0:
        producer.poll(0.1)


if __name__ == "__main__":
    produce(**json.loads(sys.argv[1]))
