"""The tiers, and the layers with the fastest tier that runs each and the packages that it needs."""

import os
from dataclasses import dataclass
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
TESTS = TOP / "tests"
BUILD = Path(os.environ.get("OTTLA_BUILD") or TOP / "build").resolve()

# Each tier up to full contains those before it, except that ci's samples of the ecosystem's layers
# are in ecosystem and not in full.
TIERS = ("quick", "default", "ci", "full", "ecosystem", "nightly")

KERBEROS = "krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit"
CLIENTS = "librdkafka-dev"
CLANG = "clang-22 libclang-rt-22-dev"
PODMAN = "podman buildah runc netavark aardvark-dns iptables debootstrap systemd dpkg-dev"


@dataclass(frozen=True)
class Layer:
    tier: str
    packages: str = ""
    variant: str = ""  # the build of the programs under test, if not the release build
    uses_java: bool = True  # in tests beyond the default tier


LAYERS = {
    "lint": Layer("ci", CLIENTS, uses_java=False),
    "unit": Layer("quick", uses_java=False),
    "smoke": Layer("quick"),
    "sanitize": Layer("ci", variant="sanitize", uses_java=False),
    "sim": Layer("default", uses_java=False),
    "threads": Layer("full", variant="threads", uses_java=False),
    "crash": Layer("default"),
    "disk": Layer("default"),
    "cluster": Layer("default", f"{CLIENTS} {KERBEROS}"),
    "upgrade": Layer("ci", uses_java=False),
    "chaos": Layer("default", CLIENTS),
    "limits": Layer("default", CLIENTS),
    "fuzz": Layer("ci", CLANG, uses_java=False),
    "field": Layer("default", CLIENTS),
    "clients": Layer("default", f"{CLIENTS} {KERBEROS}"),
    "restarts": Layer("full"),
    "scale": Layer("ecosystem"),
    "aged": Layer("ecosystem", CLIENTS, uses_java=False),
    "apps": Layer("ecosystem", f"{CLIENTS} strace"),
    "tools": Layer("default", f"{CLIENTS} {KERBEROS}"),
    "testkit": Layer("full"),
    "console": Layer("full", "chromium fonts-liberation", uses_java=False),
    "suites": Layer("ecosystem", f"{CLIENTS} g++ make rapidjson-dev"),
    "kafka": Layer("ecosystem", KERBEROS),
    "containers": Layer("ecosystem", f"{PODMAN} {KERBEROS}"),
    "release": Layer(
        "ecosystem", f"{PODMAN} libc6-arm64-cross qemu-user-static rpm", uses_java=False
    ),
    "systems": Layer("ecosystem", "debootstrap debian-archive-keyring", uses_java=False),
    "oracle": Layer("nightly", CLIENTS),
    "planted": Layer("nightly", CLIENTS, uses_java=False),
    "search": Layer("nightly", f"{CLIENTS} {CLANG}"),
}
WITH_REFERENCE = ("field", "clients", "restarts", "apps", "suites")


def is_within(tier, limit):
    return TIERS.index(tier) <= TIERS.index(limit)


def build_dir(variant):
    return Path(f"{BUILD}-{variant}") if variant else BUILD


class UsageError(Exception):
    """The run cannot start; the text says why."""
