"""Simulated disks and networks, the same for both brokers (profile_preload.c, delay_relay.c)."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

HERE = os.path.dirname(os.path.abspath(__file__))
PARALLEL, SERIAL_FLUSHES, ROTATING = range(3)


@dataclass(frozen=True)
class Disk:
    sync_us: int
    iops: int = 0  # 0: no limit
    mb_per_s: int = 0
    kind: int = PARALLEL


DISKS = {
    "cloud": Disk(1000, 3000, 125),
    "laptop": Disk(4000, kind=SERIAL_FLUSHES),
    "hdd": Disk(8000, mb_per_s=150, kind=ROTATING),
}


def model_of(name: str | None) -> str:
    disk = DISKS.get(name or "", Disk(0))
    return f"{disk.sync_us} {disk.iops} {disk.mb_per_s} {disk.kind}"


def is_simulated(options: object) -> bool:
    disks = (getattr(options, name, None) for name in ("disk", "journal"))
    return any(disk in DISKS for disk in disks) or getattr(options, "network_ms", 0) > 0


def broker_env(home: str, options: object, journal_dir: str | None) -> dict[str, str]:
    """The environment that gives a broker its disks, and prepares it for the network."""
    if not is_simulated(options):
        return {}
    library = os.path.join(home, "profile_preload.so")
    if not os.path.exists(library):
        source = os.path.join(HERE, "profile_preload.c")
        flags = ["-O2", "-Wall", "-D_GNU_SOURCE", "-shared", "-fPIC"]
        subprocess.run(["cc", *flags, source, "-o", library, "-ldl"], check=True)
    env = {"LD_PRELOAD": library, "PROFILE_DISK": model_of(getattr(options, "disk", None))}
    if journal_dir is not None:
        env["PROFILE_JOURNAL"] = model_of(getattr(options, "journal", None))
        env["PROFILE_JOURNAL_DIR"] = os.path.realpath(journal_dir)
    return env


def label(options: object) -> str:
    """The suffix of a scenario whose figures are simulated, or have a journal device."""
    disk_name, delay_ms = getattr(options, "disk", None), getattr(options, "network_ms", 0)
    journal = getattr(options, "journal", None)
    parts = [
        "simulated" if is_simulated(options) else None,
        disk_name,
        f"{delay_ms:g}ms" if delay_ms else None,
        f"journal-{journal}" if journal else None,
    ]
    return "".join("-" + part for part in parts if part)


@contextmanager
def network(relay: str, ports: list[int], delay_ms: float) -> Iterator[dict[str, str]]:
    """Adds `delay_ms` to a round trip to these ports, for brokers with the yielded variables."""
    if delay_ms == 0:
        yield {}
        return
    command = [relay, str(round(delay_ms * 500)), *map(str, ports)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        if not process.stdout.readline():
            raise RuntimeError("delay_relay did not start")
        yield {"PROFILE_PORTS": f" {' '.join(map(str, ports))} "}
