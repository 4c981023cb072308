#!/usr/bin/env python3
"""Findings about applications: those that fail get one, and sound but irregular ones get none. Each
case runs its applications side by side, because a finding takes 20 s."""

import contextlib
import json
import os
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import bulk
import cases
import sasl
import steering
from client import NONE, Client, Tail, batch, until, wait_for, wait_log
from commands import run_ottla
from ottla import Broker, free_port
from test_findings import LARGE, Member, is_of_this_machine, live, repeated, started

# On a busy machine the small writes are slow, so the loader is rightly reported.
TAGS = {"*": "slow", "sound_but_irregular_*": "realtime"}
MINUTE_S = 60
SOLE_OFFSETS = {"offsets.topic.replication.factor": 1}


@contextlib.contextmanager
def kcat(address, words):
    command = ["kcat", "-E", "-b", address, *words.split()]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.kill()


def causes(client):
    """{(check, subject): cause} of one broker. The tests' certificates always expire soon."""
    found = client.call("DescribeLoad", 0, includeFindings=True)["findings"]
    kept = (one for one in found if not is_of_this_machine({"problem": one["cause"]}))
    kept = (one for one in kept if one["check"] != "certificate")
    return {(one["check"], one["subject"]): one["cause"] for one in kept}


def expect_only(client, expected):
    """Waits for these findings, with these words. There is no other one meanwhile."""

    def has_all():
        found = causes(client)
        assert set(found) <= set(expected), found
        return all(words in found.get(key, "") for key, words in expected.items())

    try:
        wait_for("the findings", has_all, MINUTE_S, 0.5)
    except AssertionError as error:
        raise AssertionError(causes(client)) from error
    end = time.monotonic() + 3  # another one would have begun at about the same time
    while time.monotonic() < end:
        has_all()
        time.sleep(0.5)


def with_listeners(broker, protocols, advertised=None):
    """Adds listeners to a broker that has not started, and returns their addresses."""
    own = {name: f"127.0.0.1:{free_port()}" for name in protocols}
    first = broker.overrides.get("listeners", "PLAINTEXT://" + broker.bootstrap)
    told = own | (advertised or {})
    pairs = {"PLAINTEXT": "PLAINTEXT", "SSL": "SSL", "CONTROLLER": "PLAINTEXT"} | protocols
    broker.overrides |= {
        "listeners": first + "".join(f",{name}://{own[name]}" for name in own),
        "advertised.listeners": first + "".join(f",{name}://{told[name]}" for name in own),
        "listener.security.protocol.map": ",".join(map(":".join, pairs.items())),
    }
    return own


def port_of(address):
    return int(address.rpartition(":")[2])


def test_clients_that_keep_failing_are_named_to_those_who_may_see_them():
    settings = {
        "auto.create.topics.enable": "false",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.login.plain.sasl.jaas.config": sasl.plain_users("bob"),
    }
    with acls.users() as users, contextlib.ExitStack() as stack:
        broker = users.secure(Broker(settings))
        protocols = {"LOGIN": "SASL_PLAINTEXT", "PROBED": "SSL", "BARE": "PLAINTEXT"}
        address = with_listeners(broker, protocols)
        stack.enter_context(broker)

        def client(client_id, user=None):
            made = users.connect(broker, user) if user else Client(broker.port)
            made.client_id = client_id
            return stack.enter_context(made)

        admin, uploader, spy = client("admin"), client("uploader-7"), client("spy", "eve")
        early, tool, alice = client("early"), client("tool"), client("monitor", "alice")
        lost = client("lost")
        admin.create_topic("images", **{"max.message.bytes": 100})
        acls.grant(admin, acls.acl("alice", acls.DESCRIBE, acls.CLUSTER))

        def act():
            uploader.produce("images", 0, batch([bytes(200)]))
            spy.metadata(["images"])
            sasl.login_error(port_of(address["LOGIN"]), "bob", "hunter2")
            early.produce("images", 9, batch([b"x"]))  # retriable, and it also writes
            early.produce("images", 0, batch([b"x"]))
            lost.call("Metadata", 5, topics=[{"name": "imgaes"}], allowAutoTopicCreation=True)
            early.fetch("images", 0, 99)
            tool.create_topics([("images", 1, {})])
            socket.create_connection(("127.0.0.1", port_of(address["PROBED"]))).close()

        eager = "-X reconnect.backoff.max.ms=1000 -G g t"
        with (
            repeated(act, 0.5),
            kcat(f"127.0.0.1:{broker.tls_port}", eager),
            kcat(address["BARE"], "-X security.protocol=SSL " + eager),
        ):
            spied = ("client", "spy (eve)")
            expected = {
                ("client", "uploader (ANONYMOUS)"): "TOO_LARGE in Produce, for topic images",
                ("client", "lost (ANONYMOUS)"): "imgaes: the topic or partition does not exist",
                spied: 'Client "spy" of user "eve" at 127.0.0.1 keeps getting TOPIC_AUTHORIZATION',
                ("client", "127.0.0.1 (LOGIN)"): 'listener LOGIN as user "bob"',
                ("client", "127.0.0.1 (SSL)"): "TLS failed",
                ("client", "127.0.0.1 (BARE)"): "without TLS",
            }
            expect_only(admin, expected)
            assert set(causes(alice)) == {spied}
            status = run_ottla("cluster", "status", "--json", "-b", broker.bootstrap)
            report = json.loads(status.stdout)
            assert report["healthy"] and report["findings"] >= len(expected)
            assert "ottla doctor" in run_ottla("cluster", "status", "-b", broker.bootstrap).stdout
            assert "hunter2" not in str(causes(admin))
        wait_for("their end", lambda: not causes(admin), MINUTE_S, 0.5)


def test_a_wrong_advertised_address_and_a_topic_that_cannot_be_created_are_named():
    with socket.socket() as closed, contextlib.ExitStack() as stack:
        closed.bind(("127.0.0.1", 0))
        wrong = f"localhost:{closed.getsockname()[1]}"
        names = ("WRITER", "READER", "CHECKED")
        broker = Broker({"default.replication.factor": 3, "auto.create.topics.enable": "true"})
        address = with_listeners(
            broker, dict.fromkeys(names, "PLAINTEXT"), dict.fromkeys(names, wrong)
        )
        stack.enter_context(broker)
        admin, poller, lazy = (stack.enter_context(Client(broker.port)) for _ in range(3))
        admin.create_topic("orders")
        admin.wait_coordinator("shop")
        poller.produce("orders", 0, batch([b"x"]))

        def check_health():
            for words in (["-L"], ["-L", "-t", "orders"]):
                command = ["kcat", "-b", address["CHECKED"], *words]
                subprocess.run(command, capture_output=True, check=True, timeout=30)
            run_ottla("topic", "list", "-b", address["CHECKED"])
            poller.metadata(["orders"])  # its host has produced
            lazy.call("Metadata", 1, topics=[{"name": "fresh"}])

        lazy.client_id = "lazy"
        with (
            repeated(check_health, 1),
            kcat(address["WRITER"], f"-P -t orders {__file__}"),
            kcat(address["READER"], "-G shop orders"),
        ):
            told = f"A client at 127.0.0.1 was told to connect to {wrong} on listener "
            expected = {("address", name): told + name for name in names[:2]}
            expected["partitions", "fresh"] = "first use: INVALID_REPLICATION_FACTOR"
            expected["client", "lazy (ANONYMOUS)"] = "INVALID_REPLICATION_FACTOR in Metadata"
            expect_only(admin, expected)
        wait_log(broker, "in advertised.listeners. In a container, set KAFKA_ADVERTISED_LISTENERS")
        until("their end", lambda: all(check != "address" for check, _ in causes(admin)))


def test_a_queue_without_its_state_topic_is_named():
    with Broker({"ottla.internal.topic.min.brokers": 3} | SOLE_OFFSETS) as broker:
        with Client(broker.port) as admin, Client(broker.port) as worker:
            admin.create_topic("jobs")
            admin.wait_coordinator("packers")
            join = {"groupId": "packers", "memberId": "m", "subscribedTopicNames": ["jobs"]}
            with repeated(lambda: worker.call("ShareGroupHeartbeat", 1, **join), 1):
                state = "__share_group_state"
                expected = {("queue", state): "groups wait", ("partitions", state): "REPLICATION"}
                expect_only(admin, expected)


def test_a_catch_up_that_keeps_failing_is_named():
    with started() as cluster:
        cluster.create_on("big", [1])
        bulk.write_all(cluster, "big", 0, [LARGE] * 10)
        cluster.restart(1)
        cluster.produce("big", 0, batch([b"x"]))
        cluster[1].fault("EIO read /big-0/")
        bulk.start_throttled_copies(cluster, "big", 1, [1, 3], 10**9)
        with cluster.connect(3) as client:
            expect_only(client, {("catch-up", "big-0"): "from node 1 keeps failing"})
        cluster[1].heal()
        until("its end", lambda: all(one["check"] != "catch-up" for one in live(cluster)))


class Reader(Member):
    """A member that also fetches, from the leader of its topic."""

    def __init__(self, cluster, group, topic="orders"):
        super().__init__(cluster, group, topic)
        self.leave()
        self.fetcher = cluster.connect(2)
        self.client.client_id = self.fetcher.client_id = f"consumer-{group}-1"
        self.position = 0
        self.join()
        self.commit(0)

    def read_on(self):
        self.heartbeat()
        fetched = self.fetcher.fetch(self.topic, 0, self.position)
        self.position = max(self.position, fetched.high_watermark)

    def retry(self):
        self.read_on()
        self.position = 0

    def run_once(self):
        """As a job, which reads everything, commits and leaves."""
        self.join()
        self.read_on()
        self.commit(self.position)
        self.leave()


def test_groups_that_lose_records_or_retry_one_are_named_and_their_neighbour_is_not():
    with started() as cluster, cluster.connect(2) as leader:
        cluster.create_on("clicks", [2, 1, 3])
        back, asleep, sound = (Reader(cluster, name, "clicks") for name in ("back", "idle", "ok"))
        retrying = Reader(cluster, "retrying")
        leader.produce("clicks", 0, batch([b"x"] * 10))
        sound.read_on()
        leader.delete_records("clicks", 0, 6)
        assert back.fetcher.fetch("clicks", 0, 0).error != NONE
        back.position = 6
        back.read_on()
        back.commit(back.position)

        def act():
            leader.produce("orders", 0, batch([b"x"]))
            retrying.retry()
            asleep.heartbeat()
            sound.read_on()
            back.read_on()

        lost = "has missed offsets 0 to 5 of clicks-0"
        with repeated(act, 0.3), steering.coordinator(cluster) as coordinator:
            expected = {("group", "back"): lost}
            expected["group", "idle"] = expected["group", "retrying"] = "is stuck at offset 0"
            expect_only(coordinator, expected)
        (found,) = (one for one in live(cluster) if lost in one["problem"])
        assert (found["group"], found["topic"]) == ("back", "clicks")
        assert any("WARN groups: Group back " + lost in cluster[n].log() for n in cluster)


def test_sound_but_irregular_applications_leave_no_finding():
    """They run for longer than the slowest finding about applications takes."""
    large = batch([b"x"], tail=Tail(bytes(100_000)))
    with started() as cluster, contextlib.ExitStack() as stack:
        cluster.create_on("import", *[[2, 1, 3]] * 2)
        cluster.create_on("quiet", [2, 1, 3])
        shop, loader = (stack.enter_context(cluster.connect(2)) for _ in range(2))
        shop.client_id, loader.client_id = "shop", "loader"
        finished, job, scaled = (Reader(cluster, name) for name in ("nightly", "job", "scaled"))
        for reader in finished, job, scaled:
            reader.leave()
            for _ in range(3):
                reader.run_once()
        for group, topic in (("lake", "orders"), ("archive", "quiet")):
            steering.commit(cluster, group, 0, topic)
            words = f"-X client.id={group} -X enable.auto.commit=false -G {group} {topic}"
            stack.enter_context(kcat(cluster.bootstrap, words))
        until("the sinks", lambda: steering.text(cluster, "group", "list").count("Stable") == 2)
        shop.produce("quiet", 0, batch([b"the only one"]))

        def scale_up():
            """Its members join one after the other, and commit only then."""
            for _ in range(4):
                scaled.join()
                time.sleep(0.5)
            scaled.run_once()

        def load():
            for partition in range(2):
                assert loader.produce("import", partition, large)[0] == NONE

        stack.enter_context(repeated(lambda: shop.produce("orders", 0, batch([bytes(500)])), 0.1))
        stack.enter_context(repeated(load, 0.2))
        stack.enter_context(repeated(job.run_once, 8))
        stack.enter_context(repeated(scale_up, 12))
        end = time.monotonic() + 45
        while time.monotonic() < end:
            assert not live(cluster), live(cluster)
            time.sleep(0.5)
        assert job.position > 100 and scaled.position > 100


if __name__ == "__main__":
    cases.main("cluster", globals())
