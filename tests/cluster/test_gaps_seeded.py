#!/usr/bin/env python3
"""Stock consumers on three brokers, while partitions are added, records and offsets expire, groups
are reset, the topic is restored and brokers restart. Every record is either delivered or in a gap,
and no gap has a record that was delivered."""

import contextlib
import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import tiering
import toolchains
from client import batch, until, wait_equal
from cluster import Cluster
from faulty import HeldClock
from test_gaps import SETTINGS, delete, rows
from test_no_skips import DAY_MS, consumer, grow, offsets
from tiering import ottla

TAGS = {"*": "slow"}
POLICIES = {"early": "earliest", "late": "latest", "modern": "latest", "steady": "latest"}
PARTITION_STEP = 100_000  # a record's value is its partition and offset


class World:
    def __init__(self, cluster, clock, chance):
        self.cluster, self.clock, self.chance = cluster, clock, chance
        self.ends, self.starts, self.days = [0, 0], [0, 0], 0
        self.delivered = {group: set() for group in POLICIES}
        self.new_partitions = {group: set() for group in POLICIES}
        cluster.create_topic("t", 2, retention_ms=-1)
        with cluster.connect() as client:
            client.wait_coordinator("steady")
        for group in POLICIES:
            ottla(cluster, "group", "seek", group, "-t", "t", "--to", "first")
        self.run(*POLICIES)

    def write(self, count=None):
        for partition, end in enumerate(self.ends):
            more = count or self.chance.randint(2, 9)
            values = [b"%d" % (partition * PARTITION_STEP + end + i) for i in range(more)]
            assert self.cluster.produce("t", partition, batch(values)) == end
            self.ends[partition] += more

    def run(self, *groups):
        """Each reads to the end, and then one more record of each partition, so that it commits."""
        with contextlib.ExitStack() as stack:
            reads = {}
            for group in groups:
                protocol = "consumer" if group == "modern" else "classic"
                options = {"auto_offset_reset": POLICIES[group], "group_protocol": protocol}
                made = consumer(self.cluster, group, client_id=group, **options)
                reads[group] = stack.enter_context(made)
            for read in reads.values():
                read(lambda _, ends: len(ends) == len(self.ends))
            self.write(1)
            last = {p * PARTITION_STEP + end - 1 for p, end in enumerate(self.ends)}
            for group, read in reads.items():
                self.delivered[group].update(read(lambda values, _: last <= set(values)))
                new, self.new_partitions[group] = self.new_partitions[group], set()
                self.delivered[group] |= {
                    v for v in self.missed(group) if v // PARTITION_STEP in new
                }
        for group in groups:
            assert offsets(self.cluster, group) == dict(enumerate(self.ends))
            wait_equal(f"the gaps of {group}", lambda g=group: self.in_gaps(g), self.missed(group))

    def missed(self, group):
        every = (p * PARTITION_STEP + i for p, end in enumerate(self.ends) for i in range(end))
        return set(every) - self.delivered[group]

    def in_gaps(self, group):
        return {
            one["partition"] * PARTITION_STEP + offset
            for one in rows(self.cluster, group)
            for offset in range(one["first_offset"], one["last_offset"] + 1)
        }

    def run_some(self):
        self.run("steady", *self.chance.sample(sorted(set(POLICIES) - {"steady"}), 1))

    def add_partition(self):
        """A group whose offsets have expired is new to it, and starts where it asks to."""
        for group in POLICIES:
            if not offsets(self.cluster, group):
                self.new_partitions[group].add(len(self.ends))
        grow(self.cluster, len(self.ends) + 1)
        self.ends.append(0)
        self.starts.append(0)
        self.write()

    def delete_records(self):
        self.write()
        self.run("steady")
        partition = self.chance.randrange(len(self.ends))
        self.starts[partition] = self.chance.randint(self.starts[partition], self.ends[partition])
        delete(self.cluster, self.starts[partition], partition=partition)

    def expire_records(self):
        self.write()
        self.run("steady")
        ottla(self.cluster, "topic", "alter", "t", "-c", "retention.ms=1", "--accept-loss")
        self.starts = list(self.ends)
        until("retention", self.is_empty_everywhere)
        ottla(self.cluster, "topic", "alter", "t", "-c", "retention.ms=-1")
        for node in self.cluster:
            with self.cluster.connect(node) as client:
                until("the setting", lambda client=client: is_endless(client))

    def is_empty_everywhere(self):
        logs = ((self.cluster[n].data_dir, p) for n in self.cluster for p in range(len(self.ends)))
        return all(first_segment(path, p) == self.ends[p] for path, p in logs)

    def expire_offsets(self):
        """Only those of groups with nothing to read, or whose next record is gone."""
        self.run("steady", "late")
        self.days += 8
        self.clock.set_wall(self.days * DAY_MS)
        for group in "steady", "late":
            wait_equal(f"the expiry of {group}", lambda g=group: offsets(self.cluster, g), {})
            assert self.in_gaps(group) == self.missed(group)
        self.run("steady")
        self.write()

    def reset(self):
        self.write()
        group = self.chance.choice(["early", "modern"])
        self.run(group)
        self.write()
        ottla(self.cluster, "group", "seek", group, "--to", "last")

    def restart(self):
        for group in POLICIES:
            rows(self.cluster, group)  # it waits for the checks that are under way
        self.cluster.restart(self.chance.choice(list(self.cluster)))
        self.cluster.wait_led("t", len(self.ends))

    def restore(self):
        """The restored topic is another one, which has no gaps yet."""
        self.run(*POLICIES)
        for group in POLICIES:
            self.delivered[group] |= self.missed(group)
        self.write()
        ottla(self.cluster, "backup", "create")
        ottla(self.cluster, "topic", "delete", "t", "--yes")
        assert sorted(ottla(self.cluster, "restore", "t")["groups"]) == sorted(POLICIES)
        self.cluster.wait_led("t", len(self.ends))


def is_endless(client):
    (found,) = client.describe_configs(2, "t", ["retention.ms"])["configs"]
    return found["value"] == "-1"


def first_segment(data_dir, partition):
    names = os.listdir(os.path.join(data_dir, f"t-{partition}"))
    return min(int(name.removesuffix(".log")) for name in names if name.endswith(".log"))


def test_every_record_is_delivered_or_in_a_gap():
    chance, clock = random.Random(int(os.environ.get("OTTLA_SEED", "1"))), HeldClock()
    settings = SETTINGS | {"offsets.retention.check.interval.ms": 200}
    with (
        tiering.directory() as store,
        Cluster(3, store.settings | settings, env=clock.env) as cluster,
    ):
        world = World(cluster, clock, chance)
        steps = [world.add_partition, world.delete_records, world.expire_records, world.reset]
        steps = 2 * [*steps, world.expire_offsets, world.restart, world.run_some] + [world.restore]
        chance.shuffle(steps)
        for step in steps:
            print(step.__name__, flush=True)
            step()
        world.run(*POLICIES)
        assert not world.missed("steady")


if __name__ == "__main__":
    toolchains.enter_venv("cluster")
    cases.main("cluster", globals())
