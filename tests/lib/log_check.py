"""Fails a test that injects no fault if one of its brokers logs an unexpected error.

Broker.kill9, Cluster.pause and Faulty.fault are faults, and so is an exit with an error.
A line is expected if the test has waited for it with wait_log, or if tests/warnings.txt lists it.
A single warning fails only a test that has called forbid_warnings.

With or without a fault, a warning that one process repeats must come from io/problems.h.
"""

import contextlib
import functools
import re
import sys
import threading
from collections import Counter
from fnmatch import fnmatchcase
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.append(str(TOP / "io"))

import catalogue

TABLE = TOP / "tests/warnings.txt"
PROBLEM = re.compile(r'^(\S+ (WARN|ERROR) |\{.*"level": ?"(WARN|ERROR)").*', re.M)
ERROR = re.compile(r'\S+ ERROR |\{.*"level": ?"ERROR"')
ANY = "*"
MAX_REPEATS = 4
# Each of these lines has a cause of its own, such as a kill or a request.
EVENTS = (
    " file: Cannot ",  # one system call; its caller reports what follows from it
    "Cannot read the checkpoint ",  # the same for one file
    "Cannot read the spilled records ",
    "Report of backup operation ",
    "is unreachable: ",
    "does not respond. Rebalancing",  # once for each outage
    "Skipping the rule in line",  # a file may have many in one line
    '"event":',  # the audit log
)

_positions = {}  # of each log, up to which it is checked
# Of the running test:
_expected, _processes, _lines = set(), [], []
_starts = {}  # where each process begins in each log
_repeated = []
_forbids_warnings = False
_lock = threading.Lock()  # some tests start and close brokers in several threads


def watch(process, path, position):
    """A broker appends to this log from that position on."""
    with _lock:
        _processes.append(process)
        _positions.setdefault(path, position)
        _starts.setdefault(path, []).append(position)


def expect(text):
    _expected.add(text)


def note_fault():
    expect(ANY)


def forbid_warnings():
    """For a test whose subject is a quiet log. It must inject no fault."""
    global _forbids_warnings
    _forbids_warnings = True


@functools.cache
def table():
    """[(layer pattern, test pattern, [text])]"""
    found = []
    for line in TABLE.read_text().splitlines():
        if line.startswith(" "):
            found[-1][2].append(line.strip())
        elif line and not line.startswith("#"):
            layer, pattern, *texts = line.split(maxsplit=2)
            found.append((layer, pattern, texts))
    return found


def new_problems():
    found = []
    for path, position in list(_positions.items()):
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as log:
            log.seek(position)
            lines, end, _ = log.read().rpartition(b"\n")
            _positions[path] += len(lines + end)
            found += [one[0] for one in PROBLEM.finditer(lines.decode(errors="replace"))]
    return found


@functools.cache
def remedies():
    return tuple(kind.plain_remedy for kind in catalogue.kinds())


def count_repeats():
    """Of the processes that have run since the last call."""
    for path, starts in list(_starts.items()):
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as log:
            log.seek(starts[0])
            for start, end in zip(starts, [*starts[1:], None], strict=True):
                text = log.read(end and max(end - start, 0)).decode(errors="replace")
                counts = Counter(re.findall(r"(?m)^\d\S+ ((?:WARN|ERROR) .*)", text))
                _repeated.extend(line for line, count in counts.items()
                                 if count > MAX_REPEATS and not is_explained(line))
        del starts[:-1]


def is_explained(line):
    return line.endswith(remedies()) or any(text in line for text in EVENTS)


def collect():
    """Reads the logs now, before one is removed."""
    with _lock:
        _lines.extend(new_problems())
        count_repeats()


@contextlib.contextmanager
def last_stops():
    """While a test's nodes stop in turn, the rest lose their majority. Only errors count."""
    collect()
    yield
    _lines.extend(line for line in new_problems() if ERROR.match(line))


@contextlib.contextmanager
def checked(layer, test):
    """Around one test. After a fault or a failure, its brokers stay unchecked until they restart,
    because later tests may share them."""
    global _forbids_warnings
    _forbids_warnings = False
    for state in _expected, _processes, _lines, _repeated:
        state.clear()
    for layers, tests, texts in table():
        if fnmatchcase(layer, layers) and fnmatchcase(test, tests):
            _expected.update(texts)
    try:
        yield
    except BaseException:
        _positions.clear()
        _starts.clear()
        raise
    count_repeats()
    if _repeated:
        _starts.clear()
        raise AssertionError("these repeat, so report them to io/problems.h:\n"
                             + "\n".join(dict.fromkeys(_repeated)))
    if ANY in _expected or any((process.returncode or 0) > 0 for process in _processes):
        _positions.clear()
        assert not _forbids_warnings, "a fault has turned off the check of forbid_warnings"
        return
    lines = [one for one in _lines + new_problems() if not any(text in one for text in _expected)]
    lines = [one for one in lines if _forbids_warnings or ERROR.match(one)]
    if lines:
        raise AssertionError("tests/warnings.txt does not expect:\n" + "\n".join(lines[:20]))
