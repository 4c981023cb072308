"""Fetches the libraries that the console bundles, as package-lock.json pins them.

This replaces `npm ci` for the build, because Debian's npm needs some 350 further packages.
"""

import base64
import hashlib
import http.client
import io
import json
import os
import re
import shutil
import tarfile
import tempfile
import urllib.request
from pathlib import Path
from typing import NamedTuple

from workspace import Failure, run

TIMEOUT_S = 60
MAX_BYTES = 32 << 20


class Library(NamedTuple):
    name: str
    version: str
    integrity: str
    folder: Path


def locked(work: Path) -> list[Library]:
    packages = json.loads((work / "package-lock.json").read_text())["packages"]
    return [
        Library(path.rpartition("node_modules/")[2], one["version"], one["integrity"], work / path)
        for path, one in packages.items()
        if path and not one.get("dev")
    ]


def debian_default_registry() -> str:
    """The default of Debian's npm, read from its package without installing it."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        run(folder, "apt-get", "download", "npm")
        run(folder, "dpkg", "--extract", str(next(folder.glob("*.deb"))), ".")
        # The file's place depends on npm's version.
        text = "".join(path.read_text("utf-8") for path in folder.rglob("definitions.js"))
    found = re.search(r"\('registry', \{\s*default: '([^']+)'", text)
    if found is None:
        raise Failure("the npm package names no default")
    return found[1]


def registry(work: Path) -> str:
    """The registry that npm would use on this machine."""
    given = os.environ.get("npm_config_registry") or os.environ.get("NPM_CONFIG_REGISTRY")
    try:
        if not given and shutil.which("npm") is not None:
            given = run(work, "npm", "--silent", "config", "get", "registry").strip()
        return (given or debian_default_registry()).rstrip("/")
    except Failure as cause:
        raise Failure(
            f"Cannot find the npm registry. Set NPM_CONFIG_REGISTRY, or install npm.\n{cause}"
        ) from None


def download(library: Library, source: str) -> bytes:
    url = f"{source}/{library.name}/-/{library.name.split('/')[-1]}-{library.version}.tgz"
    try:
        with urllib.request.urlopen(url, timeout=TIMEOUT_S) as response:
            archive: bytes = response.read(MAX_BYTES)
    except (OSError, ValueError, http.client.HTTPException) as error:
        raise Failure(f"Cannot download {url}: {error}") from None
    if "sha512-" + base64.b64encode(hashlib.sha512(archive).digest()).decode() != library.integrity:
        raise Failure(f"{url} does not have the checksum in package-lock.json.")
    return archive


def unpack(archive: bytes, folder: Path) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    with tarfile.open(fileobj=io.BytesIO(archive)) as members:
        for member in members:
            parts = Path(member.name).parts[1:]
            content = members.extractfile(member) if member.isfile() else None
            if content is not None and ".." not in parts:
                path = folder.joinpath(*parts)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(content.read())


def fetch(work: Path) -> None:
    """Downloads the libraries that are missing or have changed."""
    source = ""
    for library in locked(work):
        stamp = library.folder / ".integrity"
        if not stamp.exists() or stamp.read_text() != library.integrity:
            source = source or registry(work)
            unpack(download(library, source), library.folder)
            stamp.write_text(library.integrity)
