"""The compiler and the static libraries of the portable program, as a cross file for Meson.

GCC and the old glibc are conda-forge's. The libraries are Debian 12's own archives, except ISA-L,
which has none and is compiled from Debian's source. No header or library of this machine is used.
"""

import shutil
from dataclasses import dataclass
from pathlib import Path

from context import GLIBC, MACHINES, TOP, Release, cached, conda_programs, run, say
from debian_archive import apt_get, file_names

GCC = "15.2.0"
NASM = "2.16.03"
BINUTILS = {"amd64": "2.46.1", "arm64": "2.45.1"}
CONDA_PLATFORMS = {"amd64": "linux-64", "arm64": "linux-aarch64"}

# Each archive that the program may link, and its package. The link map decides on the notices.
ARCHIVES = {
    "libevent_core.a": "libevent-dev",
    "libevent_extra.a": "libevent-dev",
    "libevent_pthreads.a": "libevent-dev",
    "libisal.a": "libisal-dev",
    "libjansson.a": "libjansson-dev",
    "liblz4.a": "liblz4-dev",
    "libpcre2-8.a": "libpcre2-dev",
    "libsnappy.a": "libsnappy-dev",
    "libyaml.a": "libyaml-dev",
    "libz.a": "zlib1g-dev",
    "libzstd.a": "libzstd-dev",
}
HEADER_ONLY = ("libxxhash-dev", "uthash-dev")
LOADED_AT_RUN_TIME = (
    "comerr-dev krb5-multidev libcurl4-openssl-dev libexpat1-dev libkrb5-dev libssl-dev".split()
)
COMPATIBILITY = TOP / "packaging/portable/arc4random.c"
RECIPE = "2"  # raise it after a change to fill(), to replace cached libraries


@dataclass(frozen=True)
class Toolchain:
    machine: str
    programs: Path
    libraries: Path  # the unpacked packages, with their .deb files at the top

    def tool(self, name: str) -> str:
        return f"{self.programs}/{self.machine}-conda-linux-gnu-{name}"

    @property
    def archives(self) -> Path:
        return self.libraries / f"usr/lib/{self.machine}-linux-gnu"


def compiler(architecture: str) -> Path:
    pins = {
        "gcc_impl": GCC,
        "libstdcxx-devel": GCC,
        "binutils_impl": BINUTILS[architecture],
        "sysroot": GLIBC,
    }
    platform = CONDA_PLATFORMS[architecture]
    return conda_programs(*(f"{name}_{platform}=={version}" for name, version in pins.items()))


def sysroot(architecture: str) -> Path:
    """A root directory with the old glibc."""
    return compiler(architecture).parent / f"{MACHINES[architecture]}-conda-linux-gnu/sysroot"


def build_isal(release: Release, architecture: str, chain: Toolchain) -> None:
    """Only its CRCs, which choose the processor's instructions at run time."""
    folder = release.scratch("isal")
    apt_get(release, architecture, "source", "libisal", cwd=folder)
    (source,) = folder.glob("libisal-*")
    settings = [f"host_cpu={chain.machine}", f"CC={chain.tool('gcc')} -fPIE -std=gnu17"]
    if architecture == "amd64":
        settings.append(f"AS={conda_programs(f'nasm=={NASM}')}/nasm")
    settings += [f"AR={chain.tool('ar')}", "STRIP_gcc=", "units=crc"]
    run("make", "-f", "Makefile.unx", *settings, "lib", cwd=source)
    shutil.copy(source / "bin/isa-l.a", chain.archives / "libisal.a")


def fill(release: Release, architecture: str, chain: Toolchain, packages: list[str]) -> None:
    apt_get(release, architecture, "download", *packages, cwd=chain.libraries)
    for package in chain.libraries.glob("*.deb"):
        run("dpkg-deb", "--extract", package, chain.libraries)
    for link in chain.archives.rglob("*.so"):
        link.unlink()
    build_isal(release, architecture, chain)
    run(chain.tool("gcc"), "-O2", "-fPIE", "-c", COMPATIBILITY, cwd=chain.archives)
    run(chain.tool("ar"), "rsD", "libevent_core.a", "arc4random.o", cwd=chain.archives)
    # Snappy is C++, which its pkg-config file does not say.
    runtime = run(chain.tool("gcc"), "-print-file-name=libstdc++.a").strip()
    shutil.copy(runtime, chain.archives)
    snappy = chain.archives / "pkgconfig/snappy.pc"
    snappy.write_text(snappy.read_text().replace("-lsnappy", "-lsnappy -l:libstdc++.a"))
    # zstd's pkg-config file names the parent directory.
    shutil.copy(chain.archives / "libzstd.a", chain.archives.parent)
    # conda's own specs would add its directory to the program's library path.
    (chain.archives / "builtin.specs").write_text(run(chain.tool("gcc"), "-dumpspecs"))
    # This note would make the loader reject processors below x86-64-v2, such as QEMU's default.
    startup = sysroot(architecture) / "usr/lib64/Scrt1.o"
    run(chain.tool("objcopy"), "-R", ".note.gnu.property", startup, chain.archives / startup.name)


def toolchain(release: Release, architecture: str) -> Toolchain:
    programs = compiler(architecture)
    packages = sorted({*ARCHIVES.values(), *HEADER_ONLY, *LOADED_AT_RUN_TIME})
    versions = file_names(release, architecture, "download", *packages)
    inputs = (RECIPE, NASM, str(programs), COMPATIBILITY.read_text(), *versions)
    with cached(f"libraries-{architecture}", *inputs) as (folder, is_new):
        chain = Toolchain(MACHINES[architecture], programs, folder)
        if is_new:
            say(f"preparing the libraries for {architecture}")
            fill(release, architecture, chain, packages)
    return chain


def cross_file(chain: Toolchain, source_prefix: str) -> str:
    """`source_prefix` is the path from the build directory to the sources."""
    headers = chain.libraries / "usr/include"
    compiling = [f"-isystem{headers}", f"-isystem{headers}/{chain.machine}-linux-gnu"]
    # Asserts name their file, which must not depend on the place of the build.
    compiling += [f"-ffile-prefix-map={prefix}/=" for prefix in (source_prefix, chain.libraries)]
    linking = [f"-B{chain.archives}", f"-specs={chain.archives}/builtin.specs"]
    linking += ["-static-libgcc", "-Wl,--gc-sections,-Map=ottla.map"]
    return f"""[binaries]
c = {["ccache", chain.tool("gcc")]}
ar = '{chain.tool("ar")}'
strip = '{chain.tool("strip")}'
pkgconfig = 'pkg-config'

[host_machine]
system = 'linux'
cpu_family = '{chain.machine}'
cpu = '{chain.machine}'
endian = 'little'

[properties]
needs_exe_wrapper = true
sys_root = '{chain.libraries}'
pkg_config_libdir = '{chain.archives}/pkgconfig'

[built-in options]
c_args = {compiling}
c_link_args = {linking}
"""
