#!/usr/bin/env python3
"""Imported batches with offset gaps, through replication, recovery and placed batches."""

import os
import random
import shutil
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from client import Client, Tail, batch, wait_for
from cluster import Cluster, log_bytes
from log_files import wait_written
from mirroring import Mirror, read_log, split
from ottla import Broker
from scripted_source import TOPIC, ScriptedSource

LARGE = Tail(bytes(20000))
PLACING = {"ottla.journal.bypass.bytes": 16384}


def append_mixed(source, chance, count, gaps=(0, 0, 0, 1, 1000)):
    for _ in range(count):
        tail = chance.choice((None, LARGE, LARGE))
        source.append(batch([b"%d" % source.end], tail=tail), chance.choice(gaps))


def test_placed_batches_behind_gaps_survive_a_kill():
    chance = random.Random(OPTIONS.seed)
    settings = PLACING | metrics.listener() | {"checkpoint.interval.ms": 600000}
    with ScriptedSource(start=1 << 40) as source, Broker(settings) as target:
        mirror = Mirror(target).create(source)

        def has_placed():
            append_mixed(source, chance, 30)
            mirror.wait_end(TOPIC, 0, source.end)
            return metrics.Scrape(target).total("ottla_log_runs_total") > 1

        for _ in range(2):
            wait_for("placed batches", has_placed)
            mirror.run("pause")
            target.kill9()
            # As after a power failure: without index entries, the journal supplies the batches.
            for suffix in ("index", "timeindex"):
                os.truncate(max(Path(target.data_dir, TOPIC + "-0").glob("*." + suffix)), 0)
            target.start()
            assert read_log(target, TOPIC) == (source.start, source.end, split(source.log()))
            source.append(batch([b"far"]), 1 << 33)
            mirror.run("resume")


@cases.tag("slow")
def test_every_replica_has_the_gaps_after_kills_and_a_lost_disk():
    chance = random.Random(OPTIONS.seed)
    with ScriptedSource(start=12345) as source, Cluster(3, PLACING) as target:
        mirror = Mirror(target).create(source)
        for _ in range(OPTIONS.kills):
            leader, before = target.wait_leader(TOPIC), source.end
            append_mixed(source, chance, 150, (0, 0, 0, 1, 1000) * 30 + (1 << 32,))
            with target.connect(leader) as client:
                client.fetch(TOPIC, 0, before, max_wait_ms=1000)
            victims = chance.choice(([leader], [leader], [leader % 3 + 1], list(target)))
            for node in victims:
                target.kill(node)
            for node in victims:
                target.start(node, wait=False)
            mirror.wait_end(TOPIC, 0, source.end)
        target.wait_brokers(3)
        target.kill(1)
        shutil.rmtree(target[1].data_dir)
        target.start(1)
        mirror.run("promote")
        expected = split(source.log())
        for node in target:
            wait_written(target[node], TOPIC)
            stored = split(log_bytes(target[node].data_dir, TOPIC, 0))
            assert [one for one in stored if one[0] >= source.start] == expected
            assert "offline" not in target[node].log_tail(10000)
        assert target.produce(TOPIC, 0, batch([b"next"])) == source.end


def test_a_gap_at_the_end_of_a_compacted_log_is_kept():
    configs = {"cleanup.policy": "compact", "vendor.tier.enable": "true"}
    with ScriptedSource(configs=configs) as source, Broker() as target:
        source.append(batch([b"last"]), 5)
        source.end += 10
        Mirror(target).create(source).run("promote")
        with Client(target.port) as client:
            assert client.list_offset(TOPIC, 0)[2] == 16
        assert "configs of scripted: vendor.tier.enable" in target.log_tail()


@cases.tag("slow")
def test_corrupt_batches_are_not_copied():
    good = batch([b"value"])
    with ScriptedSource() as source, Broker() as target:
        source.append(good)
        source.append(good[:-2] + b"X\0")
        mirror = Mirror(target).create(source)
        mirror.wait_problem(TOPIC, "Cannot fetch partition 0")
        assert mirror.status()["lag"] is None
        assert read_log(target, TOPIC)[1] == 1
        source.batches[1] = (2, source.batches[1][1][:8] + good[8:])
        mirror.wait_end(TOPIC, 0, 2)


OPTIONS = None
if __name__ == "__main__":
    cases.main("cluster", globals(), [("--kills", int, 4, "rounds of kills")])
