#!/usr/bin/env python3
"""A lost journal or an older data directory shortens a sole replica's log, like a power cut."""

import os
import shutil
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "cluster")]

import cases
import volumes
from client import batch
from steering import commit
from test_journal_device import DIRS, declare_lost
from test_lost_tails import GROUPS, offset_of, place_coordinators
from volumes import write


def shorten(lose):
    """Node 2 returns with 3 of its 8 records."""
    cluster = volumes.new_cluster(GROUPS | {"journal.size.bytes": 32 << 20})
    journals = cluster[2].overrides[DIRS] = cluster[2].data_dir + ".journals"
    with cluster:
        place_coordinators(cluster)
        cluster.create_on("t", [2])
        write(cluster, b"kept", 3)
        volumes.snapshot(cluster, 2)
        cluster.start(2)
        write(cluster, b"lost", 5)
        commit(cluster, "g", 8)
        cluster.stop(2)
        volumes.restore(cluster, 2)
        lose(journals)
        assert declare_lost(cluster[2]) == 1
        cluster.start(2)
        assert cluster.produce("t", 0, batch([b"new"] * 10)) == 3
        assert offset_of(cluster, "g") == 3


def test_a_lost_journal_moves_groups_back():
    shorten(shutil.rmtree)


def test_an_older_data_directory_moves_groups_back():
    shorten(lambda journals: None)


TAGS = {"*older*": "ci"}

if __name__ == "__main__":
    cases.main("disk", globals())
