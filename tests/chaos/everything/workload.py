"""The life cycle of a workload."""

import faulthandler
import itertools
import threading
import traceback
from datetime import UTC, datetime

from client import LOST, wait_for

DEADLINE_S, PREFIX = 120, "app-"


def until(what, check):
    return wait_for(what, check, DEADLINE_S, 0.2)


def say(text):
    print(f"{datetime.now(UTC):%H:%M:%S.%f}"[:-3] + f" {text}\n", end="")


class Violation(AssertionError):
    """A broken guarantee. A timeout is none, so it cannot pass for a detected sabotage."""


def require(condition, text):
    if not condition:
        raise Violation(text)


def require_equal(what, found, expected):
    for index, (one, other) in enumerate(itertools.zip_longest(found, expected)):
        if one != other:
            raise Violation(f"{what}: item {index} is {one!r:.80}, not {other!r:.80}")


class Workload:
    """A subclass has these methods, which are called in this order:

    start()      creates its topics and spawns its clients
    progress()   counters, which must all grow after each round of faults
    finish()     ends the writers, and then the readers once is_drained()
    check()      compares the cluster with the clients' history, and raises Violation
    sabotage()   changes the cluster so that check() must fail
    """

    SETTINGS = {}

    def __init__(self, run):
        self.run, self.cluster, self.name = run, run.cluster, type(self).__name__.lower()
        self.topic = self.group = PREFIX + self.name
        self.stop_writing, self.stop_reading = threading.Event(), threading.Event()
        self.writers, self.readers, self.last_error = [], [], None
        self.reader_state = None  # of a librdkafka consumer, to explain a stall

    def spawn(self, threads, function, *arguments):
        def guarded():
            try:
                function(*arguments)
            except Exception as error:
                say(f"{self.name} failed: {traceback.format_exc()}")
                self.run.failures.append(f"{self.name}: {error!r}")

        threads.append(threading.Thread(target=guarded, daemon=True))
        threads[-1].start()

    def repeat(self, step, pause_s):
        """Spawns a writer that goes on after a lost connection."""

        def loop():
            while not self.stop_writing.wait(pause_s):
                try:
                    step()
                except LOST as error:
                    self.last_error = error

        self.spawn(self.writers, loop)

    def wait(self, what, check):
        try:
            until(f"{self.name}: {what}", lambda: self.run.check_alive() or check())
        except AssertionError:
            say(f"{self.name} is at {self.progress()}; its last error: {self.last_error!r}")
            if self.reader_state:
                say(f"its consumer's state: {self.reader_state}")
            faulthandler.dump_traceback()
            raise

    def wait_beyond(self, before):
        def has_grown():
            return all(count > before[name] for name, count in self.progress().items())

        self.wait(f"progress beyond {before}", has_grown)

    def is_drained(self):
        return True

    def finish(self):
        self.wait("the end of its writers", lambda: not any(t.is_alive() for t in self.writers))
        self.wait("all records at its readers", self.is_drained)
        self.stop_reading.set()
        self.wait("the end of its readers", lambda: not any(t.is_alive() for t in self.readers))

    def check_outage(self, node, led):
        """While only this node is away. `led` has the (topic, partition) that have a leader."""

    def acknowledged(self):
        """The state that a backup which starts now must have."""

    def check_restored(self, cluster, acknowledged):
        """Checks a cluster that was restored from such a backup."""
