#!/usr/bin/env python3
"""The programs in examples/, set up and run with the commands of their README."""

import json
import os
import re
import shutil
import subprocess
import sys
import zlib
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / one) for one in ("lib", "tidy")]

import cases
import toolchains
from ottla import TOP
from terminal import Terminal, matches, steps
from tree import tracked

EXAMPLES = Path(TOP, "examples")
PAGE = (EXAMPLES / "README.md").read_text()


def commands(language):
    """(setup, the command of the program "produce") from the page's table."""
    return re.search(rf"^\| \[`{language}`.* `(.*)` \| `(.*)` \|$", PAGE, re.M).groups()


def translated(command, language):
    """The page shows Python's commands."""
    program = re.fullmatch(commands("python")[1].replace("produce", r"(\w+)"), command)
    if not program:
        return command
    own = commands(language)[1]
    return own.replace("produce", program[1]).replace("Produce", program[1].title())


def environment(language):
    env = toolchains.tool_environment() if language in ("go", "node") else dict(os.environ)
    return env | {"MAVEN_OPTS": env.get("MAVEN_OPTS", "") + " -XX:TieredStopAtLevel=1"}


def copy_after(command, language):
    """A copy of the language's folder, in which the command has succeeded."""
    wanted = re.compile(rf"examples/({language}/.*|\w+\.(avsc|yaml))")
    names = [name for name in tracked(TOP) if wanted.fullmatch(name)]
    kind = f"examples-{language}-{zlib.crc32(command.encode()):x}"
    with toolchains.cached(kind, [Path(TOP, name) for name in names]) as (folder, is_new):
        copy = Path(folder, "examples", language)
        if is_new:
            for name in names:
                Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(Path(TOP, name), Path(folder, name))
            subprocess.run(command, shell=True, cwd=copy, env=environment(language), check=True)
    return copy


def check_step(terminal, command, shown):
    terminal.start(command)
    if command.endswith("&"):
        terminal.read_until(lambda: matches(shown, terminal.lines()))
        terminal.finish()
        return
    if "^C" in shown:
        terminal.read_until(lambda: len(terminal.lines()) >= len(shown) - 1 or terminal.status())
        terminal.interrupt()
    lines = terminal.finish((0, 130))  # a JVM reports Ctrl-C in its status
    assert sorted(filter(None, lines)) == sorted(one for one in shown if one != "^C"), lines


def follow(language):
    folder = copy_after(commands(language)[0], language)
    before, queue, after = (
        [(translated(command, language), shown) for command, shown in steps(part)]
        for part in re.split("## Work on a queue|## Log in", PAGE)
    )
    with Terminal(cwd=folder, env=environment(language)) as terminal:
        terminal.run("alias java='java -XX:TieredStopAtLevel=1 -XX:-UsePerfData'")
        for step in before + (queue if language == "python" else []):
            check_step(terminal, *step)
        for name in "kitchen", "billing":
            group = json.loads("".join(terminal.run(f"ottla group describe {name} --json")))
            assert sum(one["committed"] or 0 for one in group["partitions"]) == 3, group
            assert not group["members"], group
        terminal.run("ottla produce orders -k carol soup")
        restart = translated(".venv/bin/python transaction.py", language)
        check_step(terminal, restart, ["Billed soup", "^C"])
        for step in after:
            check_step(terminal, *step)
        rejected = terminal.run("SHOP_PASSWORD=wrong " + after[-1][0], (1,))
        assert "authentication" in "".join(rejected).lower(), rejected


@cases.tag("ci")
def test_python():
    follow("python")


@cases.tag("slow", "jvm")
def test_java():
    follow("java")


@cases.tag("go")
def test_go():
    follow("go")


@cases.tag("node")
def test_node():
    follow("node")


@cases.tag("slow", "jvm", "go", "node")
def test_the_sources_pass_their_linters():
    """The layer `lint` checks the Python programs."""
    copy_after("mvn -q -B fmt:check", "java")
    copy_after("go vet ./... && ! go fmt ./... | grep .", "go")
    copy_after("npm ci --include=dev && npm run lint", "node")


if __name__ == "__main__":
    cases.main("clients", globals())
