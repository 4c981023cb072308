"""The third-party code in the program, from the linker's map: its notices and its SBOM."""

import json
import re
import shutil
from pathlib import Path

from context import GLIBC, TOP, Failure, Release, conda_programs, run
from cross_toolchain import ARCHIVES, GCC, HEADER_ONLY, Toolchain, toolchain

SYFT = "syft==1.44.0"
RUNTIME_ARCHIVES = {"libc_nonshared.a", "libgcc.a", "libgcc_eh.a", "libstdc++.a"}
RUNTIME_LICENSE = "GPL-3.0-with-GCC-exception"
INTRODUCTION = f"""Ottla is under the Apache License 2.0. The program also contains the code below.

Each library's text is that of its Debian source package, so it also covers tools and tests that are
not in the program. Where a library offers a choice, Ottla uses it under the BSD license.

==== glibc {GLIBC}: startup code

Copyright (C) Free Software Foundation, Inc. Under the GNU Lesser General Public License 2.1 or
later, with unlimited permission to link these files into other programs.

==== GCC {GCC}: libgcc and libstdc++

Copyright (C) Free Software Foundation, Inc. Under the GNU General Public License 3 or later, with
this exception:

"""


def packages(chain: Toolchain, build: Path) -> list[Path]:
    """The Debian packages with code in the program. Ottla's own archives have relative paths."""
    linked = set(re.findall(r"(?m)^/.*?([^/\s]+\.a)\(", (build / "ottla.map").read_text()))
    if unknown := linked - RUNTIME_ARCHIVES - set(ARCHIVES):
        raise Failure(f"Add {', '.join(sorted(unknown))} to ARCHIVES in cross_toolchain.py.")
    names = {ARCHIVES[name] for name in linked - RUNTIME_ARCHIVES} | set(HEADER_ONLY)
    return [next(chain.libraries.glob(f"{name}_*.deb")) for name in sorted(names)]


def copyright_path(package: Path) -> str:
    return f"usr/share/doc/{package.name.partition('_')[0]}/copyright"


def notices(chain: Toolchain, build: Path) -> str:
    terms = Path(f"/usr/share/doc/gcc-{GCC}-base/copyright").read_text()
    (exception,) = re.findall(r"(?s)GCC RUNTIME LIBRARY EXCEPTION.*?the license of GCC\.\n", terms)
    text: str = INTRODUCTION + exception
    for package in packages(chain, build):
        title = run("dpkg-deb", "-W", "--showformat=${source:Package} ${source:Version}", package)
        text += f"\n==== {title}\n\n{(chain.libraries / copyright_path(package)).read_text()}"
    return text + "\n==== The web console\n\n"


def write_inventory(chain: Toolchain, build: Path, folder: Path) -> None:
    """No scanner sees a static library, so this lays out their package managers' records."""
    found = packages(chain, build)
    stanzas = (run("dpkg-deb", "--field", package) for package in found)
    files = {
        "var/lib/dpkg/status": "".join(f"{one}Status: install ok installed\n\n" for one in stanzas),
        "etc/os-release": 'ID=debian\nVERSION_ID="12"\n',
        **{path: (chain.libraries / path).read_text() for path in map(copyright_path, found)},
    }
    runtime = (f"libgcc-{GCC}-dev", f"libstdc++-{GCC}-dev")
    suffix = "-arm64-cross" if chain.machine == "aarch64" else ""
    files["var/lib/dpkg/status"] += run("dpkg-query", "-s", *(name + suffix for name in runtime))
    for name in runtime:
        files[f"usr/share/doc/{name}{suffix}/copyright"] = f"License: {RUNTIME_LICENSE}\n"
    for path, text in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text)
    shutil.copy(TOP / "console/package-lock.json", folder)


def sbom(release: Release) -> None:
    syft = conda_programs(SYFT) / "syft"
    naming = ("--source-name=ottla", f"--source-version={release.version}")
    settings = {"SYFT_CHECK_FOR_APP_UPDATE": "false", "SYFT_FILE_METADATA_SELECTION": "none"}
    for architecture in release.architectures:
        folder = release.scratch("inventory")
        write_inventory(toolchain(release, architecture), release.work / architecture, folder)
        scan = run(syft, "scan", "dir:.", "-o", "cyclonedx-json", *naming, cwd=folder, env=settings)
        document = json.loads(scan)
        del document["serialNumber"]  # optional, and random
        document["metadata"]["timestamp"] = release.date
        path = release.output / f"{release.name(architecture)}.cdx.json"
        path.write_text(json.dumps(document, indent=1) + "\n")
