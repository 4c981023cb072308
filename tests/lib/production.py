"""The world in which users follow the guide: three dedicated controllers, brokers with default
settings, and applications that keep running."""

import contextlib
import json
import shutil

import running_clients as run
from client import until, wait_for
from commands import run_ottla
from kcat import kcat
from separate_roles import SeparateRoles

WAIT_S = 120  # a group waits 45 s for a member that has gone


class Production(SeparateRoles):
    def __init__(self, settings=None, brokers=3, **more):
        super().__init__(3, brokers, settings, **more)

    def ottla(self, *words, **options):
        return run_ottla(*words, "-b", self.bootstrap, **options)

    def json(self, *words):
        return json.loads(self.ottla(*words, "--json").stdout)

    def is_healthy(self):
        return self.ottla("cluster", "status", status=None).returncode == 0

    def wait_healthy(self):
        wait_for("a healthy cluster", self.is_healthy, WAIT_S, 0.2)

    def stored(self, topic="orders"):
        """kcat ends with an empty response, which a longer wait would never get."""
        lines = kcat(self.bootstrap, "-C", "-e", "-q", "-t", topic, "-X", "fetch.wait.max.ms=1")
        return [line.encode() for line in lines]

    def destroy(self, *nodes):
        for node in nodes:
            self.kill(node)
            shutil.rmtree(self[node].data_dir)

    def roll(self, applications, binary=None, has_sole_replicas=False):
        """The guide's rolling restart, with the active controller last."""
        self.wait_healthy()
        active = self.metadata_leader()
        for node in sorted(self, key=lambda node: node == active):
            self.stop(node)
            until("the missing node", lambda: not self.is_healthy())
            if not has_sole_replicas:
                applications.wait_more()
            self[node].binary = binary
            self.start(node)
            self.wait_healthy()
        applications.wait_more()


class Applications(contextlib.ExitStack):
    """A producer and a consumer of `orders`, and by default transactions in `payments`."""

    def __init__(self, cluster, first=0, has_transactions=True):
        super().__init__()
        self.cluster = cluster
        self.producer = run.Producer(cluster, "orders", first)
        self.consumer = run.Consumer(cluster, "orders")
        self.writers = [self.producer]
        self.writers += [run.Transactions(cluster, "payments")] * has_transactions

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            for writer in self.writers:
                stack.enter_context(writer).wait_more()
            stack.enter_context(self.consumer)
            self.wait_more()
            self.push(stack.pop_all())
        return self

    def wait_more(self):
        """Waits until each writer has new acknowledgements, and the consumer has read one."""
        for writer in self.writers:
            writer.wait_more()
        self.wait_read(self.producer.acked[-1:])

    def wait_read(self, values):
        wanted = set(values)
        wait_for("the consumer", lambda: wanted <= set(self.consumer.acked), WAIT_S, 0.1)

    def mark(self):
        """The present, for `check`."""
        return [len(writer.acked) for writer in self.writers]

    def check(self, since=None):
        """No write has failed, and all acknowledged ones from the mark on are stored and read."""
        self.wait_more()
        assert not self.producer.failed
        for writer, first in zip(self.writers, since or [0] * len(self.writers), strict=True):
            acked = writer.acked[first:]
            assert not set(acked) - set(self.cluster.stored(writer.topic)), writer.topic
            if writer is self.producer:
                self.wait_read(acked)
