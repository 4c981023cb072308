"""An empty project outside the checkout, in which a user other than root installs a package.

The packages are those in OTTLA_DIST, or else are built around the program under test.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[1]
sys.path.insert(1, str(TOP / "tests" / "lib"))

from client import wait_for
from dev_cluster import BINARY, processes_with, wait_until_clean

NOBODY = {"user": 65534, "group": 65534, "extra_groups": []} if os.geteuid() == 0 else {}
ONLY_LINUX = "Ottla runs only on Linux, so use its container image on this system."
INIT_FILE = """\
topics: [{name: orders, partitions: 2}]
schemas: [{subject: orders-value, schema: '"string"'}]
"""


def examples(language):
    page = (TOP / "docs/guide/test-an-application.md").read_text()
    return re.findall(f"```{language}\n(.*?)```", page, re.S)


class Project:
    """It starts with the files of the folder `kind`, and with the package in dist/."""

    def __init__(self, kind, pattern):
        self.folder = tempfile.TemporaryDirectory(prefix="ottla-test-")
        self.path = Path(self.folder.name)
        self.tmpdir = self.path / "tmp"
        self.env = {key: value for key, value in os.environ.items() if "OTTLA" not in key}
        self.env |= {"HOME": str(self.path), "TMPDIR": str(self.tmpdir), "PYTHONPATH": ""}
        self.env["PATH"] = f"{self.path}/bin:{os.defpath}"
        self.add(HERE / kind)
        self.write("ottla.yaml", INIT_FILE)
        dist = self.path / "dist"
        for folder in self.tmpdir, dist:
            folder.mkdir()
        if "OTTLA_DIST" in os.environ:
            for file in (TOP / os.environ["OTTLA_DIST"]).glob(pattern):
                shutil.copy(file, dist)
        else:
            architecture = "arm64" if os.uname().machine == "aarch64" else "amd64"
            words = [kind, f"--out={dist}", f"--program={architecture}={BINARY}"]
            subprocess.run([sys.executable, TOP / "testkit/build", *words], check=True)

    def add(self, source, name="."):
        """Copies a folder, since the user may not be able to read the cache."""
        shutil.copytree(source, self.path / name, symlinks=True, dirs_exist_ok=True)

    def write(self, name, text):
        (self.path / name).write_text(text)

    def start(self, command, **options):
        if NOBODY:
            subprocess.run(["chown", "-hR", "65534:65534", self.path], check=True)
        words = ["sh", "-c", command]
        return subprocess.Popen(
            words, cwd=self.path, env=self.env, stdin=subprocess.DEVNULL, **NOBODY, **options
        )

    def run(self, command, status=0):
        """Returns the output of a shell command, which must leave no cluster behind."""
        process = self.start(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        try:
            output = process.communicate(timeout=800)[0]
        finally:
            process.kill()
        print(output)
        assert process.returncode == status, output[-3000:]
        wait_until_clean(self.tmpdir)
        return output

    def install(self, word):
        """Runs the manual's command that has this word."""
        (command,) = (text for text in examples("sh") if word in text)
        self.run(command)

    def check_kill(self, command):
        """The command runs a test that starts a cluster, creates the file `started`, and hangs."""
        process = self.start("exec " + command)
        try:
            started = self.path / "started"
            wait_for("the test", lambda: started.exists() or process.poll() is not None, 300)
            assert list(self.tmpdir.glob("ottla-dev-*")) and len(processes_with(self.tmpdir)) >= 4
        finally:
            process.kill()
            process.wait()
        wait_until_clean(self.tmpdir)
