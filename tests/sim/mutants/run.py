#!/usr/bin/env python3
"""Plants bugs in a copy of the tree, one at a time, and requires a test to find each. Prints TAP.

    run.py [--work DIRECTORY] [NAME...]     the patches whose name contains a NAME; default: all
    run.py --check                          only whether every patch still applies

A bug is a file NAME.patch in this folder: a description, then

    Build: tests/sim/storage/sim_compaction         ninja targets
    Run: build/tests/sim/storage/sim_compaction 1 200      run in the copy; must fail

and a unified diff (`git diff -U1`). Line numbers are ignored: the old text of each hunk must occur
exactly once in its file. A bug counts as found only if the command passes without it.
--work keeps the copy and its build between runs.
"""

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
TIMEOUT_S = 900


@dataclass
class Mutant:
    name: str
    targets: tuple
    command: str
    hunks: list  # (path, old text, new text)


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
    return Mutant(path.stem, tuple(fields["Build"].split()), fields["Run"], hunks)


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


def prepare(tree):
    def skipped(folder, names):
        return [
            name
            for name in names
            if name.startswith(".")
            or name == "node_modules"
            or os.path.isdir(os.path.join(folder, name, "meson-info"))
        ] + (["build"] if Path(folder) == ROOT else [])

    shutil.copytree(ROOT, tree, ignore=skipped, copy_function=copy_if_changed, dirs_exist_ok=True)
    if not (tree / "build" / "build.ninja").exists():
        setup = ["meson", "setup", "--buildtype=release", "-Dwerror=false", "-Dconsole=false"]
        subprocess.run([*setup, "build"], cwd=tree, check=True, stdout=subprocess.DEVNULL)


def failure(mutant, tree):
    """What the command says when it fails; None if it passes."""
    build = subprocess.run(
        ["ninja", "-C", "build", *mutant.targets], cwd=tree, capture_output=True, text=True
    )
    if build.returncode != 0:
        raise ValueError("it does not build: " + " ".join(build.stdout.splitlines()[-8:]))
    # The failures that a planted bug causes are not results of the run.
    env = {key: value for key, value in os.environ.items() if key != "OTTLA_RESULTS_TSV"}
    done = subprocess.run(
        shlex.split(mutant.command),
        cwd=tree,
        env={**env, "OTTLA_BIN": str(tree / "build" / "ottla")},
        capture_output=True,
        text=True,
        errors="replace",
        timeout=TIMEOUT_S,
    )
    reasons = re.findall(r"^.*(?:fails|^not ok|Assertion).*$", done.stdout + done.stderr, re.M)
    return None if done.returncode == 0 else (reasons or [f"exit status {done.returncode}"])[0]


def hunt(mutant, tree, passing):
    """What found the bug; raises ValueError if nothing did."""
    contents = patched(mutant, tree)
    if mutant.command not in passing and (reason := failure(mutant, tree)):
        raise ValueError(f"the command fails without the bug: {reason}")
    passing.add(mutant.command)
    originals = {path: (tree / path).read_text() for path in contents}
    try:
        for path, content in contents.items():
            (tree / path).write_text(content)
        reason = failure(mutant, tree)
    finally:
        for path, content in originals.items():
            (tree / path).write_text(content)
    if reason is None:
        raise ValueError(f"survived `{mutant.command}`")
    return reason[:200]


def report(mutants, judge):
    print(f"1..{len(mutants)}", flush=True)
    failed = 0
    for number, mutant in enumerate(mutants, 1):
        try:
            print(f"ok {number} - {mutant.name}: {judge(mutant)}", flush=True)
        except (ValueError, OSError, subprocess.TimeoutExpired) as error:
            print(f"not ok {number} - {mutant.name}: {error}", flush=True)
            failed += 1
    return 1 if failed else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--check", action="store_true")
    parser.add_argument("--work", type=Path)
    parser.add_argument("names", nargs="*")
    options = parser.parse_args()
    mutants = [
        parse(path)
        for path in sorted(HERE.glob("*.patch"))
        if not options.names or any(name in path.stem for name in options.names)
    ]
    if not mutants:
        parser.error("no patch has such a name")
    if options.check:
        return report(mutants, lambda mutant: "applies to " + ", ".join(patched(mutant, ROOT)))
    with tempfile.TemporaryDirectory() as temporary:
        tree = (options.work or Path(temporary)).resolve()
        passing = set()
        prepare(tree)
        return report(mutants, lambda mutant: hunt(mutant, tree, passing))


if __name__ == "__main__":
    sys.exit(main())
