#!/usr/bin/env python3
"""A release has died with a full journal, and this build starts from it.

Release 0.7.0 hangs in most starts of its own from there, after copies have filled its spare file.
"""

import functools
import os
import signal
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "disk")]

import cases
import journal_dump
import metrics
import releases
from client import until
from clusters import HELD, use
from full_journal import SMALL, Load, end, fill, new_cluster, start, wait_size

SIZE = SMALL["journal.size.bytes"]
SETTINGS = SMALL | {"checkpoint.interval.ms": 1000}
MAX_STARTS = 10
FILES = 4


def has_no_room(broker):
    """Whether the newest frame is near the end of its file, and says that all files are needed."""
    last = journal_dump.frames(f"{broker.data_dir}/journal")[-1]
    room = os.path.getsize(last.path) - last.position - last.length
    return last.generation - last.oldest + 1 == FILES and room < 16 * journal_dump.PAGE


def is_hung(broker):
    return "is full and has taken no write" in broker.log().rpartition("Starting Ottla")[2]


def has_started(broker):
    used = metrics.Scrape(broker).values("ottla_journal_used_bytes")
    return bool(used) and 0 < used[0] <= SIZE / 2


def outcome(brokers):
    """How a start of the release has ended; None if it has not. A hung node can block the rest."""
    if any(map(is_hung, brokers)):
        return "hung"
    return "started" if all(map(has_started, brokers)) else None


def use_up_the_spare_file(cluster, load, release):
    """The release's votes race with its copies, so it may also start, or hang with room left."""
    brokers = [cluster[node] for node in cluster]
    for _ in range(MAX_STARTS):
        for node in cluster:
            cluster.start(node, wait=False)
        if until("its start", lambda: outcome(brokers)) == "hung":
            end(cluster, signal.SIGKILL)
            if any(map(has_no_room, brokers)):
                return
            for binary in None, release:  # the release alone would hang at the same place again
                use(cluster, binary)
                start(cluster)
                until("free journals", lambda: all(map(has_started, brokers)))
                wait_size(cluster)
                if binary is None:
                    end(cluster, signal.SIGKILL)
        fill(cluster, load)
        end(cluster, signal.SIGKILL)
    raise AssertionError("the release has not used up its spare file")


def starts(count, has_hung, release):
    cluster = new_cluster(count, SETTINGS | HELD)
    use(cluster, release)
    with cluster, Load(cluster) as load:
        fill(cluster, load)
        end(cluster, signal.SIGKILL)
        with load.without_commits():
            if has_hung:
                use_up_the_spare_file(cluster, load, release)
            use(cluster, None)
            start(cluster)
        load.wait_progress()
        wait_size(cluster)
        for binary in release, None:  # the release reads a journal whose overflow was removed
            end(cluster, signal.SIGKILL)
            use(cluster, binary)
            start(cluster)
            load.wait_progress()
        return load.check()


if __name__ == "__main__":
    scenarios = {
        f"{name}_{nodes}": functools.partial(starts, count, has_hung)
        for name, has_hung in (("killed", False), ("hung", True))
        for nodes, count in (("alone", 1), ("all_three", 3))
    }
    cases.main("upgrade", releases.for_last(**scenarios))
