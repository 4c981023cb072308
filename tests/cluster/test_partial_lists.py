#!/usr/bin/env python3
"""The API and the commands say when a broker is frozen or a list lacks a coordinator's items."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import TRANSACTION_KEY, wait_for
from commands import run_ottla
from deployment import ADMIN, GUEST, Deployment
from http_api import Api

SPREAD = {
    "offsets.topic.num.partitions": 3,
    "offsets.topic.replication.factor": 1,
    "transaction.state.log.num.partitions": 3,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
}
LISTS = ("/groups", "/transactions", "/topics/t/groups", "/stats", "/delayed")


def run(cluster, *words):
    return run_ottla(*words, "--bootstrap-server", cluster[1].bootstrap, status=None)


def fill(cluster, api):
    cluster.create_on("t", [1])
    for number in range(6):
        api.post(f"/groups/g{number}/reset", to="earliest", topics=["t"])
    with cluster.connect(1) as client:
        client.wait_coordinator("any", TRANSACTION_KEY)


def completeness(api, paths=LISTS):
    """None for a request that fails."""
    return [json.loads(api.send("GET", path).text).get("complete") for path in paths]


def kill_and_wait(cluster, api):
    cluster.kill(3)
    wait_for("fencing", lambda: api.get("/cluster")["brokers"][2]["state"] == "fenced", 60)


@cases.tag("slow")
def test_lists_say_that_a_coordinator_is_offline():
    with Deployment(has_login=True, settings=SPREAD) as cluster:
        admin, guest = Api(cluster[1], ADMIN), Api(cluster[1], GUEST)
        fill(cluster, admin)
        wait_for("whole lists", lambda: all(completeness(admin)), 60)
        assert completeness(guest, LISTS[:2]) == [True, True]
        assert run(cluster, "group", "list").returncode == 0
        kill_and_wait(cluster, admin)
        wait_for("partial lists", lambda: completeness(admin) == [False] * len(LISTS), 60)
        assert admin.get("/groups")["total"] == 4
        assert completeness(guest, LISTS[:2]) == [False, False]
        listed = run(cluster, "group", "list", "--json")
        assert (listed.returncode, len(json.loads(listed.stdout))) == (1, 4), listed
        for done in (listed, run(cluster, "kafka-consumer-groups", "--list")):
            assert "may be incomplete" in done.stderr, done
        cluster.start(3)
        wait_for("whole lists", lambda: all(completeness(admin)), 60)


@cases.tag("slow")
def test_replicated_coordinators_keep_the_lists_whole():
    with Deployment() as cluster:
        api = Api(cluster[1])
        fill(cluster, api)
        kill_and_wait(cluster, api)
        wait_for("whole lists", lambda: all(completeness(api, LISTS[:3])), 60)
        assert api.get("/groups")["total"] == 6


@cases.tag("impatient")
def test_a_frozen_broker_is_not_up():
    with Deployment(settings={"broker.session.timeout.ms": 60000}) as cluster:
        api = Api(cluster[1])
        wait_for("health", lambda: api.get("/cluster")["healthy"])  # leaves open connections
        cluster.pause(3)
        try:
            state = api.get("/cluster")
        finally:
            cluster.resume(3)
        assert not state["healthy"] and state["brokers"][2]["state"] != "up", state


if __name__ == "__main__":
    cases.main("cluster", globals())
