"""Makes the root directories of the supported systems."""

import os
import shutil
import time
from pathlib import Path

import conda
import debian_packages
import toolchains
from kafka_peer import cache_dir
from ottla import TOP
from root_commands import Root

SUITES = {
    "oldest": "bullseye",
    "debian-12": "bookworm",
    "debian-13": "trixie",
    "debian-testing": "testing",
}
# With these, Debian 11 is like Ubuntu 22.04 and RHEL 9.
OLD_GLIBC = "sysroot_linux-64==2.34"
OLD_OPENSSL = "openssl==3.0.0"
TESTING_MAX_AGE_S = 30 * 86400


def bootstrap(system, folder):
    """A minimal system. It also trusts this machine's own authorities, which a mirror may need."""
    debian_packages.bootstrap(SUITES[system], folder)
    authorities = "usr/local/share/ca-certificates"
    if Path("/", authorities).is_dir():
        shutil.copytree(Path("/", authorities), Path(folder, authorities), dirs_exist_ok=True)


def with_checkout(folder, build):
    """The checkout is read-only in /src, and is built in /build with the tests' cache."""
    cache = os.path.realpath(cache_dir())
    mounts = {"/src": (TOP, "ro"), "/build": (build, "rw"), cache: (cache, "rw")}
    return Root(folder, mounts, {"OTTLA_BUILD": "/build", "OTTLA_CACHE": cache})


def old_libraries(folder):
    """(the loader, the library path) of the oldest system, whose root directory is `folder`."""
    glibc = Path(conda.programs(OLD_GLIBC)).parent / "x86_64-conda-linux-gnu/sysroot/lib64"
    debian = [Path(folder, top, "x86_64-linux-gnu") for top in ("usr/lib", "lib")]
    folders = [glibc, Path(conda.programs(OLD_OPENSSL)).parent / "lib", *debian]
    return glibc / "ld-linux-x86-64.so.2", ":".join(map(str, folders))


def fill(system, folder):
    bootstrap(system, folder)
    root = with_checkout(folder, folder / "tmp")
    install = ["bash", "-c", '. scripts/parts/common.sh && "$@" && apt-get clean', "test"]
    if system == "oldest":  # it only runs the released program
        root.run(*install, "install_packages", "kafkacat", "libcurl4", "libexpat1")
        (folder / "usr/local/bin/kcat").symlink_to("/usr/bin/kafkacat")
    else:
        root.run(*install, "install_build_packages", "check", "kcat")


def installed(system):
    """The root directory of a system that has its packages, from the cache."""
    inputs = [Path(__file__), Path(TOP, "scripts/parts/requirements.sh")]
    period = int(time.time()) // TESTING_MAX_AGE_S if system == "debian-testing" else 0
    with toolchains.cached(f"system-{system}-{period}", inputs) as (name, is_new):
        if is_new:
            fill(system, Path(name, "root"))
    return Path(name, "root")
