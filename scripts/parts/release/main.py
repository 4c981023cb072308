"""Builds the artifacts of a release, with their notices and SHA256SUMS.

It runs on Debian on amd64. The image needs root, and missing packages need root or sudo.
OTTLA_IMAGE is the repository of the image that the chart names by default.
"""

import argparse
import fcntl
import hashlib
import os
import platform
import re
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import components
import image
import manual
import packages
import program
import wrappers
from context import MACHINES, TOP, Failure, Release, emptied, run, say, shell


class Step(NamedTuple):
    make: Callable[[Release], None]  # writes files to release.output
    summary: str
    packages: str = ""  # the Debian packages that it needs
    needs_program: bool = True


JAVA = "default-jdk-headless maven"
STEPS = {
    "archive": Step(packages.archive, "ottla-VERSION-linux-ARCH.tar.gz"),
    "deb": Step(packages.deb, "the Debian packages"),
    "rpm": Step(packages.rpm, "the RPM packages", "rpm"),
    "image": Step(image.build, "the image, as an OCI archive", "buildah mmdebstrap"),
    "sbom": Step(components.sbom, "the program's components, in CycloneDX"),
    "wheel": Step(wrappers.package("python"), "the wheels with the pytest fixtures"),
    "maven": Step(wrappers.package("java"), "the JUnit and Spring artifacts", JAVA),
    "npm": Step(wrappers.package("node"), "the npm package"),
    "chart": Step(packages.chart, "the Helm chart", needs_program=False),
    "manual": Step(manual.archive, "the manual as a site", needs_program=False),
}
FOR_ALL = "ca-certificates git python3-venv"
FOR_PROGRAM = "ccache dpkg-dev esbuild libseccomp2 make meson ninja-build pkg-config"
CHECKSUMS = "SHA256SUMS"
# Meson and the compiler would take these into the program.
BUILD_VARIABLES = "CFLAGS CPPFLAGS LDFLAGS CPATH C_INCLUDE_PATH LIBRARY_PATH PKG_CONFIG_PATH"


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="scripts/release",
        description=__doc__,
        epilog="steps:\n" + "\n".join(f"  {name:9}{step.summary}" for name, step in STEPS.items()),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("steps", nargs="*", metavar="STEP", help="only these artifacts")
    parser.add_argument("--arch", choices=MACHINES, help="only this architecture")
    parser.add_argument("--output", type=Path, default=TOP / "dist", help="default: dist/")
    options = parser.parse_args()
    if unknown := set(options.steps) - set(STEPS):
        parser.error(f"no step is named {min(unknown)}; choose from {', '.join(STEPS)}")
    return options


def describe(architectures: tuple[str, ...], work: Path) -> Release:
    if not (TOP / ".git").exists():
        raise Failure("A release is built from a git checkout, which gives its commit and date.")
    commit, date = run("git", "log", "-1", "--format=%H %ct", cwd=TOP).split()[-2:]
    if run("git", "status", "--porcelain", cwd=TOP):
        say(f"the artifacts name commit {commit[:8]}, but contain uncommitted changes")
    version = re.findall(r"\bversion: '(.*)'", (TOP / "meson.build").read_text())[0]
    return Release(version, commit, int(date), architectures, work, emptied(work / "artifacts"))


def deliver(release: Release, folder: Path) -> None:
    """Replaces the artifacts of an earlier run, and leaves other files alone."""
    listing = folder / CHECKSUMS
    for line in listing.read_text().splitlines() if listing.exists() else []:
        name = Path(line.partition("  ")[2]).name
        if "ottla" in name:
            (folder / name).unlink(missing_ok=True)
    lines = []
    for path in sorted(release.output.iterdir()):
        lines.append(f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n")
        print(shutil.move(path, folder / path.name))
    listing.write_text("".join(lines))


def main(options: argparse.Namespace) -> None:
    if platform.machine() != "x86_64" or not shutil.which("apt-get"):
        raise Failure("A release is built on Debian on amd64; a container will do.")
    steps = [step for name, step in STEPS.items() if name in (options.steps or STEPS)]
    if STEPS["image"] in steps and os.geteuid() != 0:
        raise Failure("The image needs root. Use sudo, or name the other steps: see --help.")
    architectures = (options.arch,) if options.arch else tuple(MACHINES)
    programs = architectures if any(step.needs_program for step in steps) else ()
    needed = [FOR_ALL, FOR_PROGRAM if programs else "", *(step.packages for step in steps)]
    needed.append("qemu-user-static" if "arm64" in programs else "")
    shell("install_packages", *" ".join(needed).split())

    os.umask(0o022)
    work = Path(f"{Path(os.environ['OTTLA_BUILD']).resolve()}-release")
    for folder in (work, options.output):
        folder.mkdir(parents=True, exist_ok=True)
    fcntl.flock(os.open(work, os.O_RDONLY), fcntl.LOCK_EX)
    release = describe(architectures, work)
    for name in BUILD_VARIABLES.split():
        if os.environ.pop(name, None):
            say(f"a release does not use {name}")
    os.environ.update(SOURCE_DATE_EPOCH=str(release.epoch), LC_ALL="C.UTF-8", OTTLA_BUILD=str(work))
    for architecture in programs:
        program.build(release, architecture)
    for step in steps:
        say(step.summary)
        step.make(release)
    deliver(release, options.output)


if __name__ == "__main__":
    try:
        main(parse())
    except (Failure, OSError) as failure:
        sys.exit(f"release: {failure}")
