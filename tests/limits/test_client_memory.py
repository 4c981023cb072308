#!/usr/bin/env python3
"""The state that a client leaves is bounded, and other clients go on (docs/internals/memory.md).

For each kind of floods.py, a client tries to leave ten times the budget. Each broker must stay
below twice the budget, which is the limit of a container with the default settings, also in a
restart.
"""

import contextlib
import functools
import os
import socket
import struct
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import floods

import bulk
import cases
import metrics
from certificates import Authority
from client import NONE, RETRIABLE, Client, batch, error_codes, until, wait_equal, wait_log
from cluster import Cluster
from faulty import HeldClock
from hostile import MIB, open_files_suffice
from kcat import kcat
from ottla import Broker, free_port

TAGS = {"*_on_three_brokers": "slow", "transactional_ids*": "ci", "share_members*": "ci"}
TAGS |= {"an_old_group*": "ci", "a_copy_of_a_log_brings*": "ci"}
SETTINGS = {
    "ottla.shards": 2,
    "group.initial.rebalance.delay.ms": 0,
    "ottla.node.silent.ms": 10000,
    "socket.send.buffer.bytes": 65536,  # or the kernel holds the unread responses
    "max.incremental.fetch.session.cache.slots": 10000,
}
SMALL_MIB, CONTAINER_MIB = 48, 256  # budgets
LOADING = 14
USED = "ottla_client_memory_bytes"


@contextlib.contextmanager
def started(count, budget_mib, env=None):
    """Yields the cluster, and the port and context of node 1's TLS listener."""
    with tempfile.TemporaryDirectory() as folder:
        authority, port = Authority(folder), free_port()
        settings = SETTINGS | {"ottla.memory.bytes": budget_mib * MIB}
        each = {node: metrics.listener() for node in range(1, count + 1)}
        cluster = Cluster(count, settings, each, env=env)
        cluster[1].overrides["listeners"] += f",SSL://127.0.0.1:{port}"
        cluster[1].overrides["ssl.keystore.type"] = "PEM"
        cluster[1].overrides["ssl.keystore.location"] = authority.issue("broker").pem
        with cluster:
            cluster.create_on("orders", list(cluster))
            cluster.create_on("unread", *[[1]] * 8)
            cluster.create_on(floods.WIDE, *[list(cluster)] * floods.WIDE_PARTITIONS)
            yield cluster, (port, authority.client_context())


def scrape(cluster):
    return metrics.Scrape(*(cluster[node] for node in cluster.running()))


class Ordinary:
    """An application from before the flood, and new ones that start beside it."""

    def __init__(self, cluster):
        self.cluster, self.rounds = cluster, 0
        with cluster.connect() as client:
            _, producer_id, epoch = until(
                "a producer id", lambda: (got := client.init_producer_id())[0] == NONE and got
            )
        self.last_batch = batch([b"once"], (producer_id, epoch), 0)
        self.offset = cluster.produce(floods.WIDE, 1, self.last_batch)
        self.check()

    def check(self):
        self.rounds += 1
        cluster, line = self.cluster, f"{self.rounds}" + "x" * 20000
        assert cluster.produce(floods.WIDE, 1, self.last_batch) == self.offset, "stored twice"
        bootstrap = ",".join(cluster[node].bootstrap for node in cluster.running())
        kcat(bootstrap, "-P", "-t", "orders", "-X", "enable.idempotence=true", lines=[line])
        consume = ("-X", "auto.offset.reset=earliest", "-c", "1", "-G")
        assert kcat(bootstrap, *consume, "old", "orders") == [line], "its offsets are kept"
        assert kcat(bootstrap, *consume, f"new-{self.rounds}", "orders")[0].startswith("1x")


def check_named(cluster, kinds):
    def slowed():
        seen = scrape(cluster)
        counts = {k: seen.total("ottla_client_memory_rejections_total", kind=k) for k in kinds}
        return [kind for kind, count in counts.items() if count > 0]

    kind = until("a rejection", slowed)[0]
    logs = "".join(cluster[node].log() for node in cluster)
    assert f'slowed. Most is from client "{floods.NAME}" of user ANONYMOUS at 127.0.0.1' in logs
    if kind != "responses":  # their connections are closed after 5 s
        tops = scrape(cluster).select("ottla_client_memory_top_bytes", kind=kind)
        assert max(tops, key=lambda top: top[1])[0]["client"] == floods.NAME, tops


def leaves(make, count, budget_mib):
    if not open_files_suffice(8192):
        raise cases.Skip("needs 8,192 file descriptors")
    peaks = []

    def note_peaks():
        peaks.extend(cluster[node].memory_bytes() // MIB for node in cluster.running())
        assert max(peaks) < 2 * budget_mib, peaks

    with started(count, budget_mib) as (cluster, tls):
        ordinary = Ordinary(cluster)
        with floods.Flood(cluster, 10 * budget_mib * MIB, tls) as flood:
            make(flood)
            note_peaks()
            check_named(cluster, floods.KINDS[make])
            ordinary.check()
            note_peaks()
        for node in cluster if count > 1 else ():
            cluster.stop(node)
            ordinary.check()
            note_peaks()
            cluster.start(node)
            cluster.wait_brokers(count)
        note_peaks()
        for node in cluster:
            cluster.kill(node)
        cluster.start_all()
        ordinary.check()
        assert scrape(cluster).total("ottla_producer_early_evictions_total") == 0
        note_peaks()
    return f"peak {max(peaks)} MiB"


def test_idle_producers_make_room_for_the_slowed_client():
    clock = HeldClock()
    with started(1, SMALL_MIB, clock.env) as (cluster, _):
        with floods.Flood(cluster, SMALL_MIB * MIB // 2) as flood:
            floods.producers(flood)
            client, producer_id = flood.connect(), 2 * 10**9
            assert client.init_producer_id()[0] == LOADING
            first = batch([b"x"], (producer_id, 0), 0)
            assert client.produce("orders", 0, first)[0] in RETRIABLE
            limit = scrape(cluster).total("ottla_client_memory_limit_bytes", kind="producers")
            clock.hold()

            def is_reclaimed():
                clock.move(30_000)  # each move lets the tick run once
                return scrape(cluster).total(USED, kind="producers") <= limit / 2

            until("the eviction of idle producers", is_reclaimed)
            assert client.produce("orders", 0, first) == (NONE, 0)
            seen = scrape(cluster)
            assert seen.total("ottla_producer_idle_evictions_total") > 0
            assert seen.total("ottla_producer_early_evictions_total") == 0
        cluster.kill(1)  # a controlled shutdown needs the clock
        clock.release()
        cluster.start(1)


def test_stored_state_loads_into_a_smaller_budget():
    with started(1, CONTAINER_MIB) as (cluster, _):
        ordinary = Ordinary(cluster)
        with floods.Flood(cluster, 30 * MIB) as flood:
            floods.offsets(flood)
            flood.amount = 60 * MIB
            floods.producers(flood)
        before = scrape(cluster)
        assert before.total("ottla_client_memory_rejections_total") == 0
        ordinary.last_batch = batch([b"later"], (3 * 10**9, 0), 0)
        ordinary.offset = cluster.produce(floods.WIDE, 1, ordinary.last_batch)
        cluster[1].overrides["ottla.memory.bytes"] = 32 * MIB
        cluster.restart(1)
        groups = before.total("ottla_consumer_groups")
        wait_equal("all groups", lambda: scrape(cluster).total("ottla_consumer_groups"), groups)
        after = scrape(cluster)
        for kind, factor in (("groups", 2), ("producers", 1.2)):
            limit = after.total("ottla_client_memory_limit_bytes", kind=kind)
            assert after.total(USED, kind=kind) > factor * limit, kind
        assert after.total(USED, kind="producers") < 1.6 * limit
        assert after.total("ottla_producer_early_evictions_total") > 0
        ordinary.check()


def test_an_old_group_replaces_its_members_beside_dead_groups_from_many_hosts():
    with started(1, 32) as (cluster, _):
        ordinary = Ordinary(cluster)
        for host in range(1, 255):
            with cluster.connect() as client:
                client.socket.close()
                address = "127.0.0.1", cluster[1].port
                client.socket = socket.create_connection(address, 30, (f"127.0.1.{host}", 0))
                offset = {"partitionIndex": 0, "committedMetadata": "m" * 4000 * (host < 230)}
                topics = [{"name": "orders", "partitions": [offset]}]
                for n in range(20):
                    last = client.call("OffsetCommit", 2, groupId=f"job-{host}-{n}", topics=topics)
        assert LOADING in error_codes(last), "the share is full even for a small client"
        kcat(cluster.bootstrap, "-P", "-t", "orders", lines=["next"])
        assert kcat(cluster.bootstrap, "-c", "1", "-G", "old", "orders") == ["next"]
        assert cluster.produce(floods.WIDE, 1, ordinary.last_batch) == ordinary.offset


def test_a_copy_of_a_log_brings_only_the_producers_that_its_leader_has():
    each = {node: metrics.listener() for node in (1, 2)}
    each[1] |= {"producer.id.expiration.ms": 3000, "log.retention.check.interval.ms": 200}
    each[1] |= {"log.initial.task.delay.ms": 0}
    each[2] |= {"ottla.memory.bytes": 32 * MIB}
    with Cluster(2, SETTINGS, each, voters=1) as cluster:
        cluster.create_on(floods.WIDE, *[[1]] * floods.WIDE_PARTITIONS)
        with floods.Flood(cluster, 24 * MIB) as flood:
            floods.producers(flood)
        until("the expiry", lambda: metrics.Scrape(cluster[1]).total("ottla_producer_ids") == 0)
        cluster[1].overrides["producer.id.expiration.ms"] = 3_600_000
        cluster.restart(1)
        running = [batch([b"once"], (3 * 10**9, 0), sequence) for sequence in range(3)]
        offsets = [cluster.produce(floods.WIDE, 0, one) for one in running]
        known = metrics.Scrape(cluster[1]).total("ottla_producer_ids")
        bulk.start_moves(cluster, floods.WIDE, floods.WIDE_PARTITIONS, [1, 2])
        bulk.wait_moves(cluster)
        target = metrics.Scrape(cluster[2])
        assert target.total("ottla_producer_ids") == known == 1
        assert target.total("ottla_producer_early_evictions_total") == 0
        cluster.give_lead(floods.WIDE, 0, 2)
        assert [cluster.produce(floods.WIDE, 0, one) for one in running] == offsets


def test_a_copy_of_a_log_knows_the_last_five_batches_of_an_idle_producer():
    """After a restart, old timestamps make a running producer look idle."""
    with Cluster(2, SETTINGS, voters=1) as cluster:
        cluster.create_on("orders", [1])
        old_ms = int(time.time() * 1000) - 600_000
        sent = [batch([b"once"], (7, 0), sequence, timestamp_ms=old_ms) for sequence in range(5)]
        offsets = [cluster.produce("orders", 0, one) for one in sent]
        cluster.restart(1)
        cluster.wait_leader("orders", 0)
        assert cluster.reassign("orders", [2]) == NONE
        cluster.wait_replicas("orders", [2])
        assert [cluster.produce("orders", 0, one) for one in sent] == offsets


def test_a_group_whose_joins_exceed_the_frame_budget_forms():
    settings = {"ottla.memory.bytes": 128 * MIB, "queued.max.request.bytes": MIB}
    settings |= {"group.initial.rebalance.delay.ms": 0}
    with Broker(settings) as broker, contextlib.ExitStack() as stack:
        leader, *others = (stack.enter_context(Client(broker.port)) for _ in range(41))
        fields = {"groupId": "g", "sessionTimeoutMs": 300_000, "rebalanceTimeoutMs": 300_000}
        fields |= {"protocolType": "any", "protocols": [{"name": "p", "metadata": bytes(150_000)}]}
        leader.wait_commit("g", {})
        member = until(
            "the first member",
            lambda: (got := leader.call("JoinGroup", 2, **fields))["errorCode"] == NONE and got,
        )["memberId"]
        for client in others:
            client.send("JoinGroup", 2, **fields)

        def count():
            return len(leader.call("DescribeGroups", 0, groups=["g"])["groups"][0]["members"])

        wait_equal("all joins", count, 41)
        assert len(leader.call("JoinGroup", 2, memberId=member, **fields)["members"]) == 41
        assert {client.receive("JoinGroup", 2)["generationId"] for client in others} == {2}


def test_connections_that_wait_for_memory_are_shown():
    settings = {"ottla.shards": 1, "queued.max.request.bytes": MIB} | metrics.listener()
    with Broker(settings) as broker, contextlib.ExitStack() as stack:
        for _ in range(20):
            client = stack.enter_context(Client(broker.port))
            client.socket.sendall(struct.pack(">i", 400_000) + bytes(60_000))
        name = "ottla_connections_waiting_for_memory"
        until("the metric", lambda: metrics.Scrape(broker).total(name) > 0)
        wait_log(broker, "wait for memory that running requests hold")
        stack.close()
        wait_equal("the metric", lambda: metrics.Scrape(broker).total(name), 0)


def test_a_scrape_has_the_running_groups_and_the_latest_idle_ones():
    settings = SETTINGS | {"ottla.metrics.groups.max": 50, "offsets.topic.num.partitions": 2}
    with Broker(settings | metrics.listener()) as broker, Client(broker.port) as client:

        def listed():
            lags = metrics.Scrape(broker).select("kafka_consumergroup_lag")
            return {labels["consumergroup"] for labels, _ in lags}

        def used_bytes():
            return metrics.Scrape(broker).total(USED, kind="groups")

        def leave(*groups):
            for group in groups:
                client.wait_commit(group, {("t", 0): 0})

        client.create_topic("t")
        running = {"classic", "consumer", "assigning"}
        leave(*running, "assigning")
        assert client.join("classic", session_ms=600_000)[0] == NONE
        joining = {"subscribedTopicNames": ["t"], "topicPartitions": [], "rebalanceTimeoutMs": 9000}
        fields = {"groupId": "consumer", "memberId": "m"} | joining
        assert client.call("ConsumerGroupHeartbeat", 1, **fields)["errorCode"] == NONE
        idle = [f"idle-{number}" for number in range(500)]
        leave(*idle[:47])
        assert listed() == running | set(idle[:47])
        leave(*idle[47:])
        found = listed()
        assert running | set(idle[-30:]) <= found <= running | set(idle[-70:]), found
        omitted = metrics.Scrape(broker).total("ottla_scrape_omitted_consumer_groups")
        assert omitted == 503 - len(found)
        until("the groups' memory", lambda: used_bytes() > 250_000)
        results = client.call("DeleteGroups", 1, groupsNames=idle)["results"]
        assert {result["errorCode"] for result in results} == {NONE}
        until("the memory to be returned", lambda: used_bytes() < 25_000)


if __name__ == "__main__":
    SIZES = {"": (1, SMALL_MIB), "_on_three_brokers": (3, CONTAINER_MIB)}
    globals().update(
        {
            f"test_{make.__name__}{suffix}": functools.partial(leaves, make, *size)
            for make in floods.KINDS
            for suffix, size in SIZES.items()
        }
    )
    cases.main("limits", globals())
