"""Applies pytest's assertion rewriting to the functions of tests/ that are already loaded.

pytest rewrites a module while importing it. A script is the main program, however, and has imported
its helpers and done its set-up before pytest starts. So each function gets new code in place.
Asserts outside functions, and in modules that a case imports later, stay plain.

This uses private parts of pytest, whose version is pinned.
"""

import ast
import builtins
import contextlib
import functools
import gc
import hashlib
import marshal
import os
import sys
import uuid
from pathlib import Path
from types import CodeType, FunctionType

import pytest
from _pytest.assertion import _compare_sequence, rewrite, truncate
from kafka_peer import cache_dir

TESTS = Path(__file__).resolve().parents[1]
VERSION = (sys.version + pytest.__version__).encode() + Path(__file__).read_bytes()


def compile_rewritten(source, path):
    tree = ast.parse(source, path)
    for node in ast.walk(tree):
        if isinstance(node, ast.Assert) and node.msg:
            # pytest abbreviates a message that is not a string, such as a list of differences.
            node.msg = ast.JoinedStr([ast.FormattedValue(node.msg, ord("s"), None)])
            ast.fix_missing_locations(node)
    rewrite.rewrite_asserts(tree, source, path)
    return compile(tree, path, "exec", dont_inherit=True)


def cached_code(source, path):
    entry = Path(cache_dir(), "asserts", hashlib.sha256(VERSION + source).hexdigest())
    with contextlib.suppress(OSError, EOFError, ValueError):
        return marshal.loads(entry.read_bytes())
    code = compile_rewritten(source, path)
    entry.parent.mkdir(exist_ok=True)
    unfinished = entry.with_name(uuid.uuid4().hex)
    unfinished.write_bytes(marshal.dumps(code))
    unfinished.replace(entry)
    return code


def key_of(code):
    return code.co_qualname, code.co_firstlineno, code.co_freevars


@functools.cache
def functions_of(path):
    """{key: rewritten code} for a file below tests/."""
    found = {}

    def add(code):
        inner = tuple(add(one) if isinstance(one, CodeType) else one for one in code.co_consts)
        # Another clone may have filled the cache.
        found[key_of(code)] = code.replace(co_filename=path, co_consts=inner)
        return found[key_of(code)]

    if path.endswith(".py") and os.path.realpath(path).startswith(f"{TESTS}/"):
        source = Path(path).read_bytes()
        if b"assert" in source:
            add(cached_code(source, path))
    return found


def rewrite_loaded():
    # With CI=true, pytest would print whole diffs, which take minutes for a topic's records.
    _compare_sequence.running_on_ci = truncate.running_on_ci = lambda: False
    for function in gc.get_objects():
        # Lambdas and comprehensions have no asserts, and those of one line have the same key.
        if type(function) is not FunctionType or function.__code__.co_name.startswith("<"):
            continue
        if code := functions_of(function.__code__.co_filename).get(key_of(function.__code__)):
            function.__globals__.update({"@py_builtins": builtins, "@pytest_ar": rewrite})
            function.__code__ = code
