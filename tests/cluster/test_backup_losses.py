#!/usr/bin/env python3
"""Backups and restores with corrupt batches, lost objects and partitions without a leader."""

import os
import random
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import delayed
import share
from client import until, wait_log
from disk_files import flip
from http_api import Api
from ottla import BINARY, TOP
from test_backup import create, restores
from tiering import Log, directory, metric, numbered, ottla, single, tiered
from transactional import TransactionalProducer

SMALL = {"ottla.remote.object.bytes": 1024}  # ten records


def corrupt(path):
    flip(path, -2, 0)


def plain(cluster, topic, count):
    cluster.create_topic(topic)
    return Log(cluster, topic).fill(count)


def missing(text):
    """The offsets that a report names."""
    ranges = re.findall(r"-0: offsets (\d+) to (\d+) are missing", text)
    return {offset for first, last in ranges for offset in range(int(first), int(last) + 1)}


def without(count, lost):
    return [pair for pair in numbered(0, count) if pair[0] not in lost]


def states(cluster, *words):
    return {one["name"]: one["state"] for one in ottla(cluster, "backup", "list", *words)}


def test_the_manuals_steps_for_a_corrupt_sole_replica():
    page = Path(TOP, "docs/guide/lost-data.md").read_text()
    section = page.split("\n## A corrupt log\n")[1].split("\n## ")[0]
    restore, consume, seek = re.findall(r"^\$ ottla (.*)", section, re.M)
    with tiered() as (cluster, _):

        def run(command):
            words = [BINARY, *command.split(), "-b", cluster.bootstrap]
            return subprocess.check_output(words, timeout=120).split()

        Log.create(cluster, "orders", remote_storage_enable="false").fill(60)
        create(cluster)
        cluster.stop(1)
        segment = Path(cluster[1].data_dir, "orders-0", f"{0:020}.log")
        for offset in (12, 17):
            flip(segment, segment.read_bytes().index(b"%060d" % offset))
        cluster.start(1)
        ottla(cluster, "scrub", "start", "--wait", status=1)
        share.configure(cluster, "queue", {"share.auto.offset.reset": "earliest"})
        for command, error in {
            "consume orders -e": b"orders-0 is corrupt at offset 10.",
            "kafka-console-share-consumer --topic orders --group queue": b"CorruptRecordException",
        }.items():
            words = [BINARY, *command.split(), "--bootstrap-server", cluster.bootstrap]
            stopped = subprocess.run(words, capture_output=True, timeout=60)
            assert stopped.returncode == 1 and error in stopped.stderr, stopped
            assert stopped.stdout.split() == [value for _, value in numbered(0, 10)]
        run(restore)
        assert run(consume) == [value for _, value in numbered(10, 20)]
        run(seek)
        assert run("consume orders -g billing -e") == [value for _, value in numbered(20, 60)]


def test_a_corrupt_batch_costs_only_its_offsets():
    with tiered() as (cluster, _):
        plain(cluster, "good", 10)
        Log.create(cluster, "bad", remote_storage_enable="false").fill(60)
        cluster.stop(1)
        segment = Path(cluster[1].data_dir, "bad-0", f"{0:020}.log")
        position = segment.read_bytes().index(b"%060d" % 7)
        flip(segment, position, 0)
        cluster.start(1)
        assert missing(ottla(cluster, "backup", "create", status=1)) == set(range(5, 10))
        assert create(cluster, "--accept-loss")["state"] == "partial"
        assert set(states(cluster, "--topic", "good").values()) == {"complete"}
        assert metric(cluster, "ottla_backup_partial") == 1
        assert "backup is partial" in str(Api(cluster[1]).get("/doctor"))
        ottla(cluster, "restore", "good", "--as", "whole")
        assert Log(cluster, "whole").read() == numbered(0, 10)
        assert "--accept-loss" in ottla(cluster, "restore", "bad", "--as", "rest", status=1)
        ottla(cluster, "restore", "bad", "--as", "rest", "--accept-loss")
        assert Log(cluster, "rest").read() == without(60, range(5, 10))
        cluster.stop(1)
        flip(segment, position, 0)
        cluster.start(1)
        assert create(cluster)["state"] == "complete"
        assert metric(cluster, "ottla_backup_partial") == 0
        ottla(cluster, "restore", "bad", "--as", "all")
        assert Log(cluster, "all").read() == numbered(0, 60)


def test_a_restore_lacks_exactly_the_offsets_that_it_names():
    with tiered(1, SMALL) as (cluster, store):
        plain(cluster, "t", 60)
        name = create(cluster)["name"]
        for seed in range(4):
            draw, copy = random.Random(seed), f"copy{seed}"
            objects = store.files("t-") + store.files("t-", ".chunks")
            for path in draw.sample(objects, 1 + 2 * seed):
                draw.choice([corrupt, Path.unlink])(path)
            lost = missing(ottla(cluster, "restore", "t", "--as", copy, "--dry-run", status=1))
            done = ottla(cluster, "restore", "t", "--as", copy, "--accept-loss")
            assert lost and lost == missing(str(done["losses"]))
            assert Log(cluster, copy).offset() == 60
            assert Log(cluster, copy).read() == without(60, lost)
            assert missing(ottla(cluster, "backup", "verify", status=1)) == lost
            assert list(states(cluster).values())[-1] == "damaged"
            create(cluster)
            ottla(cluster, "backup", "verify", name)


def test_a_gap_exposes_no_aborted_record_and_no_part_of_a_delay_store():
    with tiered() as (cluster, store), cluster.connect() as client:
        cluster.create_topic("t")
        cluster.create_topic("later", ottla_delayed_delivery_enable="true")
        delayed.produce(cluster, "later", delayed.batch([(b"late", delayed.after(10**8))]))
        producer = TransactionalProducer(client, "p")
        producer.send("t", 0, [b"aborted"])
        create(cluster)
        producer.end(False)
        create(cluster)
        producer.send("t", 0, [b"committed"])
        producer.end(True)
        create(cluster)
        store.files("t-")[1].unlink()
        for path in store.files("later-"):
            path.unlink()
        ottla(cluster, "restore", "t", "--as", "u", "--accept-loss")
        assert Log(cluster, "u").read(0, True) == [(2, b"committed")]
        done = ottla(cluster, "restore", "later", "--as", "v", "--accept-loss")
        assert "delayed records are missing" in done["losses"][0]
        delayed.produce(cluster, "v", delayed.batch([(b"new", delayed.after(1))]))
        delayed.wait_value(cluster, "v", b"new")


def test_a_corrupt_object_blocks_only_its_topic_until_the_loss_is_accepted():
    with directory() as store:
        with single(store.settings | SMALL) as old:
            plain(old, "good", 10)
            plain(old, "bad", 30)
            create(old)
            corrupt(store.files("bad-")[1])
            error = ottla(old, "restore", "bad", "--as", "rest", status=1)
            assert missing(error) == set(range(10, 20)) and "--accept-loss" in error
            ottla(old, "restore", "bad", "--as", "rest", "--accept-loss")
            assert Log(old, "rest").read() == without(30, range(10, 20))
            ottla(old, "restore", "bad", "--as", "dropped", status=1)
            for topic, cancelled in (("rest", 0), ("dropped", 1)):
                ottla(old, "topic", "delete", topic, "--yes")
                assert str(ottla(old, "backup", "status")).count("cancelled") == cancelled
        with single(store.settings | {"ottla.restore.url": store.url}) as new:
            assert Log(new, "good").read() == numbered(0, 10)
            until("the block", lambda: [one["blocked"] for one in restores(new)] == [True])
            assert "bad: the topic is missing" in ottla(new, "backup", "create", status=1)
            new[1].overrides["ottla.restore.accept.loss"] = "true"
            new.restart(1)
            assert Log(new, "bad").read() == without(30, range(10, 20))
            wait_log(new[1], "Restoring with a loss: bad-0: offsets 10 to 19")


def test_groups_work_again_once_the_loss_of_their_offsets_is_accepted():
    topic = "__consumer_offsets"

    def commit(cluster, offset):
        with cluster.connect() as client:
            client.wait_commit("g", {("t", 0): offset})

    with directory() as store:
        with single(store.settings) as old:
            plain(old, "t", 10)
            for offset in (3, 7):
                commit(old, offset)
                create(old)
            store.files(topic)[-1].unlink()
            error = ottla(old, "restore", "t", "--as", "u", "--group-offsets", status=1)
            assert "Group offsets may be missing or old" in error
        with single({"ottla.restore.url": store.url}) as new, new.connect() as client:
            wait_log(new[1], f"ottla restore {topic} --accept-loss")
            assert ottla(new, "restore", topic, "--accept-loss")["losses"]
            until("the old offset", lambda: client.committed("g", [("t", 0)])["t", 0][0] == 3)
            commit(new, 9)
            assert "ottla.remote.url" in ottla(new, "restore", "x", "--accept-loss", status=1)


def test_the_schedule_finds_a_corrupt_object_and_uploads_it_again():
    with tiered(1, SMALL | {"ottla.backup.verify.interval.ms": 300}) as (cluster, store):
        plain(cluster, "t", 30)
        name = create(cluster)["name"]
        next(store.path.rglob(f"{name}.json")).with_name(f"1{name[1:]}.json").write_text("{")
        path = store.files()[1]
        saved = path.read_bytes()
        corrupt(path)
        wait_log(cluster[1], "Uploaded the lost object")
        assert path.read_bytes() == saved


@cases.tag("ci")
def test_partial_backups_keep_the_last_complete_copy_of_each_topic():
    settings = {"ottla.backup.interval.ms": 300, "ottla.backup.retention.ms": 0}
    with tiered(1, settings) as (cluster, store):

        def later_backups():
            for _ in range(3):
                known = max(states(cluster), default="")
                until("a backup", lambda known=known: max(states(cluster), default="") > known)

        for topic in ("a", "b"):  # every backup of the second one is partial
            Log.create(cluster, topic).fill(45).wait_remote(40)
            later_backups()
            for path in store.files(f"{topic}-"):
                if int(path.name[:20]) < 20:
                    path.unlink(missing_ok=True)
        later_backups()
        for topic in ("a", "b"):
            found = states(cluster, "--topic", topic)
            kept = max(name for name, state in found.items() if state == "complete")
            assert kept in ottla(cluster, "restore", topic, "--as", "x", status=1)
        with cluster.connect() as client:
            client.delete_topics(["a", "b"])
        plain(cluster, "c", 5)
        until("their expiry", lambda: kept not in states(cluster))


@cases.tag("ci")
def test_a_partition_without_a_leader_is_left_out():
    with tiered(3, {"ottla.remote.timeout.ms": 3000}) as (cluster, store):
        down = cluster.metadata_leader() % 3 + 1
        cluster.create_on("t", [down % 3 + 1], [down])
        Log(cluster, "t").fill(10)
        cluster.stop(down)
        error = ottla(cluster, "backup", "create", status=1)
        assert "t-1: all records" in error and "no leader" in error and "t-0:" not in error
        new = single({"ottla.restore.url": store.url})
        try:
            wait_log(new.start(1, wait=False), "ottla.restore.accept.loss=true")
        finally:
            new.stop(1)
        new[1].overrides["ottla.restore.accept.loss"] = "true"
        with new:
            assert Log(new, "t").read() == numbered(0, 10)
            assert Log(new, "t", 1).offset() == 0


def test_a_first_backup_resumes_after_a_kill():
    with tiered(1, SMALL | {"ottla.remote.delete.grace.ms": 86400000}) as (cluster, store):
        log = plain(cluster, "t", 80)
        create(cluster)
        cluster.kill(1)
        for path in store.path.glob("**/backups/*"):  # as if the kill had come before the manifest
            path.unlink()
        corrupt(store.files("t-", ".chunks")[2])
        cluster.start(1)
        log.fill(100)
        made = create(cluster)
        assert made["uploaded_bytes"] * 10 == made["size_bytes"] * 3
        ottla(cluster, "restore", "t", "--as", "u")
        assert Log(cluster, "u").read() == numbered(0, 100)


if __name__ == "__main__":
    cases.main("cluster", globals())
