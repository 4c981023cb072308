#!/usr/bin/env python3
"""Load alone causes no election, no fencing and no loss: brokers and librdkafka on narrow cards,
over a distance, behind proxies, and on a path that drops large packets."""

import collections
import contextlib
import functools
import os
import re
import sys
import tempfile
import threading
import time
from dataclasses import dataclass, field

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import network
import sidecars
import toolchains
from certificates import Authority
from client import DEADLINE_S, NONE, read_batches, until, wait_for
from cluster import log_bytes
from link_load import Producer, elections_since, is_settled, leader_epochs, partitions_of, spread
from separate_roles import SeparateRoles
from shaped_network import MTU, ShapedNetwork, bytes_per_s

# A busy machine can cause elections at the default timeout, so only one case is not realtime.
TAGS = {
    "burst_on_a_busy_machine": "ci",
    "burst_with_*": "realtime",
    "burst_beside_*": "realtime",
    "catch_up_*": "realtime",
}
SETTINGS = {"offsets.topic.num.partitions": 3, "min.insync.replicas": 2}
RECORD_BYTES, PARTITIONS, BURST_PRODUCERS = 100_000, 12, 3
IDEMPOTENT = {"enable.idempotence": True}


@dataclass(frozen=True)
class Variant:
    mbit: int = 20  # of the narrow cards
    megabytes: int = 30  # of the burst or the backlog
    shards: int = 2
    has_tls: bool = False  # between brokers
    has_sidecars: bool = False
    controllers: int = 0  # separate ones
    settings: dict = field(default_factory=dict)
    max_wait_s: float = 3  # of a quiet write, a commit and a topic's creation
    # Only of bursts:
    replicas: int = 3
    properties: dict = field(default_factory=dict)
    quiet_rate: int = 24  # records a second
    replays: int = 0  # consumers for each broker
    # Only of catch-ups:
    partitions: int = 48
    round_trip_ms: int = 0

    @property
    def records(self):
        return self.megabytes * 1_000_000 // RECORD_BYTES


ACKS_1 = {"acks": 1}
BURSTS = {
    "on_a_busy_machine": Variant(
        mbit=8, megabytes=15, settings={"ottla.node.silent.ms": 2000}, max_wait_s=DEADLINE_S
    ),
    "with_acks_all": Variant(),
    "with_acks_1": Variant(properties=ACKS_1),
    "with_acks_1_beyond_the_send_buffers": Variant(mbit=100, megabytes=210, properties=ACKS_1),
    "with_two_replicas": Variant(replicas=2, megabytes=45),
    "with_tls": Variant(has_tls=True),
    "with_sidecars": Variant(has_sidecars=True),
    "with_sidecars_and_acks_1": Variant(has_sidecars=True, properties=ACKS_1),
    "with_1_shard": Variant(shards=1),
    "with_16_shards": Variant(shards=16),
    "with_separate_controllers": Variant(controllers=3),
    # Each quiet partition gets its next write before the last one is acknowledged.
    "beside_steady_writes": Variant(quiet_rate=240, max_wait_s=1.5),
    "beside_replaying_consumers": Variant(mbit=60, replays=4),
}
CATCH_UPS = {
    "over_a_narrow_link": Variant(megabytes=72),
    "with_tls_and_1_shard": Variant(mbit=12, megabytes=48, shards=1, has_tls=True),
    "with_16_shards": Variant(megabytes=72, shards=16),
    "with_sidecars": Variant(megabytes=72, has_sidecars=True),
    # Two reads are in flight.
    "at_a_distance": Variant(megabytes=48, partitions=2, round_trip_ms=80),
}


class Run:
    """A cluster in a network of its own, and the producers whose records it must keep."""

    def __init__(self, stack, variant):
        self.stack, self.variant, self.producers = stack, variant, []
        self.net = ShapedNetwork(range(1, variant.controllers + 4))
        stack.callback(self.net.close)
        if variant.has_sidecars:
            stack.enter_context(sidecars.sidecars(self.net))
        settings = SETTINGS | {"ottla.shards": variant.shards} | variant.settings
        self.cluster = SeparateRoles(variant.controllers, 3, settings, place=self.net.place())
        self.brokers = self.cluster.broker_ids
        if variant.has_tls:
            self.cluster.secure(Authority(stack.enter_context(tempfile.TemporaryDirectory())))
        stack.enter_context(self.cluster)

    def create(self, topic, assignment):
        self.cluster.create_on(topic, *assignment)

    def produce(self, topic, partitions, size=RECORD_BYTES, **options):
        producer = Producer(self.cluster, topic, partitions, size, **options)
        self.producers.append(self.stack.enter_context(producer))
        return producer

    def fill(self, topic, partitions, count):
        until("the fill", self.produce(topic, partitions, count=count).is_done)

    def wait_settled(self):
        wait_for("preferred leaders and full ISRs", lambda: is_settled(self.cluster), 60, 0.2)

    def ends(self, topic):
        """{partition: the high watermark at its leader, or 0 without one}"""
        found = {}
        for (name, partition), one in partitions_of(self.cluster, self.brokers[0]).items():
            if name == topic and one["leaderId"] < 0:
                found[partition] = 0
            elif name == topic:
                with self.cluster.connect(one["leaderId"]) as client:
                    found[partition] = max(client.list_offset(topic, partition)[2], 0)
        return found

    def has_reached(self, node, topic, offsets):
        """Whether the node is in the ISRs, and has committed up to {partition: offset}."""
        parts = partitions_of(self.cluster, self.brokers[0])
        if not all(node in parts[topic, partition]["isrNodes"] for partition in offsets):
            return False
        with self.cluster.connect(node) as client:
            return all(
                client.fetch_partition(topic, *place, max_bytes=0)["highWatermark"] >= place[1]
                for place in offsets.items()
            )

    def stored_labels(self):
        found, topics = collections.Counter(), {one.topic for one in self.producers}
        for topic, partition in partitions_of(self.cluster, self.brokers[0]):
            if topic in topics:
                part = self.cluster.ask_leader(
                    topic, partition, lambda c, t=topic, p=partition: c.fetch_to_end(t, p), (5, 6)
                )
                assert part["errorCode"] == NONE
                values = (value for one in read_batches(part["records"]) for value in one.values)
                found.update(value[: value.index(b";")].decode() for value in values)
        return found

    def stop_producers(self):
        for producer in self.producers:
            producer.stop_sending()
        until("the last deliveries", lambda: all(one.is_done() for one in self.producers))

    def record_faults(self):
        """Counts of what must not happen to records. The producers have stopped."""
        acked = {ack.label for producer in self.producers for ack in producer.acks}
        stored = self.stored_labels()
        assert acked
        return {
            "failed": sum(len(producer.errors) for producer in self.producers),
            "lost": len(acked - set(stored)),
            "stored twice": sum(count > 1 for count in stored.values()),
        }

    def fencings(self):
        return sum(self.cluster[node].log().count(" is fenced: ") for node in self.cluster)


def assert_none(faults):
    found = {name: value for name, value in faults.items() if value}
    assert not found


@contextlib.contextmanager
def started(variant):
    try:
        with contextlib.ExitStack() as stack:
            toolchains.python()
            yield Run(stack, variant)
    except (network.Unavailable, toolchains.Unavailable) as why:
        raise cases.Skip(str(why)) from why


@contextlib.contextmanager
def replaying(run):
    """Consumers that read a partition of each broker again and again, as fast as they can."""
    is_over, reads = threading.Event(), collections.Counter()

    def replay(partition, node):
        with run.cluster.connect(node, DEADLINE_S) as client:
            while not is_over.is_set():
                reads[node] += len(client.fetch("old", partition, 0).records)

    places = list(enumerate(run.brokers)) * run.variant.replays
    threads = [threading.Thread(target=replay, args=place, daemon=True) for place in places]
    for thread in threads:
        thread.start()
    try:
        yield
        assert all(thread.is_alive() for thread in threads)
        assert all(reads[node] > 0 for _, node in places)
    finally:
        is_over.set()
        for thread in threads:
            thread.join()


def commit(cluster, offset):
    """Repeats the commit until it succeeds, as a consumer does."""

    def attempt():
        with cluster.connect() as client:
            node = client.call("FindCoordinator", 1, key="group", keyType=0)["nodeId"]
        if node < 0:
            return False
        with cluster.connect(node) as client:
            return client.commit("group", {("quiet", 0): offset}) == {("quiet", 0): NONE}

    until("a commit", attempt)


def seconds_of(action, *arguments):
    start = time.monotonic()
    action(*arguments)
    return time.monotonic() - start


def play_burst(run, epochs):
    """Commits offsets and creates a topic until the burst is acknowledged. Returns the longest
    wait of each."""
    variant, waits = run.variant, {"commit": 0}
    share = {"count": variant.records // BURST_PRODUCERS, "properties": variant.properties}
    burst = [run.produce("burst", PARTITIONS, **share) for _ in range(BURST_PRODUCERS)]

    def step():
        acked = sum(len(one.acks) for one in burst)
        waits["commit"] = max(waits["commit"], seconds_of(commit, run.cluster, acked))
        if "creation" not in waits and acked > variant.records / 4:
            waits["creation"] = seconds_of(run.create, "new", spread(3, run.brokers))
        if len(elections_since(run.cluster, epochs)) > PARTITIONS:
            run.net.heal()  # the case has failed, and could take minutes
        return all(one.is_done() for one in burst) and "creation" in waits

    wait_for("the burst", step, DEADLINE_S, 0.5)
    return waits


def burst(variant):
    with started(variant) as run:
        cluster = run.cluster
        for topic in ("burst", "quiet"):
            run.create(topic, spread(PARTITIONS, run.brokers, variant.replicas))
        run.create("old", spread(3, run.brokers))
        run.fill("old", 3, 60)  # at full speed, which enlarges some links' send buffers
        commit(cluster, 0)
        run.wait_settled()
        epochs = leader_epochs(cluster)
        rate = variant.quiet_rate
        quiet = run.produce("quiet", PARTITIONS, 100, rate=rate, properties=IDEMPOTENT)
        until("quiet writes", lambda: len(quiet.acks) >= PARTITIONS)
        start = time.monotonic()
        for node in cluster:
            run.net.limit(node, variant.mbit)

        def is_replicated():
            """After an election, records may be stored twice."""
            is_whole = sum(run.ends("burst").values()) >= variant.records
            return is_whole or elections_since(cluster, epochs)

        with replaying(run):
            waits = play_burst(run, epochs)
            wait_for("the burst's replication", is_replicated, DEADLINE_S, 0.25)
            seconds = time.monotonic() - start
        run.stop_producers()
        run.net.heal()
        slowest = max((ack for ack in quiet.acks if ack.due > start), key=lambda ack: ack.seconds)
        waits["quiet write"] = slowest.seconds
        note = f"{seconds:.1f} s; " + ", ".join(f"{k} {s:.2f} s" for k, s in waits.items())
        print(f"{note}; that was {slowest.label}, due after {slowest.due - start:.2f} s")
        faults = run.record_faults()
        faults["elections"] = sum(elections_since(cluster, epochs).values())
        faults["fencings"] = run.fencings()
        faults |= {name: s for name, s in waits.items() if s > variant.max_wait_s}
        assert_none(faults)
        return note


def catch_up(variant):
    """Node 3 returns behind a narrow card. Each live write needs that card too."""
    with started(variant) as run:
        cluster, partitions = run.cluster, variant.partitions
        run.create("backlog", [[*pair, 3] for pair in spread(partitions, [1, 2], 2)])
        run.wait_settled()
        cluster.stop(3)
        run.fill("backlog", partitions, variant.records)
        for node in (1, 2):  # so that the backlog is only in their partition logs
            cluster.restart(node)
        until("all records", lambda: sum(run.ends("backlog").values()) == variant.records)
        has_caught_up = functools.partial(run.has_reached, 3, "backlog", run.ends("backlog"))
        epochs, fencings = leader_epochs(cluster), run.fencings()
        if variant.round_trip_ms:
            run.net.delay(3, variant.round_trip_ms)
        run.net.limit(3, variant.mbit)
        start, received = time.monotonic(), run.net.received_bytes(3)
        cluster.start(3)
        cluster.wait_brokers(3)
        run.create("live", [[1, 3], [2, 3], [3, 1]])
        live = run.produce("live", 3, 1000, rate=24, properties=IDEMPOTENT)
        backlog = variant.records * RECORD_BYTES
        wait_for("the catch-up", has_caught_up, 2 * backlog / bytes_per_s(variant.mbit), 0.5)
        seconds, ratio = time.monotonic() - start, (run.net.received_bytes(3) - received) / backlog
        run.stop_producers()
        run.net.heal()
        wait_s = max(ack.seconds for ack in live.acks)
        note = f"{seconds:.1f} s; received {ratio:.2f} of the backlog; live write {wait_s:.2f} s"
        print(note)
        faults = run.record_faults()
        faults["elections"] = sum(elections_since(cluster, epochs).values())
        faults["fencings"] = run.fencings() - fencings
        assert_none(faults)
        assert ratio < 1.25 and wait_s < variant.max_wait_s
        for node in cluster:
            cluster.stop(node)
        for partition in range(partitions):
            logs = {log_bytes(cluster[node].data_dir, "backlog", partition) for node in cluster}
            assert len(logs) == 1
        return note


globals().update({f"test_burst_{k}": functools.partial(burst, v) for k, v in BURSTS.items()})
globals().update(
    {f"test_catch_up_{k}": functools.partial(catch_up, v) for k, v in CATCH_UPS.items()}
)


@cases.tag("realtime")
def test_a_planned_stop_waits_for_a_full_link():
    """With write caching, acks=1 does not wait for the followers."""
    with started(Variant()) as run:
        for topic in ("durable", "cached"):
            run.create(topic, [[1, 2, 3]])
        run.cluster.alter_configs(2, "cached", {"write.caching": "true"})
        run.wait_settled()
        run.net.limit(1, 20)
        producers = [
            run.produce(one, 1, count=25, properties=ACKS_1) for one in ("durable", "cached")
        ]
        until("the cached records", producers[1].is_done)
        run.cluster.stop(1)
        run.net.heal()
        run.stop_producers()
        run.cluster.start(1)
        assert run.record_faults()["lost"] == 0


@cases.tag("realtime")
def test_a_distant_replica_returns():
    """The partition takes more than 1 MiB in each round trip."""
    rate = 80
    with started(Variant()) as run:
        cluster = run.cluster
        run.create("busy", [[1, 2, 3]])
        run.wait_settled()
        cluster.stop(3)
        run.net.delay(3, 160)
        producer = run.produce("busy", 1, rate=rate, properties=IDEMPOTENT)
        until("a backlog", lambda: len(producer.acks) > 7 * rate)
        epochs = leader_epochs(cluster)
        cluster.start(3)

        def is_back():
            """It has what was acknowledged a second ago."""
            return run.has_reached(3, "busy", {0: len(producer.acks) - rate})

        seconds = seconds_of(wait_for, "the replica's return", is_back, 45, 0.5)
        run.stop_producers()
        assert_none(run.record_faults() | {"elections": elections_since(cluster, epochs)})
        return f"{seconds:.1f} s"


@cases.tag("ci")
def test_a_broker_returns_while_sidecars_keep_the_connections_to_its_dead_host():
    """The sidecars would give up after a quarter of an hour."""
    with started(Variant(has_sidecars=True)) as run:
        cluster, partitions = run.cluster, 6
        run.create("t", spread(partitions, run.brokers))
        run.wait_settled()
        producer = run.produce("t", partitions, 100, rate=24, properties=IDEMPOTENT)
        until("some records", lambda: len(producer.acks) >= 2 * partitions)
        sidecars.lose_connections(run.net, 3)
        cluster.kill(3)
        for partition in range(partitions):
            cluster.wait_leader("t", partition, other_than=3, nodes=[1, 2], timeout_s=60)
        acked = len(producer.acks)
        until("records without it", lambda: len(producer.acks) >= acked + 2 * partitions)
        ends, start = run.ends("t"), time.monotonic()
        cluster.start(3)
        until("node 3 has the records", lambda: run.has_reached(3, "t", ends))
        seconds = time.monotonic() - start
        run.stop_producers()
        assert_none(run.record_faults())
        return f"in sync after {seconds:.1f} s"


@cases.tag("slow")
def test_a_path_that_drops_large_packets_is_reported():
    with started(Variant()) as run:
        cluster, partitions = run.cluster, 6
        run.create("t", spread(partitions, run.brokers))
        run.wait_settled()
        run.net.set_port_mtu(3, MTU - 100)
        producer = run.produce("t", partitions, 4000, rate=24, properties=IDEMPOTENT)
        for partition in range(partitions):
            cluster.wait_leader("t", partition, other_than=3, nodes=[1, 2], timeout_s=60)

        def is_reported():
            return any(re.search(r" WARN .*\bMTU\b", cluster[node].log()) for node in cluster)

        wait_for("a warning that names the MTU", is_reported, 60, 0.5)
        run.stop_producers()
        assert len(producer.acks) >= partitions
        run.net.set_port_mtu(3, MTU)
        until("node 3 has all records", lambda: run.has_reached(3, "t", run.ends("t")))
        assert_none(run.record_faults())


@cases.tag("slow")
def test_a_link_that_stays_full_is_a_finding_and_a_short_burst_is_none():
    with started(Variant(settings={"ottla.node.silent.ms": 4000})) as run:
        cluster = run.cluster
        run.create("t", [[1, 2, 3]] * 4)
        run.wait_settled()
        run.net.limit(1, 8)
        run.fill("t", 4, 30)
        until("the copies", lambda: all(run.has_reached(n, "t", run.ends("t")) for n in (2, 3)))
        assert " is full: data" not in cluster[1].log()
        run.produce("t", 4, rate=8, properties=ACKS_1)
        line = re.compile(r"finding \(link\): The link to node [23] is full")
        wait_for("the finding", lambda: line.search(cluster[1].log()), 90, 0.5)
        run.net.heal()


def install_programs():
    sidecars.install()
    with contextlib.suppress(toolchains.Unavailable):  # each case then says why
        toolchains.python()


if __name__ == "__main__":
    if "--list" not in sys.argv:
        network.enter(install_programs)
    cases.main("chaos", globals())
