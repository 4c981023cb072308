"""Small real file systems for tests, mounted in a mount namespace of the test's own.

A script calls enter_namespace() first. Cases are skipped where mounting is not allowed.
"""

import errno
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import cases
from client import wait_for

NAMESPACE = "OTTLA_TEST_NAMESPACE"
EXT4_EAGER = "nodiscard,lazy_itable_init=0,lazy_journal_init=0"
FORMAT = {"ext4": ["-q", "-m", "0", "-b", "4096", "-E", EXT4_EAGER], "xfs": ["-q", "-K"]}


def run(*words):
    return subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def enter_namespace(layer="disk"):
    """Runs this script again in a new mount namespace."""
    if NAMESPACE in os.environ or {"--help", "--list"} & set(sys.argv):
        return
    words = ["unshare", "--mount"] + ([] if os.geteuid() == 0 else ["--map-root-user", "--user"])
    probe = run(*words, "true")
    if probe.returncode != 0:
        cases.skip_all(layer, f"no mount namespace: {probe.stdout.strip()}")
    os.environ[NAMESPACE] = "1"
    os.execvp(words[0], [*words, sys.executable, *sys.argv])


def mount(*words):
    done = run("mount", *words)
    if done.returncode != 0:
        raise cases.Skip(f"needs root, to mount a file system: {done.stdout.strip()}")


def tool(name):
    path = shutil.which(name) or f"/sbin/{name}"
    if not os.path.exists(path):
        raise cases.Skip(f"no {name}")
    return path


class Mounted:
    """tmpfs or ramfs, or ext4 or XFS in an image file, which is put below `parent` if given."""

    def __init__(self, kind, mib, options="loop", parent=None):
        self.kind, self.mib, self.options, self.parent = kind, mib, options, parent

    def make_folder(self):
        self.folder = tempfile.mkdtemp(prefix="ottla-disk-", dir=self.parent)
        self.path = os.path.join(self.folder, "mounted")
        self.data = os.path.join(self.path, "data")
        os.mkdir(self.path)

    def make_image(self):
        self.image = os.path.join(self.folder, "image")
        with open(self.image, "wb") as file:
            file.truncate(self.mib << 20)

    def __enter__(self):
        self.make_folder()
        if self.kind in FORMAT:
            self.make_image()
            subprocess.run([tool(f"mkfs.{self.kind}"), *FORMAT[self.kind], self.image], check=True)
            if self.parent:
                subprocess.run(["fallocate", "-l", f"{self.mib}M", self.image], check=True)
            mount("-o", self.options, self.image, self.path)
        else:
            mount("-t", self.kind, "-o", f"size={self.mib}m", "none", self.path)
        return self

    def device(self):
        return os.path.basename(run("findmnt", "-no", "SOURCE", self.path).stdout.strip())

    def trim(self):
        """Returns the free blocks to the parent. On XFS, fstrim ends before its discards do."""
        subprocess.run(["fstrim", self.path], check=True)
        in_flight = Path("/sys/block", self.device(), "inflight")
        wait_for("the discards", lambda: in_flight.read_text().split() == ["0", "0"])

    def break_file_system(self):
        try:
            with open(f"/sys/fs/ext4/{self.device()}/trigger_fs_error", "w") as file:
                file.write("test")
        except OSError as why:
            raise cases.Skip(f"cannot make a file system error: {why}") from why

    def unmount(self):
        for _ in range(50):  # the broker's last descriptors may be on their way out
            if run("umount", self.path).returncode == 0:
                return True
            time.sleep(0.1)
        return False

    def remount(self):
        """Drops the page cache, as a reboot does."""
        assert self.unmount()
        mount("-o", self.options, self.image, self.path)

    def repair(self):
        self.unmount()
        done = run(tool("e2fsck"), "-fy", self.image)
        assert done.returncode < 4, done.stdout
        mount("-o", self.options, self.image, self.path)

    def free_mib(self):
        space = os.statvfs(self.path)
        return space.f_bavail * space.f_frsize >> 20

    def take_the_rest(self):
        """Grows a file until no byte is free; returns its path."""
        path = os.path.join(self.path, "rest")
        for size in (1 << 20, 4096, 1):
            try:
                with open(path, "ab", buffering=0) as file:
                    while True:
                        file.write(bytes(size))
            except OSError as why:
                assert why.errno == errno.ENOSPC, why
        return path

    def __exit__(self, *_):
        self.unmount()
        shutil.rmtree(self.folder, ignore_errors=True)


class IgnoresCase(Mounted):
    """exFAT through FUSE, because few kernels have a file system that ignores case."""

    def __init__(self, mib=512):
        super().__init__("exfat", mib)

    def __enter__(self):
        if not os.access("/dev/fuse", os.W_OK):
            raise cases.Skip("needs root and /dev/fuse, to mount exFAT")
        mkfs, driver, losetup = map(tool, ("mkfs.exfat", "mount.exfat-fuse", "losetup"))
        self.make_folder()
        self.make_image()
        subprocess.run([mkfs, "-c", "4K", self.image], check=True, stdout=subprocess.DEVNULL)
        attached = run(losetup, "--find", "--show", self.image)
        device = attached.stdout.strip()
        if attached.returncode != 0:
            shutil.rmtree(self.folder)
            raise cases.Skip(f"needs root, for a loop device: {device}")
        try:
            # -d keeps the driver in the foreground, so that it ends with this process.
            words = ["setpriv", "--pdeathsig", "KILL", driver, "-d", device, self.path]
            self.driver = subprocess.Popen(
                words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
            )
            wait_for("the exFAT mount", lambda: os.path.ismount(self.path))
        finally:
            run(losetup, "--detach", device)  # takes effect at the last close
        return self

    def __exit__(self, *_):
        super().__exit__()
        self.driver.kill()
        self.driver.wait()
