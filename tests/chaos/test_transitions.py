#!/usr/bin/env python3
"""The short form of tests/oracle/test_transitions.py, which needs no Kafka."""

import os
import sys

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..")
sys.path[:0] = [os.path.join(TESTS, "lib"), os.path.join(TESTS, "oracle")]

import cases  # noqa: E402
from transitions.events import EVENTS, play  # noqa: E402


@cases.tag("ci")
def test_each_event_once():
    return play(EVENTS)


if __name__ == "__main__":
    cases.main("chaos", globals())
