"""Downloads Debian 12's packages of any architecture from this machine's mirrors.

apt runs with a state of its own, so it needs no root and changes nothing on the machine. Mirrors
drop a version when a security update replaces it, so the suite is pinned and the SBOM has the
versions.
"""

import functools
from pathlib import Path

from context import Failure, Release, run, shell

SUITE = "bookworm"
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


@functools.cache
def mirror(label: str) -> str:
    query = ("apt-get", "indextargets", "--format", "$(REPO_URI)", f"Label: {label}")
    if not run(*query):
        shell("logged", "as_root", "apt-get", "update")
    found = run(*query).split()
    if not found:
        raise Failure(f"apt has no source with the label {label}. A release is built on Debian.")
    return found[0]


def sources(kind: str = "deb") -> list[str]:
    suites = {"Debian": SUITE, "Debian-Security": f"{SUITE}-security"}
    return [
        f"{kind} [signed-by={KEYRING}] {mirror(label)} {suite} main"
        for label, suite in suites.items()
    ]


@functools.cache
def updated_state(folder: Path, architecture: str) -> list[str]:
    """apt's options for a state with current package lists and no installed package."""
    (folder / "lists/partial").mkdir(parents=True, exist_ok=True)
    (folder / "sources.list").write_text("\n".join([*sources(), *sources("deb-src"), ""]))
    (folder / "status").touch()
    settings = {
        "APT::Architecture": architecture,
        "APT::Architectures": architecture,
        "APT::Install-Recommends": "false",
        "Dir::Cache": folder,
        "Dir::Cache::pkgcache": "pkgcache.bin",
        "Dir::Etc::sourcelist": folder / "sources.list",
        "Dir::Etc::sourceparts": "-",
        "Dir::State::lists": folder / "lists",
        "Dir::State::status": folder / "status",
    }
    options = [f"--option={key}={value}" for key, value in settings.items()]
    run("apt-get", *options, "update", "--error-on=any")
    return options


def apt_get(release: Release, architecture: str, *words: str, cwd: Path | None = None) -> str:
    options = updated_state(release.work / f"apt-{architecture}", architecture)
    return run("apt-get", "-qq", *options, *words, cwd=cwd or release.work)


def file_names(release: Release, architecture: str, *words: str) -> list[str]:
    """The files that this apt-get command would download. Their names have the versions."""
    lines = apt_get(release, architecture, "--print-uris", *words).splitlines()
    return sorted(line.split()[1] for line in lines if line.startswith("'"))
