#!/usr/bin/env python3
"""Three nodes stop, are killed, pause, start and load, while raw clients poll the common APIs.

Each error must be in transitions/codes.txt, and the leaders and epochs must follow the rules of
transitions/history.py. The same run on Apache Kafka checks the table and the rules themselves.
"""

import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), HERE]

import cases  # noqa: E402
from transitions.events import EVENTS, play  # noqa: E402


def test_each_event_ten_times():
    return play(EVENTS * 10)


@cases.tag("jvm")
def test_kafka_follows_the_same_rules():
    return play(EVENTS, is_kafka=True)


if __name__ == "__main__":
    cases.main("oracle", globals())
