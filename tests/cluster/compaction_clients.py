"""Stock clients on a topic before and after its compaction; runs in the clients' environment.

compaction_clients.py BOOTSTRAP TOPIC write      all codecs, headers, timestamps, transactions
compaction_clients.py BOOTSTRAP TOPIC read       prints what each client reads, as JSON
"""

import json
import random
import sys
import time

import confluent_kafka
import kafka

KEYS = 50


def write_records(producer, topic, generator, count):
    now_ms = int(time.time() * 1000)
    for _ in range(count):
        producer.produce(
            topic,
            key=f"key-{generator.randrange(KEYS)}",
            value=None if generator.random() < 0.1 else f"value-{generator.random()}" * 5,
            headers=[("n", str(generator.random()))] * generator.randrange(3),
            timestamp=now_ms - generator.randrange(100000),
        )


def write(bootstrap, topic):
    generator = random.Random(1)
    settings = {"bootstrap.servers": bootstrap, "batch.num.messages": 40, "linger.ms": 100}
    for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
        producer = confluent_kafka.Producer(
            {**settings, "compression.type": codec, "transactional.id": codec}
        )
        producer.init_transactions(30)
        for commits in (True, False, True, False):
            producer.begin_transaction()
            write_records(producer, topic, generator, 400)
            producer.produce(topic, key=f"{codec}-{commits}", value="once")
            assert producer.flush(30) == 0
            (producer.commit_transaction if commits else producer.abort_transaction)(30)


def text(data):
    return None if data is None else data.decode()


def read_confluent(bootstrap, topic):
    consumer = confluent_kafka.Consumer(
        {"bootstrap.servers": bootstrap, "group.id": "g", "enable.partition.eof": True}
    )
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    records = []
    while not (one := consumer.poll(30)).error():
        headers = [[name, text(value)] for name, value in one.headers() or []]
        key, value = text(one.key()), text(one.value())
        records.append([one.offset(), one.timestamp()[1], key, value, headers])
    assert one.error().code() == confluent_kafka.KafkaError._PARTITION_EOF, one.error()
    consumer.close()
    return records


def read_kafka_python(bootstrap, topic):
    consumer = kafka.KafkaConsumer(bootstrap_servers=bootstrap, isolation_level="read_committed")
    partition = kafka.TopicPartition(topic, 0)
    consumer.assign([partition])
    consumer.seek(partition, 0)
    end, deadline, records = consumer.end_offsets([partition])[partition], time.time() + 30, []
    while consumer.position(partition) < end:
        assert time.time() < deadline, f"stuck at {consumer.position(partition)} of {end}"
        for one in consumer.poll(200).get(partition, []):
            headers = [[name, text(value)] for name, value in one.headers]
            records.append([one.offset, one.timestamp, text(one.key), text(one.value), headers])
    consumer.close()
    return records


if __name__ == "__main__":
    if sys.argv[3] == "write":
        write(*sys.argv[1:3])
    else:
        print(json.dumps([read(*sys.argv[1:3]) for read in (read_confluent, read_kafka_python)]))
