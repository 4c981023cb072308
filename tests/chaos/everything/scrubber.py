"""The scrubber, which must find the flipped bits that no client reads."""

import time

import wire
from disk_files import flip
from known_data import files

from .workload import Workload, require_equal


class Scrubber(Workload):
    """After one pass and its repairs, a further pass finds nothing."""

    SETTINGS = {"ottla.scrub.interval.ms": 10000}

    def start(self):
        self.cluster.create_topic(self.topic)
        self.cluster.produce(self.topic, 0, wire.batch([bytes(1000)]))
        self.read_bytes = dict.fromkeys(self.cluster, 0)
        self.samples = dict(self.read_bytes)
        self.repeat(self.sample, 3)

    def metric(self, name):
        return [self.cluster.metrics(node)[name] for node in self.cluster]

    def sample(self):
        for node in self.cluster:
            total = int(self.cluster.metrics(node).get("ottla_scrub_read_bytes_total", 0))
            self.read_bytes[node] += max(total - self.samples[node], 0)  # a restart resets it
            self.samples[node] = total

    def progress(self):
        return {f"bytes on node {node}": count for node, count in self.read_bytes.items()}

    def wait_pass(self):
        """Waits for the end of two passes, because the first may have started earlier."""

        def has_ended():
            time.sleep(1)
            return time.monotonic() - since > max(self.metric("ottla_scrub_age_seconds"))

        for _ in range(2):
            since = time.monotonic()
            self.wait("the end of a pass", has_ended)

    def finish(self):
        super().finish()
        self.wait_pass()
        self.run.faults.wait_healed()
        self.corruptions = self.metric("ottla_log_corruptions_total")

    def check(self):
        self.wait_pass()
        require_equal("corruptions", self.metric("ottla_log_corruptions_total"), self.corruptions)
        require_equal("errors", self.metric("ottla_scrub_errors"), [0] * len(self.cluster))

    def sabotage(self):
        flip(files(self.cluster[1], f"{self.topic}-0", ".log")[0], 500)
