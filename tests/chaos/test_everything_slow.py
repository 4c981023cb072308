#!/usr/bin/env python3
"""The run of test_everything.py with narrow links, slow disks and late metadata together."""

import contextlib
import os
import sys

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[1:1] = [os.path.join(TESTS, folder) for folder in ("lib", "disk", "cluster")]

import cases
import network
import toolchains
from test_everything import FLAGS, LATE_FAULTS, enter_venv, run_faults

OPTIONS = None


@cases.tag("realtime", "asan")
def test_all_features_with_a_late_node():
    try:
        network.require_namespace()
    except network.Unavailable as why:
        raise cases.Skip(f"no network namespace: {why}") from why
    return run_faults(OPTIONS, LATE_FAULTS, is_slow=True)


def install_clients():
    with contextlib.suppress(toolchains.Unavailable):  # enter_venv says why
        toolchains.python()


if __name__ == "__main__":
    if "--list" not in sys.argv:
        network.enter(install_clients)
    enter_venv()
    cases.main("chaos", globals(), FLAGS)
