#!/usr/bin/env python3
"""No source has the expression that the release's GCC miscompiles.

With a bool `b`, it turns `k + (b ? x : 0)` and `b ? k + x : k` into `b * x + k`, and so evaluates
an `x` such as `strlen(p)` or `p->size` that `b` guards. GCC 16.2 still does this with calls. No
flag prevents it; an `if` statement does.
"""

import contextlib
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import dist  # puts the modules below on the path

import cases
from cross_toolchain import compiler

sys.path.append(f"{dist.TOP}/tests/systems")
import syntax

# GCC has a folding rule for each order of the operands.
SAMPLES = ("(b & 1) != 0 ? k + *p : k", "(b & 1) == 0 ? k : k + *p")
HEADERS_OF_THIS_SYSTEM = ("--sysroot=/", "-idirafter", "/usr/include/x86_64-linux-gnu")


def folded(gcc, *words, source=None):
    """[(function, the rules that GCC's front end has applied to it)]"""
    command = [gcc, *words, "-w", "-fsyntax-only", "-fdump-tree-original-folding=stdout"]
    dump = subprocess.check_output(command, input=source, text=True, errors="replace")
    parts = re.split(r"\n;; Function (\w+)", dump)
    rules = [re.findall(r"Applying pattern match\.pd:(\d+)", part) for part in parts[::2]]
    return list(zip(parts[1::2], rules, strict=False))


def faulty_rules(gcc):
    found = set()
    for sample in SAMPLES:
        source = f"long f(int b, long k, long *p) {{ return {sample}; }}"
        ((_, rules),) = folded(gcc, "-xc", "-", source=source)
        assert rules, f"this GCC does not fold {sample}: pin 15.2 for this test"
        found.add(rules[-1])
    assert len(found) == len(SAMPLES), found
    return found


def test_no_guarded_operand_is_evaluated_without_its_guard():
    gcc = compiler("amd64") / "x86_64-conda-linux-gnu-gcc"
    faulty = faulty_rules(gcc)

    def affected(command):
        functions = folded(gcc, *command[1:], *HEADERS_OF_THIS_SYSTEM)
        return [f"{command[-1]}: {name}" for name, rules in functions if faulty & set(rules)]

    with contextlib.chdir(dist.BUILD), ThreadPoolExecutor(os.cpu_count()) as pool:
        syntax.generate_sources()
        commands = [one for one in syntax.commands() if not re.search(r"\btests/", one[-1])]
        found = [place for places in pool.map(affected, commands) for place in places]
    assert commands and not found, f"use an if statement in place of ?: in {found}"
    return f"{len(commands)} sources"


if __name__ == "__main__":
    cases.main("release", globals())
