#!/usr/bin/env python3
"""No node formats a data directory below a mount point of /etc/fstab that is not mounted.

Each case mounts its own file over /etc/fstab, in the script's mount namespace.
"""

import contextlib
import os
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mounts
from client import NONE, Client, batch, wait_log
from commands import run_ottla
from kcat import kcat
from ottla import Broker, answers, free_port

FSTAB = "/etc/fstab"


@contextlib.contextmanager
def bound(source, point):
    assert mounts.NAMESPACE in os.environ
    mounts.mount("--bind", source, point)
    try:
        yield
    finally:
        mounts.run("umount", "--lazy", point)


@contextlib.contextmanager
def machine(*lines):
    """A folder with a disk and the mount point mnt. In the lines of fstab, @ is that folder."""
    if not os.path.exists(FSTAB):
        raise cases.Skip(f"no {FSTAB} to mount over")
    with tempfile.TemporaryDirectory() as folder:
        top = Path(folder).resolve()
        for name in ("disk", "mnt"):
            (top / name).mkdir()
        table = ["# a comment", "/dev/root / ext4 defaults 0 1", "/swap none swap sw 0 0", *lines]
        (top / "fstab").write_text("\n".join(table).replace("@", str(top)) + "\n")
        with bound(top / "fstab", FSTAB):
            yield top


def settings(path, **more):
    keys = {"log.dirs": path, "ottla.http.listener": "", "node.id": 1, **more}
    keys.setdefault("listeners", f"PLAINTEXT://127.0.0.1:{free_port()}")
    return [word for key, value in keys.items() for word in ("--override", f"{key}={value}")]


def check_rejected(top, path, point, **more):
    """Neither command creates anything. A broker that starts after all would never end."""
    before = sorted(top.rglob("*"))
    for command in (["format", "--cluster-id", "c"], ["server"]):
        done = run_ottla(*command, *settings(path, **more), status=1, cwd=top)
        assert f"because {top / point} is in /etc/fstab but is not mounted" in done.stderr, done
        assert sorted(top.rglob("*")) == before


def check_starts(path):
    with Broker(data_dir=str(path)) as broker:
        assert answers(broker.port)


def test_a_broker_waits_for_its_disk_and_keeps_its_records():
    with machine("LABEL=data @/mnt ext4 nofail 0 2") as top:
        path = top / "mnt/ottla"
        check_rejected(top, path, "mnt")
        with bound(top / "disk", top / "mnt"), Broker(data_dir=str(path)) as broker:
            kcat(broker.bootstrap, "-P", "-t", "t", lines=["kept"])
        check_rejected(top, path, "mnt")
        with bound(top / "disk", top / "mnt"), Broker(data_dir=str(path)) as broker:
            assert kcat(broker.bootstrap, "-C", "-t", "t", "-q", "-c", "1") == ["kept"]


def test_a_node_of_a_cluster_does_not_format_either():
    port = free_port()
    quorum = {
        "controller.quorum.voters": f"1@127.0.0.1:{port}",
        "listeners": f"PLAINTEXT://127.0.0.1:{free_port()},CONTROLLER://127.0.0.1:{port}",
    }
    with machine("LABEL=data @/mnt ext4 nofail 0 2") as top:
        check_rejected(top, top / "mnt/ottla", "mnt", **quorum)


def test_every_spelling_of_the_path_and_the_mount_point():
    lines = ("a @/mnt/ xfs noauto", r"b @/my\040disk xfs defaults", "c @/alias xfs defaults")
    with machine(*lines) as top:
        (top / "dangling").symlink_to("mnt/ottla/data")
        (top / "absolute").symlink_to(top / "mnt")
        (top / "alias").symlink_to("third")
        for path in ("mnt", "./mnt//a/b/", "disk/../mnt/a", "dangling", "absolute/a", "a,mnt/a"):
            check_rejected(top, path, "mnt")
        check_rejected(top, top / "my disk/a", "my disk")
        check_rejected(top, top / "third/a", "third")


def test_a_bind_mount_needs_its_source_mounted():
    with machine("a @/mnt xfs nofail", "@/mnt/ottla @/data none bind 0 0") as top:
        for name in ("data", "mnt/ottla", "disk/ottla"):
            (top / name).mkdir()
        check_rejected(top, top / "data", "data")
        with bound(top / "mnt/ottla", top / "data"):
            check_rejected(top, top / "data", "mnt")
        with bound(top / "disk", top / "mnt"), bound(top / "mnt/ottla", top / "data"):
            check_starts(top / "data")


def test_other_directories_are_formatted():
    with machine("a @/mnt xfs nofail", "b @/swap swap sw", "malformed") as top:
        (top / "mnt/away").symlink_to("../elsewhere")
        for name in ("elsewhere", "mnt/inner"):
            (top / name).mkdir()
        for path in ("mnt2", "swap/a", "mnt/away/a"):
            check_starts(top / path)
        with bound(top / "disk", top / "mnt/inner"):
            check_starts(top / "mnt/inner/a")


def test_a_formatted_directory_is_not_checked():
    with machine() as top:
        check_starts(top / "mnt/a")
        (top / "fstab").write_text(f"a {top}/mnt xfs nofail\n")
        check_starts(top / "mnt/a")


def test_a_further_directory_is_only_offline():
    with machine("a @/mnt xfs nofail") as top:
        check_starts(top / "first")
        both = {"log.dirs": f"{top}/first,{top}/mnt/second"}
        with Broker(both) as broker, Client(broker.port) as client:
            wait_log(broker, "is in /etc/fstab but is not mounted")
            wait_log(broker, "its disk is not mounted")
            for topic in "abc":
                client.create_topic(topic)
                assert client.produce(topic, 0, batch([b"v"])) == (NONE, 0)
        assert not any((top / "mnt").iterdir())
        with bound(top / "disk", top / "mnt"), Broker(both):
            assert (top / "disk/second/meta.properties").exists()


if __name__ == "__main__":
    mounts.enter_namespace()
    cases.main("disk", globals())
