"""Lets `pytest PATH.. -k NAME` run the cases of the test scripts.

Each script gets a process of its own, as under scripts/test: it may enter a virtual environment or
a namespace, its set-up is in its main block, and the names of modules repeat across layers.
"""

import contextlib
import itertools
import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest

sys.path[:0] = [str(Path(__file__).resolve().parent / name) for name in ("runner", "lib")]

import catalog
import evidence
import plan
import rows
import scheduler
import tags
from layer_table import BUILD, LAYERS, TESTS, UsageError

TIMEOUT_S = 3600
CLEAN_UP_S = 30


def pytest_configure(config):
    if getattr(config.option, "numprocesses", None):
        raise pytest.UsageError("-n is not supported; ./scripts/test runs scripts side by side")
    for tag, tier in tags.TIER_OF.items():
        config.addinivalue_line("markers", f"{tag}: a tag of the tier {tier}")


def pytest_pycollect_makemodule(module_path, parent):
    return Script.from_parent(parent, path=module_path)


class Script(pytest.File):
    running = None

    def collect(self):
        path = self.path.resolve()
        layer = str(path.parent.relative_to(TESTS))
        if layer not in LAYERS or not path.name.startswith("test_"):
            return  # a helper, or a program that Meson runs
        self.lines = path.read_text().splitlines()
        try:
            tests = catalog.script_tests(layer, path)
        except UsageError as error:
            raise self.CollectError(str(error)) from error
        for test in tests:
            test.tags |= tags.listed(layer, test.name)
            yield Case.from_parent(self, name="test_" + test.name.partition(":")[2], test=test)

    def start(self, first):
        """Starts the script with this case and those that directly follow it."""
        rest = self.session.items[self.session.items.index(first) :]
        tests = [one.test for one in itertools.takewhile(lambda one: one.parent is self, rest)]
        argv = [sys.executable, self.path, *(test.name.partition(":")[2] for test in tests)]
        env = {"PYTEST_ADDOPTS": "", "PYTEST_PLUGINS": "", "OTTLA_LAYER": first.test.layer}
        env["OTTLA_BIN"] = os.path.abspath(os.environ.get("OTTLA_BIN") or BUILD / "ottla")
        if not os.path.exists(env["OTTLA_BIN"]):
            pytest.exit(f"{env['OTTLA_BIN']} does not exist; ./scripts/test quick builds it")
        (BUILD / "test-results").mkdir(parents=True, exist_ok=True)
        logs = Path(tempfile.mkdtemp(prefix="pytest-", dir=BUILD / "test-results"))
        task = plan.Task(tests, argv, env, TESTS.parent, timeout_s=TIMEOUT_S)
        self.running, self.final_rows, self.printed = scheduler.Running(task, logs), None, 0

    def poll(self):
        """Prints the script's new output, and returns its rows so far."""
        if self.final_rows is None:
            self.final_rows = self.running.poll()
        found = self.final_rows or rows.read(self.running.folder / "rows.tsv")
        with open(self.running.folder / "output.log", "rb") as output:
            output.seek(self.printed)
            sys.stdout.write(output.read().decode(errors="replace"))
            self.printed = output.tell()
        return found

    def rows_of(self, case):
        """The case's row, or else the script's. The last case also gets a failed clean-up."""
        if self.running is None:
            self.start(case)
        is_last = case.test is self.running.task.tests[-1]
        while True:
            found = self.poll()
            own = [row for row in found if row.test == case.test.name]
            if own and not is_last:
                return own
            if self.final_rows is not None:
                return own + [row for row in found if row.test == case.test.program]
            time.sleep(scheduler.POLL_S)

    def teardown(self):
        """After -x or an interruption, the script is still running."""
        running, self.running = self.running, None
        if running and self.final_rows is None:
            running.process.send_signal(signal.SIGINT)
            with contextlib.suppress(subprocess.TimeoutExpired):
                running.process.wait(CLEAN_UP_S)
            scheduler.stop(running.process)


class Case(pytest.Item):
    def __init__(self, test, **more):
        super().__init__(**more)
        self.test = test
        for tag in test.tags:
            self.add_marker(tag)

    def runtest(self):
        found = self.parent.rows_of(self)
        folder = self.parent.running.folder
        for row in found:
            if row.verdict == "FAIL":
                saved = evidence.path_of(folder, row.test)
                details = saved.read_text(errors="replace") if saved.exists() else ""
                pytest.fail(f"{row.note}\n{details}--- the logs are in {folder}", pytrace=False)
        if found[0].verdict == "SKIP":
            pytest.skip(found[0].note)

    def reportinfo(self):
        start = f"def {self.name}("
        lines = (number for number, line in enumerate(self.parent.lines) if line.startswith(start))
        return self.path, next(lines, 0), self.name
