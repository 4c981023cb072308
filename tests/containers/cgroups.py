"""Control groups for the Kubernetes nodes, below this process's, whose limits keep applying."""

import hashlib
import os
from pathlib import Path

import engine

import cases
from client import wait_for

# The store's lock also guards this name, so a run can remove the groups of one that was killed.
NAME = "ottla-test-" + hashlib.sha256(engine.STORE.encode()).hexdigest()[:8]


def own():
    """This process's group in each hierarchy."""
    rows = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    return [
        Path("/sys/fs/cgroup", controllers.removeprefix("name=") or "unified", path[1:])
        for _, controllers, path in rows
    ]


def require():
    """Skips the case also with CI=true, because no installation can supply these."""
    if Path("/sys/fs/cgroup/cgroup.controllers").exists():
        raise cases.Skip("kubelets need cgroup v1 here: with v2 they would change a parent group")
    for folder in own():
        if not os.access(folder, os.W_OK):
            raise cases.Skip(f"kubelets need cgroups of their own, and {folder} is not writable")


def make(name):
    """Returns the files to which a process writes its id in order to enter the new groups."""
    files = []
    for parent in own():
        folder = parent / f"{NAME}-{name}"
        folder.mkdir(exist_ok=True)
        for key in ("cpuset.cpus", "cpuset.mems"):
            if (parent / "cpuset.mem_exclusive").exists():  # v1 starts with an empty set
                (folder / key).write_text((parent / key).read_text())
        if (folder / "cpu.shares").exists():
            (folder / "cpu.shares").write_text("2048")  # a node weighs as much as two processes
        files.append(folder / "cgroup.procs")
    return files


def remove(name):
    """After their processes were killed. A group is busy until the last of them has exited."""

    def is_gone():
        folders = [str(one) for parent in own() for one in parent.glob(f"{NAME}-{name}")]
        words = ("find", *folders, "-depth", "-type", "d", "-delete")
        return not folders or engine.run(*words, check=False).returncode == 0

    wait_for("the removal of the cgroups of " + name, is_gone, 120, 0.5)
