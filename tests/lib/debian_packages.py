"""Debian's packages without an installation here: single programs, and new root directories."""

import re
import shlex
import shutil
import subprocess
from pathlib import Path

import toolchains


def apt_get(folder, *words):
    """With package lists of its own in the folder, which need no root."""
    options = [f"--option=Dir::State::lists={folder}/lists", f"--option=Dir::Cache={folder}"]
    return ["apt-get", "-qq", *options, *words]


def with_missing_libraries(folder, packages):
    """The first of the packages that exists, and the libraries that installing it would add."""
    for package in packages:
        words = apt_get(folder, "install", "--simulate", "--no-install-recommends", package)
        done = subprocess.run(words, capture_output=True, text=True)
        if done.returncode == 0:
            return [package, *re.findall(r"^Inst (lib\S+) \(", done.stdout, re.M)]
    raise toolchains.missing(f"apt cannot install {' or '.join(packages)}: {done.stderr}")


def unpack(folder, *choices):
    """Unpacks, of each list of packages, the first that this Debian has."""
    (folder / "lists/partial").mkdir(parents=True)
    toolchains.run(apt_get(folder, "update"))
    names = {name for packages in choices for name in with_missing_libraries(folder, packages)}
    toolchains.run(apt_get(folder, "download", *names), cwd=folder)
    for package in folder.glob("*.deb"):
        toolchains.run(["dpkg-deb", "--extract", package, folder])
        package.unlink()
    shutil.rmtree(folder / "lists")


def libraries(folder):
    """The LD_LIBRARY_PATH of the programs that were unpacked there."""
    return ":".join(map(str, [folder / "usr/lib", *folder.glob("usr/lib/*-linux-*")]))


def program(path, *packages):
    """A program of the first package that this Debian has. It is unpacked into the cache, because
    an installation would start a server."""
    with toolchains.cached("unpacked-" + Path(path).name, ["/etc/os-release"]) as (name, is_new):
        folder = Path(name)
        if is_new:
            unpack(folder, packages)
            start = ["exec", "env", f"LD_LIBRARY_PATH={libraries(folder)}", str(folder / path)]
            (folder / "start").write_text(f'#!/bin/sh\n{shlex.join(start)} "$@"\n')
            (folder / "start").chmod(0o755)
    return str(folder / "start")


def bootstrap(suite, root):
    """Makes a minimal Debian whose apt reaches the mirror in the same way as this machine's."""
    # An older debootstrap lacks the names of newer suites, which all use the script of sid.
    mirror = ""  # debootstrap's default
    unshare = ["unshare", "--mount"]  # an interrupted debootstrap leaves /proc mounted in its root
    toolchains.run([*unshare, "debootstrap", "--variant=minbase", suite, root, mirror, "sid"])
    settings = subprocess.check_output(["apt-config", "dump", "Acquire"], text=True)
    kept = [line for line in settings.splitlines(True) if "Proxy" in line or "::Check-" in line]
    Path(root, "etc/apt/apt.conf.d/90mirror").write_text("".join(kept))
