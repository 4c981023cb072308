#!/usr/bin/env python3
"""Flink's exactly-once sink, which commits from a producer id and epoch in its checkpoint."""

import re

import harness  # isort: skip
import cases
from harness import Application, read
from ottla import new_broker

TAGS = {"*": "slow"}

RECORDS = 20000


def run(broker, main_class, *arguments, result, java=harness.java_command):
    """The groups of the pattern `result` in the program's output."""
    command = java("flink", main_class, broker.bootstrap, *arguments)
    with Application("flink-" + main_class, command) as application:
        return re.search(f"^{result}$", application.finish(), re.M).groups()


def test_commit_from_a_saved_producer_id_and_epoch():
    def write(*values):
        return run(broker, "SavedTransaction", "write", *values, result=r"saved (\d+) (\d+)")

    def commit(saved):
        return run(broker, "SavedTransaction", "commit", *saved, result=r"outcome (\w+)")[0]

    with new_broker() as broker:
        harness.create_topics(broker, "output")
        saved = write("a", "b", "c")
        harness.crash(broker)
        assert sorted(read(broker.bootstrap, "output", "read_uncommitted")) == ["a", "b", "c"]
        assert read(broker.bootstrap, "output") == []
        assert commit(saved) == "committed"
        assert commit(saved) == "committed", "a second recovery repeats the commit"
        assert sorted(read(broker.bootstrap, "output")) == ["a", "b", "c"]

        fenced, saved = write("x", "y", "z"), write("d", "e", "f")
        assert commit(fenced) == "ProducerFencedException"
        assert commit(saved) == "committed"
        assert commit(fenced) == "ProducerFencedException"
        assert sorted(read(broker.bootstrap, "output")) == list("abcdef")


def test_job_recovers_from_checkpoints():
    with new_broker() as broker:
        harness.create_topics(broker, "output")
        assert run(broker, "SinkJob", RECORDS, 1, result=r"failures (\d+)") == ("2",)
        committed = sorted(map(int, read(broker.bootstrap, "output")))
        assert committed == list(range(RECORDS)), f"{len(committed)} records are committed"
        aborted = len(read(broker.bootstrap, "output", "read_uncommitted")) - RECORDS
        assert aborted > 0, "the failures aborted no record"
        return f"{aborted} records aborted"


def test_flink_1_14_keeps_its_sequences_under_new_transactional_ids():
    with new_broker() as broker:
        harness.create_topics(broker, "output")
        old = {"result": r"failures (\d+)", "java": harness.old_java_command}
        assert run(broker, "SinkJob", RECORDS, 4, **old) == ("2",)
        assert sorted(map(int, read(broker.bootstrap, "output"))) == list(range(RECORDS))


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
