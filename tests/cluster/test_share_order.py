#!/usr/bin/env python3
"""Ordered and filtered share groups, request by request."""

import gzip
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import delayed
import share
import wire
from client import NONE, SHARE_KEY, until, wait_equal, wait_log
from cluster import Cluster
from commands import run_ottla
from ottla import BINARY, TOP
from share import ACCEPT, REJECT, RELEASE, Queue, configure, offsets_of, partitions_of, ranges_of
from test_share import LONG_WAIT_MS, SETTINGS, SHORT_LOCK, broker
from transactional import TransactionalProducer

ORDER, FILTER = "ottla.share.order", "ottla.share.filter"
BY_KEY = {ORDER: "key"}
INVALID_CONFIG = 40


def send(queue, keys, values=None, codec=0):
    """One batch. The key "-" stands for none."""
    body = b"".join(
        wire.record(i, values[i] if values else b"v", None if key == "-" else key.encode(), 0, ())
        for i, key in enumerate(keys)
    )
    body = gzip.compress(body, 1) if codec else body
    batch = wire.seal(body, [int(time.time() * 1000)], len(keys), codec=codec)
    return queue.cluster.produce(queue.topic, 0, batch)


def take(member, **fields):
    return offsets_of(member.take(**fields))


def take_all(member, count):
    """Records behind a filtered one come when that is stored, which may be in a later response."""
    taken = []
    while len(taken) < count:
        taken += take(member)
    return taken


def settle(member, offsets, verdict=ACCEPT):
    assert member.acknowledge(*[(one, one, verdict) for one in offsets]) == NONE


def drain(member, count):
    """Accepts so many records; returns the offsets of each response."""
    rounds = []
    while sum(map(len, rounds)) < count:
        rounds.append(take(member))
        settle(member, rounds[-1])
    return rounds


def describe(queue, *words):
    return run_ottla("group", "describe", queue.group, *words, "-b", queue.cluster.bootstrap).stdout


def waits(client, queue):
    places = [{"topic": queue.topic, "partition": 0, "offset": 0}]
    return client.call("DescribeAges", 0, offsets=places, shareGroup=queue.group)["ages"][0]


def test_a_key_has_one_record_out_and_its_end_wakes_a_fetch():
    queue = Queue.create(broker(), "keys", configs=BY_KEY)
    send(queue, ["a", "a", "", "", "-", "-", "a"], codec=1)
    with queue.member() as first, queue.member() as second:
        assert take(first) == [0, 2, 4, 5]
        assert ranges_of(second.fetch()) == []
        for offset, verdict, expected in (0, RELEASE, (0, 0, 2)), (2, REJECT, (3, 3, 1)):
            second.send_fetch(maxWaitMs=LONG_WAIT_MS)
            settle(first, [offset], verdict)
            assert ranges_of(second.receive()) == [expected]
        second.client.close()
        assert drain(first, 4) == [[0, 3], [1], [6]]


def test_the_order_of_a_partition_outlasts_an_expired_lock():
    queue = Queue.create(broker(), "serial", configs={ORDER: "partition"} | SHORT_LOCK)
    send(queue, "ab-")
    with queue.member() as silent, queue.member() as member:
        assert take(silent) == [0]
        configure(queue.cluster, queue.group, dict.fromkeys(SHORT_LOCK, LONG_WAIT_MS))
        assert drain(member, 3) == [[0], [1], [2]]


def test_a_failing_record_delays_only_its_key_until_its_dead_letter():
    """The others are more than the look-ahead, and alternate with filtered ones."""
    configs = {FILTER: "key != x", "errors.deadletterqueue.topic.name": "dlq.failing"}
    queue = Queue.create(broker(), "failing", configs=BY_KEY | configs)
    send(queue, ["bad", "bad"])
    with queue.member() as failing, queue.member() as member:
        for delivery in range(1, 6):
            assert failing.take() == [(0, 0, delivery)]
            base = send(queue, [key for i in range(2100) for key in (str(i % 700), "x")])
            taken = [offset for offsets in drain(member, 2100) for offset in offsets]
            assert sorted(taken) == list(range(base, base + 4200, 2))
            settle(failing, [0], RELEASE)
        assert ranges_of(member.fetch()) == []
        assert [one["state"] for one in waits(member.client, queue)["waits"]] == ["dead-letter"]
        queue.cluster.create_topic("dlq.failing", errors_deadletterqueue_group_enable="true")
        assert take(member) == [1]


def test_a_hot_key_fills_the_window():
    queue = Queue.create(broker(), "hot", configs=BY_KEY)
    send(queue, ["hot"] * 10_000 + ["cold"])
    with queue.member() as member:
        assert take(member) == [0]

        def is_full():
            assert ranges_of(member.fetch()) == []
            return waits(member.client, queue).get("isFull")

        until("a full window", is_full)
        assert ranges_of(member.fetch()) == []
        (blocker,) = waits(member.client, queue)["waits"]
        assert (blocker["key"], blocker["behind"]) == (b"hot", 9999)
        settle(member, [0])
        assert take(member) + take(member) == [1, 10_000]


def test_only_an_ordered_group_gets_thinned_batches():
    ordered = Queue.create(broker(), "thin", configs=BY_KEY)
    plain = Queue(ordered.cluster, "thin", "plain")
    plain.initialize(0)
    values = [os.urandom(100) for _ in range(6)]
    send(ordered, "aaabbb", values, codec=1)
    for queue, offsets in (ordered, [0, 3]), (plain, range(6)):
        with queue.member() as member:
            response = member.fetch(maxWaitMs=LONG_WAIT_MS, maxRecords=2, shareAcquireMode=1)
            sent = wire.records_in(partitions_of(response)[0]["records"])
            assert {one["offset"]: one["value"] for one in sent} == {i: values[i] for i in offsets}
            listed = {one["offset"] for one in waits(member.client, queue)["waits"]}
            assert listed == ({0, 3} if queue is ordered else {0, 1})


def test_the_filter_reads_the_largest_compressed_record():
    queue = Queue.create(broker(), "large", configs=BY_KEY | {FILTER: "key != x"})
    send(queue, "axxb", [b"", bytes(4_000_000), bytes(16_000_000), b""], codec=1)
    send(queue, "cd")
    with queue.member() as member:
        assert take_all(member, 4) == [0, 3, 4, 5]


def test_changed_settings_hold_for_later_records():
    queue = Queue.create(broker(), "changed")
    send(queue, "aa")
    with queue.member() as member:
        assert take(member) == [0, 1]
        configure(queue.cluster, queue.group, BY_KEY)
        settle(member, [1])
        send(queue, "aab")
        assert take(member) == [4]
        configure(queue.cluster, queue.group, {ORDER: "none", FILTER: "key = b"})
        send(queue, "ab")
        assert take(member) == [2, 3, 6]


def test_a_filter_completes_the_other_records_without_dead_letters():
    configs = {FILTER: "headers.region = eu and value.total > 100"}
    configs["errors.deadletterqueue.topic.name"] = "dlq.absent"
    queue = Queue.create(broker(), "filtered", configs=configs)
    values = [b'{"total": 100}', b'{"total": 101}', b'"no field"', None]
    for region in b"us", b"eu":
        queue.cluster.produce(queue.topic, 0, wire.batch(values, headers=[("region", region)]))
    with queue.member() as member:
        assert drain(member, 1) == [[5]]
        queue.wait_start(8)
        result = member.client.alter_configs(
            share.GROUP_RESOURCE, queue.group, {FILTER: "total > 1"}
        )
    assert result["errorCode"] == INVALID_CONFIG
    assert "needs key, headers.NAME or value.PATH before: total" in result["errorMessage"]


def test_a_filter_reads_json_behind_a_schema_id_and_delivers_unreadable_records():
    configs = {FILTER: "headers.region in ('eu', 'uk') and not value.total <= 100"}
    queue = Queue.create(broker(), "typed", configs=configs)
    schema_id = b"\0\0\0\0\7"
    values = [schema_id + one for one in (b'{"total": 1}', b'{"total": 101}', b"\x02\x06tea")]
    for region in b"us", b"eu":
        batch = wire.batch([*values, b"no JSON", b"{}"], headers=[("region", region)])
        queue.cluster.produce(queue.topic, 0, batch)
    with queue.member() as member:
        assert sum(drain(member, 3), []) == [6, 7, 8]
        queue.wait_start(10)
    wait_log(queue.cluster[1], "typed-workers cannot read records of topic typed")


@cases.tag("slow", "uninstrumented")
def test_a_long_stretch_without_a_match_is_sliced_and_charged():
    """The layer fails a turn of 1 s, and each record takes longer."""
    condition = " or ".join(f"value.* = {i}" for i in range(1, 33))
    with share.started() as cluster, cluster.connect() as admin:
        entity = [{"entityType": "client-id", "entityName": "test"}]
        limit = {"key": "consumer_byte_rate", "value": 5e5, "remove": False}
        admin.call("AlterClientQuotas", 1, entries=[{"entity": entity, "ops": [limit]}])
        queue = Queue.create(cluster, "t", configs={FILTER: condition})
        values = [b"[" + b"0," * 2_000_000 + b"0]"] * 2
        send(queue, "--", values, codec=1)
        with queue.member() as first, queue.member() as second:
            first.send_fetch(maxWaitMs=LONG_WAIT_MS, maxBytes=1 << 20)
            response = first.receive()
            assert ranges_of(response) == [] and response["throttleTimeMs"] > 0
            queue.wait_start(2)
            send(queue, "--", values, codec=1)
            second.send_fetch(maxWaitMs=LONG_WAIT_MS)
            queue.summary()
            cluster.stop(1)  # usually between two slices


def test_the_order_skips_aborted_records():
    configs = {ORDER: "partition", "share.isolation.level": "read_committed"}
    queue = Queue.create(broker(), "txn", configs=configs)
    with queue.cluster.connect() as client, queue.member() as member:
        good, bad = TransactionalProducer(client, "good"), TransactionalProducer(client, "bad")
        bad.send("txn", 0, [b"a"])
        good.send("txn", 0, [b"b", b"c"])
        good.end(commit=True)
        assert ranges_of(member.fetch()) == []
        bad.end(commit=False)
        assert drain(member, 2) == [[1], [2]]


def test_a_delayed_record_takes_its_place_when_it_is_due():
    topic = {"ottla_delayed_delivery_enable": "true", "write_caching": "true"}
    queue = Queue.create(broker(), "later", configs={ORDER: "partition"}, **topic)
    records = [
        (b"far", delayed.after(delayed.HOUR_MS)),
        (b"soon", delayed.after(200)),
        (b"now", []),
    ]
    delayed.Producer(queue.cluster, "later").send(records)
    with queue.member() as member:
        assert drain(member, 2) == [[2], [3]]


def test_waiting_records_may_be_compacted_or_deleted():
    topic = {"cleanup_policy": "compact,delete", "min_cleanable_dirty_ratio": 0}
    queue = Queue.create(broker(), "gone", configs=BY_KEY, **topic)
    for key in "aabbab":
        send(queue, key)
    with queue.member() as member, queue.cluster.connect() as client:
        assert take(member) == [0, 2]
        assert client.delete_records("gone", 0, 2) == (2, NONE)
        settle(member, [0])
        assert take(member) == [4]
        queue.cluster.alter_configs(2, "gone", {"segment.ms": "1"})

        def is_compacted():
            send(queue, "a")
            offsets = [one["offset"] for one in wire.records_in(client.fetch("gone", 0, 3).records)]
            return 3 not in offsets

        until("compaction", is_compacted)
        settle(member, [2])
        assert take(member) == [5]


def test_a_new_leader_finds_the_order_again():
    with share.started(3, SETTINGS | {"share.coordinator.write.timeout.ms": 50_000}) as cluster:
        queue = Queue.create(cluster, "t", configs=BY_KEY)
        send(queue, "ababab")
        with queue.member() as member:
            assert take(member) == [0, 1]
            settle(member, [1])
            cluster.kill(cluster.wait_leader("t"))
        with queue.member() as member:
            assert drain(member, 5) == [[0, 3], [2, 5], [4]]


def test_a_provisioned_group_shows_what_it_waits_for():
    cluster = broker()
    group = {"name": "shown-workers", "config": BY_KEY | {FILTER: 'key != "x, y"'}}
    file = json.dumps({"topics": [{"name": "shown"}], "groups": [group]})
    apply = ("apply", "-f", "-", "-b", cluster.bootstrap)
    assert "The filter needs" in run_ottla(*apply, stdin=file.replace("!=", ""), status=1).stderr
    assert "give group shown-workers" in run_ottla(*apply, stdin=file).stdout
    share.wait_configured(cluster, group["name"], group["config"])
    assert "give group" not in run_ottla(*apply, stdin=file).stdout
    seek = ("group", "seek", group["name"], "--share", "-t", "shown", "--to", "earliest")
    run_ottla(*seek, "-b", cluster.bootstrap)
    queue = Queue(cluster, "shown")
    send(queue, ["old", "alone", "x, y"] + ["k" * 40] * 2 + ["\x1b[2J"] * 3)
    assert json.loads(describe(queue, "--json"))["lag"] == 8
    with queue.member() as member:
        assert take_all(member, 4) == [0, 1, 3, 5]
        settle(member, [3], RELEASE)
        shown = json.loads(describe(queue, "--json"))
        fields = ("offset", "key", "state", "behind", "oldest")
        assert [tuple(one[name] for name in fields) for one in shown["waits_for"]] == [
            (5, r"\x1b[2J", "locked", 2, False),
            (3, "k" * 36 + "...", "available", 1, False),
            (0, "old", "locked", 0, True),
        ]
        assert shown["lag"] == 7 and r" \x1b[2J " in describe(queue)


def test_the_example_of_the_manual():
    page = Path(TOP, "docs", "guide", "queues.md").read_text()
    section = page.split("## FIFO order by key")[1].split("\n## ")[0]
    script, table = re.findall(r"```\w*\n(.*?)```", section, re.S)
    script += "ottla group seek packers --share -t orders --to first"
    env = os.environ | {"OTTLA_BOOTSTRAP_SERVER": broker().bootstrap}
    subprocess.run(
        ["bash", "-ec", 'ottla() { "$0" "$@"; }\n' + script, BINARY],
        env=env,
        check=True,
        timeout=share.DEADLINE_S,
    )
    queue = Queue(broker(), "orders", "packers")
    with queue.member() as member:
        assert take_all(member, 2) == [0, 3]
        assert table in describe(queue)
        settle(member, [0])
        assert take(member) == [2]


def test_an_init_file_configures_a_group_once():
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump({"groups": [{"name": "g", "config": BY_KEY}]}, file)
        file.flush()
        with Cluster(1, {"ottla.init.file": file.name}) as cluster:
            share.wait_configured(cluster, "g", BY_KEY)
            configure(cluster, "g", {ORDER: "none"})
            cluster.restart(1)
            wait_log(cluster[1], f"group g is declared with {ORDER}=key instead of none")


def test_keys_are_shown_only_to_readers_of_the_topic():
    with acls.users() as users:
        cluster = Cluster(1, share.SETTINGS)
        users.secure(cluster[1])
        with cluster, cluster.connect() as admin, users.connect(cluster[1], "eve") as eve:
            admin.wait_coordinator(share.ANY_KEY, SHARE_KEY)
            queue = Queue.create(cluster, "t", configs=BY_KEY)
            send(queue, ["secret"])
            rights = []
            with queue.member() as member:
                member.take()
                for right, keys in (
                    ((acls.DESCRIBE, acls.TOPIC, "t"), []),
                    ((acls.DESCRIBE, acls.GROUP, queue.group), [None]),
                    ((acls.READ, acls.TOPIC, "t"), [b"secret"]),
                ):
                    rights.append(acls.acl("eve", *right))
                    acls.grant(admin, rights[-1])
                    acls.wait_acls(cluster[1], rights)
                    wait_equal(
                        "the keys",
                        lambda: [one["key"] for one in waits(eve, queue).get("waits", [])],
                        keys,
                    )


if __name__ == "__main__":
    cases.main("cluster", globals())
