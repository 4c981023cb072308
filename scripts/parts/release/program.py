"""Builds the portable program, checks what it needs from a system, and installs it in a tree."""

import os
import re
import shutil
from pathlib import Path

import components
from context import GLIBC, TOP, Failure, Release, emptied, run, say, shell
from cross_toolchain import Toolchain, cross_file, sysroot, toolchain

OPTIONS = ("--buildtype=release", "-Dtests=false", "-Dconsole=true", "--prefix=/usr")
PARTS_OF_GLIBC = re.compile(r"lib[cm]\.so\.6|ld-linux-.*")


def check_portable(chain: Toolchain, program: Path) -> None:
    text = run(chain.tool("readelf"), "--wide", "--dynamic", "--version-info", "--notes", program)
    needed = re.findall(r"\(NEEDED\).*\[(.*)\]", text)
    found = [name for name in needed if not PARTS_OF_GLIBC.fullmatch(name)]
    for version in re.findall(r"Name: GLIBC_(\S+)", text):
        if not version.startswith("2.") or int(version.split(".")[1]) > int(GLIBC.split(".")[1]):
            found.append(f"GLIBC_{version}")
    found += re.findall(r"\((?:RPATH|RUNPATH|RELR|TEXTREL)\).*|ISA needed:.*-v\d", text)
    if found:
        raise Failure(f"{program} needs more than glibc {GLIBC}: {', '.join(found)}")


def compile_in(folder: Path, chain: Toolchain) -> None:
    settings = folder / "cross.ini"
    text = cross_file(chain, os.path.relpath(TOP, folder))
    if not settings.exists() or settings.read_text() != text:  # Meson reads it only once
        emptied(folder)
        settings.write_text(text)
    shell("build_broker", folder, "ottla", f"--cross-file={settings}", *OPTIONS)


def build(release: Release, architecture: str) -> None:
    say(f"the program for {architecture}")
    chain = toolchain(release, architecture)
    folder, root = release.work / architecture, emptied(release.root(architecture))
    compile_in(folder, chain)
    emulation = {
        "OTTLA_EMULATOR": f"qemu-{chain.machine}-static",
        "QEMU_LD_PREFIX": str(sysroot(architecture)),
    }
    install = ("meson", "install", "--no-rebuild", "--strip", f"--destdir={root}")
    run(*install, cwd=folder, env=None if architecture == "amd64" else emulation)
    check_portable(chain, release.program(architecture))

    symbols = release.output / f"{release.name(architecture)}.debug"
    run(chain.tool("objcopy"), "--only-keep-debug", folder / "ottla", symbols)
    symbols.chmod(0o644)

    notices = release.notices(architecture)
    console = notices.with_name("console-licenses.txt")
    notices.write_text(components.notices(chain, folder) + console.read_text())
    console.unlink()
    shutil.copyfile(TOP / "LICENSE", notices.with_name("LICENSE"))
    shutil.copyfile(notices, release.output / f"{release.name(architecture)}.NOTICES.txt")
