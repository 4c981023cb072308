#!/usr/bin/env python3
"""A replica that fails while it runs returns by itself, and a stuck broker does not say healthy."""

import contextlib
import json
import os
import resource
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import delayed
import health
import log_dirs
import metrics
from client import LOST, NONE, STORAGE_ERROR, Client, Tail, batch, read_batches, until, wait_log
from cluster import Cluster
from commands import run_ottla
from faulty import Faulty
from http_api import Api
from log_dirs import SMALL
from test_journal_device import declare_lost, new_broker

LARGE = Tail(bytes(500_001))
# Each partition after the first joins its partition group.
SHARED = {"ottla.topic.partition.groups": 1}
# All batches go through the journal.
JOURNALED = {"ottla.journal.bypass.bytes": 0}
STAY = {"auto.leader.rebalance.enable": "false"}


@contextlib.contextmanager
def without_descriptors(*brokers):
    limits = resource.prlimit(brokers[0].pid, resource.RLIMIT_NOFILE)
    for broker in brokers:
        resource.prlimit(broker.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    try:
        yield
    finally:
        for broker in brokers:
            resource.prlimit(broker.pid, resource.RLIMIT_NOFILE, limits)


def grow(client, count):
    topics = [{"name": "t", "count": count, "assignments": None}]
    (result,) = client.call("CreatePartitions", 0, topics=topics, timeoutMs=30000)["results"]
    assert result["errorCode"] == NONE, result


def values(client, topic="t", partition=0):
    found = client.fetch_to_end(topic, partition)
    assert found["errorCode"] == NONE, found
    return [value for one in read_batches(found["records"]) for value in one.values]


def write_twice_the_journal(client):
    for _ in range(2 * SMALL["journal.size.bytes"] // len(LARGE.data) + 1):
        assert client.produce("other", 0, batch([b"x"], tail=LARGE))[0] == NONE


def status(broker):
    done = run_ottla("cluster", "status", "--json", "-b", broker.bootstrap, status=None)
    report = json.loads(done.stdout)
    assert done.returncode == (0 if report["healthy"] else 1), done
    return report


def assert_one_verdict(broker, problem, is_ready):
    """`cluster status`, the doctor, the HTTP API of the console, and readiness."""
    until(problem, lambda: problem in str(status(broker).get("problems")))
    assert not status(broker)["healthy"]
    assert problem in run_ottla("cluster", "status", "-b", broker.bootstrap, status=1).stdout
    findings = run_ottla("doctor", "-b", broker.bootstrap, status=1).stdout
    assert problem in " ".join(findings.split())
    cluster = Api(broker).get("/cluster")
    assert not cluster["healthy"] and problem in str([one["problem"] for one in cluster["brokers"]])
    assert metrics.get(broker, "/health/ready")[0] == (200 if is_ready else 503)


def test_a_replica_returns_after_a_new_partition_could_not_be_opened():
    with Faulty(SHARED) as broker, Client(broker.port) as client:
        client.create_topic("t")
        assert client.produce("t", 0, batch([b"before"])) == (NONE, 0)
        with without_descriptors(broker):
            grow(client, 2)
            assert client.produce("t", 0, batch([b"rejected"]))[0] == STORAGE_ERROR
        assert "The replica of t-0,1 is offline" in broker.log()
        for partition in (0, 1):
            client.wait_leader("t", partition)
            assert client.produce("t", partition, batch([b"after"]))[0] == NONE
        assert values(client) == [b"before", b"after"]
        assert broker.log().count("Starting Ottla") == 1


def check_journal_is_free(configs):
    settings = SMALL | SHARED | JOURNALED | metrics.listener()
    with Faulty(settings) as broker:
        with Client(broker.port) as client:
            client.create_topic("t", **configs)
            client.create_topic("other")
            assert client.produce("t", 0, batch([b"before"])) == (NONE, 0)
            broker.fault("EMFILE list /t-1")
            grow(client, 2)
            write_twice_the_journal(client)
            assert client.fetch("t", 0, 0).error == STORAGE_ERROR
            assert_one_verdict(broker, "offline replicas", is_ready=True)
        broker.kill9()
        broker.heal()
        broker.start()
        with Client(broker.port) as client:
            client.wait_leader("t", 0)
            assert values(client) == [b"before"]
        assert status(broker)["healthy"]


def test_an_offline_replica_does_not_pin_the_journal():
    check_journal_is_free({})


def test_an_offline_replica_keeps_its_cached_records():
    check_journal_is_free({"write.caching": "true", "flush.ms": 600000})


def isr(cluster, node):
    return sorted(cluster.partition(node, "t", 0)["isrNodes"])


@cases.tag("ci")
def test_offline_followers_leave_the_isr_of_an_idle_partition_and_return():
    with Cluster(3, STAY, kind=Faulty) as cluster:
        cluster.create_topic("t", ottla_delayed_delivery_enable="true")
        cluster.produce("t", 0, batch([b"before"]))
        cluster.give_lead("t", 0, 1)
        cluster[2].fault("EMFILE list /delay-")
        delayed.produce(cluster, "t", delayed.batch([(b"later", delayed.after(100))]))
        wait_log(cluster[2], "The replica of t-0 is offline")
        until("the ISR", lambda: isr(cluster, 1) == [1, 3])
        assert "offline or recovering" in cluster[1].log() and not status(cluster[1])["healthy"]
        cluster[2].heal()
        until("a healthy cluster", lambda: status(cluster[1])["healthy"])
        assert cluster[2].log().count("Starting Ottla") == 1
        for node in cluster:  # the rolling restart of the manual
            cluster.restart(node)
            until("a healthy cluster", lambda: health.says_healthy(cluster.bootstrap))
        cluster.give_lead("t", 0, 2)
        delayed.wait_value(cluster, "t", b"later")


@cases.tag("ci")
def test_a_discarded_replica_that_cannot_be_opened_still_recovers():
    with Cluster(3, STAY | {"ottla.log.level": "debug"}, kind=Faulty) as cluster:
        cluster.create_topic("t")
        cluster.produce("t", 0, batch([b"old"]))
        until("the ISR", lambda: isr(cluster, 1) == [1, 2, 3])
        broker = cluster[3]
        cluster.stop(3)
        os.unlink(f"{broker.data_dir}/t-0/{0:020}.log")
        broker.fault("HOLD rename")
        cluster.start(3)
        until("the discard", lambda: os.path.exists(broker.trigger + ".held"))
        broker.fault("EMFILE open /checkpoint")
        wait_log(broker, "It is offline and keeps its data")
        broker.heal()
        wait_log(broker, "The recovering replica of t-0 has caught up")


@cases.tag("ci")
def test_a_journal_that_stays_full_fails_its_directory_and_names_the_replica():
    settings = SMALL | JOURNALED | metrics.listener() | {"ottla.log.dir.io.timeout.ms": 25000}
    with Faulty(settings) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            client.create_topic("other")
            assert client.produce("t", 0, batch([b"before"])) == (NONE, 0)
        broker.kill9()
        broker.fault("EMFILE open /groups/1/")  # it cannot spill its records either
        broker.start()
        with Client(broker.port, 3) as client, contextlib.suppress(*LOST):
            write_twice_the_journal(client)
        assert_one_verdict(broker, "storage stalled", is_ready=False)
        assert "it waits for the replica of t-0" in broker.log()
        until("the restart", lambda: broker.log().count("Starting Ottla") >= 3)
        broker.heal()
        until("a healthy broker", lambda: health.says_healthy(broker.bootstrap))
        with Client(broker.port) as client:
            assert values(client) == [b"before"]


@cases.tag("ci")
def test_a_hung_data_disk_gives_up_its_leaderships_although_the_journal_goes_on():
    cluster = Cluster(3, STAY | {"checkpoint.interval.ms": 1000}, voters=1, kind=Faulty)
    broker = cluster[3]
    broker.overrides |= metrics.listener() | {"ottla.journal.dirs": f"{broker.own_dir}/fast"}
    broker.first, broker.second = log_dirs.spread(broker)
    broker.preload(broker.trigger, broker.second)
    with cluster:
        cluster.create_on("t", [3, 1, 2])
        cluster.produce("t", 0, batch([b"old"]))
        log_dirs.move(broker, "t", {0: broker.second})
        cluster.give_lead("t", 0, 3)
        broker.fault("STALL")
        cluster.produce("t", 0, batch([b"new"]))
        cluster.wait_leader("t", other_than=3)
        assert_one_verdict(broker, "storage stalled", is_ready=False)
        broker.heal()
        until("a healthy cluster", lambda: status(cluster[1])["healthy"])


def check_saved(configs, stops_at_once):
    broker = new_broker({"checkpoint.interval.ms": 600000})
    broker.preload(broker.trigger, broker.root)
    written = [b"%d" % number for number in range(20)]
    with broker:
        with Client(broker.port) as client:
            client.create_topic("t", 4, **configs)
            client.create_topic("synced")
            for value in written:
                for partition in range(4):
                    assert client.produce("t", partition, batch([value]))[0] == NONE
            broker.fault("EIO")
            client.produce("t", 0, batch([b"late"]))
            assert client.produce("synced", 0, batch([b"rejected"]))[0] != NONE
        if stops_at_once:
            broker.stop()
        else:
            wait_log(broker, "a restart is safe")
            broker.kill9()
        assert "Saving the committed records is done" in broker.log()
        broker.heal()
        shutil.rmtree(broker.root)
        assert declare_lost(broker) == 1
        broker.start()
        with Client(broker.port) as client:
            for partition in range(4):
                client.wait_leader("t", partition)
                assert values(client, "t", partition)[: len(written)] == written


def test_a_dead_journal_device_loses_no_committed_record():
    check_saved({}, stops_at_once=False)


def test_a_stop_waits_until_the_records_are_saved():
    check_saved({}, stops_at_once=True)


def test_a_dead_journal_device_loses_no_cached_record():
    check_saved({"write.caching": "true", "flush.ms": 600000}, stops_at_once=False)


def test_no_restart_is_called_safe_if_the_data_disk_fails_too():
    broker = new_broker()
    disks = f"{broker.own_dir}/disks"
    broker.overrides |= {"log.dirs": f"{disks}/data", "ottla.journal.dirs": f"{disks}/fast"}
    broker.preload(broker.trigger, disks)
    with broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            assert client.produce("t", 0, batch([b"old"])) == (NONE, 0)
            broker.fault("EIO")
            assert client.produce("t", 0, batch([b"rejected"]))[0] != NONE
        wait_log(broker, "Some committed records are only in")  # either device may fail first
        assert "a restart is safe" not in broker.log()
        broker.kill9()


if __name__ == "__main__":
    cases.main("disk", globals())
