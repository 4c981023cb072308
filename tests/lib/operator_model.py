"""What an operator knows about topics and backups, and the results that a command may give."""

import re
from dataclasses import dataclass, field


@dataclass
class Topic:
    origin: int  # a restore keeps it, and a recreated topic gets a new one
    id: str
    logs: list  # for each partition, {offset: value}
    retention_ms: str = ""  # the effective value, in a backup
    offset: int = -1  # that the group has committed in partition 0
    waiting: int = 0  # delayed records in partition 0


@dataclass
class Backup:
    name: str
    writer: int  # new with each drill and adoption
    topics: dict


@dataclass
class Model:
    writer: int = 0
    topics: dict = field(default_factory=dict)
    backups: list = field(default_factory=list)
    damaged: set = field(default_factory=set)  # names of topics that have lost an object
    recreated: set = field(default_factory=set)  # names that have had several ids

    def having(self, name):
        return [one for one in self.backups if name in one.topics]

    def default_for(self, name):
        """The only backup that a restore may choose by itself, or None."""
        found = [one for one in self.having(name) if one.writer == self.writer] or self.having(name)
        return (
            found[-1]
            if len({(one.writer, one.topics[name].origin) for one in found}) == 1
            else None
        )

    def may_ask(self, name):
        """Whether a restore of the topic has a reason to ask for a backup's name."""
        return name in self.recreated or all(one.writer != self.writer for one in self.having(name))

    def check_losses(self, report):
        """A command may fail only with a list of losses, and only of topics that have any."""
        named = set(re.findall(r"(\w+)-\d+: (?:offsets|all records|the delayed records)", report))
        assert named and named <= self.damaged, f"damaged: {self.damaged}; {report}"


def check_records(label, expected, found, report):
    """No record is wrong, and the report names each missing one."""
    wrong = [(offset, value) for offset, value in found if expected.get(offset) != value]
    assert not wrong, f"{label} has wrong records: {wrong[:2]}"
    assert found == sorted(set(found)), f"{label} repeats records"
    missing = set() if f"{label}: all records" in report else set(expected) - set(dict(found))
    for first, last in re.findall(rf"{label}: offsets (\d+) to (\d+)", report):
        missing -= set(range(int(first), int(last) + 1))
    assert not missing, f"{label} lacks offsets {sorted(missing)} in silence: {report}"
