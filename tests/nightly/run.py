"""Layer `search`: the searches for rare faults, with new seeds, for a given time.

A quarter of the time goes to the chaos run with every feature, a quarter to the cluster simulator
and half to the fuzz targets. Each row names its seeds.

usage: run.py BUILD_DIR MINUTES everything|sim_cluster|fuzz
"""

import itertools
import json
import math
import random
import subprocess
import sys
import time
from pathlib import Path

TESTS = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(TESTS / "lib"))

import tiers
from jobs import Job, run_job, run_jobs

LAYER = "search"
CHAOS_CASES = (
    ("everything_slow", "all_features_with_a_late_node"),
    ("everything", "all_features_under_all_faults"),
    ("everything", "all_features_with_a_late_node"),
)
CHAOS_ROUND_S = 600
SLACK_S = 900  # for a program's start and its checks


def new_seed():
    return random.randrange(1 << 31)


def chaos(build, seconds):
    rounds = max(math.ceil(seconds / CHAOS_ROUND_S), len(CHAOS_CASES))
    env = {"OTTLA_BIN": f"{build}-sanitize/ottla"}
    for script, case in itertools.islice(itertools.cycle(CHAOS_CASES), rounds):
        words = [case, "--seed", str(new_seed()), "--seconds", str(seconds // rounds)]
        argv = [sys.executable, TESTS / "chaos" / f"test_{script}.py", *words]
        run_job(LAYER, Job(" ".join([script, *words]), argv, CHAOS_ROUND_S + SLACK_S, env))


def simulate(build, seconds):
    """Takes turns between the simulator's modes, each with a tenth of its full-tier seeds."""
    listed = json.loads(subprocess.check_output(["meson", "introspect", "--tests", build]))
    commands = [test["cmd"] for test in listed if test["name"].startswith("sim_cluster")]
    end = time.monotonic() + seconds
    for turn, (program, *mode, _, count) in enumerate(itertools.cycle(commands)):
        if turn >= len(commands) and time.monotonic() >= end:
            return
        words = [*mode, str(new_seed()), str(max(1, int(count) // 10))]
        run_job(LAYER, Job(" ".join(["sim_cluster", *words]), [program, *words], SLACK_S))


def fuzz(build, seconds):
    names = sorted(path.stem.removeprefix("fuzz_") for path in TESTS.glob("fuzz/fuzz_*.c"))
    script = [TESTS / "fuzz" / "run.sh", f"{build}-fuzz"]
    each_s = max(seconds // math.ceil(len(names) / tiers.cores()), 1)
    jobs = [Job(f"fuzz {name}", [*script, str(each_s), name], each_s + SLACK_S) for name in names]
    run_jobs(LAYER, jobs, tiers.cores())


def main(build, minutes, name):
    searches = {"everything": (chaos, 4), "sim_cluster": (simulate, 4), "fuzz": (fuzz, 2)}
    search, divisor = searches[name]
    random.seed(tiers.seed())
    search(build, int(minutes) * 60 // divisor)


if __name__ == "__main__":
    main(*sys.argv[1:])
