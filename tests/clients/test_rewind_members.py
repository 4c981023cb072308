#!/usr/bin/env python3
"""A running consumer reads and commits the records after a lost tail, in a group whose earlier
consumer has committed a leader epoch."""

import functools
import os
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "cluster")]

import cases
import toolchains
from leash import on_leash
from steady_clients import CLIENTS
from steering import started, until
from test_lost_tails import CACHING, cache_after, cut_power, offset_of
from test_rewind_once import commit_with_epoch, leader_epoch
from volumes import write

TAGS = {"sarama_*": "go", "librdkafka_*": "ci"}


def consume(client, loses):
    try:
        command = CLIENTS[client].command()
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why
    with started(1, CACHING) as (cluster, _), tempfile.NamedTemporaryFile() as output:
        cluster.create_topic("t")
        cache_after(cluster, 3, 4)
        commit_with_epoch(cluster, "t", 2, leader_epoch(cluster))
        words = [*command, cluster.bootstrap, "t"]
        with subprocess.Popen(
            words, stdin=subprocess.PIPE, stdout=output, preexec_fn=on_leash()
        ) as process:
            try:
                until("the first commit", lambda: offset_of(cluster, "t") == 7)
                cut_power(cluster, loses)
                new = write(cluster, b"new", 10)
                until("the last commit", lambda: offset_of(cluster, "t") == (13 if loses else 17))
                until("all records", lambda: {*new} <= {*Path(output.name).read_bytes().split()})
            finally:
                process.kill()


if __name__ == "__main__":
    tests = {
        "test_" + f"{client}_after_a_{event}": functools.partial(consume, client, event != "crash")
        for client in ("sarama", "librdkafka")
        for event in ("crash", "power_cut")
    }
    cases.main("clients", tests)
