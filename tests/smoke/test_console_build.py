#!/usr/bin/env python3
"""The console's build step, on a copy of console/; and a build without the console."""

import os
import shutil
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from ottla import TOP, Broker

PROJECT = "project('copy')\npython = find_program('python3')\nsubdir('console')\n"


def run(*words, **options):
    done = subprocess.run(
        words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=850, **options
    )
    return done.returncode, done.stdout


def succeed(*words, **options):
    status, output = run(*words, **options)
    assert status == 0, output[-2000:]
    return output


def failing_node(home):
    """An environment in which node and npm fail."""
    for name in ("node", "npm"):
        Path(home, name).symlink_to(shutil.which("false"))
    return {**os.environ, "PATH": home + os.pathsep + os.environ["PATH"]}


def test_a_build_follows_the_sources():
    if os.environ.get("OTTLA_CONSOLE") == "false":
        raise cases.Skip("OTTLA_CONSOLE=false")
    with tempfile.TemporaryDirectory(prefix="ottla a-") as home:
        source, build = Path(home, "console"), Path(home, "build")
        shutil.copytree(Path(TOP, "console"), source, ignore=shutil.ignore_patterns("node_modules"))
        shutil.copy(Path(TOP, "meson_options.txt"), home)
        Path(home, "meson.build").write_text(PROJECT)
        succeed("meson", "setup", build, home)

        def rebuild():
            succeed("ninja", "-C", build)
            assert "no work to do" in succeed("ninja", "-C", build)
            return (build / "console" / "console_files.c").read_text()

        first = rebuild()
        assert not (source / "node_modules").exists()
        (packages,) = build.glob("console/*/node_modules")
        (packages / "marker").touch()

        # An unused file reaches the copy, and the same bundle gives the same bytes.
        (source / "src" / "added.txt").write_text("added")
        assert rebuild() == first and (packages.parent / "src" / "added.txt").exists()
        with open(source / "build.mjs", "a") as script:
            script.write("(await import('fs')).cpSync('src/added.txt', 'dist/added.txt');\n")
        assert "/console/added.txt" in rebuild()
        (source / "src" / "added.txt").unlink()
        status, output = run("ninja", "-C", build)
        assert status != 0 and "added.txt" in output, output
        shutil.copy(Path(TOP, "console", "build.mjs"), source)
        assert rebuild() == first

        assert (packages / "marker").exists(), "npm ci ran for an unchanged lockfile"
        with open(source / "package-lock.json", "a") as lockfile:
            lockfile.write("\n")
        assert rebuild() == first and not (packages / "marker").exists()


def test_a_missing_npm_names_the_option():
    with tempfile.TemporaryDirectory() as home:
        script = Path(TOP, "console", "embed.py")
        words = (sys.executable, "-B", script, "work", "files.c", "licenses", "files.d")
        status, output = run(*words, cwd=home, env={"PATH": home})
        assert status == 1 and "npm is not on PATH" in output and "-Dconsole=false" in output, (
            output
        )
        assert "Traceback" not in output


def test_a_build_without_the_console_needs_no_node():
    with tempfile.TemporaryDirectory() as home:
        env = failing_node(home) | {"OTTLA_BUILD": home + "/build", "OTTLA_CONSOLE": "false"}
        succeed("meson", "setup", "--buildtype=debug", home + "/build", TOP, env=env)
        succeed(Path(TOP, "scripts", "run"), "--build-only", env=env)
        broker = Broker(metrics.listener())
        broker.binary = home + "/build/ottla"
        with broker:
            url = f"http://{broker.overrides[metrics.KEY]}/"
            request = urllib.request.Request(url, headers={"Accept": "text/html"})
            with urllib.request.urlopen(request, timeout=30) as response:
                assert response.headers.get_content_type() == "text/plain"
            assert metrics.get(broker, "/console/app.js")[0] == 404
            assert metrics.get(broker, "/api/v1/topics")[0] == 200


if __name__ == "__main__":
    cases.main("smoke", globals())
