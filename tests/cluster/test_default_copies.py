#!/usr/bin/env python3
"""A topic whose replication factor nobody chose gets three copies as soon as there are three
brokers, and acks=1 waits for a majority."""

import collections
import contextlib
import json
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import bulk
import cases
import metrics
import mqtt
import registry
import tiering
import toolchains
from client import NONE, Tail, batch, produce_one, until, wait_equal, wait_log
from cluster import Cluster
from commands import run_ottla
from http_api import Api
from kcat import kcat
from mirroring import Mirror
from ottla import Broker, free_port

OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"
BROKER, REQUEST_TIMED_OUT, NOT_ENOUGH_REPLICAS = 4, 7, 19
FEW = {"offsets.topic.num.partitions": 6, "transaction.state.log.num.partitions": 2}


def copies(cluster, field="isrNodes"):
    """{topic: the numbers of in-sync replicas that its partitions have}"""
    topics = cluster.metadata(cluster.running()[0])["topics"]
    return {one["name"]: {len(part[field]) for part in one["partitions"]} for one in topics}


def wait_copies(cluster, **wanted):
    def found():
        counts = copies(cluster)
        return {name: counts.get(name) for name in wanted}

    wait_equal("the copies", found, {name: {count} for name, count in wanted.items()})


def ottla(cluster, *words, **options):
    return run_ottla(*words, "-b", cluster[cluster.running()[0]].bootstrap, **options).stdout


def use(cluster, *topics):
    """Creates topics by writing to them."""
    for topic in topics:
        kcat(cluster[1].bootstrap, "-P", "-t", topic, lines=["first"])


@contextlib.contextmanager
def first_of_three(settings=None, each=None):
    """Node 1 runs, and is the only voter. `grow` starts the others."""
    cluster = Cluster(3, FEW | (settings or {}), each, voters=1)
    for node in cluster:
        cluster[node].overrides |= metrics.listener()
    with contextlib.ExitStack() as stack:
        stack.push(cluster)
        cluster.start(1)
        yield cluster


def grow(cluster, *nodes):
    for node in nodes:
        cluster.start(node)
        until("the broker", lambda node=node: node in cluster.brokers(1))


def destroy_disk(cluster, node):
    cluster.kill(node)
    shutil.rmtree(cluster[node].data_dir)
    cluster.start(node)


def is_whole(cluster):
    status = run_ottla("cluster", "status", "-b", cluster.bootstrap, status=None)
    return status.returncode == 0 and set().union(*copies(cluster).values()) == {3}


@cases.tag("ci", "impatient")
def test_three_nodes_with_default_settings_outlive_each_disk():
    """The nodes start one after another, and all clients are there before them."""
    import confluent_kafka as kafka
    import running_clients as run

    cluster = Cluster(3)
    for node in cluster:
        mqtt.enable(cluster[node]).rest_port = port = free_port()
        cluster[node].overrides["ottla.rest.proxy.listener"] = f"127.0.0.1:{port}"
    with contextlib.ExitStack() as stack:
        stack.push(cluster)
        writers = [
            run.Producer(cluster, "orders"),
            run.Producer(cluster, "clicks", acks=1),
            run.Transactions(cluster, "payments"),
            run.Rest(cluster, "forms"),
            run.Devices(cluster, "mqtt"),
        ]
        group, schemas = run.Group(cluster, "orders"), run.Schemas(cluster, "_schemas")
        clients = [*writers, group, schemas, run.Queue(cluster, "orders")]
        with contextlib.ExitStack() as running:
            for client in clients:
                running.enter_context(client)
            cluster.start(1, wait=False)
            cluster.start(2)
            for client in clients:
                client.wait_more()
            assert set().union(*copies(cluster, "replicaNodes").values()) <= {1, 2}
            cluster.start(3)
            for node in cluster:
                until("three copies", lambda: is_whole(cluster))
                destroy_disk(cluster, node)
                for client in clients:
                    client.wait_more()
            until("three copies", lambda: is_whole(cluster))
        internal = {OFFSETS, TRANSACTIONS, "__share_group_state", "__mqtt_state", "_schemas"}
        assert internal <= set(copies(cluster))
        for writer in writers:
            stored = kcat(cluster.bootstrap, "-C", "-e", "-q", "-t", writer.topic)
            assert not set(writer.acked) - {line.encode() for line in stored}, writer.topic
        with contextlib.closing(kafka.Consumer(group.settings | {"group.id": "billing"})) as reader:
            (found,) = reader.committed([kafka.TopicPartition("orders", 0)], 60)
        assert found.offset >= group.acked[-1]
        for node in cluster:
            client = registry.of_broker(cluster[node])
            for number, schema in schemas.acked:
                assert client.get(f"/schemas/ids/{number}")["schema"] == schema


def test_topics_follow_the_brokers_unless_their_factor_was_chosen():
    with first_of_three() as cluster:
        use(cluster, "used", "pinned", "moved")
        ottla(cluster, "topic", "create", "plain", "-p", 6)
        ottla(cluster, "topic", "create", "explicit", "-r", 1)
        ottla(cluster, "topic", "alter", "pinned", "-r", 1)
        ottla(cluster, "group", "seek", "g", "-t", "used", "--to", 1)
        registry.of_broker(cluster[1]).register("s", '"int"')
        key = "default.replication.factor"
        assert cluster.configs(BROKER, "1", [key]) == {key: "1"}
        cluster.restart(1)
        grow(cluster, 2)
        wait_copies(cluster, used=2, plain=2, moved=2, _schemas=2, **{OFFSETS: 2})
        assert cluster.reassign("moved", [2]) == NONE
        grow(cluster, 3)
        wait_copies(cluster, used=3, plain=3, _schemas=3, **{OFFSETS: 3})
        assert cluster.configs(BROKER, "1", [key]) == {key: "3"}
        (plain,) = cluster.metadata(1, ["plain"])["topics"]
        assert {part["replicaNodes"][0] for part in plain["partitions"]} == {1, 2, 3}
        ottla(cluster, "topic", "alter", OFFSETS, "-r", 2)
        cluster.restart(1)
        use(cluster, "later")
        wait_copies(cluster, later=3, explicit=1, pinned=1, moved=1, **{OFFSETS: 2})
        assert json.loads(ottla(cluster, "cluster", "balance", "--json"))["partitions_left"] == 0
        assert "explicit, moved, pinned" in ottla(cluster, "doctor", status=None)


def test_explicit_keys_hold_until_they_are_removed():
    """Only the brokers have the keys. An internal topic that exists follows its key."""
    ones = {"default.replication.factor": 1, "offsets.topic.replication.factor": 1}
    each = {1: {}, 2: ones | {"transaction.state.log.replication.factor": 2}, 3: ones}
    with first_of_three(each=each) as cluster:
        use(cluster, "early")
        with cluster.connect(1) as client:
            client.wait_coordinator("g")
            client.wait_coordinator("t", 1)
        grow(cluster, 2, 3)
        ottla(cluster, "topic", "create", "late")
        wait_copies(cluster, early=1, late=1, **{OFFSETS: 1, TRANSACTIONS: 2})
        for node in (2, 3):
            for key in ones:
                del cluster[node].overrides[key]
            cluster.restart(node)
        wait_copies(cluster, early=3, late=1, **{OFFSETS: 3, TRANSACTIONS: 2})


def test_a_raise_waits_for_room():
    limit, megabyte = "ottla.retention.disk.bytes", batch([b"x"], tail=Tail(bytes(1_000_000)))
    # Within a limit, a broker has room however full this machine's disk is.
    with first_of_three(each={2: {limit: 1 << 30}, 3: {limit: 64 << 20}}) as cluster:
        use(cluster, "large", "small")
        bulk.write_all(cluster, "large", 0, [megabyte] * 60)
        grow(cluster, 2, 3)
        wait_copies(cluster, small=3, large=2)
        wait_log(cluster[1], "would take broker 3 above 80 % of its disk limit")

        def is_listed():
            return any(one["check"] == "replicas" for one in Api(cluster[1]).items("/findings"))

        until("the finding", is_listed)
        cluster.alter_configs(BROKER, "3", {limit: str(1 << 30)})
        wait_copies(cluster, large=3)
        until("the finding ends", lambda: not is_listed())


def test_restored_and_mirrored_topics_get_their_replicas():
    with tiering.directory() as store:
        with tiering.new_cluster(3, store.settings) as old:
            old.create_topic("three", min_insync_replicas=2)
            old.create_topic("one", replication=1)
            tiering.ottla(old, "backup", "create")
        with first_of_three(store.settings) as cluster, Broker() as source:
            kcat(source.bootstrap, "-P", "-t", "copied", lines=["first"])
            Mirror(cluster[1]).create(source).wait_end("copied", 0, 1)
            for topic in ("three", "one"):
                ottla(cluster, "restore", topic)
            use(cluster, "three")
            grow(cluster, 2, 3)
            wait_copies(cluster, three=3, copied=3, one=1)
            key = "min.insync.replicas"
            assert cluster.configs(2, "three", [key]) == {key: "2"}


def test_acks_1_waits_for_a_majority_unless_the_topic_caches():
    with Cluster(3, {"ottla.node.silent.ms": 60000}) as cluster:
        cluster.create_topic("durable", min_insync_replicas=3)
        cluster.create_topic("cached", write_caching="true")
        for topic in ("durable", "cached"):
            cluster.give_lead(topic, 0, 1)
            cluster.produce(topic, 0, batch([b"first"]))
        errors = collections.defaultdict(list)
        with cluster.connect(1) as client:

            def produce(timeout_ms):
                for topic in ("durable", "cached"):
                    fields = {"acks": 1, "timeoutMs": timeout_ms if topic == "durable" else 30000}
                    errors[topic].append(
                        produce_one(client, 9, topic, batch([b"x"]), **fields)["errorCode"]
                    )

            cluster.kill(3)
            wait_equal("the ISR", lambda: len(cluster.partition(1, "durable", 0)["isrNodes"]), 2)
            assert client.produce("durable", 0, batch([b"x"]))[0] == NOT_ENOUGH_REPLICAS
            produce(30000)
            cluster.pause(2)
            produce(500)
        assert errors == {"durable": [NONE, REQUEST_TIMED_OUT], "cached": [NONE, NONE]}


if __name__ == "__main__":
    toolchains.enter_venv("cluster")
    cases.main("cluster", globals())
