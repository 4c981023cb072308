#!/usr/bin/env python3
"""A broker keeps its volume while its controllers lose theirs (docs/reference/image.md, Data)."""

import os
import random
import shutil
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from image_nodes import WAIT_S, Stack, has_record, isolated_roles, keep_record


def topics(node):
    return node.output("kafka-topics", "--bootstrap-server", f"127.0.0.1:{node.port}", "--list")


def up(controllers, broker):
    for node in (*controllers, broker):
        node.start()
    return broker


def down(controllers, broker):
    """The controllers' directories are kept as /old."""
    broker.stop()
    for node in controllers:
        node.stop(kill=True)
        shutil.rmtree(node.root + "/old", ignore_errors=True)
        os.rename(node.root + "/data", node.root + "/old")


def bring_back(node, directory):
    node.stop(kill=True)
    os.rename(directory, node.root + "/back")
    shutil.rmtree(node.root + "/data")
    os.rename(node.root + "/back", node.root + "/data")


def second_up(count):
    with Stack() as stack:
        controllers, broker = isolated_roles(stack, count)
        keep_record(up(controllers, broker).ready(), 1)
        down(controllers, broker)
        assert "kept" not in topics(up(controllers, broker).ready())
        (previous,) = Path(broker.root, "data/previous").iterdir()
        assert f"stays in {previous}" in broker.log() and "ERROR" not in broker.log()
        bring_back(broker, previous)
        for node in controllers:
            bring_back(node, node.root + "/old")
        assert has_record(up(controllers, broker).ready())


def test_one_new_controller():
    second_up(1)


def test_three_new_controllers():
    second_up(3)


def test_a_named_directory_stops_the_broker():
    with Stack() as stack:
        controllers, broker = isolated_roles(stack, 3)
        broker.env["KAFKA_LOG_DIRS"] = broker.root + "/data"
        keep_record(up(controllers, broker).ready(), 1)
        down(controllers, broker)
        assert up(controllers, broker).process.wait(WAIT_S) == 1
        assert "has another history" in broker.log() and Path(broker.root, "data/kept-0").exists()


def test_one_empty_controller_of_three_moves_nothing():
    with Stack() as stack:
        controllers, broker = isolated_roles(stack, 3)
        keep_record(up(controllers, broker).ready(), 1)
        for node in controllers:
            node.ready()
        down(controllers[:1], broker)
        assert has_record(up(controllers[:1], broker).ready())


def test_an_interrupted_move_is_finished():
    """The states that a crash leaves: partitions move first, and the identity last."""
    chance = random.Random(1)
    with Stack() as stack:
        controllers, broker = isolated_roles(stack, 1)
        data = Path(broker.root, "data")
        up(controllers, broker).ready()
        for left in (0, 1, chance.randrange(2, 6)):
            keep_record(broker, 1)
            down(controllers, broker)
            shutil.rmtree(data / "previous", ignore_errors=True)
            names = [name for name in os.listdir(data) if name[0] != "."]
            names.sort(key=lambda name: ("-" not in name, name == "meta.properties", name))
            for folder in (data / "previous", data / "previous/moving"):
                folder.mkdir()
                os.chown(folder, data.stat().st_uid, -1)
            for name in names[: len(names) - left]:
                (data / name).rename(data / "previous/moving" / name)
            assert "kept" not in topics(up(controllers, broker).ready())
            (previous,) = (data / "previous").iterdir()
            assert previous.name.isdigit() and sorted(os.listdir(previous)) == sorted(names)


if __name__ == "__main__":
    cases.main("cluster", globals())
