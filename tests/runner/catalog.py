"""Lists the tests of a layer without building or running them. The build must be configured."""

import ast
import functools
import json
import os
import re
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

import tags
from cases import stem_of
from layer_table import BUILD, LAYERS, TESTS, UsageError, is_within

# Programs that take their tests from tiers.includes(), and print them all with --list.
RUNNERS = {
    **{name: TESTS / name / "run.py" for name in ("lint", "field", "clients", "suites", "oracle")},
    "kafka": TESTS / "kafka" / "run.py",
    "restarts": TESTS / "restarts" / "run.py",
    "scale": TESTS / "scale" / "run.py",
    "systems": TESTS / "systems" / "run.py",
    "planted": TESTS / "sim" / "mutants" / "run.py",
}
THREADED = ("threads", "net_mailbox")  # the unit tests of code that several threads use
SEARCHES = ("everything", "sim_cluster", "fuzz")
GENERATES_CASES = re.compile(r'globals\(\)(\[f?"test_|\.update)|for_last|cases_for|"test_" \+')


@dataclass
class Test:
    layer: str
    name: str
    kind: str  # meson, script, runner, fuzz or search
    program: str  # the tests of one program run in one process
    source: Path | None = None
    tags: set = field(default_factory=set)
    labels: tuple = ()  # further names that a filter may match
    variant: str = ""  # the build, and the brokers' shards, where conditions.py has chosen them
    shards: int = 0
    has_delays: bool = False  # its brokers run under tests/chaos/delay_shim.c

    @property
    def run_name(self):
        """Its layer in the results."""
        build = {"sanitize": "-san", "threads": "-tsan"}.get(self.variant, "")
        return self.layer + build + ("-delays" if self.has_delays else "")

    @property
    def tier(self):
        return tags.tier_of(self.layer, self.tags)

    @property
    def is_linter(self):
        return (self.layer, self.kind) == ("lint", "runner")

    def is_in(self, tier):
        """Whether quick, default, ci, full or ecosystem runs it."""
        is_ecosystem = "ecosystem" in (self.tier, LAYERS[self.layer].tier)
        if tier in ("full", "ecosystem") and is_ecosystem != (tier == "ecosystem"):
            return False
        return is_within(self.tier, tier)

    def matches(self, text):
        text = text.lower()
        has_rows = self.kind == "meson" or self.layer == "kafka"  # that only a run can list
        is_row = has_rows and text.startswith(self.name.lower() + ":")
        names = (self.name, *self.labels)
        return is_row or any(text in f"{self.layer} {name}".lower() for name in names)


def listed_by(program):
    env = {key: value for key, value in os.environ.items() if key != "OTTLA_SELECTION"}
    command = [sys.executable, program, "--list"]
    done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=300)
    if done.returncode != 0:
        raise UsageError(f"{program} --list failed:\n{done.stderr}")
    return done.stdout.splitlines()


def flow_suffixes(node, constants):
    """The suffixes that an argument of @flow gives a case: see tests/console/harness.py."""
    if isinstance(node, ast.Starred):
        modes = constants[node.value.id].elts
        return [suffix for mode in modes for suffix in flow_suffixes(mode, constants)]
    if isinstance(node, ast.Call):
        return [node.args[0].value if node.args else ""]
    if node.id in constants:
        return flow_suffixes(constants[node.id], constants)
    return ["_with_login" if node.id == "LOGIN" else ""]


@functools.cache
def script_cases(path):
    """{case: tags}. cases.main() fails if the script has a case that is not found here."""
    source = path.read_text()
    module, cases = ast.parse(source, path), {}
    for node in module.body:
        if isinstance(node, ast.FunctionDef) and node.name.startswith("test_"):
            modes = tags.decorator_arguments(node, "flow")
            ends = [end for mode in modes for end in flow_suffixes(mode, tags.constants(module))]
            cases |= {node.name[5:] + end: tags.of_function(node, path) for end in ends or [""]}
    if GENERATES_CASES.search(source):
        cases = {name: cases.get(name, set()) for name in listed_by(path)}
    if not cases:
        raise UsageError(f"{path} has no case")
    tags.add_patterns(module, path, cases)
    return cases


def script_tests(layer, path):
    stem = stem_of(path)
    return [
        Test(layer, f"{stem}:{case}", "script", stem, path, set(own))
        for case, own in script_cases(path).items()
    ]


def introspect(build, what, key):
    listed = json.loads(Path(build, "meson-info", f"intro-{what}.json").read_text())
    return {one[key]: one for one in listed}


def check_functions(target):
    """The names of the Check tests in a program."""
    paths = [path for part in target["target_sources"] for path in part.get("sources", [])]
    sources = [Path(path).read_text() for path in paths if Path(path).name.startswith("test_")]
    return re.findall(r"^START_TEST\((\w+)", "".join(sources), re.MULTILINE)


def meson_tests(layer):
    """One test for each program, which runs as a whole."""
    targets = introspect(BUILD, "targets", "id")
    for name, test in introspect(BUILD, "tests", "name").items():
        suites = {suite.partition(":")[2] for suite in test["suite"]}
        is_in = {
            "unit": not suites & {"sim", "asan"},
            "sanitize": not suites & {"sim", "tidy"},
            "sim": "sim" in suites,
            "threads": name in THREADED,
        }
        if is_in[layer]:
            functions = [one for key in test["depends"] for one in check_functions(targets[key])]
            labels = (*suites - {"unit"}, *(f"{name}:{one}" for one in functions))
            yield Test(layer, name, "meson", name, labels=labels)


def runner_tests(layer):
    for line in listed_by(RUNNERS[layer]):
        name, *labels = line.split("\t")
        program = name.partition(":")[0] if layer in ("planted", "suites", "systems") else "run"
        yield Test(layer, name, "runner", program, RUNNERS[layer], labels=tuple(labels))


@functools.cache
def tests_of(layer):
    found = []
    if layer in ("unit", "sanitize", "sim", "threads"):
        found += meson_tests(layer)
    if layer in RUNNERS:
        found += runner_tests(layer)
    if layer == "fuzz":
        names = sorted(path.stem.removeprefix("fuzz_") for path in TESTS.glob("fuzz/fuzz_*.c"))
        found += [Test(layer, name, "fuzz", name, TESTS / "fuzz/run.sh") for name in names]
    if layer == "search":
        found += [Test(layer, name, "search", name, TESTS / "nightly/run.py") for name in SEARCHES]
    for path in sorted((TESTS / layer).glob("test_*.py")):
        found += script_tests(layer, path)
    for test in found:
        test.tags |= tags.listed(layer, test.name)
    return found
