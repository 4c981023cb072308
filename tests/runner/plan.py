"""Groups the selected tests into tasks. A task is one process in the queue."""

import collections
import functools
import os
import sys
from dataclasses import dataclass, field
from pathlib import Path

import catalog
import conditions
import tags
from layer_table import BUILD, LAYERS, build_dir, is_within

CORE = 3  # the slots of a task that keeps one core busy
# These run several programs at once and measure time, or share one container store.
ALONE = ("scale", "aged", "suites", "kafka", "containers", "release", "search")
SANITIZER_OPTIONS = {
    # The libraries that inject faults are preloaded before ASan's.
    "ASAN_OPTIONS": "detect_stack_use_after_return=1:verify_asan_link_order=0",
    "UBSAN_OPTIONS": "print_stacktrace=1:halt_on_error=1",
    "TSAN_OPTIONS": "halt_on_error=1",
}


@dataclass
class Task:
    tests: list
    argv: list
    env: dict = field(default_factory=dict)
    cwd: Path | None = None
    binaries: list = field(default_factory=list)  # the programs under test
    timeout_s: int = 900  # ends a task that hangs
    slots: int = 1
    is_alone: bool = False
    round: int = 1

    @property
    def layer(self):
        return self.tests[0].layer

    @property
    def title(self):
        return " ".join(group_of(self.tests[0]))


def group_of(test):
    return test.run_name, test.program, *sorted(test.tags & {"asan", "realtime"})


def variant_of(test):
    is_sanitized = "asan" in test.tags or (test.layer, test.name) == ("search", "everything")
    return test.variant or ("sanitize" if is_sanitized else LAYERS[test.layer].variant)


def broker_of(test):
    chosen = None if variant_of(test) else os.environ.get("OTTLA_BIN")
    return Path(chosen or build_dir(variant_of(test)) / "ottla").absolute()


@functools.cache
def meson_entries(build):
    return catalog.introspect(build, "tests", "name")


def meson_task(test, short):
    build = build_dir(variant_of(test))
    entry = meson_entries(build)[test.name]
    program, *arguments = entry["cmd"]
    env = {
        "CK_TAP_LOG_FILE_NAME": "-",
        "CK_VERBOSITY": "silent",
        "CK_TIMEOUT_MULTIPLIER": "10",  # Check's limit is in real time, and tasks share the cores
        "MALLOC_PERTURB_": "165",  # `meson test` sets a random value
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "detect_leaks=1"),
        "UBSAN_OPTIONS": os.environ.get("UBSAN_OPTIONS", "print_stacktrace=1:halt_on_error=1"),
        **entry["env"],
    }
    binaries = [Path(program)] if entry["depends"] else []
    return Task(
        [test], [program, *(short or arguments)], env, build, binaries, 10 * entry["timeout"]
    )


def fuzz_task(test, options):
    build, seconds = build_dir("fuzz"), "20" if options.is_full_size else "0"
    env = {"OTTLA_FUZZ_SEED": str(options.seed)}
    program = build / "tests" / "fuzz" / f"fuzz_{test.name}"
    return Task([test], [test.source, build, seconds, test.name], env, binaries=[program])


def python_task(tests, short, options):
    first = tests[0]
    task = Task(tests, [sys.executable, first.source], binaries=[broker_of(first)])
    task.env = {"OTTLA_BIN": str(broker_of(first))}
    task.env["OTTLA_BUILT"] = str(build_dir(""))
    if variant_of(first):
        task.env["OTTLA_VARIANT"] = variant_of(first)
        for name, ours in SANITIZER_OPTIONS.items():
            task.env[name] = f"{ours}:{os.environ.get(name, '')}"
    if first.shards:
        task.env["OTTLA_TEST_SHARDS"] = str(first.shards)
    if first.has_delays:
        task.env["OTTLA_TEST_DELAYS"] = "1"
    if first.layer == "kafka":
        task.env["OTTLA_METHOD"] = options.only.partition(":")[2]
    if first.kind == "script":
        task.argv += [*short, *(test.name.partition(":")[2] for test in tests)]
        task.env["OTTLA_CASE_COUNT"] = str(len(catalog.script_cases(first.source)))
        task.timeout_s = 3600 if options.is_full_size else 1200
    elif first.kind == "search":
        task.argv += [BUILD, str(options.minutes), first.name]
        task.timeout_s = options.minutes * 60 + 3600
    else:
        task.argv += [BUILD] if first.layer == "lint" else []
        task.argv += ["--resume"] if first.layer == "planted" and not options.runs_again else []
        task.timeout_s = 6 * 3600 if options.is_full_size else 3600
    return task


def slots_of(tests, options):
    """Most cases wait for most of their time, so three share a core."""
    first = tests[0]
    if first.kind == "meson":
        return CORE if first.layer == "sim" and options.is_full_size else 1
    if first.kind == "runner" or not all(is_within(test.tier, "ci") for test in tests):
        return CORE
    is_heavy = first.layer == "console" or any(test.tags & {"jvm", "go", "asan"} for test in tests)
    return 2 if is_heavy else 1


def task_of(tests, options):
    first = tests[0]
    options = conditions.sized_for(first, options)
    short = [] if options.is_full_size else tags.short_arguments(first.layer, first.program)
    if first.kind == "meson":
        task = meson_task(first, short)
    elif first.kind == "fuzz":
        task = fuzz_task(first, options)
    else:
        task = python_task(tests, short, options)
    task.env["OTTLA_TIER"] = "full" if options.is_full_size else options.tier
    task.env["OTTLA_SEED"] = str(options.seed)
    task.is_alone = "realtime" in first.tags or first.layer in ALONE
    task.slots = min(slots_of(tests, options), options.slots)
    return task


def tasks_of(tests, options):
    groups = collections.defaultdict(list)
    for test in tests:
        groups[group_of(test)].append(test)
    return [task_of(group, options) for group in groups.values()]
