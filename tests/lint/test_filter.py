#!/usr/bin/env python3
"""scripts/test selects by tier, filter and changed files; an empty selection is an error."""

import os
import re
import subprocess
import sys
import tempfile
from fnmatch import fnmatchcase
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("lib", "tidy", "runner")]

import cases
import catalog
import changes
import inputs
import log_check
import options
import plan
import prepare
import selection
import tags
from layer_table import LAYERS, TOP

# (layer, filter, a test that it selects, one that it does not)
EXAMPLES = (
    ("lint", "lib/tiers", "ruff:tests/lib/tiers.py", "exempt.txt"),
    ("lint", "console", "eslint:console", "ruff:tests/lib/tiers.py"),
    ("unit", "arena", "arena", "tidy"),
    ("unit", "tidy:line_shape", "tidy", "arena"),
    ("unit", "survive_releases", "raft_window", "arena"),
    ("sanitize", "sanitize", "arena", "tidy"),
    ("sim", "compaction", "sim_compaction", "sim_raft"),
    ("planted", "vote", "planted:VOTE_TWICE", "planted:ACK_BEFORE_SYNC"),
    ("planted", "delay", "planted_patches:delay_delivers_early", "planted:VOTE_TWICE"),
    ("fuzz", "batch", "batch", "config"),
    ("field", "g7_", "g7_consumer_groups_tool", "repro:t1_txn"),
    ("clients", "transactions", "franz-go:transactions", "franz-go:headers"),
    ("clients", "kcat:committed_read", "kcat:committed_read", "java:committed_write"),
    ("clients", "java_tls", "security:java_tls", "java:headers"),
    ("restarts", "java-2.8", "java-2.8:kill", "java-3.9:kill"),
    ("restarts", ":pause", "sarama:pause", "sarama:kill"),
    ("suites", "txn", "franz-go:TestTxnEtl", "franz-go:TestGroupETL"),
    ("kafka", "kafka.tools", "TopicCommandTest", "FetchRequestTest"),
    ("kafka", "FetchRequestTest:testZStd", "FetchRequestTest", "OffsetFetchRequestTest"),
    ("oracle", "transactions", "read_committed", "fetch"),
    ("upgrade", "one_node_killed", "data:one_node_killed_from_0.1.0", None),
    ("containers", "stacks:", None, None),
    ("console", "truncated_with_login", "topics:a_topic_is_truncated_with_login", None),
)


def select(*words):
    return selection.select(options.parse(words))


def names(tests):
    return {f"{test.layer} {test.name}" for test in tests}


def layers_in(named):
    return {name.split()[0] for name in named}


def selected(layer, name_filter, *tier):
    return [test.name for test in select(*tier, layer, "--only", name_filter)]


def changeable():
    """The tests from which `changed` selects."""
    return select("full") + select("ecosystem")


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
    described = re.findall(r"[\w-]+", scripts_test("--help")[1])
    for layer in LAYERS:
        assert layer in described and select(layer) and select("default", layer), layer


def test_the_tier_applies_beside_the_filter():
    assert "full_disk:full_tmpfs" in selected("disk", "full_disk:")
    assert "full_disk:full_tmpfs" not in selected("disk", "full_disk:", "default")


def test_full_ecosystem_and_nightly_have_every_test():
    quick, default, ci, full = (names(select(one)) for one in ("quick", "default", "ci", "full"))
    every, nightly = names(select(*LAYERS)), names(select("nightly"))
    fresh = {f"systems debian-{one}:readme" for one in ("12", "13", "testing")}
    ecosystem = names(select("ecosystem"))
    assert quick < default < full and default < ci < full | ecosystem and not full & ecosystem
    assert full | ecosystem | nightly == every | fresh and not every & fresh
    assert layers_in(every - full - ecosystem) == {"oracle", "planted", "search"}
    assert layers_in(ci - full) == {"apps", "containers", "kafka", "systems"}
    foreign = {"kafka", "suites", "apps", "containers", "systems", "release", "scale", "aged"}
    assert layers_in(ecosystem) - layers_in(full) == foreign
    assert not any("realtime" in test.tags for test in select("full"))
    assert "disk bit_flips:one_node" in nightly
    wanted = {"lint", "sanitize", "upgrade", "fuzz", "clients", "restarts", "console", "containers"}
    assert wanted <= layers_in(ci - default)


def test_the_default_tier_needs_one_build_and_no_other_runtime():
    heavy = re.compile("jdk|java|maven|chromium|node|golang|podman|clang")
    assert not heavy.search(" ".join([prepare.PACKAGES, *prepare.packages_of(select())]))
    assert "maven" in prepare.packages_of(select("ci"))
    assert list(prepare.targets_of(select())) == [""]
    one = prepare.targets_of(select("sanitize", "--only", "arena:"))
    assert one == {"sanitize": {"tests/unit/base/test_arena"}}, one


def test_rules_name_existing_scripts_and_cases():
    for kind, layer, pattern, _ in tags.rules():
        known = [one.program if kind == "args" else one.name for one in catalog.tests_of(layer)]
        assert any(fnmatchcase(name, pattern) for name in known), f"tests/tiers.txt: {pattern}"


def test_expected_warnings_name_existing_cases():
    for layer, pattern, texts in log_check.table():
        assert texts, f"tests/warnings.txt: {pattern}"
        if pattern not in ("*", "run"):
            known = [one.name for one in catalog.tests_of(layer)]
            assert any(fnmatchcase(name, pattern) for name in known), f"warnings.txt: {pattern}"


def test_nightly_runs_the_brokers_under_sanitizers_and_ci_a_sample():
    def further(tier):
        return {(one.run_name, one.program, one.shards) for one in select(tier) if one.variant}

    wanted = {("disk-san", "corruption", 4), ("field-san", "run", 4), ("cluster-tsan", "share", 4)}
    assert set() == further("default") == further("full") == further("ecosystem")
    assert set() < further("ci") < further("nightly") >= wanted
    assert {one.run_name for one in select("field-san")} == {"field-san"}


def test_nightly_runs_the_brokers_of_ci_under_delays():
    delayed = [test for test in select("nightly") if test.has_delays]
    assert {"cluster-delays", "disk-delays", "field-delays"} <= {one.run_name for one in delayed}
    assert names(delayed) < names(select("ci"))
    tasks = plan.tasks_of(delayed, options.parse(["nightly"]))
    assert {task.env["OTTLA_TIER"] for task in tasks} == {"ci"}
    asked = select("limits", "--delays")
    assert not any(test.tags & {"realtime", "uninstrumented"} for test in asked)


def test_the_deep_static_analysis_is_left_to_nightly_and_the_layer():
    def size(*tier):
        chosen = options.parse([*tier, "lint", "--only", "clang-tidy:"])
        (task,) = plan.tasks_of(selection.select(chosen), chosen)
        return task.env["OTTLA_TIER"]

    assert (size("ci"), size("full"), size("nightly"), size()) == ("ci", "ci", "full", "full")


def test_features_name_existing_paths_and_tests():
    table, tests = changes.features(), changeable()
    for prefix in table:
        assert any(path.startswith(prefix) for path in inputs.all_files()), prefix
    for text in {one for filters in table.values() for one in filters} - {changes.WHOLE_TIER}:
        assert any(test.matches(text) for test in tests), text


def test_a_change_selects_the_tests_of_its_feature():
    unrelated = "disk full_disk:full_tmpfs"
    for path, wanted in (
        ("storage/compaction/new.c", "cluster compaction:kills_during_cleanings_lose_nothing"),
        ("tests/cluster/test_moves.py", "cluster moves:moves_go_on_after_failures"),
        ("tests/lib/mounts.py", "disk full_disk:full_ext4"),
        ("tests/lib/mounts.py", "lint ruff:tests/lib/mounts.py"),
        ("tests/clients/steady/Steady.java", "restarts java-2.8:kill"),
        ("README.md", "smoke first_steps:readme_on_one_node"),
        ("a_new_folder/a.c", "disk full_disk:full_ext4"),
    ):
        found = names(changes.affected(changeable(), {path}))
        assert wanted in found and unrelated not in found, (path, wanted in found)


def test_a_script_depends_on_its_imports_and_pages_only():
    found = inputs.of(TOP / "tests/cluster/test_share_cluster.py")
    assert {"tests/lib/ottla.py", "docs/guide/queues.md", "tests/clients/requirements.txt"} <= found
    assert not {"tests/oracle/groups.py", "tests/cluster/test_mqtt.py"} & found


def test_mistakes_are_errors():
    for words, message in (
        (["full", "crash", "disk", "--only", "no-such-name"], "no test has 'no-such-name'"),
        (["default", "fuzz", "--only=cluster"], "no test has 'cluster'"),
        (["crash", "clustr"], "Layers: lint unit"),
        (["clustr", "crsh"], "'clustr' and 'crsh'"),
        (["quick", "a", "b"], "there is one filter"),
        (["full", "--only"], "--only needs a filter"),
        (["full", "--only", ""], "the filter is empty"),
        (["--repeat", "0"], "--repeat is a number from 1"),
        (["nightly", "soon"], "MINUTES is a number"),
        (["crash", "full"], "the tier comes before"),
        (["changed", "no-such-revision", "crash"], "cannot list the changed files"),
        (["ci", "--after", "no-such-folder"], "a finished run"),
        (["--onyl", "x"], "no option '--onyl'"),
    ):
        status, output = scripts_test(*words)
        assert status == 1 and message in output, (words, status, output)


if __name__ == "__main__":
    cases.main("lint", globals())
