"""Start time and idle memory of two kinds of broker."""

import statistics
import time
from collections.abc import Sequence

from brokers import Ottla


def spread(values: Sequence[float]) -> str:
    return f"{statistics.median(values):.2f} ({min(values):.2f}-{max(values):.2f})"


def compare_starts(pair: dict[str, Ottla], runs: int) -> None:
    """Starts fresh brokers in turns. Prints their figures, and the ratio of first to second."""
    times: dict[str, list[float]] = {name: [] for name in pair}
    sizes: dict[str, list[float]] = {name: [] for name in pair}
    for _ in range(runs):
        for name, broker in pair.items():
            try:
                times[name].append(broker.start() * 1000)
                time.sleep(0.5)
                sizes[name].append(broker.memory_mb())
            finally:
                broker.wipe()
    for name in pair:
        print(f"{name}: start {spread(times[name])} ms, idle {spread(sizes[name])} MB")
    start, idle = ([a / b for a, b in zip(*kind.values(), strict=True)] for kind in (times, sizes))
    print(f"ratio: start {spread(start)}, idle {spread(idle)}")
