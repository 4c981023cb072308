#!/usr/bin/env python3
"""The sh blocks of PAGES, run as written and in the order of CHECKS, in one bash, with Kafka's own
tools; after each section, what it promised is looked at.

operations_steps.py has the steps that the pages give in words, and REPLACED has ports that are
free. The first block has a shell of its own, as the text says. Failure modes: a command that fails
ends the shell, and what it printed is the reason; every process that has the work directory as its
own is ended in the end.
"""
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
import kafka_peer  # noqa: E402
import operations_steps  # noqa: E402
from client import Client, batch, wait_for  # noqa: E402
from leash import on_leash  # noqa: E402
from ottla import TOP, free_ports  # noqa: E402

PAGES = (
    "guide/cluster.md",
    "guide/upgrade.md",
    "reference/cluster.md",
    "guide/broker-failures.md",
    "guide/lost-data.md",
    "reference/failures.md",
)
# Reading a crash report needs a crash, so tests/lib/crashes.py runs that block.
RUN_ELSEWHERE = "addr2line "
BLOCK_S = 120
OFFSETS = "__consumer_offsets"
TOOLS = {
    "kafka-cluster.sh": "ClusterTool",
    "kafka-configs.sh": "ConfigCommand",
    "kafka-features.sh": "FeatureCommand",
    "kafka-leader-election.sh": "LeaderElectionCommand",
    "kafka-log-dirs.sh": "LogDirsCommand",
    "kafka-metadata-quorum.sh": "MetadataQuorumCommand",
    "kafka-reassign-partitions.sh": "reassign.ReassignPartitionsCommand",
    "kafka-topics.sh": "TopicCommand",
}


BASE = free_ports(7, 1)
VOTERS = free_ports(40, 10)
ONE = VOTERS + 20
# What the document names: what is run instead.
REPLACED = {
    **{str(9092 + i): str(BASE + i) for i in range(7)},
    "1920": str(VOTERS // 10),
    "1930": str(VOTERS // 10 + 1),
    "1940": str(ONE // 10),
    "1950": str(ONE // 10 + 1),
}


def sections():
    """[(heading, [sh block])] of the pages, those that have blocks."""
    found = []
    for page in PAGES:
        with open(os.path.join(TOP, "docs", page)) as text:
            parts = re.split(r"^## ", text.read(), flags=re.M)[1:]
        for part in parts:
            blocks = re.findall(r"^```sh\n(.*?)^```$", part, re.M | re.S)
            if blocks := [one for one in blocks if not one.startswith(RUN_ELSEWHERE)]:
                found.append((part.split("\n", 1)[0], blocks))
    return found


def replaced(block):
    return re.sub("|".join(REPLACED), lambda match: REPLACED[match.group()], block)


class Shell:
    """A bash that runs one block after the other, in the work directory."""

    def __init__(self, home, env):
        self.path = os.path.join(home, "shell.log")
        self.count = 0
        self.process = subprocess.Popen(
            ["bash"], cwd=home, env=env, text=True, stdin=subprocess.PIPE,
            stdout=open(self.path, "w"), stderr=subprocess.STDOUT, preexec_fn=on_leash())
        self.run("set -eo pipefail\n")

    def output(self):
        with open(self.path, errors="replace") as log:
            return log.read()

    def run(self, block):
        """What the block prints; fails when one of its commands does."""
        self.count += 1
        before, mark = len(self.output()), "-- block %d is done --" % self.count
        self.process.stdin.write(block + "\necho '%s'\n" % mark)
        self.process.stdin.flush()
        end = time.monotonic() + BLOCK_S
        while mark not in self.output()[before:]:
            if self.process.poll() is not None or time.monotonic() > end:
                raise AssertionError("this failed:\n%s\n--- it said:\n%s" % (
                    block, self.output()[before:]))
            time.sleep(0.05)
        return self.output()[before:]


class Place:
    """The work directory: the tree's scripts, the programs on the PATH, and who was started there."""

    def __init__(self):
        self.home = tempfile.mkdtemp(prefix="ottla-operations-")
        binary = os.environ.get("OTTLA_BIN") or os.path.join(TOP, "build", "ottla")
        programs = os.path.join(self.home, "bin")
        os.makedirs(programs)
        os.symlink(binary, os.path.join(programs, "ottla"))
        os.symlink(os.path.join(TOP, "scripts"), os.path.join(self.home, "scripts"))
        for name, tool in TOOLS.items():
            words = " ".join(map(shlex.quote, kafka_peer.tool_command(
                "org.apache.kafka.tools." + tool)))
            with open(os.path.join(programs, name), "w") as out:
                out.write("#!/bin/sh\nexec %s \"$@\" </dev/null\n" % words)
            os.chmod(os.path.join(programs, name), 0o755)
        self.env = {**os.environ, "PATH": programs + ":" + os.environ["PATH"],
                    "OTTLA_BUILD": os.path.dirname(os.path.abspath(binary)),
                    "OTTLA_PORT": REPLACED["9092"]}

    def processes(self):
        """{pid: command} of all that were started here."""
        found = {}
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                if os.readlink("/proc/%s/cwd" % pid) == self.home:
                    with open("/proc/%s/cmdline" % pid) as words:
                        found[int(pid)] = words.read().replace("\0", " ")
            except OSError:
                continue
        return found

    def server(self, name):
        """The pid of the broker with these properties; None when it does not run."""
        for pid, command in self.processes().items():
            if command.rstrip().endswith("server %s/%s.properties" % (self.home, name)):
                return pid
        return None

    def close(self, failed):
        for pid in self.processes():
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                continue
        if not failed:
            shutil.rmtree(self.home, ignore_errors=True)


# ---- What each section promises ------------------------------------------------------------------

def metadata(port, topics=None):
    with Client(port, 20.0) as client:
        return client.call("Metadata", 12, topics=topics, allowAutoTopicCreation=False)


def brokers(place):
    return sorted(one["nodeId"] for one in metadata(BASE, [])["brokers"])


def partitions(topic="orders"):
    found = metadata(BASE, [{"name": topic}])["topics"][0]["partitions"]
    return sorted(found, key=lambda one: one["partitionIndex"])


def are_whole():
    return all(sorted(one["isrNodes"]) == sorted(one["replicaNodes"]) and one["leaderId"] >= 0
               for one in partitions())


def records():
    """How many are there in all partitions."""
    total = 0
    for one in partitions():
        with Client(BASE + 2 * (one["leaderId"] - 1), 20.0) as client:
            answer = client.call("ListOffsets", 7, replicaId=-1, isolationLevel=0, topics=[
                {"name": "orders", "partitions": [{
                    "partitionIndex": one["partitionIndex"], "currentLeaderEpoch": -1,
                    "timestamp": -1}]}])["topics"][0]["partitions"][0]
        assert answer["errorCode"] == 0, answer
        total += answer["offset"]
    return total


def check_started(place, said):
    assert brokers(place) == [1, 2, 3]
    assert [len(one["replicaNodes"]) for one in partitions()] == [3] * 6
    for one in partitions():
        with Client(BASE + 2 * (one["leaderId"] - 1), 20.0) as client:
            assert client.produce("orders", one["partitionIndex"], batch([b"x"] * 10))[0] == 0
    assert records() == 60


def check_seen(place, said):
    for text in ("LeaderId:", "LogEndOffset", "127.0.0.1", "Topic: orders", "logDirs",
                 "No partition reassignments found"):
        assert text in said, (text, said)
    for topic, count in (("orders", 6), (OFFSETS, 50)):
        assert said.count("Topic: %s\tPartition:" % topic) == count, "the missing and offline: none"


def check_set(place, said):
    for text in ("DYNAMIC_DEFAULT_BROKER_CONFIG:log.retention.ms=259200000",
                 "DYNAMIC_BROKER_CONFIG:log.retention.bytes=100000000000",
                 "retention.ms=86400000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:",
                 "max.message.bytes=2000000 sensitive=false"):
        assert text in said, (text, said)


def check_grown(place, said):
    assert brokers(place) == [1, 2, 3, 4]
    for topic in ("orders", OFFSETS):
        assert all(len(one["replicaNodes"]) == 3 for one in partitions(topic)), "still reassigning"
    assert any(4 in one["replicaNodes"] for one in partitions() + partitions(OFFSETS))
    assert are_whole() and records() == 60


def check_reassigned(place, said):
    assert partitions()[0]["replicaNodes"] == [4, 2, 3] and "Clearing broker-level" in said, said
    for one in partitions():
        assert one["leaderId"] == one["replicaNodes"][0], one
    assert are_whole() and records() == 60


def check_taken_away(place, said):
    assert '"partitions":[]' in said, said
    assert place.server("data/4") is None
    wait_for("three brokers", lambda: brokers(place) == [1, 2, 3])
    for topic in ("orders", OFFSETS):
        assert not any(4 in one["replicaNodes"] for one in partitions(topic)), topic
    assert are_whole() and records() == 60


def check_replaced(place, said):
    assert are_whole() and records() == 60
    assert os.path.exists(os.path.join(place.home, "data/3/meta.properties"))


def check_restarted(place, said):
    with open(os.path.join(place.home, "data", "1", "ottla.log")) as log:
        assert "Terminated" in log.read(), "it was told to stop"
    assert all(place.server("data/%d" % node) for node in (1, 2, 3))
    assert are_whole() and records() == 60
    assert said.count("Follower") + said.count("Leader") >= 3, said


def check_voters(place, said):
    with Client(VOTERS + 1, 20.0) as client:
        answer = client.call("DescribeQuorum", 2, topics=[
            {"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}])
    voters = answer["topics"][0]["partitions"][0]["currentVoters"]
    assert sorted(one["replicaId"] for one in voters) == [1, 2, 4], answer
    ports = {one["nodeId"]: one["listeners"][0]["port"] for one in answer["nodes"]}
    assert ports == {1: VOTERS + 15, 2: VOTERS + 16, 4: VOTERS + 18}, answer
    assert said.count("Added") + said.count("Removed") >= 6, said


def check_changing(place, said):
    def recorded():
        with Client(BASE, 20.0) as client:
            answer = client.call("DescribeQuorum", 2, topics=[
                {"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}])
        voters = answer["topics"][0]["partitions"][0]["currentVoters"]
        assert sorted(one["replicaId"] for one in voters) == [1, 2, 3], answer
        return all(any(one["replicaDirectoryId"]) for one in voters)

    wait_for("the directories of all voters", recorded)
    assert are_whole() and records() == 60


def check_grown_from_one(place, said):
    for node in (1, 2, 3):
        for topic, count in (("parcels", 3), (OFFSETS, 50)):
            found = metadata(ONE + node, [{"name": topic}])["topics"][0]["partitions"]
            assert [sorted(one["replicaNodes"]) for one in found] == [[1, 2, 3]] * count, found
    with Client(ONE + 1, 20.0) as client:
        coordinator = client.call("FindCoordinator", 1, key="carriers", keyType=0)
    with Client(coordinator["port"], 20.0) as client:
        assert client.committed("carriers", [("parcels", 0)]) == {("parcels", 0): (0, 0)}
    assert said.count("Added") == 2, said


def check_recovered(place, said):
    assert "are not recovered" in said and "is now the only voter of cluster" in said, said
    for node in (1, 2, 3):
        for topic, count in (("parcels", 3), (OFFSETS, 50)):
            found = metadata(ONE + node, [{"name": topic}])["topics"][0]["partitions"]
            assert [sorted(one["isrNodes"]) for one in found] == [[1, 2, 3]] * count, found


CHECKS = {
    "Start a cluster": check_started,
    "Check the cluster's health": check_seen,
    "Change settings": check_set,
    "Add a broker": check_grown,
    "Reassign partitions by hand": check_reassigned,
    "Remove or decommission a broker": check_taken_away,
    "Replace a dead broker": check_replaced,
    "Rolling restart and upgrade": check_restarted,
    "Run a dynamic quorum": check_voters,
    "Convert a static quorum": check_changing,
    "From one broker to a cluster": check_grown_from_one,
    "When most disks are lost": check_recovered,
}


def test_the_document_is_run():
    found = sections()
    assert sorted(heading for heading, _ in found) == sorted(CHECKS), "a check for each section"
    found.sort(key=lambda section: list(CHECKS).index(section[0]))
    place, failed = Place(), True
    try:
        first = Shell(place.home, place.env)
        first.process.stdin.write(found[0][1].pop(0))
        first.process.stdin.flush()
        wait_for("the brokers' own shell says that they run",
                 lambda: "brokers make cluster" in first.output() or
                 first.process.poll() is not None, 60)
        shell = Shell(place.home, place.env)
        for heading, blocks in found:
            began = time.monotonic()
            said = shell.run(replaced(operations_steps.script(heading, blocks)))
            CHECKS[heading](place, said)
            print("%-36s %5.1f s" % (heading, time.monotonic() - began))
        failed = False
    finally:
        place.close(failed)
        if failed:
            print("kept: " + place.home)


if __name__ == "__main__":
    cases.main("cluster", globals())
