#!/usr/bin/env python3
"""Queues with Java's and librdkafka's workers at their defaults, on 24 partitions of three brokers.

The checks follow the begin and the end of each job in the workers.
"""

import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import share
from client import wait_for
from commands import run_ottla
from share_workers import CLIENTS, SETTINGS, Workers

DEADLINE_S = 300


def check_crashes(client, choose_jobs):
    configs = {"share.session.timeout.ms": 2000, "share.heartbeat.interval.ms": 500}
    with share.started(3, SETTINGS) as cluster, Workers(cluster, configs) as workers:
        jobs = choose_jobs(workers)
        sound = {key for key, value in jobs.items() if value != "crash"}
        workers.produce(jobs.items())
        workers.start(client)

        def is_drained():
            workers.restart_crashed()
            return workers.outcome("accepted") + workers.outcome("given_up") == len(jobs)

        wait_for("the end of all jobs", is_drained, DEADLINE_S, 0.5)
        assert {key for key, _ in workers.ended()} == sound
        assert workers.outcome("accepted") == len(sound)


def many_jobs(_):
    poison = random.Random(OPTIONS.seed).sample(range(120), 2)
    return {f"k{number}": "crash" if number in poison else 0 for number in range(120)}


def one_job_for_each_broker(workers):
    keys = {workers.cluster.leader(*workers.place_of(f"k{n}")): f"k{n}" for n in range(30)}
    return {keys[node]: "crash" if node == 1 else 20 for node in workers.cluster}


@cases.tag("jvm", "slow")
def test_a_job_that_crashes_a_java_worker_takes_no_other_with_it():
    check_crashes("java", many_jobs)


@cases.tag("jvm", "slow")
def test_a_crashing_job_takes_no_job_of_another_broker_with_it():
    check_crashes("java", one_job_for_each_broker)


@cases.tag("slow")
def test_a_job_that_crashes_a_librdkafka_worker_takes_no_other_with_it():
    check_crashes("librdkafka", many_jobs)


def check_order(events):
    """A key has one job at a time, and its jobs may repeat but never go back."""
    running, latest = set(), {}
    for index, (event, _, key, offset) in enumerate(events):
        if event == "end":
            running.remove(key)
            continue
        assert key not in running and offset >= latest.get(key, 0), [
            one for one in events[: index + 1] if one[2] == key
        ][-6:]
        running.add(key)
        latest[key] = offset


@cases.tag("jvm", "slow")
def test_no_jobs_of_a_key_overlap_in_planned_moves():
    chance = random.Random(OPTIONS.seed)
    configs = {"ottla.share.order": "key", "share.record.lock.duration.ms": 15_000}
    with share.started(3, SETTINGS) as cluster, Workers(cluster, configs) as workers:

        def keep_busy():
            before = len(workers.events())

            def all_work():
                if len(workers.jobs) < len(workers.ended()) + 600:
                    durations = chance.choices((2, 20, 700), (70, 29, 1), k=300)
                    workers.produce((f"k{chance.randrange(100)}", ms) for ms in durations)
                clients = [client for _, client, _, _ in workers.events()[before:]]
                return all(clients.count(client) >= 100 for client in CLIENTS)

            wait_for("jobs of every client", all_work, DEADLINE_S, 0.2)

        for client in 2 * CLIENTS:
            workers.start(client)
        for node in cluster:
            keep_busy()
            cluster.restart(node)
            cluster.wait_brokers(3)
        keep_busy()
        run_ottla("cluster", "demote", cluster.wait_leader("jobs-a"), "-b", cluster.bootstrap)
        keep_busy()
        jobs = set(workers.jobs)
        wait_for("the end of all jobs", lambda: workers.ended() == jobs, DEADLINE_S, 0.5)
        events = workers.events()
    check_order(events)
    print(f"{len(jobs)} jobs, {len(events) // 2 - len(jobs)} repeated")


OPTIONS = None

if __name__ == "__main__":
    cases.main("clients", globals())
