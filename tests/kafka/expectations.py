"""Reads classes.txt and expected.txt, and judges the result of a test by them."""

import functools
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
KINDS = ("differs", "wording", "timing", "waived", "inapplicable")
VERDICTS = {"passed": "PASS", "waived": "PASS", "failed": "FAIL"}  # the other outcomes are SKIP


class Entry(NamedTuple):
    kind: str
    reason: str
    pattern: str


def indented_lines(name):
    """Yields (heading, words) for each indented line of a file."""
    heading = None
    for line in (HERE / name).read_text().splitlines():
        if line.startswith(" "):
            yield heading, line.split()
        elif line and not line.startswith("#"):
            heading = line


@functools.cache
def classes():
    """{simple name: full name}"""
    lines = indented_lines("classes.txt")
    return {name: f"{package}.{name}" for package, names in lines for name in names}


@functools.cache
def entries():
    found = []
    for heading, (name, *tests) in indented_lines("expected.txt"):
        kind, _, reason = heading.partition(": ")
        if kind not in KINDS or not reason or name not in classes() or not tests:
            raise ValueError(f"expected.txt: bad entry for {name} under '{heading}'")
        found += [Entry(kind, reason, f"{name}:{test}") for test in tests]
    return found


def entry_of(test):
    """The first entry for CLASS:METHOD or CLASS:METHOD#RUN, or None."""
    for entry in entries():
        if fnmatchcase(test, entry.pattern) or fnmatchcase(test, entry.pattern + "#*"):
            return entry
    return None


def judge(result, entry):
    """(outcome, note). The outcome is passed, failed or one of KINDS."""
    kind, notes = entry and entry.kind, result.notes
    if "crash" in notes:
        return "failed", notes["crash"]
    if result.status == "SUCCESSFUL":
        if "wording" not in notes:
            is_stale = kind in ("differs", "wording")
            return ("failed", "passes, but expected.txt lists it") if is_stale else ("passed", "")
        if kind in ("waived", "timing"):
            return "waived", entry.reason
    elif "inapplicable" in notes or result.status == "ABORTED":
        return "inapplicable", notes.get("inapplicable", result.message)
    if kind not in (None, "waived"):  # an inapplicable test may fail before it can be skipped
        return kind, entry.reason
    return "failed", result.message or notes["wording"]
