"""Control groups for kubelets and dockerd, below this process's, whose limits keep applying."""

import hashlib
import os
from pathlib import Path

import engine

import cases
from client import wait_for

# The store's lock also guards this name, so a run can remove the groups of one that was killed.
NAME = "ottla-test-" + hashlib.sha256(engine.STORE.encode()).hexdigest()[:8]
IS_V2 = Path("/sys/fs/cgroup/cgroup.controllers").exists()


def own():
    """This process's group in each hierarchy."""
    rows = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    if IS_V2:
        return [Path("/sys/fs/cgroup", path[1:]) for number, _, path in rows if number == "0"]
    return [
        Path("/sys/fs/cgroup", controllers.removeprefix("name=") or "unified", path[1:])
        for _, controllers, path in rows
    ]


def require(users):
    """Skips the case also with CI=true, because no installation can supply these."""
    for folder in own():
        if not os.access(folder, os.W_OK):
            raise cases.Skip(f"{users} need cgroups of their own, and {folder} is not writable")


def require_controllers(users):
    """In v2, a group that has processes cannot pass its controllers on to its children."""
    if IS_V2:
        raise cases.Skip(f"{users} need cgroup v1 here: with v2 they would change a parent group")
    require(users)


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


def isolated(name):
    """The words before a command that is to run in new groups and namespaces, except for the
    network's. Killing that process kills all that it has started."""
    remove(name)
    enter = "".join(f'echo $$ >"{file}"; ' for file in make(name)) + 'exec "$@"'
    unshare = "unshare --mount --pid --uts --ipc --cgroup --fork --kill-child --mount-proc"
    return ["sh", "-ec", enter, "sh", *unshare.split(), "bash", Path(engine.HERE, "isolate.sh")]
