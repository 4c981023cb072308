#!/usr/bin/env python3
"""The core is a Kafka broker without any feature: it serves kcat, and its data opens in Ottla."""

import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from ottla import BUILD, Broker


def kcat(broker, *words, text=""):
    command = ["kcat", "-b", broker.bootstrap, *words]
    done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done
    return done.stdout


def test_the_core_alone_serves_a_producer_and_a_group():
    read = ("-G", "readers", "-X", "auto.offset.reset=earliest", "-e", "-q", "orders")
    broker = Broker({"group.initial.rebalance.delay.ms": 0})
    broker.binary = str(Path(BUILD, "tests/unit/server/core_alone"))
    with broker:
        kcat(broker, "-P", "-t", "orders", text="a\nb\n")
        assert kcat(broker, *read) == "a\nb\n"
        broker.stop()
        broker.binary = None
        broker.start()
        kcat(broker, "-P", "-t", "orders", text="c\n")
        assert kcat(broker, *read) == "c\n"


if __name__ == "__main__":
    cases.main("cluster", globals())
