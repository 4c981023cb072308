#!/usr/bin/env python3
"""Every phrase of the log that the manual quotes is in the product's source."""

import os
import re
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from log_check import catalogue

TOP = Path(__file__).resolve().parents[2]
TOKEN = re.compile(r"/\*.*?\*/|'(?:[^'\\]|\\.)'|((?:\"(?:[^\"\\\n]|\\.)*\"[\s\\]*)+)", re.S)


def string_literals():
    """The product's string literals, adjacent ones joined; comments do not count."""
    folders = ("base", "io", "security", "storage", "raft", "broker", "client", "features")
    for folder in (*folders, "server", "cli"):
        for path in (TOP / folder).rglob("*.[ch]"):
            for literal in TOKEN.findall(path.read_text()):
                yield re.sub(r'"[\s\\]*"', "", literal)


def test_quoted_fragments_are_in_the_source():
    page = (TOP / "docs/reference/log-messages.md").read_text()
    cells = [row.split("|")[1] for row in page.splitlines() if row.startswith("| `")]
    fragments = [fragment for cell in cells for fragment in re.findall("`([^`]+)`", cell)]
    assert len(fragments) > 20, fragments
    fragments += [one.strip() for kind in catalogue.kinds() for one in kind.log.split("|")]
    source = "\n".join(string_literals())
    missing = [fragment for fragment in fragments if fragment not in source]
    assert not missing, missing


if __name__ == "__main__":
    cases.main("smoke", globals())
