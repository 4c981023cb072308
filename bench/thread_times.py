"""The CPU time of a broker's threads, by their kind."""

import glob
from collections import Counter
from contextlib import suppress

KINDS = ("shard", "log-placer", "log-writer", "journal")


def thread_times(pid: int | None) -> Counter[str]:
    """Nanoseconds so far; none for a stopped broker. Threads of no listed kind count as "other"."""
    times: Counter[str] = Counter()
    for task in glob.glob(f"/proc/{pid}/task/*"):
        with suppress(OSError), open(task + "/comm") as name, open(task + "/schedstat") as stat:
            kind = next(filter(name.read().startswith, KINDS), "other")
            times[kind] += int(stat.read().split()[0])
    return times


def thread_shares(before: Counter[str], after: Counter[str]) -> dict[str, float]:
    """Each kind's percentage of the time between two samples."""
    spent = after - before
    return {f"{kind}_percent": 100 * spent[kind] / max(spent.total(), 1) for kind in KINDS}
