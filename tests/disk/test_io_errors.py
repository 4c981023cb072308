#!/usr/bin/env python3
"""One failed file call loses no record and causes no wrong response, whichever call it is.

The full tier fails every call of each operation, and the other tiers a sample.
"""

import contextlib
import errno
import os
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import delayed
import kafka_files
import log_dirs
from client import LOST, NONE, STORAGE_ERROR, Client, Tail, batch, read_batches, until
from log_dirs import SMALL
from sweep import KILL, Fault, Node, sweep

PARTITIONS = (0, 1)
COUNT = 5
PRODUCER = (0, 0)
TOPIC = 2
LARGE = Tail(bytes(500_001))


def values(count=COUNT):
    return [b"%0200d" % offset for offset in range(count)]


def produce(node, offsets):
    with Client(node.port) as client:
        for offset in offsets:
            data = batch(values(offset + 1)[-1:], PRODUCER, offset)
            for partition in PARTITIONS:
                assert client.produce("t", partition, data) == (NONE, offset)


def read(node, count=COUNT):
    """The error codes of the partitions. One without an error must have all its records."""
    with Client(node.port) as client:
        parts = [client.fetch_to_end("t", partition) for partition in PARTITIONS]
    for part in parts:
        found = [value for one in read_batches(part["records"]) for value in one.values]
        assert part["errorCode"] != NONE or found == values(count), f"{len(found)} records"
    return {part["errorCode"] for part in parts}


def serve(node, count=COUNT):
    node.start()
    until("all records", lambda: read(node, count) == {NONE})


def check_after_restart(node, count=COUNT):
    serve(node, count)
    until("the end of a resumed move", lambda: not log_dirs.places(node, "t", future=True))
    until("all records", lambda: read(node, count) == {NONE})
    produce(node, [count - 1, count])  # a duplicate, and a new batch
    node.kill9()


@contextlib.contextmanager
def disks(prepare=lambda node: None):
    """Of a killed broker. Each directory has a log of two segments, and a batch in its journal."""
    with Node() as node:
        node.start()
        with Client(node.port) as client:
            client.create_topic("t", len(PARTITIONS), internal_segment_bytes=1000)
            assert client.init_producer_id() == (NONE, *PRODUCER)
        log_dirs.move(node, "t", dict(enumerate(node.dirs)))
        until("the topic", lambda: read(node, 0) == {NONE})
        produce(node, range(COUNT - 1))
        node.stop()
        prepare(node)
        serve(node, COUNT - 1)
        produce(node, [COUNT - 1])
        node.kill9()
        yield node.disks


def start(node):
    def has_settled():
        return not node.alive() or read(node) <= {NONE, STORAGE_ERROR}

    with node.faults():
        node.spawn()
        until("the start", has_settled)
        before_stop = node.trace.read_text()
        node.shut_down()  # this makes a wrong state durable
        node.trace.write_text(before_stop)
    assert not node.has_logged("corrupt", "has lost", "is stray")
    check_after_restart(node)


def test_each_call_of_a_start():
    with disks() as template:
        sweep(template, start)


def test_a_read_error_is_not_the_end_of_a_log_whatever_its_errno():
    with disks() as template:
        for error in (errno.ENOENT, errno.EAGAIN, errno.ENOSPC):
            with Node(template, Fault("pread64", "a/t-0/*.log", error=error)) as node:
                start(node)
                assert node.hit.exists()


def test_an_unreadable_secondary_directory_is_only_offline():
    with disks() as template, Node(template, Fault("lstat64", "b/*")) as node:
        with node.faults():
            node.start()
            until("one partition", lambda: read(node) == {NONE, STORAGE_ERROR})
            node.shut_down()
        check_after_restart(node)


def test_a_segment_that_cannot_be_deleted_leaves_no_gap():
    count = 3 * COUNT
    fault = Fault("rename", "a/t-0/00000000000000000000.log*", 1)

    def last_value():
        with Client(node.port) as client:
            return read_batches(client.fetch_to_end("t", 0, count - 1)["records"] or b"")

    with disks() as template, Node(template, fault) as node:
        serve(node)
        produce(node, range(COUNT, count))
        node.stop()
        serve(node, count)
        with node.faults():
            with contextlib.suppress(*LOST), Client(node.port) as client:
                client.delete_records("t", 0, count - 1)
            until("the fault", node.hit.exists)
            node.shut_down()
        node.start()
        assert not node.has_logged("corrupt"), node.log_tail()
        assert until("the last record", last_value)[0].values == values(count)[-1:]


def checkpoint(node):
    serve(node)
    with node.faults():
        node.shut_down()
    check_after_restart(node)


def test_each_call_of_a_checkpoint():
    with disks() as template:
        sweep(template, checkpoint)


def move(node):
    def has_ended():
        return node.has_logged("Moved the", "Cannot move", "offline", "Cannot write to the data")

    serve(node)
    with node.faults():
        with contextlib.suppress(*LOST):
            log_dirs.alter(node, "t", {0: node.dirs[1]})
        until("the end of the move", has_ended)
        until("the removal", lambda: node.hit.exists() or not (node.disks / "a/t-0").exists())
        before_stop = node.trace.read_text()
        node.shut_down()
        node.trace.write_text(before_stop)
    check_after_restart(node)


def test_each_call_of_a_move():
    with disks() as template:
        sweep(template, move)


def test_a_move_keeps_a_source_whose_listing_fails_or_is_wrongly_empty():
    with disks() as template:
        for error in (errno.EIO, 0):
            with Node(template, Fault("readdir64", "a/t-0", error=error)) as node:
                move(node)
                assert node.has_logged("Cannot move")


LOGS = "/open"  # the metadata log's first checkpoint runs at any time meanwhile


def open_log(change, is_done, configs=None):
    """The scenario of an operation that opens a log of a running replica. Whichever call fails,
    the replica serves again without help, and does not pin the journal."""

    def has_applied(node):
        with contextlib.suppress(*LOST), Client(node.port) as client:
            if is_done(client):
                return True
            change(client)
        return False

    def scenario(node):
        node.overrides |= {"ottla.journal.bypass.bytes": 0, "ottla.topic.partition.groups": 1}
        node.overrides["ottla.remote.url"] = f"file://{node.own_dir}/store"
        node.overrides["remote.log.storage.system.enable"] = "true"
        node.overrides["remote.log.manager.task.interval.ms"] = 20
        node.start()
        with Client(node.port) as client:
            client.create_topic("other", retention_bytes=1 << 20, segment_bytes=1 << 20)
            client.create_topic("open", **(configs or {}))
            assert client.produce("open", 0, batch([b"old"])) == (NONE, 0)
        with node.faults():
            until("the operation", lambda: node.hit.exists() or has_applied(node))
        until("the operation", lambda: has_applied(node))
        for _ in range(2 * SMALL["journal.size.bytes"] // len(LARGE.data) + 1):
            until("a write", lambda: write_large(node))
        until("the old record", lambda: b"old" in (first_records(node) or b""))
        node.kill9()

    return scenario


def write_large(node):
    with Client(node.port) as client:
        return client.produce("other", 0, batch([b"x"], tail=LARGE))[0] == NONE


def first_records(node):
    with Client(node.port) as client:
        return client.fetch_partition("open", 0, 0)["records"]


def test_each_call_of_a_new_partition_in_a_shared_group():
    def grow(client):
        topics = [{"name": "open", "count": 2, "assignments": None}]
        client.call("CreatePartitions", 0, topics=topics, timeoutMs=30000)

    sweep(None, open_log(grow, lambda client: client.list_offset("open", 1)[0] == NONE), only=LOGS)


@cases.tag("ci")
def test_each_call_of_a_first_delayed_record():
    def is_stored(client):
        return client.produce("open", 0, delayed.batch([(b"later", delayed.after(1))]))[0] == NONE

    configs = {"ottla.delayed.delivery.enable": "true"}
    sweep(None, open_log(lambda client: None, is_stored, configs), only=LOGS)


@cases.tag("ci")
def test_each_call_of_a_new_tier_log():
    def enable(client):
        client.alter_configs(TOPIC, "open", {"remote.storage.enable": "true"})

    def has_tier_log(client):
        dirs = client.call("DescribeLogDirs", 1, topics=None)["results"]
        return any(os.path.exists(f"{one['logDir']}/open-0/remote-segments") for one in dirs)

    sweep(None, open_log(enable, has_tier_log), only=LOGS)


def command(node, *words):
    """Whether the command succeeds. Only the fault may fail it."""
    may_fail = node.trace.exists()
    with open(node.log_path, "ab") as log:
        words = [node.command()[0], *words]
        code = subprocess.call(words, env=os.environ | node.env, stdout=log, stderr=log)
    assert code == 0 or (code in (1, -signal.SIGKILL) and may_fail and node.hit.exists()), (
        words[1:3],
        code,
    )
    return code == 0


def takeover(node, *words):
    return command(node, "takeover", *words, *node.command()[2:])


@contextlib.contextmanager
def kafka_disks():
    with Node() as node:
        kafka_files.write(node.dirs[0], {"t": [values(), values()]})
        os.mkdir(node.dirs[1])
        shutil.move(node.disks / "a/t-1", node.dirs[1])
        for name in ("meta.properties", "recovery-point-offset-checkpoint"):
            shutil.copy(node.disks / "a" / name, node.dirs[1])
        yield node.disks


def test_each_call_of_a_takeover():
    def scenario(node):
        originals = kafka_files.contents(node.disks)
        with node.faults():
            takeover(node)
        serve(node)
        node.kill9()
        takeover(node, "--undo")
        assert kafka_files.contents(node.disks) == originals

    with kafka_disks() as template:
        sweep(template, scenario)


def test_each_call_of_the_undo_of_a_takeover():
    def scenario(node):
        originals = kafka_files.contents(node.disks)
        takeover(node)
        with node.faults():
            is_undone = takeover(node, "--undo")
        if not is_undone and any(node.disks.glob("*/kafka.takeover")):
            takeover(node, "--undo")
        assert kafka_files.contents(node.disks) == originals

    with kafka_disks() as template:
        sweep(template, scenario)


def export(node):
    """An export is complete or can be repeated, and Ottla starts on its own data either way."""
    copies = [node.disks / name for name in ("kafka-a", "kafka-b")]
    words = ["export-kafka", "--to", f"{copies[0]},{copies[1]}", *node.command()[2:]]
    with node.faults():
        command(node, *words)
    if not (copies[0] / "meta.properties").exists():
        command(node, *words)
    check_after_restart(node)
    node.overrides["log.dirs"] = f"{copies[0]},{copies[1]}"
    serve(node)
    node.kill9()


@cases.tag("ci")
def test_each_call_of_an_export_to_kafka():
    with disks() as template:
        sweep(template, export)


def test_an_export_to_kafka_is_repeated_after_a_crash_at_each_call():
    with disks() as template:
        sweep(template, export, KILL)


def serve_with_store(node, count=COUNT):
    node.overrides["ottla.remote.url"] = f"file://{node.disks}/store"
    node.overrides["remote.log.manager.task.interval.ms"] = 20
    node.overrides["remote.log.manager.task.retry.backoff.ms"] = 1
    serve(node, count)


def first_backup(node):
    serve_with_store(node, COUNT - 1)
    command(node, "backup", "create", "-b", node.bootstrap)
    node.stop()


def backup(node):
    """A backup that reports success is enough to restore the cluster."""
    serve_with_store(node)
    with node.faults():
        is_made = command(node, "backup", "create", "-b", node.bootstrap)
    if not is_made:
        node.kill9()
        serve(node)
        command(node, "backup", "create", "-b", node.bootstrap)
    node.kill9()
    for path in node.dirs:
        shutil.rmtree(path)
    node.overrides["ottla.restore.url"] = node.overrides.pop("ottla.remote.url")
    serve(node)
    node.kill9()


def test_each_call_of_a_first_backup():
    def claim_store(node):
        first_backup(node)
        for name in ("backups", "topics"):
            shutil.rmtree(next(node.disks.glob(f"store/*/*/{name}")))

    with disks(claim_store) as template:
        sweep(template, backup)


def test_each_call_of_an_incremental_backup():
    with disks(first_backup) as template:
        sweep(template, backup)


if __name__ == "__main__":
    cases.main("disk", globals())
