#!/usr/bin/env python3
"""The release's GCC lacks a wrong-code bug of GCC 15.2, and no source meets it there.

With a bool `b`, 15.2 turns `k + (b ? x : 0)` and `b ? k + x : k` into `b * x + k`, and so evaluates
an `x` such as `strlen(p)` or `p->size` that `b` guards. GCC 16.2 still does this with calls. No
flag prevents it; an `if` statement does.
"""

import contextlib
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

import dist  # puts the modules below on the path

import cases
import conda
from cross_toolchain import GCC

sys.path.append(f"{dist.TOP}/tests/systems")
import syntax

GUARDED = """#include <string.h>
__attribute__((noipa)) size_t sum(_Bool b, size_t k, const char *p) { return %s; }
int main(void) { return sum(0, 7, 0) != 7; }
"""
# GCC has a folding rule for each order of the operands.
SAMPLES = ("(b & 1) != 0 ? k + *p : k", "(b & 1) == 0 ? k : k + *p")
HEADERS_OF_THIS_SYSTEM = ("--sysroot=/", "-idirafter", "/usr/include/x86_64-linux-gnu")


def faulty_compiler():
    programs = conda.programs("gcc_impl_linux-64==15.2.0", "sysroot_linux-64==2.34")
    return programs + "/x86_64-conda-linux-gnu-gcc"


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


def keeps_guards(gcc):
    statuses = []
    with tempfile.TemporaryDirectory() as folder:
        for form in ("k + (b ? strlen(p) : 0)", "b ? k + strlen(p) : k", "b ? k + *(long *)p : k"):
            for level in ("-Og", "-O3"):
                words = [gcc, level, "-xc", "-"]
                subprocess.run(words, input=GUARDED % form, text=True, cwd=folder, check=True)
                statuses.append(subprocess.call("./a.out", cwd=folder))
    return not any(statuses)


def test_the_releases_compiler_keeps_a_guard():
    assert keeps_guards(f"gcc-{GCC}") and not keeps_guards(faulty_compiler())


def test_no_guarded_operand_is_evaluated_without_its_guard():
    """For users who build with GCC 14 or later."""
    gcc = faulty_compiler()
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
