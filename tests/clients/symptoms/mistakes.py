"""Makes mistakes with librdkafka until it is interrupted, and prints the errors.

Each argument is an action, a topic and settings, separated by "|".
"""

import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition


def report(error, *_):
    sys.stderr.write(f"{error}\n")


def produce(topic, settings, value="tea"):
    producer = Producer(settings)
    producer.produce(topic, value, on_delivery=report)
    producer.flush()


def produce_large(topic, settings):
    produce(topic, settings, "x" * 2_000_000)


def fence(topic, settings):
    first, second = Producer(settings), Producer(settings)
    first.init_transactions()
    first.begin_transaction()
    first.produce(topic, "tea")
    first.flush()
    second.init_transactions()
    first.commit_transaction()


def stall(topic, settings):
    consumer = Consumer(settings)
    consumer.subscribe([topic])
    consumer.poll()
    time.sleep(3600)


def seek(topic, settings):
    consumer = Consumer(settings)
    consumer.assign([TopicPartition(topic, 0, 40)])
    consumer.poll()


def abandon(topic, settings):
    """Long group ids fill the broker's share soon."""
    for number in range(1000):
        consumer = Consumer(settings | {"group.id": f"{number:020000}"})
        consumer.commit(offsets=[TopicPartition(topic, 0, 0)], asynchronous=False)
        consumer.close()


def attempt(action, topic, *settings):
    try:
        globals()[action](topic, dict(one.split("=", 1) for one in settings))
    except KafkaException as error:
        report(error)


for argument in sys.argv[1:]:
    threading.Thread(target=attempt, args=argument.split("|")).start()
