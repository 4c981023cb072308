"""Remembers in a build directory which C files have passed clang-tidy.

A file counts as unchanged while it, the project's headers that it includes, and the linter's
settings are. System headers are not compared, so the full tier does not use this.
"""

import functools
import hashlib
import re
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
SETTINGS = (".clang-tidy", "meson.build", "tests/lint/linters.py")


@functools.cache
def scan(path, build):
    """(digest, included files); None stands for a header that was not found."""
    text = path.read_bytes()
    folders = (path.parent, TOP, build, build / "protocol")
    included = [
        next(((one / name).resolve() for one in folders if (one / name).is_file()), None)
        for name in map(bytes.decode, re.findall(rb'^\s*#\s*include\s*"(.+?)"', text, re.M))
    ]
    return hashlib.sha256(bytes(path) + text).digest(), included


def stamp(path, build):
    """The file that exists if this state has passed; None if the state is not known."""
    digests, waiting = {}, [Path(path), *(TOP / name for name in SETTINGS)]
    while waiting:
        one = waiting.pop()
        if one is None:
            return None
        if one not in digests:
            digests[one], included = scan(one, Path(build))
            waiting += included
    folder = Path(build, "lint-passed")
    folder.mkdir(exist_ok=True)
    return folder / hashlib.sha256(b"".join(digests.values())).hexdigest()
