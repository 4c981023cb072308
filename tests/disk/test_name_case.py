#!/usr/bin/env python3
"""Topics whose names differ only in case, on a file system that ignores case and on one that
keeps it."""

import os
import shutil
import sys
from contextlib import contextmanager
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import delayed
import kafka_files
import log_dirs
import tiering
import volumes
from client import NONE, Client, batch, until, wait_equal, wait_log
from cluster import log_bytes
from commands import run_ottla
from exporting import export
from mounts import IgnoresCase, enter_namespace
from ottla import Broker
from tiering import Log, numbered

INVALID_TOPIC = 17
SETTINGS = {**log_dirs.SMALL, "log.segment.delete.delay.ms": 0}
COLLIDES = "because the file system of a data directory ignores case"
BOTH = {"orders": 50, "Orders": 30}


def place(broker, path):
    broker.data_dir = path
    log_dirs.use(broker, path)


def single(path=None, settings=None):
    cluster = tiering.single({**SETTINGS, **(settings or {})})
    if path:
        place(cluster[1], path)
    return cluster


def move_to(broker, disk):
    """Moves the data of a stopped broker, which may have both topics in its metadata."""
    shutil.copytree(broker.data_dir, disk.data, copy_function=shutil.copyfile)
    place(broker, disk.data)


def fill(cluster, ends, **configs):
    for topic, end in ends.items():
        cluster.create_topic(topic, **configs)
        Log(cluster, topic).fill(end)


def check(cluster, ends):
    for topic, end in ends.items():
        assert Log(cluster, topic).read() == numbered(0, end), topic


def delete(cluster, topic):
    with cluster.connect() as client:
        assert client.delete_topics([topic]) == {topic: NONE}


def wait_rejected(broker, topic, owner):
    wait_log(broker, f"/{topic}-0: that directory belongs to the topic {owner}")


def test_a_single_broker_rejects_the_second_name():
    with IgnoresCase() as disk, single(disk.data) as cluster:
        fill(cluster, {"orders": 50})
        with cluster.connect() as client:
            asked = {"topics": [{"name": "Orders"}], "allowAutoTopicCreation": True}
            assert client.call("Metadata", 4, **asked)["topics"][0]["errorCode"] == INVALID_TOPIC
            names = ["new", "NEW", "__Cluster_Metadata", "__CONSUMER_OFFSETS"]
            errors = client.create_topics([(name, 1, {}) for name in names])
            assert errors == dict.fromkeys(names, INVALID_TOPIC) | {"new": NONE}, errors
        assert COLLIDES in tiering.ottla(cluster, "topic", "create", "ORDERS", status=1)
        cluster.kill(1)
        cluster.start(1)
        check(cluster, {"orders": 50})
        delete(cluster, "orders")
        fill(cluster, {"Orders": 30})
        cluster.restart(1)
        check(cluster, {"Orders": 30})


def test_both_topics_work_where_case_is_kept():
    with single() as cluster:
        fill(cluster, BOTH)
        cluster.restart(1)
        check(cluster, BOTH)
        delete(cluster, "Orders")
        cluster.restart(1)
        check(cluster, {"orders": 50})


def test_a_new_topic_removes_the_directory_that_an_interrupted_deletion_has_left():
    with single() as cluster:
        fill(cluster, BOTH)
        cluster.restart(1)
        folder = Path(cluster[1].data_dir, "orders-0")
        files = {path.name: path.read_bytes() for path in folder.iterdir()}
        delete(cluster, "orders")
        until("the deletion", lambda: not folder.exists())
        folder.mkdir()
        for name, content in files.items():
            (folder / name).write_bytes(content)
        fill(cluster, {"orders": 10})
        wait_log(cluster[1], f"Removing {folder}, which a deleted topic of that name has left")
        cluster.restart(1)
        check(cluster, {"orders": 10, "Orders": 30})


def check_existing_topics(ends, owner, edit=lambda folder: None):
    """The topics are created in the order of `ends`, and only the owner may have records."""
    (other,) = ends.keys() - {owner}
    with IgnoresCase() as disk, single() as cluster:
        fill(cluster, ends)
        cluster.stop(1)
        edit(Path(cluster[1].data_dir, f"{owner}-0"))
        move_to(cluster[1], disk)
        cluster.start(1)
        wait_rejected(cluster[1], other, "")
        check(cluster, {owner: ends[owner]})
        with cluster.connect() as client:
            assert client.produce(other, 0, batch([b"other"]))[0] != NONE
        Log(cluster, owner).fill(60)
        cluster.kill(1)
        cluster.start(1)
        check(cluster, {owner: 60})
        delete(cluster, other)
        wait_log(cluster[1], f"Not deleting {disk.data}/{other}-0")
        cluster.restart(1)
        check(cluster, {owner: 60})


def test_the_older_topic_keeps_its_directory():
    check_existing_topics({"orders": 50, "Orders": 0}, "orders")


@cases.tag("ci")
def test_the_younger_topic_keeps_its_directory():
    check_existing_topics({"orders": 0, "Orders": 50}, "Orders")


@cases.tag("ci")
def test_the_older_topic_gets_a_missing_directory():
    check_existing_topics({"orders": 0, "Orders": 0}, "orders")
    check_existing_topics({"Orders": 0, "orders": 0}, "Orders")


@cases.tag("ci")
def test_the_name_decides_without_a_topic_id():
    def tear(folder):
        (folder / "partition.metadata").write_text("")

    check_existing_topics({"orders": 0, "Orders": 50}, "Orders", tear)


@cases.tag("ci")
def test_the_topic_id_decides_against_the_name():
    def rename(folder):
        folder.rename(folder.with_name("orders-0"))

    check_existing_topics({"orders": 0, "Orders": 50}, "Orders", rename)


@cases.tag("ci")
def test_the_second_topic_neither_pins_the_journal_nor_loses_its_records():
    with IgnoresCase() as disk, single(settings={"checkpoint.interval.ms": 3600000}) as cluster:
        fill(cluster, BOTH)
        cluster.kill(1)
        shutil.rmtree(f"{cluster[1].data_dir}/Orders-0", ignore_errors=True)  # it was not synced
        move_to(cluster[1], disk)
        cluster.start(1)
        wait_rejected(cluster[1], "Orders", "")
        check(cluster, {"orders": 50})
        cluster.create_topic("filler", cleanup_policy="compact")  # no batch bypasses the journal
        filler = batch([bytes(500000)], key=b"k")
        for _ in range(2 * SETTINGS["journal.size.bytes"] // len(filler)):
            cluster.produce("filler", 0, filler)
        wait_log(cluster[1], "Spilled")
        delete(cluster, "orders")
        check(cluster, {"Orders": 30})


@contextmanager
def mixed_cluster():
    """Only broker 3 ignores case, and node 1 is the controller."""
    with IgnoresCase() as disk:
        cluster = tiering.new_cluster(3, SETTINGS, voters=1)
        place(cluster[3], disk.data)
        with cluster:
            yield cluster


def survivors(cluster):
    return {row["topic"]: row["survivor"] for row in volumes.run(cluster, "cluster", "recover")}


def wait_isr(cluster, topic, brokers):
    wait_equal("the ISR", lambda: set(cluster.partition(1, topic, 0)["isrNodes"]), brokers)


def wait_copy(cluster, topic):
    def is_equal():
        return b"" != log_bytes(cluster[1].data_dir, topic, 0) == copy()

    def copy():
        try:
            return log_bytes(cluster[3].data_dir, topic, 0)
        except FileNotFoundError:
            return None

    until(f"broker 3 has {topic}", is_equal)


@cases.tag("ci")
def test_other_brokers_serve_the_second_topic():
    with mixed_cluster() as cluster:
        ends = {**BOTH, "__CLUSTER_METADATA": 5}
        for topic in ends:
            cluster.create_on(topic, [3, 1, 2])
        for topic, end in reversed(ends.items()):
            Log(cluster, topic).fill(end)
        wait_rejected(cluster[3], "Orders", "orders")
        wait_rejected(cluster[3], "__CLUSTER_METADATA", "")
        wait_isr(cluster, "Orders", {1, 2})
        wait_copy(cluster, "orders")
        cluster.kill(3)
        shutil.rmtree(cluster[3].data_dir)
        cluster.start(3)
        wait_copy(cluster, "orders")
        check(cluster, ends)
        delete(cluster, "__CLUSTER_METADATA")
        wait_log(cluster[3], "/__CLUSTER_METADATA-0: it belongs to another topic")
        delete(cluster, "orders")
        # The exFAT driver aborts if a file is deleted while it is open under another spelling.
        wait_isr(cluster, "Orders", {1, 2, 3})
        wait_copy(cluster, "Orders")


@cases.tag("ci")
def test_a_reassignment_leaves_the_records_and_the_delayed_ones():
    with mixed_cluster() as cluster:
        cluster.create_on("orders", [3])
        cluster.alter_configs(2, "orders", {"ottla.delayed.delivery.enable": "true"})
        Log(cluster, "orders").fill(50)
        delayed.produce(cluster, "orders", delayed.batch([(b"later", delayed.after(3600000))]))
        cluster.restart(3)
        cluster.create_on("Orders", [1, 2, 3])
        Log(cluster, "Orders").fill(30)
        wait_rejected(cluster[3], "Orders", "orders")
        assert cluster.reassign("Orders", [1, 2]) == NONE
        wait_log(cluster[3], "/Orders-0: it belongs to another topic")
        cluster.restart(3)
        check(cluster, BOTH)
        delayed.wait_waiting(cluster, "orders", 1)


@cases.tag("ci")
def test_a_reassignment_after_an_unclean_election_moves_nothing_aside():
    with mixed_cluster() as cluster:
        cluster.create_on("orders", [3])
        Log(cluster, "orders").fill(50)
        # The exFAT driver aborts if a file is replaced while it is open under another spelling.
        until("the first write", Path(cluster[3].data_dir, "orders-0", f"{0:020}.log").exists)
        cluster.create_on("Orders", [1, 2, 3])
        Log(cluster, "Orders").fill(30)
        cluster.kill(2)
        cluster.kill(3)
        wait_equal("the survivor", lambda: survivors(cluster).get("Orders"), 1)
        tiering.ottla(cluster, "cluster", "recover", "--accept-loss", status=1)  # orders has none
        seen = len(cluster[3].log())
        cluster.start(3)
        until("an offline replica", lambda: "to the topic orders" in cluster[3].log()[seen:])
        assert cluster.reassign("Orders", [1], node=1) == NONE
        wait_log(cluster[3], "/Orders-0: it belongs to another topic")
        assert not volumes.copies(cluster, 3)
        check(cluster, BOTH)


@cases.tag("ci")
def test_a_cached_topic_id_does_not_count():
    """Release 0.6.0 has replaced orders-0 under the other spelling, which the kernel misses."""
    with IgnoresCase() as disk, single() as cluster:
        fill(cluster, BOTH)
        cluster.stop(1)
        second = shutil.move(f"{cluster[1].data_dir}/Orders-0", cluster[1].own_dir)
        move_to(cluster[1], disk)
        Path(disk.data, "orders-0", "partition.metadata").read_text()
        os.rename(f"{disk.data}/Orders-0", f"{disk.data}/Orders-0.{'0' * 32}-delete")
        shutil.copytree(second, f"{disk.data}/Orders-0", copy_function=shutil.copyfile)
        cluster.start(1)
        check(cluster, {"Orders": 30})
        wait_rejected(cluster[1], "orders", "Orders")
        delete(cluster, "orders")
        wait_log(cluster[1], f"Not deleting {disk.data}/orders-0")
        cluster.restart(1)
        check(cluster, {"Orders": 30})


@cases.tag("ci")
def test_a_move_does_not_replace_the_other_topic():
    with IgnoresCase() as disk, single() as cluster:
        broker = cluster[1]
        fill(cluster, BOTH)
        log_dirs.use(broker, broker.data_dir, disk.data)
        cluster.restart(1)
        log_dirs.move(broker, "orders", {0: disk.data})
        assert log_dirs.alter(broker, "Orders", {0: disk.data}) == [NONE]
        wait_log(broker, f"It stays in {broker.data_dir}")
        wait_log(broker, "/Orders-0: that directory belongs to another topic")
        check(cluster, BOTH)
        cluster.restart(1)
        log_dirs.move(broker, "orders", {0: broker.data_dir})
        log_dirs.wait_no_copy(disk.data, "Orders-0")  # the kernel caches each spelling
        log_dirs.move(broker, "Orders", {0: disk.data})
        cluster.restart(1)
        check(cluster, BOTH)


@cases.tag("ci")
def test_a_remote_store_keeps_both_topics():
    with IgnoresCase() as disk:
        store = tiering.Directory(disk.data)
        with single(settings=store.settings) as cluster:
            fill(cluster, BOTH, **tiering.TIERED)
            for topic in BOTH:
                Log(cluster, topic).wait_remote(20)
            check(cluster, BOTH)
            name = tiering.ottla(cluster, "backup", "create")["name"]
            tiering.ottla(cluster, "restore", "Orders", "--as", "ORDERS")
            delete(cluster, "Orders")
            tiering.ottla(cluster, "backup", "delete", name)
            until("the sweep", lambda: not store.files("Orders"))
            cluster.restart(1)
            check(cluster, {"orders": 50, "ORDERS": 30})


@cases.tag("ci")
def test_a_restore_rejects_the_second_name():
    with IgnoresCase() as disk, tiering.directory() as store:
        with single(settings=store.settings) as cluster:
            fill(cluster, BOTH)
            tiering.ottla(cluster, "backup", "create")
        new = single(f"{disk.path}/whole", {"ottla.restore.url": store.url})[1]
        try:
            new.spawn()
            wait_log(new, COLLIDES)
        finally:
            new.close()
        with single(disk.data, store.settings) as cluster:
            (backup,) = tiering.ottla(cluster, "backup", "list")
            source = ("--backup", backup["name"])
            tiering.ottla(cluster, "restore", "orders", *source)
            assert COLLIDES in tiering.ottla(cluster, "restore", "Orders", *source, status=1)
            tiering.ottla(cluster, "restore", "Orders", "--as", "second", *source)
            check(cluster, {"orders": 50, "second": 30})


@cases.tag("ci")
def test_an_export_shares_no_directory():
    for ends in ({"orders": 50, "Orders": 0}, {"__CLUSTER_METADATA": 5}):
        with IgnoresCase() as disk, single() as cluster:
            fill(cluster, ends)
            cluster.stop(1)
            output = export(cluster[1], "--to", disk.data, status=1)
            assert "that directory belongs to another topic" in output, output
            assert not os.path.exists(f"{disk.data}/meta.properties")
            cluster.start(1)
            check(cluster, ends)


@cases.tag("ci")
def test_a_takeover_leaves_no_live_directory_behind():
    with IgnoresCase() as disk:
        broker = Broker(SETTINGS)
        topics = {"Orders": [[]], "orders": [[b"a", b"b"]]}
        kafka_files.write(broker.data_dir, topics, is_clean=False)
        shutil.rmtree(f"{broker.data_dir}/Orders-0")
        os.rename(f"{broker.data_dir}/orders-0", f"{broker.data_dir}/Orders-0")
        move_to(broker, disk)
        done = run_ottla("takeover", "--dry-run", *broker.command()[2:], status=1)
        assert "has the id of the topic orders" in done.stdout + done.stderr, done
        os.rename(f"{disk.data}/Orders-0", f"{disk.data}/renamed")
        os.rename(f"{disk.data}/renamed", f"{disk.data}/orders-0")
        with broker, Client(broker.port) as client:
            wait_rejected(broker, "Orders", "orders")
            client.wait_leader("orders", 0)
            assert client.fetch("orders", 0, 0).high_watermark == 2


if __name__ == "__main__":
    enter_namespace()
    cases.main("disk", globals())
