#!/usr/bin/env python3
"""Copies and rollbacks of disks and stores, their adoption, and the grace period."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import batch, until, wait_log
from tiering import (
    EARLIEST_LOCAL,
    LATEST_TIERED,
    Log,
    copy_disks,
    directory,
    metric,
    numbered,
    ottla,
    single,
    tiered,
)

BROKER = 4
GRACE = "ottla.remote.delete.grace.ms"
SWEEPING = {"ottla.remote.sweep.interval.ms": 100}
FORKED = "has a history that this cluster lacks"
ADOPT = "`ottla backup adopt --yes`"


def newest_token(store):
    return max((int(one.name[:18]) for one in store.path.glob("v1/*/history/*")), default=0)


def test_a_copy_of_the_disks_changes_nothing_in_the_store():
    with directory() as store, single(store.settings | SWEEPING) as live:
        log = Log.create(live, "t").fill(30).wait_remote(20)
        name = ottla(live, "backup", "create")["name"]
        copy = copy_disks(live)
        before = newest_token(store)
        log.fill(70).wait_remote(60)
        later = Log.create(live, "later").fill(30).wait_remote(20)
        until("two more tokens", lambda: newest_token(store) > before + 1)
        with copy:
            wait_log(copy[1], FORKED)
            assert Log(copy, "t").fill(90).read() == numbered(0, 90)
            for words in (["create"], ["delete", name]):
                assert ADOPT in ottla(copy, "backup", *words, status=1)
            assert Log(copy, "t").offset(EARLIEST_LOCAL) == 20
            for counter in ("available", "uploaded_bytes_total", "removed_objects_total"):
                assert metric(copy, f"ottla_remote_{counter}") == 0
        assert (log.read(), later.read()) == (numbered(0, 70), numbered(0, 30))
        ottla(live, "backup", "create")


@cases.tag("ci", "impatient")
def test_a_deposed_controller_does_not_take_newer_tokens_for_a_fork():
    """It resumes while the others are paused, and so checks the store with its old metadata."""
    with tiered(3) as (cluster, store):
        until("a token", lambda: newest_token(store) > 0)
        deposed = until("a controller", lambda: max(cluster.metadata_leader(), 0))
        others = [node for node in cluster if node != deposed]
        cluster.pause(deposed)
        before = newest_token(store)
        until("three more tokens", lambda: newest_token(store) > before + 3)
        for node in others:
            cluster.pause(node)
        cluster.resume(deposed)
        for node in others:
            wait_log(cluster[deposed], f"Node {node} is unreachable")
        for node in others:
            cluster.resume(node)
        cluster.wait_brokers(3)
        until("the store", lambda: metric(cluster, "ottla_remote_available") == 3)
        assert "uploads and removes nothing" not in cluster[deposed].log()


def test_an_adoption_keeps_the_other_backups_but_does_not_build_on_them():
    with directory() as store, single(store.settings) as first:
        log = Log.create(first, "t", remote_storage_enable="false").fill(10)
        second = copy_disks(first)
        log.fill(15)
        other = ottla(first, "backup", "create")["name"]
        with second:
            second.produce("t", 0, batch([b"second"] * 5))
            own = ottla(second, "backup", "adopt", "--yes")["name"]
            assert FORKED in ottla(first, "backup", "create", status=1)
            second.restart(1)
            assert ottla(second, "restore", "t", "--as", "own")["backup"] == own
            assert Log(second, "own").read() == Log(second, "t").read()
            ottla(second, "restore", "t", "--as", "other", "--backup", other)
            assert Log(second, "other").read() == numbered(0, 15)


@cases.tag("ci")
def test_a_lost_or_older_store_is_used_only_after_its_adoption():
    with tiered(3) as (cluster, store):
        Log.create(cluster, "t", partitions=3, remote_storage_enable="false").fill(10)
        ottla(cluster, "backup", "create")
        for node in cluster:
            cluster.kill(node)
        older = shutil.copytree(store.path, store.path.with_name("older"))
        shutil.rmtree(store.path)
        for path, problem in ((store.path, "not the cluster's store"), (older, "recent history")):
            for node in cluster:
                cluster[node].overrides["ottla.remote.url"] = f"file://{path}"
            cluster.start_all()
            cluster.wait_led("t", 3)
            error = ottla(cluster, "backup", "create", "--full", status=1)
            assert problem in error and ADOPT in error, error
            ottla(cluster, "backup", "adopt", "--yes")
            ottla(cluster, "restore", "t", "--as", path.name)
            assert Log(cluster, path.name).read() == numbered(0, 10)
            for node in cluster:
                cluster.kill(node)


def test_a_new_store_gets_the_tiered_segments_before_they_leave_the_disk():
    with tiered() as (cluster, store):
        log = Log.create(cluster, "t").fill(30).wait_remote(20)
        log.alter(local_retention_bytes=-2)
        log.fill(70)
        until("the uploads", lambda: log.offset(LATEST_TIERED) == 59)
        cluster.stop(1)
        shutil.rmtree(store.path)
        cluster.start(1)
        log.alter(local_retention_bytes=1)
        assert "t-0: offsets 0 to 19 " in ottla(cluster, "backup", "adopt", "--yes", status=1)
        assert log.wait_remote(60).read(20) == numbered(20, 70)


@cases.tag("ci")
def test_an_adoption_lasts_while_a_tiered_partition_has_no_leader():
    with tiered(3, {"ottla.remote.timeout.ms": 3000}) as (cluster, store):
        down = cluster.metadata_leader() % 3 + 1
        cluster.create_on("t", [down])
        log = Log(cluster, "t")
        log.alter(remote_storage_enable="true", internal_segment_bytes=2000)
        until("an upload", lambda: log.fill(log.offset() + 5).offset(LATEST_TIERED) > 0)
        end = log.offset()
        cluster.stop(down)
        store.path.rename(store.path.with_name("lost"))
        log.alter(local_retention_bytes=1)
        for words in (("adopt", "--yes"), ("create",)):
            error = ottla(cluster, "backup", *words, status=1)
            assert "adoption is not complete" in error, error
        cluster.start(down)
        assert log.offset(EARLIEST_LOCAL) == 0
        ottla(cluster, "backup", "create")
        assert log.wait_remote(1).read() == numbered(0, end)


def test_the_uploads_of_an_abandoned_history_are_no_loss():
    with directory() as store, single(store.settings | {GRACE: 10**8}) as first:
        log = Log.create(first, "t").fill(30).wait_remote(20)
        second = copy_disks(first)
        log.fill(90).wait_remote(60)
        ottla(first, "backup", "create")
        with second:
            ottla(second, "backup", "adopt", "--yes")
            ottla(second, "restore", "t", "--as", "u", "--last-upload")
            assert Log(second, "u").read() == numbered(0, 30)


@cases.tag("ci")
def test_an_unmount_during_uploads_loses_nothing():
    """It leaves an empty directory, which the periodic check finds only seconds later."""
    rate = "remote.log.manager.copy.max.bytes.per.second"
    with tiered(1, {"remote.log.manager.task.interval.ms": 2000, rate: 2000}) as (cluster, store):
        log = Log.create(cluster, "t").fill(410)
        until("the first upload", lambda: log.offset(LATEST_TIERED) > 0)
        away = store.path.rename(store.path.with_name("unmounted"))
        store.path.mkdir()
        cluster.alter_configs(BROKER, "", {rate: str(1 << 30)})
        wait_log(cluster[1], "This is not the cluster's store")
        assert "as after an unmount" in ottla(cluster, "backup", "list", status=1)
        hidden = store.path.rename(store.path.with_name("mount point"))
        away.rename(store.path)
        assert log.wait_remote(400).read() == numbered(0, 410)
        assert not list(hidden.iterdir())


def test_a_marker_with_other_content_is_not_trusted():
    with tiered() as (cluster, store):
        ottla(cluster, "backup", "create")
        (marker,) = store.path.glob("v1/*/cluster.json")
        for text in ("<html>", '{"version": 1, "cluster_id": "another"}'):
            marker.write_text(text)
            assert "no valid cluster.json" in ottla(cluster, "backup", "create", status=1)


def test_unused_segments_stay_for_a_day_also_across_a_restart():
    def markers():
        return [*store.path.rglob("*.unused-*[0-9]"), *store.path.rglob("deleted-*[0-9]")]

    def restart_after(hours):
        cluster.stop(1)
        for path in markers():
            stem, time_ms = path.name.rsplit("-", 1)
            path.rename(path.with_name(f"{stem}-{int(time_ms) - hours * 3600000}"))
        cluster.start(1)

    with directory() as store:
        cluster = single(store.settings | SWEEPING)
        del cluster[1].overrides[GRACE]
        with cluster:
            log, _ = (Log.create(cluster, one).fill(50).wait_remote(40) for one in ("t", "gone"))
            with cluster.connect() as client:
                client.delete_records("t", 0, 20)
                client.delete_topics(["gone"])
            until("the markers", lambda: len(markers()) == 2 or len(store.files()) < 4)
            restart_after(23)
            stray = store.files("t-")[0].with_name(f"{90:020}.{1:010}.{7:016}.log")
            stray.write_text("x")
            until("a sweep", lambda: len(markers()) == 3 or not stray.exists())
            assert len(store.files()) == 5
            restart_after(2)
            until("the removals", lambda: not store.files("gone", "") and len(store.files()) == 2)
            assert stray.exists() and log.read() == numbered(20, 50)


def test_a_short_grace_period_ends_before_the_periodic_sweep():
    with tiered(1, {GRACE: 300}) as (cluster, store), cluster.connect() as client:
        for topic in ("t", "gone"):
            Log.create(cluster, topic).fill(30).wait_remote(20)
        client.delete_records("t", 0, 20)
        client.delete_topics(["gone"])
        until("the removals", lambda: not store.files() and not store.files("gone", ""))
        assert cluster.configs(4, "1", [GRACE]) == {GRACE: "300"}


if __name__ == "__main__":
    cases.main("cluster", globals())
