"""Gives the nodes of a test's cluster a long failure detection timeout.

On a busy machine, the default of 500 ms causes elections that a case does not expect. The election
timeout follows the same key, and restarted nodes may need it to elect a leader. So only a node's
first start on an empty disk is patient.

Cases with the tag `impatient` or `realtime` keep the default. So does all code outside the cases of
cases.main, such as a benchmark. A case that sets the key has its own value.
"""

import contextlib
from collections.abc import Iterable, Iterator

KEY = "ottla.node.silent.ms"
TIMEOUT_MS = 10_000
QUORUM_KEYS = {"controller.quorum.voters", "controller.quorum.bootstrap.servers"}
DEFAULT_TAGS = {"impatient", "realtime"}

_applies = False


@contextlib.contextmanager
def for_case(tags: set[str]) -> Iterator[None]:
    global _applies
    _applies = not tags & DEFAULT_TAGS
    try:
        yield
    finally:
        _applies = False


def applies_to(keys: Iterable[str]) -> bool:
    """Whether a new node with these keys gets the long timeout."""
    given = set(keys)
    return _applies and KEY not in given and bool(given & QUORUM_KEYS)


def forbid(is_patient: bool, fault: str) -> None:
    """Call this before a fault that other nodes can notice only by a timeout."""
    assert not is_patient, f"a case that {fault} needs the tag impatient, or its own {KEY}"
