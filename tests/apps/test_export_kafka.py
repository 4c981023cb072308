#!/usr/bin/env python3
"""Apache Kafka starts on the directories of `ottla export-kafka`, at the same ports."""

import os
import re
import signal
import subprocess
import tempfile
from contextlib import ExitStack
from pathlib import Path

import harness  # isort: skip
import test_streams as streams
from takeover_load import call

import cases
import checkpoint_files
import log_dirs
import mounts
import registry
from client import Client, wait_for
from cluster import Cluster
from exported_kafka import Exported, running
from exporting import (
    GROUP,
    SETTINGS,
    TOPICS,
    Brokers,
    Workload,
    add_login,
    export_cluster,
    export_node,
    is_moved,
    segments,
    targets,
)
from kafka_releases import CLUSTER_ID, Kafka, assert_same
from leash import on_leash
from ottla import BINARY, TOP, Broker, free_port
from separate_roles import SeparateRoles

MEMBER = "member-of-both-groupsA"
NAMES = [f"members{number}" * 3 for number in range(20)]
OPTIONS = None


def stop_all(nodes):
    for node in nodes:
        node.process.send_signal(signal.SIGTERM)
    for node in nodes:
        node.stop_after_signal()


def kill_all(nodes):
    for node in nodes:
        node.kill9()


def stop_on_slow_disks(nodes):
    """Each sync takes 2 s more, so the checkpoints of a shutdown miss their deadline."""
    with ExitStack() as stack:
        for node in nodes:
            rule = "-einject=fsync,fdatasync,syncfs:delay_enter=2000000"
            words = [mounts.tool("strace"), "-f", "-o/dev/null", "-etrace=fsync,fdatasync,syncfs"]
            tracer = subprocess.Popen([*words, rule, f"-p{node.pid}"], stderr=subprocess.PIPE)
            stack.enter_context(tracer)
            stack.callback(tracer.kill)
            assert b"attached" in tracer.stderr.readline()
        stop_all(nodes)


def checkpointed(node):
    """The offsets of `orders` that a node's checkpoints cover. A log with nothing to sync, such as
    that of `emptied`, can get its checkpoint even on a slow disk."""
    paths = [Path(one) for one in node.overrides.get("log.dirs", node.data_dir).split(",")]
    (named,) = (file for path in paths for file in path.glob("orders-0/partition.metadata"))
    topic_id = re.search(r"topic_id: (\S+)", named.read_text())[1]
    found = (one for path in paths for one in checkpoint_files.read(path).values())
    parts = (part for one in found for part in one["partitions"])
    return sum(part["next_offset"] for part in parts if part["topic_id"] == topic_id)


class Clients:
    """An exactly-once Streams application and an idempotent producer, which never restart.
    Their timeouts outlast the stop, which takes minutes on a busy machine."""

    def __init__(self, stack, brokers):
        streams.OPTIONS = OPTIONS
        for name, partitions in (("lines", 3), ("counts", 3), ("numbers", 1)):
            brokers.create(name, partitions)
        self.bootstrap = ",".join(one.bootstrap for one in brokers.brokers)
        self.words, self.sent = streams.WordCount(self.bootstrap), 0
        command = ["kcat", "-b", self.bootstrap, "-PE", "-tnumbers", "-Xenable.idempotence=true"]
        self.producer = subprocess.Popen(
            [*command, "-Xmessage.timeout.ms=0", "-Xbatch.num.messages=200"],
            stdin=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            preexec_fn=on_leash(),
        )
        stack.enter_context(self.producer)
        stack.callback(self.producer.kill)
        state_dir = stack.enter_context(tempfile.TemporaryDirectory())
        settings = [*streams.SETTINGS[2:], f"replication.factor={len(brokers.brokers)}"]
        settings += ["producer.max.block.ms=600000", "producer.transaction.timeout.ms=600000"]
        self.application = stack.enter_context(self.words.start("export", state_dir, settings))
        self.check()

    def write(self):
        self.words.write(200)
        numbers = range(self.sent, self.sent + 20000)
        self.producer.stdin.write(b"".join(b"%d\n" % number for number in numbers))
        self.producer.stdin.flush()
        self.sent += len(numbers)

    def check(self):
        self.write()
        self.application.wait_for("the counts", self.words.is_complete)

    def finish(self):
        self.check()
        self.producer.stdin.close()
        assert self.producer.wait(harness.WAIT_S) == 0
        assert harness.read(self.bootstrap, "numbers") == list(map(str, range(self.sent)))


class Members:
    """A member of a consumer group and one of a share group, with a few accepted records."""

    def __init__(self, brokers):
        self.groups = {"Consumer": next(filter(is_moved, NAMES)), "Share": "workers"}
        self.epochs = dict.fromkeys(self.groups, 0)
        for kind, group in self.groups.items():
            brokers.configure(GROUP, group, {kind.lower() + ".session.timeout.ms": 60000})
        (self.topic,) = wait_for("an assignment", lambda: self.beat(brokers, "Share"), 60, 0.2)
        self.beat(brokers, "Consumer", rebalanceTimeoutMs=60000, topicPartitions=[])
        accepted = [{"firstOffset": 2, "lastOffset": 6, "acknowledgeTypes": [1]}]
        with Client(brokers.brokers[0].port) as client:
            assert self.share(client, "ShareFetch", 0)
            self.share(client, "ShareAcknowledge", 1, acknowledgementBatches=accepted)

    def beat(self, brokers, kind, **fields):
        member = {"groupId": self.groups[kind], "memberId": MEMBER, **fields}
        member |= {"memberEpoch": self.epochs[kind], "subscribedTopicNames": ["large"]}
        response = brokers.call(kind + "GroupHeartbeat", 1, **member)
        self.epochs[kind] = response["memberEpoch"]
        return (response["assignment"] or {}).get("topicPartitions")

    def share(self, client, api, epoch, **fields):
        session = {"groupId": "workers", "memberId": MEMBER, "shareSessionEpoch": epoch}
        parts = [{"partitionIndex": 0, **fields}]
        session["topics"] = [{"topicId": self.topic["topicId"], "partitions": parts}]
        limits = {
            "maxWaitMs": 20000,
            "minBytes": 1,
            "maxBytes": 1 << 20,
            "maxRecords": 99,
            "batchSize": 99,
        }
        response = call(client, api, 1, **session, **({} if fields else limits))
        return response["responses"][0]["partitions"][0].get("acquiredRecords")

    def carry_on(self, brokers):
        for kind, epoch in self.epochs.items():
            assert epoch > 0
            self.beat(brokers, kind)
        with Client(brokers.brokers[0].port) as client:
            ranges = self.share(client, "ShareFetch", 0)
        assert [(one["firstOffset"], one["lastOffset"]) for one in ranges] == [(0, 1), (7, 9)]


@cases.tag("ci")
def test_kafka_starts_on_a_killed_node_as_the_manual_says():
    page = Path(TOP, "docs/guide/go-back.md").read_text().split("\n## Export one node\n")[1]
    commands = re.findall(r"```sh\n(.*?)```", page, re.S)[0]
    with add_login(Broker(SETTINGS)) as ottla:
        with registry.Standalone(ottla.bootstrap) as own:
            assert own.api.register("orders-value", '"int"') == 1
            schemas = own.api.dump()
        brokers = Brokers([ottla])
        load = Workload(OPTIONS.seed).begin(brokers)
        members = Members(brokers)
        view = load.view(brokers)
        ottla.kill9()
        before = segments(ottla.data_dir)
        own = {"log.dirs": ottla.data_dir, **ottla.overrides}
        text = "".join(f"{key}={value}\n" for key, value in own.items())
        Path(ottla.own_dir, "server.properties").write_text(text)
        script = commands.replace("/var/lib/kafka", str(targets(ottla)[0]))
        path = os.path.dirname(BINARY) + ":" + os.environ["PATH"]
        subprocess.check_output(["bash", "-ec", script], cwd=ottla.own_dir, env={"PATH": path})
        kafka = Exported(ottla)
        with running([kafka]) as theirs:
            members.carry_on(theirs)
            assert_same(load.view(theirs), view)
            load.carry_on(theirs)
            with registry.Standalone(kafka.bootstrap) as moved:
                assert moved.api.dump() == schemas and moved.api.register("new", '"long"') == 2
        assert segments(ottla.data_dir) == before


@cases.tag("slow")
def test_one_node_goes_back_and_forth_under_running_clients():
    with ExitStack() as stack:
        kafka = stack.enter_context(add_login(Kafka(settings=SETTINGS)))
        load = Workload(OPTIONS.seed).begin(Brokers([kafka]))
        view = load.view(Brokers([kafka]))
        clients = Clients(stack, Brokers([kafka]))
        for stop in (stop_all, kill_all, stop_on_slow_disks):
            kafka.stop()
            ottla = stack.enter_context(Broker(kafka.overrides, port=kafka.port))
            ottla.login_port = kafka.login_port
            assert_same(load.view(Brokers([ottla])), view)
            clients.check()
            view = load.add(Brokers([ottla])).view(Brokers([ottla]))
            clients.write()
            covered = checkpointed(ottla)
            stop([ottla])
            assert (checkpointed(ottla) > covered) == (stop == stop_all)
            export_node(ottla)
            kafka = Exported(ottla)
            assert_same(load.view(stack.enter_context(running([kafka]))), view)
            clients.check()
        load.carry_on(Brokers([kafka]))
        clients.finish()


def in_sync(brokers, count):
    topics = brokers.call("Metadata", 7, topics=None)["topics"]
    parts = [part for topic in topics for part in topic["partitions"]]
    return all(len(one["isrNodes"]) == min(count, len(one["replicaNodes"])) for one in parts)


def with_majority(view):
    """The export raises min.insync.replicas in topics of three replicas."""
    for topic in TOPICS:
        if all(len(replicas) == 3 for replicas in view[topic][1].values()):
            view[f"configs of {topic}"]["min.insync.replicas"] = "2"
    return view


def leave_cluster(cluster, stop, prepare=lambda brokers: None):
    """One broker is behind at the stop. Kafka must then survive the loss of another."""
    nodes = [cluster[node] for node in cluster]
    serving = [add_login(one) for one in nodes if "PLAINTEXT" in one.overrides["listeners"]]
    with cluster, ExitStack() as stack:
        brokers = Brokers(serving)
        load = Workload(OPTIONS.seed).begin(brokers)
        clients = Clients(stack, brokers)
        prepare(brokers)
        serving[-1].stop()
        view = load.add(brokers).view(brokers)
        clients.write()
        stop(nodes[:-1])
        export_cluster(nodes)
        paths = [p for one in nodes for p in one.overrides.get("log.dirs", one.data_dir).split(",")]
        before = segments(*paths)
        with running([Exported(one) for one in nodes], has_failover=True) as theirs:
            wait_for("the ISR", lambda: in_sync(theirs, len(serving)), 180, 0.5)
            assert_same(load.view(theirs), with_majority(view))
            clients.check()
            theirs.brokers[0].stop()
            load.carry_on(theirs)
            clients.finish()
        assert segments(*paths) == before


@cases.tag("slow")
def test_three_nodes_that_are_killed():
    leave_cluster(Cluster(3, SETTINGS), kill_all)


@cases.tag("slow")
def test_three_nodes_that_stop_on_slow_disks():
    leave_cluster(Cluster(3, SETTINGS), stop_on_slow_disks)


@cases.tag("slow")
def test_three_nodes_with_epochs_of_nine_digits():
    def restart(brokers):
        kill_all(brokers.brokers)
        for node in brokers.brokers:
            node.spawn()
        for node in brokers.brokers:
            node.wait_ready()
        wait_for("the ISR", lambda: in_sync(brokers, 3), 120, 0.2)
        assert min(one["leaderEpoch"] for one in brokers.partitions("lines")) >= 10**8

    leave_cluster(Cluster(3, SETTINGS), stop_all, restart)


@cases.tag("slow")
def test_a_separate_controller_and_brokers_with_two_directories():
    cluster = SeparateRoles(1, 2, SETTINGS | {"transaction.state.log.min.isr": 1})
    for node in cluster.broker_ids:
        log_dirs.spread(cluster[node])
    cluster[1].overrides["inter.broker.listener.name"] = "PLAINTEXT"
    leave_cluster(cluster, stop_all)


@cases.tag("slow")
def test_a_takeover_that_has_grown_to_three_voters_with_a_pending_reassignment():
    with ExitStack() as stack:
        kafka = stack.enter_context(add_login(Kafka(settings=SETTINGS)))
        load = Workload(OPTIONS.seed).begin(Brokers([kafka]))
        clients = Clients(stack, Brokers([kafka]))
        kafka.stop()
        nodes = [stack.enter_context(Broker(kafka.overrides, port=kafka.port))]
        nodes[0].login_port = kafka.login_port
        brokers = Brokers(nodes)
        for number in (8, 9):
            node = Broker(kafka.overrides | {"node.id": number, "cluster.id": CLUSTER_ID})
            port = free_port()
            listeners = f"PLAINTEXT://{node.bootstrap},CONTROLLER://127.0.0.1:{port}"
            node.overrides |= {"log.dirs": node.data_dir, "listeners": listeners}
            nodes.append(stack.enter_context(add_login(node)))
            tool = [BINARY, "kafka-metadata-quorum", "--bootstrap-server", kafka.bootstrap]
            config = Path(node.own_dir, "server.properties")
            config.write_text("".join(f"{k}={v}\n" for k, v in node.overrides.items()))
            subprocess.check_output([*tool, "--command-config", config, "add-controller"])

        def reassign(topic):
            moves = [{"name": topic, "partitions": [{"partitionIndex": 0, "replicas": [8, 9]}]}]
            brokers.call("AlterPartitionReassignments", 0, topics=moves)

        def pending(at):
            return at.call("ListPartitionReassignments", 0, topics=None)["topics"]

        reassign("payments")
        wait_for("the reassignment", lambda: not pending(brokers), 120, 0.2)
        brokers = Brokers(nodes)
        view = load.add(brokers).view(brokers)
        nodes[2].stop()
        reassign("numbers")
        clients.write()
        assert pending(brokers)
        stop_all(nodes[:2])
        export_cluster(nodes)
        with running([Exported(one) for one in nodes]) as theirs:
            wait_for("the reassignment on Kafka", lambda: not pending(theirs), 180, 0.5)
            wait_for("the new replicas in a broker's metadata",
                     lambda: theirs.partitions("numbers")[0]["replicaNodes"] == [8, 9])
            wait_for("the ISR", lambda: in_sync(theirs, 3), 180, 0.5)
            topics = [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]
            (quorum,) = theirs.call("DescribeQuorum", 2, topics=topics)["topics"][0]["partitions"]
            assert sorted(one["replicaId"] for one in quorum["currentVoters"]) == [7, 8, 9]
            assert_same(load.view(theirs), view)
            load.carry_on(theirs)
            clients.finish()


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
