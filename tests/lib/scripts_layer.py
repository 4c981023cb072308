"""A layer made of scripts that report their own rows (tests/lib/cases.py).

The layer runs in two phases: first the scripts that tests/tiers.txt marks as parallel, several at
once; then everything else, one script at a time. OTTLA_PHASE selects a script's cases. A script
that fails without having reported a failure, or that reports nothing at all, becomes a FAIL row of
its own.

usage: scripts_layer.py LAYER FILE..
"""
import os
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

import selection
import tiers
from cases import NONE_SELECTED, stem_of
from jobs import Job, execute, log_path
from results import add_row

LIMIT_S = 2400 if tiers.tier() == "full" else 900


def environment(layer, stem):
    """Selects the broker with AddressSanitizer for the scripts that need it."""
    if not tiers.matching("asan", layer, stem) or "OTTLA_ASAN_BIN" not in os.environ:
        return {}
    return {"OTTLA_BIN": os.environ["OTTLA_ASAN_BIN"],
            "ASAN_OPTIONS": "detect_stack_use_after_return=1:" + os.environ.get("ASAN_OPTIONS", "")}


def run(layer, path, phase):
    test, stem, start = os.path.basename(path), stem_of(path), time.monotonic()
    log = log_path(layer, test + (".parallel" if phase == "parallel" else ""))
    with tempfile.NamedTemporaryFile("r", errors="replace", prefix="ottla-rows-") as own:
        env = {"OTTLA_RESULTS_TSV": own.name, "OTTLA_PHASE": phase, **environment(layer, stem)}
        argv = [sys.executable, path, *tiers.arguments(layer, stem)]
        status, last = execute(Job(test, argv, LIMIT_S, env), log)
        rows = [line.rstrip("\n").split("\t") for line in own]
    for row_layer, name, verdict, seconds, note in rows:
        add_row(row_layer, name, verdict, float(seconds), note)
    if status == NONE_SELECTED:
        os.unlink(log)
    elif status != 0 and not any(row[2] == "FAIL" for row in rows):
        why = "over %d s" % LIMIT_S if status is None else "status %d" % status
        add_row(layer, test, "FAIL", time.monotonic() - start, "%s: %s (%s)" % (why, last, log))
    elif not rows:
        add_row(layer, test, "FAIL", 0, "it reported no test")


def main(layer, paths):
    if tiers.name_filter():  # many scripts set up a toolchain before they select their cases
        paths = [path for path in paths if selection.script_cases(layer, path)]
    scripts = [path for path in paths if os.access(path, os.X_OK)]
    for path in paths:
        if path not in scripts:
            add_row(layer, os.path.basename(path), "FAIL", 0, "it is not executable: chmod +x")
    shared = [path for path in scripts if tiers.matching("parallel", layer, stem_of(path))]
    # The largest first, as an estimate of the longest.
    shared.sort(key=os.path.getsize, reverse=True)
    with ThreadPoolExecutor(tiers.jobs()) as pool:
        list(pool.map(lambda path: run(layer, path, "parallel"), shared))
    for path in scripts:
        run(layer, path, "alone")


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
