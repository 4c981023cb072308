"""The state that all steps of a release share: version, date, folders, and how commands run."""

import contextlib
import hashlib
import os
import shlex
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

TOP = Path(__file__).resolve().parents[3]
sys.path.append(str(TOP / "tests" / "lib"))  # the pinned tools share the cache of the tests

import conda
import toolchains

# Debian's name of each architecture, and the kernel's.
MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}
GLIBC = "2.34"
Failure = toolchains.Missing


@dataclass(frozen=True)
class Release:
    version: str
    commit: str
    epoch: int  # the time of every file
    architectures: tuple[str, ...]
    work: Path  # build directories, which later runs reuse
    output: Path  # each file in it becomes an artifact

    @property
    def package_version(self) -> str:
        """dpkg and rpm sort 1.0.0~dev before 1.0.0."""
        return self.version.replace("-", "~")

    @property
    def date(self) -> str:
        return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.epoch))

    def name(self, architecture: str) -> str:
        return f"ottla-{self.version}-linux-{architecture}"

    def root(self, architecture: str) -> Path:
        """The installed files, below usr/ and etc/."""
        return self.work / f"root-{architecture}"

    def program(self, architecture: str) -> Path:
        return self.root(architecture) / "usr/bin/ottla"

    def notices(self, architecture: str) -> Path:
        """The licenses of everything in the program but Ottla itself."""
        return self.root(architecture) / "usr/share/doc/ottla/NOTICES.txt"

    def scratch(self, name: str) -> Path:
        return emptied(self.work / "scratch" / name)


def emptied(folder: Path) -> Path:
    if folder.exists():
        shutil.rmtree(folder)
    folder.mkdir(parents=True)
    return folder


def say(text: str) -> None:
    print("==", text, file=sys.stderr, flush=True)


def run(*words: str | Path, env: dict[str, str] | None = None, **options: Any) -> str:
    """Returns the standard output. `env` adds variables."""
    command = [str(word) for word in words]
    done = subprocess.run(
        command,
        env=os.environ | (env or {}),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        **options,
    )
    if done.returncode != 0:
        raise Failure(f"{shlex.join(command)} failed:\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
    return str(done.stdout)


def shell(function: str, *words: str | Path) -> None:
    """Calls a function of common.sh, which shows its own progress and errors."""
    script = 'set -euo pipefail; . "$1"; shift; "$@"'
    common = TOP / "scripts/parts/common.sh"
    if subprocess.call(["bash", "-c", script, "release", common, function, *words]):
        sys.exit(1)


def conda_programs(*packages: str) -> Path:
    """The folder with the programs of these conda-forge packages, each given as NAME==VERSION."""
    return Path(conda.programs(*packages))


def npm_packages(folder: Path) -> Path:
    """The node_modules, in the cache, of this folder's package-lock.json."""
    return Path(toolchains.node_program("node_modules", f"npm-{folder.name}", str(folder)))


@contextlib.contextmanager
def cached(kind: str, *inputs: str) -> Iterator[tuple[Path, bool]]:
    """A folder of the cache for these inputs, and whether the body must fill it."""
    digest = hashlib.sha256("\0".join(inputs).encode()).hexdigest()[:12]
    with toolchains.cached(f"{kind}-{digest}", []) as (folder, is_new):
        yield Path(folder), is_new
