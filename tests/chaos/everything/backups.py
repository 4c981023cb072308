"""Backups and topic restores during the faults, and restores of the cluster after them."""

import contextlib
import itertools
import random

from client import NONE, UNKNOWN_TOPIC
from disk_files import flip

from .nodes import CommandFailed, SecuredCluster
from .services import Mqtt
from .workload import Violation, Workload, say, until

KEPT = 2


class Backups(Workload):
    """A backup has everything that any workload had acknowledged before it started."""

    SETTINGS = {"ottla.backup.interval.ms": 15000, "ottla.backup.retention.ms": 40000}
    created = restored = 0

    def start(self):
        self.kept = []  # (name, {workload: its acknowledged state})
        self.copy, self.numbers = None, itertools.count()
        self.repeat(self.step, 2)

    def step(self):
        self.delete_copy()
        states = {one: one.acknowledged() for one in self.run.workloads.values()}
        name = self.cluster.command("backup", "create", "--json")["name"]
        self.kept.append((name, states))
        self.created += 1
        if len(self.kept) > KEPT:
            old, _ = self.kept.pop(0 if random.random() < 0.3 else 1)
            self.cluster.command("backup", "delete", old, "--yes")
        records = self.run.workloads["records"]
        self.copy = f"{self.topic}{next(self.numbers)}"
        self.cluster.command("restore", records.topic, "--as", self.copy, "--backup", name)
        records.check_restored(self.cluster, states[records], self.copy)
        self.restored += 1

    def delete_copy(self):
        if self.copy is not None:
            with self.cluster.connect() as client:
                error = client.delete_topics([self.copy], 5000)[self.copy]
            if error not in (NONE, UNKNOWN_TOPIC):
                raise ConnectionError(f"DeleteTopics: error {error}")
            self.copy = None

    def progress(self):
        return {"backups": self.created, "topic restores": self.restored}

    def verify(self, name):
        try:
            self.cluster.command("backup", "verify", name)
        except CommandFailed as error:
            raise Violation(error) from error

    def restore(self, name, states):
        say(f"restoring the cluster from {name}")
        settings = {"ottla.restore.url": self.cluster.store.url, "ottla.restore.backup": name}
        with SecuredCluster(1, self.cluster.authority, "restored", settings | Mqtt.SETTINGS) as new:
            until("the restore", lambda: not new.command("backup", "status", "--json")["restores"])
            for workload, state in states.items():
                workload.check_restored(new, state)

    def check(self):
        for name, states in self.kept:
            self.verify(name)
            self.restore(name, states)

    def sabotage(self):
        for path in self.cluster.store.files(self.run.workloads["records"].topic):
            with contextlib.suppress(FileNotFoundError):  # a scheduled backup has expired
                flip(path, path.stat().st_size // 2)
