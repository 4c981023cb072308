"""The compiler and the static libraries of the portable program, as a cross file for Meson.

The compiler is Debian 12's GCC, which lacks a wrong-code bug of GCC 14 to 16, and the old glibc is
conda-forge's. The libraries are Debian 12's own archives, except ISA-L, which has none and is
compiled from Debian's source. Of this machine's headers and libraries, only those of GCC are used.
"""

import shutil
from dataclasses import dataclass
from pathlib import Path

from context import GLIBC, MACHINES, TOP, Release, cached, conda_programs, run, say, shell
from debian_archive import apt_get, file_names

GCC = "12"
NASM = "2.16.03"
COMPILER_PACKAGES = {
    "amd64": (f"gcc-{GCC}", f"libstdc++-{GCC}-dev"),
    "arm64": (f"gcc-{GCC}-aarch64-linux-gnu", f"libstdc++-{GCC}-dev-arm64-cross"),
}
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
    "libutf8proc.a": "libutf8proc-dev",
    "libyaml.a": "libyaml-dev",
    "libz.a": "zlib1g-dev",
    "libzstd.a": "libzstd-dev",
}
HEADER_ONLY = ("libxxhash-dev", "uthash-dev")
LOADED_AT_RUN_TIME = (
    "comerr-dev krb5-multidev libcurl4-openssl-dev libexpat1-dev libkrb5-dev libssl-dev".split()
)
COMPATIBILITY = TOP / "packaging/portable/newer_glibc.c"
RECIPE = "3"  # raise it after a change to fill(), to replace cached libraries


@dataclass(frozen=True)
class Toolchain:
    machine: str
    glibc: Path  # a root directory
    libraries: Path  # the unpacked packages, with their .deb files at the top

    def tool(self, name: str) -> str:
        return f"/usr/bin/{self.machine}-linux-gnu-{name}"

    def file_of_gcc(self, name: str) -> str:
        return run(self.tool(f"gcc-{GCC}"), f"-print-file-name={name}").strip()

    @property
    def gcc(self) -> list[str]:
        """Debian's compilers search their own glibc before that of --sysroot."""
        headers = [f"-isystem{self.file_of_gcc('include')}", f"-idirafter{self.glibc}/usr/include"]
        startup = [f"-B{self.archives}", f"-B{self.glibc}/usr/lib64"]
        return [self.tool(f"gcc-{GCC}"), f"--sysroot={self.glibc}", "-nostdinc", *headers, *startup]

    @property
    def archives(self) -> Path:
        return self.libraries / f"usr/lib/{self.machine}-linux-gnu"


def sysroot(architecture: str) -> Path:
    """A root directory with the old glibc."""
    programs = conda_programs(f"sysroot_{CONDA_PLATFORMS[architecture]}=={GLIBC}")
    return programs.parent / f"{MACHINES[architecture]}-conda-linux-gnu/sysroot"


def build_isal(release: Release, architecture: str, chain: Toolchain) -> None:
    """Only its CRCs, which choose the processor's instructions at run time."""
    folder = release.scratch("isal")
    apt_get(release, architecture, "source", "libisal", cwd=folder)
    (source,) = folder.glob("libisal-*")
    settings = [f"host_cpu={chain.machine}", f"CC={' '.join(chain.gcc)} -fPIE -std=gnu17"]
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
    run(*chain.gcc, "-O2", "-fPIE", "-c", COMPATIBILITY, cwd=chain.archives)
    # Snappy is C++, which its pkg-config file does not say.
    shutil.copy(chain.file_of_gcc("libstdc++.a"), chain.archives)
    snappy = chain.archives / "pkgconfig/snappy.pc"
    snappy.write_text(snappy.read_text().replace("-lsnappy", "-lsnappy -l:libstdc++.a"))
    # zstd's pkg-config file names the parent directory.
    shutil.copy(chain.archives / "libzstd.a", chain.archives.parent)
    # This note would make the loader reject processors below x86-64-v2, such as QEMU's default.
    startup = sysroot(architecture) / "usr/lib64/Scrt1.o"
    run(chain.tool("objcopy"), "-R", ".note.gnu.property", startup, chain.archives / startup.name)


def toolchain(release: Release, architecture: str) -> Toolchain:
    shell("install_packages", *COMPILER_PACKAGES[architecture])
    compiler = run("dpkg-query", "--show", *COMPILER_PACKAGES[architecture])
    packages = sorted({*ARCHIVES.values(), *HEADER_ONLY, *LOADED_AT_RUN_TIME})
    versions = file_names(release, architecture, "download", *packages)
    inputs = (RECIPE, NASM, GLIBC, compiler, COMPATIBILITY.read_text(), *versions)
    with cached(f"libraries-{architecture}", *inputs) as (folder, is_new):
        chain = Toolchain(MACHINES[architecture], sysroot(architecture), folder)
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
    linking = [f"{chain.archives}/{COMPATIBILITY.stem}.o", f"-L{chain.glibc}/usr/lib64"]
    linking += ["-static-libgcc", "-Wl,--gc-sections,-Map=ottla.map"]
    return f"""[binaries]
c = {["ccache", *chain.gcc]}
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
