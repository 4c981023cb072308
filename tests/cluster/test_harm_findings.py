#!/usr/bin/env python3
"""Findings about applications that get no fatal error, and still write or read nothing."""

import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import registry
import steering
from client import NONE, batch, until, wait_log
from cluster import Cluster
from commands import run_ottla
from http_api import Api
from test_client_findings import Reader, expect_only
from test_findings import Member, expect_none, live, repeated, started

TAGS = {"*": "slow"}


class StreamsMember(Member):
    def join(self):
        timeouts = {"sessionTimeoutMs": 60_000, "rebalanceTimeoutMs": 60_000}
        protocols = {"protocolType": "consumer", "protocols": [{"name": "stream", "metadata": b""}]}
        joined = self.client.call("JoinGroup", 2, groupId=self.group, **timeouts, **protocols)
        self.generation, self.id = joined["generationId"], joined["memberId"]
        assert self.client.sync(self.group, self.generation, self.id) == NONE


def doctor(cluster):
    return json.loads(run_ottla("doctor", "--json", "-b", cluster[1].bootstrap, status=None).stdout)


def test_groups_that_fall_behind_never_commit_or_have_died_are_named():
    with started() as cluster, cluster.connect(2) as writer:
        slow, fast = Reader(cluster, "slow"), Reader(cluster, "fast")
        streams, job = StreamsMember(cluster, "streams"), Member(cluster, "job")
        streams.commit(0)
        job.commit(0)
        cluster.create_on("bad", [2, 1, 3])
        writer.produce("bad", 0, batch([b"x"]))

        def act():
            writer.produce("orders", 0, batch([b"x"] * 50))
            fast.read_on()
            fast.commit(fast.position)
            slow.position += 1
            slow.commit(slow.position)

        def crash():
            command = ["timeout", "2", "kcat", "-b", cluster.bootstrap]
            command += ["-X", "enable.auto.offset.store=false", "-X", "auto.offset.reset=smallest"]
            command += ["-G", "crashing", "bad"]
            subprocess.run(command, capture_output=True, check=False)

        with repeated(act, 0.3), repeated(crash), steering.coordinator(cluster) as coordinator:
            until(
                "a running application",
                lambda: any(f["subject"] == "streams" for f in live(cluster)),
            )
            streams.leave()
            job.leave()
            expected = {
                ("group", "slow"): "falls ever further behind: its lag in orders-0",
                ("group", "crashing"): "at offset 0 of bad-0, and have never committed",
                ("group", "streams"): "application streams has no members, though records wait",
            }
            until("the job's end", lambda: all(f["subject"] != "job" for f in live(cluster)))
            expect_only(coordinator, expected)


def test_a_producer_below_the_min_isr_is_named_until_it_writes():
    with started() as cluster, cluster.connect(2) as shop:
        cluster.alter_configs(2, "orders", {"min.insync.replicas": "3"})
        shop.client_id = "shop"
        cluster.stop(3)

        def blocked():
            return [one for one in live(cluster) if one["subject"] == "shop (ANONYMOUS)"]

        with repeated(lambda: shop.produce("orders", 0, batch([b"x"])), 0.3):
            (finding,) = until("the finding", blocked)
            assert "min.insync.replicas" in finding["problem"] and finding["topic"] == "orders"
            assert "Start the missing brokers" in finding["remedy"]
            (error,) = (one for one in doctor(cluster) if "reject acks=all" in one["problem"])
            assert error["severity"] == "error" and "orders" in error["problem"]
            cluster.start(3)
            expect_none(cluster)


def test_a_schema_that_keeps_being_rejected_is_named():
    with registry.one_node() as (broker, schemas):
        schemas.register("orders-value", registry.record(total="int"))

        def named():
            return [
                one for one in Api(broker).get("/findings")["items"] if one["check"] == "client"
            ]

        with repeated(
            lambda: schemas.rejects("orders-value", registry.record(total="string")), 0.5
        ):
            wait_log(broker, "subject orders-value is incompatible")
            (finding,) = until("the finding", named)
        assert finding["subject"] == "orders-value" and "compatibility level" in finding["remedy"]


def test_the_doctor_names_brokers_that_differ_in_their_retention():
    with Cluster(3, each={2: {"log.retention.hours": 1}}) as cluster:
        (found,) = (one["problem"] for one in doctor(cluster) if one["check"] == "settings")
        assert "log.retention.hours: 168 on broker 1, 1 on broker 2, 168 on broker 3" in found


if __name__ == "__main__":
    cases.main("cluster", globals())
