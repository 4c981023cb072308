"""The kinds of data that release 0.3.0 added, with format level 6.

Each constructor writes one kind and asserts that it is stored as such. `check` compares it with the
written values and then adds to it, so the next check covers the data of both builds.
"""

import json
import os
import struct
import subprocess
import sys
from itertools import pairwise
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import log_dirs
import metrics
import mirroring
import mqtt
import registry
import tiering
from client import NONE, PRODUCE, Tail, batch, produce_body, read_produce, wait_for
from clusters import FOREVER_MS, NO_EXPIRY, of_size
from features import Compaction, Router, wait_equal
from state import TOPIC, at_coordinator, at_leader, read_log, values
from tiering import EARLIEST, EARLIEST_LOCAL, Log, numbered, until
from transactional import TransactionalProducer

INVALID_RECORD = 87
SETTINGS = {
    **mirroring.SMALL,
    **NO_EXPIRY,
    "ottla.backup.retention.ms": -1,
    "ottla.backup.verify.interval.ms": 0,
    "ottla.remote.delete.grace.ms": FOREVER_MS,
    "ottla.scrub.interval.ms": 0,
    "auto.leader.rebalance.enable": "false",
    "remote.log.storage.system.enable": "true",
    "remote.log.manager.task.interval.ms": 100,
    "log.segment.delete.delay.ms": 0,
    "ottla.journal.bypass.bytes": 16384,
    "ottla.node.silent.ms": 5000,  # no failover because the machine is loaded
}
SOURCE_SETTINGS = mirroring.SMALL | NO_EXPIRY | {"log.cleaner.backoff.ms": 100}
STORED = mqtt.STORED | {"session_expiry": 0xFFFFFFFF}  # never


def new_cluster(nodes, settings):
    """Its nodes have two data directories and an MQTT listener."""
    cluster = of_size(nodes, SETTINGS | settings)
    for broker in cluster.nodes.values():
        broker.env |= tiering.NO_AWS
        broker.dirs = log_dirs.spread(broker)
        mqtt.enable(broker)
    return cluster


def ottla(cluster, *words, status=0):
    """The JSON output of a command of `cluster.tool`, by default the binary that node 1 runs.
    With another exit status than 0, the text of both outputs."""
    binary = getattr(cluster, "tool", cluster[1].command()[0])
    command = [binary, *map(str, words), "--json", "-b", cluster.bootstrap]
    env = os.environ | getattr(cluster, "env", {})
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, env=env)
    assert done.returncode == status, done
    return done.stdout + done.stderr if status else json.loads(done.stdout)


def expect(found, expected):
    assert found == expected, f"found {found}, expected {expected}"


def check(kinds):
    for kind in kinds:
        kind.check()


def each_leader(cluster, topic, nodes=None):
    """Makes each node the leader in turn, so that the caller reads every replica."""
    for node in nodes or cluster:
        cluster.give_lead(topic, 0, node)
        Log(cluster, topic).offset()  # waits until the leader serves
        yield cluster[node]


def files(broker, pattern):
    return [path for folder in broker.dirs for path in Path(folder).glob(pattern)]


def commit(cluster, group, topic, offset):
    with at_coordinator(cluster, group) as client:
        mirroring.commit(client, group, topic, offset)


def committed(cluster, group, topic):
    with at_coordinator(cluster, group) as client:
        return mirroring.committed(client, group, topic)


class Runs:
    """Runs of several placed batches."""

    PADDING, BURST = bytes(20000), 16

    def __init__(self, cluster):
        self.cluster, self.written, self.tail = cluster, [], Tail(self.PADDING + b"\0")
        cluster.create_topic("runs")
        self.write()

    def write(self):
        # No batch is placed in a segment whose file is not synced yet.
        wait_for("a run of several batches", self.send_burst, 60, 0.2)

    def send_burst(self):
        """True if the leader wrote a run of several batches, and every replica has runs."""
        first = Log(self.cluster, "runs").offset()
        leader = self.cluster[self.cluster.wait_leader("runs")]
        texts = [b"%08d" % offset for offset in range(first, first + self.BURST)]
        batches = [batch([text], tail=self.tail) for text in texts]
        bodies = [produce_body("runs", 0, one) for one in batches]
        before = metrics.Scrape(leader)
        with at_leader(self.cluster, "runs") as client:
            sent = [client.send_body(PRODUCE, 7, body, False) for body in bodies]
            for offset, request in enumerate(sent, first):
                expect(read_produce(client.answer(request)), (NONE, offset))
        self.written += [text + self.PADDING for text in texts]
        after = metrics.Scrape(leader)
        runs, size = (
            after.total(name) - before.total(name)
            for name in ("ottla_log_runs_total", "ottla_log_run_bytes_total")
        )
        return size // len(batches[0]) > runs and all(
            files(self.cluster[node], "runs-0/placed") for node in self.cluster
        )

    def check(self):
        for broker in each_leader(self.cluster, "runs"):
            found = values(read_log(self.cluster, "runs")[1])
            assert found == self.written, f"the runs of {broker.name} differ"
        self.write()


class DataDirectories:
    """A replica that was moved to a secondary directory, and has records in its journal."""

    def __init__(self, cluster):
        self.cluster, self.end = cluster, 10
        cluster.create_topic("moved")
        self.log = Log(cluster, "moved").fill(self.end)
        self.move(0)
        self.move(1)

    def move(self, index):
        self.index, self.end = index, self.end + 10
        for broker in self.cluster.nodes.values():
            until("the replica", lambda broker=broker: log_dirs.places(broker, "moved"))
            log_dirs.move(broker, "moved", {0: broker.dirs[index]})
            log_dirs.wait_no_copy(broker.dirs[1 - index], "moved-0")
            assert files(broker, "replica.dirs") and files(broker, "replica-journal/*")
        self.log.fill(self.end)

    def check(self):
        for broker in each_leader(self.cluster, "moved"):
            expect(log_dirs.places(broker, "moved"), {0: broker.dirs[self.index]})
            expect(self.log.read(), numbered(0, self.end))
        self.move(1 - self.index)


class TieredTopic:
    """Remote segments that no replica has on disk, with an aborted transaction and the log start
    offset among them."""

    START, ABORTED, RESUMED = 7, 20, 22

    def __init__(self, cluster, store):
        self.cluster, self.store, self.end = cluster, store, self.RESUMED
        self.log = Log.create(cluster, "tiered").fill(self.ABORTED)
        producer = TransactionalProducer(Router(cluster, "tiered"), "tiered")
        producer.send("tiered", 0, [b"aborted"])
        producer.end(False)
        self.write()
        with at_leader(cluster, "tiered") as client:
            expect(client.delete_records("tiered", 0, self.START), (self.START, NONE))

    def write(self):
        previous, self.end = self.end, self.end + 50
        self.log.fill(self.end).wait_remote(previous + 1)
        for broker in self.cluster.nodes.values():
            until(
                f"the deletion of local segments on {broker.name}",
                lambda b=broker: all(int(f.stem) > previous for f in files(b, "tiered-0/*.log")),
            )
            assert files(broker, "tiered-0/remote-segments/*.log"), "no tier log"
        assert self.store.files("tiered") and self.store.files("tiered", ".chunks")

    def records(self):
        return numbered(self.START, self.ABORTED) + numbered(self.RESUMED, self.end)

    def check(self):
        for _ in each_leader(self.cluster, "tiered"):
            expect(self.log.offset(EARLIEST), self.START)
            assert self.log.offset(EARLIEST_LOCAL) > self.RESUMED
            expect(self.log.read(committed=True), self.records())
            expect(self.log.read(self.ABORTED)[0], (self.ABORTED, b"aborted"))
        self.write()


class Backups:
    """A backup of a topic that is deleted since, and topics restored from it."""

    def __init__(self, cluster, store):
        self.cluster, self.copies = cluster, []
        cluster.create_topic("saved", max_message_bytes=54321)
        Log(cluster, "saved").fill(30)
        self.name = ottla(cluster, "backup", "create")["name"]
        assert store.files("saved") and store.files("saved", self.name), "no segment or manifest"
        with cluster.connect() as client:
            expect(client.delete_topics(["saved"]), {"saved": NONE})
        self.restore()

    def restore(self):
        self.copies.append(f"restored{len(self.copies)}")
        ottla(self.cluster, "restore", "saved", "--backup", self.name, "--as", self.copies[-1])

    def check(self):
        assert self.name in [one["name"] for one in ottla(self.cluster, "backup", "list")]
        ottla(self.cluster, "backup", "verify", self.name)
        self.restore()
        configs = {"max.message.bytes": "54321"}
        for topic in self.copies:
            expect(Log(self.cluster, topic).read(), numbered(0, 30))
            expect(self.cluster.configs(TOPIC, topic, configs), configs)
        # A later backup reuses the release's objects.
        ottla(self.cluster, "backup", "verify", ottla(self.cluster, "backup", "create")["name"])


class Schemas:
    """Schemas of each type, a reference, a deleted subject, a compatibility level, a mode, and a
    topic that validates schema ids."""

    SUBJECTS = {
        "typed-value": {"schema": registry.record("Inner", n="int")},
        "outer": {
            "schema": registry.record("Outer", inner="Inner"),
            "references": [registry.reference("Inner", "typed-value")],
        },
        "json": {"schema": '{"type":"string"}', "schemaType": "JSON"},
        "protobuf": {
            "schema": 'syntax = "proto3";\n\nmessage M {\n  int32 n = 1;\n}\n',
            "schemaType": "PROTOBUF",
        },
        "deleted": {"schema": registry.record("Deleted", n="int")},
    }

    def __init__(self, cluster):
        self.cluster, self.written = cluster, {}
        api = registry.of_broker(cluster[1])
        for subject, fields in self.SUBJECTS.items():
            self.register(api, subject, fields)
        api.delete("/subjects/deleted")
        api.call("PUT", "/config/outer", compatibility="FULL")
        api.call("PUT", "/mode/json", mode="READONLY")
        assert Log(cluster, "_schemas").offset() > len(self.SUBJECTS)
        cluster.create_topic("typed", confluent_value_schema_validation="true")

    def register(self, api, subject, fields):
        number = api.register(subject, **fields)
        assert all(number > one["id"] for one in self.written.values()), "a schema id is reused"
        self.written[subject] = {**fields, "id": number}

    def check(self):
        for broker in self.cluster.nodes.values():
            api = registry.of_broker(broker)
            live = self.written.keys() - {"deleted"}
            wait_equal("the subjects", lambda api=api: set(api.get("/subjects")), live)
            for subject, fields in self.written.items():
                found = api.get(f"/subjects/{subject}/versions/1?deleted=true")
                expect({key: found[key] for key in fields}, fields)
            expect(api.get("/config/outer")["compatibilityLevel"], "FULL")
            expect(api.get("/mode/json")["mode"], "READONLY")
        valid, invalid = (
            batch([struct.pack(">bib", 0, self.written[subject]["id"], 2)])
            for subject in ("typed-value", "outer")
        )
        self.cluster.produce("typed", 0, valid)
        with at_leader(self.cluster, "typed") as client:
            expect(client.produce("typed", 0, invalid)[0], INVALID_RECORD)
        name = f"Added{len(self.written)}"
        self.register(api, name, {"schema": registry.record(name, n="int")})


class Mqtt:
    """A session with a subscription and queued messages, one with an unreleased QoS 2 message, and
    retained messages, of which one is replaced and one is cleared."""

    PACKET_ID, PROPERTIES = 77, {"content_type": "text/plain", "pairs": [("k", "v")]}

    def __init__(self, cluster):
        self.cluster, self.round = cluster, 0
        mqtt.subscriber(cluster[1], "queue/#", "device", **STORED).disconnect()
        sender = mqtt.connect(cluster[1], "sender", **STORED)
        for topic, payload in (("kept", "old"), ("kept", "new"), ("cleared", "x"), ("cleared", "")):
            sender.publish("retained/" + topic, payload, retain=True, **self.PROPERTIES)
        self.write(sender)
        partitions = cluster.metadata(1, ["__mqtt_state"])["topics"][0]["partitions"]
        assert any(Log(cluster, "__mqtt_state", one).offset() for one in range(len(partitions)))

    def send_unreleased(self, sender, dup):
        sender.start("queue/a", f"once {self.round}", 2, self.PACKET_ID, dup=dup)
        assert sender.expect(mqtt.PUBREC).reason < 0x80

    def write(self, sender):
        self.round += 1
        sender.publish("queue/a", f"queued {self.round}")
        self.send_unreleased(sender, False)
        sender.disconnect()

    def check(self):
        broker = self.cluster[len(self.cluster)]
        sender, device = (mqtt.connect(broker, one, **STORED) for one in ("sender", "device"))
        assert sender.connack.present and device.connack.present, "a session is lost"
        self.send_unreleased(sender, True)
        sender.ack(mqtt.PUBREL, self.PACKET_ID)
        expect(sender.expect(mqtt.PUBCOMP).reason, 0)
        sender.publish("queue/a", f"end {self.round}")
        found = [one.payload.decode() for one in device.until(f"end {self.round}")]
        expect(found, [f"queued {self.round}", f"once {self.round}"])
        device.disconnect()
        reader = mqtt.subscriber(broker, "retained/#")
        got = reader.message()
        expect((got.topic, got.payload, got.retain), ("retained/kept", b"new", True))
        expect(got.more, self.PROPERTIES)
        sender.publish("retained/cleared", "end")
        expect(reader.until(), [])
        reader.disconnect()
        self.write(sender)


class Mirrors:
    """A paused mirror of a log with offset gaps, and a running mirror with a group's offset."""

    def __init__(self, cluster, source):
        self.cluster, self.source, self.end = cluster, source, 0
        source.create_topic("live", retention_ms=-1)
        self.address = source.bootstrap
        table = Compaction(source, 0)
        for value in "23":
            table.write([("changed", value)])
        self.table = table.topic
        for topic in ("live", self.table):  # each mirror has the name of its topic
            options = ["--topics", topic, "--sync-interval-ms", 200, "--throttle", 7000000]
            ottla(cluster, "mirror", "create", topic, "--from", source.bootstrap, *options)
        self.gapped = mirroring.read_log(source[1], self.table)
        assert any(a[1] < b[0] for a, b in pairwise(self.gapped[2])), "no offset gap"
        wait_equal("the copy", self.read_table, self.gapped)
        ottla(cluster, "mirror", "pause", self.table)
        table.write([("late", "not copied")])
        self.write()

    def read_table(self):
        return mirroring.read_log(self.cluster[self.cluster.wait_leader(self.table)], self.table)

    def write(self):
        self.end += 10
        Log(self.source, "live").fill(self.end)
        commit(self.source, "mirrored", "live", self.end)
        wait_equal("the copy", Log(self.cluster, "live").read, numbered(0, self.end))
        wait_equal("the offset", lambda: committed(self.cluster, "mirrored", "live"), self.end)

    def check(self):
        for _ in each_leader(self.cluster, self.table):
            expect(self.read_table(), self.gapped)
        self.check_mirrors()
        if self.address != self.source.bootstrap:  # an archive's source has a new port
            self.address = self.source.bootstrap
            for name in ("live", self.table):
                ottla(self.cluster, "mirror", "alter", name, "--from", self.address)
        self.write()
        self.check_mirrors()

    def check_mirrors(self):
        for topic, state in (("live", "running"), (self.table, "paused")):
            status = ottla(self.cluster, "mirror", "status", topic)
            keys = ("state", "source", "pattern", "sync_interval_ms", "throttle_bytes")
            expect([*map(status.get, keys)], [state, self.address, topic, 200, 7000000])
            with at_leader(self.cluster, topic) as client:
                error, _ = client.produce(topic, 0, batch([b"x"], key=b"k"))
            expect(error, mirroring.POLICY_VIOLATION)


class ConsumptionArchive:
    """The events of offset commits."""

    def __init__(self, cluster):
        self.cluster, self.events = cluster, []
        cluster.create_topic("traced", ottla_consumption_archive_enable="true")
        Log(cluster, "traced").fill(5)
        self.write()
        cluster.alter_configs(TOPIC, "__consumption_archive", {"retention.ms": "-1"})

    def trace(self):
        events = ottla(self.cluster, "trace", "traced", 0, 2)
        return [(one["group"], one["action"]) for one in events]

    def write(self):
        group = f"reader{len(self.events)}"
        commit(self.cluster, group, "traced", 5)
        self.events.append((group, "committed"))
        self.cluster.wait_led("__consumption_archive", 16)
        wait_equal("the events", self.trace, self.events)

    def check(self):
        expect(self.trace(), self.events)
        self.write()


class TopicKeys:
    """The topic keys that 0.3.0 added or gave an effect, none with its default."""

    STRATEGY = "io.confluent.kafka.serializers.subject.RecordNameStrategy"
    CONFIGS = {
        "confluent.key.schema.validation": "true",
        "confluent.key.subject.name.strategy": STRATEGY,
        "confluent.value.schema.validation": "true",
        "confluent.value.subject.name.strategy": STRATEGY,
        "local.retention.bytes": "5000000",
        "local.retention.ms": "6000000",
        "ottla.consumption.archive.enable": "true",
        "remote.copy.lag.bytes": "1000",
        "remote.copy.lag.ms": "2000",
        "remote.log.copy.disable": "true",
        "remote.log.delete.on.disable": "true",
    }

    def __init__(self, cluster):
        self.cluster = cluster
        cluster.create_topic("keys", **self.CONFIGS)

    def check(self):
        expect(self.cluster.configs(TOPIC, "keys", self.CONFIGS), self.CONFIGS)


class ScrubCheckpoint:
    """The result of the scrubber's latest pass."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.passes = self.run("start", "--wait")
        assert all(size > 0 for _, size in self.passes.values()), self.passes
        until("the files", lambda: all(files(cluster[n], "scrub.checkpoint") for n in cluster))

    def run(self, *words):
        rows = ottla(self.cluster, "scrub", *words)
        return {row["broker"]: (row["state"], row["read_bytes"]) for row in rows}

    def check(self):
        expect(self.run("status"), self.passes)


def write_kinds(cluster, store, source):
    # The last ones are the most likely to be in the journal only, when the nodes are killed.
    return [
        TopicKeys(cluster),
        TieredTopic(cluster, store),
        Backups(cluster, store),
        ScrubCheckpoint(cluster),
        Schemas(cluster),
        ConsumptionArchive(cluster),
        Mqtt(cluster),
        Mirrors(cluster, source),
        DataDirectories(cluster),
        Runs(cluster),
    ]
