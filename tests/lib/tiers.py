"""The settings that scripts/test passes to a test program. By hand, a program runs all its tests
at full size."""

import functools
import os
from fnmatch import fnmatchcase
from pathlib import Path

FIXED_SEED = 1
RULES = Path(__file__).resolve().parents[1] / "tiers.txt"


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


@functools.cache
def rule_lines():
    """{line number: words} of tests/tiers.txt."""
    lines = [line.partition("#")[0].split() for line in RULES.read_text().splitlines()]
    return {number: words for number, words in enumerate(lines, 1) if words}


def rules_for(layer, test):
    """The tags and other rules that tests/tiers.txt gives the test."""
    lines = rule_lines().values()
    return {words[0] for words in lines if words[1] == layer and fnmatchcase(test, words[2])}


def cores():
    return len(os.sched_getaffinity(0))
