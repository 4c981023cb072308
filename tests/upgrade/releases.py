"""The releases of releases.txt, and their binaries, built from the git history.

A binary is built once and kept in OTTLA_CACHE. If it is not there and the history lacks the commit
(a shallow clone, or no .git), the tests that need it are skipped, or fail with CI=true.

usage: releases.py [CASE..]      builds the last release, unless none of these cases needs it
"""
import functools
import os
import shutil
import subprocess
import sys
import tempfile
from typing import NamedTuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import toolchains
from ottla import TOP


def build(commit, folder):
    with tempfile.TemporaryDirectory(prefix="ottla-release-") as source:
        archive = os.path.join(source, "source.tar")
        try:
            toolchains.run(["git", "-C", TOP, "archive", "-o", archive, commit])
        except toolchains.Missing as why:
            raise toolchains.missing(
                f"release {commit[:7]} is not in the git history: use a full clone, or run "
                f"`git fetch --unshallow` ({str(why).strip()})"
            ) from why
        subprocess.run(["tar", "xf", archive], cwd=source, check=True)
        # Meson rejects an option that the release does not have.
        no_console = ["-Dconsole=false"] if os.path.isdir(os.path.join(source, "console")) else []
        # A release that does not build is a failure, never a skip.
        for command in (
            [
                "meson",
                "setup",
                "--buildtype=release",
                "-Dtests=false",
                "-Dwerror=false",
                *no_console,
                "build",
            ],
            ["ninja", "--quiet", "-C", "build", "ottla"],
        ):
            subprocess.run(command, cwd=source, check=True, stdin=subprocess.DEVNULL)
        shutil.copy(os.path.join(source, "build", "ottla"), folder)


class Binary(str):
    """The path of a release's program."""

    commit = ""
    level = 0

    @staticmethod
    def git(*words):
        done = subprocess.run(["git", "-C", TOP, *words], capture_output=True, text=True)
        if done.returncode != 0:
            raise toolchains.missing(f"the release's sources are needed: {done.stderr.strip()}")
        return done.stdout


class Release(NamedTuple):
    version: str
    commit: str
    level: int

    def binary(self):
        with toolchains.cached("release-" + self.commit, []) as (folder, new):
            if new:
                build(self.commit, folder)
        found = Binary(os.path.join(folder, "ottla"))
        found.commit, found.level = self.commit, self.level
        return found


def read_all():
    with open(os.path.join(HERE, "releases.txt")) as lines:
        rows = [line.split() for line in lines if line.strip() and not line.startswith("#")]
    return [Release(version, commit, int(level)) for version, commit, level in rows]


ALL = read_all()
LAST = ALL[-1]
BY_VERSION = {release.version: release for release in ALL}
SUFFIX = "_with_" + LAST.version


def run_case(scenario):
    try:
        return scenario(LAST.binary())
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why


def for_last(**scenarios):
    """Cases for cases.main: NAME_with_VERSION calls the scenario with the last release's Binary."""
    return {f"test_{name}{SUFFIX}": functools.partial(run_case, scenario)
            for name, scenario in scenarios.items()}


if __name__ == "__main__":
    try:
        if SUFFIX in " ".join(sys.argv[1:] or [SUFFIX]):
            print(LAST.binary())
    except toolchains.Missing as missing:
        sys.exit(str(missing))
