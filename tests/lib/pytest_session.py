"""The pytest session inside a script: collects the given cases, and writes a row for each."""

import os
import sys
from pathlib import Path

import pytest
import pytest_asserts
from results import add_row

# These plugins cost time, or change the output, warnings, logging and signals of the process.
UNUSED = (
    "cacheprovider capture doctest faulthandler junitxml legacypath logging pastebin setuponly "
    "setupplan stepwise subtests threadexception tmpdir unittest unraisableexception warnings"
)
ARGUMENTS = [
    *("--disable-plugin-autoload", "--noconftest", "--config-file", os.devnull),
    *("--rootdir", str(pytest_asserts.TESTS), "--assert=plain", "--tb=short", "--no-summary"),
    *("-qq", "-o", "verbosity_assertions=0"),
    *(f"-pno:{name}" for name in UNUSED.split()),
]


def own_frames(error):
    """The traceback from the case on."""
    runners = ("_pytest", "pluggy", "pytest_session", "cases", "contextlib")

    def is_own(entry):
        return entry.frame.f_globals.get("__name__", "").partition(".")[0] not in runners

    return error.traceback.filter(is_own) or error.traceback


class Case(pytest.Item):
    def __init__(self, function, **more):
        super().__init__(**more)
        self.function, self.note = function, ""

    def runtest(self):
        self.note = self.function() or ""

    def _traceback_filter(self, excinfo):
        return own_frames(excinfo)


class Plugin:
    def __init__(self, layer, functions, seed, skip):
        self.layer, self.functions, self.seed = layer, functions, seed
        self.skips = skip, pytest.skip.Exception

    def pytest_collection(self, session):
        path = Path(sys.argv[0]).absolute()
        session.items = [
            Case.from_parent(session, name=name, path=path, function=function)
            for name, function in self.functions
        ]
        session.testscollected = len(session.items)
        return True

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item, call):
        report, error = (yield), call.excinfo
        if call.when != "call":
            return report
        if error is None:
            add_row(self.layer, item.name, "PASS", call.duration, item.note)
        elif error.errisinstance(self.skips):
            report.outcome = "skipped"
            add_row(self.layer, item.name, "SKIP", call.duration, str(error.value))
        else:
            # The case's line and the next two calls, as a CI run may keep nothing but the row.
            lines = [f"{Path(one.path).name}:{one.lineno + 1}" for one in own_frames(error)[:3]]
            note = f"seed {self.seed}: {' '.join(lines)}: {error.typename}: {error.value}"
            details = f"Traceback:\n{report.longreprtext}\n"
            sys.stderr.write(details)
            add_row(self.layer, item.name, "FAIL", call.duration, note, details)
        return report

    def pytest_report_teststatus(self):
        """The rows replace pytest's progress line."""
        return "", "", ""

    def pytest_sessionfinish(self, session):
        print(f"{session.testsfailed} of {session.testscollected} cases failed")


def run(layer, functions, seed, skip):
    """Runs [(row's name, function)], and returns the exit status. The exception `skip` skips."""
    pytest_asserts.rewrite_loaded()
    status = pytest.main(list(ARGUMENTS), [Plugin(layer, functions, seed, skip)])
    if status == pytest.ExitCode.INTERRUPTED:
        raise KeyboardInterrupt
    return int(status)
