#!/usr/bin/env python3
"""scripts/site builds every page of the manual and a search index, and finds broken links."""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from ottla import TOP

TAGS = {"*": "node"}


def site(top, folder):
    return subprocess.run([Path(top, "scripts/site"), folder], capture_output=True, text=True)


def contents(folder):
    files = (path for path in Path(folder).rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


def test_every_page_keeps_its_name_and_two_builds_are_equal():
    with tempfile.TemporaryDirectory() as home:
        done = site(TOP, home)
        assert done.returncode == 0, done.stderr
        first, docs = contents(home), Path(TOP, "docs")
        pages = {str(one.relative_to(docs).with_suffix(".html")) for one in docs.rglob("*.md")}
        internals = {one for one in pages if one.startswith("internals/")}
        assert pages - first.keys() == {"README.html", *internals} and "index.html" in first
        (index,) = (text for name, text in first.items() if name.startswith("searchindex"))
        assert b"reference/logins.html#" in index and b"internals/raft.html" not in index
        assert site(TOP, home).returncode == 0 and contents(home) == first


def test_a_broken_link_fails_and_no_other_folder_is_replaced():
    with tempfile.TemporaryDirectory() as home:
        copy = Path(home, "copy")
        listed = ["git", "ls-files", "--cached", "--others", "--exclude-standard"]
        for name in subprocess.check_output(listed, cwd=TOP, text=True).splitlines():
            (copy / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(Path(TOP, name), copy / name)
        page = copy / "docs/reference/tls.md"
        text = page.read_text()
        for link in ("nowhere.md", "logins.md#nowhere", "#nowhere"):
            page.write_text(f"{text}\nSee [this]({link}).\n")
            done = site(copy, Path(home, "site"))
            assert done.returncode == 1 and "nowhere" in done.stderr, (link, done.stderr)
        assert not Path(home, "site").exists()
        assert "other files" in site(copy, copy).stderr and page.exists()


if __name__ == "__main__":
    cases.main("lint", globals())
