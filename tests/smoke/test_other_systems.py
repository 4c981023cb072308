#!/usr/bin/env python3
"""scripts/run on systems unlike Debian 12. It builds a program of one file, with the real tools."""

import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from ottla import TOP, free_port

sys.path.append(os.path.join(TOP, "tests", "runner"))
import prepare

TAGS = {"*": "ci"}
TARGETS = """
python = find_program('python3')
assert(not get_option('tests'))
subdir('console')
executable('ottla', 'main.c', console_sources)
"""


@contextlib.contextmanager
def system_without(*hidden):
    """A small project with Ottla's options, and in bin/ the programs but apt, sudo and these."""
    with tempfile.TemporaryDirectory() as name:
        home = Path(name)
        (home / "bin").mkdir()
        for program in Path("/usr/bin").iterdir():
            if not program.name.startswith(("apt", "dpkg", "sudo", "ccache", *hidden)):
                (home / "bin" / program.name).symlink_to(program)
        shutil.copytree(Path(TOP, "scripts"), home / "scripts")
        for path in ("console", "meson_options.txt"):
            (home / path).symlink_to(Path(TOP, path))
        project = Path(TOP, "meson.build").read_text().partition("\n\n")[0]
        (home / "meson.build").write_text(project + TARGETS)
        (home / "main.c").write_text("int main(void) { int causes_a_warning; return 0; }\n")
        yield home


def run(home, script="run", **env):
    done = subprocess.run(
        [home / "scripts" / script, "--build-only"],
        env={"PATH": home / "bin", "HOME": home, **env},
        capture_output=True,
        text=True,
        timeout=300,
    )
    return done.returncode, done.stderr


def test_it_builds_without_apt_and_the_npm_registry():
    closed = {"NPM_CONFIG_REGISTRY": f"http://127.0.0.1:{free_port()}"}
    with system_without() as home:
        status, output = run(home, **closed)
        assert status == 0 and (home / "build/ottla").exists(), output
        assert "without the web console" in output and "Cannot download" in output, output
        status, output = run(home, **closed, OTTLA_CONSOLE="true")
        assert status == 1 and "Cannot download" in output, output


def test_a_warning_that_stopped_the_tests_does_not_stop_it():
    with system_without() as home:
        setup = ["meson", "setup", "build", "-Dwerror=true", "-Dtests=false", "-Dconsole=false"]
        subprocess.run(setup, cwd=home, env={"PATH": f"{home}/bin"}, check=True)
        status, output = run(home, OTTLA_CONSOLE="false")
        assert status == 0 and "building again" in output, output


def test_the_tests_compile_nothing_again():
    with system_without() as home:
        (home / "main.c").write_text("int main(void) { return 0; }\n")
        text = (home / "meson.build").read_text()
        (home / "meson.build").write_text(text.replace("assert(not get_option('tests'))", ""))
        assert run(home, OTTLA_CONSOLE="false")[0] == 0
        compiled = (home / "build/ottla.p/main.c.o").stat().st_mtime_ns
        for words in (["meson", "configure", *prepare.for_tests()], ["ninja"]):
            subprocess.run(words, cwd=home / "build", env={"PATH": f"{home}/bin"}, check=True)
        assert (home / "build/ottla.p/main.c.o").stat().st_mtime_ns == compiled


def test_it_names_what_is_missing():
    with system_without("ninja") as home:
        status, output = run(home)
        assert status == 1 and "dnf install ninja-build\n" in output, output
        assert "pacman -S --needed ninja\n" in output, output
        assert "jansson-devel" in run(home, PKG_CONFIG_LIBDIR=home)[1]


def test_macos_and_windows_are_pointed_to_docker():
    with system_without("uname", "realpath") as home:
        for kernel, script in ("Darwin", "run"), ("MINGW64_NT-10.0", "test"):
            (home / "bin/uname").write_text(f"#!/bin/sh\necho {kernel}\n")
            (home / "bin/uname").chmod(0o755)
            status, output = run(home, script)
            assert status == 1 and re.fullmatch(".*docker compose up\n", output), output


def test_the_headers_of_linux_5_suffice():
    header = Path("/usr/include/linux/stat.h").read_text()
    with tempfile.TemporaryDirectory() as home:
        Path(home, "linux").mkdir()
        Path(home, "linux/stat.h").write_text(re.sub("STATX_DIO|stx_dio", "absent", header))
        options = ["-fsyntax-only", "-D_GNU_SOURCE", "-I.", "-isystem", home]
        subprocess.run(["cc", *options, "io/file.c"], cwd=TOP, check=True)


if __name__ == "__main__":
    cases.main("smoke", globals())
