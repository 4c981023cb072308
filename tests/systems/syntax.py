"""Compiles each source of a build for syntax, unless it has passed with the same content.

It runs inside a system's root directory, so it must work with Python 3.11.

usage: syntax.py BUILD_DIR STAMP_DIR

A stamp has the hashes of all files that the compiler has read, also the system's headers. Its name
is the hash of the compiler's version and the command.
"""

import functools
import hashlib
import json
import os
import shlex
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path


@functools.cache
def digest(path):
    try:
        return hashlib.sha256(Path(path).read_bytes()).hexdigest()
    except FileNotFoundError:
        return None


def generate_sources():
    targets = subprocess.check_output(["ninja", "-t", "targets", "all"], text=True).splitlines()
    generated = [line.partition(":")[0] for line in targets if ": CUSTOM_COMMAND" in line]
    if sources := [name for name in generated if name.endswith((".c", ".h"))]:
        subprocess.run(["ninja", *sources], check=True)


def commands():
    """One for each source, although several programs may compile it."""
    found = {}
    for entry in json.loads(Path("compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        kept = [word for word in words[: words.index("-MD")] if not word.endswith("ccache")]
        found.setdefault(entry["file"], [*kept, "-fdiagnostics-color=never", entry["file"]])
    return list(found.values())


def check(command, stamps, version):
    """The compiler's report, which is empty if the source passes. None if it has passed before."""
    stamp = stamps / hashlib.sha256(shlex.join([version, *command]).encode()).hexdigest()
    if stamp.exists() and all(digest(path) == old for path, old in json.loads(stamp.read_text())):
        return None
    done = subprocess.run(
        [*command, "-fsyntax-only", "-MD", "-MF", "-"], capture_output=True, text=True
    )
    if done.returncode != 0:
        return done.stderr or f"{command[-1]}: status {done.returncode}\n"
    paths = shlex.split(done.stdout.replace("\\\n", " "))[1:]
    with tempfile.NamedTemporaryFile("w", dir=stamps, delete=False) as new:
        json.dump([(path, digest(path)) for path in paths], new)
    os.replace(new.name, stamp)
    return ""


def main(build, stamps):
    stamps.mkdir(parents=True, exist_ok=True)
    os.chdir(build)
    generate_sources()
    work = commands()
    version = subprocess.check_output([work[0][0], "--version"], text=True)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        reports = list(pool.map(lambda command: check(command, stamps, version), work))
    sys.stderr.writelines(filter(None, reports))
    print(f"{len(work)} sources, {reports.count(None)} of them unchanged since they passed")
    return int(any(reports))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], Path(sys.argv[2]).resolve()))
