#!/usr/bin/env python3
"""The manual's commands for mirrors, run as they are written but on free ports."""

import os
import re
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from acls import AUTHORIZER
from client import Client, batch, wait_for
from cluster import new_cluster_id
from kafka_peer import KafkaBroker
from kcat import kcat
from mirroring import SMALL, Mirror, commit, committed, wait_equal
from ottla import BINARY, TOP, Broker
from secured import PASSWORD, secured

MIGRATE, STANDBY, REFERENCE = "guide/migrate.md", "guide/standby.md", "reference/mirror.md"


def steps(page, heading, home, **addresses):
    """A function for each block of the section. Every address in it must be given."""
    section = Path(TOP, "docs", page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    env = {**os.environ, "BINARY": BINARY, "KEY": "alice", "SECRET": PASSWORD}

    def step(block):
        script = re.sub(r"(\w+):909\d", lambda found: addresses[found[1]], textwrap.dedent(block))
        words = ["bash", "-eo", "pipefail", "-c", 'ottla() { "$BINARY" "$@"; }\n' + script]
        return lambda: subprocess.check_output(words, cwd=home, env=env, text=True, timeout=120)

    return [step(block) for block in re.findall(r"```sh\n(.*?) *```", section, re.S)]


def produce(broker, *values, partition=0):
    words = ("-P", "-t", "orders", "-p", str(partition), "-k", "key", "-H", "h=1")
    kcat(broker.bootstrap, *words, lines=list(values))


def records(broker):
    return sorted(
        kcat(broker.bootstrap, "-C", "-t", "orders", "-e", "-q", "-f", r"%p %o %T %k %h %s\n")
    )


def consume(broker):
    return kcat(broker.bootstrap, "-G", "billing", "-e", "-q", "orders")


def move_in_and_back(kind):
    with kind(overrides=SMALL) as kafka, Broker(SMALL) as ottla, Client(kafka.port) as client:
        addresses = {"kafka": kafka.bootstrap, "ottla": ottla.bootstrap}
        start, switch, finish = steps(MIGRATE, "Mirror a cluster", ottla.own_dir, **addresses)
        (back,) = steps(
            REFERENCE, "Copy new records back to the source", ottla.own_dir, **addresses
        )
        client.create_topic("orders", 3)
        produce(kafka, "a", "b")
        assert re.search(r"^orders +running +3 ", start(), re.M)
        produce(kafka, "c")
        commit(client, "billing", "orders", 2)
        assert "billing" in switch()
        produce(ottla, "d")
        assert consume(ottla) == ["c", "d"]
        assert "Deleted mirror old" in finish()
        produce(ottla, "e", partition=1)
        back()
        assert records(kafka) == records(ottla) and len(records(kafka)) == 5


def test_moving_in_and_back():
    move_in_and_back(Broker)


@cases.tag("slow")
def test_moving_in_from_kafka_and_back():
    move_in_and_back(KafkaBroker)


@cases.tag("ci")
def test_switching_running_clients():
    shared = SMALL | {"cluster.id": new_cluster_id()}
    with Broker(shared) as kafka, Broker(shared) as ottla:
        addresses = {"kafka": kafka.bootstrap, "ottla": ottla.bootstrap}
        start, switch = steps(REFERENCE, "Switch running clients", ottla.own_dir, **addresses)
        produce(kafka, "a")
        assert "can be promoted without a loss" in start()
        assert "Its topics are writable" in switch()
        assert records(ottla) == records(kafka) and Mirror(ottla, "old").status()["keep_identity"]


def test_a_managed_service():
    cloud = secured()
    enforcing = AUTHORIZER | {"super.users": "User:ANONYMOUS"}
    with Broker(enforcing) as ottla, Client(cloud.broker.port) as client:
        home = Path(ottla.own_dir, "operator")
        home.mkdir()
        shutil.copy(cloud.authority.certificate, home / "ca.pem")
        client.create_topic("open")
        addresses = {"cloud": cloud.server("TLSLOGIN"), "ottla": ottla.bootstrap}
        for step in steps(REFERENCE, "A source with TLS or a login", home, **addresses):
            step()
            client.produce("open", 0, batch([b"value"]))
            end = wait_equal(cloud.broker, ottla, "open")[1]
        assert end == 2


def test_failover_and_failback():
    headings = ("Replicate to another datacenter", "Failover", "Failback", "Planned switchover")
    with Broker(SMALL) as east, Broker(SMALL) as west:
        addresses = {"east": east.bootstrap, "west": west.bootstrap}
        (protect,), (fail_over,), (reverse,), (swap,) = (
            steps(STANDBY, heading, west.own_dir, **addresses) for heading in headings
        )
        produce(east, "a", "b")
        commit(Client(east.port), "billing", "orders", 1)
        protect()
        with Client(west.port) as client:
            wait_for("the group", lambda: committed(client, "billing", "orders") == 1)
        Mirror(west, "east").wait_end("orders", 0, 2)
        west.stop()
        produce(east, "lost", "lost", "lost", "lost")
        commit(Client(east.port), "billing", "orders", 6)
        east.kill9()
        west.start()
        fail_over()
        produce(west, "c")
        assert consume(west) == ["b", "c"]
        east.start()
        reverse()
        produce(west, "d")
        swap()
        produce(east, "e")
        assert consume(east) == ["d", "e"]
        assert wait_equal(east, west, "orders")[1] == 5


if __name__ == "__main__":
    cases.main("cluster", globals())
