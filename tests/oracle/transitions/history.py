"""The responses of a run, and the rules that they must follow."""

import collections
import threading
from pathlib import Path

HERE = Path(__file__).resolve().parent
ERRORS = (HERE.parents[2] / "protocol/schemas/errors.txt").read_text().splitlines()
ERROR_ROWS = [line.split() for line in ERRORS if line and not line.startswith("#")]
NAME_OF = {int(code): name for code, name, *_ in ERROR_ROWS}
RETRIABLE = {name for _, name, *flags in ERROR_ROWS if "retriable" in flags}
EXCEPTION = "exception:"


def read_table():
    """{(request, error): origin} of codes.txt."""
    table, requests = {}, []
    for line in (HERE / "codes.txt").read_text().splitlines():
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        if not line.startswith(" "):
            requests = line.split(", ")
            continue
        error, origin = line.split(maxsplit=1)
        assert error in NAME_OF.values(), line
        table |= {(request, error): origin for request in requests}
    return table


def errors_in(value):
    """The names of all errors in a response, at any depth."""
    found = set()
    if isinstance(value, list):
        for item in value:
            found |= errors_in(item) if isinstance(item, dict) else set()
        return found
    for key, item in value.items():
        if key.endswith(("errorCode", "ErrorCode")):
            found |= {NAME_OF[item]} - {"NONE"}
        elif isinstance(item, (list, dict)):
            found |= errors_in(item)
    return found


class History:
    """All pollers write to it."""

    def __init__(self, is_kafka):
        self.is_kafka = is_kafka
        self.lock = threading.Lock()
        self.event = "start"
        self.errors = collections.defaultdict(set)  # (request, error): events
        self.counts = collections.Counter()  # (request, error)
        self.leaders = {}  # (partition, epoch): leader
        self.latest = {}  # (node, partition): the epoch of its last Metadata response
        self.faults = {}  # rule: the first response that broke it

    def require(self, holds, rule, details):
        if not holds:
            self.faults.setdefault(rule, f"{rule} ({self.event}): {details}")

    def note_errors(self, request, errors):
        with self.lock:
            for error in errors or {"NONE"}:
                self.errors[request, error].add(self.event)
                self.counts[request, error] += 1

    def note_leader(self, api, node, partition, leader, epoch):
        details = f"{api} of node {node} has ({leader}, {epoch}) for {partition}"
        self.require(leader < 0 or epoch >= 0, "a leader has an epoch", details)
        if epoch < 0:
            if api == "Metadata":
                self.note_errors("Metadata without an epoch", {"LEADER_NOT_AVAILABLE"})
            return
        with self.lock:
            known = self.leaders.setdefault((partition, epoch), leader)
        self.require(known == leader, "an epoch has one leader", f"{details}, and it was {known}")
        if api == "Metadata":
            last, self.latest[node, partition] = self.latest.get((node, partition), -1), epoch
            self.require(epoch >= last, "a node's epochs never fall", f"{details} after {last}")

    def epochs(self):
        """{partition: its highest epoch so far}"""
        with self.lock:
            return dict(sorted(self.leaders))

    def differences(self):
        table, found = read_table(), list(self.faults.values())
        for (request, error), events in sorted(self.errors.items()):
            origin = table.get((request, error), "")
            if error != "NONE" and (not origin or (self.is_kafka and origin.startswith(EXCEPTION))):
                found.append(f"{request} got {error} ({', '.join(sorted(events))})")
        return found

    def summary(self):
        lines = [f"{key[0]}: {key[1]} {count}" for key, count in sorted(self.counts.items())]
        for partition in self.epochs():
            states = sorted((e, node) for (p, e), node in self.leaders.items() if p == partition)
            lines.append(f"(epoch, leader) of {partition}: {states}")
        return "\n".join(lines)
