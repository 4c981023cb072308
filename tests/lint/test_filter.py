#!/usr/bin/env python3
"""The filter of scripts/test reaches every layer, and one that matches nothing is an error."""

import os
import re
import subprocess
import sys
import tempfile

LIB = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib")
sys.path.insert(0, LIB)

import cases
from ottla import TOP

BUILD = os.environ.get("OTTLA_BUILD") or os.path.join(TOP, "build")
# (layer, filter, a test that it selects, one that it does not)
EXAMPLES = (
    ("lint", "lib/tiers", "ruff:tests/lib/tiers.py", "exempt.txt"),
    ("lint", "console/src", "eslint:console", "ruff:tests/lib/tiers.py"),
    ("unit", "arena", "arena", "tidy"),
    ("unit", "tidy:line_shape", "tidy", "arena"),
    ("unit", "survive_releases", "raft_window", "arena"),
    ("sanitize", "sanitize", "arena", "tidy"),
    ("sanitize-targets", "arena", "tests/unit/base/test_arena", "ottla"),
    ("sim", "compaction", "sim_compaction", "sim_raft"),
    ("planted", "vote", "VOTE_TWICE", "ACK_BEFORE_SYNC"),
    ("planted_patches", "delay", "delay_delivers_early", "transaction_gate_stays_open"),
    ("fuzz", "batch", "batch", "config"),
    ("field", "g7_", "g7_consumer_groups_tool", "repro:t1_txn"),
    ("clients", "transactions", "franz-go:transactions", "franz-go:headers"),
    ("clients", "kcat:committed_read", "kcat:committed_write", "java:committed_write"),
    ("clients", "java_tls", "security:java_tls", "java:headers"),
    ("suites", "txn", "franz-go:TestTxnEtl", "franz-go:TestGroupETL"),
    ("oracle", "transactions", "read_committed", "fetch"),
    ("upgrade", "one_node_killed", "data:one_node_killed_from_8ff5503", None),
    ("containers", "stacks:", None, None),
    ("console", "truncated_with_login", "topics:a_topic_is_truncated_with_login", None),
)


def selected(layer, name_filter, tier="full"):
    command = [sys.executable, "-B", os.path.join(LIB, "selection.py"), BUILD, layer]
    env = {**os.environ, "OTTLA_TIER": tier, "OTTLA_FILTER": name_filter}
    return subprocess.check_output(command, env=env, text=True, timeout=120).splitlines()


def scripts_test(*words):
    """(exit status, output) of a run that must end before it builds or runs a test."""
    with tempfile.TemporaryDirectory() as home:
        results = os.path.join(home, "results")
        done = subprocess.run(
            [os.path.join(TOP, "scripts", "test"), *words],
            env={**os.environ, "OTTLA_RESULTS": results},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=300,
        )
        assert not os.path.exists(results), done.stdout
    return done.returncode, done.stdout


def test_each_kind_of_runner_selects_by_name():
    for layer, name_filter, wanted, unwanted in EXAMPLES:
        found = selected(layer, name_filter)
        assert found and unwanted not in found, (layer, name_filter, found)
        assert wanted is None or wanted in found, (layer, name_filter, found)


def test_every_layer_has_tests_to_select():
    with open(os.path.join(TOP, "scripts", "test")) as script:
        layers = re.search(r"^ALL_LAYERS=\((.*?)\)", script.read(), re.M | re.S)[1].split()
    assert len(layers) > 15, layers
    assert [layer for layer in layers if not selected(layer, layer)] == []


def test_the_tier_applies_beside_the_filter():
    assert selected("disk", "full_disk:full_tmpfs") == ["full_disk:full_tmpfs"]
    assert selected("disk", "full_disk:full_tmpfs", "default") == []
    assert selected("planted_patches", "delay", "default") == []


def test_mistakes_are_errors():
    for words, message in (
        (["full", "crash", "disk", "--only", "no-such-name"], "no test has 'no-such-name'"),
        (["default", "fuzz", "--only=cluster"], "no test has 'cluster'"),
        (["crash", "clustr"], "Layers: lint unit"),
        (["clustr", "crsh"], "'clustr' and 'crsh'"),
        (["quick", "a", "b"], "there is one filter"),
        (["full", "--only"], "--only needs a filter"),
        (["full", "--only", ""], "the filter is empty"),
        (["--onyl", "x"], "no option '--onyl'"),
    ):
        status, output = scripts_test(*words)
        assert status == 1 and message in output, (words, status, output)


if __name__ == "__main__":
    cases.main("lint", globals())
