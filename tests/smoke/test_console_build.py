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
from ottla import TOP, Broker, free_port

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


def failing_bundler(home):
    """An environment in which esbuild fails."""
    Path(home, "esbuild").symlink_to(shutil.which("false"))
    return {**os.environ, "PATH": home + os.pathsep + os.environ["PATH"]}


def embed(home, programs, **env):
    """Runs the build step with only these programs on the PATH."""
    Path(home, "bin").mkdir(exist_ok=True)
    for name in programs:
        Path(home, "bin", name).symlink_to(shutil.which(name))
    words = (sys.executable, "-B", Path(TOP, "console", "embed.py"), "work", "c", "licenses", "d")
    return run(*words, cwd=home, env={**env, "PATH": home + "/bin"})


@cases.tag("slow")
def test_a_build_follows_the_sources():
    if os.environ.get("OTTLA_CONSOLE") == "false":
        raise cases.Skip("OTTLA_CONSOLE=false")
    with tempfile.TemporaryDirectory(prefix="ottla a-") as home:
        source, build = Path(home, "console"), Path(home, "build")
        shutil.copytree(Path(TOP, "console"), source, ignore=shutil.ignore_patterns("node_modules"))
        shutil.copy(Path(TOP, "meson_options.txt"), home)
        Path(home, "docs").symlink_to(Path(TOP, "docs"))
        Path(home, "meson.build").write_text(PROJECT)
        succeed("meson", "setup", build, home)

        def rebuild():
            succeed("ninja", "-C", build)
            assert "no work to do" in succeed("ninja", "-C", build)
            return (build / "console" / "console_files.c").read_text()

        first = rebuild()
        assert not (source / "node_modules").exists()
        (packages,) = build.glob("console/*/node_modules")
        marker = packages / "preact" / "marker"
        marker.touch()

        # An unused file reaches the copy, and the same bundle gives the same bytes.
        (source / "src" / "added.txt").write_text("added")
        assert rebuild() == first and (packages.parent / "src" / "added.txt").exists()
        with open(source / "src" / "main.tsx", "a") as script:
            script.write('import added from "./added.txt";\ndocument.title = added;\n')
        assert rebuild() != first
        (source / "src" / "added.txt").unlink()
        status, output = run("ninja", "-C", build)
        assert status != 0 and "added.txt" in output, output
        shutil.copy(Path(TOP, "console", "src", "main.tsx"), source / "src")
        assert rebuild() == first

        assert marker.exists(), "a library was downloaded again"
        lockfile = source / "package-lock.json"
        lockfile.write_text(lockfile.read_text().replace('"sha512-', '"sha512-0'))
        status, output = run("ninja", "-C", build)
        assert status != 0 and "does not have the checksum" in output, output


@cases.tag("slow")
def test_the_console_builds_without_node():
    with tempfile.TemporaryDirectory() as home:
        programs = ("esbuild", "apt-get", "dpkg", "dpkg-deb", "tar")
        status, output = embed(home, programs, **os.environ)
        assert (status, output) == (0, ""), output
        assert "/console/app.js" in Path(home, "c").read_text()


def test_a_failed_download_names_the_option():
    closed = {"NPM_CONFIG_REGISTRY": f"http://127.0.0.1:{free_port()}"}
    for env, cause in (({}, "Set NPM_CONFIG_REGISTRY"), (closed, "Cannot download")):
        with tempfile.TemporaryDirectory() as home:
            status, output = embed(home, (), **env)
        assert status == 1 and cause in output and "-Dconsole=false" in output, output
        assert "Traceback" not in output


@cases.tag("slow")
def test_a_build_without_the_console_needs_no_bundler():
    with tempfile.TemporaryDirectory() as home:
        env = failing_bundler(home) | {"OTTLA_BUILD": home + "/build", "OTTLA_CONSOLE": "false"}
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
