#!/usr/bin/env python3
"""The loss of a journal is applied in full, wherever the node or a command is interrupted."""

import contextlib
import errno
import functools
import os
import re
import shutil
import sys
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "cluster")]

import cases
import checkpoint_files
import log_dirs
from client import LOST as DISCONNECTS
from client import NONE, Client, batch, until, wait_log
from cluster import PROTOCOL_MAP, new_cluster_id
from commands import run_ottla
from log_files import wait_written
from ottla import free_port
from sweep import KILL, Fault, Node, sweep
from test_io_errors import command
from test_journal_device import (
    DIRS,
    LOST,
    create,
    declare_lost,
    new_cluster,
    produce,
    rejection,
    values,
)
from test_quorum import format_node

NO_CHECKPOINTS = {"checkpoint.interval.ms": 3600000}
PARTITIONS = (0, 1)
METADATA = ("__cluster_metadata-0", "groups/0")
CLUSTER_ID = new_cluster_id()


def marks(node):
    return sorted(path.parts[-3] for path in node.disks.glob("*/*journal/lost"))


def segment(directory, folder):
    return Path(directory, folder, "0" * 20 + ".log")


def use_device(node, lost=""):
    node.overrides |= NO_CHECKPOINTS | {DIRS: f"{node.disks}/fast", LOST: lost}


def epochs(node):
    with Client(node.port) as client:
        topics = client.call("Metadata", 9, topics=[{"name": "t"}])["topics"]
    return [one["leaderEpoch"] for one in topics[0]["partitions"]]


def producer_id(node):
    with Client(node.port) as client:
        error, found, _ = client.init_producer_id()
    assert error == NONE
    return found


def fill(node, topic):
    """Writes a record to a partition in each directory, and waits until the logs have it."""
    for partition in range(len(node.dirs)):
        produce(node, b"kept", topic, partition)
        wait_written(node, topic, partition, text=b"kept")


def write_beyond_the_checkpoints(node):
    """Leaves a killed broker, whose metadata log has lost the topic `late` and the first block of
    producer ids as in a power cut. Returns the last leader epoch of the topic `t`."""
    saved = Path(node.own_dir, "saved")
    node.start()
    for topic in ("t", "late"):
        create(node, topic, len(PARTITIONS))
        log_dirs.move(node, topic, dict(enumerate(node.dirs)))
        if topic == "t":
            node.stop()
            for name in METADATA:
                shutil.copytree(node.disks / "a" / name, saved / name)
            node.start()
        fill(node, topic)
    assert producer_id(node) == 0
    for _ in range(2):  # terms that only the journals know
        node.kill9()
        node.start()
    epoch = max(epochs(node))
    node.kill9()
    for name in METADATA:
        shutil.rmtree(node.disks / "a" / name)
        shutil.copytree(saved / name, node.disks / "a" / name)
    return epoch


def start_with_faults(node):
    """Until the loss is applied and the partitions take records, or the fault has come."""
    acknowledged = {partition: [b"kept"] for partition in PARTITIONS}

    def has_ended():
        with contextlib.suppress(*DISCONNECTS), Client(node.port) as client:
            for partition, found in acknowledged.items():
                if len(found) == 1 and client.list_offset("t", partition)[0] == NONE:
                    found.append(None)  # one attempt, which may be stored without a response
                    if client.produce("t", partition, batch([b"new"]))[0] == NONE:
                        found[1] = b"new"
        is_served = all(len(found) == 2 for found in acknowledged.values())
        return node.hit.exists() or (is_served and not marks(node))

    with node.faults():
        node.spawn()
        until("the start", has_ended)
        node.process.kill()
        node.process.wait()
        node.process = None
    return acknowledged


def check_loss_is_applied(node, acknowledged, old_epoch):
    node.start()
    for partition, expected in acknowledged.items():
        found = values(node, partition=partition)
        assert found == [b"kept", b"new"] or (found == [b"kept"] and b"new" not in expected), found
    assert min(epochs(node)) > old_epoch + 1000
    assert producer_id(node) > 1 << 33
    create(node, "late", len(PARTITIONS))
    assert [values(node, "late", partition) for partition in PARTITIONS] == [[], []]
    kept = node.disks.glob("*/diverged/stray.*/late-?/*.log")
    assert [b"kept" in path.read_bytes() for path in kept] == [True, True]
    until("the removal of the marks", lambda: not marks(node))
    node.kill9()


def sweep_replacement(error):
    def scenario(node):
        use_device(node, first.overrides[LOST])
        check_loss_is_applied(node, start_with_faults(node), epoch)

    with Node() as first:
        use_device(first)
        epoch = write_beyond_the_checkpoints(first)
        shutil.rmtree(first.disks / "fast")
        assert declare_lost(first) == 2
        sweep(first.disks, scenario, error)


@cases.tag("ci")
def test_a_crash_at_each_call_of_the_replacement():
    sweep_replacement(KILL)


@cases.tag("ci")
def test_an_error_at_each_call_of_the_replacement():
    sweep_replacement(errno.EIO)


def test_journals_that_are_found_empty_stay_lost_across_a_crash():
    with Node() as first:
        first.overrides |= NO_CHECKPOINTS
        epoch = write_beyond_the_checkpoints(first)
        for path in first.disks.glob("*/*journal/*"):
            path.unlink()
        with Node(first.disks, Fault("rename", "b/groups/checkpoints.*.tmp", 1, KILL)) as node:
            acknowledged = start_with_faults(node)
            assert node.hit.exists() and "b" in marks(node)
            check_loss_is_applied(node, acknowledged, epoch)


def test_an_intact_journal_gives_its_records_to_no_later_topic():
    with Node() as node:
        use_device(node)
        write_beyond_the_checkpoints(node)
        location = (node.disks / "a/journal/location").read_text()
        shutil.rmtree(location.splitlines()[2])
        os.truncate(segment(node.dirs[1], "late-1"), 0)
        assert declare_lost(node) == 1
        node.start()
        create(node, "other", len(PARTITIONS))
        produce(node, b"new", "other")
        [batches] = node.disks.glob("b/diverged/stray.*/group.*/1.uncommitted")
        assert b"kept" in batches.read_bytes()
        doctor = run_ottla("doctor", "--bootstrap-server", node.bootstrap, status=None)
        assert "diverged/" in doctor.stdout
        until("the removal of the marks", lambda: not marks(node))
        node.restart()
        assert max(max(checkpoint_files.read(one), default=0) for one in node.dirs) > 1 << 20
        assert [values(node, "other", partition) for partition in PARTITIONS] == [[b"new"], []]
        assert producer_id(node) < 1 << 39
        node.kill9()


def test_a_sole_replica_without_a_checkpoint_ends_at_a_hole_of_a_power_cut():
    with Node() as node:
        use_device(node)
        node.overrides["log.dirs"] = node.dirs[0]
        node.start()
        create(node)
        node.restart()
        for value in (b"kept", b"hole", b"last"):
            produce(node, value)
        log = segment(node.dirs[0], "t-0")
        wait_written(node, "t", text=b"last")
        node.kill9()
        log.write_bytes(log.read_bytes().replace(b"hole", bytes(4)))
        assert 1 not in checkpoint_files.read(node.disks / "a")
        shutil.rmtree(node.disks / "fast")
        declare_lost(node)
        node.start()
        produce(node, b"new")
        assert values(node) == [b"kept", b"new"]


# ---- ottla recover


@functools.cache
def controller_port(_client_port):
    return free_port()


def make_voter(node):
    """The only node of a cluster, which unlike a single broker may get others."""
    address = f"127.0.0.1:{controller_port(node.port)}"
    node.overrides |= {
        "node.id": 1,
        "listeners": f"PLAINTEXT://{node.bootstrap},CONTROLLER://{address}",
        "listener.security.protocol.map": PROTOCOL_MAP,
        "controller.quorum.bootstrap.servers": address,
    }


@contextlib.contextmanager
def voter_without_journals():
    """No checkpoint has the topic `late`."""
    with Node() as node:
        make_voter(node)
        use_device(node)
        node.data_dir = node.overrides["log.dirs"]
        format_node(node, CLUSTER_ID, "--standalone")
        node.spawn()
        wait_log(node, "Moving the journal")
        node.wait_ready()
        create(node, "late", len(PARTITIONS))
        log_dirs.move(node, "late", dict(enumerate(node.dirs)))
        fill(node, "late")
        wait_written(node, "__cluster_metadata", text=b"late")
        node.kill9()
        shutil.rmtree(node.disks / "fast")
        advice = rejection(node, "recover", "--cluster-id", CLUSTER_ID)
        assert declare_lost(node) == 2
        assert re.search(rf"add (\S+) to {LOST}", advice)[1] in node.overrides[LOST]
        yield node


def recover(node, *options, cluster_id=CLUSTER_ID):
    words = ["--cluster-id", cluster_id, "--accept-loss", *options, *node.command()[2:]]
    return command(node, "recover", *words)


def sweep_recovery(error, copies):
    def scenario(node):
        make_voter(node)
        use_device(node, first.overrides[LOST])
        options = ["--from", node.dirs[0]] if copies else []
        if copies:
            node.overrides["log.dirs"] = node.disks / "c"
        with node.faults():
            is_done = recover(node, *options)
        assert is_done or recover(node, *options)
        node.start()
        if copies:  # the new directory lacks the only replicas
            wait_log(node, "has no leader, because its only replica")
            run_ottla("cluster", "recover", "--accept-loss", "-b", f"127.0.0.1:{node.port}")
        expected = [] if copies else [b"kept"]
        assert [values(node, "late", partition) for partition in PARTITIONS] == [expected] * 2
        assert producer_id(node) > 1 << 33
        node.kill9()

    with voter_without_journals() as first:
        sweep(first.disks, scenario, error)


@cases.tag("ci")
def test_a_crash_at_each_call_of_a_recovery():
    sweep_recovery(KILL, copies=False)


@cases.tag("ci")
def test_an_error_at_each_call_of_a_recovery():
    sweep_recovery(errno.EIO, copies=False)


@cases.tag("ci")
def test_a_crash_at_each_call_of_a_recovery_from_another_directory():
    sweep_recovery(KILL, copies=True)


@cases.tag("ci")
def test_an_error_at_each_call_of_a_recovery_from_another_directory():
    sweep_recovery(errno.EIO, copies=True)


def test_a_complete_copy_can_be_repeated_until_the_node_has_led():
    with voter_without_journals() as node:
        before = {path: path.read_bytes() for path in node.disks.rglob("*") if path.is_file()}
        words = ["recover", "--cluster-id", CLUSTER_ID]
        assert "Its journal is lost" in rejection(node, *words)
        node.overrides["log.dirs"] = node.disks / "c"
        for _ in range(2):
            assert recover(node, "--from", node.dirs[0])
        assert all(path.read_bytes() == data for path, data in before.items()) and not marks(node)
        node.start()
        assert producer_id(node) > 1 << 33
        node.kill9()
        said = rejection(node, *words, "--accept-loss", "--from", node.dirs[0])
        assert "needs an empty directory" in said


def test_a_node_without_its_journals_gets_a_new_cluster_id():
    with voter_without_journals() as node:
        assert recover(node, cluster_id=new_cluster_id())
        node.start()
        assert [values(node, "late", partition) for partition in PARTITIONS] == [[b"kept"]] * 2
        assert producer_id(node) > 1 << 33
        node.kill9()


@cases.tag("ci")
def test_all_controllers_lose_their_journals_and_follow_the_manual():
    with new_cluster(NO_CHECKPOINTS) as cluster:
        cluster.produce("t", 0, batch([b"kept"]))
        for node in cluster:
            wait_written(cluster[node], "t", text=b"kept")
        cluster.create_on("late", [1, 2, 3])
        for node in cluster:
            wait_written(cluster[node], "__cluster_metadata", text=b"late")
        for node in cluster:
            cluster.pause(node)
        ends = {}
        words = ["recover", "--cluster-id", cluster.cluster_id]
        for node in cluster:
            cluster.kill(node)
            shutil.rmtree(cluster[node].root)
            assert declare_lost(cluster[node]) == 1
            end = re.search(r"ends in term (\d+) at index (\d+)", rejection(cluster[node], *words))
            ends[node] = tuple(map(int, end.groups()))
        run_ottla(*words, "--accept-loss", *cluster[max(ends, key=ends.get)].command()[2:])
        cluster.start_all()
        run_ottla("cluster", "recover", "--accept-loss", "-b", cluster.bootstrap)
        cluster.produce("t", 0, batch([b"new"]))
        found = values(cluster[cluster.wait_leader("t")])
        assert list(dict.fromkeys(found)) == [b"kept", b"new"]
        cluster.produce("late", 0, batch([b"new"]))


if __name__ == "__main__":
    cases.main("disk", globals())
