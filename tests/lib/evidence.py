"""Saves the details of a failed test, with the tails of its brokers' logs, for scripts/test.

The tails are taken when the test fails, because later tests may share a broker with it.
"""

import re
import time
from pathlib import Path

BROKER_LOG = re.compile(r".+-\d{4,5}-\w{8}\.log")  # ottla.Broker: NAME-PORT-UNIQUE.log
MAX_BROKERS = 7
MAX_COLUMNS = 300
TAIL_BYTES = 1 << 16


def tail(path, lines):
    with open(path, "rb") as file:
        file.seek(max(file.seek(0, 2) - TAIL_BYTES, 0))
        found = file.read().decode(errors="replace").splitlines()[-lines:]
    return "".join(f"{line}\n" for line in [f"--- {path}", *(one[:MAX_COLUMNS] for one in found)])


def broker_tails(folder, seconds):
    """Of the brokers that logged in the last seconds. A shared broker may not have: if none did,
    of the latest ones."""
    logs = [path for path in Path(folder).iterdir() if BROKER_LOG.fullmatch(path.name)]
    logs.sort(key=lambda path: path.stat().st_mtime)
    recent = [path for path in logs if path.stat().st_mtime >= time.time() - seconds]
    return "".join(tail(path, 15) for path in sorted(recent[-MAX_BROKERS:] or logs[-3:]))


def path_of(folder, test):
    return Path(folder, "failed-" + re.sub(r"[^\w.-]+", "_", test)[-200:] + ".txt")


def save(folder, test, seconds, details):
    Path(folder).mkdir(parents=True, exist_ok=True)
    path_of(folder, test).write_text(details + broker_tails(folder, seconds), errors="replace")
