"""Layer `lint`: runs the linters on every source file that exempt.txt does not list.

usage: run.py BUILD_DIR [WORD..]     only the files whose path contains one of the words
       run.py --list                 the names of the checks
"""
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "tidy")]

import exemptions
import linters
import passed
import tiers
import toolchains
from ottla import TOP
from results import add_row, add_unavailable
from tree import tracked

LAYER = "lint"


def generate_headers(build):
    """Builds the generated headers, which is all that clang-tidy needs of a build."""
    targets = subprocess.run(["ninja", "-C", build, "-t", "targets", "all"], check=True,
                             stdout=subprocess.PIPE, text=True).stdout.splitlines()
    headers = [line.partition(":")[0] for line in targets if ".h: CUSTOM_COMMAND" in line]
    subprocess.run(["ninja", "--quiet", "-C", build, *headers], check=True)


def lint(linter, name, build):
    test, start = f"{linter}:{name}", time.monotonic()
    try:
        stamp = passed.stamp(linter, os.path.join(TOP, name), build)
        if stamp is not None and stamp.exists():
            add_row(LAYER, test, "PASS", 0, "unchanged since it passed")
            return
        if linter in linters.NPM_SCRIPTS:
            report = linters.check_console(linter, build)
        else:
            report = linters.check(linter, os.path.join(TOP, name), build)
    except toolchains.Missing as why:
        add_unavailable(LAYER, test, why)
        return
    sys.stdout.write(report)
    if stamp is not None and not report:
        stamp.touch()
    note = report
    if report and linter == "clang-format":
        note = f"run {linters.conda_tool(linter)} -i {name}"
    add_row(LAYER, test, "FAIL" if report else "PASS", time.monotonic() - start, note, report)


def read_files():
    """(the tracked files, the entries of exempt.txt)"""
    files = {name for name in tracked(TOP) if os.path.isfile(os.path.join(TOP, name))}
    with open(os.path.join(HERE, "exempt.txt")) as file:
        return files, exemptions.parse(file.read())


def select(files, entries, words):
    """[(linter, file)] by the words and the selection. The console is checked as a whole."""
    new = sorted(name for name in files - {present for _, present in entries}
                 if not words or any(word in name for word in words))
    work = [(linter, name) for name in new for linter in linters.linters_for(name)]
    if any(name.startswith("console/") for name in new):
        work += [(linter, "console") for linter in linters.NPM_SCRIPTS]
    return [item for item in work if tiers.includes(":".join(item))]


def list_selected():
    names = ["exempt.txt", *map(":".join, select(*read_files(), []))]
    sys.stdout.writelines(name + "\n" for name in names)


def main(build, words):
    files, entries = read_files()
    if tiers.includes("exempt.txt"):
        problems = "; ".join(exemptions.problems(entries, files))
        add_row(LAYER, "exempt.txt", "FAIL" if problems else "PASS", 0, problems)
    work = select(files, entries, words)
    generate_headers(build)
    # The runs of these share a directory, so they run one at a time.
    serial = {"mypy", "staticcheck", *linters.NPM_SCRIPTS}
    with ThreadPoolExecutor(tiers.cores()) as pool:
        running = [pool.submit(lint, *item, build) for item in work if item[0] not in serial]
        for item in work:
            if item[0] in serial:
                lint(*item, build)
        for future in running:
            future.result()


if __name__ == "__main__":
    if sys.argv[1:] == ["--list"]:
        list_selected()
    else:
        main(os.path.abspath(sys.argv[1]), sys.argv[2:])
