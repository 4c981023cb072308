"""Simulated disks and networks, the same for both brokers (profile_preload.c, delay_relay.c)."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

HERE = os.path.dirname(os.path.abspath(__file__))


@dataclass(frozen=True)
class Disk:
    sync_us: int
    iops: int = 0  # 0: no limit
    mb_per_s: int = 0
    is_serial: bool = False


DISKS = {"cloud": Disk(1000, 3000, 125), "laptop": Disk(4000, is_serial=True)}


def broker_env(home: str, disk_name: str | None, delay_ms: float) -> dict[str, str]:
    """The environment that gives a broker the disk, and prepares it for the network."""
    if disk_name is None and delay_ms == 0:
        return {}
    library = os.path.join(home, "profile_preload.so")
    if not os.path.exists(library):
        source = os.path.join(HERE, "profile_preload.c")
        flags = ["-O2", "-Wall", "-D_GNU_SOURCE", "-shared", "-fPIC"]
        subprocess.run(["cc", *flags, source, "-o", library, "-ldl"], check=True)
    disk = DISKS[disk_name] if disk_name else Disk(0)
    model = f"{disk.sync_us} {disk.iops} {disk.mb_per_s} {int(disk.is_serial)}"
    return {"LD_PRELOAD": library, "PROFILE_DISK": model}


def label(options: object) -> str:
    """The suffix of a scenario whose figures are simulated."""
    disk_name, delay_ms = getattr(options, "disk", None), getattr(options, "network_ms", 0)
    parts = [*([disk_name] if disk_name else []), *([f"{delay_ms:g}ms"] if delay_ms else [])]
    return "-simulated-" + "-".join(parts) if parts else ""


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
