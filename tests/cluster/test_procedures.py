#!/usr/bin/env python3
"""The guide's procedures, with default settings, dedicated controllers and running clients.
tests/upgrade/test_guide.py has the upgrade."""

import contextlib
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import toolchains
from client import until, wait_for, wait_log
from cluster import NO_LEADER
from commands import run_ottla
from test_erasure import holders
from test_mirror_guide import STANDBY, steps

TAGS = {"*": "slow impatient"}
ERASURE_S = 15 * 60  # five minutes until the retention check, and ten for the journal


@contextlib.contextmanager
def running(settings=None, brokers=3, **options):
    from production import Applications, Production

    with Production(settings, brokers) as cluster, Applications(cluster, **options) as applications:
        cluster.wait_healthy()
        yield cluster, applications


@contextlib.contextmanager
def store():
    with tempfile.TemporaryDirectory(prefix="ottla-store-") as folder:
        yield {"ottla.remote.url": f"file://{folder}"}


def wait_committed(cluster):
    """The group's offset in its only partition, once that is above 0."""

    def offset():
        described = cluster.ottla("group", "describe", "billing", "--json", status=None)
        found = described.returncode == 0 and cluster.json("group", "describe", "billing")
        return found and found["partitions"] and found["partitions"][0]["committed"]

    return wait_for("a commit", offset, 60, 0.5)


def is_all_offline(cluster):
    topics = cluster.metadata(cluster.running()[0])["topics"]
    return all(one["leaderId"] == NO_LEADER for topic in topics for one in topic["partitions"])


def test_a_rolling_restart():
    with running() as (cluster, applications):
        cluster.roll(applications)
        applications.check()


def test_each_node_is_replaced():
    with running() as (cluster, applications):
        for node in cluster:
            cluster.destroy(node)
            applications.wait_more()
            cluster.start(node)
            cluster.wait_healthy()
        applications.check()


def test_a_deleted_topic_is_restored():
    with store() as settings, running(settings) as (cluster, applications):
        wait_committed(cluster)
        saved = list(applications.producer.acked)
        cluster.ottla("backup", "create")
        applications.producer.wait_more(200)  # so the consumer is far beyond the backup's end
        applications.wait_more()
        cluster.ottla("topic", "delete", "orders", "--yes")
        applications.producer.wait_more()
        deleted = applications.mark()
        applications.producer.wait_more(20)
        cluster.ottla("restore", "orders")
        applications.check(deleted)
        assert set(saved) <= set(cluster.stored())
        cluster.wait_healthy()


def test_a_cluster_is_restored_under_its_clients():
    from production import Applications

    with store() as settings, running(settings, has_transactions=False) as (cluster, old):
        committed = wait_committed(cluster)
        cluster.ottla("backup", "create")
        saved = cluster.stored()[:committed]
        cluster.destroy(*cluster)
        for node in cluster:
            cluster[node].overrides["ottla.restore.url"] = settings["ottla.remote.url"]
        lost = len(old.producer.acked)
        cluster.start_all()
        until(
            "the restore", lambda: any("restore is complete" in cluster[n].log() for n in cluster)
        )
        old.close()
        with Applications(cluster, first=10**6) as new:
            new.check()
        stored = cluster.stored()
        assert stored[:committed] == saved and set(old.producer.acked[lost + 5 :]) <= set(stored)
        assert not set(saved) & set(new.consumer.acked)
        cluster.ottla("backup", "create")
        cluster.wait_healthy()


def test_failover_and_failback():
    from production import Applications, Production

    headings = ("Replicate to another datacenter", "Failover", "Failback", "Planned switchover")
    with Production(name="east") as east, Production(name="west") as west:
        addresses = {"east": east.bootstrap, "west": west.bootstrap}
        (protect,), (fail_over,), (reverse,), (swap,) = (
            steps(STANDBY, heading, west[1].own_dir, **addresses) for heading in headings
        )
        with Applications(east, has_transactions=False):
            protect()
            copied = west.stored()[: wait_committed(west)]
            for node in east:
                east.kill(node)
            fail_over()
            east.start_all()  # its clients return too, and write what the failback drops
        with Applications(west, first=10**6, has_transactions=False) as second:
            reverse()
            second.check()
            assert not set(copied) & set(second.consumer.acked)
        swap()
        with Applications(east, first=2 * 10**6, has_transactions=False) as third:
            third.check()
        assert set(copied + second.producer.acked) <= set(east.stored())
        assert set(second.producer.acked) <= {*second.consumer.acked, *third.consumer.acked}
        assert not set(second.consumer.acked) & set(third.consumer.acked)
        until("the standby", lambda: west.stored() == east.stored())


def test_a_lost_majority_is_recovered():
    with running() as (cluster, applications):
        cluster.destroy(4, 5)
        until("the outage", lambda: is_all_offline(cluster))
        cluster.ottla("cluster", "recover", status=1)
        cluster.ottla("cluster", "recover", "--accept-loss")
        applications.wait_more()
        recovered = applications.mark()
        for node in (4, 5):
            cluster.start(node)
        cluster.wait_healthy()
        applications.check(recovered)


def test_a_sole_replica_is_recovered():
    with running({"default.replication.factor": 1}) as (cluster, applications):
        wait_committed(cluster)
        node = cluster.wait_leader("orders")
        cluster.destroy(node)
        cluster.start(node)
        wait_log(cluster[node], "orders-0 has no leader, because its only replica")
        preview = ("cluster", "recover")
        until("the preview", lambda: "can be elected" in cluster.ottla(*preview, status=1).stdout)
        lost = applications.mark()
        cluster.ottla("cluster", "recover", "--accept-loss")
        cluster.wait_healthy()
        applications.check(lost)


def recover_quorum(cluster, node, *words, **options):
    overrides = cluster[node].command()[2:]
    return run_ottla("recover", "--cluster-id", cluster.cluster_id, *words, *overrides, **options)


def test_a_lost_quorum_is_rebuilt():
    with running() as (cluster, applications):
        cluster.destroy(2, 3)
        for node in (2, 3):
            cluster.start(node)
        applications.wait_more()
        for node in cluster:
            cluster.stop(node)
        assert "ends in term" in recover_quorum(cluster, 1, status=1).stdout
        assert "is now the only voter" in recover_quorum(cluster, 1, "--accept-loss").stdout
        for node in cluster:
            cluster.start(node, wait=False)
        cluster.wait_healthy()
        applications.check()
        cluster.ottla("topic", "create", "later")


def test_data_is_erased():
    with running() as (cluster, applications):
        compacted = ("-c", "cleanup.policy=compact", "-c", "max.compaction.lag.ms=1m")
        cluster.ottla("topic", "create", "customers", *compacted)
        for topic in ("customers", "truncated", "deleted"):
            cluster.ottla("produce", topic, "-k", "45", "erase-me")

        def left():
            return [path for node in cluster for path in holders(cluster[node], b"erase-me")]

        assert left()
        cluster.ottla("produce", "customers", "--json", stdin='{"key": "45", "value": null}\n')
        cluster.ottla("topic", "truncate", "truncated", "--yes")
        cluster.ottla("topic", "delete", "deleted", "--yes")
        try:
            wait_for("the erasure", lambda: not left(), ERASURE_S, 20)
        finally:
            print(left())
        applications.check()


if __name__ == "__main__":
    toolchains.enter_venv("cluster")
    cases.main("cluster", globals())
