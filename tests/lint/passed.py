"""Remembers in OTTLA_CACHE which contents have passed a linter.

A stamp's name is a hash of the linter's version, settings and flags, and of the files that it
reads. It holds no absolute path, so all clones share the stamps. System headers are not compared.
"""

import functools
import hashlib
import re
from pathlib import Path

import linters
from kafka_peer import cache_dir
from tree import tracked

TOP = Path(__file__).resolve().parents[2]
# The files with a linter's settings, and with its version unless linters.py pins it.
SETTINGS = {
    "clang-format": [".clang-format"],
    "clang-tidy": [".clang-tidy"],
    "ruff": ["pyproject.toml", "tests/lint/requirements.txt"],
    "mypy": ["pyproject.toml", "tests/lint/requirements.txt"],
    "shellcheck": [".shellcheckrc"],
    "eslint-script": [],  # its command names a directory with the hash of these files
}


@functools.cache
def digest(path):
    return hashlib.sha256(path.read_bytes()).hexdigest()


@functools.cache
def includes(path, build):
    """The project's headers that a C file includes; None stands for one that was not found."""
    folders = (path.parent, TOP, build, build / "protocol")
    return [
        next(((one / name).resolve() for one in folders if (one / name).is_file()), None)
        for name in re.findall(r'^\s*#\s*include\s*"(.+?)"', path.read_text(), re.M)
    ]


def with_headers(path, build):
    found = [path]
    for one in found:
        found += [new for new in (includes(one, build) if one else []) if new not in found]
    return found


@functools.cache
def shared_inputs(linter):
    """The files that may affect the result for any other file."""
    paths = [TOP / name for name in tracked(TOP) if (TOP / name).is_file()]
    if linter in linters.NPM_SCRIPTS:
        return [path for path in paths if path.is_relative_to(TOP / "console")]
    suffix = {"mypy": ".py", "shellcheck": ".sh"}.get(linter)
    imported = [one for one in paths if one.suffix == suffix and not one.name.startswith("test_")]
    return [TOP / name for name in SETTINGS[linter]] + imported


def stamp(linter, path, build):
    """The file that exists if this content has passed; None if an input is not known."""
    if linter in linters.GO_LINTERS:
        return None  # gofmt is fast, and the others have their own caches
    words, paths = [linter], []
    if linter not in linters.NPM_SCRIPTS:
        _, *arguments = linters.command(linter, str(path), str(build))
        words += [*linters.FROM_CONDA.get(linter, ()), *arguments]
        paths = [Path(path)]
    if linter == "clang-tidy":
        flags = linters.compile_commands(build).get(str(Path(path).resolve()), "")
        words += [*re.findall(r" -(?:[DU]|std=)\S+", flags), *linters.analysis_limit()]
        paths = with_headers(Path(path), Path(build))
    if None in paths:
        return None
    words += [f"{one} {digest(one)}" for one in paths + shared_inputs(linter)]
    text = "\n".join(words).replace(str(build), "BUILD").replace(str(TOP), "TOP")
    folder = Path(cache_dir(), "lint-passed")
    folder.mkdir(parents=True, exist_ok=True)
    return folder / hashlib.sha256(text.encode()).hexdigest()
