"""The report of `scripts/test coverage`: gcovr's counts of lines and branches, summed by folder."""

import collections
import json
import subprocess
from pathlib import Path

import tiers
import toolchains
from layer_table import TESTS, TOP, build_dir

BUILD = build_dir("coverage")
COUNTS = ("line_covered", "line_total", "branch_covered", "branch_total")


def reset():
    for path in BUILD.rglob("*.gcda"):
        path.unlink()


def table(files):
    """The lines of the report, from the files of gcovr's JSON summary."""
    sums = collections.defaultdict(collections.Counter)
    for file in files:
        parts = Path(file["filename"]).parent.parts
        for folder in "/".join(parts[: 2 if parts[0] == "broker" else 1]) + "/", "total":
            sums[folder].update({key: file[key] for key in COUNTS})

    def cell(counts, kind):
        covered, total = counts[kind + "_covered"], counts[kind + "_total"]
        return f"{covered:8} of {total:6} {100 * covered / max(total, 1):5.1f} %"

    rows = [f"{one:22}{cell(sums[one], 'line')}{cell(sums[one], 'branch')}" for one in sorted(sums)]
    return [f"{'folder':22}{'lines':>26}{'branches':>26}", *rows]


def write(folder):
    folder.mkdir(exist_ok=True)
    home = toolchains.venv(str(TESTS / "runner" / "coverage-requirements.txt"))
    command = [Path(home, "bin", "gcovr"), BUILD, "--root", TOP, "-j", str(tiers.cores())]
    command += ["--exclude", TESTS, "--exclude", BUILD, "--exclude", TOP / "bench"]
    command += ["--exclude-branches-by-pattern", r"\s*assert\(.*"]
    command += ["--gcov-suspicious-hits-threshold", "0"]  # the simulators pass 2**32
    # Threads share the counters without a lock, so a derived count can be negative.
    command += ["--gcov-ignore-parse-errors", "negative_hits.warn_once_per_file"]
    command += ["--json-summary", folder / "summary.json", "--txt", folder / "missing.txt"]
    subprocess.run([*command, "--html-nested", folder / "index.html"], cwd=BUILD, check=True)
    files = json.loads((folder / "summary.json").read_text())["files"]
    print("", *table(files), f"Each line is in {folder / 'index.html'}", sep="\n", flush=True)
