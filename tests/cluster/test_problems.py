#!/usr/bin/env python3
"""A lasting failure that the log knows is a finding, for those who may see it, until it ends."""

import contextlib
import json
import os
import socket
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
import tiering
from client import NONE, batch, wait_for
from log_check import note_fault
from steering import started, text, until

TAGS = {"*": "ci", "a_broker_that*": "slow"}
TOPIC = 2
OF_THE_SET_UP = "disk", "sync", "certificate"  # this machine's disk, and the tests' authority


def findings(client):
    found = client.call("DescribeLoad", 0, includeFindings=True)["findings"]
    return {one["check"]: one for one in found if one["check"] not in OF_THE_SET_UP}


def wait_finding(client, check, act=lambda: None):
    def found():
        act()
        return findings(client).get(check)

    return wait_for(f"the finding {check}", found, 60, 0.3)


def wait_none(client):
    wait_for("the end of all findings", lambda: not findings(client), 60, 0.3)


def test_a_corrupt_sole_replica_is_named_until_its_topic_is_deleted():
    note_fault()
    settings = acls.AUTHORIZER | {"ottla.http.listener.name": "PLAINTEXT"}  # for the scrape
    with acls.users() as users, started(1, settings, users) as (cluster, client):
        cluster.create_topic("secret")
        for i in range(20):
            assert client.produce("secret", 0, batch([b"record-%02d" % i + bytes(5000)]))[0] == NONE
        cluster.stop(1)
        (path,) = Path(cluster[1].data_dir).glob("secret-0/*.log")
        path.write_bytes(path.read_bytes().replace(b"record-05", b"Record-05"))
        cluster.start(1)
        with cluster.connect(1) as admin, users.connect(cluster[1], "alice") as alice:
            assert admin.fetch_partition("secret", 0, 5)["errorCode"] != NONE
            finding = wait_finding(admin, "corrupt")
            assert finding["isError"] and "secret-0" in finding["cause"]
            assert metrics.Scrape(cluster[1]).select(
                "ottla_finding_start_timestamp_seconds", kind="corrupt.replica")
            acls.grant(admin, acls.acl("alice", acls.DESCRIBE, acls.CLUSTER))
            assert not findings(alice)
            acls.grant(admin, acls.acl("alice", acls.DESCRIBE, acls.TOPIC, "secret"))
            until("the right", lambda: "corrupt" in findings(alice))
            admin.delete_topics(["secret"])
            wait_none(admin)


def test_a_host_at_its_limit_of_connections_is_named_and_the_broker_stays_ready():
    note_fault()
    settings = {"max.connections.per.ip.overrides": "127.0.0.2:1"}
    with started(1, settings) as (cluster, client), contextlib.ExitStack() as held:

        def connect():
            address = "127.0.0.1", cluster[1].port
            held.enter_context(socket.create_connection(address, 10, ("127.0.0.2", 0)))

        finding = wait_finding(client, "connections", connect)
        assert "127.0.0.2" in finding["cause"] and "per.ip.overrides" in finding["cause"]
        assert cluster[1].log().count("Rejecting new connections") == 1
        assert metrics.Scrape(cluster[1]).total("ottla_ready") == 1
        text(cluster, "cluster", "status")


def test_a_tiered_topic_without_uploads_is_named():
    note_fault()
    settings = {"log.retention.check.interval.ms": 200, "log.initial.task.delay.ms": 0}
    with tiering.tiered(1, settings) as (cluster, _):
        tiering.Log.create(cluster, "events").fill(50).wait_remote(40)  # so it has a tier log too
        cluster.stop(1)
        cluster[1].overrides["remote.log.storage.system.enable"] = "false"
        cluster.start(1)
        with cluster.connect(1) as client:
            assert wait_finding(client, "store")["subject"] == "events"
            client.delete_topics(["events"])
            wait_none(client)


def test_a_queue_without_its_dead_letter_topic_is_named_until_that_is_repaired():
    note_fault()
    with started(1, {"share.coordinator.state.topic.num.partitions": 1}) as (cluster, client):
        cluster.create_topic("jobs")
        cluster.create_topic("dlq.jobs")
        cluster.alter_configs(32, "workers", {"share.auto.offset.reset": "earliest",
                                              "errors.deadletterqueue.topic.name": "dlq.jobs"})
        client.produce("jobs", 0, batch([b"job"]))
        tiering.run_ottla("kafka-console-share-consumer", "--bootstrap-server", cluster.bootstrap,
                          *"--topic jobs --group workers --reject --max-messages 1".split())
        finding = wait_finding(client, "queue")
        assert finding["subject"] == "workers" and "group.enable" in finding["cause"]
        cluster.alter_configs(TOPIC, "dlq.jobs", {"errors.deadletterqueue.group.enable": "true"})
        wait_none(client)


def test_a_broker_that_is_down_is_one_finding():
    with started(3) as (cluster, client):
        cluster.create_on("t", [3, 1, 2], [1, 2, 3])
        cluster.kill(3)
        wait_finding(client, "link")

        def live():
            report = json.loads(text(cluster, "doctor", "--json", status=1))
            return [(one["check"], one["subject"], one["brokers"]) for one in report
                    if one["subject"] and one["check"] not in OF_THE_SET_UP]

        until("both brokers", lambda: live() == [("link", "node 3", [1, 2])])
        cluster.start(3)
        wait_none(client)


if __name__ == "__main__":
    cases.main("cluster", globals())
