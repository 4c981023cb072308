"""Tests of a user's project that go wrong."""

import time
from pathlib import Path


def test_fails(ottla_cluster):
    assert not ottla_cluster.nodes


def test_hangs(ottla_cluster):
    Path("started").touch()
    time.sleep(300)
