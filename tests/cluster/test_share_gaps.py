#!/usr/bin/env python3
"""The gaps of a queue, and the replay of the records that it has given up."""

import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import share
import steering
from client import NONE
from http_api import Api
from share import ACCEPT, RELEASE
from test_gaps import delete, findings, gaps, rows
from test_share_order import settle, take, take_all
from test_share_outcomes import LIMIT, known_queue, skip, started
from tiering import ottla

TWICE = {LIMIT: 2, "ottla.share.retry.backoff.ms": 0}


def work(queue, count, failing):
    """Takes so many records to their end. Returns their offsets."""
    ended, seen = [], set()
    with queue.member() as member:
        while len(ended) < count:
            taken = take(member)
            verdicts = [(one, one, RELEASE if failing(one) else ACCEPT) for one in taken]
            assert member.acknowledge(*verdicts) == NONE
            ended += [one for one in taken if one in seen or not failing(one)]
            seen.update(taken)
    return sorted(ended)


def replay(queue, *words, status=0):
    return ottla(queue.cluster, "replay", "--queue", queue.group, *words, status=status)


def test_a_job_that_was_given_up_is_replayed_once_after_a_failover():
    with started(3) as cluster:
        queue = known_queue(cluster, TWICE)
        queue.produce(10)
        work(queue, 10, lambda offset: offset in (1, 4, 5, 8))
        assert "ottla replay --queue" in findings(cluster)[queue.group]["remedy"]
        for node in cluster:
            cluster.kill(node)
        cluster.start_all()
        given_up = [(1, 1, "given_up"), (4, 5, "given_up"), (8, 8, "given_up")]
        assert gaps(cluster, queue.group) == given_up
        delete(cluster, 2)
        counts = {"replayed": 3, "repeated": 0, "merged": 0, "deleted": 1}
        assert replay(queue, "--dry-run") == counts | {"dry_run": True}
        assert gaps(cluster, queue.group) == given_up
        assert Api(cluster[1]).post(f"/groups/{queue.group}/replay") == counts | {"dry_run": False}
        assert replay(queue, "t")["replayed"] == 0
        queue.produce(1)
        assert work(queue, 4, lambda offset: offset == 8) == [4, 5, 8, 10]
        queue.wait_start(11)
        assert gaps(cluster, queue.group) == [given_up[0], given_up[2]]


def test_a_running_worker_gets_the_replayed_job_and_keeps_its_open_one():
    with started() as cluster:
        queue = known_queue(cluster, TWICE)
        queue.produce(2)
        work(queue, 2, lambda offset: offset == 0)
        queue.produce(2)
        with queue.member() as member:
            assert take_all(member, 2) == [2, 3]
            settle(member, [3])
            assert replay(queue)["replayed"] == 1
            assert take_all(member, 2) == [0, 2]
            settle(member, [0, 2])
        queue.wait_start(4)
        assert "does not read that topic" in replay(queue, "other", status=1)
        steering.commit(cluster, "plain", 0)
        assert "no share group" in ottla(cluster, "replay", "--queue", "plain", status=1)


def test_merged_gaps_are_replayed_only_on_request():
    with started() as cluster:
        queue = known_queue(cluster, TWICE)
        queue.produce(2020)
        work(queue, 2020, lambda offset: offset % 2 == 0)
        shown = Api(cluster[1]).get(f"/groups/{queue.group}")
        assert (len(shown["gaps"]), shown["gaps_omitted"]) == (100, 900)
        assert "11 records lie in merged gaps" in replay(queue, status=1)
        assert work(queue, 999, lambda _: False) == list(range(22, 2020, 2))
        assert [one["missed"] for one in rows(cluster, queue.group)] == [11]
        assert replay(queue, "--again")["repeated"] == 10
        assert work(queue, 21, lambda _: False) == list(range(21))
        assert gaps(cluster, queue.group) == []


def test_deletions_skips_and_resets_are_gaps_but_dead_letters_are_not():
    with started() as cluster:
        cluster.create_topic("dlq.t", **{"errors.deadletterqueue.group.enable": "true"})
        queue = known_queue(cluster, TWICE | {"errors.deadletterqueue.topic.name": "dlq.t"})
        queue.produce(5)
        delete(cluster, 3)
        work(queue, 2, lambda offset: offset == 4)
        queue.wait_start(5)
        queue.produce(5)
        skip(queue, 6)
        ottla(cluster, "group", "seek", queue.group, "--to", 9)
        deleted = (0, 2, "delete_records")
        expected = [deleted, (5, 5, "reset"), (6, 6, "skipped"), (7, 8, "reset")]
        assert gaps(cluster, queue.group) == expected
        assert "client ottla" in rows(cluster, queue.group)[0]["by"]
        ottla(cluster, "group", "seek", queue.group, "--to", "first", "--yes")
        assert gaps(cluster, queue.group) == [deleted]
        ottla(cluster, "group", "delete", queue.group, "--yes")
        cluster.restart(1)
        ottla(cluster, "group", "seek", queue.group, "--share", "-t", "t", "--to", "first")
        assert gaps(cluster, queue.group) == []


def test_by_default_a_queue_backs_off_and_reads_committed_records():
    keys = ["ottla.share.retry.backoff.ms", "share.isolation.level"]
    with share.Cluster(1, {"share.coordinator.state.topic.num.partitions": 1}) as cluster:
        found = cluster.configs(share.GROUP_RESOURCE, "any", keys)
        assert [found[key] for key in keys] == ["1000", "read_committed"]
        queue = known_queue(cluster, {LIMIT: 2})
        queue.produce(1)
        with queue.member() as member:
            assert take(member) == [0]
            released = time.monotonic()
            assert member.acknowledge((0, 0, RELEASE)) == NONE
            assert member.take() == [(0, 0, 2)] and time.monotonic() - released > 0.99


if __name__ == "__main__":
    cases.main("cluster", globals())
