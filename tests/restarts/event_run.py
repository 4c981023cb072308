"""Runs stock clients side by side through the events of a layer; one row for each client and event.

A row fails on a lost record, a stalled partition, the end of the client's process, or an error that
allowed.toml does not list. An application is replaced only after it has stalled, ended or lost a
record, so that its later rows have results of their own.
"""

import contextlib
import fnmatch
import re
import sys
import time
import tomllib
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import client_table
import evidence
import tiers
import toolchains
from application import Application
from client import DEADLINE_S
from results import add_row, add_unavailable
from steady_clients import CLIENTS

ALLOWED = tomllib.loads(Path(__file__).with_name("allowed.toml").read_text())["allowed"]
assert all(rule["evidence"] and fnmatch.filter(CLIENTS, rule["client"]) for rule in ALLOWED)


class Layer(NamedTuple):
    name: str
    clients: list  # keys of CLIENTS
    events: dict  # name: function(cluster, progress)
    partitions: int  # of each application
    new_cluster: Callable
    create_topic: Callable  # (cluster, name, partitions)
    wait_in_sync: Callable  # (cluster), and so is the next
    elect_preferred_leaders: Callable


def is_allowed(client, error):
    rules = [rule for rule in ALLOWED if fnmatch.fnmatchcase(client, rule["client"])]
    return any(re.match(rule["error"], error) for rule in rules)


def summary(errors):
    """Errors that differ only in numbers count as one."""
    kinds = {re.sub(r"\d+", "N", text): text for text in errors}
    return "; ".join(kinds.values())


class Run:
    def __init__(self, layer, cluster, commands):
        self.layer, self.cluster, self.commands = layer, cluster, commands
        self.applications = {}
        self.has_failed = False

    def close(self):
        for application in self.applications.values():
            application.close()

    def start_applications(self, event):
        """Starts those that do not run, and replaces those that have failed."""
        running = self.applications
        new = [one for one in self.commands if one not in running or running[one].fault]
        for client in new:
            name = f"{client}-from-{event}".replace("_", "-")
            if client in running:
                running.pop(client).close()
            self.layer.create_topic(self.cluster, name, self.layer.partitions)
            running[client] = Application(
                self.layer.name,
                self.layer.partitions,
                client,
                self.commands[client],
                self.cluster.bootstrap,
                name,
            )
        if new:
            self.progress()
        for client in new:
            found, pinned = running[client].version, client_table.release_of(CLIENTS[client])
            if found != pinned:
                running[client].fault = running[client].fault or f"it is {found}, not {pinned}"

    def progress(self):
        marks = {one: one.sent for one in self.applications.values() if not one.fault}
        deadline = time.monotonic() + DEADLINE_S
        while marks:
            time.sleep(0.2)
            is_late = time.monotonic() > deadline
            for application, mark in list(marks.items()):
                status = application.process.poll()
                lag = application.lag(self.cluster, mark)
                if status is not None:
                    application.fault = f"the process ended with status {status}"
                elif is_late:
                    application.fault = lag
                if application.fault or not lag:
                    application.note(application.fault or "progress")
                    del marks[application]

    def run_event(self, event):
        started = time.monotonic()
        self.start_applications(event)
        for application in self.applications.values():
            application.note(event)
        self.layer.events[event](self.cluster, self.progress)
        self.layer.wait_in_sync(self.cluster)
        self.progress()
        self.layer.elect_preferred_leaders(self.cluster)
        self.progress()
        for application in self.applications.values():
            application.fault = application.loss(self.cluster) or application.fault
            self.add_row(application, event, time.monotonic() - started)

    def add_row(self, application, event, seconds):
        """A row that passes has the allowed errors as its note."""
        errors, test = application.take_errors(), f"{application.client}:{event}"
        unlisted = [one for one in errors if not is_allowed(application.client, one)]
        why = "; ".join(filter(None, [application.fault, summary(unlisted)]))
        if why:
            self.has_failed = True
            tail = evidence.tail(application.log_path, 25)
            add_row(self.layer.name, test, "FAIL", seconds, why, tail)
        elif tiers.includes(test):
            add_row(self.layer.name, test, "PASS", seconds, summary(errors))


def installed(layer, clients):
    commands = {}
    for client in clients:
        try:
            commands[client] = CLIENTS[client].command()
        except toolchains.Missing as why:
            add_unavailable(layer.name, client, why)
    return commands


def main(layer, words):
    names = [*layer.clients, *layer.events]
    if unknown := set(words) - {*names, "--list"}:
        sys.exit(f"no client or event {' '.join(unknown)}; there are: {names}")
    clients = [one for one in layer.clients if one in words] or layer.clients
    events = [one for one in layer.events if one in words] or layer.events
    rows = [(one, event) for event in events for one in clients if tiers.includes(f"{one}:{event}")]
    if "--list" in words:
        sys.stdout.writelines(f"{client}:{event}\n" for client, event in rows)
        return 0
    commands = installed(layer, dict.fromkeys(client for client, _ in rows))
    if not commands:
        return 0
    with layer.new_cluster() as cluster, contextlib.closing(Run(layer, cluster, commands)) as run:
        for event in dict.fromkeys(event for _, event in rows):
            run.run_event(event)
    return int(run.has_failed)
