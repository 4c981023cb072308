#!/usr/bin/env python3
"""Each incident of findings.md on three brokers: its cause is the first finding, in the
doctor, the API and the metrics, and goes when the incident does."""

import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import bulk
import cases
import metrics
import steering
from certificates import Authority
from client import LOST, NONE, Tail, batch, until, wait_for
from cluster import Cluster
from commands import run_ottla
from faulty import Faulty
from http_api import Api
from ottla import TOP, free_port

TAGS = {"a_*": "slow", "an_*": "slow", "ordinary_load*": "slow", "three_*": "ci"}
ALL = [1, 2, 3]
STUCK_S = 5
MINUTE_S = 60
SETTINGS = steering.SETTINGS | {
    "ottla.findings.stuck.ms": STUCK_S * 1000,
    "ottla.findings.busy.bytes.per.second": 200_000,
    "ottla.node.silent.ms": 4000,
    "group.initial.rebalance.delay.ms": 0,
    "transaction.state.log.num.partitions": 1,
}
LARGE = batch([b"x"], tail=Tail(bytes(50_000)))


@contextlib.contextmanager
def started(settings=None, second=None):
    each = {node: metrics.listener() for node in ALL}
    cluster = Cluster(3, SETTINGS | (settings or {}), each, kind=Faulty)
    cluster[2].overrides.update(second(cluster[2]) if second else {})
    with cluster:
        cluster.create_on("orders", [2, 1, 3])
        cluster.produce("orders", 0, batch([b"first"]))
        yield cluster


@contextlib.contextmanager
def repeated(act, pause_s=0.05):
    """Runs `act` again and again in a thread. Lost connections are a part of the incidents."""
    ended = threading.Event()

    def loop():
        while not ended.wait(pause_s):
            with contextlib.suppress(*LOST):
                act()

    thread = threading.Thread(target=loop)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def is_of_this_machine(finding):
    """The disk under the test may be full or busy. An injected delay is at least 300 ms."""
    is_busy = re.search(r"takes ([12]?\d\d) ms", finding["problem"])
    return is_busy or re.search("% full|a disk is full in", finding["problem"])


def live(cluster):
    items = Api(cluster[1]).get("/findings")["items"]
    return [one for one in items if not is_of_this_machine(one)]


def expect(cluster, check, words, threshold_s=0):
    def first():
        found = live(cluster)
        return found and found[0]["check"] == check and words in found[0]["problem"] and found[0]

    finding = wait_for(f"a first finding with {words!r}", first, threshold_s + MINUTE_S, 0.5)
    assert finding["since_ms"] <= time.time() * 1000 and finding["link"].endswith("#" + check)
    scrape = metrics.Scrape(cluster[finding["brokers"][0]])
    name = "ottla_finding_start_timestamp_seconds"
    assert scrape.select(name, check=check, subject=finding["subject"])
    report = run_ottla("doctor", "--json", "-b", cluster[1].bootstrap, status=None).stdout
    doctor = [one for one in json.loads(report) if one["subject"] and not is_of_this_machine(one)]
    assert (doctor[0]["check"], doctor[0]["subject"]) == (check, finding["subject"]), doctor
    return finding


def expect_none(cluster):
    wait_for("the end of all findings", lambda: not live(cluster), MINUTE_S, 0.5)


def write(cluster):
    """On new connections, so not too often."""
    cluster.produce("orders", 0, batch([b"x"]))


def test_a_slow_disk():
    with started() as cluster, repeated(lambda: write(cluster), 0.3):
        cluster[2].fault("DELAY 300")
        assert expect(cluster, "sync", "is slow", 8)["brokers"] == [2]
        assert "write.caching" not in steering.text(cluster, "doctor", status=None)
        os.unlink(cluster[2].trigger)
        expect_none(cluster)


def test_a_stalled_disk():
    with started() as cluster, repeated(lambda: write(cluster), 0.3):
        cluster[2].fault("STALL")
        assert expect(cluster, "disk", "makes no progress", 5)["brokers"] == [2]
        cluster[2].heal()
        expect_none(cluster)


def test_an_offline_replica():
    with started() as cluster:
        cluster[2].fault("EMFILE list /broken-0")
        cluster.create_on("broken", [1, 2, 3])
        assert expect(cluster, "offline", "broken-0")["brokers"] == [2]
        cluster[2].heal()
        expect_none(cluster)


def test_a_replica_that_waits_for_a_catch_up():
    with started({"ottla.shards": 1}) as cluster:
        cluster.create_on("big", *[[1]] * 20)
        for partition in range(20):
            bulk.write_all(cluster, "big", partition, [LARGE] * 10)
        bulk.start_throttled_copies(cluster, "big", 20, [1, 3], 1000)
        assert expect(cluster, "catch-up", "such as big-", 30)["brokers"] == [1]
        cluster.alter_configs(4, "3", {"follower.replication.throttled.rate": str(10**9)})
        expect_none(cluster)


def test_a_full_share_of_memory():
    groups = []

    def leave_a_group():
        groups.append(f"left-{len(groups)}")
        offsets = [
            {"partitionIndex": p, "committedOffset": 0, "committedMetadata": "m" * 4000}
            for p in range(100)
        ]
        topics = [{"name": "wide", "partitions": offsets}]
        client.call("OffsetCommit", 2, groupId=groups[-1], topics=topics)

    with started({"ottla.memory.bytes": 48 << 20}) as cluster:
        cluster.create_on("wide", *[ALL] * 100)
        with cluster.connect() as client:
            client.wait_coordinator("g")
        with steering.coordinator(cluster) as client:
            client.client_id = "leaky-7"
            with repeated(leave_a_group):
                expect(cluster, "memory", 'client "leaky"', 30)
            client.call("DeleteGroups", 1, groupsNames=groups)
        expect_none(cluster)


class Member:
    """The only member of a classic group, which commits offset 0 and then only sends heartbeats."""

    def __init__(self, cluster, group, topic="orders"):
        with cluster.connect() as client:
            client.wait_coordinator(group)
        self.client, self.group, self.topic = steering.coordinator(cluster), group, topic
        self.id, self.lock = "", threading.Lock()
        self.join()

    def join(self):
        with self.lock:
            error, self.generation, self.id = self.client.join(self.group, self.id, 60_000)
            assert error == NONE == self.client.sync(self.group, self.generation, self.id)

    def commit(self, offset):
        with self.lock:
            place = {(self.topic, 0): offset}
            assert not any(self.client.commit(self.group, place, self.generation, self.id).values())

    def heartbeat(self):
        with self.lock:
            fields = {"groupId": self.group, "generationId": self.generation, "memberId": self.id}
            self.client.call("Heartbeat", 1, **fields)

    def leave(self):
        with self.lock:
            self.client.call("LeaveGroup", 1, groupId=self.group, memberId=self.id)
            self.id = ""

    def restart(self):
        self.join()
        self.leave()


def test_three_groups_stuck_crashing_and_rebalancing():
    with started() as cluster:
        stuck, crashing, restless = (
            Member(cluster, name) for name in ("<b>stuck", "crash", "churn")
        )
        stuck.commit(0)
        with repeated(stuck.heartbeat, 1):
            assert (
                expect(cluster, "group", "stuck at offset 0 of orders-0", STUCK_S)["subject"]
                == "<b>stuck"
            )
        stuck.commit(1)
        expect_none(cluster)

        crashing.commit(0)
        crashing.leave()
        with repeated(crashing.restart, 0.3):
            expect(cluster, "group", "crash keep restarting at offset 0", STUCK_S)
        crashing.join()
        crashing.commit(1)
        expect_none(cluster)

        with repeated(restless.join, 0.1):
            expect(cluster, "group", "churn keeps rebalancing", STUCK_S)
        expect_none(cluster)


def test_three_brokers_name_the_transaction_that_holds_a_group():
    with started() as cluster:
        member = Member(cluster, "ledger")
        member.commit(1)
        words = "-P -t orders -X transactional.id=invoicer-0 -X client.id=invoicer"
        command = ["kcat", "-b", cluster.bootstrap, *words.split()]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as kcat:
            try:
                kcat.stdin.write(b"draft\n" * 2000)
                kcat.stdin.flush()
                with repeated(member.heartbeat, 1):
                    finding = expect(cluster, "transaction", 'of client "invoicer"', STUCK_S)
                assert (finding["subject"], finding["transactional_id"]) == ("ledger", "invoicer-0")
                steering.text(cluster, "transaction", "abort", "invoicer-0")
            finally:
                kcat.kill()
        expect_none(cluster)


def named(cluster, client_id):
    client = cluster.connect(2)
    client.client_id = client_id
    return client


def test_a_client_that_floods_with_connections():
    def connect_anew():
        with named(cluster, "cron-export") as client:
            client.metadata(["orders"])

    with started() as cluster:
        with repeated(connect_anew, 0.005):
            expect(cluster, "flood", '"cron-export" of user "ANONYMOUS" at 127.0.0.1 opens', 30)
        expect_none(cluster)


def test_a_client_that_floods_with_bytes():
    """The disks are slow enough for the other client to suffer."""
    huge = batch([b"x"], tail=Tail(bytes(500_000)))
    with started() as cluster, named(cluster, "calm") as calm, named(cluster, "loud") as loud:
        for node in ALL:
            cluster[node].fault("DELAY 110")
        with repeated(lambda: calm.produce("orders", 0, batch([bytes(1000)]))):
            with repeated(lambda: loud.produce("orders", 0, huge)):
                expect(cluster, "flood", '"loud" of user "ANONYMOUS" at 127.0.0.1 sends', 30)
            expect_none(cluster)


def test_a_throttled_client():
    with started() as cluster, named(cluster, "greedy") as client:
        entity = [{"entityType": "client-id", "entityName": "greedy"}]
        ops = [{"key": "producer_byte_rate", "value": 20_000.0, "remove": False}]
        client.call("AlterClientQuotas", 0, entries=[{"entity": entity, "ops": ops}])
        with repeated(lambda: client.produce("orders", 0, LARGE)):
            expect(cluster, "throttle", '"greedy"', 30)
        (slowest, *_) = Api(cluster[1]).get("/clients/slow", search="greedy")["items"]
        assert slowest["throttle_ms"] > 500 and slowest["topic"] == "orders", slowest
        expect_none(cluster)


def test_a_hot_partition():
    def spread():
        for partition in range(4):
            assert even.produce("even", partition, LARGE)[0] == NONE

    with started() as cluster, named(cluster, "app") as even, named(cluster, "app") as skewed:
        for topic in ("even", "skewed"):
            cluster.create_on(topic, *[[2, 1, 3]] * 4)
        with repeated(spread, 0.1):
            with repeated(lambda: skewed.produce("skewed", 0, LARGE)):
                expect(cluster, "hot", "skewed-0 is hot", 20)
            expect_none(cluster)


def test_three_brokers_warn_of_a_certificate():
    with tempfile.TemporaryDirectory() as folder:
        authority = Authority(folder)

        def tls(broker):
            return {
                "listeners": broker.overrides["listeners"] + f",SSL://127.0.0.1:{free_port()}",
                "ssl.keystore.type": "PEM",
                "ssl.keystore.location": authority.issue("broker", days=-1).pem,
            }

        with started(second=tls) as cluster:
            assert expect(cluster, "certificate", "SSL has expired")["severity"] == "error"
            assert "finding (certificate)" in cluster[2].log()
            end = metrics.Scrape(cluster[2]).total("ottla_certificate_expiry_timestamp_seconds")
            assert 0 < end < time.time()
            authority.issue("broker", days=400)
            expect(cluster, "certificate", "expires in 48 hours")  # that of the test's authority


def test_ordinary_load_with_a_rolling_restart_leaves_no_finding():
    settings = {"ottla.findings.stuck.ms": 20_000, "ottla.findings.busy.bytes.per.second": 20 << 20}
    with started(settings) as cluster, repeated(lambda: write(cluster), 0.3):
        words = "-q -X auto.commit.interval.ms=500 -X auto.offset.reset=earliest -G shop orders"
        command = ["kcat", "-b", cluster.bootstrap, *words.split()]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as kcat:
            try:
                until(
                    "the group",
                    lambda: "Stable" in steering.text(cluster, "group", "list", status=None),
                )
                for node in ALL:
                    cluster.restart(node)
                    until(
                        "health",
                        lambda: (
                            run_ottla(
                                "cluster", "status", "-b", cluster.bootstrap, status=None
                            ).returncode
                            == 0
                        ),
                    )
                end = time.monotonic() + 25
                while time.monotonic() < end:
                    assert not live(cluster), live(cluster)
                    time.sleep(1)
                assert kcat.poll() is None
            finally:
                kcat.kill()


def test_each_check_has_its_section_in_the_manual():
    usage = run_ottla("doctor", "--ignore", "none", status=2).stderr
    checks = re.search(r"choose from: (.*)", usage)[1].split(", ")
    page = Path(TOP, "docs/reference/findings.md").read_text()
    assert len(checks) > 20 and re.findall(r"(?m)^### ([a-z].*)", page) == checks


if __name__ == "__main__":
    cases.main("cluster", globals())
