#!/usr/bin/env python3
"""A seeded operator backs up, drills, rolls back, deletes, restores and promotes. Each command must
give the right data, or name what is wrong. `--seed N --seeds 1 many_seeds` repeats one seed."""

import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from azurite import azurite
from operator_steps import Operator
from s3_server import s3_server
from tiering import directory


class Files:
    def __init__(self, store):
        self.store, self.settings = store, store.settings

    def segments(self):
        return [str(one) for one in self.store.files(suffix=(".log", ".chunks"))]

    def damage(self, name, removes):
        data = Path(name).read_bytes()
        if removes:
            os.unlink(name)
        else:
            Path(name).write_bytes(data[:-1] + bytes([(data[-1] + 1) % 256]))


class Bucket:
    def __init__(self, s3):
        self.s3, self.settings = s3, s3.settings("operator")

    def segments(self):
        return sorted(one for one in list(self.s3.objects) if one.endswith((".log", ".chunks")))

    def damage(self, name, removes):
        if removes:
            subprocess.run([*self.s3.curl(), "-X", "DELETE", self.s3.url + name], check=True)
        else:
            assert self.s3.put_as_admin(name[1:], "1")


class Container(Bucket):
    def damage(self, name, removes):
        if removes:
            assert self.s3.send("DELETE", name)
            self.s3.objects.discard(name)
        else:
            assert self.s3.send("PUT", name, b"1")


def play(first, count):
    for seed in range(OPTIONS.seed + first, OPTIONS.seed + first + count):  # noqa: F821
        print(f"operator seed {seed}")
        try:
            with directory() as store, Operator(seed, Files(store)) as operator:
                operator.play(12)
        except AssertionError as error:
            raise AssertionError(f"operator seed {seed}: {error}") from error


def test_two_seeds():
    play(0, 2)


@cases.tag("ci")
def test_four_more_seeds():
    play(2, 4)


@cases.tag("slow")
def test_many_seeds():
    play(0, OPTIONS.seeds)  # noqa: F821


@cases.tag("slow")
def test_a_long_day_on_s3():
    with s3_server() as s3, Operator(OPTIONS.seed, Bucket(s3)) as operator:  # noqa: F821
        operator.play(60)


@cases.tag("slow", "node")
def test_a_long_day_on_azure():
    with azurite() as server, Operator(OPTIONS.seed, Container(server)) as operator:  # noqa: F821
        operator.play(60)


if __name__ == "__main__":
    cases.main("cluster", globals(), [("--seeds", int, 200, "the size of many_seeds")])
