#!/usr/bin/env python3
"""Journals outside their data directories: ottla.journal.dirs."""

import contextlib
import glob
import os
import re
import shutil
import signal
import sys
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "cluster")]

import cases
import checkpoint_files
import exporting
import kafka_files
import log_dirs
import metrics
import mounts
from client import NONE, STORAGE_ERROR, Client, Tail, batch, read_batches, until, wait_for, wait_log
from cluster import Cluster
from commands import run_ottla
from faulty import Faulty
from log_dirs import SMALL
from log_files import wait_written
from test_quorum import add_voter, growing_cluster, wait_members

DIRS, LOST = "ottla.journal.dirs", "ottla.journal.lost.ids"
LARGE = Tail(bytes(500_001))
TAGS = {"*fills*": "ci", "*cluster*": "ci", "*failed*": "ci", "*cop*": "ci", "*undo*": "ci"}


def new_broker(settings=None):
    broker = Faulty(SMALL | metrics.listener() | (settings or {}))
    use(broker, "fast")
    return broker


def use(broker, *names):
    broker.root = f"{broker.own_dir}/{names[0]}" if names else None
    broker.overrides[DIRS] = ",".join(f"{broker.own_dir}/{name}" for name in names)


def rings(broker):
    """The top folder of each journal."""
    files = glob.glob(f"{broker.own_dir}/*/*/00000000.journal")
    return sorted(Path(file).parts[-3] for file in files if ".lost-" not in file)


def produce(broker, value, topic="t", partition=0):
    with Client(broker.port) as client:
        client.wait_leader(topic, partition)
        assert client.produce(topic, partition, batch([value]))[0] == NONE


def create(broker, topic="t", partitions=1, **configs):
    with Client(broker.port) as client:
        client.create_topic(topic, partitions, **configs)


def values(broker, topic="t", partition=0):
    with Client(broker.port) as client:
        client.wait_leader(topic, partition)
        found = client.fetch_to_end(topic, partition)
    assert found["errorCode"] == NONE, found
    return [value for one in read_batches(found["records"]) for value in one.values]


def rejection(broker, *words):
    done = run_ottla(*(words or ["server"]), *broker.command()[2:], status=1)
    return done.stdout + done.stderr


def declare_lost(broker):
    """Follows the advice of the failed start; returns the number of journals."""
    ids = re.findall(rf"add (\S+) to {LOST}", rejection(broker))
    broker.overrides[LOST] = ",".join(ids)
    return len(ids)


def swap(first, second):
    os.rename(first, first + ".swapped")
    os.rename(second, first)
    os.rename(first + ".swapped", second)


def test_a_journal_moves_there_on_and_back_with_what_only_it_has():
    broker = new_broker()
    use(broker)
    with broker:
        create(broker)
        create(broker, "cached", **{"write.caching": "true", "flush.ms": "600000"})
        expected = []
        for names in (["fast"], ["faster"], ["faster/"], [], ["fast"]):
            expected.append(b"before %d" % len(expected))
            produce(broker, expected[-1])
            produce(broker, expected[-1], "cached")
            broker.kill9()
            for topic in ("t", "cached") if len(expected) == 1 else ():
                shutil.rmtree(f"{broker.data_dir}/{topic}-0", ignore_errors=True)
            use(broker, *names)
            broker.start()
            assert values(broker) == values(broker, "cached") == expected
            assert rings(broker) == [names[0].rstrip("/") if names else "data"]
        assert broker.log().count("Moving the journal") == 4


def test_a_missing_swapped_or_older_side_stops_the_start():
    with new_broker() as broker, new_broker() as other:
        create(broker)
        produce(broker, b"one")
        broker.stop()
        other.stop()
        data, root = broker.data_dir, broker.root
        for path in (data, root):
            shutil.copytree(path, path + ".old")
        broker.start()
        produce(broker, b"two")
        broker.stop()
        os.mkdir(root + ".empty")
        for path, replacement, reason in (
            (root, root + ".empty", "is missing"),
            (root, other.root, "is missing"),
            (*glob.glob(root + "/*"), *glob.glob(other.root + "/*"), "is another journal"),
            (root, root + ".old", "is older than the data directory"),
            (data, data + ".old", "is newer than the data directory"),
        ):
            swap(path, replacement)
            for names in ([], ["fast"]):
                use(broker, *names)
                assert reason in rejection(broker), (replacement, names)
            swap(path, replacement)
        broker.start()
        assert values(broker) == [b"one", b"two"]


def test_a_copy_of_the_journal_from_the_same_run_is_older():
    with new_broker() as broker:
        create(broker)
        (identity,) = map(Path, glob.glob(broker.root + "/*/identity"))
        broker.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, broker.pid, os.WSTOPPED)
        shutil.copytree(broker.root, broker.root + ".old")
        broker.process.send_signal(signal.SIGCONT)
        for _ in range(2):  # the first stamp may have begun before the copy
            before = identity.read_text()
            produce(broker, b"acknowledged")
            until("a stamp", lambda before=before: identity.read_text() != before)
        broker.kill9()
        swap(broker.root, broker.root + ".old")
        assert "older than" in rejection(broker)


def test_a_data_directory_that_is_behind_a_mark_does_not_serve_a_short_log():
    with new_broker() as broker:
        create(broker)
        produce(broker, b"one")
        broker.stop()
        shutil.copytree(broker.data_dir, broker.data_dir + ".old")
        broker.start()
        produce(broker, b"two")
        broker.stop()
        for copy in (broker.data_dir, broker.data_dir + ".old"):
            checkpoint_files.split(copy)
        for name in ("t-0", "groups/1"):
            swap(f"{broker.data_dir}/{name}", f"{broker.data_dir}.old/{name}")
        broker.start()
        wait_log(broker, "is older than the journal")
        with Client(broker.port) as client:
            assert client.fetch_partition("t", 0, 0)["errorCode"] != NONE


def test_a_single_broker_keeps_its_logs_when_the_journals_are_declared_lost():
    broker = new_broker()
    first, second = log_dirs.spread(broker)
    with broker:
        create(broker, partitions=2)
        log_dirs.move(broker, "t", {0: first, 1: second})
        for partition in (0, 1):
            produce(broker, b"kept", partition=partition)
        broker.stop()
        shutil.rmtree(broker.root)
        assert declare_lost(broker) == 2
        broker.start()
        for partition in (0, 1):
            produce(broker, b"new", partition=partition)
        broker.kill9()
        broker.start()
        assert [values(broker, partition=n) for n in (0, 1)] == [[b"kept", b"new"]] * 2
        broker.stop()
        shutil.rmtree(broker.root)
        assert "is missing" in rejection(broker)  # the ids were those of the earlier journals


def write_to_the_logs(broker):
    create(broker, "orders")
    produce(broker, b"kept", "orders")
    wait_written(broker, "__cluster_metadata", text=b"orders")
    wait_written(broker, "orders", text=b"kept")


def check_the_next_crash(broker):
    broker.start()
    produce(broker, b"new", "orders")
    until("a checkpoint", lambda: 1 in checkpoint_files.read(broker.data_dir))
    broker.kill9()
    broker.start()
    assert values(broker, "orders") == [b"kept", b"new"]


def test_records_that_outlive_their_journal_survive_the_next_crash():
    with new_broker({"checkpoint.interval.ms": 3600000}) as broker:
        write_to_the_logs(broker)
        broker.kill9()
        shutil.rmtree(broker.root)
        assert declare_lost(broker) == 1
        check_the_next_crash(broker)


def test_each_directory_has_its_journal_and_loses_only_its_own():
    broker = new_broker()
    first, second = log_dirs.spread(broker)
    use(broker, "a", "b", "c")
    assert "one for all, or one for each" in rejection(broker)
    use(broker, "a", "b")
    with broker:
        create(broker, partitions=2)
        log_dirs.move(broker, "t", {0: first, 1: second})
        produce(broker, b"second", partition=1)
        broker.kill9()
        swap(f"{broker.own_dir}/a", f"{broker.own_dir}/b")  # as if mounted the other way round
        broker.start()
        assert values(broker, partition=1) == [b"second"] and rings(broker) == ["a", "b"]
        broker.stop()
        os.rename(f"{broker.own_dir}/b", f"{broker.own_dir}/away")
        broker.start()
        produce(broker, b"first")
        assert log_dirs.describe(broker)[second]["errorCode"] == STORAGE_ERROR
        use(broker, "a", "away")
        broker.restart()
        assert values(broker, partition=1) == [b"second"]


def test_a_copied_data_directory_does_not_take_the_journal_of_its_original():
    with new_broker() as broker:
        create(broker)
        produce(broker, b"one")
        broker.kill9()
        copy = new_broker()
        use(copy)
        shutil.copytree(broker.data_dir, copy.data_dir)
        assert "may belong to another copy" in rejection(copy)
        shutil.copytree(broker.root, copy.data_dir, dirs_exist_ok=True)
        with copy:
            assert values(copy) == [b"one"]
        broker.start()
        assert values(broker) == [b"one"]


def test_no_acknowledgement_waits_for_the_data_disk():
    with new_broker() as broker, Client(broker.port) as client:
        client.create_topic("t")
        for offset in range(10):
            if offset == 5:  # only a segment that is on the disk could take placed batches
                wait_written(broker, "t")
                broker.fault("STALL")
            assert client.produce("t", 0, batch([b"x"], tail=LARGE)) == (NONE, offset)
        assert client.list_offset("t", 0)[2] == 10
        broker.kill9()
        broker.heal()
        broker.start()
        assert len(values(broker)) == 10


def test_a_failed_journal_device_takes_the_directory_offline_until_it_is_back():
    broker = new_broker({"ottla.log.dir.io.timeout.ms": 2000})
    broker.preload(broker.trigger, broker.root)
    with broker:
        create(broker)
        produce(broker, b"one")
        broker.fault("EIO")
        with Client(broker.port) as client:
            assert client.produce("t", 0, batch([b"no"]))[0] == STORAGE_ERROR
        broker.heal()
        until("the restart", lambda: broker.log().count("Starting Ottla") == 2)
        broker.wait_ready()
        assert values(broker) == [b"one"]
        broker.fault("STALL")
        with Client(broker.port) as client:
            assert client.produce("t", 0, batch([b"no"]))[0] != NONE
        wait_log(broker, f"The journal directory {broker.root}")
        broker.kill9()


def test_a_device_that_is_too_small_is_rejected_and_one_that_fills_goes_on():
    with mounts.Mounted("tmpfs", 40) as device, new_broker() as broker:
        create(broker)
        produce(broker, b"one")
        broker.stop()
        broker.overrides |= {DIRS: device.path, "journal.size.bytes": 64 << 20}
        assert "bytes free, but journal.size.bytes" in rejection(broker)
        broker.overrides |= SMALL
        broker.start()
        device.take_the_rest()
        with Client(broker.port) as client:
            for _ in range(100):  # more than the ring holds
                assert client.produce("t", 0, batch([b"x"], tail=LARGE))[0] == NONE
        broker.kill9()
        broker.start()
        with Client(broker.port) as client:
            assert client.list_offset("t", 0)[2] == 101
        assert "journal" not in doctor(broker)


def doctor(broker):
    return run_ottla("doctor", "--bootstrap-server", broker.bootstrap, status=None).stdout


def test_doctor_and_the_metrics_know_the_journal():
    with new_broker() as broker:
        assert f"is on the file system of {broker.data_dir}" in " ".join(doctor(broker).split())
        assert metrics.Scrape(broker).total("ottla_journal_limit_bytes") == 32 << 20


def test_an_undo_of_a_takeover_removes_the_journal():
    broker = new_broker()
    kafka_files.write(broker.data_dir, {"t": [[b"old"]]})
    before = kafka_files.contents(broker.data_dir)
    with broker:
        produce(broker, b"discarded")
        broker.stop()
        run_ottla("takeover", "--undo", *broker.command()[2:])
        assert kafka_files.contents(broker.data_dir) == before and not os.listdir(broker.root)
        broker.start()
        assert values(broker) == [b"old"] and rings(broker) == ["fast"]


def test_an_export_has_the_records_of_the_journal():
    with new_broker() as broker:
        create(broker)
        broker.fault("STALL")
        produce(broker, b"only in the journal")
        broker.kill9()
        os.rename(broker.root, broker.root + ".away")
        assert "is missing" in exporting.export_node(broker, status=1)
        os.rename(broker.root + ".away", broker.root)
        exporting.export_node(broker)
        segments = exporting.targets(broker)[0].glob("t-0/*.log")
        assert b"only in the journal" in b"".join(map(Path.read_bytes, segments))


@contextlib.contextmanager
def new_cluster(settings=None, make=Cluster):
    cluster = make(3, SMALL | (settings or {}), kind=Faulty)
    for node in cluster:
        use(cluster[node], "fast")
        cluster[node].spawn()
    try:
        for node in cluster:  # a new node learns the level, and restarts itself
            wait_log(cluster[node], "Moving the journal")
            cluster[node].wait_ready()
        cluster.wait_brokers(3)
        cluster.create_on("t", [1, 2, 3])
        yield cluster
    except BaseException:
        cluster.close(failed=True)
        raise
    cluster.close()


def test_in_a_cluster_a_node_without_its_journal_recovers_from_the_others():
    with new_cluster() as cluster:
        cluster.produce("t", 0, batch([b"one"]))
        cluster.kill(3)
        cluster.produce("t", 0, batch([b"two"]))
        cluster.kill(1)
        cluster.kill(2)
        shutil.rmtree(cluster[2].root)
        assert declare_lost(cluster[2]) == 1
        for node in (2, 3):
            cluster.start(node)
        wait_log(cluster[2], "does not vote")
        cluster.kill(2)  # it stays a recovering replica across a crash
        assert os.path.exists(cluster[2].data_dir + "/.incomplete")
        cluster.start(2)
        cluster.start(1)
        cluster.produce("t", 0, batch([b"three"]))
        until("the recovery", lambda: not os.path.exists(cluster[2].data_dir + "/.incomplete"))
        cluster.give_lead("t", 0, 2)
        assert list(dict.fromkeys(values(cluster[2]))) == [b"one", b"two", b"three"]
        for node in cluster:
            cluster.kill(node)
        words = ["recover", "--cluster-id", cluster.cluster_id]
        assert "The metadata log of node 1" in rejection(cluster[1], *words)
        os.rename(cluster[1].root, cluster[1].root + ".away")
        assert "is missing" in rejection(cluster[1], *words, "--accept-loss")


def start_without_leading(broker):
    start = len(broker.log())
    broker.spawn()
    outcomes = "not registered yet|Registered as broker"
    found = until("the registration", lambda: re.search(outcomes, broker.log()[start:]))
    assert found[0] == "not registered yet", "it has elected itself"


def test_the_only_voter_of_a_cluster_waits_for_a_recovery_without_its_journal():
    with new_cluster(make=growing_cluster) as cluster:
        voter = cluster[1]
        cluster.create_on("later", [2, 3])
        cluster.produce("later", 0, batch([b"kept"]))
        cluster.kill(1)
        shutil.rmtree(voter.root)
        assert declare_lost(voter) == 1
        for _ in range(2):  # it also waits after a crash
            start_without_leading(voter)
            cluster.kill(1)
        assert "has lost its journal" in voter.log()
        for node in (2, 3):
            cluster.stop(node)
        for folder in (voter.data_dir, voter.root):
            shutil.rmtree(folder)
        del voter.overrides[LOST]
        words = ["--cluster-id", cluster.cluster_id, "--from", cluster[2].data_dir, "--accept-loss"]
        run_ottla("recover", *words, *voter.command()[2:])
        cluster.start_all()
        assert values(cluster[cluster.wait_leader("later")], "later") == [b"kept"]


def test_a_cluster_of_one_recovers_from_its_own_log_without_its_journal():
    cluster = growing_cluster(1, SMALL | {"checkpoint.interval.ms": 3600000}, kind=Faulty)
    node = cluster[1]
    use(node, "fast")
    with contextlib.closing(cluster):
        node.spawn()
        wait_log(node, "Moving the journal")
        node.wait_ready()
        write_to_the_logs(node)
        node.kill9()
        shutil.rmtree(node.root)
        assert declare_lost(node) == 1
        start_without_leading(node)
        node.kill9()
        words = ["--cluster-id", cluster.cluster_id, "--accept-loss"]
        run_ottla("recover", *words, *node.command()[2:])
        check_the_next_crash(node)


def test_the_first_voter_of_a_cluster_does_not_lead_alone_without_its_journal():
    with new_cluster(make=growing_cluster) as cluster:
        cluster.restart(1)  # its last checkpoint has one voter
        for node in (2, 3):
            assert add_voter(cluster, 1, node)["errorCode"] == NONE
        wait_members(cluster, [1, 2, 3], [])
        voters = Path(cluster[1].data_dir, "quorum.voters")
        until("the stored voters", lambda: voters.read_text().count("127.0.0.1") == 4)
        cluster.kill(1)
        cluster.create_on("later", [2, 3])
        for node in (2, 3):
            cluster.kill(node)
        shutil.rmtree(cluster[1].root)
        assert declare_lost(cluster[1]) == 1
        start_without_leading(cluster[1])
        for node in (2, 3):
            cluster[node].spawn()
        for node in cluster:
            cluster[node].wait_ready()
        until("the recovery", lambda: not os.path.exists(cluster[1].data_dir + "/.incomplete"))
        assert cluster.metadata(1, ["later"])["topics"][0]["errorCode"] == NONE


@cases.tag("slow")
def test_a_leader_whose_data_disk_stands_still_transfers_its_leadership():
    settings = {"ottla.fetch.tail.bytes": 1 << 20, "auto.leader.rebalance.enable": "false"}
    with new_cluster(settings) as cluster:
        cluster.give_lead("t", 0, 1)
        cluster[1].fault("STALL")
        for _ in range(20):
            cluster.produce("t", 0, batch([b"x"], tail=LARGE), timeout_s=60)
        wait_for("the transfer", lambda: cluster.leader("t") != 1)
        assert "makes no progress; transferring" in cluster[1].log()


if __name__ == "__main__":
    mounts.enter_namespace()
    cases.main("disk", globals())
