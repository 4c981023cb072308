"""The settings that scripts/test passes to a test program. By hand, a program runs all its tests
at full size."""

import functools
import os
from pathlib import Path

FIXED_SEED = 1


def tier():
    """Tests with a size, such as a number of rounds, take the large one in the tier "full"."""
    return os.environ.get("OTTLA_TIER") or "full"


def seed():
    return int(os.environ.get("OTTLA_SEED") or FIXED_SEED)


@functools.cache
def selection():
    path = os.environ.get("OTTLA_SELECTION")
    return set(Path(path).read_text().splitlines()) if path else None


def includes(test):
    """True if a layer's run.py is to run this test."""
    return selection() is None or test in selection()


def cores():
    return len(os.sched_getaffinity(0))
