"""Makes the root directories of the supported systems."""

import os
import shutil
import subprocess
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
OLD_COMPILER = ("gcc_impl_linux-64==11.2.0", "sysroot_linux-64==2.34")
OLD_OPENSSL = "openssl==3.0.0"
OLD_MESON = Path(__file__).with_name("requirements.txt")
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


def old_compiler():
    return Path(conda.programs(*OLD_COMPILER)).resolve() / "x86_64-conda-linux-gnu-gcc"


def old_openssl():
    return Path(conda.programs(OLD_OPENSSL)).resolve().parent


def old_libraries(folder="/"):
    """(the loader, the library path) of the oldest system, whose root directory is `folder`."""
    glibc = old_compiler().parents[1] / "x86_64-conda-linux-gnu/sysroot/lib64"
    debian = [Path(folder, top, "x86_64-linux-gnu") for top in ("usr/lib", "lib")]
    folders = [glibc, old_openssl() / "lib", *debian]
    return glibc / "ld-linux-x86-64.so.2", ":".join(map(str, folders))


def add_old_toolchain(root):
    """Its `cc` takes glibc from the compiler's sysroot, and the other libraries from Debian."""
    local = root.folder / "usr/local"
    loader, libraries = old_libraries()
    # conda's own specs would add its directory to the program's library path.
    (local / "etc/specs").write_bytes(subprocess.check_output([old_compiler(), "-dumpspecs"]))
    words = [old_compiler(), "-specs=/usr/local/etc/specs"]
    words += ["-idirafter/usr/include/x86_64-linux-gnu", "-idirafter/usr/include"]
    words += [f"-L{loader.parents[1]}/usr/lib64", "-L/usr/lib/x86_64-linux-gnu"]
    words += [f"-Wl,--dynamic-linker={loader},--disable-new-dtags"]
    words += [f"-Wl,-rpath={libraries},-rpath-link={libraries}"]
    (local / "bin/cc").write_text(f'#!/bin/sh\nexec {" ".join(map(str, words))} "$@"\n')
    (local / "bin/cc").chmod(0o755)
    (local / "bin/kcat").symlink_to("/usr/bin/kafkacat")
    shutil.copytree(old_openssl() / "lib/pkgconfig", local / "lib/pkgconfig")
    (meson,) = Path(toolchains.venv(OLD_MESON)).glob("lib/*/site-packages/mesonbuild")
    shutil.copytree(meson, local / "lib/python3.9/dist-packages/mesonbuild")


def fill(system, folder):
    bootstrap(system, folder)
    root = with_checkout(folder, folder / "tmp")
    install = '. scripts/parts/common.sh && install_build_packages "$@" && apt-get clean'
    root.run("bash", "-c", install, "test", "check", "kafkacat" if system == "oldest" else "kcat")
    if system == "oldest":
        add_old_toolchain(root)


def installed(system):
    """The root directory of a system that has the build's packages, from the cache."""
    inputs = [Path(__file__), OLD_MESON, Path(TOP, "scripts/parts/requirements.sh")]
    period = int(time.time()) // TESTING_MAX_AGE_S if system == "debian-testing" else 0
    with toolchains.cached(f"system-{system}-{period}", inputs) as (name, is_new):
        if is_new:
            fill(system, Path(name, "root"))
    return Path(name, "root")
