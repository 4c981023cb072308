"""Writes the number of each transaction to six partitions: steady_transactions.py SERVERS NAME.

It prints `committed N`, `aborted N` or, as its last line, `fatal TEXT`.
"""

import itertools
import os
import sys
import time

from confluent_kafka import KafkaException, Producer

SERVERS, NAME = sys.argv[1:]


def retried(call):
    while True:
        try:
            return call(60)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def transact(producer, number):
    producer.begin_transaction()
    try:
        for partition in range(6):
            producer.produce(NAME, str(number), partition=partition)
            time.sleep(0.05)
        retried(producer.commit_transaction)
    except KafkaException as error:
        if error.args[0].fatal():
            raise
        retried(producer.abort_transaction)
        return "aborted"
    return "committed"


def main():
    tls = {"security.protocol": "ssl", "ssl.ca.location": os.environ["STEADY_CA"]}
    own = {"bootstrap.servers": SERVERS, "transactional.id": NAME, "reconnect.backoff.max.ms": 1000}
    producer = Producer(tls | own)
    try:
        retried(producer.init_transactions)
        for number in itertools.count():
            print(transact(producer, number), number, flush=True)
    except KafkaException as error:
        print("fatal", error, flush=True)


main()
