#!/usr/bin/env python3
"""docs/reference/commands.md matches the program's help texts.

usage: test_commands_page.py [--write]        --write regenerates the page
"""

import difflib
import os
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from ottla import BINARY, TOP

PAGE = Path(TOP, "docs", "reference", "commands.md")
COMMAND = "tests/smoke/test_commands_page.py --write"
HEAD = f"""# Commands and options

<!-- Generated from the program's help texts by {COMMAND}. -->

This page has the text of `ottla help COMMAND` for each command. [Command-line tools](tools.md) has
the rules behind them. Words in brackets after an option name the subcommands or other options that
it goes with.
"""
# An option that this many commands describe in the same words is described once.
COMMON_FROM = 5
# It has no help text, because it reads the command line of another program.
WITHOUT_HELP = "redpanda"
LIST = re.compile(r"^(Commands|Options):\n((?:  .*\n)+)", re.M)

Row = tuple[str, str]


def help_of(word: str) -> str:
    return subprocess.check_output([BINARY, "help", word], text=True, stdin=subprocess.DEVNULL)


def rows(text: str) -> list[Row]:
    """(term, description) of an indented list. A description may start on the next line."""
    found = []
    for entry in re.split(r"^  (?=\S)", text, flags=re.M)[1:]:
        term, description = re.split(r"\s{2,}", entry, maxsplit=1)
        found.append((term, " ".join(description.split())))
    return found


def lists(text: str) -> dict[str, list[Row]]:
    return {title: rows(body) for title, body in LIST.findall(text)}


def prose(text: str) -> str:
    """Escapes what Markdown would interpret, outside the text's own code spans."""
    parts = re.split(r"(`[^`]*`)", " ".join(text.split()))
    parts[::2] = [re.sub(r"[\\<*$]|__", escaped, part) for part in parts[::2]]
    return "".join(parts)


def escaped(match: re.Match[str]) -> str:
    return "".join("\\" + character for character in match[0])


def table(title: str, entries: list[Row]) -> str:
    cells = [(f"`{term}`", prose(description)) for term, description in entries]
    lines = [" | ".join(cell.replace("|", "\\|") for cell in row) for row in cells]
    return f"| {title} | meaning |\n|---|---|\n" + "".join(f"| {line} |\n" for line in lines)


def fenced(text: str) -> str:
    return f"```text\n{text.strip()}\n```\n"


def section(text: str, common: list[Row]) -> list[str]:
    """The paragraphs for one help text. One without lists stays as it is."""
    found = lists(text)
    if not found:
        return [fenced(text)]
    purpose, usage = LIST.sub("", text).split("Usage: ")
    parts = [prose(purpose) + "\n", fenced(usage)]
    if "Commands" in found:
        parts.append(table("subcommand", found["Commands"]))
    if own := [row for row in found["Options"] if row not in common]:
        parts.append(table("option", own))
    shared = [f"`{re.split('[, ]', row[0])[0]}`" for row in found["Options"] if row in common]
    return [*parts, f"[Common options](#common-options): {', '.join(shared)}.\n"]


def current_page() -> str:
    own, tools = help_of("all").split("\nKafka's tools")
    names = dict.fromkeys(re.findall(r"^  ottla ([a-z][a-z-]+)", own, re.M))
    texts = {name: help_of(name) for name in sorted(names) if name != WITHOUT_HELP}
    counts = Counter(row for text in texts.values() for row in lists(text).get("Options", []))
    common = [row for row, count in counts.items() if count >= COMMON_FROM]

    parts = [HEAD, *re.findall(r"^Exit codes: .*\n", own, re.M)]
    parts += ["## Common options\n", table("option", common)]
    for name, text in texts.items():
        if not re.fullmatch(r"Usage:\n.*\n", text):
            parts += [f"## ottla {name}\n", *section(text, common)]
    short = [
        line.strip()
        for line in re.findall(r"^  ottla .*", own, re.M)
        if f"## ottla {line.split()[1]}\n" not in parts
    ]
    parts += ["## Other commands\n", fenced("\n".join(short))]
    purpose, listed = tools.split(":\n\n")
    parts += ["## Kafka's tools\n", f"Kafka's tools{purpose}.\n", table("tool", rows(listed))]
    return "\n".join(parts)


def test_page_is_current() -> None:
    changes = list(difflib.unified_diff(PAGE.read_text().splitlines(), current_page().splitlines()))
    assert not changes, f"run {COMMAND}\n" + "\n".join(changes)


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        PAGE.write_text(current_page())
    else:
        cases.main("smoke", globals())
