#!/usr/bin/env python3
"""A hold of the format level goes on at the floor, and ends with `ottla cluster upgrade`."""

import json
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import releases
import steering
import wire
from client import NONE, until, wait_log
from cluster import Cluster
from clusters import (
    DAY_MS,
    FLOOR,
    HELD,
    NO_EXPIRY,
    SingleNode,
    expect_level,
    of_size,
    replace,
    restart_all,
    use,
)
from commands import run_ottla
from faulty import HeldClock
from format_level import FORMAT_LEVEL, stored_level
from histories import SNAPSHOTS
from level6 import expect
from test_data import OneNode
from tiering import Log, numbered

TAGS = {"*_stopped_*": "slow", "*_a_year_later": "slow", "*_0.[57].0": "slow"}

INVALID_UPDATE_VERSION = 95
LEVEL_RECORD = b"\1" + wire.varint(20006) + b"\0"  # the frame of a FormatLevelRecord


def upgrade_command(broker, *words, status=0):
    done = run_ottla("cluster", "upgrade", *words, "-b", broker.bootstrap, status=status)
    return done.stdout + done.stderr


def reminders(cluster, days):
    """The findings of a doctor who runs so many days from now."""
    clock = HeldClock()
    clock.set_wall(days * DAY_MS)
    words = ("doctor", "--json", "-b", cluster.bootstrap)
    done = run_ottla(*words, status=None, env=os.environ | clock.env)
    return [one["remedy"] for one in json.loads(done.stdout) if one["check"] == "upgrade"]


def update_level(cluster, node, level):
    update = {"feature": "ottla.format.level", "maxVersionLevel": level, "upgradeType": 1}
    with cluster.connect(node) as client:
        return client.call("UpdateFeatures", 1, timeoutMs=30000, featureUpdates=[update])


def finalize(release):
    """Node 1 is the only voter, and node 2 forwards to it."""
    cluster = Cluster(3, HELD | SNAPSHOTS, voters=1)
    with use(cluster, release):
        assert f"already {release.level}" in upgrade_command(cluster[1], "--finalize")
        for node, obstacle in ((2, "node 1 reads no higher"), (1, "node 3 reads")):
            replace(cluster, node, None)
            until("the obstacle", lambda text=obstacle: text in upgrade_command(cluster[2]))
            assert obstacle in upgrade_command(cluster[2], "--finalize", status=1)
        assert not reminders(cluster, 8)
        wait_log(cluster[1], "newer features stay off: node")
        replace(cluster, 3, None)
        wait_log(cluster[1], "until you run `ottla cluster upgrade --finalize`")
        shown = json.loads(upgrade_command(cluster[2], "--json"))
        assert "--finalize" in shown["next_step"] and shown["max_level"] == FORMAT_LEVEL, shown
        waiting = {one["level"]: one["waiting_features"] for one in shown["waiting"]}
        expect(list(waiting), list(range(release.level + 1, FORMAT_LEVEL + 1)))
        expect(update_level(cluster, 2, FORMAT_LEVEL + 1)["errorCode"], INVALID_UPDATE_VERSION)
        del cluster[1].overrides["ottla.format.level.auto"]  # the recorded hold is enough
        restart_all(cluster, Cluster.stop, None)
        assert "--finalize" in reminders(cluster, 8)[0] and not reminders(cluster, 6)
        replace(cluster, 3, release)
        until("the end of the reminder", lambda: not reminders(cluster, 8))
        replace(cluster, 3, None)
        cluster.kill(2)
        cluster.restart(1)
        assert "node 2 has not connected" in upgrade_command(cluster[1], "--finalize", status=1)
        cluster.start(2)
        until("all nodes", lambda: "--finalize" in upgrade_command(cluster[2]))
        expect_level(cluster, release.level)
        assert f"now {FORMAT_LEVEL}" in upgrade_command(cluster[2], "--finalize")
        expect_level(cluster, FORMAT_LEVEL)
        assert not reminders(cluster, 8)
        expect(update_level(cluster, 2, release.level)["errorCode"], INVALID_UPDATE_VERSION)


def single_node(release):
    cluster = SingleNode(HELD)
    with use(cluster, release):
        restart_all(cluster, Cluster.stop, None)
        expect_level(cluster, release.level)
        (result,) = update_level(cluster, 1, FORMAT_LEVEL)["results"]
        expect(result["errorCode"], NONE)
        expect_level(cluster, FORMAT_LEVEL)
        cluster.stop(1)
        cluster[1].binary = release
        done = subprocess.run(cluster[1].command(), capture_output=True, text=True, timeout=30)
        assert f"has format level {FORMAT_LEVEL}" in done.stdout + done.stderr, done


def latest_level_record(broker):
    """Of a stopped node, whose segments have all that it has applied."""
    segments = sorted(Path(broker.data_dir).glob("__cluster_metadata-0/*.log"))
    records = wire.records_in(b"".join(path.read_bytes() for path in segments))
    *_, last = (one["value"] for one in records if (one["value"] or b"").startswith(LEVEL_RECORD))
    reader = wire.Reader(last.removeprefix(LEVEL_RECORD))
    return reader.fields(wire.MESSAGES["FormatLevelRecord"].fields, 0, True)


class RecordedHold(archives.Scenario):
    """The release has held the level of the one before it. Now no node has the key."""

    LEVEL, NODES = 8, 3

    def set_up(self):
        self.cluster = of_size(self.NODES, NO_EXPIRY | self.snapshots)

    def write(self, binary):
        previous = releases.ALL[releases.ALL.index(self.release) - 1]
        for node in self.cluster:
            self.cluster[node].overrides |= HELD
        cluster, self.level = self.start(previous.binary()), previous.level
        restart_all(cluster, Cluster.stop, binary)
        until("the record of the hold", lambda: reminders(cluster, 8))
        cluster.create_topic("t")
        Log(cluster, "t").fill(10)

    def check(self):
        cluster, held = self.cluster, max(self.level, FLOOR)
        expect(stored_level(cluster[1]), self.level)
        self.start()
        for _ in self.restarts():
            expect_level(cluster, held)
            expect(Log(cluster, "t").read(), numbered(0, 10))
        cluster.stop(1)
        record = latest_level_record(cluster[1])
        assert record["level"] == held and record["heldSinceMs"] != 0, record
        if held < FORMAT_LEVEL:
            cluster.start(1)
            until("all nodes", lambda: "--finalize" in upgrade_command(cluster[1]))
            assert f"now {FORMAT_LEVEL}" in upgrade_command(cluster[1], "--finalize")
            expect_level(cluster, FORMAT_LEVEL)


class RecordedHoldOfOneNode(RecordedHold):
    NODES, ENDS = 1, ["killed"]


def gaps_wait_for_the_level(release):
    def gaps():
        words = ("group", "describe", "g", "--json", "-b", cluster.bootstrap)
        found = json.loads(run_ottla(*words).stdout)["gaps"]
        return sorted((one["first_offset"], one["last_offset"]) for one in found)

    def seek(offset):
        run_ottla("group", "seek", "g", "--to", str(offset), "-b", cluster.bootstrap)

    with use(SingleNode(HELD | steering.SETTINGS), release) as cluster:
        cluster.create_topic("t")
        Log(cluster, "t").fill(10)
        with cluster.connect() as client:
            client.wait_commit("g", {("t", 0): 0})
        restart_all(cluster, Cluster.stop, None)
        seek(2)
        expect(gaps(), [(0, 1)])
        restart_all(cluster, Cluster.kill, release)
        restart_all(cluster, Cluster.stop, None)
        seek(5)
        upgrade_command(cluster[1], "--finalize")
        expect_level(cluster, FORMAT_LEVEL)
        expect(gaps(), [(2, 4)])
        restart_all(cluster, Cluster.kill, None)
        expect(gaps(), [(2, 4)])


def test_a_single_node_stores_the_floor_in_spite_of_the_key():
    with archives.unpack(OneNode, releases.BY_VERSION["0.6.0"], "killed") as archive:
        archive.cluster[1].overrides |= HELD
        expect(stored_level(archive.start()[1]), FLOOR)
        expect_level(archive.cluster, FLOOR)
        archive.check_states()


def test_a_new_cluster_has_the_latest_level():
    for cluster in (SingleNode(HELD), Cluster(3, HELD)):
        with cluster:
            expect_level(cluster, FORMAT_LEVEL)
            assert "No broker reads a higher level" in upgrade_command(cluster[1])


SCENARIOS = [RecordedHold, RecordedHoldOfOneNode]

if __name__ == "__main__":
    chosen = globals() | archives.cases_for(SCENARIOS)
    if releases.LAST.level < FORMAT_LEVEL:  # otherwise there is nothing to finalize
        chosen |= releases.for_last(finalize=finalize, single_node=single_node)
        chosen |= releases.for_last(gaps_wait_for_the_level=gaps_wait_for_the_level)
    cases.main("upgrade", chosen)
