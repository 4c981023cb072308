#!/usr/bin/env python3
"""Interrupted and rejected takeovers, and the guide's steps. One Kafka writes two directories, and
each case works on a copy of them."""

import atexit
import functools
import os
import random
import re
import shutil
import struct
import subprocess
from collections import Counter
from pathlib import Path

import harness  # isort: skip
from takeover_load import Load, call, read

import acls
import cases
import mounts
import wire
from client import Client, wait_for
from disk_files import flip
from http_api import Api
from kafka_releases import CLUSTER_ID, Kafka, assert_same, fingerprint
from leash import on_leash
from ottla import BINARY, TOP, Broker, answers, free_port

TAGS = {"*": "jvm"}

# A question mark is before the calls that some architectures lack.
CHANGES = "?mkdir,mkdirat,?link,linkat,?rename,?renameat,renameat2,"
CHANGES += "?unlink,unlinkat,?rmdir,pwritev,pwrite64"
JOURNAL = {"journal.file.bytes": 4 << 20, "journal.size.bytes": 32 << 20}
JOURNAL["ottla.disk.reserve.bytes"] = 1 << 20
OPTIONS = None


class Volume:
    def __init__(self):
        self.kafka = kafka = Kafka(dirs=2, settings=acls.AUTHORIZER | JOURNAL)
        atexit.register(kafka.close)
        self.load = Load(kafka.start(), OPTIONS.seed)
        self.beside_kafka = kafka.ottla("takeover"), kafka.ottla("takeover", "--dry-run")
        self.view = self.load.view(kafka)
        kafka.stop()
        for path in kafka.folder("__cluster_metadata-0").glob("*index"):
            os.truncate(path, 0)  # 10 MiB each, which would slow every copy
        (kafka.dirs[0] / "notes.txt").write_text("not the broker's")
        self.files = fingerprint(kafka.data_dir)
        self.saved = shutil.move(kafka.data_dir, kafka.own_dir + "/saved")
        self.disk = mounts.Mounted("tmpfs", 256).__enter__()
        atexit.register(self.disk.__exit__)
        os.symlink(self.disk.data, kafka.data_dir)

    def reset(self):
        shutil.rmtree(self.disk.data, ignore_errors=True)
        shutil.copytree(self.saved, self.disk.data)
        return self.kafka

    def check_served(self):
        with self.kafka.successor() as ottla:
            assert_same(self.load.view(ottla), self.view)
            ottla.kill9()

    def check_original(self):
        assert_same(fingerprint(self.disk.data), self.files)

    def check_served_and_undo(self):
        self.check_served()
        self.kafka.takeover("--undo")
        self.check_original()


volume = functools.cache(Volume)


def strace(*options):
    log = volume().kafka.own_dir + "/trace"
    return [mounts.tool("strace"), "-o", log, "-EASAN_OPTIONS=detect_leaks=0", *options]


def interrupt(words, fault, samples):
    """Yields after each run of the command with the fault in one call that changes a file.
    It tries so many calls of each kind; with None, every rename and a few of the others."""

    def prepare():
        kafka = volume().reset()
        if words:
            kafka.takeover()
        return kafka

    prepare().takeover(*words, prefix=strace("-etrace=" + CHANGES))
    counts = Counter(re.findall(r"^(\w+)\(", Path(strace()[2]).read_text(), re.M))
    assert counts.total() > 100, counts
    for name, count in counts.items():
        wanted = samples or (count if "rename" in name else 8)
        for step in random.Random(OPTIONS.seed).sample(range(count), min(wanted, count)):
            rule = f"-einject={name}:{fault}:when={step + 1}"
            print(*words, rule)
            code, output = prepare().ottla("takeover", *words, prefix=strace(rule))
            assert code == -9 if "KILL" in fault else code == 1 and "no space" in output, output
            yield


def check_interruptions(samples):
    kafka, runs = volume().kafka, 0
    for fault in ("signal=KILL", "error=ENOSPC"):
        for _ in interrupt([], fault, samples):
            volume().check_served_and_undo()
            runs += 1
    for _ in interrupt(["--undo"], "signal=KILL", samples):
        kafka.takeover("--undo")
        volume().check_original()
        runs += 1
    for _ in interrupt(["--finish"], "signal=KILL", samples):
        kafka.takeover("--finish")
        volume().check_served()
        assert not list(Path(kafka.data_dir).glob("*/kafka.takeover"))
        runs += 1
    print(runs, "interruptions")


@cases.tag("slow")
def test_some_steps_interrupted():
    check_interruptions(1)


@cases.tag("slow")
def test_every_rename_interrupted():
    check_interruptions(None)


def test_a_full_disk():
    kafka = volume().reset()
    filler = volume().disk.take_the_rest()
    os.truncate(filler, os.path.getsize(filler) - 65536)
    code, output = kafka.ottla("server")
    os.remove(filler)
    assert code == 1 and "Free some space" in output, output
    volume().check_original()
    volume().check_served()
    filler = volume().disk.take_the_rest()
    kafka.takeover("--undo")
    os.remove(filler)
    volume().check_original()


def test_without_hard_links():
    kafka = volume().reset()
    kafka.takeover(prefix=strace("-einject=?link,linkat:error=EPERM"))
    assert min(kafka.folder("orders-1").glob("*.log")).stat().st_nlink == 1
    volume().check_served_and_undo()


def test_files_of_another_user_in_roots_directories():
    paths = [one for one in Path(volume().reset().data_dir).glob("*/*") if one.suffix != ".txt"]
    if mounts.run("chown", "-R", "1000:1000", *paths).returncode != 0:
        raise cases.Skip("only root can change the owner")
    volume().check_served()


def test_a_running_broker_keeps_its_data():
    (code, output), (dry_code, report) = volume().beside_kafka
    assert code == 1 and "in use by another broker" in output, output
    assert dry_code == 0 and "can be taken over" in report, report
    with volume().reset().successor():
        code, output = volume().kafka.ottla("takeover", "--undo")
        assert code == 1 and "in use by another broker" in output, output


def append_metadata(kafka, *records):
    """Each is the bytes of a value, or (id, name, fields)."""

    def encode(number, name, fields):
        return bytes([1, number, 0]) + wire.encode_fields(
            fields, wire.MESSAGES[name].fields, 0, True
        )

    path = max(kafka.folder("__cluster_metadata-0").glob("*.log"))
    last = wire.read_batches(path.read_bytes())[-1]
    values = [one if isinstance(one, bytes) else encode(*one) for one in records]
    with path.open("ab") as file:
        file.write(wire.batch(values, base_offset=last["base_offset"] + last["count"]))


def topic_config(name, value):
    fields = {"resourceType": 2, "resourceName": "orders", "name": name, "value": value}
    return 4, "ConfigRecord", fields


@cases.tag("ci")
def test_rejections_change_nothing():
    kafka = volume().reset()
    moved = {"partitionId": 0, "topicId": volume().view["topic orders"][0], "replicas": [7, 8]}
    metadata = min(kafka.folder("__cluster_metadata-0").glob("*.log"))
    segment = min(kafka.folder("orders-1").glob("*.log"))
    for cause, change in (
        ("tiered storage", topic_config("remote.storage.enable", "true")),
        ("retention.ms of topic orders is invalid", topic_config("retention.ms", "long")),
        ("broker 8 is registered", (0, "RegisterBrokerRecord", {"brokerId": 8})),
        ("orders-0 has a replica on broker 8", (3, "PartitionRecord", moved)),
        ("topic name ../up", (2, "TopicRecord", {"name": "../up", "topicId": b"x" * 16})),
        ("type 99, version 0", bytes([1, 99, 0, 0])),
        ("type 20, version 9", bytes([1, 20, 9, 0])),
        ("process.roles is only broker", "process.roles=broker"),
        ("belongs to node 7", "node.id=3"),
        ("but cluster.id is other", "cluster.id=other"),
        ("No directory has the folder", f"log.dirs={kafka.dirs[0]}"),
        (f"{metadata} is corrupt", lambda: flip(metadata, 70)),
        (f"{metadata} is corrupt", lambda: flip(metadata, 9)),
        (f"{segment} is corrupt", lambda: os.truncate(segment, segment.stat().st_size - 1)),
    ):
        volume().reset()
        words = ["--override", change] if isinstance(change, str) else []
        if not words:
            change() if callable(change) else append_metadata(kafka, change)
        before = fingerprint(kafka.data_dir)
        for command in (["takeover", "--dry-run"], ["server"]):
            code, output = kafka.ottla(*command, *words)
            assert code == 1 and cause in output and "ottla mirror" in output, (cause, output)
        assert_same(fingerprint(kafka.data_dir), before)


def test_an_undo_needs_every_directory():
    kafka = volume().reset()
    kafka.takeover()
    for path in kafka.dirs:
        for action in ("--undo", "--finish"):
            code, output = kafka.ottla("takeover", action, f"-olog.dirs={path}")
            assert code == 1 and "name them in log.dirs" in output, output
    kafka.takeover("--undo", f"-olog.dirs={kafka.dirs[1]},{kafka.dirs[0]}")
    volume().check_original()


@cases.tag("ci")
def test_an_undo_removes_each_documented_file():
    kafka = volume().reset()
    kafka.takeover()
    layout = Path(TOP, "docs", "internals", "storage.md").read_text().split("```\n.lock")[1]
    names = re.findall(r"^([a-z.-]+)  ", layout.split("```")[0], re.M)
    assert "quorum.recovery" in names
    for name in names + [name + ".1" for name in names if name.endswith(".jsonl")]:
        (kafka.dirs[1] / name).touch()
    kafka.takeover("--undo")
    volume().check_original()


def test_kafkas_unfinished_work():
    """A swap and a cleaning, a move, a metadata transaction, and a seeded loss of derived files."""
    chance = random.Random(OPTIONS.seed)
    for _ in range(4):
        kafka = volume().reset()
        first, second, third = sorted(kafka.folder("orders-1").glob("*.log"))[:3]
        first.with_suffix(".log.swap").write_bytes(first.read_bytes() + second.read_bytes())
        first.unlink()
        third.with_suffix(".log.swap").write_bytes(b"")
        third.with_suffix(".index.cleaned").write_bytes(b"")
        shutil.copytree(kafka.folder("reborn-0"), kafka.dirs[0] / f"reborn-0.{'a' * 32}-future")
        shutil.copytree(kafka.folder("reborn-0"), kafka.dirs[0] / "stray-0")
        append_metadata(
            kafka, (23, "BeginTransactionRecord", {}), topic_config("retention.ms", "1")
        )
        for path in sorted(Path(kafka.data_dir).rglob("*")):
            pattern = r"\.(index|timeindex|snapshot)$|cleanshutdown|recovery-point.*t$|leader-epoch"
            if re.search(pattern, path.name) and chance.random() < 0.4:
                keeps = path.name.startswith("recovery") or chance.random() < 0.5
                path.write_bytes(bytes(24)) if keeps else path.unlink()
        volume().check_served()


def test_a_start_script_may_format():
    kafka = volume().reset()
    assert kafka.ottla("format", "-t", CLUSTER_ID, "--standalone", "--ignore-formatted")[0] == 0
    assert kafka.ottla("format", "-t", CLUSTER_ID, "--standalone")[0] == 1
    volume().check_original()


@cases.tag("slow")
def test_a_cluster_grows_and_repairs_beside_the_originals():
    kafka = volume().reset()
    keys = ("controller.quorum.bootstrap.servers", "super.users", "authorizer.class.name")
    shared = {key: kafka.overrides[key] for key in keys} | {"process.roles": "broker"}
    with (
        kafka.successor() as ottla,
        Broker(shared | {"node.id": 8}) as second,
        Broker(shared | {"node.id": 9}),
    ):
        records = sorted(read(ottla, "once-compacted"))
        with Client(ottla.port) as client:
            wait_for("three brokers", lambda: len(client.call("Metadata", 5)["brokers"]) == 3)
            moves = [{"partitionIndex": 0, "replicas": [7, 8, 9]}]
            call(
                client,
                "AlterPartitionReassignments",
                0,
                topics=[{"name": "once-compacted", "partitions": moves}],
            )
            wait_for(
                "the move",
                lambda: not call(client, "ListPartitionReassignments", 0, topics=None)["topics"],
            )
        ottla.stop()
        segment = min(kafka.folder("once-compacted-0").glob("*.log"))
        assert segment.stat().st_nlink == 2
        flip(segment, 12 + struct.unpack_from(">i", segment.read_bytes(), 8)[0] - 1)
        originals = segment.parents[1] / "kafka.takeover"
        before, corrupt = fingerprint(originals), segment.read_bytes()[:200]
        with Client(ottla.start().port) as client:

            def is_repaired():
                client.call("ElectLeaders", 1, topicPartitions=None)
                client.fetch("once-compacted", 0, 0)
                return all(
                    one.read_bytes()[:200] != corrupt for one in segment.parent.glob("*.log")
                )

            wait_for("the repair", is_repaired, 90, 0.2)
        assert sorted(read(second, "once-compacted")) == records
        assert_same(fingerprint(originals), before)


@cases.tag("ci")
def test_the_commands_of_the_manual():
    kafka = volume().reset()
    sections = {"migrate.md": "Take over one broker", "go-back.md": "Undo a takeover"}
    page = "".join(
        Path(TOP, "docs/guide", name).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
        for name, heading in sections.items()
    )
    blocks = [
        block for block in re.findall(r"```sh\n(.*?)```", page, re.S) if "docker" not in block
    ]
    dry_run, start, look, finish, undo = (
        one.replace("localhost:9092", kafka.bootstrap) for one in blocks
    )
    path = os.path.dirname(os.path.abspath(BINARY)) + ":" + os.environ["PATH"]
    environment = {**os.environ, "PATH": path, "KAFKA_OTTLA_HTTP_LISTENER": ""}
    shell = {"cwd": kafka.own_dir, "env": environment, "text": True}

    def run(block):
        return subprocess.check_output(["bash", "-ec", block], **shell)

    assert "3 ACLs, 2 SCRAM credentials and 3 quotas" in run(dry_run)
    with subprocess.Popen(
        ["bash", "-c", "exec " + start.strip()], preexec_fn=on_leash(), **shell
    ) as server:
        try:
            wait_for("the broker", lambda: answers(kafka.port))
            assert re.search("orders.*billing", run(look), re.S)
            harness.write(kafka.bootstrap, "orders", ["one", "two"])
        finally:
            server.terminate()
    assert run(undo).count(" 2  orders\n") == 2
    volume().check_original()
    with kafka.successor({"ottla.http.listener": f"127.0.0.1:{free_port()}"}) as ottla:
        assert_same(volume().load.view(ottla), volume().view)
        assert "Kafka's original files in kafka.takeover/ hold" in ottla.log_tail(99)
        assert Api(ottla).get("/stats")["brokers"][0]["kafka_original_bytes"] > 100000
        assert "The takeover is final" in run(finish)
        assert Api(ottla).get("/stats")["brokers"][0]["kafka_original_bytes"] == 0
    assert min(kafka.folder("orders-1").glob("*.log")).stat().st_nlink == 1
    assert (kafka.dirs[0] / "notes.txt").exists()
    assert kafka.ottla("takeover", "--undo")[0] == 1
    volume().check_served()


if __name__ == "__main__":
    mounts.enter_namespace(harness.LAYER)
    cases.main(harness.LAYER, globals())
