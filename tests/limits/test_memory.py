#!/usr/bin/env python3
"""The broker stays within ottla.memory.bytes, by backpressure that always makes progress."""

import os
import select
import struct
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, PRODUCE, Client, produce_body, read_produce, wait_for
from cluster import Cluster
from faulty import Faulty
from hostile import MIB, Watched, framed, header
from large_batches import zero_batch
from ottla import Broker

BUDGET_MIB = 256
BUDGET = {"ottla.memory.bytes": BUDGET_MIB * MIB}
IN_FLIGHT = 5
UNTRIMMED_MIB = 4  # the broker keeps this much freed memory: FREED_BYTES in memory_budget.c


def memory_mib(broker, line):
    return broker.memory_bytes(line) // MIB


def produce_from(producers, port_of, partitions):
    """Each producer sends IN_FLIGHT batches of 1 MB at once; all must be acknowledged."""
    bodies = [produce_body("t", p, zero_batch(10**6), timeout_ms=120000) for p in range(partitions)]

    def produce(number):
        partition = number % partitions
        with Client(port_of(partition), 180) as client:
            body = bodies[partition]
            sent = [client.send_body(PRODUCE, 7, body, False) for _ in range(IN_FLIGHT)]
            return [read_produce(client.answer(one))[0] for one in sent]

    with ThreadPoolExecutor(producers) as pool:
        errors = [error for each in pool.map(produce, range(producers)) for error in each]
    assert errors == [NONE] * (producers * IN_FLIGHT), set(errors)


@cases.tag("slow")
def test_200_producers_stay_within_the_budget_and_memory_is_returned():
    with Watched(BUDGET, memory_mib=BUDGET_MIB, slowest_s=30) as watched:
        with Client(watched.port) as client:
            client.create_topic("t", 12)
        produce_from(200, lambda _: watched.port, 12)
        wait_for("memory is returned", lambda: watched.memory() < 40, timeout_s=40)
        return "peak %d MiB, then %d MiB" % (watched.memory("VmHWM"), watched.memory())


def test_every_broker_of_a_cluster_stays_within_the_budget():
    with Cluster(3, {**BUDGET, "ottla.node.silent.ms": 10000}) as cluster:
        cluster.create_topic("t", 6, 3)
        leaders = [cluster.wait_leader("t", partition) for partition in range(6)]
        produce_from(120, lambda partition: cluster[leaders[partition]].port, 6)
        peaks = [memory_mib(cluster[node], "VmHWM") for node in cluster]
        assert max(peaks) < BUDGET_MIB, peaks
        return "peaks %s MiB" % peaks


def replica_records(broker, offset):
    with Client(broker.port) as client:
        return client.fetch_partition("t", 0, offset, max_bytes=MIB)["records"]


def check_peak_with_a_slow_disk(is_leader):
    """The two other replicas can commit without the slow one. The load is twice the budget."""
    settings = {**BUDGET, "ottla.node.silent.ms": 10000}
    if is_leader:
        settings["ottla.journal.bypass.bytes"] = 0  # a placed batch always waits for its write
    with Cluster(3, settings, kind=Faulty) as cluster:
        cluster.create_topic("t", 1, 3)
        leader = cluster.wait_leader("t", 0)
        slow = cluster[leader if is_leader else leader % 3 + 1]
        slow.fault("DELAY 20")
        produce_from(110, lambda _: cluster[leader].port, 1)
        peak = memory_mib(slow, "VmHWM")
        slow.heal()
        assert peak < BUDGET_MIB, peak
        wait_for("the last batch", lambda: replica_records(slow, 110 * IN_FLIGHT - 1), 120)
        return f"peak {peak} MiB"


@cases.tag("slow")
def test_a_leader_with_a_slow_disk_stays_within_the_budget():
    return check_peak_with_a_slow_disk(is_leader=True)


@cases.tag("slow")
def test_a_follower_with_a_slow_disk_stays_within_the_budget():
    return check_peak_with_a_slow_disk(is_leader=False)


@cases.tag("slow")
def test_memory_is_returned_after_topics_are_deleted():
    with Broker({"log.segment.delete.delay.ms": 0}) as broker, Client(broker.port) as client:
        names = [f"t{number}" for number in range(6000)]
        chunks = [names[at : at + 500] for at in range(0, len(names), 500)]
        for chunk in chunks:
            topics = [{"name": name, "numPartitions": 1, "replicationFactor": 1} for name in chunk]
            client.call("CreateTopics", 7, topics=topics, timeoutMs=30000)
        full = memory_mib(broker, "RssAnon")
        for chunk in chunks:
            client.delete_topics(chunk)
        limit = full / 2 + UNTRIMMED_MIB
        assert limit < full * 0.8, "the topics are too few to show a difference"
        wait_for("the memory", lambda: memory_mib(broker, "RssAnon") < limit, 20)


@cases.tag("slow")
def test_producers_wait_for_a_slow_log_writer():
    """The journal is fast and larger than the budget; only the partition logs are slow."""
    broker = Faulty({"ottla.memory.bytes": 96 * MIB, "journal.size.bytes": 1024 * MIB})
    broker.preload(broker.trigger, os.path.join(broker.data_dir, "t-0"))
    with broker, Client(broker.port) as client:
        client.create_topic("t")
        broker.fault("DELAY 100")
        produce_from(50, lambda _: broker.port, 1)
        peak = memory_mib(broker, "VmHWM")
        broker.heal()
        assert peak < 96, peak


def test_frames_that_arrive_side_by_side_all_finish():
    """Together they are three times queued.max.request.bytes, and none is complete at first."""
    frame = framed(header(PRODUCE, 7) + produce_body("t", 0, zero_batch(10**6)))
    with Watched({"queued.max.request.bytes": 32 * MIB}) as watched:
        with Client(watched.port) as client:
            client.create_topic("t")
        clients = [Client(watched.port) for _ in range(100)]
        left = {client.socket: memoryview(frame) for client in clients}
        while left:
            writable = select.select([], list(left), [], 20)[1]
            assert writable, "no progress for 20 s"
            for sock in writable:
                left[sock] = left[sock][sock.send(left[sock][:16384]) :]
                if not left[sock]:
                    del left[sock]
        for client in clients:
            client.socket.settimeout(20)
            assert read_produce(client.answer(1))[0] == NONE


def test_a_stalled_frame_gives_way_to_requests_that_wait_for_memory():
    settings = {"queued.max.request.bytes": MIB, "ottla.shards": 1, "message.max.bytes": 8 * MIB}
    with Watched(settings) as watched, Client(watched.port, 25) as client:
        client.create_topic("t")
        stalled = watched.raw(struct.pack(">i", 50 * MIB) + bytes(20 * MIB))
        assert client.produce("t", 0, zero_batch(4 * MIB)) == (NONE, 0)
        watched.gone(stalled, "while others wait for memory")


if __name__ == "__main__":
    cases.main("limits", globals())
