#!/usr/bin/env python3
"""Several data directories on one broker: placement, startup, and directories that fail or fill."""

import collections
import os
import pathlib
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import full_disk
import metrics
from account import Account, log_says
from client import NONE, STORAGE_ERROR, Client, batch, wait_for
from commands import run_ottla
from faulty import Faulty
from log_dirs import SMALL, alter, configure, describe, move, places, spread, use
from mounts import Mounted, enter_namespace
from ottla import Broker
from test_directory import broker_with, put_file, refused

INVALID_REPLICA_ASSIGNMENT = 39


def create(broker, topic, partitions=4):
    """Returns how many partitions each directory got."""
    with Client(broker.port) as client:
        client.create_topic(topic, partitions)
    return collections.Counter(places(broker, topic).values())


def filled(broker, paths):
    """Partition 0 is in the first directory, and 1 in the second."""
    account = Account(broker.port, partitions=2)
    move(broker, "kept", dict(enumerate(paths)))
    account.check()
    account.put_many(20)
    return account


def check_second_is_offline(broker):
    with Client(broker.port) as client:
        assert client.produce("kept", 1, batch([b"rejected"]))[0] == STORAGE_ERROR
        assert client.fetch("kept", 1, 0).error == STORAGE_ERROR
        assert client.produce("kept", 0, batch([b"taken"]))[0] == NONE
    assert metrics.Scrape(broker).total("kafka_log_logmanager_offlinelogdirectorycount") == 1
    assert metrics.get(broker, "/health/ready")[0] == 200


def test_directories_are_added_reordered_renamed_and_removed():
    with Broker(SMALL | {"ottla.shards": 1}) as broker:
        old = Account(broker.port, "old")
        old.put_many(9)
        assert not os.path.exists(broker.data_dir + "/replica.dirs")
        broker.kill9()
        first, second, third = spread(broker, 3)
        broker.start()
        assert set(places(broker, "old").values()) == {first}
        new = Account(broker.port, "new", 6)
        new.put_many(12)
        assert collections.Counter(places(broker, "new").values()) == {second: 3, third: 3}
        broker.kill9()
        os.rename(third, third + "b")
        use(broker, third + "b", second, first, second)
        broker.start()
        log_says(broker, "WARN", "more than once")
        old.check()
        new.check()
        move(broker, "new", dict.fromkeys(range(6), first))
        use(broker, first)
        broker.restart()
        new.check()
        assert " ERROR " not in broker.log_tail(1000)


def test_a_sole_replica_stays_offline_without_its_directory():
    broker = Broker(metrics.listener() | {"cluster.id": "one"})
    first, second = paths = spread(broker)
    with broker:
        account = filled(broker, paths)
        broker.kill9()
        os.rename(second, second + ".away")
        broker.start()
        check_second_is_offline(broker)
        assert describe(broker)[second]["errorCode"] == STORAGE_ERROR
        assert create(broker, "meanwhile") == {first: 4}
        os.mkdir(second)
        broker.restart()
        check_second_is_offline(broker)
        assert os.listdir(second) == []
        broker.stop()
        words = ["format", "-g", "-t", "one", "--override", f"log.dirs={first},{second}"]
        run_ottla(*words)
        broker.start()
        check_second_is_offline(broker)
        assert describe(broker)[second]["errorCode"] == NONE
        use(broker, first)
        broker.restart()
        check_second_is_offline(broker)
        use(broker, first, second + ".away")
        broker.restart()
        account.check()
        broker.stop()
        shutil.rmtree(second + ".away/replica-journal")
        broker.start()
        check_second_is_offline(broker)
        with Client(broker.port) as client:
            assert client.delete_topics(["kept"]) == {"kept": NONE}
        assert create(broker, "kept") == {first: 4}


def test_wrong_directories_are_rejected_and_lose_nothing():
    broker = Broker()
    first, second = paths = spread(broker)
    with broker:
        account = filled(broker, paths)
        broker.stop()
        other = broker.own_dir + "/other"
        for listed in ([second], [other, second]):
            refused(broker_with(SMALL, listed), second, "belongs with the metadata directory")
        os.symlink(second, other)
        refused(broker_with(SMALL, [first, second, other]), other, "same directory.id")
        refused(broker_with(SMALL, [f"{other}{i}" for i in range(65)]), "the max is 64")
        table = pathlib.Path(first, "replica.dirs")
        text = table.read_text()
        for wrong in (text.replace(" 1 -1 0", " 0 -1 1"), text[: text.rindex("end")], ""):
            table.write_text(wrong)
            refused(broker_with(SMALL, paths), "Cannot read", str(table))
        table.unlink()
        refused(broker_with(SMALL, paths), second, "has lost its file replica.dirs")
        table.write_text(text)
        kafka = broker.own_dir + "/kafka"
        put_file(kafka, "orders-0", "0" * 20 + ".log")
        use(broker, kafka, first, second)
        broker.start()
        assert describe(broker)[kafka]["errorCode"] == STORAGE_ERROR
        assert os.listdir(kafka) == ["orders-0"]
        account.check()


def test_a_cordoned_directory_gets_no_replicas():
    broker = Broker()
    first, second = spread(broker)
    broker.overrides["cordoned.log.dirs"] = first
    with broker:
        assert create(broker, "a") == {second: 4}
        assert alter(broker, "a", {0: first}) == [INVALID_REPLICA_ASSIGNMENT]
        configure(broker, "cordoned.log.dirs", second)
        assert [one["isCordoned"] for one in describe(broker).values()] == [False, True]
        assert create(broker, "b", 12) == {first: 12}


def test_a_failed_directory_takes_only_its_replicas_offline():
    broker = Faulty(metrics.listener())
    first, second = paths = spread(broker)
    broker.preload(broker.trigger, second)
    with broker:
        account = filled(broker, paths)
        broker.fault("EIO")
        assert account.put_until_error() == STORAGE_ERROR
        log_says(broker, second, "is offline")
        check_second_is_offline(broker)
        assert metrics.Scrape(broker).values("ottla_log_dir_offline", path=second) == [1]
        assert alter(broker, "kept", {0: second, 1: first}) == [STORAGE_ERROR] * 2
        assert create(broker, "meanwhile") == {first: 4}
        broker.heal()
        wait_for("the restart", lambda: broker.log_tail(1000).count("ready after") == 2)
        account.put_many(4)
        account.check()


def test_a_full_directory_rejects_only_its_producers_until_a_move():
    with Mounted("tmpfs", 80) as disk:
        broker = Broker(SMALL | metrics.listener())
        use(broker, broker.data_dir, disk.data)
        with broker, Client(broker.port) as client:
            full_disk.create_topics(client)
            assert places(broker, "junk") == places(broker, "keep") == {0: broker.data_dir}
            move(broker, "junk", {0: disk.data})
            client.wait_leader("junk", 0)
            assert full_disk.fill(client, full_disk.LARGE) == STORAGE_ERROR
            disk.take_the_rest()
            assert client.produce("keep", 0, batch([b"taken"]))[0] == NONE
            end = client.list_offset("junk", 0)[2]
            move(broker, "junk", {0: broker.data_dir})
            client.wait_leader("junk", 0)
            assert client.produce("junk", 0, batch([b"taken"])) == (NONE, end)


if __name__ == "__main__":
    enter_namespace()
    cases.main("disk", globals())
