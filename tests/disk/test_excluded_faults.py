#!/usr/bin/env python3
"""The worst outcomes of rare faults on real processes, most of which no simulator injects.

docs/internals/simulators.md#simulator-limits lists them. Node 1 is the only controller.
"""

import contextlib
import os
import re
import shutil
import struct
import sys
import tempfile
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "cluster")]

import cases
import checkpoint_files
import histories
import journal_dump
import log_dirs
import tiering
import volumes
from client import NONE, batch, read_batches, until, wait_equal, wait_log
from cluster import Cluster
from commands import run_ottla
from disk_files import evict, flip, skip_without_eviction
from faulty import Faulty, HeldClock
from format_level import FORMAT_LEVEL, level_of
from steering import OFFSETS, commit, coordinator, started
from test_quorum import (
    DUPLICATE_VOTER,
    VOTER_NOT_FOUND,
    add_voter,
    guarded,
    remove_voter,
    wait_members,
)
from test_voters import create, set_bootstrap, voting_cluster, wait_directory
from test_voters import wipe as wipe_voter
from transactional import TransactionalProducer
from volumes import copies, restore, run, snapshot, stored, stored_values, write

TOPIC, BROKER = 2, 4
HOUR_MS = 3600_000
NO_CHECKPOINTS = {"checkpoint.interval.ms": HOUR_MS}
ONE_COORDINATOR = {
    "offsets.topic.num.partitions": 1,
    "offsets.topic.replication.factor": 1,
    "transaction.state.log.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
}


def served(cluster, node=None):
    """The batches that the node, or else the leader, gives a consumer."""

    def fetched():
        with cluster.connect(node or cluster.wait_leader("t")) as client:
            part = client.fetch_to_end("t", 0)
        return part["errorCode"] == NONE and part

    return read_batches(until("a fetch", fetched)["records"])


def wait_values(cluster, values):
    """A produce that was repeated may have stored its value twice."""

    def read():
        return list(dict.fromkeys(value for one in served(cluster) for value in one.values))

    wait_equal("the records", read, values)


def wipe(cluster, node):
    shutil.rmtree(cluster[node].data_dir)


def segment(folder):
    return Path(folder, "t-0", f"{0:020}.log")


def checkpoint(cluster, node):
    paths = checkpoint_files.split(cluster[node].data_dir)
    (path,) = (one for group, one in paths.items() if group != 0)
    return path


def corrupt_checkpoint(cluster, node):
    flip(checkpoint(cluster, node), -20)


def lose_journal(cluster, node):
    broker = cluster[node]
    shutil.rmtree(broker.overrides["ottla.journal.dirs"])
    said = run_ottla("server", *broker.command()[2:], status=1)
    (lost,) = re.findall(r"add (\S+) to ottla.journal.lost.ids", said.stdout + said.stderr)
    broker.overrides["ottla.journal.lost.ids"] = lost


@contextlib.contextmanager
def with_journal_devices():
    cluster = volumes.new_cluster()
    with cluster:
        until("the level", lambda: all(level_of(cluster, n) == FORMAT_LEVEL for n in cluster))
        for node in (2, 3, 4):
            cluster[node].overrides["ottla.journal.dirs"] = cluster[node].own_dir + "/fast"
            cluster.restart(node)
        cluster.wait_brokers(4)
        yield cluster


def leave_behind(cluster, replicas):
    """Stops the last replica after two records. Returns these and three later ones."""
    cluster.create_on("t", replicas)
    values = write(cluster, b"early", 2)
    volumes.wait_equal(cluster, values, replicas)
    cluster.stop(replicas[-1])
    values += write(cluster, b"late", 3)
    volumes.wait_equal(cluster, values, replicas[:-1])
    return values


def start(cluster, *nodes):
    for node in nodes:
        cluster.start(node, wait=False)
    for node in nodes:
        cluster[node].wait_ready()


def elect_uncleanly(cluster):
    until("a survivor", lambda: any(row["survivor"] for row in run(cluster, "cluster", "recover")))
    return tiering.ottla(cluster, "cluster", "recover", "--accept-loss")


def all_newest_copies_lose_their_raft_state(replicas, damage):
    """Their logs still have every record, so the unclean election must choose one of them."""
    with with_journal_devices() as cluster:
        values = leave_behind(cluster, replicas)
        for node in replicas[:-1]:
            cluster.stop(node)
        for node in replicas[:-1]:
            damage(cluster, node)
        start(cluster, *replicas)
        elect_uncleanly(cluster)
        wait_values(cluster, values)
        volumes.wait_equal(cluster, values, replicas)


@cases.tag("slow")
def test_the_only_current_copy_of_two_has_a_corrupt_checkpoint():
    all_newest_copies_lose_their_raft_state([2, 3], corrupt_checkpoint)


@cases.tag("slow")
def test_the_only_current_copy_of_two_loses_its_journal():
    all_newest_copies_lose_their_raft_state([2, 3], lose_journal)


@cases.tag("slow")
def test_both_current_copies_of_three_have_corrupt_checkpoints():
    all_newest_copies_lose_their_raft_state([2, 3, 4], corrupt_checkpoint)


@cases.tag("slow")
def test_both_current_copies_of_three_lose_their_journals():
    all_newest_copies_lose_their_raft_state([2, 3, 4], lose_journal)


@cases.tag("slow")
def test_two_replicas_are_corrupt_in_different_places():
    with volumes.new_cluster() as cluster:
        cluster.create_on("t", [2, 3])
        values = write(cluster, b"value", 20)
        volumes.wait_equal(cluster, values, (2, 3))
        for node in (2, 3):
            cluster.stop(node)
        for node in (2, 3):
            path = segment(cluster[node].data_dir)
            flip(path, path.read_bytes().rindex(values[node]))
        start(cluster, 2, 3)
        cluster.wait_leader("t")
        run(cluster, "scrub", "start", "--wait")
        volumes.wait_equal(cluster, values, (2, 3))
        wait_values(cluster, values)


@cases.tag("slow")
def test_a_checkpoint_looks_like_that_of_a_later_release():
    with volumes.new_cluster() as cluster:
        cluster.create_on("t", [2, 3, 4])
        values = write(cluster, b"value", 3)
        volumes.wait_equal(cluster, values)
        cluster.stop(4)
        path = checkpoint(cluster, 4)
        flip(path, re.search(rb"\d", path.read_bytes()).start(), 3)
        cluster.start(4)
        values += write(cluster, b"more", 1)
        volumes.wait_equal(cluster, values)


def start_throttled_move(cluster, before, after):
    """The copy takes some seconds. Returns the values."""
    cluster.create_on("t", before)
    cluster.alter_configs(TOPIC, "t", {"follower.replication.throttled.replicas": "*"})
    cluster.alter_configs(BROKER, "", {"follower.replication.throttled.rate": "1000000"})
    values = write(cluster, bytes(100_000), 20)
    for node in before:  # empties the in-memory Raft log
        cluster.restart(node)
    cluster.wait_leader("t")
    assert cluster.reassign("t", after) == NONE
    for node in {*before, *after} & set(cluster.running()):
        until(
            "the move", lambda n=node: {*after} <= {*cluster.partition(n, "t", 0)["replicaNodes"]}
        )
    return values


def voters_change_without_the_controller(cluster, before, after):
    values = start_throttled_move(cluster, before, after)
    cluster.kill(1)
    until("the voters", lambda: {*cluster.partition(2, "t", 0)["isrNodes"]} >= {*after})
    return values + write(cluster, b"replicated", 3)


@cases.tag("slow")
def test_one_of_two_loses_its_disk_after_the_voters_have_changed():
    with volumes.new_cluster() as cluster:
        values = voters_change_without_the_controller(cluster, [2, 3], [2, 4])
        for node in (2, 3, 4):
            cluster.kill(node)
        wipe(cluster, 2)
        start(cluster, 1, 2, 3)
        until("a survivor", lambda: any(r["survivor"] for r in run(cluster, "cluster", "recover")))
        cluster.start(4)
        values += write(cluster, b"new", 1)
        volumes.wait_equal(cluster, values, (2, 4))


@cases.tag("slow")
def test_a_sole_replica_loses_its_disk_after_the_voters_have_changed():
    with volumes.new_cluster() as cluster:
        values = voters_change_without_the_controller(cluster, [2], [2, 3, 4])
        for node in (2, 3, 4):
            cluster.kill(node)
        wipe(cluster, 2)
        start(cluster, 1, 2)
        wait_log(cluster[2], "No local data for t-0")
        assert cluster.partition(2, "t", 0)["leaderId"] == -1
        start(cluster, 3, 4)
        values += write(cluster, b"new", 1)
        volumes.wait_equal(cluster, values)


@cases.tag("slow")
def test_a_sole_replica_loses_its_disk_before_the_voters_have_changed():
    with volumes.new_cluster() as cluster:
        cluster.create_on("t", [2])
        values = write(cluster, b"old", 3)
        cluster.kill(4)
        assert cluster.reassign("t", [2, 3, 4]) == NONE
        until("a copy", lambda: stored_values(cluster[3].data_dir) == set(values))
        cluster.kill(2)
        wipe(cluster, 2)
        start(cluster, 2, 4)
        until("a survivor", lambda: any(r["survivor"] for r in run(cluster, "cluster", "recover")))
        run(cluster, "cluster", "recover", "--accept-loss")
        values += write(cluster, b"new", 1)
        volumes.wait_equal(cluster, values)


def with_clock(cluster, *nodes):
    clock = HeldClock()
    for node in nodes:
        cluster[node].env = {**cluster[node].env, **clock.env}
    return clock


def raise_epoch_above_clock(cluster, clock):
    """Node 4 brings its min term. Nodes 2 and 3 would notice a restore if they restarted too."""
    cluster.pause(3)
    cluster.kill(4)
    cluster.start(4)
    until("the min term", lambda: cluster.partition(1, "t", 0)["leaderEpoch"] > 10**8)
    cluster.resume(3)
    clock.set_wall(-HOUR_MS)


@cases.tag("slow")
def test_snapshots_are_restored_with_clocks_that_are_behind():
    cluster = volumes.new_cluster()
    clock = with_clock(cluster, *cluster)
    with cluster:
        volumes.roll_back_majority(cluster, lambda: raise_epoch_above_clock(cluster, clock))
        cluster.restart(1)  # it forgets the leader epoch, as in a restore of the whole cluster
        acked = write(cluster, b"new", 3)
        volumes.wait_equal(cluster, acked, (2, 3))
        for node in (2, 3):
            cluster.kill(node)
        start(cluster, 4, 2)
        wait_log(cluster[2], "differs from that of its leader")
        cluster.start(3)
        volumes.wait_equal(cluster, acked + write(cluster, b"last", 1))


@cases.tag("slow")
def test_a_snapshot_has_placed_batches_above_its_checkpoint():
    """Nothing shows that the batch was committed, so it goes like any uncommitted entry."""
    with volumes.new_cluster(NO_CHECKPOINTS) as cluster:
        cluster.create_on("t", [2, 3, 4])
        old = write(cluster, b"old", 3)
        volumes.wait_equal(cluster, old)
        for node in (2, 3):
            volumes.snapshot_running(cluster, node)
        cluster.stop(3)
        cluster.give_lead("t", 0, 2)
        (large,) = write(cluster, b"x" * 100_000, 1)
        for node in (4, 2):
            cluster.kill(node)
        for node in (2, 3):
            restore(cluster, node)
        start(cluster, 2, 3)
        new = write(cluster, b"new", 1)
        cluster.start(4)
        volumes.wait_equal(cluster, old + new)
        assert large not in stored(cluster[4].data_dir)
        assert not copies(cluster, 4)


def place_coordinators(cluster):
    with cluster.connect(1) as client:
        client.wait_coordinator("g")
        client.wait_coordinator("app", 1)
    for topic in (OFFSETS, "__transaction_state"):
        cluster.reassign(topic, [1])
        cluster.wait_replicas(topic, [1])
    coordinator(cluster).close()


@cases.tag("slow")
def test_a_lost_disk_and_a_power_cut_take_both_cached_copies():
    settings = {**ONE_COORDINATOR, **NO_CHECKPOINTS, "log.flush.interval.ms": HOUR_MS}
    with volumes.new_cluster({**settings, "ottla.write.caching": "true"}) as cluster:
        place_coordinators(cluster)
        cluster.create_on("t", [2, 3, 4])
        kept = write(cluster, b"kept", 2)
        wait_equal("the follower", lambda: len(served(cluster, 4)), 2)
        cluster.stop(4)
        write(cluster, b"cached", 3)
        commit(cluster, "g", 5)
        for node in (2, 3):
            cluster.pause(node)
        for node in (2, 3):
            cluster.kill(node)
        wipe(cluster, 2)
        for path in Path(cluster[3].data_dir, "journal").glob("*.cache1"):
            path.unlink()
        start(cluster, 2, 3, 4)
        wait_values(cluster, kept + write(cluster, b"new", 5))
        with coordinator(cluster) as client:
            assert client.committed("g", [("t", 0)])["t", 0][0] == 2


@cases.tag("slow")
def test_a_record_with_acks_1_and_caching_is_lost_with_its_leadership():
    """Only the leader caches. Followers that did so too would wait for it after their kill."""
    cluster = volumes.new_cluster({"ottla.node.silent.ms": 5000})
    cluster[2].overrides["ottla.write.caching"] = "true"
    with cluster:
        cluster.create_on("t", [2, 3, 4])
        cluster.give_lead("t", 0, 2)
        values = write(cluster, b"committed", 2)
        with cluster.connect(2) as client:
            for node in (3, 4):
                cluster.pause(node)
            assert client.produce("t", 0, batch([b"only on the leader"]), acks=1) == (NONE, 2)
        for node in (2, 3, 4):
            cluster.kill(node)
        start(cluster, 3, 4)
        values += write(cluster, b"new", 1)
        cluster.start(2)
        volumes.wait_equal(cluster, values)
        wait_values(cluster, values)


def aborted_offsets(cluster):
    with cluster.connect(cluster.wait_leader("t")) as client:
        part = client.fetch_to_end("t", 0, committed=True)
    return [one["firstOffset"] for one in part["abortedTransactions"] or ()]


def test_a_late_write_joins_the_next_transaction_of_version_1():
    with started(1, ONE_COORDINATOR) as (cluster, client):
        cluster.create_topic("t")
        producer = TransactionalProducer(client, "app")
        producer.send("t", 0, [b"aborted"])
        producer.end(commit=False)
        until("the partition in the transaction", lambda: producer.add("t", 0) == NONE)
        producer.write("t", 0, [b"sent before the abort"])
        producer.end(commit=True)
        assert aborted_offsets(cluster) == [0]
        assert served(cluster)[2].values == [b"sent before the abort"]


def test_a_late_commit_replaces_a_newer_one():
    with started(1, ONE_COORDINATOR) as (cluster, client):
        cluster.create_topic("t")
        write(cluster, b"value", 3)
        for offset in (3, 1):
            commit(cluster, "g", offset)
        assert client.committed("g", [("t", 0)])["t", 0] == (1, NONE)


@cases.tag("slow")
def test_a_removal_that_fails_is_repeated():
    with volumes.new_cluster() as cluster:
        cluster.create_on("t", [2])
        values = write(cluster, b"old", 3)
        cluster.restart(2)
        unreadable = checkpoint(cluster, 2).parent / "unreadable"
        (unreadable / "content").mkdir(parents=True)
        unreadable.chmod(0)
        cluster.wait_leader("t")
        assert cluster.reassign("t", [3]) == NONE
        wait_log(cluster[2], "Cannot remove the files")
        assert stored_values(cluster[2].data_dir) == set(values)
        unreadable.chmod(0o700)
        log_dirs.wait_no_copy(cluster[2].data_dir, "t-0")
        wait_values(cluster, values)


@cases.tag("slow")
def test_voters_change_while_one_has_lost_its_disk():
    def case(cluster):
        create(cluster, 1, "before", 1)
        cluster.kill(3)
        wipe_voter(cluster, 3)
        until(
            "the addition", lambda: add_voter(cluster, 2, 4)["errorCode"] in (NONE, DUPLICATE_VOTER)
        )
        until(
            "the removal",
            lambda: remove_voter(cluster, 2, 1)["errorCode"] in (NONE, VOTER_NOT_FOUND),
        )
        wait_members(cluster, [2, 3, 4], [1])
        create(cluster, 2, "after", 1)
        cluster.kill(4)
        set_bootstrap(cluster)
        for node in (3, 4):
            cluster.start(node, wait=False)
        wait_directory(cluster, 3)
        for node in (3, 4):
            cluster[node].wait_ready()
            wait_equal(
                "the topics",
                lambda n=node: sorted(one["name"] for one in cluster.metadata(n)["topics"]),
                ["after", "before"],
            )

    guarded(voting_cluster(4, 3), case)


@cases.tag("slow")
def test_the_clock_of_a_leader_is_a_month_ahead():
    """The other two replicas know that no record has expired."""
    cleaning = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 100}
    cluster = volumes.new_cluster({**cleaning, "ottla.node.silent.ms": 5000})
    clock = with_clock(cluster, 2)
    with cluster:
        cluster.create_topic("short", retention_ms=1, replication=4)
        cluster.create_on("t", [2, 3, 4])
        for topic in ("t", "short"):
            cluster.give_lead(topic, 0, 2)
        values = write(cluster, b"value", 3)
        volumes.wait_equal(cluster, values)
        clock.set_wall(30 * 24 * HOUR_MS)
        for _ in range(4):  # each round shows that the leader's retention has run
            offset = cluster.produce("short", 0, batch([b"x"]))
            until(
                "the expiry", Path(cluster[2].data_dir, "short-0", f"{offset + 1:020}.log").exists
            )
        with cluster.connect(2) as client:
            assert client.list_offset("t", 0, -2)[2] == 0, "consumers skip the records"


@cases.tag("slow")
def test_the_clock_of_a_leader_of_a_tiered_topic_is_a_month_ahead():
    """Its retention raises the start offset of all replicas, and deletes remote segments."""
    settings = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 100}
    settings |= {"ottla.node.silent.ms": 5000, "remote.log.manager.task.interval.ms": 100}
    tiered = {"remote_storage_enable": "true", "internal_segment_bytes": 1024, "replication": 4}

    def start_offset(topic):
        with cluster.connect(2) as client:
            return client.list_offset(topic, 0, -2)[2]

    def fill(topic):
        return [cluster.produce(topic, 0, batch([bytes(600)])) for _ in range(3)][0]

    with tempfile.TemporaryDirectory() as store:
        settings |= {"ottla.remote.url": "file://" + store}
        cluster = volumes.new_cluster(settings | {"remote.log.storage.system.enable": "true"})
        clock = with_clock(cluster, 2)
        with cluster:
            for topic, retention_ms in (("t", 24 * HOUR_MS), ("short", 1)):
                cluster.create_topic(topic, retention_ms=retention_ms, **tiered)
                cluster.give_lead(topic, 0, 2)
            fill("t")
            for days in (0, 30, 30, 30):  # each round shows that the leader's retention has run
                clock.set_wall(days * 24 * HOUR_MS)
                offset = fill("short")
                until("the expiry", lambda offset=offset: start_offset("short") > offset)
            assert start_offset("t") == 0, "the records are deleted"


@cases.tag("slow")
def test_the_clock_of_a_leader_is_beyond_the_compaction_lag():
    cluster = volumes.new_cluster({"log.cleaner.backoff.ms": 50, "ottla.node.silent.ms": 5000})
    clock = with_clock(cluster, 2)
    compacted = {"cleanup_policy": "compact", "internal_segment_bytes": 1024}
    compacted["min_cleanable_dirty_ratio"] = 0

    def overwrite(topic):
        """Each batch fills a segment. Returns the first value, which the others supersede."""
        values = [os.urandom(600) for _ in range(3)]
        for value in values:
            cluster.produce(topic, 0, batch([value], key=b"key"))
        return values[0]

    def has(topic, value):
        with cluster.connect(2) as client:
            return value in client.fetch_to_end(topic, 0)["records"]

    with cluster:
        for topic, lag in (("t", 24 * HOUR_MS), ("eager", 0)):
            cluster.create_topic(topic, replication=4, min_compaction_lag_ms=lag, **compacted)
            cluster.give_lead(topic, 0, 2)
        first = overwrite("t")
        assert has("t", first)
        clock.set_wall(30 * 24 * HOUR_MS)
        for _ in range(3):  # each round shows that the leader's cleaner has run
            value = overwrite("eager")
            until("the cleaning", lambda value=value: not has("eager", value))
        assert has("t", first), "a consumer within the lag skips the record"


def restore_the_only_voter_of_two(stop):
    """Its partner is intact, and has the records that were acknowledged since."""
    with volumes.new_cluster({"ottla.node.silent.ms": 2000}) as cluster:
        values = leave_behind(cluster, [2, 3])
        snapshot(cluster, 2)
        start(cluster, 2, 3)
        values += write(cluster, b"on both", 3)
        volumes.wait_equal(cluster, values, (2, 3))
        stop(cluster, 2)
        restore(cluster, 2)
        cluster.start(2)
        values += write(cluster, b"new", 1)
        volumes.wait_equal(cluster, values, (2, 3))
        assert not copies(cluster, 3)


@cases.tag("slow")
def test_a_snapshot_of_the_only_voter_of_two_is_restored_after_a_stop():
    restore_the_only_voter_of_two(Cluster.stop)


@cases.tag("slow")
def test_a_snapshot_of_the_only_voter_of_two_is_restored_after_a_crash():
    restore_the_only_voter_of_two(Cluster.kill)


def restore_the_only_voter_without_its_partner(cluster):
    """Returns the values of the snapshot, and those that only the stopped partner has."""
    values = leave_behind(cluster, [2, 3])
    snapshot(cluster, 2)
    start(cluster, 2, 3)
    later = write(cluster, b"on both", 3)
    volumes.wait_equal(cluster, values + later, (2, 3))
    for node in (2, 3):
        cluster.kill(node)
    restore(cluster, 2)
    cluster.start(2)
    wait_equal(
        "the survivor", lambda: [r["survivor"] for r in run(cluster, "cluster", "recover")], [2]
    )
    return values, later


@cases.tag("slow")
def test_a_snapshot_of_the_only_voter_of_two_waits_for_its_partner():
    with volumes.new_cluster() as cluster:
        values, later = restore_the_only_voter_without_its_partner(cluster)
        cluster.start(3)
        volumes.wait_equal(cluster, values + later + write(cluster, b"new", 1), (2, 3))
        assert not copies(cluster, 3)


@cases.tag("slow")
def test_a_snapshot_of_the_only_voter_of_two_leads_once_the_loss_is_accepted():
    with volumes.new_cluster() as cluster:
        values, _ = restore_the_only_voter_without_its_partner(cluster)
        run(cluster, "cluster", "recover", "--accept-loss")
        volumes.wait_equal(cluster, values + write(cluster, b"new", 1), (2,))


@cases.tag("slow")
def test_a_snapshot_from_before_a_reassignment_waits_for_the_new_replicas():
    with volumes.new_cluster() as cluster:
        cluster.create_on("t", [3])
        assert cluster.reassign("t", [2]) == NONE  # so that its checkpoint names the only voter
        cluster.wait_replicas("t", [2])
        values = write(cluster, b"alone", 3)
        snapshot(cluster, 2)
        cluster.start(2)
        assert cluster.reassign("t", [2, 3, 4]) == NONE
        volumes.wait_equal(cluster, values)
        values += write(cluster, b"on all", 3)
        volumes.wait_equal(cluster, values)
        for node in (2, 3, 4):
            cluster.kill(node)
        restore(cluster, 2)
        cluster.start(2)
        wait_equal(
            "the survivor", lambda: [r["survivor"] for r in run(cluster, "cluster", "recover")], [2]
        )
        start(cluster, 3, 4)
        volumes.wait_equal(cluster, values + write(cluster, b"new", 1))
        assert not any(copies(cluster, node) for node in (2, 3, 4))


def test_a_snapshot_from_before_a_reassignment_keeps_its_journal_while_it_waits():
    def survivors():
        return [row["survivor"] for row in run(cluster, "cluster", "recover")]

    with volumes.new_cluster(NO_CHECKPOINTS) as cluster:
        cluster.create_on("t", [3])
        assert cluster.reassign("t", [2]) == NONE
        cluster.wait_replicas("t", [2])
        values = write(cluster, b"checkpointed", 3)
        cluster.restart(2)
        synced_bytes = len(stored(cluster[2].data_dir))
        values += write(cluster, b"in the journal", 3)
        cluster.kill(2)
        copy = shutil.copytree(cluster[2].data_dir, cluster[2].data_dir + ".snapshot")
        os.truncate(segment(copy), synced_bytes)  # a volume has only what was synced
        cluster.start(2)
        assert cluster.reassign("t", [2, 3, 4]) == NONE
        volumes.wait_equal(cluster, values)
        for node in (2, 3, 4):
            cluster.kill(node)
        restore(cluster, 2)
        for _ in range(2):
            cluster.start(2)
            until("a survivor", lambda: survivors() == [2])
            cluster.kill(2)
        cluster.start(2)
        elect_uncleanly(cluster)
        wait_values(cluster, values)


def test_a_snapshot_stays_suspect_until_its_replicas_have_stored_that():
    """The metadata directory must not call them checked before their own journal says so."""
    cluster = tiering.new_cluster(4, volumes.SETTINGS, voters=1, kind=Faulty)
    broker = cluster[2]
    second = log_dirs.spread(broker)[1]
    broker.preload(broker.trigger, second)
    broker.checks_health = False

    def start_serving():
        starts = broker.log().count("ready after")
        cluster.start(2)
        until("its start", lambda: broker.log().count("ready after") > starts)

    with cluster:
        cluster.create_on("t", [3, 2, 4])
        write(cluster, b"old", 3)
        log_dirs.move(broker, "t", {0: second})
        snapshot(cluster, 2)
        shutil.copytree(second, second + ".snapshot")
        start_serving()
        write(cluster, b"new", 3)
        cluster.stop(2)
        restore(cluster, 2)
        shutil.rmtree(second)
        os.rename(second + ".snapshot", second)
        broker.fault("DELAY 1000")
        start_serving()
        cluster.kill(2)
        broker.heal()
        start_serving()
        assert broker.log().count("may be an older copy") == 2


@cases.tag("slow")
def test_a_directory_fails_while_the_other_replica_is_corrupt():
    """The directory returns with the only good copy of one batch."""
    settings = {**volumes.SETTINGS, "ottla.log.dir.rebuild.delay.ms": 0}
    cluster = tiering.new_cluster(3, settings, voters=1, kind=Faulty)
    second = log_dirs.spread(cluster[3])[1]
    with cluster:
        until("the level", lambda: all(level_of(cluster, n) == FORMAT_LEVEL for n in cluster))
        cluster.create_on("t", [2, 3])
        values = write(cluster, b"value", 20)
        log_dirs.move(cluster[3], "t", {0: second})
        until("the copy", lambda: values[-1] in stored(second))
        for node in (3, 2):
            cluster.stop(node)
        path = segment(cluster[2].data_dir)
        flip(path, path.read_bytes().rindex(values[5]))
        os.rename(second, second + ".away")
        start(cluster, 2, 3)
        wait_log(cluster[3], "Rebuilding the replica of t-0")
        wait_log(cluster[2], "Offsets 5 to 5 ")
        cluster.stop(3)
        os.rename(second + ".away", second)
        cluster.start(3)
        log_dirs.wait_no_copy(second, "t-0")
        kept = [one.read_bytes() for one in Path(cluster[3].own_dir).rglob("t-0/*.log")]
        assert any(data.count(values[5]) == 2 for data in kept), "the only good copy is deleted"


@cases.tag("slow")
def test_restored_controllers_lack_only_the_last_change_of_a_killed_broker():
    with histories.stack(NO_CHECKPOINTS) as cluster:
        cluster.write(["old"], b"old")
        cluster.kill_controllers()
        for node in histories.CONTROLLERS:
            shutil.copytree(cluster[node].data_dir, cluster[node].data_dir + ".backup")
        cluster.resume_controllers()
        cluster.write(["t"], b"acknowledged")
        cluster.kill(4)
        cluster.kill_controllers()
        cluster.set_aside(histories.CONTROLLERS, ".old")
        cluster.bring_back(histories.CONTROLLERS, ".backup")
        cluster.start_controllers()
        broker = cluster[4]
        cluster.start(4, wait=False)
        # It stops instead if its journal has the commit of that change.
        outcomes = ("diverged/stray.", histories.STOPPING)
        until("an outcome", lambda: any(text in broker.log() for text in outcomes))
        has_stopped = histories.STOPPING in broker.log()
        if has_stopped:
            histories.wait_stopped(broker)
        pattern = "t-0/*" if has_stopped else "diverged/stray.*/*/*"
        kept = [one for one in Path(broker.data_dir).glob(pattern) if one.is_file()]
        kept += list(Path(broker.data_dir).glob("journal/*")) if has_stopped else []
        assert any(b"acknowledged" in one.read_bytes() for one in kept), kept


@cases.tag("slow")
def test_the_last_journal_write_is_corrupt_while_the_leader_is_down():
    """Node 3 cannot tell that from a torn write, and elects node 4. Only that write is lost."""
    with volumes.new_cluster(NO_CHECKPOINTS) as cluster:
        values = leave_behind(cluster, [2, 3, 4])
        cluster.give_lead("t", 0, 2)
        (last,) = write(cluster, b"last", 1)
        for node in (2, 3):
            cluster.pause(node)
        for node in (2, 3):
            cluster.kill(node)
        frames = journal_dump.frames(cluster[3].data_dir + "/journal")
        path = Path(frames[-1].path)
        position = path.read_bytes().index(last)
        flip(path, position)
        with path.open("r+b") as file:  # the crash comes before any later write
            for frame in frames:
                if frame.path == frames[-1].path and frame.position > position:
                    file.seek(frame.position)
                    file.write(bytes(journal_dump.PAGE))
        start(cluster, 3, 4)
        values += write(cluster, b"new", 1)
        cluster.start(2)
        volumes.wait_equal(cluster, values)
        wait_log(cluster[3], "Truncated a torn write in journal file")
        assert last not in stored(cluster[3].data_dir)


@cases.tag("slow")
def test_a_crash_follows_a_restore_with_clocks_that_are_behind():
    """The record after the restore may be lost. The replicas agree, and keep the older ones."""
    cluster = volumes.new_cluster(NO_CHECKPOINTS)
    clock = with_clock(cluster, *cluster)
    with cluster:
        volumes.roll_back_majority(cluster, lambda: raise_epoch_above_clock(cluster, clock))
        cluster.restart(1)  # it forgets the leader epoch, as in a restore of the whole cluster
        write(cluster, b"n" * 100_000, 1)
        for node in (2, 3):
            cluster.kill(node)
        start(cluster, 4, 2)
        until("a verdict", lambda: "differs from" in cluster[2].log() or cluster.leader("t") == 4)
        cluster.start(3)
        volumes.wait_equal(cluster, [b"old-0", b"old-2", *write(cluster, b"last", 1)])


def move_a_base_offset(is_leader):
    """Offsets 0, 1, 4, 5 become 0, 3, 4, 5 on one replica, which must never serve them."""
    with volumes.new_cluster({"log.cleaner.backoff.ms": 20}) as cluster:
        cluster.create_on("t", [2, 3, 4])
        for key in (b"first", b"second", b"again", b"again", b"again", b"last"):
            cluster.produce("t", 0, batch([key], key=key))
        compacted = {"cleanup.policy": "compact", "max.compaction.lag.ms": "50"}
        cluster.alter_configs(TOPIC, "t", compacted)

        def offsets(node):
            found = [one.base_offset for one in served(cluster, node)]
            assert node != victim or 3 not in found, found
            return found

        victim = None
        for node in (2, 3, 4):
            wait_equal("the compaction", lambda n=node: offsets(n), [0, 1, 4, 5])
        leader = cluster.wait_leader("t")
        victim = leader if is_leader else min({2, 3, 4} - {leader})
        path = segment(cluster[victim].data_dir)
        until("the last cleaning", lambda: "t-0 below offset 6" in cluster[victim].log())
        until("the swap", lambda: not list(path.parent.glob("*.swap")))
        intact = path.read_bytes()
        if not is_leader:
            cluster.stop(victim)
        flip(path, 12 + struct.unpack_from(">i", intact, 8)[0] + 7, 1)
        if is_leader:
            skip_without_eviction(path)
            evict(path)
        else:
            cluster.start(victim)
        for node in (victim, 2, 3, 4):
            wait_equal("the offsets", lambda n=node: offsets(n), [0, 1, 4, 5])
        wait_log(cluster[victim], "Repaired offsets 1 to 3")
        assert path.read_bytes() == intact


def test_a_base_offset_moves_within_a_gap_of_a_follower():
    move_a_base_offset(is_leader=False)


def test_a_base_offset_moves_within_a_gap_of_the_leader():
    move_a_base_offset(is_leader=True)


if __name__ == "__main__":
    cases.main("disk", globals())
