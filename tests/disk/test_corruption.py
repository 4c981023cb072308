#!/usr/bin/env python3
"""Corrupt logs, indexes and journals: never served, copied or acted on, and repaired from other
replicas where there are any."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import volumes
from account import log_says
from client import NONE, Client, batch, wait_for
from cluster import Cluster, log_bytes
from disk_files import evict, flip, skip_without_eviction
from log_files import wait_written
from journal_dump import FRAME
from known_data import PLAIN_BATCHES, RETENTION_MS, KnownData, batch_positions, files, frames
from ottla import Broker
from wire import read_batches

CORRUPT_MESSAGE = 2
# Positions in a batch. The CRC covers only the last two.
FIELDS = {"offset": 7, "length": 9, "epoch": 15, "magic": 16, "last offset": 26, "value": 100}
SHARED = {}


def known_data(count):
    """Stopped, and as it was before any corruption. The cases share it to save time."""
    if count not in SHARED:
        SHARED[count] = KnownData(count)
    SHARED[count].restore()
    return SHARED[count]


def flip_batch(broker, directory, segment, number, field="value"):
    """Returns the file, and for topic plain the batch's offset."""
    path = files(broker, directory, ".log")[segment]
    positions = batch_positions(path)
    flip(path, positions[number] + FIELDS[field])
    return path, int(os.path.basename(path)[:-4]) + number % len(positions)


def read(path):
    with open(path, "rb") as file:
        return file.read()


def good_copy(data, node, path):
    data_dir = data.cluster[node].data_dir
    return read(path.replace(data_dir, data_dir + ".good", 1))


def unanswered_fetches(data):
    wait_for("a leader", lambda: data.is_answered("end of plain"))
    return [n for n in range(PLAIN_BATCHES) if not data.is_answered(f"plain at {n}")]


def test_a_sole_replica_names_the_offsets_and_serves_the_rest():
    data = known_data(1)
    broker = data.cluster[1]
    # In the middle, and where the start reads: at the end of a closed and of the active segment.
    for segment, number in (1, 3), (0, -1), (-1, -1):
        for field in FIELDS:
            data.restore()
            path, offset = flip_batch(broker, "plain-0", segment, number, field)
            corrupt = read(path)
            broker.start()
            assert unanswered_fetches(data) == [offset], (segment, field)
            log_says(broker, "ERROR", path, f"Offsets {offset} to {offset} ")
            assert read(path) == corrupt
            with data.cluster.connect(1) as client:
                assert client.fetch("plain", 0, offset).error == CORRUPT_MESSAGE
                assert client.produce("plain", 0, batch([b"more"])) == (NONE, PLAIN_BATCHES)
    assert data.metric(1, "ottla_log_corruptions_total") == 1
    wait_for("the gauge", lambda: data.metric(1, "ottla_corrupt_partition_groups") == 1)


def test_data_is_verified_once_and_again_after_it_left_the_page_cache():
    data = known_data(1)
    broker = data.cluster[1].start()
    assert unanswered_fetches(data) == []
    verified = data.metric(1, "ottla_log_verified_bytes_total")
    assert verified >= len(data.whole_log)
    assert unanswered_fetches(data) == []
    assert data.metric(1, "ottla_log_verified_bytes_total") == verified
    path, offset = flip_batch(broker, "plain-0", 1, 20)
    skip_without_eviction(path)
    evict(path)
    assert unanswered_fetches(data) == [offset]


def served_batches(broker):
    with Client(broker.port) as client:
        client.wait_leader("t", 0)
        return read_batches(client.fetch_to_end("t", 0)["records"])


def test_a_wrong_epoch_above_the_checkpoint_is_replaced_from_the_journal():
    """The last batch is the only one of its epoch, and no sync has listed that epoch."""
    with Broker() as broker:
        with Client(broker.port) as client:
            client.create_topic("t", 1)
        for is_lower in False, False, True:
            with Client(broker.port) as client:
                client.wait_leader("t", 0)
                assert client.produce("t", 0, batch([b"value"]))[0] == NONE
            served = served_batches(broker)
            whole = b"".join(one["bytes"] for one in served)
            path = os.path.join(broker.data_dir, "t-0", f"{0:020}.log")
            wait_written(broker, "t")
            assert read(path) == whole
            broker.kill9()
            epoch = served[-2]["epoch"] if is_lower else served[-1]["epoch"] | 1 << 16
            assert epoch != served[-1]["epoch"]
            with open(path, "r+b") as file:
                file.seek(batch_positions(path)[-1] + FIELDS["epoch"] - 3)
                file.write(epoch.to_bytes(4, "big"))
            broker.start()
            wait_for("the batch", lambda s=served: len(served_batches(broker)) == len(s))
            assert served_batches(broker) == served


def test_corrupt_metadata_is_not_acted_on():
    data = known_data(1)
    broker = data.cluster[1]
    (path,) = files(broker, "__cluster_metadata-0", ".log")
    flip(path, read(path).index(RETENTION_MS.encode()), 0)
    broker.spawn()
    log_says(broker, "ERROR", "is corrupt in", path)
    log_says(broker, "ERROR", "Cannot read __cluster_metadata")
    assert log_bytes(broker.data_dir, "plain", 0) == data.whole_log


def test_a_coordinator_does_not_load_a_corrupt_log():
    data = known_data(1)
    broker = data.cluster[1]
    (path,) = files(broker, "__consumer_offsets-0", ".log")
    flip(path, read(path).rindex((59).to_bytes(8, "big") + b"\xff") + 7)  # the committed offset
    broker.start()
    log_says(broker, "ERROR", "Cannot load __consumer_offsets-0")
    assert not data.is_answered("committed")


def test_missing_indexes_are_rebuilt():
    data = known_data(1)
    broker = data.cluster[1]
    for directory, suffix in (
        ("txn-0", ".txnindex"),
        ("plain-0", ".index"),
        ("plain-0", ".timeindex"),
    ):
        for segment in 0, -1:
            data.restore()
            path = files(broker, directory, suffix)[segment]
            os.unlink(path)
            broker.start()
            data.wait_answered()
            wait_for(path, lambda p=path: os.path.exists(p) and read(p) == good_copy(data, 1, p))


def test_corrupt_indexes_are_rebuilt():
    data = known_data(1)
    broker = data.cluster[1]
    flips = (
        ("txn-0", ".txnindex", 9, 0),  # a producer id
        ("plain-0", ".index", 5 * 8 + 6, 0),  # a position in the middle
        ("plain-0", ".timeindex", 5 * 12 + 2, 0),  # lower: lookups never follow a raised one
        ("plain-0", ".timeindex", -10, 0),  # the max timestamp, which would expire the segment
        ("plain-0", "leader-epoch-checkpoint", -2, 0),
        ("plain-0", "partition.metadata", -5, 0),
        ("", "meta.properties", -30, 0),
    )
    for directory, suffix, position, bit in flips:
        data.restore()
        path = files(broker, directory, suffix)[0]
        if suffix == "partition.metadata":  # to another valid id
            text = read(path)
            with open(path, "wb") as file:
                file.write(text[:-5] + (b"B" if text[-5:-4] == b"A" else b"A") + text[-4:])
        else:
            flip(path, position % os.path.getsize(path), bit)
        broker.start()
        wait_for(
            f"the rebuild of {path}",
            lambda p=path: not data.unanswered() and read(p) == good_copy(data, 1, p),
        )


def test_leader_epochs_that_retention_has_cut_are_not_called_corrupt():
    settings = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50}
    for end in Broker.stop, Broker.kill9:
        with Cluster(1, settings) as cluster:
            cluster.create_topic("t")
            for _ in range(2):
                cluster.produce("t", 0, batch([b"x"]))
                cluster.restart(1)
            (path,) = files(cluster[1], "t-0", "leader-epoch-checkpoint")
            before = read(path)
            cluster.alter_configs(2, "t", {"retention.ms": "1"})
            wait_for("the cut", lambda path=path, before=before: read(path) != before)
            end(cluster[1])
            cluster.start(1)
            assert cluster.produce("t", 0, batch([b"x"])) == 2
            assert "checksum" not in cluster[1].log()


@cases.tag("slow")
def test_a_corrupt_leader_steps_down_and_repairs_itself():
    data = known_data(3)
    broker = data.cluster[1]
    path = files(broker, "plain-0", ".log")[1]
    for position, field in zip(batch_positions(path)[::3], FIELDS.values(), strict=False):
        flip(path, position + field)
    flip_batch(broker, "plain-0", -1, -1)
    flip_batch(broker, "__cluster_metadata-0", 0, 1, "last offset")
    flip_batch(broker, "__consumer_offsets-0", 0, 1, "last offset")
    flip_batch(broker, "later-0/delay-schedule", -1, -1, "last offset")
    data.cluster.start_all()
    data.wait_healed(1)
    log_says(broker, "WARN", "Cannot read the log of plain-0", "transferring")
    for directory in "__cluster_metadata-0", "__consumer_offsets-0", "delay-schedule":
        log_says(broker, "WARN", "Repaired offsets", directory)


def test_replicas_that_are_all_corrupt_repair_each_other_and_discard_nothing():
    data = known_data(3)
    for node in data.cluster:
        flip_batch(data.cluster[node], "plain-0", 1, 4 * node)
        path, lost = flip_batch(data.cluster[node], "plain-0", 0, 5)
    corrupt = read(path)
    data.cluster.start_all()
    for offset in set(range(PLAIN_BATCHES)) - {lost}:
        wait_for(f"offset {offset}", lambda o=offset: data.is_answered(f"plain at {o}"), 60)
    assert not data.is_answered(f"plain at {lost}")
    for node in data.cluster:
        log_says(data.cluster[node], "ERROR", f"Offsets {lost} to {lost} ")
    assert read(path) == corrupt


def test_a_new_replica_does_not_copy_corruption():
    data = known_data(3)
    for node in 1, 2:  # whichever of them leads
        flip_batch(data.cluster[node], "plain-0", 1, 4 * node, "offset")
    shutil.rmtree(data.cluster[3].data_dir)
    data.cluster.start_all()
    wait_for(
        "the copy", lambda: log_bytes(data.cluster[3].data_dir, "plain", 0) == data.whole_log, 60
    )


@cases.tag("slow")
def test_an_offline_replica_is_repaired_after_a_reassignment():
    with Cluster(4, {"checkpoint.interval.ms": 3600000}) as cluster:
        cluster.create_on("t", [1, 2, 3])
        cluster.give_lead("t", 0, 1)
        cluster.produce("t", 0, batch([b"value"]))
        cluster.restart(1)  # writes its last checkpoint
        cluster.wait_brokers(4)
        cluster.reassign("t", [2, 1, 4], node=2)
        cluster.wait_replicas("t", [2, 1, 4], nodes=[2])
        wait_for("the removal", lambda: not os.path.exists(f"{cluster[3].data_dir}/t-0"))
        cluster.kill(1)
        (path,) = files(cluster[1], "t-0", ".log")
        good = read(path)
        os.truncate(path, len(good) // 2)
        cluster.start(1)
        log_says(cluster[1], "Other nodes have good copies of t-0")
        cluster.give_lead("t", 0, 1)
        with cluster.connect(1) as client:
            assert client.fetch_to_end("t", 0)["records"] == good


@cases.tag("slow")
def test_a_replica_that_cannot_open_is_copied_again_once_good_copies_exist():
    data = known_data(3)
    broker = data.cluster[1]
    for directory in "plain-0", "__cluster_metadata-0":
        path = files(broker, directory, ".log")[-1]
        os.truncate(path, os.path.getsize(path) // 2)
    truncated = read(path)
    data.cluster.start(1, wait=False)
    log_says(broker, "ERROR", "__cluster_metadata is offline")
    data.cluster.start(2, wait=False)
    log_says(broker, "WARN", "Cannot repair", "keeps its data")
    assert read(path) == truncated
    data.cluster.start(3, wait=False)
    data.wait_healed(1)


def record_frames(broker):
    """(sequence, path, position) of the journal's frames that have records, the oldest first."""
    found = []
    for path in files(broker, "journal", ".journal"):
        data = read(path)
        positions = [at for at, length in frames(path) if length > FRAME.size]
        found += [(FRAME.unpack_from(data, at)[2], path, at) for at in positions]
    return sorted(found)


def test_a_corrupt_journal_is_given_up_for_the_other_replicas():
    data = known_data(3)
    broker = data.cluster[1]
    earlier = record_frames(broker)[-1]
    data.cluster.start_all()
    data.wait_answered()
    data.cluster.kill(1)
    # The header of a record: its partition group is unknown.
    with_records = [one for one in record_frames(broker) if one > earlier]
    _, path, position = with_records[len(with_records) // 2]
    flip(path, position + FRAME.size + 8)
    data.cluster.start(1, wait=False)
    log_says(broker, "ERROR", "all partitions")
    data.wait_healed(1)
    assert log_bytes(broker.data_dir, "plain", 0) == data.whole_log


@cases.tag("ci")
def test_a_corrupt_journal_of_a_replica_whose_checkpoint_has_no_other_member():
    with volumes.new_cluster({"checkpoint.interval.ms": 600000}) as cluster:
        cluster.create_on("t", [2, 3, 4])
        values = volumes.write(cluster, b"old", 3)
        volumes.wait_equal(cluster, values)
        for node in (3, 4):
            cluster.kill(node)
        wait_for("no leader", lambda: cluster.partition(2, "t", 0)["leaderId"] < 0)
        volumes.elect_unclean(cluster, 2)
        for node in (3, 4):
            cluster.start(node)
        volumes.wait_equal(cluster, values)
        earlier = record_frames(cluster[2])[-1]
        values += volumes.write(cluster, b"copied", 10)
        volumes.wait_equal(cluster, values)
        cluster.kill(2)
        _, path, position = min(one for one in record_frames(cluster[2]) if one > earlier)
        flip(path, position + FRAME.size + 8)
        cluster.start(2, wait=False)
        log_says(cluster[2], "WARN", "Other nodes have good copies of t-0")
        volumes.wait_equal(cluster, values + volumes.write(cluster, b"repaired", 1))


if __name__ == "__main__":
    try:
        cases.main("disk", globals())
    finally:
        for shared in SHARED.values():
            shared.cluster.close(failed=sys.exc_info()[1].args != (0,))
