"""Installs and builds what the selected tests need, and no more."""

import os
import shutil
import subprocess
import sys

import catalog
import pytest_setup
import toolchains
from layer_table import BUILD, LAYERS, TESTS, TOP, build_dir, is_within
from plan import variant_of

PACKAGES = (
    "python3-venv procps git util-linux iproute2 e2fsprogs xfsprogs kcat openssl curl "
    "mosquitto-clients ca-certificates check ccache exfatprogs exfat-fuse"
)
JAVA = "default-jdk-headless maven libzookeeper-java"
VARIANT_OPTIONS = {
    "sanitize": ["-Db_sanitize=address,undefined"],
    "threads": ["-Db_sanitize=thread"],
    "coverage": ["-Db_coverage=true", "-Doptimization=g", "-Ddebug=false"],
}
# The programs that a file of cases runs besides the broker.
PROGRAMS = {
    "acl_decisions": "tests/unit/broker/acl_decide",
    "assignments": "tests/unit/broker/coordinator/group/assign",
    "core_alone": "tests/unit/server/core_alone",
    "java_decisions": "tests/unit/broker/java_decide",
}
RUNTIMES = {"java": "jvm", "javac": "jvm", "keytool": "jvm", "mvn": "jvm", "go": "go"}


def shell(*words, stdout=None):
    """Calls a function of scripts/parts/common.sh, which explains its own failure."""
    script = 'set -euo pipefail; . "$1"; shift; "$@"'
    command = ["bash", "-c", script, "test", TOP / "scripts/parts/common.sh", *words]
    done = subprocess.run(command, stdout=stdout, text=True)
    if done.returncode:
        sys.exit(1)
    return done.stdout


def for_tests():
    """Meson's options."""
    return "-Dtests=true", shell("werror_option", stdout=subprocess.PIPE).strip()


def configure():
    bundler = [] if os.environ.get("OTTLA_CONSOLE") == "false" else ["esbuild"]
    shell("install_build_packages", *PACKAGES.split(), *bundler)
    shell("build_product", BUILD, "build.ninja", "--buildtype=release", *for_tests())


def packages_of(tests):
    names = {LAYERS[test.layer].packages for test in tests}
    if any(LAYERS[one.layer].uses_java and not is_within(one.tier, "default") for one in tests):
        names.add(JAVA)
    return sorted(set(" ".join(names).split()))


def targets_of(tests):
    """{build variant: ninja targets}"""
    entries = catalog.introspect(BUILD, "tests", "name")
    targets = catalog.introspect(BUILD, "targets", "id")
    found = {}
    for test in tests:
        if test.layer == "fuzz" or test.is_linter:
            continue
        keys = entries[test.name]["depends"] if test.name in entries else []
        paths = [os.path.relpath(targets[key]["filename"][0], BUILD) for key in keys]
        found.setdefault(variant_of(test), set()).update(paths or ["ottla"])
        if program := PROGRAMS.get(test.name.partition(":")[0]):
            found.setdefault("", set()).add(program)
    return found


def build(variant, targets):
    if variant:
        settings = ["--buildtype=debugoptimized", "-Db_lundef=false", *VARIANT_OPTIONS[variant]]
        shell("build_product", build_dir(variant), "build.ninja", *settings, *for_tests())
    shell("logged", "ninja", "-C", build_dir(variant), *sorted(targets))


def install_pytest():
    try:
        shell("ln", "-sf", pytest_setup.install() / "bin/pytest", BUILD / "pytest")
    except toolchains.Missing as why:
        sys.exit(f"test: cannot install pytest: {why}")


def use(*names):
    try:
        toolchains.use(*names)
    except toolchains.Missing as why:
        sys.exit(f"test: {why}")


def prepare(tests):
    layers = {test.layer for test in tests}
    shell("install_packages", *packages_of(tests))
    if any(test.kind != "meson" for test in tests):
        install_pytest()
    if "lint" in layers:
        use("node")
    if JAVA.split()[0] in packages_of(tests):
        use("java", "mvn")
    for variant, targets in sorted(targets_of(tests).items()):
        build(variant, targets)
    fuzzed = [test.name for test in tests if test.layer == "fuzz"]
    if fuzzed or any((test.layer, test.name) == ("search", "fuzz") for test in tests):
        shell("say", "building the fuzz targets")
        shell("logged", TESTS / "fuzz" / "run.sh", build_dir("fuzz"), "build", *fuzzed)
    if "upgrade" in layers:
        shell("say", "building the last release, unless it is cached")
        # If that fails, each case says why.
        names = [test.name for test in tests if test.layer == "upgrade"]
        command = [sys.executable, TESTS / "upgrade/releases.py", *names]
        subprocess.call(command, stdout=subprocess.DEVNULL)
    if "release" in layers and os.geteuid() == 0 and "OTTLA_DIST" not in os.environ:
        shutil.rmtree(BUILD / "dist", ignore_errors=True)  # so that a failed build fails each case
        subprocess.call([TOP / "scripts/release", "--output", BUILD / "dist"], stdout=sys.stderr)


def hide_runtimes(tasks, folder):
    """Makes a test of the default tier fail if it starts a runtime that the tier does not install,
    also on a machine that has it."""
    folder.mkdir(exist_ok=True)
    for program, tag in RUNTIMES.items():
        message = f"a case that runs {program} needs the tag {tag}"
        (folder / program).write_text(f"#!/bin/sh\necho '{message}' >&2\nexit 127\n")
        (folder / program).chmod(0o755)
    for task in tasks:
        if all(is_within(test.tier, "default") for test in task.tests):
            task.env |= {"PATH": f"{folder}:{os.environ['PATH']}", "OTTLA_NO_RUNTIMES": "1"}
