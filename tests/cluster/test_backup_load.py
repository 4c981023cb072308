#!/usr/bin/env python3
"""Three nodes take backups under librdkafka's transactions and kills, lose every disk, and are
restored onto one node and onto three."""

import os
import random
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import toolchains
from client import until, wait_log
from test_backup import restores, single
from tiering import Log, directory, new_cluster, ottla

OUTPUTS = [("tiered", 0), ("tiered", 1), ("plain", 0), ("plain", 1)]
WORKERS = 3


def position(cluster, worker):
    from confluent_kafka import Consumer, TopicPartition

    consumer = Consumer(
        {"bootstrap.servers": cluster.bootstrap, "group.id": f"w{worker}", "log_level": 0}
    )
    try:
        return max(
            consumer.committed([TopicPartition("plain", 0)], 90)[0].offset, 0
        ), consumer.consumer_group_metadata()
    finally:
        consumer.close()


def work(cluster, worker, is_done):
    """Transaction N writes N to every output, and commits N + 1 as the group's offset."""
    from confluent_kafka import KafkaException, Producer, TopicPartition
    from transactional_offsets import send_offsets

    draw, number = random.Random(worker), 0
    while not is_done(number):
        producer = Producer(
            {
                "bootstrap.servers": cluster.bootstrap,
                "transactional.id": f"w{worker}",
                "log_level": 0,
            }
        )
        try:
            producer.init_transactions(90)
            number, group = position(cluster, worker)
            while not is_done(number):
                producer.begin_transaction()
                for topic, partition in OUTPUTS:
                    producer.produce(topic, b"%d %d" % (worker, number), partition=partition)
                send_offsets(producer, [TopicPartition("plain", 0, number + 1)], group, 20)
                producer.flush(90)
                commits = draw.random() < 0.8
                (producer.commit_transaction if commits else producer.abort_transaction)(90)
                number += commits
        except KafkaException as error:
            print(f"worker {worker} starts again: {error}")


def check(cluster):
    """Returns the number of each worker's transactions."""
    until("the restore", lambda: not restores(cluster))
    counts = [position(cluster, worker)[0] for worker in range(WORKERS)]
    for output in OUTPUTS:
        values = [
            tuple(map(int, value.split())) for _, value in Log(cluster, *output).read(0, True)
        ]
        for worker, count in enumerate(counts):
            assert [number for who, number in values if who == worker] == list(range(count)), (
                output,
                worker,
            )
    return counts


def take_backups(cluster):
    draw, stop = random.Random(OPTIONS.seed), threading.Event()  # noqa: F821
    Log.create(cluster, "tiered", partitions=2, internal_segment_bytes=20000)
    cluster.create_topic("plain", 2, min_insync_replicas=2)
    with ThreadPoolExecutor(WORKERS) as pool:
        workers = [
            pool.submit(work, cluster, one, lambda _: stop.is_set()) for one in range(WORKERS)
        ]
        try:
            for _ in range(5):
                count, end = len(ottla(cluster, "backup", "list")), Log(cluster, "plain").offset()
                until("transactions", lambda end=end: Log(cluster, "plain").offset() > end + 300)
                until(
                    "backups", lambda count=count: len(ottla(cluster, "backup", "list")) > count + 1
                )
                node = draw.choice([cluster.metadata_leader(), *cluster])
                cluster.kill(node)
                cluster.start(node)
                cluster.wait_brokers(3)
            names = [one["name"] for one in ottla(cluster, "backup", "list") if one["topics"] == 2]
        finally:
            stop.set()
        for worker in workers:
            worker.result()
    return sorted(draw.sample(names[1:-1], 6)) + names[-1:]


@cases.tag("slow")
def test_every_backup_is_consistent():
    with directory() as store:
        with new_cluster(3, store.settings | {"ottla.backup.interval.ms": 300}) as old:
            names = take_backups(old)
        settings = store.settings | {"ottla.restore.url": store.url}
        for name in names:
            with single(settings | {"ottla.restore.backup": name}) as one:
                counts = check(one)
        assert sum(counts) > 100
        hidden = store.files("plain-", names[-1])[0]
        away = hidden.rename(store.path / "away")
        with new_cluster(3, settings | {"ottla.restore.backup": names[-1]}) as three:
            wait_log(three[three.metadata_leader()], "Restored topic")
            for node in three:
                three.kill(node)
            away.rename(hidden)
            three.start_all()
            assert (
                check(three) == counts and len(three.partition(1, "plain", 0)["replicaNodes"]) == 3
            )
            work(three, 0, lambda number: number >= counts[0] + 5)
            assert position(three, 0)[0] == counts[0] + 5
    return f"{len(names)} backups, the last with {sum(counts)} transactions"


if __name__ == "__main__":
    toolchains.enter_venv("cluster")
    cases.main("cluster", globals())
