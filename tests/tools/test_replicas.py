#!/usr/bin/env python3
"""Reassignments, elections and --bootstrap-controller beside Kafka's tools, on three brokers."""

import atexit
import collections
import functools
import json
import re

from harness import file_with, main, ours, same, sorted_lines, succeeds

from client import batch, wait_for
from cluster import Cluster

TAGS = {"*": "jvm"}

TOOL = "kafka-reassign-partitions"


@functools.cache
def cluster():
    racks = {1: {"broker.rack": "a"}, 2: {"broker.rack": "a"}, 3: {"broker.rack": "b"}}
    started = Cluster(3, each=racks).__enter__()
    atexit.register(started.__exit__, None, None, None)
    return started


def server():
    return "--bootstrap-server", cluster().bootstrap


def controller():
    return "--bootstrap-controller", cluster()[2].overrides["listeners"].rpartition("/")[2]


def create(topic, *words):
    succeeds("kafka-topics", *server(), "--create", "--topic", topic, *words)


def without_stack_trace(text):
    """Kafka's tool prints one on stdout after its error line."""
    return re.sub(r"(?ms)^(Error: [^\n]*\n).*", r"\1", text)


def with_line_break(text):
    return re.sub(r"(partition moves are active\.)\n?", r"\1\n", text)


def reassign(*words, **expected):
    normal = [without_stack_trace, with_line_break]
    return same(TOOL, *server(), *words, normal=normal, **expected)


def plan(topic, *replicas, **more):
    """The option with a plan file for each twin."""
    entries = [{"partition": index, "replicas": ids, **more} for index, ids in enumerate(replicas)]
    return "--reassignment-json-file", lambda name: file_with(
        {"partitions": [{"topic": topic.replace("TWIN", name), **entry} for entry in entries]}
    )


def placement(node):
    return {
        (topic["name"], one["partitionIndex"]): one["replicaNodes"]
        for topic in cluster().metadata(node)["topics"]
        for one in topic["partitions"]
    }


def wait_until_idle():
    """--list asks the controller, but --verify also asks a broker, whose metadata may lag."""
    wait_for("no reassignment", lambda: "No partition" in succeeds(TOOL, *server(), "--list"))
    wait_for("equal metadata", lambda: placement(1) == placement(2) == placement(3))


def test_execute_verify_and_elect():
    for name in ("java", "ours"):
        create(f"moved-{name}", "--replica-assignment", "1:2,2:3")
    target = plan("moved-TWIN", [3, 1], [3, 2])
    assert "no active" in reassign("--verify", *target, "--preserve-throttles").out
    assert "Successfully started" in reassign("--execute", *target, "--additional").out
    wait_until_idle()
    assert reassign("--verify", *target).out.count("is completed") == 2
    reassign("--list")
    reassign("--cancel", *target)
    wait_for("leader 2", lambda: cluster().leader("moved-ours", 1) == 2)
    election = ("--election-type", "preferred", "--topic", "moved-TWIN", "--partition", 1)
    assert "Successfully" in same("kafka-leader-election", *server(), *election).out
    assert cluster().wait_leader("moved-ours", 1, other_than=2) == 3
    directories = [cluster()[node].data_dir for node in (3, 1)]
    pinned = plan("moved-TWIN", [3, 1], log_dirs=directories)
    assert "moving log directory" in reassign("--execute", *pinned).out
    assert "completed successfully" in reassign("--verify", *pinned).out


def test_throttle_and_cancel():
    for name in ("java", "ours"):
        create(f"slow-{name}", "--replica-assignment", "1")
        cluster().wait_leader(f"slow-{name}", 0)
        with cluster().connect(1) as client:
            for _ in range(12):
                assert client.produce(f"slow-{name}", 0, batch([b"x" * 1000] * 500))[0] == 0
    target = plan("slow-TWIN", [2])
    reassign("--execute", *target, "--throttle", 1024, "--additional")
    throttled = same("kafka-configs", *server(), "--describe", "--topic", "slow-TWIN").out
    assert "follower.replication.throttled.replicas=0:2 " in throttled
    assert "slow-ours-0: replicas: 2,1. adding: 2. removing: 1." in reassign("--list").out
    same(TOOL, *controller(), "--list")
    assert (
        "Adding Replicas: 2"
        in same(
            "kafka-topics",
            *server(),
            "--describe",
            "--topic=slow-ours",
            normal=[lambda text: text.partition("\n")[2]],
        ).out
    )
    assert "still in progress" in reassign("--verify", *target).out
    assert "existing partition assignment" in reassign("--execute", *target, code=1).out
    assert "Successfully cancelled" in reassign("--cancel", *target, "--preserve-throttles").out
    wait_until_idle()
    assert "Clearing topic-level" in reassign("--verify", *target).out
    assert "throttled" not in succeeds("kafka-configs", *server(), "--describe", "--broker", 1)


def test_rejected_plans():
    create("kept", "--replica-assignment", "1:2")
    for words in (
        plan("kept", [1, 9]),
        plan("kept", [1], [2]),
        plan("missing", [1]),
        plan("kept"),
        [*plan("kept", [1]), "--disallow-replication-factor-change"],
    ):
        reassign("--execute", *words, code=1)
    option, file = plan("kept", [1, 1])
    assert "duplicate entries" in ours(TOOL, *server(), "--execute", option, file("")).out
    reassign("--list", "--throttle", 5, code=1)
    reassign("--execute", code=1)


def test_generate():
    def generate(topic, brokers, *words):
        topics = ("--topics-to-move-json-file", file_with({"topics": [{"topic": topic}]}))
        return TOOL, *server(), "--generate", *topics, "--broker-list", brokers, *words

    def without_proposal(text):
        return without_stack_trace(text.partition("Proposed")[0])

    create("spread", "--partitions", 6, "--replication-factor", 2)
    for words, load in (([], {1: 3, 2: 3, 3: 6}), (["--disable-rack-aware"], {1: 4, 2: 4, 3: 4})):
        lines = same(*generate("spread", "1,2,3", *words), normal=[without_proposal]).out
        replicas = [entry["replicas"] for entry in json.loads(lines.split("\n")[4])["partitions"]]
        assert collections.Counter(sum(replicas, [])) == load, replicas
        assert sorted(ids[0] for ids in replicas) == [1, 1, 2, 2, 3, 3]
    assert "cannot be reached" in ours(*generate("spread", "1")).out
    # The broker rejects a plan that separates the partitions of a partition group.
    create("wide", "--partitions", 9, "--config", "ottla.topic.partition.groups=4")
    proposal = file_with(succeeds(*generate("wide", "1,2,3")).splitlines()[4])
    succeeds(TOOL, *server(), "--execute", "--reassignment-json-file", proposal)
    wait_until_idle()
    verified = succeeds(TOOL, *server(), "--verify", "--reassignment-json-file", proposal)
    assert verified.count("is completed") == 9


def test_controllers_and_racks():
    for bootstrap in (server(), controller()):
        same("kafka-cluster", "list-endpoints", *bootstrap, normal=[sorted_lines])
        same("kafka-cluster", "cluster-id", *bootstrap)
        same("kafka-cluster", "api-versions", *bootstrap)
        same("kafka-features", *bootstrap, "describe", normal=[lambda text: text.split("Epoch")[0]])
        status = ("kafka-metadata-quorum", *bootstrap, "describe", "--status")
        same(*status, normal=[lambda text: re.sub(r"(Watermark|Lag\w*): +-?\d+", "", text)])
        same(
            "kafka-configs", *bootstrap, "--alter", "--broker=3", "--add-config=log.retention.ms=-1"
        )
    same("kafka-broker-api-versions", *server(), normal=[sorted_lines])


def test_a_stopped_broker():
    create("alone", "--replica-assignment", "3")
    create("three", "--replica-assignment", "1:2:3")
    cluster().stop(3)
    try:
        cluster().wait_brokers(2)
        describe = ("kafka-topics", "--bootstrap-server", cluster()[1].bootstrap, "--describe")
        wait_for(
            "a smaller ISR", lambda: "three" in succeeds(*describe, "--under-replicated-partitions")
        )
        assert "Leader: none" in same(*describe, "--topic", "alone", "--unavailable-partitions").out
        same(*describe, "--topic", "three", "--under-replicated-partitions")
        words = ("--bootstrap-server", f"{cluster()[3].bootstrap},{cluster()[1].bootstrap}")
        fenced = same(
            "kafka-cluster",
            "list-endpoints",
            *words,
            "--include-fenced-brokers",
            normal=[sorted_lines],
        )
        assert " fenced " in fenced.out
        short = ("--command-config", file_with("default.api.timeout.ms=500"))
        offsets = ours("kafka-get-offsets", *words, *short, "--topic", "alone|three")
        assert offsets.out == "three:0:0\n" and "Skip getting offsets" in offsets.err, offsets
    finally:
        cluster().start(3)
        cluster().wait_brokers(3)


if __name__ == "__main__":
    main(globals())
