"""Finds the tests of a layer that the tier and the filter (OTTLA_FILTER) select, without building
or running them. scripts/test installs and builds only for the layers that have some.

usage: selection.py BUILD_DIR LAYER      prints one name a line; BUILD_DIR must be configured

Beside the layers of scripts/test, LAYER may be a part of one:
  planted, planted_patches     the bugs of base/planted.h, and those of tests/sim/mutants
  sanitize-targets             the ninja targets of the selected tests
  limits-asan                  the cases that need the broker with AddressSanitizer
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import tiers
from cases import stem_of

TOP = Path(__file__).resolve().parents[2]
TESTS = TOP / "tests"
WITH_RUNNER = ("lint", "field", "clients", "suites", "oracle")
GENERATES_CASES = re.compile(r'globals\(\)\[f?"test_|releases\.for_')


def listed_by(program):
    command = [sys.executable, "-B", str(program), "--list"]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=120)
    return done.stdout.splitlines()


def script_cases(layer, path):
    """The selected cases as SCRIPT:CASE. Many scripts set up a toolchain before they can list their
    cases, so the names are read from the source where they stand in it."""
    source = Path(path).read_text()
    if GENERATES_CASES.search(source):
        names = listed_by(path)
    else:
        names = re.findall(r"^def test_(\w+)\(", source, re.MULTILINE)
    if layer == "console":  # a flow may have a second case: see tests/console/harness.py
        names += [name + "_with_login" for name in names]
    tests = [f"{stem_of(path)}:{name}" for name in names]
    return [test for test in tests if tiers.includes(layer, test)]


def layer_cases(layer):
    paths = sorted((TESTS / layer).glob("test_*.py"))
    return [test for path in paths for test in script_cases(layer, path)]


def introspect(build, what):
    return json.loads(Path(build, "meson-info", f"intro-{what}.json").read_text())


def check_functions(target):
    """The names of the Check tests in a program."""
    paths = [path for part in target["target_sources"] for path in part.get("sources", [])]
    sources = [Path(path).read_text() for path in paths if Path(path).name.startswith("test_")]
    return re.findall(r"^START_TEST\((\w+)", "".join(sources), re.MULTILINE)


def meson_tests(build, layer):
    """The programs whose name, suite or one of whose tests matches. A program runs as a whole."""
    targets = {target["id"]: target for target in introspect(build, "targets")}
    selected = []
    for test in introspect(build, "tests"):
        suites = [suite.partition(":")[2] for suite in test["suite"]]
        if ("sim" in suites) != (layer == "sim") or (layer == "sanitize" and "tidy" in suites):
            continue
        labels = [test["name"], *(suite for suite in suites if suite != "unit")]
        for target in test["depends"]:
            labels += [f"{test['name']}:{name}" for name in check_functions(targets[target])]
        is_row = tiers.name_filter().startswith(test["name"].lower() + ":")
        if is_row or any(tiers.matches(layer, label) for label in labels):
            selected.append(test)
    return selected


def ninja_targets(build, tests):
    needed = {target for test in tests for target in test["depends"]}
    return [
        os.path.relpath(os.path.realpath(target["filename"][0]), os.path.realpath(build))
        for target in introspect(build, "targets")
        if target["id"] in needed
    ]


def planted(program, names):
    return [name for name in names if tiers.includes("planted", f"{program}:{name}")]


def select(build, layer):
    if layer in ("unit", "sanitize", "sim"):
        return [test["name"] for test in meson_tests(build, layer)]
    if layer == "sanitize-targets":
        return ninja_targets(build, meson_tests(build, "sanitize"))
    if layer == "planted":
        return planted(layer, re.findall(r"BUG\((\w+), ", (TOP / "base/planted.h").read_text()))
    if layer == "planted_patches":
        return planted(layer, sorted(path.stem for path in TESTS.glob("sim/mutants/*.patch")))
    if layer == "limits-asan":
        tests = layer_cases("limits")
        return [test for test in tests if tiers.matching("asan", "limits", test.partition(":")[0])]
    if layer == "fuzz":
        names = sorted(path.stem.removeprefix("fuzz_") for path in TESTS.glob("fuzz/fuzz_*.c"))
        return [name for name in names if tiers.includes(layer, name)]
    from_runner = listed_by(TESTS / layer / "run.py") if layer in WITH_RUNNER else []
    return from_runner + layer_cases(layer)


if __name__ == "__main__":
    for found in select(*sys.argv[1:]):
        print(found)
