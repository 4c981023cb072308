#!/usr/bin/env python3
"""The choice of a backup, and the settings, offsets and uploads that a restore carries."""

import json
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import delayed
import share
from client import until, wait_log
from http_api import Api
from test_backup import AUTHORIZER, create
from test_backup_losses import missing, plain, states
from test_divergence import DAY_MS, wall_clock
from tiering import Log, directory, numbered, ottla, share_queue, single, tiered
from transactional import TransactionalProducer

GRACE = {"ottla.remote.delete.grace.ms": 86400000}


def restored(store, settings=None):
    return single(store.settings | {"ottla.restore.url": store.url} | (settings or {}))


def expect_no_restore(store, *texts, settings=None):
    new = restored(store, settings)
    try:
        broker = new.start(1, wait=False)
        for text in ("Cannot restore the cluster", *texts):
            wait_log(broker, text)
    finally:
        new.close()


def delete(cluster, topic):
    ottla(cluster, "topic", "delete", topic, "--yes")


def test_a_drill_is_never_taken_for_its_source():
    with directory() as store, single(store.settings) as live:
        plain(live, "t", 10)
        made = create(live)
        own = made["name"]
        with restored(store) as drill:
            Log(drill, "t").fill(15)
            plain(drill, "test", 5)
            other = create(drill)["name"]
        assert ottla(live, "restore", "t", "--as", "u")["backup"] == own
        assert ottla(live, "backup", "verify")["name"] == own
        assert f"--backup {other}" in ottla(live, "restore", "test", status=1)
        until(
            "the drill is noticed",
            lambda: list(store.path.glob(made["folder"] + "peers/" + "?" * 22)),
        )
        expect_no_restore(store, "name one", own, other)


def test_a_successor_needs_no_name_but_a_second_one_does():
    with directory() as store:
        with single(store.settings) as first:
            plain(first, "t", 10)
            origin = create(first)["name"]
        with restored(store) as second:
            Log(second, "t").fill(20)
            made = create(second)
        summary = next(store.path.rglob(made["name"] + ".json"))
        saved = summary.read_text()
        summary.write_text(json.dumps(json.loads(saved) | {"parent": None}))  # as of release 0.3.0
        expect_no_restore(store, "name one", origin, made["name"])
        summary.write_text(saved)
        with restored(store) as third:
            assert Log(third, "t").read() == numbered(0, 20)
        with restored(store, {"ottla.restore.backup": origin}) as sibling:
            Log(sibling, "t").fill(15)
            create(sibling)
        expect_no_restore(store, "name one")


def test_a_recreated_topic_needs_a_name_but_a_restored_one_does_not():
    with tiered() as (cluster, _):
        log = plain(cluster, "t", 0)
        for count in (5, 10, 15):
            log.fill(count)
            old = create(cluster)["name"]
            delete(cluster, "t")
            assert ottla(cluster, "restore", "t")["backup"] == old
        delete(cluster, "t")
        lacking = create(cluster)["name"]
        plain(cluster, "t", 5)
        new = create(cluster)["name"]
        error = ottla(cluster, "restore", "t", "--as", "u", status=1)
        assert f"--backup {old}" in error and f"--backup {new}" in error
        assert set(states(cluster)) - set(states(cluster, "--topic", "t")) == {lacking}
        api = Api(cluster[1])
        assert len({one["topic_id"] for one in api.items("/backups", topic="t")}) == 4
        ottla(cluster, "restore", "t", "--as", "u", "--backup", new, "--dry-run")
        started = api.post("/backups/restore", topic="t", new_name="u", backup=old)
        assert started["id"] in [one["id"] for one in api.get("/backups/status")["operations"]]
        assert Log(cluster, "u").read() == numbered(0, 15)


def test_topics_keep_the_defaults_of_their_brokers():
    keys = ["retention.ms", "retention.bytes"]
    with directory() as store:
        with single(store.settings | {"log.retention.hours": -1}) as old:
            plain(old, "t", 5)
            old.create_topic("short", retention_ms=3600000)
            Log(old, "short").fill(5, lambda offset: 1000)
            create(old)
            old.alter_configs(4, "", {"log.retention.ms": "99999999"})
            assert ottla(old, "restore", "t", "--as", "u")["notes"] == []
            assert old.configs(2, "u", keys) == dict.fromkeys(keys, "-1")
            assert "--no-expiry" in ottla(old, "restore", "short", "--as", "v", status=1)
        for no_expiry, short in (("false", "3600000"), ("true", "-1")):
            settings = {"log.retention.bytes": 1, "ottla.restore.no.expiry": no_expiry}
            with restored(store, settings) as new:
                assert new.configs(2, "t", keys) == dict.fromkeys(keys, "-1")
                assert new.configs(2, "short", keys)["retention.ms"] == short


def test_a_default_of_write_caching_stays_behind():
    key = "write.caching"
    with directory() as store:
        with single(store.settings | {"ottla.write.caching": "true"}) as old:
            plain(old, "t", 5)
            old.create_topic("own", write_caching="true")
            assert old.configs(2, "t", [key]) == {key: "true"}
            create(old)
        with restored(store) as new:
            assert new.configs(2, "t", [key]) == {key: "false"}
            assert new.configs(2, "own", [key]) == {key: "true"}


def test_the_longer_default_retention_applies():
    keys = ["retention.ms", "retention.bytes"]
    with directory() as store:
        with single(store.settings | {"log.retention.bytes": 10**9}) as old:
            plain(old, "t", 5)
            old.alter_configs(4, "", {"log.retention.ms": "3600000"})
            old.alter_configs(4, "1", {"log.retention.ms": str(7 * DAY_MS)})
            create(old)
            old.alter_configs(4, "1", {"log.retention.ms": "-1"})
            ottla(old, "restore", "t", "--as", "u")
            assert old.configs(2, "u", keys)["retention.ms"] == "-1"
        with restored(store) as new:
            expected = {"retention.ms": str(7 * DAY_MS), "retention.bytes": "-1"}
            assert new.configs(2, "t", keys) == expected


def test_a_restore_opens_no_access_in_silence():
    with directory() as store:
        with single(store.settings | AUTHORIZER) as old, old.connect() as client:
            plain(old, "t", 5)
            acls.grant(client, acls.acl("alice", acls.READ, acls.TOPIC, "t"))
            create(old)
            assert "ACLs" in ottla(old, "restore", "t", "--as", "u")["notes"][0]
        expect_no_restore(store, "authorizer.class.name")
        key = "allow.everyone.if.no.acl.found"
        expect_no_restore(store, key, settings=AUTHORIZER | {key: "true"})
        with single(store.settings) as other:
            assert "authorizer.class.name" in ottla(other, "restore", "t", status=1)
            ottla(other, "restore", "t", "--accept-loss")
            assert Log(other, "t").read() == numbered(0, 5)


def test_a_topic_comes_back_with_the_offsets_of_its_groups():
    with tiered() as (cluster, _), cluster.connect() as client:
        plain(cluster, "t", 30)
        for group, offset in (("g", 3), ("g", 17), ("gone", 9)):
            client.wait_commit(group, {("t", 0): offset})
        ottla(cluster, "group", "delete", "gone", "--yes")
        queue = share_queue(cluster, "t", share_auto_offset_reset="earliest")
        with queue.member() as member:
            member.take()
            assert member.acknowledge((0, 4, share.ACCEPT)) == 0
        queue.wait_start(5)
        create(cluster)
        delete(cluster, "t")
        assert ottla(cluster, "restore", "t", "--group-offsets")["groups"] == ["g", queue.group]
        assert client.committed("g", [("t", 0)])["t", 0][0] == 17
        assert share.Queue(cluster, "t").summary()["startOffset"] == 5
        client.join("g", session_ms=300000)
        words = ("restore", "t", "--as", "u", "--group-offsets")
        assert "Group g: its offsets (0:17)" in ottla(cluster, *words, status=1)
        assert ottla(cluster, *words, "--accept-loss")["groups"] == [queue.group]


def test_only_committed_transactions_count_for_the_offsets():
    with tiered() as (cluster, _), cluster.connect() as client:
        plain(cluster, "t", 30)
        client.wait_commit("g", {("t", 0): 1})
        producer = TransactionalProducer(client, "p")
        ids = {"transactionalId": "p", "groupId": "g"}
        ids |= {"producerId": producer.id, "producerEpoch": producer.epoch}
        for offset, commits in enumerate((True, False, None), 11):
            until("the group", lambda: not client.call("AddOffsetsToTxn", 2, **ids)["errorCode"])
            part = {"partitionIndex": 0, "committedOffset": offset, "committedMetadata": "note"}
            client.call("TxnOffsetCommit", 2, topics=[{"name": "t", "partitions": [part]}], **ids)
            if commits is not None:
                producer.end(commits)
        create(cluster)
        ottla(cluster, "restore", "t", "--as", "u", "--group-offsets")
        wanted = [{"name": "u", "partitionIndexes": [0]}]
        (topic,) = client.call("OffsetFetch", 5, groupId="g", topics=wanted)["topics"]
        (found,) = topic["partitions"]
        assert (found["committedOffset"], found["metadata"]) == (11, "note")


def test_a_tiered_topic_comes_back_up_to_its_last_upload():
    with directory() as store:
        with single(store.settings | GRACE) as old:
            log = Log.create(old, "t", ottla_delayed_delivery_enable="true").fill(10)
            name = create(old)["name"]
            # Segments of a delay log, in the same folder and with higher offsets than the records.
            delayed.produce(old, "t", delayed.batch([(b"late", delayed.after(10**8))] * 90))
            ottla(old, "backup", "delete", create(old)["name"])
            log.fill(65).wait_remote(60)
            Log.create(old, "new", max_message_bytes=54321).fill(65).wait_remote(60)
            until("the description", lambda: store.files("new-", "topic"))
            for topic in ("t", "new"):
                delete(old, topic)
            assert "--last-upload" in ottla(old, "restore", "t", "--dry-run")["notes"][0]
            assert "--last-upload" in ottla(old, "restore", "new", status=1)
            for topic, backup in (("t", name), ("new", None)):
                done = ottla(old, "restore", topic, "--as", f"{topic}2", "--last-upload")
                assert done["backup"] == backup
                assert Log(old, f"{topic}2").read() == numbered(0, 60)
            assert old.configs(2, "new2", ["max.message.bytes"]) == {"max.message.bytes": "54321"}
        with restored(store, {"ottla.restore.last.upload": "true"}) as new:
            assert Log(new, "t").read() == numbered(0, 60)
            wait_log(new[1], "ottla restore new --last-upload --folder")
            words = ("restore", "new", "--last-upload")
            folder = re.search(r"--folder (\S+)", ottla(new, *words, status=1))[1]
            store.files("new-")[1].unlink()
            assert missing(ottla(new, *words, "--folder", folder, status=1)) == set(range(20, 40))


def test_the_last_backup_is_the_newest_after_the_clock_steps_back():
    with directory() as store:
        cluster = single(store.settings)
        set_offset = wall_clock(cluster, 1)
        with cluster:
            log = plain(cluster, "t", 10)
            set_offset(DAY_MS)
            ahead = create(cluster)
            set_offset(0)
            cluster.restart(1)
            log.fill(20)
            last = create(cluster)
            assert last["time_ms"] < ahead["time_ms"]
            assert ottla(cluster, "restore", "t", "--as", "copy")["backup"] == last["name"]
            assert Log(cluster, "copy").read() == numbered(0, 20)


if __name__ == "__main__":
    cases.main("cluster", globals())
