#!/usr/bin/env python3
"""A mirror with --keep-identity, request by request. clients/test_mirror_switch.py has the stock
clients."""

import json
import os
import struct
import sys
from contextlib import ExitStack, contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import sasl
import tiering
from client import NONE, Client, batch, produce_one, read_batches, until
from cluster import Cluster, new_cluster_id
from commands import run_ottla
from histories import SNAPSHOTS
from http_api import Api
from mirroring import SMALL, Mirror, commit
from ottla import Broker
from relay import Relay
from transactional import TRANSACTIONAL, TransactionalProducer

TAGS = {"three_nodes_*": "ci", "a_*": "ci", "another_*": "ci"}

UNKNOWN_MEMBER_ID, OUT_OF_ORDER_SEQUENCE = 25, 45
INVALID_PRODUCER_ID_MAPPING, GROUP_ID_NOT_FOUND = 49, 69
INVALID_REQUEST, INVALID_TXN_STATE, UNKNOWN_PRODUCER_ID, TRANSACTION_ABORTABLE = 42, 48, 59, 120


@contextmanager
def twins(**settings):
    """A source with the topic t, and an empty target with its cluster id."""
    shared = SMALL | {"cluster.id": new_cluster_id()}
    with Broker(shared) as source, Broker(shared | settings) as target:
        with Client(source.port) as client:
            client.create_topic("t", 2)
        yield source, target


def identity(broker, topic="t"):
    """The topic's id, and the leader epoch of partition 0."""
    with Client(broker.port) as client:
        client.wait_leader(topic, 0)
        (found,) = client.call("Metadata", 12, topics=[{"name": topic}])["topics"]
    return found["topicId"], found["partitions"][0]["leaderEpoch"]


def epoch_end(broker, epoch):
    wanted = [{"topic": "t", "partitions": [{"partition": 0, "leaderEpoch": epoch}]}]
    with Client(broker.port) as client:
        response = client.call("OffsetForLeaderEpoch", 4, replicaId=-1, topics=wanted)
    (found,) = response["topics"][0]["partitions"]
    assert found["errorCode"] == NONE, found
    return found["leaderEpoch"], found["endOffset"]


def values(broker, partition=0, committed=False):
    with Client(broker.port) as client:
        records = client.fetch_to_end("t", partition, committed=committed)["records"]
    return [value for one in read_batches(records) for value in one.values]


def send(client, producer, sequence, partition=0):
    return client.produce("t", partition, batch([b"%d" % sequence], producer, sequence))


def heartbeat(client, group):
    """Of a member that has joined elsewhere."""

    def error():
        client.find_coordinator(group)
        fields = {"groupId": group, "memberId": "m" * 22, "memberEpoch": 3}
        found = client.call("ConsumerGroupHeartbeat", 1, **fields)["errorCode"]
        return found not in (14, 15, 16) and found

    return until("the coordinator", error)


def both(mirror, *words):
    done = run_ottla("mirror", words[0], mirror.name, *words[1:], "-b", mirror.target.bootstrap)
    return done.stdout, done.stderr


def restarts(mirror):
    found = json.loads(mirror.run("promote", "--dry-run", "--json"))
    return [one["restart"] for one in found.get("restarts", [])]


def test_producers_and_consumers_continue():
    with twins(**SNAPSHOTS) as (source, target), Client(source.port) as old:
        producer = old.init_producer_id()[1:]
        for sequence in range(4):
            assert send(old, producer, sequence) == (NONE, sequence)
            assert send(old, producer, sequence, 1) == (NONE, sequence)
        assert old.delete_records("t", 1, 4) == (4, NONE)
        commit(old, "with-offsets", "t", 2)
        topic_id, epoch = identity(source)
        mirror = Mirror(target).create(source, "--keep-identity")
        assert mirror.status()["keep_identity"] and restarts(mirror) == []
        with Client(target.port) as new:
            assert heartbeat(new, "with-offsets") == GROUP_ID_NOT_FOUND
        mirror.run("promote")
        mirror.run("delete")
        for _ in range(2):
            found_id, first_epoch = identity(target)
            assert found_id == topic_id and first_epoch > epoch
            with Client(target.port) as new:
                new.wait_leader("t", 1)
                if len(values(target)) == 4:
                    assert send(new, producer, 5)[0] == OUT_OF_ORDER_SEQUENCE
                for sequence in (2, 3, 4, 3, 5, 4):
                    assert send(new, producer, sequence) == (NONE, sequence)
                assert send(new, producer, 4, 1) == (NONE, 4)  # none of its batches was copied
                for group in ("with-offsets", "without"):
                    assert heartbeat(new, group) == UNKNOWN_MEMBER_ID
            assert values(target) == [b"%d" % sequence for sequence in range(6)]
            assert all(epoch_end(target, one) == (one, 4) for one in (0, epoch, 60))
            assert epoch_end(target, first_epoch)[1] == 6
            target.restart()


def test_a_transaction_is_aborted_and_its_producer_goes_on():
    with twins() as (source, target), ExitStack() as stack:
        old, new = (stack.enter_context(Client(one.port)) for one in (source, target))
        producer = TransactionalProducer(old, "billing")
        producer.send("t", 0, [b"half"])
        idle, taken = TransactionalProducer(old, "idle"), TransactionalProducer(old, "taken")
        idle.send("t", 1, [b"before"])
        idle.end(True)
        sasl.alter_users(old, [sasl.upsertion(name, "secret") for name in ("alice", "bob")])
        sasl.alter_users(new, [sasl.upsertion("bob", "secret")])
        old.create_topic("other")
        mirror = Mirror(target).create(source, "--keep-identity", "--topics", "t")
        assert restarts(mirror) == [
            "User alice: it has no SCRAM-SHA-256 credential here. See `ottla user import`.",
            "The clients of topic other: this mirror does not copy it.",
        ]
        local = TransactionalProducer(new, "taken")
        assert "transactional id taken must restart" in "".join(both(mirror, "promote"))
        retry = batch([b"half"], (producer.id, producer.epoch), 0, flags=TRANSACTIONAL)
        fields = {"transactionalId": "billing"}
        ids = {"producerId": producer.id, "producerEpoch": producer.epoch}
        target.restart()
        new = stack.enter_context(Client(target.port))
        producer.client = idle.client = taken.client = local.client = new

        def end(version, commit):
            return new.call("EndTxn", version, committed=commit, **fields, **ids)["errorCode"]

        until("a final error", lambda: end(3, True) == UNKNOWN_PRODUCER_ID)
        assert end(5, True) == TRANSACTION_ABORTABLE
        assert produce_one(new, 9, "t", retry, **fields)["errorCode"] == INVALID_TXN_STATE
        assert end(3, False) == NONE and producer.add("t", 0) == UNKNOWN_PRODUCER_ID
        bumped = new.call("InitProducerId", 4, transactionTimeoutMs=60000, **fields, **ids)
        assert (bumped["errorCode"], bumped["producerId"]) == (NONE, producer.id)
        producer.epoch, producer.sequences = bumped["producerEpoch"], {}
        for one, partition in ((producer, 0), (idle, 1), (local, 1)):
            one.send("t", partition, [one.name.encode()])
            one.end(True)
        assert taken.add("t", 0) == INVALID_PRODUCER_ID_MAPPING
        imported = b"\x02x" + struct.pack(">iqh", 60000, producer.id, 0) + b"\x01\x64\x01\x01"
        new.send_body(22, 4, imported, True)  # only a mirror may send tag 100
        assert new.receive("InitProducerId", 4)["errorCode"] == INVALID_REQUEST
        assert new.fetch_to_end("t", 0, committed=True)["abortedTransactions"]


def test_another_cluster_id_or_a_used_name():
    with twins(**metrics.listener()) as (source, target), Broker(SMALL) as other:
        mirror = Mirror(other)
        words = ("create", "--from", source.bootstrap, "--keep-identity")
        assert source.overrides["cluster.id"] in mirror.run(*words, code=1)
        assert mirror.status()["topics"] == []
        assert "cannot change" in mirror.run("alter", "--source-id", "x", code=1)
        assert "without --keep-identity" in restarts(Mirror(other, "plain").create(source))[0]
        assert identity(other)[0] != identity(source)[0]
        body = {"name": "m", "source": source.bootstrap, "keep_identity": True}
        Api(target).post("/mirrors", **body, sync_interval_ms=100)
        assert identity(target)[0] == identity(source)[0]
        with Client(target.port) as client:
            assert client.delete_topics(["t"]) == {"t": NONE}
        assert identity(target)[0] != identity(source)[0]
        assert "another id here" in restarts(Mirror(target))[0]


def test_a_mirror_whose_own_address_is_switched_is_not_promoted():
    with Relay() as address, twins() as (source, target):
        address.target_port = source.port
        source.overrides["advertised.listeners"] = f"PLAINTEXT://127.0.0.1:{address.port}"
        source.restart()
        mirror = Mirror(target)
        mirror.run("create", "--from", f"127.0.0.1:{address.port}", "--keep-identity")
        address.cut()
        with Client(source.port) as client:
            assert client.produce("t", 0, batch([b"late"])) == (NONE, 0)
        address.target_port = target.port
        address.mend()
        mirror.run("promote", "--timeout", 0, code=1)
        mirror.wait_problem(None, "its address leads to this cluster")
        address.cut()
        address.target_port = source.port
        address.mend()
        mirror.run("promote")
        assert values(target) == [b"late"]


def test_three_nodes_after_a_forced_promotion():
    """The source's epochs have jumped in a restart. A consumer beyond the copy finds its end."""
    with (
        Cluster(3, SMALL, name="source") as source,
        Cluster(3, SMALL | {"cluster.id": source.cluster_id}, name="target") as target,
    ):
        source.create_topic("t", 6)
        source.produce("t", 0, batch([b"copied"]))
        mirror = Mirror(target).create(source, "--keep-identity")
        mirror.wait_end("t", 0, 1)
        mirror.run("pause")
        for node in source:
            source.stop(node)
        source.start_all()
        source.produce("t", 0, batch([b"lost"]))
        epoch = identity(source[source.wait_leader("t")])[1]
        assert epoch > 10**8
        target.kill(1)
        mirror.run("promote", "--force")
        target.start(1)
        target.produce("t", 0, batch([b"new", b"records"]))
        for node in target:
            target.give_lead("t", 0, node)
            assert identity(target[node])[1] > epoch
            assert epoch_end(target[node], epoch) == (epoch, 1)


def test_three_nodes_with_tiers_caching_and_compaction():
    """Retries and the source's epochs still work after uploads and a rolling restart, with two
    replicas and shared partition groups."""
    topics = {
        "t": {"segment.bytes": 1 << 20, "segment.ms": 100},
        "cached": {"write.caching": "true"},
        "compacted": {"cleanup.policy": "compact"},
    }
    shared = SMALL | {"cluster.id": new_cluster_id()}
    own = {"default.replication.factor": 2, "ottla.topic.partition.groups": 2}
    with (
        tiering.directory() as store,
        Broker(shared) as source,
        Client(source.port) as old,
        tiering.new_cluster(3, shared | own | store.settings) as target,
    ):
        producer = old.init_producer_id()[1:]
        batches = [batch([b"%d" % number], producer, number, key=b"k") for number in range(4)]
        for topic, configs in topics.items():
            old.create_topic(topic, 5, **configs)
            assert all(old.produce(topic, 0, data)[0] == NONE for data in batches[:3])
        Mirror(target).create(source, "--keep-identity").run("promote")
        log = tiering.Log(target, "t")
        log.alter(**tiering.TIERED)
        assert [target.produce(topic, 0, batches[3]) for topic in topics] == [3] * 3
        log.fill(54).wait_remote(5)
        for node in target:
            target.restart(node)
            target.wait_brokers(3)
        for topic in topics:
            assert [target.produce(topic, 0, data) for data in batches[1:]] == [1, 2, 3], topic
        log.offset()
        assert epoch_end(target[log.leader()], 1) == (1, 3)


def test_a_commit_without_its_markers_holds_the_promotion():
    """The transaction's second partition is not mirrored, and its only broker is down."""
    settings = SMALL | {"transaction.state.log.num.partitions": 1}
    with (
        Cluster(3, settings, name="source") as source,
        Broker(SMALL | {"cluster.id": source.cluster_id}) as target,
    ):
        with source.connect() as client:
            client.wait_coordinator("billing", 1)
        source.give_lead("__transaction_state", 0, 1)
        source.create_on("t", [1])
        source.create_on("down", [3])
        mirror = Mirror(target).create(source, "--keep-identity", "--topics", "t")
        with source.connect(1) as client:
            producer = TransactionalProducer(client, "billing")
            producer.send("t", 0, [b"value"])
            until("the partition", lambda: producer.add("down", 0) == NONE)
            source.stop(3)
            ids = {"producerId": producer.id, "producerEpoch": producer.epoch}
            client.call("EndTxn", 3, transactionalId="billing", committed=True, **ids)
        mirror.run("promote", "--timeout", 0, code=1)
        mirror.wait("the commit", lambda status: "billing" in str(status.get("pending")))
        source.start(3)
        mirror.run("promote")


if __name__ == "__main__":
    cases.main("cluster", globals())
