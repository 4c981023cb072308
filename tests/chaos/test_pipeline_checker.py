#!/usr/bin/env python3
"""The checker of the read-process-write loops passes a good history and finds each violation."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from pipeline_history import PipelineHistory, poison_update, state_update

INPUTS = 20  # key 0/0 ends with a tombstone, key 0/1 with the value 19


def good():
    """Transactions a and c have ten inputs each. b was aborted, and c's commit is not confirmed."""
    history = PipelineHistory([INPUTS])
    output = {(n % 2, n): f"{'a' if n < 10 else 'c'}/0/{n}" for n in range(INPUTS)}
    lines = ["committing a 10", "committed a", "aborted b", "committing c 10"]
    for line in lines + [f"read {p} {offset} {value}" for (p, offset), value in output.items()]:
        history.take_line(line)
    for node in (1, 2):
        history.outputs[node] = dict(output)
        history.ends[node, "output", 0] = (30, 30)
    history.states[1] = [state_update(0, offset) for offset in range(INPUTS)]
    history.states[2] = [("0/1", "19")]  # compacted
    return history


def finds(expected, change):
    history = good()
    change(history)
    violations = history.check()
    assert any(expected in line for line in violations), f"{expected!r} is not in {violations}"


def test_a_good_history_passes():
    assert good().check() == []


def test_a_duplicate():
    def change(history):
        history.take_line("committing d 1")
        history.outputs[2][0, 40] = "d/0/3"

    finds("node 2: input (0, 3) appears 2 times", change)


def test_a_lost_input():
    finds("input (0, 20) appears 0 times", lambda history: history.inputs.append((0, INPUTS)))


def test_a_lost_commit():
    def change(history):
        history.take_line("committing d 1")
        history.take_line("committed d")

    finds("committed transaction d is lost", change)


def test_an_aborted_record_in_a_replica():
    finds("aborted transaction b is visible", lambda h: h.outputs[2].update({(0, 40): "b/0/3"}))


def test_an_aborted_record_at_a_consumer():
    finds("read the uncommitted record b/0/3", lambda h: h.take_line("read 0 40 b/0/3"))


def test_a_skipped_record():
    finds("skipped the committed record c/0/19", lambda history: history.live_reads.pop())


def test_a_torn_transaction():
    finds("transaction c is torn: 9 of 10", lambda history: history.outputs[1].pop((1, 19)))


def test_a_hanging_transaction():
    finds("hangs in output-0 at 12", lambda h: h.ends.update({(2, "output", 0): (12, 30)}))


def test_a_lost_latest_value():
    finds("key 0/1 has 18, not its latest value 19", lambda history: history.states[1].pop())
    finds("key 0/1 has None", lambda history: history.states[2].append(poison_update(0, 20)))


def test_a_deleted_key_that_is_back():
    finds("deleted key 0/0 is back with 8", lambda h: h.states[1].remove(("0/0", None)))
    finds("deleted key 0/0 is back", lambda history: history.states[2].append(poison_update(0, 0)))


if __name__ == "__main__":
    cases.main("chaos", globals())
