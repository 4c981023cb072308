"""The linters: which files each one reads, and its command line.

clang-format, clang-tidy and shellcheck are pinned here, and ruff and mypy in
requirements.txt. Their settings are in the top directory, where editors find them too. ESLint and
tsc check console/ as a whole, and are pinned and configured there. For other JavaScript, ESLint is
pinned and configured in scripts/ beside this file, and staticcheck is pinned in go/. The tests of
examples/ and testkit/ lint their own Go and TypeScript.
"""

import fcntl
import functools
import json
import os
import re
import subprocess
import sys
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "..", "console")]

import conda
import tiers
import toolchains
import workspace
from ottla import TOP

SUFFIXES = {
    ".c": "c",
    ".h": "c",
    ".py": "python",
    ".sh": "shell",
    ".go": "go",
    **dict.fromkeys((".js", ".mjs", ".cjs", ".ts", ".mts", ".cts"), "javascript"),
}
GO_LINTERS = ["gofmt", "go-vet", "staticcheck"]
TIMEOUT_S = 600
# The static analyzer takes most of the layer's time. Its own limit for a function is 225,000.
SHORT_ANALYSIS = [
    f"--extra-arg={word}" for word in ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=10000")
]
CLANG = "clang-tools==22.1.0", "clang==22.1.0"  # the second has the compiler's own headers
FROM_CONDA = {"clang-format": CLANG, "clang-tidy": CLANG, "shellcheck": ["shellcheck==0.11.0"]}
NPM_SCRIPTS = {"eslint": "lint", "tsc": "typecheck"}


def language(path):
    """A value of SUFFIXES or None, by the suffix or else by the #! line."""
    suffix = os.path.splitext(path)[1]
    if suffix:
        return SUFFIXES.get(suffix)
    with open(path, "rb") as file:
        first = file.readline(200)
    if re.match(rb"#!.*\bpython", first):
        return "python"
    return "shell" if re.match(rb"#!.*\b(ba|da)?sh\b", first) else None


def linters_for(name, root=TOP):
    """The linters of a file, given by its path from the top."""
    python = ["ruff"] if name.startswith("tests/") else ["ruff", "mypy"]
    by_language = {"c": ["clang-format", "clang-tidy"], "python": python, "shell": ["shellcheck"]}
    if not name.startswith(("console/", "examples/", "testkit/")):
        by_language |= {"go": GO_LINTERS, "javascript": ["eslint-script"]}
    return by_language.get(language(os.path.join(root, name)), [])


@functools.cache
def python_tool(name):
    return os.path.join(toolchains.venv(os.path.join(HERE, "requirements.txt")), "bin", name)


@functools.cache
def conda_tool(name):
    return os.path.join(conda.programs(*FROM_CONDA[name]), name)


@functools.cache
def gofmt():
    root = subprocess.check_output(["go", "env", "GOROOT"], env=toolchains.tool_environment())
    return os.path.join(root.decode().strip(), "bin", "gofmt")


@functools.cache
def compile_commands(build):
    with open(os.path.join(build, "compile_commands.json")) as file:
        return {
            os.path.realpath(os.path.join(entry["directory"], entry["file"])): entry["command"]
            for entry in json.load(file)
        }


def analysis_limit():
    return [] if tiers.tier() == "full" else SHORT_ANALYSIS


def compiler_arguments(path, build):
    """The build's flags for the file; common ones for headers and files that it does not build."""
    if os.path.realpath(path) in compile_commands(build):
        # Compiler warnings are the build's job, and its flags are gcc's.
        return ["-p", build, "--extra-arg=-w"]
    return [
        "--",
        "-xc",
        "-std=gnu2x",
        "-D_GNU_SOURCE",
        "-w",
        "-I",
        TOP,
        "-I",
        build,
        "-I",
        os.path.join(build, "protocol"),
    ]


def command(linter, path, build):
    if linter == "clang-format":
        return [
            conda_tool(linter),
            f"--style=file:{TOP}/.clang-format",
            "--dry-run",
            "--Werror",
            path,
        ]
    if linter == "clang-tidy":
        return [
            conda_tool(linter),
            f"--config-file={TOP}/.clang-tidy",
            "--quiet",
            path,
            "--extra-arg=--sysroot=/",
            *compiler_arguments(path, build),
        ]
    if linter == "ruff":
        return [
            python_tool("ruff"),
            "check",
            f"--config={TOP}/pyproject.toml",
            "--no-cache",
            "--quiet",
            "--output-format=concise",
            path,
        ]
    if linter == "mypy":
        return [
            python_tool("mypy"),
            f"--config-file={TOP}/pyproject.toml",
            "--no-error-summary",
            f"--cache-dir={build}/mypy-cache",
            path,
        ]
    if linter == "go-vet":
        return ["go", "vet", "-C", os.path.dirname(path), "."]
    if linter == "gofmt":
        return [gofmt(), "-d", path]
    if linter == "staticcheck":
        home = toolchains.go_build("go-linters", os.path.join(HERE, "go"), "tool")
        return [
            "env",
            "-C",
            os.path.dirname(path),
            f"STATICCHECK_CACHE={home}/cache",
            f"{home}/staticcheck",
            ".",
        ]
    if linter == "eslint-script":
        home = toolchains.node_program("", "eslint", os.path.join(HERE, "scripts"))
        return [
            f"{home}node_modules/.bin/eslint",
            f"--config={home}eslint.config.js",
            "--max-warnings=0",
            path,
        ]
    return [conda_tool(linter), "--format=gcc", path]


def check(linter, path, build, root=TOP):
    """The linter's report; empty if the file passes. Raises Missing without the linter."""
    program, *words = command(linter, path, build)
    # A short analysis sees some functions without their callers, so the full one judges a finding.
    if linter == "clang-tidy" and analysis_limit():
        if not report_of(linter, [program, *analysis_limit(), *words], root):
            return ""
    return report_of(linter, [program, *words], root)


def report_of(linter, words, root):
    env = toolchains.tool_environment() if linter in (*GO_LINTERS, "eslint-script") else None
    try:
        done = subprocess.run(
            words,
            cwd=root,
            env=env,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            timeout=TIMEOUT_S,
        )
    except FileNotFoundError as error:
        raise toolchains.missing(str(error)) from error
    if done.returncode == 0:
        return ""
    report = re.sub(r"(?m)^\d+ warnings? .*generated\.\n", "", done.stdout)
    return report or f"status {done.returncode}"


def check_console(linter, build, added=None):
    """Like check(), for a copy of console/. added: {path: text} of more files for the copy."""
    copy = Path(build, "console-lint")
    try:
        with open(f"{copy}.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            workspace.install_checkers(copy)
            for name, text in (added or {}).items():
                (copy / name).write_text(text)
            workspace.run(copy, "npm", "run", "--silent", NPM_SCRIPTS[linter])
    except workspace.Failure as failure:
        return f"{failure}\n"
    return ""
