"""A run: rounds of faults under all workloads, the checks, and the sabotage."""

import random
import shutil
import tempfile
import time

from certificates import Authority
from mounts import Mounted

from .backups import Backups
from .caching import Caching, CachingPairs
from .faults import DISK_MIB, Disk, Faults
from .groups import Classic, Consumer, Share, Streams
from .logs import Balancing, Compaction, Delays, Mirror, Records, Tiers
from .new_topics import Markers, Offsets, Queues
from .nodes import SecuredCluster
from .pairs import Pairs, StrictPairs
from .scrubber import Scrubber
from .services import Acls, Mqtt, Registry
from .slow import Bursts, SlowCluster
from .transactions import Transactions
from .workload import Violation, say

KINDS = (
    *(Records, Transactions, Compaction, Delays, Tiers, Mirror, Balancing),
    *(Pairs, StrictPairs, Caching, CachingPairs),
    *(Classic, Consumer, Share, Streams, Registry, Mqtt, Acls, Scrubber, Backups),
)
LATE_KINDS = (Markers, Offsets, Queues)
SETTINGS = {
    "ottla.internal.topic.min.brokers": 3,
    "checkpoint.interval.ms": 5000,
    "metadata.log.max.record.bytes.between.snapshots": 50000,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 2000,
}


class Run:
    def __init__(self, stack, seed, without, faults, is_slow):
        assert faults <= set(Faults.KINDS), f"the faults are {', '.join(Faults.KINDS)}"
        kinds = {kind.__name__.lower(): kind for kind in LATE_KINDS + KINDS}
        if is_slow:
            assert "late" in faults, "slow disks need the fault late"
            kinds["bursts"] = Bursts
        if "late" not in faults:
            without = without | {name for name, kind in kinds.items() if kind in LATE_KINDS}
        assert without <= kinds.keys(), f"the workloads are {', '.join(kinds)}"
        kinds = {name: kind for name, kind in kinds.items() if name not in without}
        settings = {key: value for kind in kinds.values() for key, value in kind.SETTINGS.items()}
        folder = tempfile.mkdtemp(prefix="ottla-everything-")
        stack.push(lambda failure, *_: say(f"kept {folder}") if failure else shutil.rmtree(folder))
        self.stack, self.chance, self.failures = stack, random.Random(seed), []
        self.cluster = SecuredCluster(3, Authority(folder), "node", SETTINGS | settings)
        memory = stack.enter_context(Mounted("tmpfs", 6 * DISK_MIB)).path  # it never stalls
        disks = {n: stack.enter_context(Disk(self.cluster[n], memory)) for n in self.cluster}
        for node, disk in disks.items():
            self.cluster[node].data_dir = disk.data
        self.workloads = {name: kind(self) for name, kind in kinds.items()}
        self.faults = Faults(self.cluster, disks, self.chance, self.workloads.values(), faults)
        self.slow = SlowCluster(self.cluster) if is_slow else None

    def start(self):
        self.stack.enter_context(self.cluster)
        self.cluster.add_user()
        for workload in self.workloads.values():
            workload.start()
            self.stack.callback(workload.stop_reading.set)
            self.stack.callback(workload.stop_writing.set)
        self.wait_progress()

    def check_alive(self):
        for node in self.cluster:
            self.cluster[node].check_alive()
        assert not self.failures, self.failures[0]

    def wait_progress(self):
        for workload, before in [(one, one.progress()) for one in self.workloads.values()]:
            started = time.monotonic()
            workload.wait_beyond(before)
            if time.monotonic() - started > 10:
                say(f"{workload.name} took {time.monotonic() - started:.0f} s to make progress")

    def inject_faults(self, seconds):
        for node in self.cluster:
            self.faults.take_snapshot(node)
        end = time.monotonic() + seconds
        while time.monotonic() < end or len(self.faults.counts) < len(self.faults.kinds):
            for _ in range(self.chance.randint(2, 5)):
                self.faults.inject()
                self.check_alive()
            self.faults.wait_healed()
            self.wait_progress()
            for node in self.cluster:
                self.cluster[node].check_log()
        self.faults.check_effects()
        if self.slow:
            self.slow.check_effects()
            self.slow.widen()

    def check(self):
        for workload in self.workloads.values():
            workload.stop_writing.set()
        for workload in self.workloads.values():
            workload.finish()
        for workload in self.workloads.values():
            workload.check()
            say(f"{workload.name} is correct: {workload.progress()}")
        self.faults.wait_healed()
        self.check_alive()

    def sabotage(self):
        for workload in self.workloads.values():
            workload.sabotage()
            try:
                workload.check()
            except Violation as violation:
                say(f"sabotage of {workload.name} is found: {violation!s:.200}")
            else:
                raise AssertionError(f"the checker of {workload.name} missed its sabotage")
