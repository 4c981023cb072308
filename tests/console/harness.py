"""Runs a script's flows in Chromium. Import it first: it restarts the script in its own venv.

    @flow(OPEN, LOGIN)                 # two cases; the second is named .._with_login
    def test_topics_are_listed(tab):
        tab.cluster.create_topic("orders")
        tab.open("/topics")
        expect(tab.row("orders")).to_be_visible()
        tab.screenshot("topics")

    if __name__ == "__main__":
        main(globals())

The cases of a script share the browser, and one cluster for each mode, so each case uses names of
its own. A case fails if its Tab records a problem, and a failed case leaves a screenshot in
OTTLA_LOG_DIR. `--screenshots DIR` saves the pages that cases name, in both themes.
"""

import contextlib
import functools
import os
import shutil
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import toolchains
from cases import tag
from jobs import log_path

LAYER = "console"


def enter_venv():
    """Returns the path of Chromium."""
    try:
        path = shutil.which("chromium")
        if path is None:
            raise toolchains.missing("chromium is not on PATH")
    except toolchains.Unavailable as why:
        cases.skip_all(LAYER, str(why))
    toolchains.enter_venv(LAYER, HERE)
    return path


CHROMIUM = enter_venv()

from browser import MARKUP, Tab, chromium
from deployment import ADMIN, GUEST, Deployment, segment
from playwright.sync_api import Error, expect

__all__ = ["ADMIN", "GUEST", "MARKUP", "expect", "segment", "tag"]


class Mode:
    """A kind of cluster: the suffix of its cases' names, and the arguments of its Deployment."""

    def __init__(self, suffix="", make=Deployment, **arguments):
        self.suffix, self.make, self.arguments = suffix, make, arguments


OPEN = Mode()
LOGIN = Mode("_with_login", has_login=True)
READ_ONLY = Mode(settings={"ottla.http.api.read.only": "true"})


def flow(*modes):
    """Makes a case of the function for each mode. The function takes a Tab."""

    def mark(function):
        function.modes = modes
        return function

    return mark


class Runner:
    """Starts the browser and the clusters when a case first needs them."""

    def __init__(self, stack, scope):
        self.stack, self.scope, self.clusters = stack, scope, {}

    @functools.cached_property
    def browser(self):
        return self.stack.enter_context(chromium(CHROMIUM))

    def cluster(self, mode):
        if mode not in self.clusters:
            self.clusters[mode] = self.stack.enter_context(mode.make(**mode.arguments))
        return self.clusters[mode]

    def run(self, name, function, mode):
        tab = Tab(self.browser, self.cluster(mode), screenshots=self.scope["OPTIONS"].screenshots)
        with tab.context:
            try:
                function(tab)
                tab.check()
            except Exception:
                keep_evidence(name, tab)
                raise


def keep_evidence(name, tab):
    path = log_path(LAYER, f"{cases.stem_of(sys.argv[0])}-{name}").removesuffix(".log") + ".png"
    print(f"at {tab.page.url}; problems: {tab.problems}; screenshot: {path}")
    with contextlib.suppress(Error):  # a crashed page must not hide the case's own failure
        tab.page.screenshot(path=path)


def main(scope):
    with contextlib.ExitStack() as stack:
        expanded = {"__doc__": scope["__doc__"]}
        runner = Runner(stack, expanded)
        for name, function in scope.items():
            for mode in function.modes if name.startswith("test_") else ():
                case = name + mode.suffix
                assert case not in expanded, f"two modes of {name} have the same suffix"
                expanded[case] = functools.partial(runner.run, case[5:], function, mode)
        option = ("--screenshots", str, None, "a directory for screenshots of the pages")
        try:
            cases.main(LAYER, expanded, [option])
        except SystemExit as end:
            # A clean stop of the clusters also checks their exit statuses and logs.
            if end.code:
                raise
