#!/usr/bin/env python3
"""The manual's links lead somewhere, as do the pages that programs name, and it keeps its order."""

import os
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from ottla import TOP

ROOT = Path(TOP).resolve()
DOCS = ROOT / "docs"
SOURCES = """base bench broker cli client console/src io packaging protocol raft schema scripts
features security server storage Dockerfile docker-compose.yml""".split()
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


def is_broken(target):
    path, _, anchor = target.partition("#")
    return not (ROOT / path).exists() or (anchor and anchor not in anchors(ROOT / path))


def test_the_indexes_list_every_page():
    for index, pages in (("README.md", "[gr]*/*.md"), ("internals/README.md", "internals/*.md")):
        page = DOCS / index
        missing = {*DOCS.glob(pages)} - {page, *(path for path, _ in links(page))}
        assert not missing, missing


def test_the_source_names_pages_that_exist():
    search = ["grep", "-rIohE", r"docs/[a-z/-]+\.md(#[a-z0-9-]+)?", "--exclude-dir=node_modules"]
    named = {*subprocess.check_output([*search, *SOURCES], cwd=ROOT, text=True).split()}
    assert len(named) > 30
    assert not [one for one in named if is_broken(one)]


def test_the_guide_is_about_the_product_of_today():
    history = r"\b0\.[1-6]\.0\b|format level \d\b|\btests/|\w\.[ch]\b"
    found = {page.name: re.findall(history, page.read_text()) for page in DOCS.glob("guide/*.md")}
    assert found and not any(found.values()), found


def test_users_need_no_internals():
    linked = [(page, path) for page in DOCS.glob("[gr]*/*.md") for path, _ in links(page)]
    assert linked and not [one for one in linked if one[1].parent.name == "internals"]


if __name__ == "__main__":
    cases.main("smoke", globals())
