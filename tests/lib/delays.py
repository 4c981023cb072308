"""Preloads tests/chaos/delay_shim.c into the brokers of a run with `scripts/test --delays`."""

import os
from pathlib import Path

import tiers

SHIM = str(Path(__file__).resolve().parents[1] / "chaos/delay_shim.c")
IS_ON = "OTTLA_TEST_DELAYS" in os.environ


def added_to(env: dict[str, str]) -> dict[str, str]:
    """The environment with the library, after those that it preloads already."""
    from faulty import shim  # which imports ottla.py, as that imports this module

    libraries = [*filter(None, [env.get("LD_PRELOAD")]), shim(SHIM)]
    return env | {"LD_PRELOAD": ":".join(libraries), "DELAY_SEED": str(tiers.seed())}
