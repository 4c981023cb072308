#!/usr/bin/env python3
"""`ottla recover` with the cluster's own id rebuilds the quorum, and brokers keep their data."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import checkpoint_files
from client import NONE, batch, read_batches, wait_for, wait_log
from cluster import NO_LEADER, Cluster, log_bytes, new_cluster_id
from disk_files import flip
from faulty import Triggered
from histories import SNAPSHOTS, wait_stopped
from separate_roles import SeparateRoles
from test_from_one import SERVERS, find_others
from test_moves import values
from test_quorum import format_node, members, refusal
from tiering import ottla
from transactional import TransactionalProducer

NEWER = "is newer than the one that the controller quorum was recovered from"
GAP = 1 << 33


@contextlib.contextmanager
def running(cluster, is_dynamic=False):
    """Topic t has the record `old` on all brokers."""
    with cluster:
        if is_dynamic:
            stop(cluster, cluster)
            find_others_in_turn(cluster)
        cluster.create_topic("t", replication=len(cluster.running()))
        cluster.produce("t", 0, batch([b"old"]))
        settle(cluster)
        yield cluster


def find_others_in_turn(cluster):
    """Converts the quorum: node 1 stays static while the others ask it for the voters."""
    static = dict(cluster[1].overrides)
    find_others(cluster)
    dynamic, cluster[1].overrides = cluster[1].overrides, static
    cluster.start_all()
    cluster.stop(1)
    cluster[1].overrides = dynamic
    cluster.start(1)
    cluster.wait_brokers(len(cluster.running()))
    wait_for("the voter records", lambda: kraft_version(cluster) == 1)


def kraft_version(cluster):
    with cluster.connect() as client:
        features = client.call("ApiVersions", 3, clientSoftwareName="a", clientSoftwareVersion="1")
    levels = {one["name"]: one["maxVersionLevel"] for one in features["finalizedFeatures"]}
    return levels.get("kraft.version")


def settle(cluster):
    """Until all live nodes have the same metadata log on disk, and its first batch on record."""
    live = [node for node in cluster if cluster[node].alive()]

    def is_settled():
        with cluster.connect() as client:
            topics = [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]
            quorum = client.call("DescribeQuorum", 2, topics=topics)["topics"][0]["partitions"][0]
        replicas = quorum["currentVoters"] + quorum["observers"]
        ends = {one["replicaId"]: one["logEndOffset"] for one in replicas}
        marks = [os.path.join(cluster[node].data_dir, "metadata.history") for node in live]
        is_level = all(ends.get(node) == quorum["highWatermark"] for node in live)
        if not is_level or not all(map(os.path.exists, marks)):
            return False
        # The leader reports its end before its own journal has it, and the followers can commit.
        return saved_index(cluster, quorum["leaderId"]) + 1 == quorum["highWatermark"]

    wait_for("equal metadata logs", is_settled)


def stop(cluster, nodes):
    """Pauses all of them first, so that none holds an election on its way down."""
    nodes = [node for node in nodes if cluster[node].alive()]
    for node in nodes:
        cluster.pause(node)
    for node in nodes:
        cluster.kill(node)


def lose(cluster, nodes):
    stop(cluster, nodes)
    for node in nodes:
        os.rename(cluster[node].data_dir, cluster[node].data_dir + ".lost")


def recover(cluster, node, *options, env=None):
    binary, _, *overrides = cluster[node].command()
    words = [binary, "recover", "--cluster-id", cluster.cluster_id, *overrides, *options]
    done = subprocess.run(words, capture_output=True, text=True, timeout=30, env=env, check=False)
    return done.returncode, done.stdout + done.stderr


def rebuild(cluster, node, source=None):
    options = ["--from", cluster[source].data_dir] if source else []
    status, said = recover(cluster, node, "--accept-loss", *options)
    assert status == 0 and "is now the only voter" in said, said
    cluster.start(node, wait=False)


def start(cluster, nodes):
    for node in nodes:
        if SERVERS in cluster[node].overrides and not os.path.exists(cluster[node].data_dir):
            format_node(cluster[node], cluster.cluster_id, "--no-initial-controllers")
        cluster.start(node, wait=False)


def join(cluster, node):
    """A broker serves only after the restart by which it joins."""
    cluster.start(node, wait=False)
    cluster.wait_brokers(1, nodes=[node])


def wait_voters(cluster, voters):
    def is_complete():
        with contextlib.suppress(AssertionError):  # DescribeQuorum fails during an election
            return all(members(cluster, node)[0] == voters for node in cluster.running())

    wait_for(f"the voters {voters}", is_complete, 40)


def check_serves(cluster, voters=(1, 2, 3)):
    """Every broker has joined, with its replica, and the metadata can change."""
    wait_voters(cluster, list(voters))
    brokers = cluster.running()

    def is_in_sync(node):
        return sorted(cluster.partition(node, "t", 0)["isrNodes"]) == brokers

    wait_for("the ISR", lambda: all(map(is_in_sync, brokers)), 40)
    assert values(cluster, "t") == [b"old"]
    cluster.create_topic("new", replication=len(brokers))
    assert cluster.produce("new", 0, batch([b"new"])) == 0


def producer_id(cluster):
    def allocate():
        with cluster.connect() as client:
            error, number, _ = client.init_producer_id()
        return error == NONE and [number]

    return wait_for("a producer id", allocate)[0]


def group_ids(cluster, node):
    return set(checkpoint_files.read(cluster[node].data_dir))


def wait_newer(broker):
    wait_for("the node's exit", lambda: broker.process.poll() is not None, 40)
    status, broker.process = broker.process.returncode, None
    log = broker.log_tail(200)
    assert status == 1 and NEWER in log and "ottla recover again" in log, (status, log)


def test_one_controller_is_left_and_the_brokers_keep_running():
    with running(SeparateRoles(3, 2)) as cluster:
        before = producer_id(cluster)
        settle(cluster)
        stop(cluster, [1, 2, 3])
        lose(cluster, [2, 3])
        status, said = recover(cluster, 1)
        assert status == 1 and "are not recovered" in said and "Nothing was changed" in said, said
        assert not os.path.exists(os.path.join(cluster[1].data_dir, "quorum.recovery"))
        rebuild(cluster, 1)
        start(cluster, [2, 3])
        check_serves(cluster)
        after = producer_id(cluster)
        assert after > before + GAP
        seen = len(cluster[4].log())
        stop(cluster, [1])  # the others vote again, and leave no second gap
        # A request that is forwarded to the old controller gets REQUEST_TIMED_OUT.
        wait_for("another controller", lambda: "is the active" in cluster[4].log()[seen:])
        cluster.create_topic("later", replication=2)
        cluster.restart(4)
        assert after < producer_id(cluster) < after + GAP
        cluster.stop(4)
        assert min(group_ids(cluster, 4) - {0, 1}) > 1 << 20


def all_controllers_are_lost(cluster, is_dynamic):
    with running(cluster, is_dynamic):
        broker = cluster.broker_ids[0]
        stop(cluster, cluster)
        lose(cluster, cluster.controllers)
        status, said = recover(cluster, broker)
        assert status == 1 and f"log of node {broker} " in said and "ends in term" in said, said
        status, said = recover(cluster, 1, "--from", cluster[broker].data_dir)
        assert status == 1 and "Nothing was changed" in said, said
        assert not os.path.exists(cluster[1].data_dir)
        rebuild(cluster, 1, broker)
        start(cluster, list(cluster)[1:])
        check_serves(cluster, cluster.controllers)


def test_all_controllers_of_a_static_quorum_are_lost():
    all_controllers_are_lost(SeparateRoles(3, 2, SNAPSHOTS), False)


@cases.tag("slow")
def test_all_controllers_of_a_dynamic_quorum_are_lost():
    all_controllers_are_lost(SeparateRoles(3, 2), True)


@cases.tag("slow")
def test_a_sole_voter_is_lost():
    all_controllers_are_lost(SeparateRoles(1, 2), False)


@cases.tag("slow")
def test_a_controller_with_a_new_id():
    with running(SeparateRoles(3, 1), True) as cluster:
        cluster.pause(4)
        lose(cluster, [1, 2, 3])
        cluster.kill(4)
        cluster[1].overrides["node.id"] = 9
        rebuild(cluster, 1, 4)
        start(cluster, [4])
        check_serves(cluster, [9])


def combined_nodes_keep_their_partition_groups(source):
    """Node 1 lacks a record of `behind`, which would be lost if it led its replicas alone."""
    with running(Cluster(5, voters=3)) as cluster:
        cluster.create_on("behind", [4, 5, 1])
        settle(cluster)
        stop(cluster, [1, 2, 3])
        cluster.produce("behind", 0, batch([b"without 1"]))
        stop(cluster, [4, 5])
        lose(cluster, [1, 2, 3] if source else [2, 3])
        rebuild(cluster, 1, source)
        start(cluster, [2, 3, 4, 5])
        wait_voters(cluster, [1, 2, 3])
        assert values(cluster, "behind") == [b"without 1"]
        wait_for("the ISR", lambda: len(cluster.partition(1, "behind", 0)["isrNodes"]) == 3)
        if source:  # three of the five replicas are empty, and must not elect one of themselves
            assert cluster.leader("t") == NO_LEADER
            ottla(cluster, "cluster", "recover", "--accept-loss")
        check_serves(cluster)


def test_a_combined_node_is_recovered_in_place():
    combined_nodes_keep_their_partition_groups(None)


@cases.tag("slow")
def test_an_empty_combined_node_is_recovered_from_a_broker():
    combined_nodes_keep_their_partition_groups(4)


def log_end(cluster, node):
    """The term and the index that a dry run reports."""
    words = recover(cluster, node)[1].split("ends in term ")[1].split()
    return int(words[0]), int(words[3].rstrip("."))


def saved_index(cluster, node):
    """The last index that the running node would have after a kill; -1 if its copy is torn."""
    with tempfile.TemporaryDirectory() as home:
        copy = os.path.join(home, "data")
        shutil.copytree(cluster[node].data_dir, copy, ignore=shutil.ignore_patterns(".reserve"))
        said = recover(cluster, node, "--override", f"log.dirs={copy}")[1]
    found = re.search(r"ends in term \d+ at index (\d+)", said)
    return int(found[1]) if found else -1


def miss_topics(cluster, *topics):
    """Leaves copies of the controllers that lack these topics, and kills all nodes."""
    stop(cluster, cluster.controllers)
    for node in cluster.controllers:
        shutil.copytree(cluster[node].data_dir, cluster[node].data_dir + ".copy")
    start(cluster, cluster.controllers)
    settle(cluster)  # a request during the election may time out
    for topic in topics:
        cluster.create_topic(topic, replication=1)
    cluster.produce("late", 0, batch([b"late"]))
    settle(cluster)
    stop(cluster, cluster)
    lose(cluster, cluster.controllers)
    for node in cluster.controllers:
        os.rename(cluster[node].data_dir + ".copy", cluster[node].data_dir)


def recover_from_the_broker(cluster):
    stop(cluster, cluster.controllers)
    status, said = recover(cluster, 1, "--accept-loss", "--from", cluster[4].data_dir)
    assert status == 1 and "needs an empty directory" in said, said
    for node in cluster.controllers:
        shutil.rmtree(cluster[node].data_dir)
    rebuild(cluster, 1, 4)
    start(cluster, [2, 3, 4])
    check_serves(cluster)
    assert values(cluster, "late") == [b"late"]


def test_a_broker_with_a_newer_log_stops_and_can_be_the_source():
    with running(SeparateRoles(3, 1)) as cluster:
        miss_topics(cluster, "late")
        assert log_end(cluster, 4) > log_end(cluster, 1)
        rebuild(cluster, 1)
        wait_newer(cluster.start(4, wait=False))
        recover_from_the_broker(cluster)


@cases.tag("slow")
def test_controllers_return_from_older_snapshots():
    with running(SeparateRoles(3, 1)) as cluster:
        miss_topics(cluster, "late", "last")  # a killed node cannot prove its last batch
        start(cluster, [4, 1, 2, 3])  # it is connected when the first leader sends its entry
        wait_stopped(cluster[4])
        assert "ottla recover" in cluster[4].log_tail(200)
        recover_from_the_broker(cluster)


@cases.tag("slow")
def test_controllers_that_started_over_do_not_stop_the_recovered_one():
    with running(SeparateRoles(3, 1)) as cluster:
        cluster.restart(4)
        for number in range(5):  # so that the second history is the shorter one
            cluster.create_topic(f"more{number}", replication=1)
        stop(cluster, cluster)
        lose(cluster, [1, 2, 3])
        start(cluster, [2, 3])
        marks = [os.path.join(cluster[node].data_dir, "metadata.history") for node in (2, 3)]
        wait_for("the second history", lambda: all(map(os.path.exists, marks)))
        rebuild(cluster, 1, 4)
        for node in (2, 3):
            wait_for("its exit", lambda n=node: not cluster[n].alive(), 40)
            assert cluster[node].process.returncode == 1
            cluster[node].process = None
            shutil.rmtree(cluster[node].data_dir)
        start(cluster, [2, 3, 4])
        check_serves(cluster)


def bring_back(cluster, nodes):
    for node in nodes:
        os.rename(cluster[node].data_dir + ".lost", cluster[node].data_dir)
    start(cluster, nodes)


@cases.tag("slow")
def test_old_controllers_join_the_recovered_quorum():
    with running(SeparateRoles(3, 1)) as cluster:
        stop(cluster, cluster)
        lose(cluster, [2, 3])
        rebuild(cluster, 1)
        join(cluster, 4)
        cluster.create_topic("since", replication=1)
        for node in (2, 3):
            bring_back(cluster, [node])
            wait_voters(cluster, list(range(1, node + 1)))
        stop(cluster, [1])
        check_serves(cluster)
        assert cluster.partition(4, "since", 0) is not None


def test_old_controllers_that_have_joined_elect_no_leader_without_the_recovered_log():
    with running(SeparateRoles(3, 1)) as cluster:
        stop(cluster, cluster)
        lose(cluster, [2, 3])
        rebuild(cluster, 1)
        join(cluster, 4)
        cluster.create_topic("since", replication=1)
        stop(cluster, [1])
        for node in (2, 3):
            bring_back(cluster, [node])
            wait_for("its restart", lambda n=node: "Restarting to join" in cluster[n].log())
        with cluster.connect(4) as client:  # a broker asks for five seconds
            topic = {"name": "second", "numPartitions": 1, "replicationFactor": 1}
            response = client.call("CreateTopics", 7, topics=[topic], timeoutMs=5000)
        assert response["topics"][0]["errorCode"] != NONE
        start(cluster, [1])
        check_serves(cluster)
        assert cluster.partition(4, "since", 0) is not None


def test_a_second_quorum_of_old_controllers_stops():
    with running(SeparateRoles(3, 1)) as cluster:
        stop(cluster, cluster)
        lose(cluster, [2, 3])
        rebuild(cluster, 1)
        join(cluster, 4)
        stop(cluster, [1, 4])

        def elections():
            return sum(cluster[node].log().count("is the active controller") for node in (2, 3))

        before = elections()
        bring_back(cluster, [2, 3])
        wait_for("their election", lambda: elections() > before)
        start(cluster, [1, 4])
        for node in (2, 3):
            wait_newer(cluster[node])
            shutil.rmtree(cluster[node].data_dir)
        start(cluster, [2, 3])
        check_serves(cluster)


def kill_at_each_sync(cluster, *options):
    """Each run starts from the state that the previous one has left."""
    disk = Triggered()
    disk.env = dict(os.environ)
    disk.preload(os.path.join(cluster[1].own_dir, "fault"), cluster[1].data_dir)
    file = os.path.join(cluster[1].data_dir, "quorum.recovery")
    refusals = 0
    for sync in range(1, 200):
        disk.fault(f"KILL {sync}")
        status, said = recover(cluster, 1, "--accept-loss", *options, env=disk.env)
        if status == 0:
            break
        assert status == -signal.SIGKILL, said
        if os.path.exists(file):
            with open(file) as text:
                if "state=0" in text.read():  # only the last sync is missing
                    continue
            assert "Run the same command again" in refusal(cluster[1])[0]
            if options:
                assert recover(cluster, 1, "--accept-loss")[0] == 1, "a partial copy is no source"
            refusals += 1
    assert refusals > 0


@cases.tag("slow")
def test_an_interrupted_command_is_run_again():
    with running(SeparateRoles(3, 1)) as cluster:
        stop(cluster, cluster)
        end = log_end(cluster, 1)
        lose(cluster, [2, 3])
        kill_at_each_sync(cluster)
        assert log_end(cluster, 1) == end
        start(cluster, cluster)
        check_serves(cluster)
        stop(cluster, cluster)
        assert log_end(cluster, 1) > end


@cases.tag("slow")
def test_an_interrupted_copy_is_run_again():
    with running(SeparateRoles(3, 1)) as cluster:
        cluster.restart(4)  # writes a checkpoint
        stop(cluster, cluster)
        lose(cluster, [1, 2, 3])
        kill_at_each_sync(cluster, "--from", cluster[4].data_dir)
        start(cluster, cluster)
        check_serves(cluster)


def test_unfit_sources_and_nodes_are_rejected():
    with running(SeparateRoles(1, 1)) as cluster:
        source = cluster[2].data_dir

        def check(node, reason, *options):
            status, said = recover(cluster, node, "--accept-loss", *options)
            assert status == 1 and reason in said, said

        lose(cluster, [1])
        check(1, "in use by another broker", "--from", source)
        cluster.stop(2)
        check(1, "has no metadata log")
        check(1, "has no metadata log", "--from", source + "-none")
        check(2, "is no controller")
        own, cluster.cluster_id = cluster.cluster_id, new_cluster_id()
        check(1, "belongs to cluster " + own, "--from", source)
        cluster.cluster_id = own
        segment = os.path.join(source, "__cluster_metadata-0", "0" * 20 + ".log")
        with open(segment, "r+b") as file:
            file.seek(len(log_bytes(source, "__cluster_metadata", 0)) // 2)
            file.write(b"\xff" * 8)
        check(1, "is corrupt", "--from", source)
        assert not os.path.exists(cluster[1].data_dir)


@cases.tag("slow")
def test_corruption_below_the_log_start_offset_is_no_obstacle():
    with running(SeparateRoles(1, 1, dict.fromkeys(SNAPSHOTS, 4000))) as cluster:
        for number in range(100):
            cluster.alter_configs(2, "t", {"retention.ms": str(10**9 + number)})
        wait_log(cluster[1], "Wrote a metadata snapshot")
        settle(cluster)
        cluster.stop(2)
        lose(cluster, [1])
        segment = min(Path(cluster[2].data_dir, "__cluster_metadata-0").glob("*.log"))
        starts = re.findall(r"offset of __cluster_metadata is (\d+)", cluster[1].log())
        assert int(segment.stem) < int(starts[-1]), "the first batch is still needed"
        flip(segment, 70)
        rebuild(cluster, 1, 2)
        start(cluster, [2])
        check_serves(cluster, [1])


def committed_values(cluster, topic):
    with cluster.connect(cluster.wait_leader(topic)) as client:
        fetched = client.fetch_to_end(topic, 0, committed=True)
    assert not fetched["abortedTransactions"]
    batches = read_batches(fetched["records"])
    return [value for one in batches for value in one.values if value.startswith(b"txn")]


@cases.tag("slow")
def test_transactions_and_acls_survive_the_recovery_and_a_rolling_restart():
    with running(SeparateRoles(3, 1, acls.AUTHORIZER)) as cluster:
        granted = [acls.acl("alice", acls.READ, acls.TOPIC, "t")]
        cluster.create_topic("ledger", replication=1)
        with cluster.connect(4) as client:
            acls.grant(client, *granted)
            pending = TransactionalProducer(client, "pending")
            pending.send("ledger", 0, [b"txn 0"])
        settle(cluster)
        stop(cluster, cluster)
        lose(cluster, [1, 2, 3])
        rebuild(cluster, 1, 4)
        start(cluster, [2, 3, 4])
        check_serves(cluster)
        with cluster.connect(4) as pending.client:
            wait_for("the coordinator", lambda: pending.state() == "Ongoing")
            pending.end(True)
        for node in cluster:
            cluster.restart(node)
            wait_voters(cluster, [1, 2, 3])
            settle(cluster)
            with cluster.connect(4) as client:
                producer = TransactionalProducer(client, f"after {node}")
                assert producer.id > pending.id + GAP
                producer.send("ledger", 0, [b"txn %d" % node])
                producer.end(True)
        assert committed_values(cluster, "ledger") == [b"txn %d" % n for n in range(5)]
        acls.wait_acls(cluster[4], granted)


if __name__ == "__main__":
    cases.main("cluster", globals())
