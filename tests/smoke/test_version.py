#!/usr/bin/env python3
"""`ottla --version` names the tree's version and its commit, and never an earlier release."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from ottla import BINARY, TOP


def output(*command, env=None):
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, env=env)
    assert (done.returncode, done.stderr) == (0, ""), done
    return done.stdout.strip()


def commit_of(tree, env=None):
    return output(Path(TOP, "cli", "build_commit.sh"), tree, env=env)


def find_all(pattern, path):
    return re.findall(pattern, Path(TOP, path).read_text(), re.M)


def tree_version():
    (version,) = find_all(r"^  version: '(\d+\.\d+\.\d+(?:-dev)?)',$", "meson.build")
    return version


def numbers(version):
    return [int(part) for part in version.removesuffix("-dev").split(".")]


def test_the_binary_prints_the_version_and_the_commit():
    # Any commit passes, because HEAD may have moved since the build.
    commit = r" \(commit [0-9a-f]{8}\)" if commit_of(TOP) else ""
    for flag in ("--version", "-V"):
        text = output(BINARY, flag)
        assert re.fullmatch(f"ottla {re.escape(tree_version())}{commit}", text), text


def test_the_version_is_above_every_release():
    version = tree_version()
    current, *releases = find_all(r"^## (.*)", "CHANGELOG.md")
    assert current == ("Unreleased" if version.endswith("-dev") else version), (current, version)
    assert numbers(version) > max(map(numbers, releases)), (version, releases)


def test_the_chart_has_the_version():
    found = find_all(r"^(?:version|appVersion): (.*)", "packaging/helm/ottla/Chart.yaml")
    assert found == [tree_version()] * 2, found


def test_the_commit_comes_only_from_the_trees_own_repository():
    if not shutil.which("git"):
        raise cases.Skip("git is not installed")
    with tempfile.TemporaryDirectory() as home:
        env = {"PATH": os.environ["PATH"], "HOME": home}

        def git(*words):
            author = ["-c", "user.name=test", "-c", "user.email=test@example.invalid"]
            return output("git", "-C", home, *author, *words, env=env)

        assert commit_of(home, env) == "", "no repository"
        git("init", "-q", "-b", "main")
        assert commit_of(home, env) == "", "no commit"
        git("commit", "-q", "--allow-empty", "-m", "first")
        git("worktree", "add", "-q", "--detach", "linked tree")
        for tree in (home, Path(home, "linked tree")):
            assert commit_of(tree, env) == git("rev-parse", "HEAD")[:8], tree
        inner = Path(home, "inner")
        inner.mkdir()
        assert commit_of(inner, env) == "", "inside another repository"
        (inner / "cut").symlink_to(shutil.which("cut"))
        assert commit_of(home, {"PATH": str(inner)}) == "", "no git"


if __name__ == "__main__":
    cases.main("smoke", globals())
