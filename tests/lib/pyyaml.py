"""The pinned PyYAML, in any interpreter that runs a script."""

import pytest_setup

yaml = pytest_setup.load("yaml")
