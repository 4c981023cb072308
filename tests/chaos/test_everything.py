#!/usr/bin/env python3
"""All features at once on three secured nodes, under kills, power cuts, flipped bits, full and
rolled-back disks, and late metadata. The seed fixes the faults' order, but not their timing."""

import contextlib
import os
import sys

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[1:1] = [os.path.join(TESTS, folder) for folder in ("lib", "disk", "cluster")]

import cases
import toolchains
from mounts import enter_namespace

OPTIONS = None
FLAGS = [
    ("--seconds", int, 120, "how long faults are injected; each kind occurs at least once"),
    ("--without", str, "", "workloads to leave out, such as mqtt,share"),
    ("--faults", str, "", "the kinds of faults in place of the case's own, such as late,kill"),
]
LATE_FAULTS = {"late", "kill", "stop", "pause", "power_cut"}


def names(text):
    return set(text.replace(",", " ").split())


def run_faults(options, faults, is_slow=False):
    from everything.run import Run  # needs the clients' virtual environment

    with contextlib.ExitStack() as stack:
        faults = names(options.faults) or faults
        run = Run(stack, options.seed, names(options.without), faults, is_slow)
        run.start()
        run.inject_faults(options.seconds)
        run.check()
        run.sabotage()
    return f"{len(run.workloads)} workloads, {run.faults.counts.total()} faults"


@cases.tag("slow", "asan")
def test_all_features_under_all_faults():
    """On nodes with one data directory, which cannot be made late."""
    from everything.faults import Faults

    return run_faults(OPTIONS, set(Faults.KINDS) - {"late"})


@cases.tag("slow", "asan")
def test_all_features_with_a_late_node():
    return run_faults(OPTIONS, LATE_FAULTS)


def enter_venv():
    os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
    try:
        if sys.prefix != toolchains.venv():
            os.execv(toolchains.python(), [toolchains.python(), *sys.argv])
    except toolchains.Unavailable as why:
        cases.skip_all("chaos", str(why))


if __name__ == "__main__":
    enter_namespace("chaos")
    enter_venv()
    cases.main("chaos", globals(), FLAGS)
