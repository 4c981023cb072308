#!/usr/bin/env python3
"""Today's build reads a release's data of format level 10, after a clean stop and after kill -9."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import level10
import releases
from test_level6 import scenarios

TAGS = {"*_stopped_*": "slow", "three_nodes_*": "slow", "mixed_*": "slow", "rolling_*": "slow"}

if __name__ == "__main__":
    cases.main("upgrade", releases.for_levels(10, **scenarios(level10)))
