#!/usr/bin/env python3
"""A data directory whose writes and syncs do not return."""

import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import log_dirs
import metrics
from client import NONE, STORAGE_ERROR, Client, batch, read_batches, until, wait_log
from cluster import Cluster
from commands import run_ottla
from faulty import Faulty
from format_level import FORMAT_LEVEL, level_of
from log_dirs import move, places, spread

TOPIC, POLICY_VIOLATION = 2, 44
SETTINGS = {
    "ottla.shards": 2,
    "ottla.log.dir.rebuild.delay.ms": 0,
    "auto.leader.rebalance.enable": "false",
}
TIMEOUT = {"ottla.log.dir.io.timeout.ms": 2000}


@contextlib.contextmanager
def started(settings=None):
    """Node 3 does not vote, and has a second directory, which can hang. It is the only replica of
    `healthy`, in the first one."""
    cluster = Cluster(3, SETTINGS | (settings or {}), voters=1, kind=Faulty)
    broker = cluster[3]
    broker.first, broker.second = spread(broker)
    broker.preload(broker.trigger, broker.second)
    broker.overrides.update(metrics.listener())
    with cluster:
        until("the level", lambda: level_of(cluster, 3) == FORMAT_LEVEL)
        create_in(cluster, broker.first, "healthy", [3])
        try:
            yield cluster, broker
        finally:
            broker.heal()


def create_in(cluster, path, topic, nodes):
    cluster.create_on(topic, nodes)
    cluster.produce(topic, 0, batch([b"old"]))
    move(cluster[3], topic, {0: path})
    cluster.wait_leader(topic)


def prefer(broker, topic, path):
    """The topic does not exist yet."""
    assert log_dirs.alter(broker, topic, {0: path}) != [NONE]


def request_topic(cluster, topic, nodes):
    """Does not wait for a leader."""
    wanted = {"name": topic, "numPartitions": -1, "replicationFactor": -1}
    wanted["assignments"] = [{"partitionIndex": 0, "brokerIds": nodes}]
    with cluster.connect(1) as client:
        (result,) = client.call("CreateTopics", 7, timeoutMs=30000, topics=[wanted])["topics"]
    assert result["errorCode"] == NONE, result


def delete(cluster, topic):
    with cluster.connect(1) as client:
        assert client.delete_topics([topic]) == {topic: NONE}
    until(f"the deletion of {topic}", lambda: cluster.partition(3, topic, 0) is None)


def values(cluster, topic):
    with cluster.connect(cluster.wait_leader(topic)) as client:
        batches = read_batches(client.fetch_to_end(topic, 0)["records"])
    return [value for one in batches for value in one.values]


def check_metadata_goes_on(cluster):
    """Two changes, because the first may share a round with the one that meets the disk."""
    for value, error in (("true", POLICY_VIOLATION), ("false", NONE)):
        cluster.alter_configs(TOPIC, "healthy", {"ottla.read.only": value})
        with cluster.connect(3) as client:
            until(
                f"ottla.read.only={value}",
                lambda error=error: client.produce("healthy", 0, batch([b"x"]))[0] == error,
            )


def test_metadata_does_not_wait_for_a_removal():
    with started() as (cluster, broker):
        create_in(cluster, broker.second, "t", [1, 2, 3])
        broker.fault("STALL")
        assert cluster.reassign("t", [1, 2]) == NONE
        cluster.wait_replicas("t", [1, 2])
        check_metadata_goes_on(cluster)
        prefer(broker, "t", broker.second)
        assert cluster.reassign("t", [3]) == NONE
        check_metadata_goes_on(cluster)
        broker.heal()
        cluster.wait_replicas("t", [3])
        assert values(cluster, "t") == [b"old"]


def test_metadata_does_not_wait_for_a_new_sole_replica():
    with started() as (cluster, broker):
        prefer(broker, "t", broker.second)
        broker.fault("STALL")
        request_topic(cluster, "t", [3])
        until("the topic", lambda: cluster.partition(3, "t", 0))
        check_metadata_goes_on(cluster)
        broker.heal()
        assert cluster.produce("t", 0, batch([b"new"])) == 0


def test_a_reused_name_waits_only_in_the_hung_directory():
    with started() as (cluster, broker):
        targets = {"here": broker.second, "elsewhere": broker.first}
        for topic in targets:
            create_in(cluster, broker.second, topic, [3])
        broker.fault("STALL")
        for topic, path in targets.items():
            delete(cluster, topic)
            prefer(broker, topic, path)
            request_topic(cluster, topic, [3])
        check_metadata_goes_on(cluster)
        assert cluster.produce("elsewhere", 0, batch([b"new"])) == 0
        assert places(broker, "here") == {}
        broker.heal()
        assert cluster.produce("here", 0, batch([b"new"])) == 0
        cluster.restart(3)
        for topic, path in targets.items():
            assert (values(cluster, topic), places(broker, topic)) == ([b"new"], {0: path})


def hang_move(cluster, topic):
    """The move has renamed its copy, and waits for the target's journal."""
    broker = cluster[3]
    broker.fault("STALL on journal")
    assert log_dirs.alter(broker, topic, {0: broker.second}) == [NONE]
    until("the copy", lambda: os.path.exists(f"{broker.second}/{topic}-0"))


def test_a_replica_gets_the_changes_that_it_missed_during_its_move():
    with started() as (cluster, broker):
        create_in(cluster, broker.first, "t", [3])
        hang_move(cluster, "t")
        cluster.alter_configs(TOPIC, "t", {"retention.ms": "-1", "ottla.read.only": "true"})
        check_metadata_goes_on(cluster)
        broker.heal()
        log_dirs.wait_places(broker, "t", {0: broker.second})
        with cluster.connect(3) as client:
            until("t", lambda: client.produce("t", 0, batch([b"x"]))[0] == POLICY_VIOLATION)
        assert values(cluster, "t") == [b"old"]


def test_a_topic_is_recreated_during_its_move():
    with started() as (cluster, broker):
        create_in(cluster, broker.first, "t", [3])
        hang_move(cluster, "t")
        delete(cluster, "t")
        request_topic(cluster, "t", [3])
        check_metadata_goes_on(cluster)
        broker.heal()
        assert cluster.produce("t", 0, batch([b"new"])) == 0
        cluster.restart(3)
        assert values(cluster, "t") == [b"new"]


def hang_discard(cluster):
    """The replica has lost its segment, and waits for the removal of the rest."""
    broker = cluster[3]
    create_in(cluster, broker.second, "t", [1, 2, 3])
    cluster.stop(3)
    os.unlink(f"{broker.second}/t-0/{0:020}.log")
    broker.fault("HOLD rename")
    cluster.start(3)
    until("the discard", lambda: os.path.exists(broker.trigger + ".held"))


def test_a_replica_is_reassigned_during_its_discard():
    with started() as (cluster, broker):
        hang_discard(cluster)
        assert cluster.reassign("t", [1, 2]) == NONE
        cluster.wait_replicas("t", [1, 2])
        check_metadata_goes_on(cluster)
        broker.heal()
        until("the removal", lambda: "was reassigned to other brokers" in broker.log())
        assert places(broker, "t") == {}


def gauge(broker, name):
    (value,) = metrics.Scrape(broker).values(f"ottla_log_dir_{name}", path=broker.second)
    return value


def stall(cluster):
    """A write waits in the second directory."""
    broker = cluster[3]
    create_in(cluster, broker.second, "t", [1, 2, 3])
    broker.fault("STALL")
    cluster.produce("t", 0, batch([b"new"]))
    until("the stall", lambda: gauge(broker, "stalled_seconds") > 0)


@cases.tag("ci")
def test_a_hung_directory_fails_and_the_broker_stops():
    with started(TIMEOUT) as (cluster, broker):
        create_in(cluster, broker.second, "sole", [3])
        stall(cluster)
        log_dirs.wait_places(broker, "t", {0: broker.first})
        assert gauge(broker, "offline") == 1 and f"{broker.second} hangs" in broker.log()
        findings = run_ottla("doctor", "-b", broker.bootstrap, status=1).stdout
        assert f"{broker.second} is offline" in " ".join(findings.split())
        with cluster.connect(3) as client:
            assert client.fetch("sole", 0, 0).error == STORAGE_ERROR
        cluster.stop(3)
        broker.heal()
        cluster.start(3)
        cluster.give_lead("t", 0, 3)
        assert (values(cluster, "t"), values(cluster, "sole")) == ([b"old", b"new"], [b"old"])


@cases.tag("slow")
def test_a_stalled_directory_gets_no_replicas_and_does_not_prevent_a_stop():
    with started() as (cluster, broker):
        stall(cluster)
        cluster.create_on("new", *[[3]] * 4)
        assert set(places(broker, "new").values()) == {broker.first}
        broker.stop_timeout_s = 60
        cluster.stop(3)
        assert "is offline" not in broker.log()


@cases.tag("ci")
def test_the_broker_stops_while_its_probe_of_a_failed_directory_hangs():
    with started() as (cluster, broker):
        create_in(cluster, broker.second, "t", [3])
        broker.fault("EIO")
        with cluster.connect(3) as client:
            assert client.produce("t", 0, batch([b"new"]))[0] != NONE
        wait_log(broker, "is offline, and so are its replicas")
        broker.fault("STALL")
        until("the probe", lambda: gauge(broker, "stalled_seconds") > 0)
        cluster.stop(3)


def test_a_replica_resumes_when_the_target_of_its_move_fails():
    with started(TIMEOUT) as (cluster, broker):
        create_in(cluster, broker.first, "t", [3])
        hang_move(cluster, "t")
        assert cluster.produce("t", 0, batch([b"new"])) == 1
        assert places(broker, "t") == {0: broker.first}


def test_a_replica_whose_discard_hangs_is_rebuilt():
    with started(TIMEOUT) as (cluster, broker):
        hang_discard(cluster)
        log_dirs.wait_places(broker, "t", {0: broker.first})
        cluster.give_lead("t", 0, 3)
        assert values(cluster, "t") == [b"old"]


@cases.tag("ci")
def test_compaction_goes_on_in_the_other_directory():
    def overwrite(topic):
        cluster.alter_configs(TOPIC, topic, compacted)
        for value in (b"1", b"2", b"3"):
            cluster.produce(topic, 0, batch([value], key=b"k"))

    compacted = {
        "cleanup.policy": "compact",
        "internal.segment.bytes": "100",
        "min.cleanable.dirty.ratio": "0",
    }
    with started(TIMEOUT | {"log.cleaner.backoff.ms": 50}) as (cluster, broker):
        create_in(cluster, broker.second, "t", [3])
        broker.fault("STALL on .log.")  # the cleaner's temporary segment
        overwrite("t")
        wait_log(broker, f"{broker.second} hangs")
        overwrite("healthy")
        until("the compaction", lambda: b"1" not in values(cluster, "healthy"))


def test_a_hung_metadata_directory_fails_and_recovers():
    with Faulty(TIMEOUT) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            assert client.produce("t", 0, batch([b"old"])) == (NONE, 0)
            broker.fault("STALL")
            assert client.produce("t", 0, batch([b"unknown"]))[0] != NONE
            assert client.produce("t", 0, batch([b"rejected"]))[0] == STORAGE_ERROR
        broker.heal()
        until("the restart", lambda: broker.log().count("ready after") == 2)
        with Client(broker.port) as client:
            assert b"old" in client.fetch("t", 0, 0).records
            assert client.produce("t", 0, batch([b"new"]))[0] == NONE


def test_commits_do_not_hide_a_hung_write_that_producers_wait_for():
    """The journal goes on syncing the commits, while unwritten batches fill their memory."""
    settings = TIMEOUT | {"ottla.memory.bytes": 48 << 20, "checkpoint.interval.ms": 1000}
    data = batch([bytes(20000)])
    with Faulty(settings) as broker, Client(broker.port) as client:
        client.create_topic("t")
        client.find_coordinator("g")
        until("a commit", lambda: client.commit("g", {("t", 0): 0}) == {("t", 0): NONE})
        broker.fault("STALL on /t-0/")
        with Client(broker.port, timeout_s=2) as producer, contextlib.suppress(TimeoutError):
            while producer.produce("t", 0, data)[0] == NONE:
                client.commit("g", {("t", 0): 0})
        until("the failure", lambda: client.commit("g", {("t", 0): 0}) != {("t", 0): NONE})
        wait_log(broker, "hangs: its I/O has made no progress")
        broker.heal()
        until("the restart", lambda: broker.log().count("ready after") == 2)


@cases.tag("slow")
def test_a_slow_disk_does_not_fail():
    with Faulty({"ottla.log.dir.io.timeout.ms": 4000}) as broker, Client(broker.port) as client:
        client.create_topic("t")
        broker.fault("DELAY 1500")
        for offset in range(5):
            assert client.produce("t", 0, batch([b"x"])) == (NONE, offset)
        broker.heal()


@cases.tag("slow")
def test_a_pause_does_not_count():
    pause_s = 8
    with started() as (cluster, broker):
        stall(cluster)
        before = gauge(broker, "stalled_seconds")
        cluster.pause(3)
        time.sleep(pause_s)
        cluster.resume(3)
        until("the next check", lambda: gauge(broker, "stalled_seconds") > before)
        assert gauge(broker, "stalled_seconds") < before + pause_s


if __name__ == "__main__":
    cases.main("disk", globals())
