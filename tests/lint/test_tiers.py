#!/usr/bin/env python3
"""tests/tiers.txt names existing tests, and the runner selects and reports cases by its rules."""
import os
import subprocess
import sys
import tempfile

LIB = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib")
sys.path.insert(0, LIB)

import cases
import tiers
from ottla import TOP

SCRIPT_LAYERS = ("smoke", "threads", "crash", "disk", "cluster", "upgrade", "chaos", "limits",
                 "apps")
RULES = """
full demo a:slow
full demo b:only
parallel demo a
alone demo a:timed
args demo a --count 2
asan demo e
"""
SCRIPT = """
import sys
sys.path.insert(0, {lib!r})
import cases, tiers, toolchains
tiers.PATH = {rules!r}
{body}
cases.main("demo", globals(), [("--count", int, 9, "")])
"""
BODIES = {
    "a": "def test_timed(): pass\ndef test_slow(): pass\ndef test_new(): return OPTIONS.count",
    "b": "def test_only(): pass",
    "c": "def test_tool():\n try: toolchains.run(['/no/such/tool'])\n"
         " except toolchains.Unavailable as why: raise cases.Skip(why)",
    "d": "raise SystemExit(3)",
    **dict.fromkeys("ef", "import os\ndef test_binary(): return os.environ['OTTLA_BIN']"),
}


def run_layer(stems, **env):
    """[(test, verdict, note)] of scripts_layer.py on those of the scripts above."""
    with tempfile.TemporaryDirectory() as home:
        rules, results = os.path.join(home, "tiers.txt"), os.path.join(home, "results.tsv")
        paths = [os.path.join(home, f"test_{stem}.py") for stem in stems]
        texts = [SCRIPT.format(lib=LIB, rules=rules, body=BODIES[stem]) for stem in stems]
        for path, text in [(rules, RULES), (results, ""), *zip(paths, texts, strict=True)]:
            with open(path, "w") as file:
                file.write(text)
            os.chmod(path, 0o755)
        code = (f"import tiers, scripts_layer; tiers.PATH = {rules!r}; "
                f"scripts_layer.main('demo', {paths!r})")
        subprocess.run([sys.executable, "-c", code], cwd=LIB, check=True, timeout=120, env={
            "OTTLA_RESULTS_TSV": results, "OTTLA_LOG_DIR": home, **env})
        with open(results) as file:
            rows = [line.rstrip("\n").split("\t") for line in file]
    return [(test, verdict, note) for _, test, verdict, _, note in rows]


def test_the_default_tier_has_every_case_that_is_not_listed():
    assert run_layer("ab", OTTLA_TIER="default") == [
        ("a:new", "PASS", "2"), ("a:timed", "PASS", "")]


def test_the_full_tier_runs_each_case_once_and_parallel_ones_first():
    assert run_layer("ab", OTTLA_TIER="full") == [
        ("a:slow", "PASS", ""), ("a:new", "PASS", "9"), ("a:timed", "PASS", ""),
        ("b:only", "PASS", "")]


def test_the_filter_selects_by_name():
    assert run_layer("ac", OTTLA_TIER="quick", OTTLA_FILTER="time") == [("a:timed", "PASS", "")]


def test_the_filter_ignores_case_and_starts_no_other_script():
    assert run_layer("ad", OTTLA_TIER="full", OTTLA_FILTER="A:Slow") == [("a:slow", "PASS", "")]


def test_a_missing_toolchain_fails_only_in_ci():
    assert [row[:2] for row in run_layer("c")] == [("c:tool", "SKIP")]
    assert [row[:2] for row in run_layer("c", CI="true")] == [("c:tool", "FAIL")]


def test_only_listed_scripts_get_the_asan_broker():
    assert run_layer("ef", OTTLA_BIN="plain", OTTLA_ASAN_BIN="asan") == [
        ("e:binary", "PASS", "asan"), ("f:binary", "PASS", "plain")]


def test_a_script_that_dies_is_a_failure():
    assert [row[:2] for row in run_layer("d")] == [("test_d.py", "FAIL")]


def test_rules_name_existing_scripts_and_cases():
    stale = []
    for _, layer, pattern, _ in tiers.rules():
        if layer not in SCRIPT_LAYERS or set(pattern) & set("*["):
            continue
        stem, _, case = pattern.partition(":")
        path = os.path.join(TOP, "tests", layer, f"test_{stem}.py")
        if not os.path.exists(path):
            stale.append(f"{layer} {pattern}")
        elif case:
            with open(path) as file:
                if f"def test_{case}(" not in file.read():
                    stale.append(f"{layer} {pattern}")
    assert not stale, f"tests/tiers.txt names tests that do not exist: {stale}"


if __name__ == "__main__":
    cases.main("lint", globals())
