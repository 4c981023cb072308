#!/usr/bin/env python3
"""The end of a mirror: it follows only its own source, and carries everything or names the loss."""

import base64
import contextlib
import json
import os
import random
import shutil
import struct
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import delayed
import message_sets
import metrics
import share
import wire
from client import Client, batch, wait_for
from cluster import Cluster
from commands import run_ottla
from http_api import Api
from mirroring import POLICY_VIOLATION, SMALL, Mirror, commit, committed, ottla, read_log
from ottla import BINARY, Broker
from scripted_source import TOPIC, ScriptedSource

TAGS = {"*leaders*": "ci", "*cancelled*": "ci", "*topic_id*": "ci", "*steady*": "ci"}
TOPIC_RESOURCE, BROKER_RESOURCE = 2, 4


@contextlib.contextmanager
def pair(source_settings=None, target_settings=None, nodes=1):
    """Two clusters. The source has the topic `t`, with ten records."""
    common = SMALL | share.SETTINGS | delayed.ENABLED
    listeners = {node: metrics.listener() for node in range(1, nodes + 1)}
    with (
        Cluster(1, common | (source_settings or {}), name="source") as source,
        Cluster(nodes, common | (target_settings or {}), listeners, name="target") as target,
    ):
        source.create_topic("t")
        source.produce("t", 0, batch([b"v"] * 10))
        yield source, target


def output(cluster, *words, **more):
    """stdout and stderr of a command that succeeds."""
    done = run_ottla(*words, "-b", cluster.bootstrap, **more)
    return done.stdout + done.stderr


def findings(target):
    items = Api(target[1]).get("/doctor")["items"]
    return str([item["problem"] for item in items if item["check"] == "mirror"])


def join(client, group, topic):
    """Makes the client the group's member, which subscribes to the topic."""
    subscription = struct.pack(">hih", 0, 1, len(topic)) + topic.encode() + bytes(4)
    request = {"groupId": group, "sessionTimeoutMs": 300000, "rebalanceTimeoutMs": 300000}
    request |= {"protocolType": "consumer", "protocols": [{"name": "p", "metadata": subscription}]}

    def joined():
        client.find_coordinator(group)
        response = client.call("JoinGroup", 2, **request)
        return response["errorCode"] == 0 and response

    member = wait_for("the join", joined, 60)
    assert client.sync(group, member["generationId"], member["memberId"]) == 0


def waiting(cluster, cursor=b""):
    """[(due time, body)] of the delayed records of t-0, in the order of delivery."""
    topic_id, found = share.Queue(cluster, "t").id, []
    with cluster.connect(cluster.wait_leader("t")) as client:

        def read():
            page = client.call("ReadDelayed", 0, topicId=topic_id, cursor=cursor)
            return page["errorCode"] == 0 and page

        while True:
            page = wait_for("sorted records", read)
            found += [(record["dueMs"], record["body"]) for record in page["records"]]
            if not (cursor := page["cursor"]):
                return found


def send_later(source, count):
    chance, producer = random.Random(OPTIONS.seed), delayed.Producer(source, "t")
    for start in range(0, count, 300):
        records = []
        for number in range(start, min(count, start + 300)):
            delay = delayed.HOUR_MS + chance.randrange(100)
            relative, absolute = delayed.after(delay), delayed.at(delayed.now_ms() + delay)
            headers = chance.choice((relative, absolute, relative + absolute))
            records.append((b"%d" % number, headers))
        producer.send(records, chance.choice((0, delayed.GZIP)))


def test_an_acl_that_is_deleted_during_a_restart_is_deleted_here():
    settings = SMALL | acls.AUTHORIZER
    kept, copied, on_both, local = (
        acls.acl(user, acls.READ, acls.TOPIC, "t") for user in ("kept", "copied", "both", "local")
    )
    with Broker(settings) as source, Broker(settings) as target, Client(source.port) as client:
        ottla(source, "produce", "t", "value")
        acls.grant(client, kept, copied, on_both)
        with Client(target.port) as here:
            acls.grant(here, on_both, local)
        Mirror(target).create(source, "--acls")
        acls.wait_acls(target, [kept, copied, on_both, local])
        target.stop()
        for user in ("copied", "both"):
            assert acls.revoke(client, principalFilter=f"User:{user}") == 1
        acls.wait_acls(target.start(), [kept, local])


def test_a_source_that_returns_empty_deletes_no_acl():
    settings = SMALL | acls.AUTHORIZER
    rule = [acls.acl("app", acls.READ, acls.TOPIC, "t")]
    with Broker(settings) as source, Broker(settings | metrics.listener()) as target:
        ottla(source, "produce", "t", "value")
        with Client(source.port) as client:
            acls.grant(client, *rule)
        mirror = Mirror(target).create(source, "--acls")
        first_id = mirror.status()["source_id"]

        def return_empty(cluster_id):
            source.kill9()
            shutil.rmtree(source.data_dir)
            source.overrides["cluster.id"] = cluster_id
            source.start()

        return_empty(first_id)
        mirror.wait_problem("t", "may be its last copy")
        acls.wait_acls(target, rule)
        return_empty("c2Vjb25kLWNsdXN0ZXItaQ")
        ottla(source, "produce", "new", "value")
        target.restart()
        mirror.wait_problem(None, "The source is another cluster")
        assert mirror.states() == {"t": "running"} and "Mirror m" in findings({1: target})
        assert "cannot be compared" in mirror.run("delete", code=1)
        mirror.run("alter", "--source-id", source.overrides["cluster.id"], code=1)
        mirror.wait_end("new", 0, 1)
        acls.wait_acls(target, rule)


def test_a_successor_without_a_topic_id_deletes_nothing():
    source = ScriptedSource(configs={"retention.ms": "-1"})
    with source, Cluster(1, metrics.listener()) as target:
        source.append(batch([b"old"]))
        mirror = Mirror(target).create(source)
        mirror.wait_end(TOPIC, 0, 1)
        mirror.run("pause")
        source.configs["retention.ms"] = "999999999"
        source.append(batch([b"new"]), 49)
        source.start = 50
        Api(target[1]).post("/mirrors/m/resume")
        mirror.wait_problem(TOPIC, "it may be another topic")
        assert read_log(target[1], TOPIC)[:2] == (0, 1)
        assert "999999999" not in str(target.configs(TOPIC_RESOURCE, TOPIC, ["retention.ms"]))
        mirror.run("resume", "--accept-loss")
        mirror.wait_end(TOPIC, 0, 51)
        wait_for(
            "the sync that also ends the acceptance",
            lambda: "999999999" in str(target.configs(TOPIC_RESOURCE, TOPIC, ["retention.ms"])),
        )
        target.stop(1)
        source.append(batch([b"third"]), 49)
        source.start = 100
        target.start(1)
        mirror.wait_problem(TOPIC, "it may be another topic")
        assert read_log(target[1], TOPIC)[:2] == (50, 51)
        mirror.run("resume", "--accept-loss")
        mirror.wait_end(TOPIC, 0, 101)
        mirror.run("promote")
        assert read_log(target[1], TOPIC)[:2] == (100, 101)


def test_offsets_reach_a_group_with_members_or_are_a_loss():
    with pair() as (source, target), source.connect() as theirs, target.connect() as ours:
        for group, topic in (("elsewhere", "other"), ("early", "t")):
            commit(theirs, group, "t", 4)
            join(ours, group, topic)
        mirror, loss = Mirror(target).create(source), "t-0: offset 4 of group early cannot be set"
        assert loss in mirror.run("promote", "--dry-run", code=1)
        assert mirror.status()["state"] == "running"
        assert loss in mirror.run("promote", code=1)
        assert ours.produce("t", 0, batch([b"no"]))[0] == POLICY_VIOLATION
        assert loss in output(target, "mirror", "promote", "m", "--accept-loss")
        assert [committed(ours, group, "t") for group in ("elsewhere", "early")] == [4, -1]
        target.restart(1)
        assert loss in str(Api(target[1]).get("/mirrors/m")["losses"])


def test_a_share_group_gets_only_its_unacknowledged_records():
    with pair() as (source, target):
        words = ("--reset-offsets", "--group", "g", "--topic", "t", "--to-earliest", "--execute")
        ottla(source, "kafka-share-groups", *words)
        share.configure(source, "g", {"share.auto.offset.reset": "earliest"})
        with share.Queue(source, "t", "g").member() as member:
            member.take()
            types = [share.RELEASE if offset in (3, 7) else share.ACCEPT for offset in range(10)]
            assert member.close_session((0, 9, types)) == 0
        Mirror(target).create(source).run("promote")
        share.wait_configured(target, "g", {"share.auto.offset.reset": "earliest"})
        with share.Queue(target, "t", "g").member() as member:
            assert member.take() == [(3, 3, 2), (7, 7, 2)]


@cases.tag("ci")
def test_a_share_group_keeps_its_order_and_filter():
    rules = {"ottla.share.order": "partition", "ottla.share.filter": "value exists"}
    with pair() as (source, target):
        words = ("--reset-offsets", "--group", "g", "--topic", "t", "--to-earliest", "--execute")
        ottla(source, "kafka-share-groups", *words)
        share.configure(source, "g", rules)
        with share.Queue(source, "t", "g").member() as member:
            assert member.take() == [(0, 0, 1)]
            assert member.close_session((0, 0, share.ACCEPT)) == 0
        Mirror(target).create(source).run("promote")
        share.wait_configured(target, "g", rules)
        with share.Queue(target, "t", "g").member() as member:
            assert member.take() == [(1, 1, 1)]


def test_delayed_records_keep_their_content_time_and_order():
    with pair() as (source, target), source.connect() as client:
        send_later(source, 1200)
        mirror = Mirror(target).create(source)
        assert "1200 delayed records are not copied" in mirror.run("delete", code=1)
        mirror.run("promote")
        assert waiting(target) == waiting(source) and len(waiting(target)) == 1200
        chance, topic_id = random.Random(OPTIONS.seed), share.Queue(source, "t").id
        cursor = client.call("ReadDelayed", 0, topicId=topic_id)["cursor"]
        for _ in range(30):
            wrong = bytearray(cursor)
            wrong[chance.randrange(len(wrong))] = chance.randrange(256)
            page = client.call("ReadDelayed", 0, topicId=topic_id, cursor=bytes(wrong))
            assert page["errorCode"] in (0, 1)


def test_steady_deliveries_during_a_promotion_arrive_once():
    with pair() as (source, target):
        mirror = Mirror(target).create(source)
        records = [(b"%d" % i, delayed.after(1 + 50 * i)) for i in range(2000)]
        delayed.Producer(source, "t").send(records)
        mirror.run("promote")
        found = delayed.wait_value(target, "t", b"%d" % len(delayed.read(target, "t")), 10)
        assert [record["value"] for record in found] == [b"%d" % i for i in range(len(found))]
        delayed.assert_none_early(found)


def block_promotion(source, target):
    """A mirror that has staged delayed records, and waits because of a topic's name."""
    mirror = Mirror(target).create(source)
    for cluster in (target, source):
        cluster.create_topic("taken")
    send_later(source, 20)
    assert "  - taken: " in mirror.run("promote", code=1)
    return mirror


def test_staged_records_survive_new_leaders_and_follow_new_records():
    with pair(nodes=3) as (source, target):
        mirror = block_promotion(source, target)
        for more in (5, 0):
            leader = target.wait_leader("t")
            send_later(source, more)
            target.kill(leader)
            target.start(leader)
            target.wait_brokers(3)
            mirror.wait("the drain", lambda status: "losses" in status, 60)
        mirror.run("promote", "--accept-loss")
        assert waiting(target) == waiting(source) and len(waiting(target)) == 25


def test_a_cancelled_promotion_keeps_no_delayed_record():
    with pair() as (source, target):
        mirror = block_promotion(source, target)
        mirror.run("resume", code=1)
        mirror.wait_end("t", 0, 10)
        assert "delayed records" in output(target, "mirror", "promote", "m", "--force")
        delayed.Producer(target, "t").send([(b"own", delayed.after(0))])
        assert len(delayed.wait_value(target, "t", b"own")) == 11 and waiting(target) == []


def test_a_deletion_with_a_lag_needs_consent():
    with pair() as (source, target):
        source.create_topic("idle")
        behind = Mirror(target).create(source, "--topics", "t")
        level = Mirror(target, "level").create(source, "--topics", "idle")
        behind.wait_end("t", 0, 10)
        for mirror in (behind, level):
            mirror.run("pause")
        source.produce("t", 0, batch([b"late"] * 5))
        level.run("delete")
        assert "Mirror m is paused" in findings(target)
        lag = "t-0: offsets 10 to 14 are not copied"
        assert lag in output(target, "mirror", "promote", "m", "--dry-run")
        assert lag in behind.run("delete", "--yes", code=1)
        assert Api(target[1]).error("DELETE", "/mirrors/m") == (400, "INVALID_REQUEST")
        assert lag in output(target, "mirror", "delete", "m", "--accept-loss")
        assert target.produce("t", 0, batch([b"own"])) == 10


def test_a_gap_is_a_problem_until_it_is_accepted():
    with pair() as (source, target), source.connect() as client:
        mirror = Mirror(target).create(source)
        for end in (10, 13):
            mirror.wait_end("t", 0, end)
            mirror.run("pause")
            source.produce("t", 0, batch([b"missed"] * 3))
            client.delete_records("t", 0, end + 3)
            mirror.run("resume")
        mirror.wait_end("t", 0, 16)
        target.restart(1)
        mirror.wait_problem("t", "deleted 6 offsets of partition 0")
        assert metrics.Scrape(target[1]).total("ottla_mirror_missed_offsets") == 6
        for words in (["--dry-run"], []):
            assert "t-0: 6 offsets from 10" in mirror.run("promote", *words, code=1)
        mirror.run("resume", "--accept-loss")
        assert mirror.status()["problems"] == []
        mirror.run("promote")


def test_no_retention_shortens_and_no_access_opens_in_silence():
    with pair(acls.AUTHORIZER) as (source, target), source.connect() as client:
        acls.grant(client, acls.acl("app", acls.READ, acls.TOPIC, "t"))
        words = ("--from", source.bootstrap, "--sync-interval-ms", "100")
        mirror = Mirror(target)
        assert "authorizer.class.name" in mirror.run("create", *words, code=1)
        mirror.run("pause")
        assert "resume m --accept-loss" in mirror.run("resume", code=1)
        assert ottla(target, "topic", "list", "--json").strip() == "[]"
        assert "authorizer.class.name" in output(target, "mirror", "resume", "m", "--accept-loss")
        mirror.run("pause")
        mirror.run("resume")
        target.alter_configs(BROKER_RESOURCE, "", {"log.retention.ms": "3600000"})
        described = ("kafka-configs", "--describe", "--topic", "t")
        wait_for("the override", lambda: "retention.ms=604800000" in ottla(target, *described))
        with ScriptedSource(configs={"retention.ms": "-2"}) as old:
            text = Mirror(target, "old").run("create", "--from", old.bootstrap, code=1)
        assert "retention.ms=-2 is not valid" in text


def test_a_target_that_allows_everyone_needs_consent_unless_acls_are_copied():
    key = "allow.everyone.if.no.acl.found"
    with pair(acls.AUTHORIZER, acls.AUTHORIZER | {key: "true"}) as (source, target):
        with source.connect() as client:
            acls.grant(client, acls.acl("app", acls.READ, acls.TOPIC, "t"))
        Mirror(target).create(source, "--accept-loss")
        assert key in output(target, "mirror", "promote", "m", "--dry-run")
        assert key not in output(target, "mirror", "alter", "m", "--acls")


def test_old_messages_keep_their_offsets():
    stored, expected = message_sets.stored_log(random.Random(OPTIONS.seed), delayed.now_ms())
    with ScriptedSource() as source, Broker() as target:
        source.batches = stored
        source.end = stored[len(stored) // 2][0]
        mirror = Mirror(target).create(source)
        mirror.wait_end(TOPIC, 0, source.end)
        target.restart()
        source.end = stored[-1][0]
        source.append(wire.batch([b"new"], [7]))
        mirror.wait_end(TOPIC, 0, source.end)
        expected.append(f"{source.end - 1} 7 NULL new")
        assert message_sets.read_lines(target, TOPIC) == expected


def test_the_way_back_takes_a_large_binary_record():
    with Broker() as broker:
        ottla(broker, "topic", "create", "from")
        value = b"\xff" * 900000
        subprocess.run([BINARY, "produce", "from", "-b", broker.bootstrap], input=value, check=True)
        line = ottla(broker, "consume", "from", "--from", "first", "-e", "--json")
        output(broker, "produce", "to", "--json", stdin=line)
        copied = ottla(broker, "consume", "to", "--from", "first", "-e", "--json")
        assert base64.b64encode(value).decode() in str(json.loads(copied))


OPTIONS = None
if __name__ == "__main__":
    cases.main("cluster", globals())
