"""A copy of console/ with its npm packages, inside a build directory.

Nothing is written to the source tree, so several builds and a developer's own node_modules do not
disturb each other.
"""

import os
import shutil
import subprocess
from pathlib import Path

SOURCE = Path(__file__).resolve().parent
NOT_SOURCES = {"node_modules", "__pycache__", "dist"}


class Failure(Exception):
    """A tool is missing, or a command or download failed."""


def sources() -> list[Path]:
    """The files and directories of console/, each directory before its contents."""
    found = []
    for folder, folders, files in os.walk(SOURCE):
        folders[:] = sorted(name for name in folders if name not in NOT_SOURCES)
        # An editor's lock file is a dangling link.
        found += [
            Path(folder, name) for name in ["", *sorted(files)] if Path(folder, name).exists()
        ]
    return found


def run(workspace: Path, *command: str) -> str:
    """Runs a command and returns its output."""
    if shutil.which(command[0]) is None:
        raise Failure(f"{command[0]} is not on PATH.")
    done = subprocess.run(
        command,
        cwd=workspace,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
    )
    if done.returncode != 0:
        raise Failure(f"`{' '.join(command)}` failed:\n{done.stdout.strip()}")
    return done.stdout


def copy_sources(workspace: Path) -> None:
    workspace.mkdir(parents=True, exist_ok=True)
    for old in workspace.iterdir():
        if not old.is_dir():
            old.unlink()
        elif old.name != "node_modules":
            shutil.rmtree(old)
    for path in sources():
        copy = workspace / path.relative_to(SOURCE)
        if path.is_dir():
            copy.mkdir(exist_ok=True)
        else:
            shutil.copyfile(path, copy)


def install_checkers(workspace: Path) -> None:
    """Refreshes the copy, and installs the packages if the lockfile has changed."""
    copy_sources(workspace)
    wanted = (workspace / "package-lock.json").read_bytes()
    stamp = workspace / "node_modules" / ".installed"
    if not stamp.exists() or stamp.read_bytes() != wanted:
        stamp.unlink(missing_ok=True)
        quiet = ["--no-audit", "--no-fund", "--no-update-notifier"]
        run(workspace, "npm", "ci", "--include=dev", "--ignore-scripts", "--prefer-offline", *quiet)
        stamp.write_bytes(wanted)
