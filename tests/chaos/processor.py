"""A read-process-write loop with confluent-kafka, which speaks the protocol of KIP-98 and KIP-447.

tests/clients/go/processor is the same loop with franz-go and KIP-890. pipeline_history.py describes
the records and the history. Any error replaces both clients: InitProducerId then ends the open
transaction, and the consumer resumes from the committed offsets. SIGKILL ends the process.

usage: processor.py BOOTSTRAP NAME TRANSACTIONAL_ID HISTORY
"""

import itertools
import os
import random
import sys
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from pipeline_history import GROUP, INPUT, OUTPUT, PARTITIONS, STATE, poison_update, state_update
from transactional_offsets import send_offsets
from worker import OFFSET_FETCH_FAILED, PATIENCE, History

MAX_BATCH, ABORT_RATE, TIMEOUT_S = 200, 0.15, 10
# Without KIP-890, a delayed copy of a retried EndTxn can end the next transaction, on Kafka too.
# A new epoch after a slow EndTxn rules that out.
SLOW_END_S = 2


class Restart(Exception):
    """Both clients must be replaced."""


class Processor:
    def __init__(self, bootstrap, transactional_id, names, history):
        self.names, self.history, self.batch = names, history, []
        common = {**PATIENCE, "bootstrap.servers": bootstrap}
        transactional = {"transactional.id": transactional_id, "transaction.timeout.ms": 8000}
        self.producer = Producer({**common, **transactional, "request.timeout.ms": 3000})
        member = {"group.id": GROUP, "session.timeout.ms": 6000, "heartbeat.interval.ms": 500}
        reading = {"enable.auto.commit": False, "auto.offset.reset": "earliest"}
        self.consumer = Consumer({**common, **member, **reading, "fetch.wait.max.ms": 100})

    def poll(self):
        self.batch, end = [], time.monotonic() + 0.05
        while len(self.batch) < MAX_BATCH and time.monotonic() < end:
            message = self.consumer.poll(0.02)
            if message is not None and not message.error():
                self.batch.append((message.partition(), message.offset()))
            elif message is not None and message.error().str().startswith(OFFSET_FETCH_FAILED):
                raise Restart(message.error())

    def transact(self, group, commit):
        name, producer = next(self.names), self.producer
        producer.begin_transaction()
        for partition, offset in self.batch:
            producer.produce(OUTPUT, f"{name}/{partition}/{offset}", partition=offset % PARTITIONS)
            key, value = (state_update if commit else poison_update)(partition, offset)
            producer.produce(STATE, value, key, partition)
        ends = {partition: offset + 1 for partition, offset in self.batch}
        offsets = [TopicPartition(INPUT, *one) for one in ends.items()]
        send_offsets(producer, offsets, group, TIMEOUT_S)
        if producer.flush(TIMEOUT_S) > 0:
            raise Restart("records are not acknowledged")
        started = time.monotonic()
        if commit:
            self.history.add("committing", name, len(self.batch))
            producer.commit_transaction(TIMEOUT_S)
            self.history.add("committed", name)
        else:
            producer.abort_transaction(TIMEOUT_S)
            self.history.add("aborted", name)
        if time.monotonic() - started > SLOW_END_S:
            raise Restart("EndTxn was slow")

    def run(self):
        self.producer.init_transactions(TIMEOUT_S)
        self.consumer.subscribe([INPUT], on_revoke=lambda *_: self.batch.clear())
        while True:
            self.poll()
            group = self.consumer.consumer_group_metadata()
            if self.batch and random.random() < ABORT_RATE:
                self.transact(group, commit=False)
            if self.batch:
                self.transact(group, commit=True)


def main(bootstrap, name, transactional_id, path):
    history, names = History(path), (f"{name}.{number}" for number in itertools.count())
    while True:
        processor = Processor(bootstrap, transactional_id, names, history)
        try:
            processor.run()
        except (KafkaException, Restart) as error:
            history.note("restart", error)
        processor.producer.purge()
        processor.consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
