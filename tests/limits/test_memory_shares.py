#!/usr/bin/env python3
"""The memory budget holds for a slow follower, for recovery and for the Schema Registry.

The default budget is half of a container's memory, so each peak must stay below twice the budget.
"""

import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import contextmanager
from urllib.request import urlopen

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import log_dirs
import registry
from client import NONE, Client, wait_for
from cluster import Cluster
from faulty import Faulty
from hostile import MIB
from large_batches import zero_batch
from ottla import Broker
from test_memory import memory_mib

BUDGET_MIB = 48
BUDGET = {"ottla.memory.bytes": BUDGET_MIB * MIB, "ottla.shards": 1}
PARTITIONS = 32
ROUNDS = 10


def check_peak(broker):
    peak = memory_mib(broker, "VmHWM")
    assert peak < 2 * BUDGET_MIB, peak
    return f"peak {peak} MiB"


def has_offset(broker, topic, partition, offset):
    with Client(broker.port) as client:
        return client.fetch_partition(topic, partition, offset, max_bytes=1)["records"]


@contextmanager
def three_nodes(slow_path):
    """Node 3 has two directories. Its faults apply to the paths with this prefix in the second."""
    settings = {**BUDGET, "ottla.node.silent.ms": 10000, "message.max.bytes": 32 * MIB}
    cluster = Cluster(3, settings, kind=Faulty)
    second = cluster[3].own_dir + "/second"
    log_dirs.use(cluster[3], cluster[3].data_dir, second)
    cluster[3].preload(cluster[3].trigger, second + slow_path)
    with cluster:
        cluster.wait_brokers(3)
        cluster.create_on("t", *[[1, 2, 3]] * PARTITIONS)
        yield cluster


def fill(cluster):
    """Half of it, 2.5 times the budget, is for the slow directory."""
    with Client(cluster[1].port) as client:
        for offset in range(ROUNDS):
            for partition in range(PARTITIONS):
                assert client.produce("t", partition, zero_batch(800_000)) == (NONE, offset)


def wait_caught_up(broker):
    for partition in range(PARTITIONS):
        wait_for("the last batch", lambda p=partition: has_offset(broker, "t", p, ROUNDS - 1), 120)


def test_a_stalled_follower_falls_behind_and_its_other_directory_goes_on():
    with three_nodes("") as cluster:
        follower = cluster[3]
        follower.fault("STALL")
        fill(cluster)
        wait_for(
            "the replicas in the other directory",
            lambda: sum(bool(has_offset(follower, "t", p, ROUNDS - 1)) for p in range(PARTITIONS))
            >= PARTITIONS // 2,
            120,
        )
        cluster.create_on("later", [1, 2])  # node 3 must learn of it
        follower.heal()
        wait_caught_up(follower)
        return [check_peak(cluster[node]) for node in cluster][-1]


@cases.tag("slow")
def test_catch_ups_wait_for_a_slow_log_writer():
    with three_nodes("/t-") as cluster:
        cluster.stop(3)
        fill(cluster)
        cluster[3].fault("DELAY 30")
        cluster.start(3)
        wait_caught_up(cluster[3])
        cluster[3].heal()
        return check_peak(cluster[3])


def test_batches_larger_than_the_backlog_commit_on_a_slow_follower():
    with three_nodes("") as cluster:
        cluster.stop(2)
        cluster[3].fault("DELAY 20")

        def produce(partition):
            with Client(cluster[1].port, 120) as client:
                return client.produce("t", partition, zero_batch(BUDGET_MIB * MIB // 3))

        with ThreadPoolExecutor(4) as pool:
            assert list(pool.map(produce, range(4))) == [(NONE, 0)] * 4
        cluster[3].heal()


def check_recovery(batch_bytes):
    broker = Broker({**BUDGET, "checkpoint.interval.ms": 3_600_000})
    log_dirs.use(broker, *(f"{broker.own_dir}/disk{i}" for i in range(3)))
    count = 40 * MIB // batch_bytes
    with broker:
        with Client(broker.port) as client:
            client.create_topic("t", 3)
            for i in range(3 * count):
                assert client.produce("t", i % 3, zero_batch(batch_bytes)) == (NONE, i // 3)
        broker.kill9()
        broker.start()
        for partition in range(3):
            wait_for("the last batch", lambda p=partition: has_offset(broker, "t", p, count - 1))
        return check_peak(broker)


def test_recovery_of_placed_batches_in_three_directories():
    return check_recovery(900_000)


def test_recovery_of_three_journals():
    return check_recovery(120_000)


def register_wide(api, numbers):
    for n in numbers:
        schema = {"type": "record", "name": f"R{n}", "doc": "x" * 500_000, "fields": []}
        api.register(f"s{n:02}", registry.compact(schema))


def test_concurrent_lists_are_whole_and_a_longer_one_needs_pages():
    with registry.one_node(BUDGET) as (broker, api):
        register_wide(api, range(30))
        with ThreadPoolExecutor(4) as pool:
            for names in pool.map(lambda _: [s["subject"] for s in api.get("/schemas")], range(4)):
                assert names == [f"s{n:02}" for n in range(30)]
        peak = check_peak(broker)
        register_wide(api, range(30, 52))
        assert api.error("GET", "/schemas") == 42209 and "'offset' and 'limit'" in api.text
        assert len(api.get("/schemas?offset=40")) == 12
        return peak


@cases.tag("slow")
def test_a_list_waits_for_a_client_that_has_not_read_its_own():
    with registry.one_node(BUDGET) as (_, api), ThreadPoolExecutor(1) as pool:
        register_wide(api, range(30))
        with urlopen(api.url + "/schemas") as unread:
            second = pool.submit(api.get, "/schemas")
            assert not wait([second], 4).done
            assert len(api.get("/subjects")) == 30
            assert json.load(unread) == second.result()


def test_concurrent_compatibility_checks_share_the_budget():
    fields = {f"f{n}": "int" for n in range(20_000)}
    changed = registry.record(**fields, last="int")
    with registry.one_node(BUDGET) as (broker, api), ThreadPoolExecutor(8) as pool:
        api.register("s", registry.record(**fields))
        path = "/compatibility/subjects/s/versions?verbose=true"
        for result in pool.map(lambda _: api.call("POST", path, schema=changed), range(8)):
            assert not result["is_compatible"] and "last" in result["messages"][0], result
        return check_peak(broker)


if __name__ == "__main__":
    cases.main("limits", globals())
