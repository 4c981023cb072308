#!/usr/bin/env python3
"""Line endings, the workflows, and the checks before a release is published."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import conda
from ottla import TOP


def test_a_checkout_on_windows_has_no_crlf():
    if not Path(TOP, ".git").exists():
        raise cases.Skip("not a git checkout")
    with tempfile.TemporaryDirectory() as home:
        checkout = ["checkout-index", "--all", f"--prefix={home}/"]
        subprocess.run(["git", "-c", "core.autocrlf=true", *checkout], cwd=TOP, check=True)
        found = subprocess.run(["grep", "-rIl", "\r$", home], capture_output=True, text=True)
        assert Path(home, "scripts/run").exists() and found.returncode == 1, found.stdout[:300]


def test_the_workflows_pass_actionlint_and_only_call_scripts():
    workflows = sorted(Path(TOP, ".github/workflows").iterdir())
    subprocess.run([conda.programs("actionlint==1.7.12") + "/actionlint", *workflows], check=True)
    for workflow in workflows:
        programs = re.findall(r"\brun: (\S+)", workflow.read_text())
        assert programs and all(os.access(Path(TOP, one), os.X_OK) for one in programs), programs


def test_only_a_whole_release_of_the_tag_is_published():
    with tempfile.TemporaryDirectory() as name:
        home, dist = Path(name), Path(name, "dist")

        def publish(status, tag="v1.2.3", **env):
            command = [home / "scripts/publish", "--dry-run", tag]
            env |= {"PATH": os.environ["PATH"], "HOME": name}
            done = subprocess.run(command, env=env, capture_output=True, text=True)
            assert done.returncode == status, done
            return done.stdout + done.stderr

        def add(*endings):
            for ending in endings:
                (dist / f"ottla-1.2.3{ending}").touch()
            subprocess.run("sha256sum ottla* >SHA256SUMS", shell=True, cwd=dist, check=True)

        shutil.copytree(Path(TOP, "scripts"), home / "scripts")
        dist.mkdir()
        (home / "meson.build").write_text("  version: '1.2.3',\n")
        (home / "CHANGELOG.md").write_text("## Unreleased\n- news\n")
        assert "has version 1.2.3" in publish(1, "v1.2.4")
        assert "no section 1.2.3" in publish(1)
        (home / "CHANGELOG.md").write_text("## 1.2.3\n- news\n")
        add("-linux-amd64.tar.gz", ".oci.tar", ".tgz")
        assert "lacks ottla-1.2.3-linux-arm64" in publish(1)
        add("-linux-arm64.tar.gz")
        assert re.fullmatch(r"gh release create v1.2.3 .*( ottla\S+){4} SHA256SUMS\n", publish(0))
        login = {"OTTLA_REGISTRY_USER": "user", "OTTLA_REGISTRY_PASSWORD": "hidden"}
        commands = publish(0, OTTLA_IMAGE="localhost/ottla", **login)
        assert "docker://localhost/ottla:1.2.3" in commands and "hidden" not in commands
        (dist / "ottla-1.2.3.tgz").write_text("changed")
        assert "does not match" in publish(1)


if __name__ == "__main__":
    cases.main("lint", globals())
