"""Workloads on topics with two replicas (docs/reference/failures.md, "Two replicas")."""

from .logs import Records
from .workload import require, until


class Pairs(Records):
    """Either replica continues alone, and has every acknowledged record."""

    REPLICAS, CONFIGS = 2, Records.CONFIGS | {"min_insync_replicas": 1}


class StrictPairs(Pairs):
    """With min.insync.replicas=2, one replica serves reads and acknowledges nothing."""

    CONFIGS = Records.CONFIGS | {"min_insync_replicas": 2}

    def check_outage(self, node, led):
        for partition in self.partitions:
            if (self.topic, partition) in led:
                self.check_alone(node, partition)

    def check_alone(self, node, partition):
        label, sent = f"{self.topic}-{partition} without node {node}", self.sent[partition]
        acknowledged = len(self.acks[partition])
        count = len(self.cluster.read(self.topic, partition))
        require(count >= acknowledged, f"{label} has {count} of {acknowledged} records")
        self.wait("more attempts", lambda: self.sent[partition] > sent + 6)
        if len(self.acks[partition]) > sent:
            other = self.cluster.running()[0]
            entry = until(label, lambda: self.cluster.partition(other, self.topic, partition))
            others = set(entry["replicaNodes"]) - {node}  # the balancer may have added one
            require(len(others) > 1, f"{label} acknowledged a record with one copy")
