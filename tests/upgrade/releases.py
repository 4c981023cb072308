"""The released brokers: each commit of releases.txt, built from the git history.

A binary is built once and kept in OTTLA_CACHE. If it is not there and the history lacks the commit
(a shallow clone, or no .git), the tests of that release are skipped, or fail with CI=true.

usage: releases.py [CASE..]      builds them all, or those that these cases name
"""
import functools
import math
import os
import shutil
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import toolchains
from ottla import TOP


def levels():
    """{commit: its highest format level}, the oldest first."""
    with open(os.path.join(HERE, "releases.txt")) as lines:
        rows = [line.split() for line in lines if line.strip() and not line.startswith("#")]
    return {commit: int(level) for commit, level in rows}


def commits():
    return list(levels())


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


def binary(commit):
    with toolchains.cached("release-" + commit, []) as (folder, new):
        if new:
            build(commit, folder)
    return os.path.join(folder, "ottla")


class Release(str):
    """The path of a release's binary."""

    is_first = False  # 0.1.0, which has format level 1 and none of the later features
    commit = ""
    level = 0

    @staticmethod
    def git(*words):
        done = subprocess.run(["git", "-C", TOP, *words], capture_output=True, text=True)
        if done.returncode != 0:
            raise toolchains.missing(f"the release's sources are needed: {done.stderr.strip()}")
        return done.stdout


def run_case(scenario, commit):
    try:
        release = Release(binary(commit))
        release.commit, release.level = commit, levels()[commit]
        release.is_first = commit == commits()[0]
        return scenario(release)
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why


def cases_for(selected, scenarios):
    """Cases for cases.main: NAME_from_COMMIT calls the scenario with the Release."""
    return {f"test_{name}_from_{commit[:7]}": functools.partial(run_case, scenario, commit)
            for commit in selected for name, scenario in scenarios.items()}


def for_each(**scenarios):
    return cases_for(commits(), scenarios)


def for_first(**scenarios):
    """For scenarios that need a node of format level 1."""
    return cases_for(commits()[:1], scenarios)


def for_later(**scenarios):
    return cases_for(commits()[1:], scenarios)


def for_levels(first, last=math.inf, /, **scenarios):
    """For the releases whose highest format level is in this inclusive range."""
    return cases_for([one for one, level in levels().items() if first <= level <= last], scenarios)


if __name__ == "__main__":
    try:
        named = " ".join(sys.argv[1:] or commits())
        print("\n".join(binary(commit) for commit in commits() if commit[:7] in named))
    except toolchains.Missing as missing:
        sys.exit(str(missing))
