#!/usr/bin/env python3
"""Share partitions through restarts and failovers, under ACLs and quotas, and with Java."""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import kafka_peer
import wire
from client import LOST, NONE, wait_for
from cluster import Cluster
from leash import on_leash
from ottla import BINARY, TOP
from share import (
    ACCEPT,
    COORDINATOR_BUSY,
    DEADLINE_S,
    NOT_LEADER,
    REJECT,
    RELEASE,
    SETTINGS,
    STATE,
    Member,
    Queue,
    configure,
    offsets_of,
    partitions_of,
    ranges_of,
    started,
)

LONG_LOCKS = {
    "group.share.record.lock.duration.ms": 3_600_000,
    "group.share.max.record.lock.duration.ms": 3_600_000,
}
PATIENT = {**LONG_LOCKS, "share.coordinator.write.timeout.ms": 50_000}
TOPIC_DENIED, GROUP_DENIED = 29, 30


def drain(queue, last):
    """Accepts records up to this offset; returns {offset: delivery count}. Follows the leader."""
    seen = {}

    def done():
        with queue.member() as member:
            response = member.fetch(maxWaitMs=2000)
            while ranges := ranges_of(response):
                for first, end, count in ranges:
                    seen.update(dict.fromkeys(range(first, end + 1), count))
                response = member.fetch([(first, end, ACCEPT) for first, end, _ in ranges])
        return queue.summary()["startOffset"] > last

    wait_for("the accepted records", done, DEADLINE_S)
    return seen


def leave_one_unacknowledged(queue):
    """Offset 0 stays locked and 50 is released. Returns the member that holds the lock."""
    for _ in range(10):
        queue.produce(10)
    member = queue.member()
    assert offsets_of(member.take()) == list(range(100))
    assert member.acknowledge((1, 49, ACCEPT), (50, 50, RELEASE), (51, 99, ACCEPT)) == NONE
    return member


def test_one_unacknowledged_record_redelivers_no_others_after_a_restart():
    with started(settings=PATIENT) as cluster:
        queue = Queue.create(cluster, "t")
        with leave_one_unacknowledged(queue):
            cluster.kill(1)
        cluster.start(1)
        assert drain(queue, 99) == {0: 1, 50: 2}
        cluster.restart(1)
        queue.produce(1)
        assert drain(queue, 100) == {100: 1}


def test_one_unacknowledged_record_redelivers_no_others_after_a_failover():
    """The node that dies leads both the partition and its share coordinator."""
    with started(3, PATIENT) as cluster:
        queue = Queue.create(cluster, "t")
        node = cluster.wait_leader(STATE)
        cluster.give_lead("t", 0, node)
        with leave_one_unacknowledged(queue):
            cluster.kill(node)
        seen = drain(queue, 99)
        assert sorted(seen) == [0, 50] and seen[50] >= 2, seen


def test_locks_outlast_the_share_coordinator():
    with started(3, PATIENT) as cluster:
        coordinator = cluster.wait_leader(STATE)
        node = coordinator % 3 + 1
        cluster.create_on("t", [node])
        queue = Queue(cluster, "t")
        queue.initialize(0)
        queue.produce(2)
        with queue.member() as member:
            assert member.take() == [(0, 1, 1)]
            cluster.kill(coordinator)
            assert member.acknowledge((0, 0, ACCEPT)) == NONE
            assert queue.summary()["startOffset"] == 1
            cluster.kill(6 - node - coordinator)
            cluster.start(coordinator)
            response = member.fetch([(1, 1, ACCEPT)])
            assert partitions_of(response)[0]["acknowledgeErrorCode"] in (NONE, *COORDINATOR_BUSY)
        queue.wait_start(2)


def test_a_former_leader_ends_the_wait_and_names_its_successor():
    with started(3, PATIENT) as cluster:
        queue = Queue.create(cluster, "t")
        old = cluster.wait_leader("t")
        new = old % 3 + 1
        queue.produce(1)
        with queue.member(node=old) as member:
            assert member.take() == [(0, 0, 1)]
            member.send_fetch(maxWaitMs=3_600_000)
            cluster.give_lead("t", 0, new)
            assert partitions_of(member.receive())[0]["errorCode"] == NOT_LEADER
            response = member.fetch([(0, 0, ACCEPT)])
            (result,) = partitions_of(response)
            assert (result["errorCode"], result["acknowledgeErrorCode"]) == (NOT_LEADER, NOT_LEADER)
            assert result["currentLeader"]["leaderId"] == new
            assert [one["port"] for one in response["nodeEndpoints"]] == [cluster[new].port]
        assert list(drain(queue, 0)) == [0]


@cases.tag("impatient")
def test_a_paused_leader_delivers_nothing_that_its_successor_has_completed():
    with started(3, PATIENT) as cluster:
        queue = Queue.create(cluster, "t")
        old = cluster.wait_leader("t")
        queue.produce(1)
        queue.produce(1)
        with queue.member(node=old) as member:
            assert member.take(maxRecords=1) == [(0, 0, 1)]
            cluster.pause(old)
            assert sorted(drain(queue, 1)) == [0, 1]
            member.send_fetch()
            cluster.resume(old)
            try:
                assert ranges_of(member.receive()) == []
                assert member.acknowledge((0, 0, RELEASE)) != NONE
            except LOST:
                pass  # the node may close its connections when it finds itself fenced
        assert queue.summary()["startOffset"] == 2


@cases.tag("impatient")
def test_a_leader_without_its_quorum_delivers_nothing():
    """It cannot tell whether a successor has completed the records."""
    with started(3, PATIENT) as cluster:
        queue = Queue.create(cluster, "t")
        leader = cluster.wait_leader("t")
        queue.produce(1)
        queue.produce(1)
        with queue.member(node=leader) as member:
            assert member.take(maxRecords=1) == [(0, 0, 1)]
            followers = [node for node in cluster if node != leader]
            for node in followers:
                cluster.pause(node)
                os.waitid(os.P_PID, cluster[node].process.pid, os.WSTOPPED)
            assert ranges_of(member.fetch()) == []


def test_dead_letters_reach_another_node():
    with started(3, PATIENT) as cluster:
        cluster.create_on("t", [1], [1], [1])
        cluster.create_on("dlq.t", [2], [3])
        cluster.alter_configs(2, "dlq.t", {"errors.deadletterqueue.group.enable": "true"})
        queue = Queue(cluster, "t")
        configure(cluster, queue.group, {"errors.deadletterqueue.topic.name": "dlq.t"})
        queue.initialize(0, partition=1)
        queue.produce(3, partition=1)
        with queue.member(partitions=[1]) as member:
            assert member.take() == [(0, 2, 1)]
            assert member.acknowledge((0, 2, REJECT)) == NONE
        queue.wait_start(3, partition=1)
        with cluster.connect(3) as client:
            batches = wire.read_batches(client.fetch_to_end("dlq.t", 1)["records"])
        letters = [dict(record["headers"]) for batch in batches for record in batch["records"]]
        assert {letter["__dlq.errors.offset"] for letter in letters} == {b"0", b"1", b"2"}


def test_members_need_read_on_group_and_topic():
    with acls.users() as users:
        cluster = Cluster(1, SETTINGS)
        users.secure(cluster[1])
        with cluster, cluster.connect() as admin:
            key = "g:AAAAAAAAAAAAAAAAAAAAAQ:0"
            admin.call("FindCoordinator", 6, keyType=2, coordinatorKeys=[key])
            queue = Queue.create(cluster, "t")
            queue.produce(1)
            rights = [
                acls.acl("eve", acls.READ, acls.GROUP, queue.group),
                acls.acl("eve", acls.READ, acls.TOPIC, "t"),
            ]
            with Member(queue, users.connect(cluster[1], "eve")) as member:
                assert member.fetch()["errorCode"] == member.acknowledge() == GROUP_DENIED
                acls.grant(admin, rights[0])
                acls.wait_acls(cluster[1], rights[:1])
                response = member.fetch()
                assert [one["errorCode"] for one in partitions_of(response)] == [TOPIC_DENIED]
                assert member.acknowledge((0, 0, ACCEPT)) == TOPIC_DENIED
                acls.grant(admin, rights[1])
                acls.wait_acls(cluster[1], rights)
                assert member.take() == [(0, 0, 1)]


def test_a_fetch_quota_throttles_and_keeps_the_records():
    with started() as cluster, cluster.connect() as admin:
        entity = [{"entityType": "client-id", "entityName": "test"}]
        limit = {"key": "consumer_byte_rate", "value": 100.0, "remove": False}
        queue = Queue.create(cluster, "t")
        queue.produce(500)
        response = admin.call("AlterClientQuotas", 1, entries=[{"entity": entity, "ops": [limit]}])
        assert response["entries"][0]["errorCode"] == NONE

        def is_throttled():
            queue.produce(500)
            with queue.member() as member:
                response = member.fetch(maxWaitMs=5000)
            return ranges_of(response) and response["throttleTimeMs"] > 0

        wait_for("a throttled response with records", is_throttled, DEADLINE_S)


@cases.tag("jvm")
def test_the_worker_of_the_manual():
    """Runs the first sh and java blocks of docs/guide/queues.md, but for the broker's port."""
    manual = Path(TOP, "docs", "guide", "queues.md").read_text()
    settings = {"offsets.topic.num.partitions": 1, "group.share.heartbeat.interval.ms": 500}
    settings["group.share.min.heartbeat.interval.ms"] = 500
    with Cluster(1, settings) as cluster, tempfile.TemporaryDirectory() as folder:
        manual = manual.replace("localhost:9092", cluster.bootstrap)
        setup, source = (
            re.search(f"```{kind}\n(.*?)```", manual, re.S)[1] for kind in ("sh", "java")
        )
        os.symlink(BINARY, os.path.join(folder, "ottla"))
        environment = {**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"}
        environment["OTTLA_BOOTSTRAP_SERVER"] = cluster.bootstrap
        subprocess.run(["bash", "-ec", setup], env=environment, check=True, timeout=DEADLINE_S)
        Path(folder, "Worker.java").write_text(source)
        output = Path(folder, "output")
        command = kafka_peer.java_command(os.path.join(folder, "Worker.java"))
        with (
            output.open("w") as out,
            subprocess.Popen(command, stdout=out, preexec_fn=on_leash()) as worker,
        ):
            try:
                wait_for("the result", lambda: "result 25" in output.read_text(), 3 * DEADLINE_S)
                with cluster.connect() as client:

                    def letters():
                        batches = wire.read_batches(client.fetch_to_end("dlq.jobs", 0)["records"])
                        found = {
                            one["value"]: dict(one["headers"])["__dlq.errors.delivery.count"]
                            for batch in batches
                            for one in batch["records"]
                        }
                        return len(found) == 2 and found

                    found = wait_for("the dead letters", letters, DEADLINE_S)
                assert found[b"0"] == b"5" and b"four" in found, found
            finally:
                worker.kill()


if __name__ == "__main__":
    cases.main("cluster", globals())
