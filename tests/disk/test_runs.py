#!/usr/bin/env python3
"""Runs of placed batches: small batches under load, the single round of syncs, and torn runs."""

import glob
import os
import select
import sys
from contextlib import ExitStack

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "cluster")]

import cases
import metrics
from client import NONE, PRODUCE, Client, batch, produce_body, read_produce, wait_for
from cluster import NO_PAIR_FAILOVER, Cluster, log_bytes, new_cluster_id
from exporting import export_node, targets
from faulty import Faulty
from test_from_one import find_others
from test_placed_batches import (
    TAIL,
    fetched,
    journal_bytes,
    placing,
    segments,
    split,
    stored,
    warm_up,
    write,
)
from test_recover import recover

SMALL = batch([bytes(1000)] * 16)
UNACKNOWLEDGED = batch([b"never acknowledged"], tail=TAIL)
PRODUCERS, IN_FLIGHT, PARTITIONS, ROUNDS = 16, 5, 4, 8


def three():
    return Cluster(3, each={node: placing() for node in (1, 2, 3)}, kind=Faulty)


def send(client, partition, data):
    return client.send_body(PRODUCE, 7, produce_body("t", partition, data), False)


def flood(leader_ports, brokers):
    """Loads slow disks until all brokers write small batches once. Returns a partition's count."""
    with ExitStack() as stack:
        clients = [
            (stack.enter_context(Client(leader_ports[i % PARTITIONS])), i % PARTITIONS)
            for i in range(PRODUCERS)
        ]
        count = 0

        def is_written_once():
            nonlocal count
            before = [journal_bytes(broker) for broker in brokers]
            for _ in range(ROUNDS):
                sent = [(one, send(one, p, SMALL)) for one, p in clients for _ in range(IN_FLIGHT)]
                assert all(read_produce(one.answer(number))[0] == NONE for one, number in sent)
                count += len(sent)
            limit = ROUNDS * len(sent) * len(SMALL) / 8
            return all(journal_bytes(b) - n < limit for b, n in zip(brokers, before, strict=True))

        for broker in brokers:
            broker.fault("DELAY 10")
            stack.callback(broker.heal)
        wait_for("small batches that bypass the journal", is_written_once, 60)
    return count // PARTITIONS


def check_flood(client, partition, count):
    found = []
    while records := client.fetch("t", partition, 16 * len(found)).records:
        found += split(records)
    assert len(found) == count and set(found) == {SMALL[16:]}, (len(found), count)


def test_small_batches_bypass_the_journal_only_under_load():
    with Faulty(placing()) as broker:
        with Client(broker.port) as client:
            client.create_topic("t", PARTITIONS)
            client.create_topic("sparse")
            assert all(client.produce("sparse", 0, SMALL)[0] == NONE for _ in range(200))
        assert metrics.Scrape(broker).total("ottla_log_runs_total") == 0
        count = flood([broker.port] * PARTITIONS, [broker])
        scrape = metrics.Scrape(broker)
        runs = scrape.total("ottla_log_runs_total")
        assert scrape.total("ottla_log_run_bytes_total") > runs * 2 * len(SMALL)
        broker.kill9()
        broker.start()
        with Client(broker.port) as client:
            for partition in range(PARTITIONS):
                check_flood(client, partition, count)


@cases.tag("realtime")
def test_followers_write_small_batches_once():
    """A run lingers for 2 ms, so the client needs a core to keep three disks under load."""
    with three() as cluster:
        cluster.create_topic("t", PARTITIONS, 3)
        ports = [cluster[cluster.wait_leader("t", p)].port for p in range(PARTITIONS)]
        count = flood(ports, [cluster[node] for node in cluster])
        for node in cluster:
            cluster.kill(node)
        cluster.start_all()
        for node in cluster:
            cluster.give_lead("t", 0, node)
            with cluster.connect(node) as client:
                check_flood(client, 0, count)


def kill_in_a_run(broker, client, held):
    """Kills the broker when the journal has a reference whose "write" or "sync" has not ended."""
    sent = warm_up(client, [broker]) + write(client, [False])
    wait_for("the log writer", lambda: stored(broker) == sent)
    records = metrics.Scrape(broker).total("ottla_journal_records_total")
    broker.fault("HOLD " + held)
    send(client, 0, UNACKNOWLEDGED)
    wait_for("the run", lambda: os.path.exists(broker.trigger + ".held"))
    wait_for(
        "its reference",
        lambda: metrics.Scrape(broker).total("ottla_journal_records_total") > records,
    )
    assert not select.select([client.socket], [], [], 0.2)[0], "a response before the sync"
    broker.kill9()
    broker.heal()
    return sent


def test_the_reference_is_written_during_the_sync_of_its_run():
    with Faulty(placing()) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            sent = [*kill_in_a_run(broker, client, "sync"), UNACKNOWLEDGED[16:]]
        os.remove(broker.trigger + ".held")
        broker.fault("HOLD sync")
        broker.spawn()
        wait_for("recovery to sync the run", lambda: os.path.exists(broker.trigger + ".held"))
        with Client(broker.port) as client:
            send(client, 1, SMALL)  # no such partition
            assert not select.select([client.socket], [], [], 0.3)[0], "served before the sync"
        broker.heal()
        with Client(broker.port) as client:
            assert fetched(client, len(sent)) == sent


def test_a_torn_run_is_truncated_for_good():
    with Faulty(placing()) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            sent = kill_in_a_run(broker, client, "write")
        for _ in range(2):
            broker.start()
            with Client(broker.port) as client:
                sent += warm_up(client, [broker])
                assert fetched(client, len(sent)) == sent
            broker.kill9()
        log = broker.log_tail(200)
        assert log.count("Truncated a torn write of") == 1 and " ERROR " not in log, log


def test_no_run_is_written_while_a_recovered_log_is_rewritten():
    """The rewrite of the unsynced end pads its last page, and truncates the file to its old size.
    The older segments are synced before it, which prepares the log for runs."""
    with Faulty({"ottla.journal.bypass.bytes": 0, "checkpoint.interval.ms": 3600000}) as broker:
        with Client(broker.port) as client:
            client.create_topic("t", segment_bytes=2 << 20)
            sent = write(client, [True] * (2 * ((2 << 20) // len(UNACKNOWLEDGED)) + 1))
        wait_for("the log writer", lambda: stored(broker) == sent)
        assert len(segments(broker)) == 3
        broker.kill9()
        broker.overrides |= placing()
        broker.fault("HOLD sync")
        broker.start()
        with Client(broker.port) as client:
            sent += write(client, [True])
            wait_for("the first sync", lambda: os.path.exists(broker.trigger + ".held"))
            os.remove(broker.trigger + ".held")
            broker.fault("HOLD truncate")
            wait_for("the rewrite", lambda: os.path.exists(broker.trigger + ".held"))
            sent += write(client, [True] * 2)
            broker.heal()
            sent += warm_up(client, [broker])
        broker.stop()
        found = set(stored(broker))
        assert [number for number, one in enumerate(sent) if one not in found] == []


def test_an_export_leaves_out_a_torn_run_and_nothing_else():
    with Faulty(placing()) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            sent = kill_in_a_run(broker, client, "write")
        export_node(broker)
        assert split(log_bytes(targets(broker)[0], "t", 0)) == sent


def test_recover_takes_over_a_replica_with_a_torn_run():
    with three() as cluster:
        cluster.alter_configs(4, "", NO_PAIR_FAILOVER)
        cluster.create_on("t", [1, 2])  # no commit without the leader
        cluster.give_lead("t", 0, 1)
        with cluster.connect(1) as client:
            sent = kill_in_a_run(cluster[1], client, "write")
        cluster.kill(2)
        cluster.kill(3)
        find_others(cluster)
        cluster.cluster_id = new_cluster_id()
        cluster[1].overrides.pop("cluster.id", None)
        code, said = recover(cluster, "--accept-loss")
        assert code == 0, said
        cluster.start(1)
        assert cluster.produce("t", 0, SMALL) == len(sent)
        with cluster.connect(1) as client:
            assert fetched(client, len(sent) + 1) == [*sent, SMALL[16:]]


def lose_an_uncommitted_run(loses_journal):
    """Only the leader has a batch, whole in its segment. The next leader writes another there."""
    with three() as cluster:
        cluster.create_on("t", [1, 2, 3])
        cluster.give_lead("t", 0, 1)
        with cluster.connect(1) as client:
            sent = warm_up(client, [cluster[1]])
            wait_for("the log writer", lambda: stored(cluster[1]) == sent)
            cluster[2].fault("STALL")
            cluster[3].fault("STALL")
            assert client.propose("t", 0, UNACKNOWLEDGED)
            wait_for("the run", lambda: len(stored(cluster[1])) > len(sent))
        for node in cluster:
            cluster.kill(node)
            cluster[node].heal()
        assert stored(cluster[1]) == [*sent, UNACKNOWLEDGED[16:]]
        for path in glob.glob(cluster[1].data_dir + "/journal/*") if loses_journal else ():
            os.remove(path)
        cluster.start(2, wait=False)
        cluster.start(3)
        other = batch([b"committed"])
        assert cluster.produce("t", 0, other) == len(sent)
        cluster.start(1)
        cluster.give_lead("t", 0, 1)
        with cluster.connect(1) as client:
            assert fetched(client, len(sent) + 1) == [*sent, other[16:]]


def test_an_uncommitted_run_is_not_recovered():
    lose_an_uncommitted_run(loses_journal=False)


@cases.tag("slow")
def test_an_uncommitted_run_is_not_recovered_without_the_journal():
    lose_an_uncommitted_run(loses_journal=True)


if __name__ == "__main__":
    cases.main("disk", globals())
