#!/usr/bin/env python3
"""The manual's links lead somewhere, and its index leads to every page."""

import os
import re
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from ottla import TOP

ROOT = Path(TOP).resolve()
PAGES = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), ROOT / "examples/README.md"]


def links(page):
    """(file, anchor) of each link within the project."""
    prose = re.sub(r"```.*?```|`[^`]*`", "", page.read_text(), flags=re.S)
    for target in re.findall(r"\]\((?!https?:)([^)\s]+)\)", prose):
        path, _, anchor = target.partition("#")
        yield (page.parent / path).resolve() if path else page, anchor


def anchors(page):
    headings = re.findall(r"^#+ (.*)", page.read_text(), re.M)
    return {re.sub(r"[^\w -]", "", one.lower()).replace(" ", "-") for one in headings}


def test_every_link_has_its_target():
    found = [(page, *link) for page in PAGES for link in links(page)]
    broken = [
        f"{page.name}: {path.name}#{anchor}"
        for page, path, anchor in found
        if not path.exists() or (anchor and anchor not in anchors(path))
    ]
    assert len(found) > 100 and not broken, broken


def test_the_index_lists_every_page():
    index = ROOT / "docs/README.md"
    missing = {*ROOT.glob("docs/**/*.md")} - {index, *(path for path, _ in links(index))}
    assert not missing, missing


if __name__ == "__main__":
    cases.main("smoke", globals())
