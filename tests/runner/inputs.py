"""Finds the files that a test program depends on, apart from the binaries under test.

They are the modules that it imports, the files and folders that those name, and the data beside
them. The search errs towards too many files.
"""

import collections
import functools
import re
from pathlib import PurePosixPath

from layer_table import TOP
from tree import tracked

IMPORT = re.compile(r"^\s*(?:from|import) (\w+(?:, \w+)*)", re.M)
FILE_NAME = re.compile(r"[\w-]+(?:\.\w+)+|Dockerfile")
FOLDER = re.compile(r"""["'/](docs|packaging|scripts|bench|console|testkit|examples)["'/]""")
DOCSTRING = re.compile(r'^\s*""".*?"""$', re.M | re.S)
NOT_INPUTS = ("tests/runner/", "tests/lib/pytest", "tests/tiers.txt", "tests/features.txt")


@functools.cache
def all_files():
    return [name for name in tracked(TOP) if (TOP / name).is_file()]


@functools.cache
def by_name():
    """{a file's name or a test package's name with .py: paths}"""
    found = collections.defaultdict(list)
    for name in all_files():
        path = PurePosixPath(name)
        if not name.startswith(NOT_INPUTS):
            found[path.name].append(name)
        if name.startswith("tests/chaos/") and len(path.parts) > 3:
            found[path.parent.name + ".py"].append(name)
    return found


@functools.cache
def below(folder):
    return [name for name in all_files() if name.startswith(folder + "/")]


@functools.cache
def named_by(name):
    if not name.startswith("tests/") or not name.endswith((".py", ".sh")):
        return set()
    text, folder = DOCSTRING.sub("", (TOP / name).read_text()), name.rpartition("/")[0]
    found, modules = set(), ", ".join(IMPORT.findall(text)).split(", ")
    for word in {*FILE_NAME.findall(text), *(module + ".py" for module in modules)}:
        paths = by_name().get(word, [])
        found.update([path for path in paths if path == f"{folder}/{word}"] or paths)
    for top in set(FOLDER.findall(text)):
        found.update(below(top))
    return found


@functools.cache
def of(program):
    """The paths from the top of the tree."""
    name = str(program.relative_to(TOP))
    folder = name.rpartition("/")[0]
    found = {name} | {
        path
        for path in below(folder)
        if path.rpartition("/")[0] != folder or not path.endswith(".py")
    }
    waiting = list(found)
    while waiting:
        new = named_by(waiting.pop()) - found
        found |= new
        waiting += new
    # toolchains.py builds the client programs from whole folders.
    if "tests/lib/toolchains.py" in found:
        found.update(path for path in below("tests/clients") if path.count("/") > 2)
    return found
