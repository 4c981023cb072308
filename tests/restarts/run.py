#!/usr/bin/env python3
"""Layer `restarts`: stock clients run side by side while their cluster restarts; one row for each
client and event.

A row fails on a lost record, a stalled partition, the end of the client's process, or an error that
allowed.toml does not list. An application is replaced only after it has stalled, ended or lost a
record, so that its later rows have results of their own.

usage: run.py [CLIENT..] [EVENT..]
       run.py --list
"""

import contextlib
import fnmatch
import re
import sys
import time
import tomllib
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "lib"), str(HERE.parent / "clients")]

import client_table
import evidence
import nodes
import tiers
import toolchains
from application import PARTITIONS, Application
from client import DEADLINE_S
from events import EVENTS
from results import add_row, add_unavailable
from steady_clients import CLIENTS

LAYER = "restarts"
ALLOWED = tomllib.loads((HERE / "allowed.toml").read_text())["allowed"]
assert all(rule["evidence"] and fnmatch.filter(CLIENTS, rule["client"]) for rule in ALLOWED)


def is_allowed(client, error):
    rules = [rule for rule in ALLOWED if fnmatch.fnmatchcase(client, rule["client"])]
    return any(re.match(rule["error"], error) for rule in rules)


def summary(errors):
    """Errors that differ only in numbers count as one."""
    kinds = {re.sub(r"\d+", "N", text): text for text in errors}
    return "; ".join(kinds.values())


class Run:
    def __init__(self, cluster, commands):
        self.cluster, self.commands = cluster, commands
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
            nodes.create_topic(self.cluster, name, PARTITIONS)
            running[client] = Application(
                client, self.commands[client], self.cluster.bootstrap, name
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
        EVENTS[event](self.cluster, self.progress)
        nodes.wait_in_sync(self.cluster)
        self.progress()
        nodes.elect_preferred_leaders(self.cluster)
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
            add_row(LAYER, test, "FAIL", seconds, why, evidence.tail(application.log_path, 25))
        elif tiers.includes(test):
            add_row(LAYER, test, "PASS", seconds, summary(errors))


def installed(clients):
    commands = {}
    for client in clients:
        try:
            commands[client] = CLIENTS[client].command()
        except toolchains.Missing as why:
            add_unavailable(LAYER, client, why)
    return commands


def main(words):
    if unknown := set(words) - {*CLIENTS, *EVENTS, "--list"}:
        sys.exit(f"no client or event {' '.join(unknown)}; there are: {[*CLIENTS, *EVENTS]}")
    clients = [one for one in CLIENTS if one in words] or CLIENTS
    events = [one for one in EVENTS if one in words] or EVENTS
    rows = [(one, event) for event in events for one in clients if tiers.includes(f"{one}:{event}")]
    if "--list" in words:
        sys.stdout.writelines(f"{client}:{event}\n" for client, event in rows)
        return 0
    commands = installed(dict.fromkeys(client for client, _ in rows))
    if not commands:
        return 0
    with nodes.new_cluster() as cluster, contextlib.closing(Run(cluster, commands)) as run:
        for event in dict.fromkeys(event for _, event in rows):
            run.run_event(event)
    return int(run.has_failed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
