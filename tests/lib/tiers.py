"""Test tiers: reads tests/tiers.txt, which says what the default tier leaves out or shortens.

OTTLA_TIER is quick, default or full; a test that is run by hand, without it, is in the full tier.

usage: tiers.py LAYER      exits with 1 if the tier leaves out the whole layer
"""
import functools
import os
import sys
from fnmatch import fnmatchcase

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tiers.txt")
KINDS = ("full", "args", "parallel", "alone", "asan")


def tier():
    return os.environ.get("OTTLA_TIER") or "full"


@functools.cache
def rules():
    """[(kind, layer, pattern, further words)]"""
    found = []
    with open(PATH) as lines:
        for number, line in enumerate(lines, 1):
            words = line.partition("#")[0].split()
            if not words:
                continue
            if len(words) < 3 or words[0] not in KINDS or (words[0] == "args") != (len(words) > 3):
                raise ValueError(f"tests/tiers.txt:{number}: not a rule: {line.strip()}")
            found.append((*words[:3], words[3:]))
    return found


def matching(kind, layer, test):
    """The further words of each rule of this kind for the test."""
    return [words for rule_kind, rule_layer, pattern, words in rules()
            if (rule_kind, rule_layer) == (kind, layer) and fnmatchcase(test, pattern)]


def name_filter():
    return os.environ.get("OTTLA_FILTER", "").lower()


def matches(layer, test):
    """True if "LAYER TEST" contains the name filter, in any case."""
    return name_filter() in f"{layer} {test}".lower()


def in_tier(layer, test):
    return tier() == "full" or not matching("full", layer, test)


def includes(layer, test):
    """True if the test is in the current tier and matches the name filter."""
    return matches(layer, test) and in_tier(layer, test)


def arguments(layer, program):
    """The arguments that shorten a program in the current tier."""
    return [] if tier() == "full" else sum(matching("args", layer, program), [])


def phase(layer, test):
    """"parallel" if the case may run beside cases of other scripts, else "alone"."""
    shares = matching("parallel", layer, test.partition(":")[0])
    return "parallel" if shares and not matching("alone", layer, test) else "alone"


def jobs():
    """The number of tests to run at once."""
    return int(os.environ.get("OTTLA_JOBS") or len(os.sched_getaffinity(0)))


if __name__ == "__main__":
    sys.exit(1 if tier() != "full" and matching("full", sys.argv[1], "*") else 0)
