"""One run of bench/share on two topics of 12 partitions, with stock workers at their defaults.

usage: share_cluster.py BROKERS ORDER KEYS JOBS. It prints the figures as JSON. It is a process of
its own because tests/lib, which it uses, has modules with the names of this folder's.
"""

import json
import os
import sys
import time

from brokers import usage

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "lib"))

import share
from client import wait_for
from cluster import Cluster
from share_workers import CLIENTS, SETTINGS, Workers


def mark(cluster: Cluster, workers: Workers, count: int) -> tuple[int, float, float]:
    """Waits for so many jobs. Returns their number, the time, and the brokers' CPU time."""
    wait_for(f"{count} jobs", lambda: len(workers.ended()) >= count, 600, 0.1)
    cpu_s = sum(usage(cluster[node].process.pid)[0] for node in cluster)
    return len(workers.ended()), time.monotonic(), cpu_s


def measure(cluster: Cluster, client: str) -> dict[str, float]:
    order, keys, jobs = sys.argv[2], int(sys.argv[3]), int(sys.argv[4])
    with Workers(cluster, {"ottla.share.order": order}, client) as workers:
        workers.start(client)
        workers.produce((f"warm-{number}", 0) for number in range(200))
        begin = mark(cluster, workers, 200)
        workers.produce((f"k{number % keys}", 0) for number in range(jobs))
        end = mark(cluster, workers, 200 + jobs)
    count, seconds, cpu_s = (after - before for before, after in zip(begin, end, strict=True))
    return {f"{client}_jobs_per_s": count / seconds, f"{client}_jobs_per_cpu_s": count / cpu_s}


def main() -> None:
    with share.started(int(sys.argv[1]), SETTINGS) as cluster:
        figures = [measure(cluster, client) for client in CLIENTS]
    print(json.dumps({name: value for one in figures for name, value in one.items()}))


if __name__ == "__main__":
    main()
