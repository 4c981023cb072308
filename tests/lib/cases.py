"""A test script made of cases: functions named test_*, each a row of its own in the results.

main(layer, module globals) has pytest run them in order, or those named on the command line, and
exits with 1 when one failed. A case fails by raising; Skip("why") skips it. What it prints goes to
the log.
Options every script takes: --seed N, --list. Each case starts with `random` seeded.
"""
import argparse
import functools
import os
import random
import sys
from fnmatch import fnmatchcase

import log_check
import ottla
import patience
import tiers
from results import add_row


class Skip(Exception):
    """A case that cannot be run here; says why."""


def stem_of(path):
    """The part of a row's name that names the script: moves for test_moves.py."""
    return os.path.splitext(os.path.basename(path))[0].replace("test_", "", 1)


def tag(*names):
    """Marks a case for scripts/test, which reads the tags from the source (tests/runner/tags.py)."""
    def marked(case):
        case.tags = {*getattr(case, "tags", ()), *names}
        return case

    return marked


def tagged(layer, stem, name, scope):
    """The case, under the conditions that its tags ask for."""
    case = scope["test_" + name]
    tags = {*getattr(case, "tags", ()), *tiers.rules_for(layer, "%s:%s" % (stem, name))}
    for pattern, words in scope.get("TAGS", {}).items():
        tags.update(words.split() if fnmatchcase(name, pattern) else ())
    return patience.for_case(tags)(case)


def skip_all(layer, why):
    """Ends a script none of whose cases can be run here."""
    add_row(layer, stem_of(sys.argv[0]), "SKIP", 0, why)
    sys.exit(0)


def run_case(layer, name, case, seed):
    """Wraps every case. Returns the note of its row; an exception fails it."""
    random.seed(seed)
    with log_check.checked(layer, name):
        return case()


def run(layer, cases, seed):
    """Runs [(row's name, case)] under pytest, and exits."""
    import pytest_setup  # not at the top: most importers of this module run no case
    pytest_setup.load()
    import pytest_session
    wrapped = [(name, functools.partial(run_case, layer, name, case, seed))
               for name, case in cases]
    sys.exit(pytest_session.run(layer, wrapped, seed, Skip))


def main(layer, scope, options=()):
    """options: [(flag, type, default, help)], handed over as scope["OPTIONS"] (a namespace)."""
    sys.stdout.reconfigure(line_buffering=True)
    parser = argparse.ArgumentParser(description=scope.get("__doc__"))
    parser.add_argument("cases", nargs="*")
    parser.add_argument("--seed", type=int, default=tiers.seed())
    parser.add_argument("--list", action="store_true")
    for flag, kind, default, text in options:
        parser.add_argument(flag, type=kind, default=default, help=text)
    chosen = parser.parse_args()
    scope["OPTIONS"] = chosen
    cases = {name[5:]: value for name, value in scope.items()
             if name.startswith("test_") and callable(value)}
    unknown = set(chosen.cases) - set(cases)
    if unknown:
        parser.error("no case %s; there are: %s" % (", ".join(unknown), ", ".join(cases)))
    if chosen.list:
        print("\n".join(cases))
        return
    listed = int(os.environ.pop("OTTLA_CASE_COUNT", len(cases)))
    if listed != len(cases):
        sys.exit("scripts/test found %d of %d cases: see tests/runner/catalog.py"
                 % (listed, len(cases)))
    print("seed %d" % chosen.seed)
    ottla.Broker.checks_health = layer == "disk"
    ottla.Broker.checks_jobs = layer in ("cluster", "aged") and not ottla.IS_INSTRUMENTED
    stem = stem_of(sys.argv[0])
    run(layer, [("%s:%s" % (stem, name), tagged(layer, stem, name, scope))
                for name in chosen.cases or cases], chosen.seed)
