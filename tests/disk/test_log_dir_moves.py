#!/usr/bin/env python3
"""AlterReplicaLogDirs on a single broker, where the moved replica is the only one."""

import concurrent.futures
import contextlib
import glob
import itertools
import json
import os
import pathlib
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from account import Account, log_says
from client import LOST, NONE, Client, batch, wait_for
from commands import run_ottla
from faulty import Faulty
from log_dirs import RATE, alter, configure, move, places, spread, wait_no_copy, wait_places
from ottla import Broker

UNKNOWN_PARTITION, NOT_LEADER, INVALID_REPLICA_ASSIGNMENT, LOG_DIR_NOT_FOUND = 3, 6, 39, 57


def filled(broker, path, count=10):
    account = Account(broker.port, partitions=1)
    move(broker, "kept", {0: path})
    account.check()
    account.put_many(count, 200000)
    return account


def test_moves_under_load_neither_lose_nor_repeat_records():
    broker = Broker({"log.segment.bytes": 1 << 20})
    paths = spread(broker)
    with broker, Client(broker.port) as client, concurrent.futures.ThreadPoolExecutor() as pool:
        account = filled(broker, paths[0], 30)
        once = batch([b"once"], client.init_producer_id()[1:], 0)
        assert client.produce("kept", 0, once) == (NONE, 30)
        moves = pool.submit(lambda: [move(broker, "kept", {0: paths[i % 2]}) for i in range(1, 4)])
        while not moves.done():
            assert account.put(client, 100 if account.number % 50 else 200000) in (NONE, NOT_LEADER)
        moves.result()
        account.check()
        assert client.produce("kept", 0, once) == (NONE, 30)
        assert client.list_offset("kept", 0)[2] == len(account.kept) + 1
        wait_no_copy(paths[0], "kept-0")
        broker.kill9()
        broker.start()
        account.check()


def start_slow_move(broker, target):
    configure(broker, RATE, "1")
    assert alter(broker, "kept", {0: target}) == [NONE]
    assert places(broker, "kept", future=True) == {0: target}
    wait_for("a copy", lambda: glob.glob(f"{target}/moving/*/kept-0/*.log"))


def test_a_throttled_move_is_cancelled_resumed_and_deleted():
    broker = Broker({"log.segment.bytes": 1 << 20})
    first, second = spread(broker)
    with broker:
        account = filled(broker, first)
        start_slow_move(broker, second)
        broker.kill9()
        broker.start()
        assert places(broker, "kept", future=True) == {0: second}
        wait_for("a copy", lambda: glob.glob(f"{second}/moving/*/kept-0/*.log"))
        account.put_many(3)
        move(broker, "kept", {0: first})
        assert places(broker, "kept", future=True) == {}
        wait_no_copy(second, "kept-0")
        broker.restart()
        start_slow_move(broker, second)
        with Client(broker.port) as client:
            assert client.delete_records("kept", 0, 11) == (11, NONE)
            configure(broker, RATE, None)
            wait_places(broker, "kept", {0: second})
            client.wait_leader("kept", 0)
            assert client.list_offset("kept", 0, -2)[2] == 11
            assert account.kept[0, 11] in client.fetch("kept", 0, 11).records
            assert not os.path.exists(f"{second}/kept-0/{0:020}.log")
        broker.restart()
        start_slow_move(broker, first)
        with Client(broker.port) as client:
            assert client.delete_topics(["kept"]) == {"kept": NONE}
        wait_no_copy(first, "kept-0")


def test_a_failing_target_leaves_the_replica_in_place():
    broker = Faulty()
    first, second = spread(broker)
    broker.preload(broker.trigger, second + "/moving")
    with broker:
        account = filled(broker, first)
        broker.fault("EIO sync /checkpoint")  # copied only while the replica is paused
        assert alter(broker, "kept", {0: second}) == [NONE]
        log_says(broker, "Cannot move", "It stays in " + first)
        wait_no_copy(second, "kept-0")
        assert places(broker, "kept", future=True) == {}
        account.check()
        account.put_many(3)


def test_the_tools_move_a_partition_group_as_a_whole():
    broker = Broker({"ottla.topic.partition.groups": 1})
    first, second = spread(broker)

    def tool(name, *words):
        return run_ottla(name, "--bootstrap-server", broker.bootstrap, *words).stdout

    with broker:
        account = Account(broker.port, partitions=2)
        account.put_many(10)
        assert alter(broker, "kept", {0: first, 1: second}) == [INVALID_REPLICA_ASSIGNMENT] * 2
        assert alter(broker, "kept", {0: "/no", 2: first}) == [LOG_DIR_NOT_FOUND, UNKNOWN_PARTITION]
        target = second if places(broker, "kept")[0] == first else first
        entry = {"topic": "kept", "partition": 0, "replicas": [1], "log_dirs": [target]}
        plan = pathlib.Path(broker.own_dir, "plan.json")
        plan.write_text(json.dumps({"version": 1, "partitions": [entry]}))
        words = ["kafka-reassign-partitions", "--reassignment-json-file", str(plan)]
        tool(*words, "--execute", "--replica-alter-log-dirs-throttle", "1000000")
        wait_for("the move", lambda: "kept-0-1 completed successfully" in tool(*words, "--verify"))
        dirs = json.loads(tool("kafka-log-dirs", "--describe").splitlines()[-1])["brokers"][0]
        counts = {one["logDir"]: len(one["partitions"]) for one in dirs["logDirs"]}
        assert counts == {first: 0, second: 0} | {target: 2}
        account.check()


def is_killed_in_move(broker, source, target):
    def has_ended():
        return not broker.alive() or not os.path.exists(source + "/kept-0")

    with contextlib.suppress(*LOST):
        assert alter(broker, "kept", {0: target}) == [NONE]
    wait_for("the move or the kill", has_ended)
    broker.process.kill()
    assert broker.process.wait() == -signal.SIGKILL
    broker.process = None
    return os.path.exists(source + "/kept-0")


def kill_at_syncs(stride):
    broker = Faulty()
    source, target = spread(broker)
    broker.preload(broker.trigger, broker.own_dir + "/d")
    with broker:
        account = filled(broker, source, 2)
        for sync in itertools.count(1, stride):
            account.put_many(2)
            broker.fault(f"KILL {sync}")
            was_interrupted = is_killed_in_move(broker, source, target)
            broker.heal()
            broker.start()
            move(broker, "kept", {0: target})
            account.check()
            wait_no_copy(source, "kept-0")
            source, target = target, source
            if not was_interrupted:
                break
        assert sync > 20, sync
        assert " ERROR " not in broker.log_tail(100000)


def test_a_move_survives_kills_at_some_syncs():
    kill_at_syncs(7)


@cases.tag("slow")
def test_a_move_survives_a_kill_at_every_sync():
    kill_at_syncs(1)


if __name__ == "__main__":
    cases.main("disk", globals())
