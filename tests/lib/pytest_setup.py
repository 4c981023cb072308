"""Installs the pinned pytest and PyYAML, and imports them into any interpreter of a script."""

import importlib
import sys
from pathlib import Path

import toolchains


def install():
    """Returns pytest's virtual environment. Call it before leaving the machine's network."""
    return Path(toolchains.venv(Path(__file__).with_name("pytest-requirements.txt")))


def load(name="pytest"):
    """Prefers the pinned module to the interpreter's own, but hides no other package."""
    (packages,) = map(str, install().glob("lib/*/site-packages"))
    sys.path.insert(0, packages)
    module = importlib.import_module(name)
    sys.path.remove(packages)
    sys.path.append(packages)
    return module
