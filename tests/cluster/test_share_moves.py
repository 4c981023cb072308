#!/usr/bin/env python3
"""An ordered share group on three brokers: planned leader moves, and waits at idle brokers."""

import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import share
from client import NONE, until
from share import NOT_LEADER, Queue, partitions_of, ranges_of
from test_share import LONG_WAIT_MS, SETTINGS
from test_share_order import BY_KEY, drain, send, settle, take, waits


def wait_for_handover(queue, member):
    """It offers no more records then, so one with a new key stays where it is."""

    def has_begun():
        send(queue, "-")
        taken = share.offsets_of(ranges_of(member.fetch(maxWaitMs=200)))
        if taken:
            settle(member, taken)
        return not taken

    until("the handover", has_begun)


def test_a_planned_move_waits_for_acknowledgements():
    with share.started(3, SETTINGS) as cluster, ThreadPoolExecutor() as pool:
        queue = Queue.create(cluster, "t", configs=BY_KEY)
        send(queue, "aa")
        with queue.member() as member:
            assert take(member) == [0]
            move = pool.submit(cluster.give_lead, "t", 0, cluster.wait_leader("t") % 3 + 1)
            wait_for_handover(queue, member)
            settle(member, [0])
            move.result()
        with queue.member() as member:
            assert take(member)[0] == 1


def check_that_the_lock_outlasts(move):
    with share.started(3, SETTINGS) as cluster:
        state = cluster.wait_leader(share.STATE)
        old, new = state % 3 + 1, (state + 1) % 3 + 1
        cluster.create_on("t", [old, new, state])
        cluster.give_lead("t", 0, old)
        queue = Queue(cluster, "t")
        share.configure(cluster, queue.group, BY_KEY)
        queue.initialize(0)
        send(queue, "abab")
        with queue.member() as slow:
            assert take(slow) == [0, 1]
            settle(slow, [1])
            move(cluster, old, [new, state])
            cluster.wait_leader("t", other_than=old)
        with queue.member() as member:
            assert drain(member, 1) == [[3]] and ranges_of(member.fetch()) == []
            assert [one["offset"] for one in waits(member.client, queue)["waits"]] == [0]


def test_a_lock_outlasts_a_leadership_transfer():
    check_that_the_lock_outlasts(lambda cluster, _, others: cluster.give_lead("t", 0, others[0]))


def test_a_lock_outlasts_a_reassignment():
    check_that_the_lock_outlasts(lambda cluster, _, others: cluster.reassign("t", others))


def test_a_lock_outlasts_a_controlled_shutdown():
    check_that_the_lock_outlasts(lambda cluster, old, _: cluster.stop(old))


def test_a_stored_lock_ends_after_its_duration():
    with share.started(3, SETTINGS) as cluster:
        queue = Queue.create(cluster, "t", configs=BY_KEY)
        send(queue, "aa")
        with queue.member() as slow:
            assert take(slow) == [0]
            share.configure(cluster, queue.group, {"share.record.lock.duration.ms": 1000})
            cluster.give_lead("t", 0, cluster.wait_leader("t") % 3 + 1)
            assert slow.acknowledge((0, 0, share.ACCEPT)) == NOT_LEADER
        with queue.member() as member:
            began = time.monotonic()
            assert member.take() == [(0, 0, 1)] and time.monotonic() - began > 0.9


def test_a_freed_key_ends_only_its_members_wait_at_another_broker():
    with share.started(3, SETTINGS) as cluster:
        cluster.create_on("t", [1], [2])
        queue = Queue(cluster, "t")
        share.configure(cluster, queue.group, BY_KEY)
        for partition in 0, 1:
            queue.initialize(0, partition=partition)
        send(queue, "aa")
        with queue.member() as here, queue.member([1]) as there, queue.member([1]) as other:
            there.id = here.id
            assert take(here) == [0]
            for member in there, other:
                assert member.fetch()["errorCode"] == NONE
                member.send_fetch(maxWaitMs=LONG_WAIT_MS)
            settle(here, [0])
            assert partitions_of(there.receive()) == []
            queue.produce(1, 1)
            assert ranges_of(other.receive()) == [(0, 0, 1)]


if __name__ == "__main__":
    cases.main("cluster", globals())
