#!/usr/bin/env python3
"""One bit flips anywhere in a stopped node's directory. Clients get the right data or an error,
never wrong data, and a cluster of three heals.

A flip's file is chosen by its kind, so that small files are hit as often as segments. Half of the
flips in segments and the journal hit a header."""

import os
import random
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from account import log_says
from client import BATCH_HEADER, wait_for
from disk_files import flip
from known_data import KnownData, batch_positions, frames
from ottla import answers

IS_FULL = os.environ.get("OTTLA_TIER") == "full"


def choose_file(chance, data_dir):
    kinds = {}
    for folder, _, names in sorted(os.walk(data_dir)):
        for name in sorted(names):
            path = os.path.join(folder, name)
            is_unused = name.endswith(".journal") and not frames(path)
            if os.path.getsize(path) > 0 and not is_unused:
                kind = re.sub(r"^\d+", "", name)
                kinds.setdefault(folder if kind == ".log" else kind, []).append(path)
    return chance.choice(chance.choice(list(kinds.values())))


def choose_position(chance, path):
    hits_header = chance.random() < 0.5
    if path.endswith(".journal"):
        position, length = chance.choice(frames(path))
        return position + chance.randrange(min(length, 128) if hits_header else length)
    if path.endswith(".log") and hits_header:
        return chance.choice(batch_positions(path)) + chance.randrange(BATCH_HEADER.size)
    return chance.randrange(os.path.getsize(path))


def flip_one_bit(data, seed):
    """Returns the node."""
    chance = random.Random(seed)
    node = chance.choice(list(data.cluster))
    data.restore()
    data_dir = data.cluster[node].data_dir
    path = choose_file(chance, data_dir)
    position, bit = choose_position(chance, path), chance.randrange(8)
    print(f"--seed {seed}: {path}, byte {position}, bit {bit}")
    flip(path, position, bit)
    return node


def seeds(default_count, full_count):
    count = OPTIONS.flips or (full_count if IS_FULL else default_count)
    return range(OPTIONS.seed, OPTIONS.seed + count)


def has_error(broker):
    return " ERROR " in broker.log()


def cannot_serve(broker):
    return re.search(" ERROR .*(cannot serve clients|read __cluster_metadata)", broker.log())


def test_one_node():
    with KnownData(1) as data:
        broker = data.cluster[1]
        for seed in seeds(8, 400):
            flip_one_bit(data, seed)
            broker.spawn()
            wait_for(
                "the start or its failure",
                lambda: not broker.alive() or cannot_serve(broker) or answers(broker.port, 0.2),
            )
            if not broker.alive():
                assert broker.process.returncode > 0, f"signal {-broker.process.returncode}"
                log_says(broker, "ERROR")
            elif not cannot_serve(broker):
                wait_for(
                    "all answers or an ERROR", lambda: not data.unanswered() or has_error(broker)
                )
                data.unanswered()
                assert broker.alive()


@cases.tag("slow")
def test_one_of_three_nodes():
    with KnownData(3) as data:
        for seed in seeds(2, 120):
            node = flip_one_bit(data, seed)
            data.cluster.start_all(wait=False)
            data.wait_healed(node)


OPTIONS = None
if __name__ == "__main__":
    cases.main("disk", globals(), [("--flips", int, 0, "how many seeds, from --seed on")])
