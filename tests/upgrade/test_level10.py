#!/usr/bin/env python3
"""Today's build opens the archives with data of format level 10."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import level10
from level_scenario import LevelScenario

TAGS = {"*_stopped_*": "slow", "*_a_year_later": "slow", "*_three_nodes_*": "slow"}


class Level10OneNode(LevelScenario):
    KINDS, LEVEL, NODES = level10, 10, 1


class Level10ThreeNodes(Level10OneNode):
    NODES = 3


SCENARIOS = [Level10OneNode, Level10ThreeNodes]

if __name__ == "__main__":
    cases.main("upgrade", archives.cases_for(SCENARIOS))
