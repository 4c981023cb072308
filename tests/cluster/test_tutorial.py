#!/usr/bin/env python3
"""The tutorial, with the program under test. The layer `release` follows it with the archive."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import tutorial
from terminal import Terminal


def test_each_command_prints_what_the_page_shows():
    with Terminal() as terminal:
        tutorial.follow(terminal)


if __name__ == "__main__":
    cases.main("cluster", globals())
