#!/usr/bin/env python3
"""All nodes stop at once while admin requests are in flight (admin_load.py).

Afterwards every node starts, every acknowledged change holds, and no replica list names a node
twice. test_chaos.py has the same faults under client load and among other faults; here they repeat
quickly, and reassignments also change the set of replicas.
"""

import os
import random
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from admin_load import AdminLoad
from cluster import Cluster
from membership import until

OPTIONS = None


def wait(cluster, what, check):
    for delay_s in until(what, check):
        for broker in cluster.nodes.values():
            if not broker.alive():
                broker.fail(f"ended by itself with status {broker.process.returncode}")
        time.sleep(delay_s)


def play(stop_signal, rounds):
    rng, acknowledged = random.Random(OPTIONS.seed), 0
    with Cluster(3, overrides={"ottla.shards": 2}) as cluster:
        for _ in range(rounds):
            load = AdminLoad(cluster, cluster, rng, replication_factors=(2, 3, 3), sole_admin=True)
            load.start()
            time.sleep(rng.uniform(0, 0.05))
            load.stop_nodes(cluster, stop_signal)
            cluster.start_all(wait=False)
            wait(cluster, "every acknowledged change", load.verify)
            wait(cluster, "the deletion of the topics", load.delete_topics)
            cluster.wait_brokers(3)
            acknowledged += load.acknowledged().total()
    return f"{rounds} stops, {acknowledged} acknowledged changes"


@cases.tag("slow")
def test_sigterm_during_admin_requests():
    return play(signal.SIGTERM, OPTIONS.rounds)


def test_sigkill_during_admin_requests():
    return play(signal.SIGKILL, (OPTIONS.rounds + 1) // 2)


if __name__ == "__main__":
    default_rounds = 40 if os.environ.get("OTTLA_TIER") == "full" else 6
    cases.main("chaos", globals(), [("--rounds", int, default_rounds, "stops by SIGTERM")])
