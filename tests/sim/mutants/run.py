#!/usr/bin/env python3
"""Plants bugs in a copy of the tree, one at a time, and requires a test to find each.

    run.py [--work DIRECTORY] [NAME...]     the bugs whose name contains a NAME; default: all
    run.py --check                          only whether every patch still applies; prints TAP
    run.py --list

A bug is a file NAME.patch in this folder: a description, then

    Build: tests/sim/storage/sim_compaction         a ninja target
    Run: build/tests/sim/storage/sim_compaction 1 200      run in the copy; must fail

and a unified diff (`git diff -U1`). Line numbers are ignored: the old text of each hunk must occur
exactly once in its file. A bug counts as found only if the command passes without it.
The bugs of base/planted.h are branches instead, which the cluster simulator must find.
--work keeps the copy and its build between runs. --resume skips a bug that the same simulator or
unit test has found before.
"""

import argparse
import functools
import hashlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
sys.path.insert(0, str(ROOT / "tests" / "lib"))

import tiers
from kafka_peer import cache_dir
from results import add_row

TIMEOUT_S = 900
SIMULATOR = "tests/sim/cluster/sim_cluster"
OF_THE_RUN = ("OTTLA_RESULTS_TSV", "OTTLA_SEED")
SEEDS = 1000  # to find a bug of base/planted.h
CONTROL, NO_WARNINGS = "control", "no-warnings"  # in the copy


@dataclass
class Mutant:
    name: str
    target: str
    command: str
    hunks: list  # (path, old text, new text); none for a branch

    @property
    def test(self):
        return ("planted_patches:" if self.hunks else "planted:") + self.name


def parse(path):
    text = path.read_text()
    fields = dict(re.findall(r"^(Build|Run): (.*)$", text, re.M))
    hunks, file = [], None
    for line in text[text.index("\n--- ") :].splitlines(keepends=True):
        if line.startswith("+++ "):
            file = line.split()[1].removeprefix("b/")
        elif line.startswith("@@"):
            hunks.append([file, "", ""])
        elif hunks and not line.startswith(("--- ", "diff ", "index ")):
            kind, rest = (" ", line) if line == "\n" else (line[0], line[1:])
            hunks[-1][1] += rest if kind in " -" else ""
            hunks[-1][2] += rest if kind in " +" else ""
    return Mutant(path.stem, fields["Build"], fields["Run"], hunks)


def all_mutants():
    branches = re.findall(r"BUG\((\w+), ", (ROOT / "base" / "planted.h").read_text())
    return [parse(path) for path in sorted(HERE.glob("*.patch"))] + [
        Mutant(name, SIMULATOR, f"build/{SIMULATOR} --plant {name} 1 {SEEDS}", [])
        for name in branches
    ]


def patched(mutant, tree):
    """{path: new content}; raises ValueError if a hunk does not apply."""
    contents = {}
    for path, old, new in mutant.hunks:
        content = contents.get(path) or (tree / path).read_text()
        if content.count(old) != 1:
            raise ValueError(f"a hunk occurs {content.count(old)} times in {path}")
        contents[path] = content.replace(old, new)
    return contents


def copy_if_changed(source, target):
    if not os.path.exists(target) or Path(source).read_bytes() != Path(target).read_bytes():
        shutil.copy(source, target)


def prepare(tree, has_branches):
    def skipped(folder, names):
        return [
            name
            for name in names
            if name.startswith(".")
            or name == "node_modules"
            or os.path.isdir(os.path.join(folder, name, "meson-info"))
        ] + (["build"] if Path(folder) == ROOT else [])

    shutil.copytree(ROOT, tree, ignore=skipped, copy_function=copy_if_changed, dirs_exist_ok=True)
    (tree / NO_WARNINGS).write_text('#!/bin/sh\nexec "$@" -w\n')
    (tree / NO_WARNINGS).chmod(0o755)
    # With the flags of scripts/test, ccache has the objects of all unchanged files.
    options = {"werror": bool(shutil.which("ccache")), "planted": has_branches, "console": False}
    verb = "configure" if (tree / "build" / "build.ninja").exists() else "setup"
    setup = ["meson", verb, "--buildtype=release", "build"]
    setup += [f"-D{name}={str(value).lower()}" for name, value in options.items()]
    subprocess.run(setup, cwd=tree, check=True, stdout=subprocess.DEVNULL)


def build(tree, target):
    """A bug may cause warnings. Objects that were compiled without them stay out of the cache."""
    env = os.environ | {"CCACHE_PREFIX": str(tree / NO_WARNINGS), "CCACHE_READONLY": "1"}
    command = ["ninja", "-C", "build", target]
    done = subprocess.run(command, cwd=tree, env=env, capture_output=True, text=True)
    if done.returncode != 0:
        raise ValueError("it does not build: " + " ".join(done.stdout.splitlines()[-8:]))


@functools.cache
def build_control(tree, target):
    """Keeps the program without a patch in CONTROL, and returns its hash."""
    build(tree, target)
    copy = tree / CONTROL / target
    copy.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(tree / "build" / target, copy)
    return hashlib.sha256(copy.read_bytes()).hexdigest()


def failure(tree, command, folder):
    """What the command says when it fails with the programs of this folder; None if it passes."""
    # A planted bug's failures are not results of the run, and its seed is fixed.
    env = {key: value for key, value in os.environ.items() if key not in OF_THE_RUN}
    done = subprocess.run(
        shlex.split(command.replace("build/", folder + "/")),
        cwd=tree,
        env={**env, "OTTLA_BIN": str(tree / folder / "ottla")},
        capture_output=True,
        text=True,
        errors="replace",
        timeout=TIMEOUT_S,
    )
    output = done.stdout + done.stderr
    reasons = re.findall(r"^.*(?:fails|FAILED|^not ok|Assertion).*$", output, re.M)
    reasons.sort(key=lambda line: not re.search(r"seed \d+ fails", line))
    return None if done.returncode == 0 else (reasons or [f"exit status {done.returncode}"])[0]


@functools.cache
def control_failure(tree, command):
    return failure(tree, command, CONTROL)


def control_command(mutant, reason):
    """What must pass without the bug: only the failed seed, if the cluster simulator names it."""
    command = mutant.command.replace(f" --plant {mutant.name}", "")
    if seed := re.search(r"sim_cluster: seed (\d+) fails", reason):
        return f"{command.rsplit(maxsplit=2)[0]} {seed[1]} 1"
    return command if mutant.hunks else None  # the full tier runs a branch's seeds without it


def planted_failure(mutant, tree):
    if not mutant.hunks:
        return failure(tree, mutant.command, CONTROL)
    contents = patched(mutant, tree)
    originals = {path: (tree / path).read_text() for path in contents}
    try:
        for path, content in contents.items():
            (tree / path).write_text(content)
        build(tree, mutant.target)
        return failure(tree, mutant.command, "build")
    finally:
        for path, content in originals.items():
            (tree / path).write_text(content)


def hunt(mutant, tree):
    """What found the bug; raises ValueError if nothing did."""
    reason = planted_failure(mutant, tree)
    if reason is None:
        raise ValueError(f"survived `{mutant.command}`")
    if not mutant.hunks and re.fullmatch(r"exit status \d+", reason):  # a check raises a signal
        raise ValueError(f"the simulator did not run: {reason}")
    control = control_command(mutant, reason)
    if control and (other := control_failure(tree, control)):
        raise ValueError(f"`{control}` also fails without the bug: {other}")
    return reason[:200]


def hunt_or_reuse(mutant, tree, resumes):
    """The result of a compiled test depends only on its program and the bug."""
    key = f"{build_control(tree, mutant.target)} {mutant} {Path(__file__).read_text()}"
    entry = Path(cache_dir(), "planted", hashlib.sha256(key.encode()).hexdigest())
    if resumes and entry.exists():
        return "in an earlier run: " + entry.read_text()
    entry.unlink(missing_ok=True)
    reason = hunt(mutant, tree)
    if mutant.target != "ottla":
        entry.parent.mkdir(parents=True, exist_ok=True)
        entry.write_text(reason)
    return reason


def check(mutants):
    print(f"1..{len(mutants)}")
    failed = 0
    for number, mutant in enumerate(mutants, 1):
        try:
            print(f"ok {number} - {mutant.name}: applies to {', '.join(patched(mutant, ROOT))}")
        except (ValueError, OSError) as error:
            print(f"not ok {number} - {mutant.name}: {error}")
            failed += 1
    return 1 if failed else 0


def hunt_all(mutants, tree, resumes):
    prepare(tree, any(not mutant.hunks for mutant in mutants))
    status = 0
    for mutant in mutants:
        start = time.monotonic()
        try:
            verdict, note = "PASS", hunt_or_reuse(mutant, tree, resumes)
        except (ValueError, OSError, subprocess.TimeoutExpired) as error:
            verdict, note, status = "FAIL", error, 1
        add_row("planted", mutant.test, verdict, time.monotonic() - start, note)
    return status


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--check", action="store_true")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--resume", action="store_true")
    parser.add_argument("--work", type=Path)
    parser.add_argument("names", nargs="*", default=[""])
    options = parser.parse_args()
    mutants = [
        mutant
        for mutant in all_mutants()
        if tiers.includes(mutant.test) and any(name in mutant.name for name in options.names)
    ]
    if not mutants:
        parser.error("no planted bug has such a name")
    if options.list:
        print("\n".join(mutant.test for mutant in mutants))
        return 0
    if options.check:
        return check([mutant for mutant in mutants if mutant.hunks])
    with tempfile.TemporaryDirectory() as temporary:
        return hunt_all(mutants, (options.work or Path(temporary)).resolve(), options.resume)


if __name__ == "__main__":
    sys.exit(main())
