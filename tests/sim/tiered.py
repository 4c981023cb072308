"""Wrapper for `meson test`: runs a simulator with the seeds of the test tier (tests/tiers.txt).

usage: tiered.py SIMULATOR [--MODE] FIRST_SEED COUNT      the seeds of the full tier
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import tiers

if __name__ == "__main__":
    program, *seeds = sys.argv[1:]
    mode = seeds[0].replace("--", "_") if seeds and seeds[0].startswith("--") else ""
    name = os.path.basename(program) + mode
    os.execv(program, [program, *(tiers.arguments("sim", name) or seeds)])
