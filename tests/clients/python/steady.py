"""The application of ../steady_clients.py for the Python clients: steady.py CLIENT SERVERS NAME."""

import asyncio
import functools
import logging
import os
import sys
import threading

CLIENT, SERVERS, NAME = sys.argv[1:]
CONSUMER = {
    "bootstrap_servers": SERVERS,
    "group_id": NAME,
    "auto_offset_reset": "earliest",
    "auto_commit_interval_ms": 500,
    "heartbeat_interval_ms": 200,
}


def report(*words):
    os.write(1, (" ".join(" ".join(map(str, words)).split()) + "\n").encode())


def describe(error):
    return f"{type(error).__name__}: {error}"


def parse(line):
    partition, value = line.split()
    return int(partition), value


def confluent():
    import confluent_kafka

    def settings(role):
        authority = os.environ.get("STEADY_CA")
        return {
            **({"security.protocol": "ssl", "ssl.ca.location": authority} if authority else {}),
            "bootstrap.servers": SERVERS,
            "reconnect.backoff.max.ms": 1000,
            "error_cb": lambda error: report("error", role, error.name(), error.str()),
        }

    def on_delivery(error, record):
        if error:
            report("failed", record.value().decode(), error.name(), error.str())
        else:
            report("acked", record.value().decode())

    def on_commit(error, partitions):
        for one in filter(None, [error, *(partition.error for partition in partitions)]):
            report("error commit", one.name(), one.str())

    def consume():
        own = {key.replace("_", "."): value for key, value in CONSUMER.items()}
        if protocol := os.environ.get("STEADY_PROTOCOL"):
            own["group.protocol"] = protocol
            del own["heartbeat.interval.ms"]
        consumer = confluent_kafka.Consumer(settings("consumer") | own | {"on_commit": on_commit})
        consumer.subscribe([NAME])
        while True:
            record = consumer.poll(1)
            if record is None:
                continue
            if error := record.error():
                report("error poll", error.name(), error.str())
            else:
                report("received", record.value().decode(), record.offset())

    def serve_callbacks():
        while True:
            producer.poll(1)

    report("version", confluent_kafka.__version__)
    # With more, 2.1 can fail fatally and 2.6 can repeat records in a failover, on Kafka too.
    in_flight = 1 if confluent_kafka.libversion()[1] < 0x02070000 else 5
    idempotence = {"enable.idempotence": True, "max.in.flight": in_flight}
    producer = confluent_kafka.Producer(settings("producer") | idempotence)
    for work in (consume, serve_callbacks):
        threading.Thread(target=work, daemon=True).start()
    for partition, value in map(parse, sys.stdin):
        try:
            producer.produce(NAME, value, partition=partition, on_delivery=on_delivery)
        except confluent_kafka.KafkaException as error:
            report("failed", value, describe(error))


def kafka_python():
    import kafka

    def consume():
        consumer = kafka.KafkaConsumer(NAME, reconnect_backoff_max_ms=1000, **CONSUMER)
        while True:
            try:
                for record in consumer:
                    report("received", record.value.decode(), record.offset)
            except kafka.errors.KafkaError as error:
                report("error poll", describe(error))

    report("version", kafka.__version__)
    producer = kafka.KafkaProducer(
        bootstrap_servers=SERVERS, enable_idempotence=True, reconnect_backoff_max_ms=1000
    )
    threading.Thread(target=consume, daemon=True).start()
    for partition, value in map(parse, sys.stdin):
        try:
            sent = producer.send(NAME, value.encode(), partition=partition)
            sent.add_callback(lambda _, value=value: report("acked", value))
            sent.add_errback(lambda error, value=value: report("failed", value, describe(error)))
        except kafka.errors.KafkaError as error:
            report("failed", value, describe(error))


async def aio():
    import aiokafka

    async def consume():
        async with aiokafka.AIOKafkaConsumer(NAME, **CONSUMER) as consumer:
            while True:
                try:
                    async for record in consumer:
                        report("received", record.value.decode(), record.offset)
                except aiokafka.errors.KafkaError as error:
                    report("error poll", describe(error))

    def on_delivery(value, sent):
        if sent.exception():
            report("failed", value, describe(sent.exception()))
        else:
            report("acked", value)

    async def produce():
        settings = {"bootstrap_servers": SERVERS, "enable_idempotence": True}
        async with aiokafka.AIOKafkaProducer(**settings) as producer:
            while line := await asyncio.to_thread(sys.stdin.readline):
                partition, value = parse(line)
                try:
                    sent = await producer.send(NAME, value.encode(), partition=partition)
                    sent.add_done_callback(functools.partial(on_delivery, value))
                except aiokafka.errors.KafkaError as error:
                    report("failed", value, describe(error))

    report("version", aiokafka.__version__)
    await asyncio.gather(consume(), produce())


def end_on_exception(crash):
    sys.excepthook(crash.exc_type, crash.exc_value, crash.exc_traceback)
    os._exit(1)


logging.basicConfig(level=logging.WARNING)
threading.excepthook = end_on_exception
if CLIENT == "aiokafka":
    asyncio.run(aio())
else:
    {"confluent": confluent, "kafka-python": kafka_python}[CLIENT]()
