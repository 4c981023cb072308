"""The probe of ../test_seek.py for the Python clients: members.py MODE SERVERS."""

import asyncio
import os
import sys
import threading
import time

import aiokafka
import kafka
from confluent_kafka import Consumer

MODE, SERVERS = sys.argv[1:]
WORK_S = 0.05
SETTINGS = {
    "bootstrap_servers": SERVERS,
    "group_id": "g",
    "auto_offset_reset": "earliest",
    "auto_commit_interval_ms": 100,
}
if MODE != "consumer":
    SETTINGS |= {"heartbeat_interval_ms": 300, "session_timeout_ms": 15000}


def report(member, partition, offset):
    os.write(1, f"{member} {partition} {offset}\n".encode())


def confluent(member):
    own = {
        "eager": {},
        "cooperative": {"partition.assignment.strategy": "cooperative-sticky"},
        "consumer": {"group.protocol": "consumer"},
        "static": {"group.instance.id": f"member-{member}"},
    }[MODE]
    consumer = Consumer({key.replace("_", "."): value for key, value in SETTINGS.items()} | own)
    consumer.subscribe(["t"])
    while True:
        record = consumer.poll(1)
        if record is not None and record.error() is None:
            report(member, record.partition(), record.offset())
            time.sleep(WORK_S)


def kafka_python(member):
    for record in kafka.KafkaConsumer("t", max_poll_records=1, **SETTINGS):
        report(member, record.partition, record.offset)
        time.sleep(WORK_S)


async def aio(member):
    async with aiokafka.AIOKafkaConsumer("t", **SETTINGS) as consumer:
        async for record in consumer:
            report(member, record.partition, record.offset)
            await asyncio.sleep(WORK_S)


run = {"kafka-python": kafka_python, "aiokafka": lambda member: asyncio.run(aio(member))}
for number in (1, 2):
    threading.Thread(target=run.get(MODE, confluent), args=(number,), daemon=True).start()
run.get(MODE, confluent)(0)
