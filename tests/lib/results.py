"""The results file: one row a test, (layer, test, PASS|FAIL|SKIP, seconds, note), tab separated.

Rows go to the file named by OTTLA_RESULTS_TSV (appended in one write, so several processes may
report at once) and to standard output for whoever watches.
"""
import os
import re
import sys

import evidence


def add_row(layer, test, verdict, seconds, note="", details=""):
    assert verdict in ("PASS", "FAIL", "SKIP"), verdict
    assert verdict != "SKIP" or note, "a skipped test says why"
    note = re.sub(r"\s+", " ", str(note)).strip()[:300]
    row = "%s\t%s\t%s\t%.1f\t%s\n" % (layer, test, verdict, seconds, note)
    if verdict == "FAIL" and os.environ.get("OTTLA_LOG_DIR"):
        evidence.save(os.environ["OTTLA_LOG_DIR"], test, seconds, details)
    path = os.environ.get("OTTLA_RESULTS_TSV")
    if path:
        with open(path, "a", encoding="utf-8") as rows:
            rows.write(row)
    sys.stdout.write("%-4s %s %s (%.1f s) %s\n" % (verdict, layer, test, seconds,
                                                  note if verdict != "PASS" else ""))
    sys.stdout.flush()


def in_ci():
    return os.environ.get("CI", "").lower() in ("true", "1")


def add_unavailable(layer, test, why):
    """Reports a test whose toolchain is missing: a skip, or a failure with CI=true."""
    if in_ci():
        add_row(layer, test, "FAIL", 0, "missing toolchain (CI=true): %s" % why)
    else:
        add_row(layer, test, "SKIP", 0, why)
