#!/usr/bin/env python3
"""Strimzi's relative paths, and values that a compose file has quoted."""

import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from image_nodes import BINARY, Stack


def test_a_relative_file_is_also_sought_in_opt_kafka():
    with Stack() as stack:
        node = stack.add()
        node.write("/config/server.properties", "# no settings\n")
        node.write("/own.properties", "num.partitions=5\n")
        for name, count in (
            ("./custom/a.properties", 7),
            ("config/server.properties", 7),
            ("own.properties", 5),
        ):
            node.write("/opt/kafka/" + name, "num.partitions=7\n")
            out = subprocess.check_output(
                [BINARY, "server", name, "--print-settings"], cwd=node.root, env=node.env, text=True
            )
            assert f"num.partitions={count}\n" in out


def test_the_error_for_a_quoted_value_names_the_quotes():
    with Stack() as stack:
        for value in ('"3"', "'3'", "x"):
            code, _, log = stack.add().run("server", "--print-settings", KAFKA_NUM_PARTITIONS=value)
            assert code == 1 and ("quotes are part of the value" in log) == (value != "x"), log


if __name__ == "__main__":
    cases.main("smoke", globals())
