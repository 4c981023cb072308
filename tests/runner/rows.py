"""Reads the result rows of a finished task. A task that died or left out a test has a FAIL row."""

import re
from typing import NamedTuple

from jobs import SKIP_STATUS
from ottla import SANITIZER

# "ok 3 - tests/unit/x/test_y.c:core:test_name: Passed" from Check, "not ok 2 - name" from others
TAP = re.compile(r"(not ok|ok) \d+ - (\S.*)")
PLAN = re.compile(r"^1\.\.(\d+)", re.M)
CAUSE = re.compile(r"ERROR: |WARNING: ThreadSanitizer|runtime error:|Assertion|seed \d+ fails")


class Row(NamedTuple):
    layer: str
    test: str
    verdict: str
    seconds: float = 0
    note: str = ""

    def line(self):
        return "\t".join([*self[:3], f"{self.seconds:.1f}", " ".join(self.note.split())]) + "\n"


def read(path):
    lines = path.read_text(errors="replace").split("\n") if path.exists() else []
    cells = [line.split("\t") for line in lines if line]
    return [Row(*one[:3], float(one[3]), one[4]) for one in cells]


def tap_rows(test, output):
    """The comments before a failure are its note."""
    comments = []
    for line in output.splitlines():
        if found := TAP.fullmatch(line.strip()):
            text, _, skipped = found[2].partition(" # SKIP ")
            name, _, message = text.partition(": ")
            verdict = "FAIL" if found[1] == "not ok" else "SKIP" if skipped else "PASS"
            note = message or " ".join(comments) if verdict == "FAIL" else skipped
            yield Row(test.layer, f"{test.name}:{name.rpartition(':')[2]}", verdict, 0, note[:300])
            comments = []
        elif line.startswith("# "):
            comments.append(line[2:])


def cause(output):
    lines = [line.strip() for line in output.splitlines() if line.strip()] or ["no output"]
    return next((line for line in lines if CAUSE.search(line)), lines[-1])[:300]


def sanitizer_report(folder):
    """Also of a process that a test has killed, or expects to fail."""
    for path in sorted(folder.rglob("*.log")):
        with open(path, errors="replace") as log:
            if line := next(filter(SANITIZER.search, log), None):
                return f"{path.name}: {line[:250]}"
    return None


def of_task(task, folder, status, seconds):
    """status is None after a timeout."""
    first, found = task.tests[0], reported_rows(task, folder, status, seconds)
    is_clean = "OTTLA_VARIANT" in task.env and all(row.verdict != "FAIL" for row in found)
    if is_clean and (report := sanitizer_report(folder)):
        found.append(Row(first.layer, first.program, "FAIL", seconds, report))
    is_renamed = first.run_name != first.layer
    return [row._replace(layer=first.run_name) if is_renamed else row for row in found]


def reported_rows(task, folder, status, seconds):
    first, output = task.tests[0], (folder / "output.log").read_text(errors="replace")
    found, missing = read(folder / "rows.tsv"), []
    if first.kind in ("meson", "fuzz"):
        if status == SKIP_STATUS:
            return [Row(first.layer, first.name, "SKIP", seconds, cause(output))]
        found = list(tap_rows(first, output))
        if len(found) < sum(map(int, PLAN.findall(output))):
            missing = ["some tests of its TAP plan"]
        elif not found and status == 0:
            found = [Row(first.layer, first.name, "PASS", seconds)]
    elif first.kind != "search" or not found:
        # A whole script or client may be skipped in one row.
        names = {row.test for row in found}
        missing = [one.name for one in task.tests if not {one.name, one.name.split(":")[0]} & names]
    if status is None:
        why = f"over {task.timeout_s} s: {cause(output)}"
    elif status != 0 and (missing or all(row.verdict != "FAIL" for row in found)):
        why = f"status {status}: {cause(output)}"
    else:
        why = "no result for " + ", ".join(missing[:5]) if missing else ""
    return found + ([Row(first.layer, first.program, "FAIL", seconds, why)] if why else [])
