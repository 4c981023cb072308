#!/usr/bin/env python3
"""Layer `restarts`: stock clients run side by side while their cluster of three restarts.

usage: run.py [CLIENT..] [EVENT..]
       run.py --list
"""

import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "lib"), str(HERE.parent / "clients")]

import event_run
import nodes
from events import EVENTS
from steady_clients import CLIENTS

LAYER = event_run.Layer(
    name="restarts",
    clients=list(CLIENTS),
    events=EVENTS,
    partitions=6,
    new_cluster=nodes.new_cluster,
    create_topic=nodes.create_topic,
    wait_in_sync=nodes.wait_in_sync,
    elect_preferred_leaders=nodes.elect_preferred_leaders,
)

if __name__ == "__main__":
    sys.exit(event_run.main(LAYER, sys.argv[1:]))
