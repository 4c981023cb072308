#!/usr/bin/env python3
"""Each linter accepts a correct file and reports a faulty one; the exemption list cannot grow."""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("lib", "tidy")]

import cases
import exemptions
import linters
import passed
from ottla import TOP

BUILD = os.path.abspath(os.environ.get("OTTLA_BUILD") or os.path.join(TOP, "build"))
FUNCTION = "int f(const int *p)\n{{\n    {}\n}}\n"


def report(linter, name, text):
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "go.mod").write_text("module sample\ngo 1.20\n")
        with open(os.path.join(folder, name), "w") as file:
            file.write(text)
        return linters.check(linter, file.name, BUILD, folder)


def expect(linter, name, correct, faulty):
    """faulty: {word in the report: text of the file}"""
    found = report(linter, name, correct)
    assert not found, found
    for word, text in faulty.items():
        found = report(linter, name, text)
        assert word in found, f"no {word} in: {found}"


def test_clang_format():
    expect(
        "clang-format",
        "a.c",
        FUNCTION.format("return *p;"),
        {"clang-format-violations": "int f(const int *p) {\n    return *p;\n}\n"},
    )


def test_clang_tidy():
    expect(
        "clang-tidy",
        "a.c",
        FUNCTION.format("return *p;"),
        {
            "clang-analyzer-core.NullDereference": FUNCTION.format("return p ? 0 : *p;"),
            "bugprone-sizeof-expression": FUNCTION.format("return sizeof(10) + *p;"),
        },
    )


def test_ruff():
    expect("ruff", "a.py", "print(1)\n", {"F821": "print(x)\n", "B006": "def f(a=[]):\n    pass\n"})


def test_mypy():
    expect(
        "mypy",
        "a.py",
        "def f() -> int:\n    return 1\n",
        {"no-untyped-def": "def f():\n    return 1\n"},
    )


def test_shellcheck():
    expect("shellcheck", "a.sh", '#!/bin/sh\nls "$1"\n', {"SC2086": "#!/bin/sh\nls $1\n"})


@cases.tag("go")
def test_go_vet():
    program = 'package main\nimport "fmt"\nfunc main() { fmt.Printf("%d", VALUE) }\n'
    expect(
        "go-vet",
        "a.go",
        program.replace("VALUE", "1"),
        {"wrong type string": program.replace("VALUE", '""')},
    )


@cases.tag("go")
def test_gofmt():
    expect("gofmt", "a.go", "package main\n", {"+package main": "package  main\n"})


@cases.tag("go")
def test_staticcheck():
    program = "package main\nfunc main() {}\n"
    expect("staticcheck", "a.go", program, {"U1000": program + "func unused() {}\n"})


@cases.tag("node")
def test_eslint_of_scripts():
    expect("eslint-script", "a.js", "process.exit(1);\n", {"no-undef": "exit(1);\n"})
    expect(
        "eslint-script",
        "a.ts",
        "export let a: number;\n",
        {"no-explicit-any": "export let a: any;\n"},
    )


@cases.tag("slow")
def test_eslint():
    found = linters.check_console("eslint", BUILD, {"src/faulty.ts": "export let a: any;\n"})
    assert "faulty.ts" in found and "no-explicit-any" in found, found


@cases.tag("slow")
def test_tsc_is_strict():
    faulty = {"src/faulty.ts": "export const a: string = null;\n"}
    found = linters.check_console("tsc", BUILD, faulty)
    assert "faulty.ts" in found and "TS2322" in found, found


def test_files_get_the_linters_of_their_language():
    assert linters.linters_for("base/arena.h") == ["clang-format", "clang-tidy"]
    assert linters.linters_for("tests/lint/run.py") == ["ruff"]
    assert linters.linters_for("bench/compare") == ["ruff", "mypy"]
    assert linters.linters_for("scripts/test") == ["shellcheck"]
    assert linters.linters_for("tests/new/a.go") == ["gofmt", "go-vet", "staticcheck"]
    assert linters.linters_for("tests/new/a.mjs") == ["eslint-script"]
    assert linters.linters_for("scripts/parts/site/tables.js") == ["eslint-script"]
    assert linters.linters_for("LICENSE") == []


def test_exemptions_follow_moves_and_never_grow():
    digest = exemptions.digest(exemptions.parse("a.c\nb.c\n"))

    def accepted(text, *files):
        return not list(exemptions.problems(exemptions.parse(text), files, digest))

    assert accepted("a.c\nb.c\n", "a.c", "b.c", "new.c")
    assert accepted("a.c\nb.c\n", "a.c"), "a deleted file"
    assert accepted("a.c\nb.c -> x/b.c\n", "a.c", "x/b.c"), "a moved file"
    assert not accepted("a.c\nb.c\nnew.c\n", "a.c", "b.c", "new.c"), "an added line"
    assert not accepted("a.c\nnew.c\n", "a.c", "new.c"), "a replaced line"
    assert not accepted("a.c\nb.c -> new.c\n", "a.c", "b.c", "new.c"), "a copy"
    assert not accepted("a.c\nb.c -> x.c\nb.c -> y.c\n", "a.c", "x.c", "y.c"), "a split"


def test_a_changed_header_voids_an_earlier_pass():
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "a.c").write_text('#include "b.h"\n')
        Path(folder, "b.h").write_text('#include "c.h"\n')

        def stamp(text):
            Path(folder, "c.h").write_text(text)
            passed.digest.cache_clear()
            passed.includes.cache_clear()
            return passed.stamp("clang-tidy", Path(folder, "a.c"), BUILD)

        assert stamp("int x;") == stamp("int x;") != stamp("int y;")
        assert stamp('#include "missing.h"') is None


def test_clones_share_a_pass_until_the_file_or_the_settings_change():
    code = (
        "import sys; sys.path += ['../lib', '../tidy']; import passed; "
        "print(passed.stamp('ruff', passed.TOP / 'a.py', passed.TOP / 'build'))"
    )

    def stamp(text, settings=""):
        with tempfile.TemporaryDirectory() as clone:
            for folder in ("tests/lib", "tests/lint", "tests/tidy", "console", "io"):
                shutil.copytree(
                    Path(TOP, folder),
                    Path(clone, folder),
                    ignore=shutil.ignore_patterns("__pycache__", "node_modules"),
                )
            Path(clone, "a.py").write_text(text)
            Path(clone, "pyproject.toml").write_text(settings)
            return subprocess.check_output([sys.executable, "-c", code], cwd=clone + "/tests/lint")

    first = stamp("a = 1")
    assert first == stamp("a = 1") and first not in (stamp("a = 2"), stamp("a = 1", "fix = true"))


if __name__ == "__main__":
    cases.main("lint", globals())
