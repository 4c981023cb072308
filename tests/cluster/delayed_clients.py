"""Stock clients on a topic with delayed delivery; runs in the clients' environment.

delayed_clients.py BOOTSTRAP TOPIC prints as JSON the due time of each value that must arrive, and
the values and arrival times that each consumer saw. The consumers run while the producers do.
"""

import concurrent.futures
import json
import random
import sys
import time

import confluent_kafka
import kafka

END = b"end"


def now_ms():
    return time.time_ns() // 1000000


def records(name, delayed_share, all_wait=False):
    """(value, headers, due time). A fixed time may have passed when its record arrives."""
    generator = random.Random(name)
    for number in range(100):
        delay_ms, headers = generator.randrange(1, 800), []
        due_ms = now_ms() + delay_ms
        if generator.random() >= delayed_share:
            due_ms = 0
        elif all_wait or number % 2:
            headers = [("ottla-delay-ms", b"%d" % delay_ms)]
        else:
            headers = [("ottla-deliver-at", b"%d" % due_ms)]
        yield f"{name}-{number}", headers, due_ms


def write_confluent(bootstrap, topic, codec, sent):
    settings = {"bootstrap.servers": bootstrap, "batch.num.messages": 7, "compression.type": codec}
    producer = confluent_kafka.Producer({**settings, "transactional.id": codec})
    producer.init_transactions(60)
    for turn, (commits, delayed_share) in enumerate([(False, 1), (True, 1), (True, 0.5)]):
        producer.begin_transaction()
        for value, headers, due_ms in records(f"{codec}-{turn}", delayed_share, not commits):
            producer.produce(topic, value=value, headers=headers)
            if commits:
                sent[value] = due_ms
        assert producer.flush(60) == 0
        (producer.commit_transaction if commits else producer.abort_transaction)(60)


def write_kafka_python(bootstrap, topic, sent):
    producer = kafka.KafkaProducer(
        bootstrap_servers=bootstrap, compression_type="gzip", batch_size=400
    )
    futures = []
    for value, headers, sent[value] in records("kafka-python", 0.8):  # noqa: B020
        futures.append(producer.send(topic, value.encode(), headers=headers))
    for future in futures:
        future.get(60)
    producer.send(topic, END, headers=[("ottla-delay-ms", b"1000")]).get(60)
    producer.close()


def read_confluent(bootstrap, topic, isolation):
    consumer = confluent_kafka.Consumer(
        {"bootstrap.servers": bootstrap, "group.id": "g", "isolation.level": isolation}
    )
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    received = []
    while (one := consumer.poll(60)).value() != END:
        assert not one.error(), one.error()
        received.append((one.value().decode(), now_ms()))
    consumer.close()
    return received


def read_kafka_python(bootstrap, topic):
    consumer = kafka.KafkaConsumer(bootstrap_servers=bootstrap, consumer_timeout_ms=60000)
    consumer.assign([kafka.TopicPartition(topic, 0)])
    consumer.seek(kafka.TopicPartition(topic, 0), 0)
    received = []
    while (one := next(consumer)).value != END:
        received.append((one.value.decode(), now_ms()))
    consumer.close()
    return received


def main(bootstrap, topic):
    sent = {}
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        readers = {
            level: pool.submit(read_confluent, bootstrap, topic, level)
            for level in ("read_committed", "read_uncommitted")
        }
        readers["kafka-python"] = pool.submit(read_kafka_python, bootstrap, topic)
        codecs = ("none", "gzip", "snappy", "lz4", "zstd")
        list(pool.map(lambda codec: write_confluent(bootstrap, topic, codec, sent), codecs))
        write_kafka_python(bootstrap, topic, sent)
        received = {name: reader.result() for name, reader in readers.items()}
    print(json.dumps({"sent": sent, "received": received}))


if __name__ == "__main__":
    main(*sys.argv[1:])
