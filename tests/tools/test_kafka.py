#!/usr/bin/env python3
"""The comparisons of the tools again, with Apache Kafka as the broker."""

import os
import subprocess
import sys

from harness import HERE, main

TAGS = {"*": "slow"}


def against_kafka(script):
    env = {key: value for key, value in os.environ.items() if key != "OTTLA_RESULTS_TSV"}
    command = [sys.executable, os.path.join(HERE, f"test_{script}.py")]
    subprocess.run(command, env={**env, "OTTLA_TEST_REFERENCE": "kafka"}, check=True)


def test_admin_tools():
    for script in ("topics", "configs", "groups", "records", "cluster", "security"):
        against_kafka(script)


def test_record_tools():
    for script in ("share", "group_types", "replay"):
        against_kafka(script)
    against_kafka("console")
    against_kafka("transactions")


if __name__ == "__main__":
    main(globals())
