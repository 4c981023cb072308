"""Faults of nodes that each have an ext4 file system of their own."""

import fcntl
import os
import random
import shutil
import struct
import subprocess
import time
from collections import Counter
from pathlib import Path

from client import by_partition, wait_for
from disk_files import flip
from mounts import Mounted
from test_bit_flips import choose_file, choose_position

from .late import LateMetadata
from .workload import DEADLINE_S, say, until

EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
DISK_MIB = 320
UNHEALTHY = (
    "ottla_corrupt_partition_groups",
    "ottla_raft_recovering_groups",
    "ottla_disk_full",
    "ottla_diverged_partition_groups",
    "ottla_diverged_copies",  # none of these faults leaves a replica with other committed records
    "kafka_server_replicamanager_offlinereplicacount",
    "kafka_server_replicamanager_underreplicatedpartitions",
    "kafka_controller_kafkacontroller_offlinepartitionscount",
)


def replace_tree(source, target):
    if os.path.exists(target):
        shutil.rmtree(target)
    shutil.copytree(source, target)


class Disk(Mounted):
    def __init__(self, node, parent):
        super().__init__("ext4", DISK_MIB, parent=parent)
        self.node = node

    def cut_power(self):
        """Drops all unsynced writes. True if that is seen on a file which was just written."""
        assert os.path.ismount(self.path), "this would stop the machine's own file system"
        witness = Path(self.path, f"unsynced-{time.monotonic_ns()}")
        with open(witness, "wb", buffering=0) as file:
            file.write(b"unsynced")
            fcntl.ioctl(file, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        self.remount()
        return not witness.exists() or witness.read_bytes() != b"unsynced"

    def take_snapshot(self):
        self.snapshot = Path(self.folder, "snapshot")
        replace_tree(self.data, self.snapshot)

    def roll_back(self):
        replace_tree(self.snapshot, self.data)
        self.remount()

    def fill(self):
        with open(Path(self.path, "rest"), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, (self.free_mib() - 16) << 20)
        return self.take_the_rest()

    def __exit__(self, kind, error, trace):
        if kind is not None and os.path.isdir(self.data):
            kept = os.path.join(self.node.own_dir, "data")
            shutil.copytree(self.data, kept, ignore=shutil.ignore_patterns(".reserve"))
            say(f"the data of {self.node.name} is in {kept}")
        super().__exit__()


class Faults:
    KINDS = ("kill", "stop", "pause", "power_cut", "blackout", "full_disk", "flipped_bit")
    KINDS += ("outage", "rollback", "late")

    def __init__(self, cluster, disks, chance, workloads, kinds):
        self.cluster, self.disks, self.chance, self.workloads = cluster, disks, chance, workloads
        self.counts, self.remaining, self.lossy_cuts = Counter(), [], 0
        self.power_cuts = []  # (time, node)
        self.kinds = [kind for kind in self.KINDS if kind in kinds]
        self.late_metadata = LateMetadata(cluster, workloads) if "late" in kinds else None

    def check_effects(self):
        """A run in which a fault had no effect has not tested it."""
        if self.counts["power_cut"] or self.counts["blackout"]:
            assert self.lossy_cuts, "no power cut lost an unsynced write"
        if self.late_metadata:
            assert self.late_metadata.late_coordinators, "no late node became a coordinator"

    def inject(self):
        """One fault and its end. No kind repeats before all others have had their turn."""
        self.remaining = self.remaining or self.chance.sample(self.kinds, len(self.kinds))
        kind, node = self.remaining.pop(), self.chance.choice(list(self.cluster))
        time.sleep(self.chance.uniform(0, 2))
        say(f"{kind} of node {node}")
        getattr(self, kind)(node)
        self.counts[kind] += 1

    def linger(self):
        time.sleep(self.chance.choice((0, 0.5, 1, 2, 3, 8)))

    def start_later(self, *nodes):
        self.linger()
        for node in nodes:
            self.cluster.start(node)

    def wait_healed(self):
        def is_healed():
            for node in self.cluster:
                self.cluster[node].check_alive()
                values = self.cluster.metrics(node)
                if not values["ottla_ready"]:
                    raise ConnectionError(f"node {node} is not ready")
                problems = {name: values[name] for name in UNHEALTHY if values[name]}
                if problems:
                    raise ConnectionError(f"node {node}: {problems}")
            return True

        wait_for("a healthy cluster", is_healed, DEADLINE_S, 1)

    def kill(self, node):
        self.cluster.kill(node)
        self.start_later(node)

    def stop(self, node):
        """LeakSanitizer reports only at a clean exit."""
        self.cluster.stop(node)
        self.start_later(node)

    def pause(self, node):
        self.cluster.pause(node)
        self.linger()
        self.cluster.resume(node)

    def late(self, node):
        self.wait_healed()
        self.late_metadata.inject(node)

    def cut_power(self, *nodes):
        for node in nodes:
            self.cluster.pause(node)
        self.power_cuts += [(time.monotonic(), node) for node in nodes]
        for node in nodes:
            self.cluster.kill(node)
        self.lossy_cuts += sum(self.disks[node].cut_power() for node in nodes)

    def power_cut(self, *nodes):
        self.cut_power(*nodes)
        self.start_later(*nodes)

    def blackout(self, first):
        """A power cut of all nodes."""
        self.power_cut(first, *(set(self.cluster) - {first}))

    def led_without(self, node):
        """The partitions that have failed over. Only one in a reassignment may wait."""
        with self.cluster.connect(self.cluster.running()[0]) as client:
            moves = client.call("ListPartitionReassignments", 0, timeoutMs=5000, topics=None)
            topics = client.call("Metadata", 12, topics=None)["topics"]
        moving = by_partition(moves["topics"], "replicas").keys()
        states = by_partition(topics, "leaderId", "isrNodes")
        led = {key for key, (leader, isr) in states.items() if leader in isr and node not in isr}
        waiting = {key: states[key] for key in states.keys() - led - moving}
        if moves["errorCode"] or waiting:
            raise ConnectionError(f"error {moves['errorCode']}; leaders and ISRs: {waiting}")
        return led - moving

    def fail_over(self, node, *ways):
        """Takes one node out of a healthy cluster, and the others must serve its partitions."""
        self.wait_healed()
        way = self.chance.choice((self.cluster.kill, self.cluster.stop, self.cut_power, *ways))
        say(f"node {node} leaves by {way.__name__}")
        way(node)
        led = until(f"the failover from node {node}", lambda: self.led_without(node))
        say(f"{len(led)} partitions have a leader without node {node}")
        for workload in self.workloads:
            workload.check_outage(node, led)

    def outage(self, node):
        self.fail_over(node, self.cluster.pause)
        (self.cluster.resume if node in self.cluster.paused else self.cluster.start)(node)

    def take_snapshot(self, node):
        """A snapshot of a replica that is alone in its ISR must not be restored."""
        self.wait_healed()
        self.cluster.pause(node)
        self.disks[node].take_snapshot()
        self.cluster.resume(node)

    def rollback(self, node):
        """The node returns from a snapshot that is some seconds or many faults old. It has
        forgotten votes and records, so no other node may fail until it has caught up."""
        if self.chance.random() < 0.5:
            say(f"taking a new snapshot of node {node}")
            self.take_snapshot(node)
            time.sleep(self.chance.uniform(1, 4))
        self.fail_over(node)
        self.disks[node].roll_back()
        self.cluster.start(node)
        self.wait_healed()

    def full_disk(self, node):
        disk = self.disks[node]
        filler = disk.fill()
        until("a full disk", lambda: self.cluster.metrics(node).get("ottla_disk_full"))
        self.linger()
        os.unlink(filler)
        subprocess.run(["sync", disk.path], check=True)  # or a power cut brings the file back

    def flipped_bit(self, node):
        """It can cost the node its replicas, so the other nodes must have theirs."""
        self.wait_healed()
        self.chance.choice((self.cluster.kill, self.cluster.stop))(node)
        chance = random.Random(self.chance.random())  # the files do not change later faults
        path = choose_file(chance, self.disks[node].data)
        try:
            position = choose_position(chance, path)
        except struct.error:  # the kill has torn the last batch
            position = 0
        position, bit = min(position, os.path.getsize(path) - 1), chance.randrange(8)
        say(f"flipping bit {bit} of byte {position} in {path}")
        flip(path, position, bit)
        self.start_later(node)
        self.wait_healed()
