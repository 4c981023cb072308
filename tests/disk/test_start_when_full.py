#!/usr/bin/env python3
"""A start succeeds from every state that a running broker can leave.

Each case fills a resource under load, kills or stops the brokers there, and starts them again. All
acknowledged records and offsets must be back, and new writes must work.
"""

import contextlib
import functools
import os
import random
import resource
import signal
import socket
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "limits")]

import floods

import cases
import full_disk
import full_journal
import metrics
from client import LOST, NONE, STORAGE_ERROR, Tail, batch, until, wait_log
from cluster import NO_PAIR_FAILOVER
from full_journal import MIB, SMALL, Load, end, journal_bytes, new_cluster, start, wait_size
from mounts import Mounted, enter_namespace

TAGS = {
    "*_stopped_*": "ci",
    "disk_*": "ci",
    "memory_*": "ci",
    "descriptors_*": "ci",
    "device_*": "ci",
    "full_device_*": "ci",
    "journal_and_disk_*": "ci",
    "default_journal_*": "slow",
    "*device_stopped_*": "slow",
    "journal_and_disk_stopped_*": "slow",
    "memory_stopped_all_three": "slow",
}
SOON = {"checkpoint.interval.ms": 1000}
FILES = 256
QUARTER_MIB = Tail(bytes(MIB // 4))


class Journal(contextlib.ExitStack):
    """A resource. The stack ends after the brokers."""

    settings = SMALL
    load = {}
    starts = 3  # of a single node, whose elections may end before the journal asks for room

    def prepare(self, broker):
        """Before the first start."""

    def fill(self, cluster, load):
        full_journal.fill(cluster, load)

    def free(self, cluster, load):
        """After the start, if new writes need it."""


class DefaultJournal(Journal):
    """Small writes are padded, so they fill the journal before the memory for unwritten logs."""

    settings, starts = {}, 1
    load = {"partitions": 60, "batch_bytes": 4100, "per_request": 1}


class DefaultJournals(Journal):
    """The writes of three nodes share pages, so the default memory for unwritten logs may fill
    first. These nodes have more of it until they end, and start again with the defaults."""

    settings = {"ottla.memory.bytes": 2048 * MIB, "ottla.fetch.tail.bytes": 320 * MIB}
    load = {"partitions": 60}

    def fill(self, cluster, load):
        super().fill(cluster, load)
        for broker in cluster.nodes.values():
            for key in self.settings:
                del broker.overrides[key]


class Device(Journal):
    def prepare(self, broker):
        broker.overrides["ottla.journal.dirs"] = f"{broker.own_dir}/fast"


class FullDevice(Journal):
    """The journal's device has no room for another file."""

    def prepare(self, broker):
        broker.device = self.enter_context(Mounted("tmpfs", 40))
        broker.overrides["ottla.journal.dirs"] = broker.device.path

    def fill(self, cluster, load):
        super().fill(cluster, load)
        for broker in cluster.nodes.values():
            rest = broker.device.take_the_rest()
            os.truncate(rest, os.path.getsize(rest) - 32 * 1024)  # for the stamps


class Disk(Journal):
    """Producers fill the disk, and another program takes the rest."""

    settings, starts = {}, 1
    disk_mib = 160

    def prepare(self, broker):
        broker.disk = self.enter_context(Mounted("tmpfs", self.disk_mib))
        broker.data_dir = broker.disk.data
        broker.preload(broker.trigger, broker.data_dir)

    def fill(self, cluster, load):
        for node in cluster:
            cluster.create_on(f"junk{node}", [node])
        for node in cluster:
            data = batch([b"j"], tail=full_disk.TAILS[full_disk.LARGE])
            with cluster.connect(node) as client:
                client.wait_leader(f"junk{node}", 0)
                while (error := client.produce(f"junk{node}", 0, data)[0]) == NONE:
                    pass
            assert error == STORAGE_ERROR
            cluster[node].disk.take_the_rest()

    def free(self, cluster, load):
        load.check_records()
        topics = [f"junk{node}" for node in cluster]
        with cluster.connect() as client:
            assert client.delete_topics(topics) == dict.fromkeys(topics, NONE)


class JournalAndDisk(Disk):
    settings, starts = SMALL, 3

    def fill(self, cluster, load):
        full_journal.fill(cluster, load)
        for broker in cluster.nodes.values():
            broker.rest = broker.disk.take_the_rest()

    def free(self, cluster, load):
        load.check_records()
        for broker in cluster.nodes.values():
            os.unlink(broker.rest)


class Memory(Journal):
    """Clients fill the shares that a start loads again, and then a slow disk those of traffic."""

    budget = 48 * MIB
    settings, starts = {"ottla.memory.bytes": budget}, 1

    def fill(self, cluster, load):
        cluster.create_on(floods.WIDE, *[list(cluster)] * floods.WIDE_PARTITIONS)
        with floods.Flood(cluster, self.budget * len(cluster)) as flood:
            for make in floods.offsets, floods.transactional_ids, floods.producers:
                make(flood)
                (kind,) = floods.KINDS[make]
                seen = metrics.Scrape(*cluster.nodes.values())
                assert seen.total("ottla_client_memory_rejections_total", kind=kind) > 0, kind
        for broker in cluster.nodes.values():
            broker.fault("STALL on /groups/")
        data = batch([b"x"], tail=QUARTER_MIB)
        for node in cluster:
            with cluster.connect(node, 3) as client, contextlib.suppress(TimeoutError):
                led = [p for _, p, at in client.metadata(["sole"])["sole"][1] if at == node]
                for _ in range(4 * self.budget // len(data)):
                    assert client.produce("sole", led[0], data)[0] == NONE
                raise AssertionError("appends did not wait")


class Descriptors(Journal):
    """There are more logs than descriptors, and idle connections take what the logs leave."""

    settings, starts = SOON, 1
    load = {"partitions": 300}

    def prepare(self, broker):
        broker.prefix = ["prlimit", f"--nofile={FILES}"]

    def fill(self, cluster, load):
        for broker in cluster.nodes.values():
            for _ in range(FILES):
                self.enter_context(socket.create_connection((broker.host, broker.port)))
            resource.prlimit(broker.pid, resource.RLIMIT_NOFILE, (FILES // 8, FILES))
        for broker in cluster.nodes.values():
            wait_log(broker, "Out of file descriptors")


def starts_again(kind, how, count):
    if kind is DefaultJournal and count > 1:
        kind = DefaultJournals
    with kind() as filled:
        cluster = new_cluster(count, kind.settings)
        for broker in cluster.nodes.values():
            filled.prepare(broker)
        with cluster, Load(cluster, **kind.load) as load:
            for _ in range(kind.starts if count == 1 else 1):
                filled.fill(cluster, load)
                end(cluster, how)
                with load.without_commits():
                    start(cluster)
                filled.free(cluster, load)
                load.wait_progress()
            return load.check()


RESOURCES = {
    "journal": Journal,
    "default_journal": DefaultJournal,
    "device": Device,
    "full_device": FullDevice,
    "disk": Disk,
    "journal_and_disk": JournalAndDisk,
    "memory": Memory,
    "descriptors": Descriptors,
}
globals().update(
    {
        f"test_{name}_{ending}_{nodes}": functools.partial(starts_again, kind, how, count)
        for name, kind in RESOURCES.items()
        for ending, how in (("killed", signal.SIGKILL), ("stopped", signal.SIGTERM))
        for nodes, count in (("alone", 1), ("all_three", 3))
    }
)


@cases.tag("ci")
def test_one_of_three_returns_to_a_deleted_topic():
    """The topic's entries are the oldest in its journal."""
    with new_cluster(3) as cluster, Load(cluster) as load:
        cluster.create_on("gone", [3])
        cluster[3].fault("STALL on /groups/")
        cluster.produce("gone", 0, batch([b"x"]))
        full_journal.fill(cluster, load, [3])
        end(cluster, signal.SIGKILL, [3])
        with cluster.connect(1) as client:
            until("the deletion", lambda: client.delete_topics(["gone"])["gone"] == NONE)
        start(cluster, [3])
        return load.check()


@cases.tag("ci")
def test_the_peers_come_later():
    with new_cluster(3) as cluster, Load(cluster) as load:
        full_journal.fill(cluster, load)
        end(cluster, signal.SIGKILL)
        cluster.start(1, wait=False)
        wait_log(cluster[1], "This broker is not registered yet")
        start(cluster, [2, 3])
        return load.check()


@cases.tag("ci")
def test_a_journal_full_of_entries_without_a_majority_holds_up_no_other_partition():
    """Node 1 cannot know that its entries were committed until node 2 is back."""
    size = SMALL["journal.size.bytes"]
    data = batch([b"x"], tail=Tail(bytes(full_journal.BATCH_BYTES)))
    with new_cluster(3, SMALL | SOON | NO_PAIR_FAILOVER) as cluster:
        cluster.create_on("pair", *[[1, 2]] * 20)
        cluster.create_on("busy", *[[1]] * 20)
        for partition in range(20):
            cluster.give_lead("pair", partition, 1)
        cluster[1].fault("STALL on /groups/")
        acknowledged = 0
        with cluster.connect(1, 5) as client, contextlib.suppress(*LOST):
            while not full_journal.is_full(cluster[1]):
                results = full_journal.produce_to_all(client, "pair", range(20), data)
                acknowledged += sum(error == NONE for _, error, _ in results)
        end(cluster, signal.SIGKILL, [1, 2])
        start(cluster, [1])
        peak = 0
        with cluster.connect(1) as client:
            for partition in range(20):
                client.wait_leader("busy", partition)
            for _ in range(5 * size // (20 * len(data))):
                results = full_journal.produce_to_all(client, "busy", range(20), data, 60000)
                assert {error for _, error, _ in results} == {NONE}
                peak = max(peak, journal_bytes(cluster[1]))
        written = metrics.Scrape(cluster[1]).total("ottla_journal_written_bytes_total")
        assert size < peak <= 4 * size and written < 15 * size, (peak, written)
        end(cluster, signal.SIGKILL, [1])
        start(cluster, [1, 2])
        found = 0
        for partition in range(20):
            with cluster.connect(cluster.wait_leader("pair", partition)) as client:
                client.wait_leader("pair", partition)
                found += len(client.fetch_to_end("pair", partition)["records"]) // len(data)
        assert found >= acknowledged > size / 2 / len(data), (found, acknowledged)
        wait_size(cluster)
        cluster.restart(1)
        assert "corrupt" not in cluster[1].log()
        return f"the journal had {peak // MIB} MiB, and wrote {written // MIB:.0f} MiB"


def kills_during_the_start(count):
    """No checkpoint ends before the last start."""
    with new_cluster(count, SMALL | SOON) as cluster, Load(cluster) as load:
        full_journal.fill(cluster, load)
        end(cluster, signal.SIGKILL)
        for _ in range(12):
            for node in cluster:
                cluster[node].fault("STALL on .log")
                cluster.start(node, wait=False)
            time.sleep(random.uniform(0, 1.5))
            end(cluster, signal.SIGKILL)
        start(cluster)
        note = load.check()
        wait_size(cluster)
        return note


@cases.tag("ci")
def test_kills_during_the_start_alone():
    return kills_during_the_start(1)


@cases.tag("slow")
def test_kills_during_the_start_of_all_three():
    return kills_during_the_start(3)


@cases.tag("slow")
def test_more_partitions_than_one_request_for_room_names():
    with new_cluster(1) as cluster, Load(cluster, 5000, batch_bytes=500) as load:
        full_journal.fill(cluster, load)
        end(cluster, signal.SIGKILL)
        start(cluster)
        return load.check()


@cases.tag("ci")
def test_a_replica_that_was_offline_returns_a_whole_journal_of_spilled_records():
    with new_cluster(1) as cluster, Load(cluster, 1) as load:
        until("the log", lambda: os.path.exists(f"{cluster[1].data_dir}/sole-0"))
        full_journal.fill(cluster, load)
        end(cluster, signal.SIGKILL)
        cluster[1].fault("EMFILE list /sole-0")
        start(cluster)
        wait_log(cluster[1], "journal records of the offline replica of sole-0 to a file")
        end(cluster, signal.SIGKILL)
        start(cluster)
        return load.check()


if __name__ == "__main__":
    enter_namespace()
    cases.main("disk", globals())
