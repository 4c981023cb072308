"""Prints what results.tsv says: the slowest tests, a table by layer, every failure, every skip with
its reason, and as the last line `N passed, N failed, N skipped`.
Ends with status 1 when something failed, or when the file holds nothing at all.

usage: summary.py RESULTS_TSV SECONDS [LAYER=SECONDS..]
"""
import sys
from collections import Counter

SLOWEST = 25


def read_rows(path):
    with open(path, encoding="utf-8", errors="replace") as lines:
        rows = [line.rstrip("\n").split("\t") for line in lines if line.strip()]
    for row in rows:
        if len(row) != 5 or row[2] not in ("PASS", "FAIL", "SKIP"):
            sys.exit("not a results row: %r" % (row,))
    return rows


def print_slowest(rows):
    slow = sorted((row for row in rows if float(row[3]) >= 1), key=lambda row: -float(row[3]))
    if slow:
        print("\nslowest tests (tests/tiers.txt sets the default tier):")
    for layer, test, _, seconds, _ in slow[:SLOWEST]:
        print("%7s s  %s %s" % (seconds, layer, test))


def main(path, seconds, *layer_times):
    rows = read_rows(path)
    elapsed = dict(word.split("=") for word in layer_times)
    print_slowest(rows)
    total = Counter(row[2] for row in rows)
    print("\n%-10s %7s %7s %7s %7s" % ("layer", "passed", "failed", "skipped", "seconds"))
    for layer in dict.fromkeys(row[0] for row in rows):
        count = Counter(row[2] for row in rows if row[0] == layer)
        print("%-10s %7d %7d %7d %7s" % (layer, count["PASS"], count["FAIL"], count["SKIP"],
                                         elapsed.get(layer, "")))
    for result in ("SKIP", "FAIL"):
        for layer, test, verdict, _, note in rows:
            if verdict == result:
                print("%s %s %s: %s" % (verdict, layer, test, note or "no reason given"))
    print("\n%s s; rows in %s" % (seconds, path))
    print("%d passed, %d failed, %d skipped" % (total["PASS"], total["FAIL"], total["SKIP"]))
    return 1 if total["FAIL"] or not rows else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
