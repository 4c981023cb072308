#!/usr/bin/env python3
"""ottla.journal.dirs waits for its format level, and then keeps the releases out."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import batch, until, wait_log
from cluster import Cluster
from commands import run_ottla
from format_level import FORMAT_LEVEL, stored_level

TAGS = {"*_from_8ff5503": "slow", "*_from_84aa620": "slow", "*_from_dd67d65": "slow"}


def the_journal_moves_once_the_level_has_risen(release):
    cluster = Cluster(3, {"ottla.format.level.auto": "false"})
    broker = cluster[1]
    root = broker.own_dir + "/fast"
    for node in cluster:
        cluster[node].binary = release

    def restart(node, binary):
        cluster[node].binary = binary
        cluster.restart(node)
        cluster.wait_brokers(3)

    with cluster:
        cluster.create_on("t", [1])
        cluster.produce("t", 0, batch([b"one"]))
        broker.overrides["ottla.journal.dirs"] = root
        for node in (3, 2, 1):
            restart(node, None)
        wait_log(broker, "ottla.journal.dirs has no effect yet")
        report = run_ottla("doctor", "--bootstrap-server", broker.bootstrap, status=None).stdout
        assert "ottla.journal.dirs is set, but" in report and not os.path.exists(root), report
        assert cluster.produce("t", 0, batch([b"two"])) == 1
        restart(1, release)
        assert cluster.produce("t", 0, batch([b"three"])) == 2
        restart(1, None)
        finalize = ["cluster", "upgrade", "--finalize", "--bootstrap-server", broker.bootstrap]
        until("the finalization", lambda: run_ottla(*finalize, status=None).returncode == 0)
        until("the level", lambda: stored_level(broker) == FORMAT_LEVEL)
        assert not os.path.exists(root)
        restart(1, None)
        assert os.listdir(root) and cluster.produce("t", 0, batch([b"four"])) == 3
        cluster.stop(1)
        broker.binary = release
        assert broker.spawn().process.wait(30) == 1
        broker.process = None
        assert os.listdir(broker.data_dir + "/journal") == ["location"]


if __name__ == "__main__":
    scenario = the_journal_moves_once_the_level_has_risen
    cases.main("upgrade", releases.for_levels(1, 7, moves=scenario))
