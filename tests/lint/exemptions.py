"""The list of files that are not linted, exempt.txt: the source files of commit 8ff5503.

A line is `PATH`, or `PATH -> NEW_PATH` once the file has moved. The line of a deleted file stays.
The left-hand sides never change, which a digest enforces without the git history, and each line
exempts one file. So the list cannot grow.
"""
import hashlib

DIGEST = "301e6aa034fc79d1397a7ea75acc23be34a00e7697f0afb61227c3bfe210c8b1"


def parse(text):
    """[(path at 8ff5503, present path)]"""
    lines = [line.partition(" -> ") for line in text.splitlines() if line and line[0] != "#"]
    return [(original, moved or original) for original, _, moved in lines]


def digest(entries):
    return hashlib.sha256("\n".join(sorted(path for path, _ in entries)).encode()).hexdigest()


def problems(entries, files, expected=DIGEST):
    """Yields the violations of the list's rules; `files` are the paths in the tree."""
    if digest(entries) != expected:
        yield "a line was added, removed or changed; a moved file is written OLD -> NEW"
    originals = {original for original, _ in entries}
    for original, present in entries:
        if present != original and original in files:
            yield f"{original} still exists, so {present} is a new file"
        if present != original and present not in files and present not in originals:
            yield f"{present} does not exist; for a deleted file leave only {original}"
