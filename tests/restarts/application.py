"""A running application of tests/clients/steady_clients.py: feeds it and checks its reports.

Its log file has the client's own log, the errors that reached the application, and the steps of the
events, in the order of their arrival.
"""

import contextlib
import os
import subprocess
import threading
import time
from collections import Counter

import jobs
import nodes
from leash import on_leash

SEND_INTERVAL_S = 0.1


def some(values):
    return f"{len(values)} records, such as {sorted(values)[:5]}"


class Application:
    """The records are the numbers from 0, and go to the partitions in turn."""

    def __init__(self, layer, partitions, client, command, servers, name):
        self.client, self.name, self.partitions = client, name, partitions
        self.version = None
        self.sent = 0
        self.acked, self.failed = set(), set()
        self.received = {}  # value: offset
        self.committed = [0] * self.partitions  # offsets that the group is known to have reached
        self.errors = Counter()  # since take_errors()
        self.fault = ""  # why it has failed
        self.lock = threading.Lock()
        self.log_path = jobs.log_path(layer, name)
        self.log = open(self.log_path, "ab", buffering=0)
        self.process = subprocess.Popen(
            [*command, servers, name],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self.log,
            preexec_fn=on_leash(),
        )
        self.threads = [threading.Thread(target=one, daemon=True) for one in (self.feed, self.read)]
        for thread in self.threads:
            thread.start()

    def close(self):
        self.process.kill()
        self.process.wait()
        for thread in self.threads:
            thread.join()
        for file in (self.process.stdin, self.process.stdout, self.log):
            file.close()

    def note(self, text):
        self.log.write(f"== {time.strftime('%T')} {text}\n".encode())

    def feed(self):
        with contextlib.suppress(BrokenPipeError):
            while True:
                line = f"{self.sent % self.partitions} {self.sent}\n"
                self.sent += 1
                os.write(self.process.stdin.fileno(), line.encode())
                time.sleep(SEND_INTERVAL_S)

    def read(self):
        for line in self.process.stdout:
            with self.lock:
                self.on_report(line.decode(errors="replace").strip())

    def on_report(self, line):
        match line.split(" ", 2):
            case ["version", release]:
                self.version = release
            case ["acked", value]:
                self.acked.add(int(value))
            case ["failed", value, text]:
                self.failed.add(int(value))
                self.on_error("send " + text)
            case ["received", value, offset]:
                self.on_record(int(value), int(offset))
            case _:
                self.on_error(line.removeprefix("error "))

    def on_record(self, value, offset):
        if offset < self.committed[value % self.partitions]:
            self.on_error("check the consumer went back below its committed offset")
        if self.received.setdefault(value, offset) != offset:
            self.on_error("check a record is stored twice")

    def on_error(self, text):
        self.errors[text] += 1
        if self.errors[text] <= 3:
            self.note("error " + text)

    def take_errors(self):
        with self.lock:
            errors, self.errors = self.errors, Counter()
        return errors

    def lag(self, cluster, mark):
        """The reason to wait longer, or "". Each record before `mark` must have a result and, if it
        was acknowledged, be received. Each partition needs a later, committed record."""
        with self.lock:
            acked, failed, received = set(self.acked), set(self.failed), dict(self.received)
        targets = []
        for partition in range(self.partitions):
            new = [
                value for value in acked if value >= mark and value % self.partitions == partition
            ]
            offsets = [received[value] for value in new if value in received]
            if not offsets:
                return f"the {'consumer' if new else 'producer'} stalls on partition {partition}"
            targets.append(min(offsets) + 1)
        if pending := set(range(mark)) - acked - failed:
            return "the producer has no result for " + some(pending)
        if skipped := {value for value in acked if value < mark} - received.keys():
            return "the consumer has not received " + some(skipped)
        committed = nodes.committed_offsets(cluster, self.name, self.partitions)
        if any(offset < target for offset, target in zip(committed, targets, strict=True)):
            return f"the commits stall at {committed}, before {targets}"
        self.committed = targets
        return ""

    def loss(self, cluster):
        """Reads the partitions again, because a record may vanish after it was received."""
        with self.lock:
            expected = self.acked | self.received.keys()
        for partition in range(self.partitions):
            expected -= set(map(int, nodes.stored_values(cluster, self.name, partition)))
        return "the log has lost " + some(expected) if expected else ""
