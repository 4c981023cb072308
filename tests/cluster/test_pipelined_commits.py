#!/usr/bin/env python3
"""OffsetCommit requests that follow each other on one connection share their syncs, and take effect
in their order."""

import contextlib
import itertools
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import wire
from client import NONE, error_codes, until
from cluster import Cluster

VERSIONS = {"OffsetCommit": 2, "OffsetFetch": 1, "Heartbeat": 1, "LeaveGroup": 1}
SETTINGS = {"offsets.topic.num.partitions": 4, "group.initial.rebalance.delay.ms": 0}
LOADING, NOT_COORDINATOR, ILLEGAL_GENERATION, UNKNOWN_MEMBER = 14, 16, 22, 25


def commit(offset, generation=-1, member="", group="g"):
    partition = {"partitionIndex": 0, "committedOffset": offset, "committedMetadata": ""}
    sender = {"groupId": group, "generationIdOrMemberEpoch": generation, "memberId": member}
    return "OffsetCommit", sender | {"topics": [{"name": "t", "partitions": [partition]}]}


def fetch(group="g"):
    return "OffsetFetch", {"groupId": group, "topics": [{"name": "t", "partitionIndexes": [0]}]}


def outcomes(client, requests):
    """Sends all requests at once. Returns the offset of each OffsetFetch that succeeds, and the
    error code of every other request."""
    sent = [(name, client.send(name, VERSIONS[name], **fields)) for name, fields in requests]
    results = []
    for name, correlation in sent:
        response = wire.decode_answer(name, VERSIONS[name], client.answer(correlation))
        error = max(error_codes(response), default=NONE)
        is_offset = name == "OffsetFetch" and error == NONE
        results.append(
            response["topics"][0]["partitions"][0]["committedOffset"] if is_offset else error
        )
    return results


@contextlib.contextmanager
def started():
    with Cluster(1, SETTINGS | {"ottla.shards": 2} | metrics.listener()) as cluster:
        cluster.create_topic("t")
        with cluster.connect(1) as client:
            client.wait_commit("g", {("t", 0): 0})
            yield cluster, client


def test_commits_share_their_syncs():
    def syncs():
        return metrics.Scrape(cluster[1]).total("ottla_journal_writes_total")

    with started() as (cluster, client):
        before = syncs()
        cluster[1].process.send_signal(signal.SIGSTOP)  # so that they arrive together
        sent = [client.send("OffsetCommit", 2, **commit(offset)[1]) for offset in range(1, 501)]
        cluster[1].process.send_signal(signal.SIGCONT)
        assert all(client.answer(correlation)[-2:] == b"\0\0" for correlation in sent)
        assert syncs() - before <= 100
        assert client.committed("g", [("t", 0)]) == {("t", 0): (500, NONE)}


def test_each_request_sees_the_earlier_ones_and_no_later_one():
    with started() as (_, client):
        groups = [f"g{number}" for number in range(6)]
        for group in groups:
            client.wait_commit(group, {("t", 0): 0})
        requests, expected = [], []
        for offset in range(100, 400, 10):
            for step in (3, 1, 2):
                requests += [commit(offset + step, group=group) for group in groups]
            requests += [fetch(group) for group in groups]
            expected += [NONE] * 18 + [offset + 2] * 6
        assert outcomes(client, requests) == expected


def test_heartbeats_and_fencing_between_commits():
    with started() as (_, client):
        error, generation, member = client.join("g", session_ms=300000)
        assert (error, client.sync("g", generation, member)) == (NONE, NONE)
        sender = {"groupId": "g", "memberId": member}
        heartbeat = "Heartbeat", sender | {"generationId": generation}
        steps = [
            *[(commit(offset, generation, member), NONE) for offset in (101, 102)],
            (heartbeat, NONE),
            (commit(103, generation, member), NONE),
            (commit(900, generation + 1, member), ILLEGAL_GENERATION),
            (commit(901), UNKNOWN_MEMBER),
            (fetch(), 103),
            (commit(104, generation, member), NONE),
            (("LeaveGroup", sender), NONE),
            (commit(902, generation, member), UNKNOWN_MEMBER),
            (heartbeat, UNKNOWN_MEMBER),
            (fetch(), 104),
        ]
        assert outcomes(client, [request for request, _ in steps]) == [one for _, one in steps]


def test_the_last_acknowledged_commit_wins_while_the_coordinator_loads():
    with started() as (cluster, client):
        assert set(outcomes(client, [commit(offset) for offset in range(2000)])) == {NONE}
        cluster.restart(1)
        offsets, acknowledged = itertools.count(10000), []

        def has_loaded():
            part = list(itertools.islice(offsets, 200))
            errors = outcomes(fresh, [commit(offset) for offset in part])
            assert set(errors) <= {NONE, LOADING, NOT_COORDINATOR}
            acknowledged.extend(itertools.compress(part, [error == NONE for error in errors]))
            return acknowledged

        with cluster.connect(1) as fresh:
            until("the coordinator", has_loaded)
            assert outcomes(fresh, [fetch()]) == acknowledged[-1:]


if __name__ == "__main__":
    cases.main("cluster", globals())
