"""Joins images of Docker's format in one OCI image layout.

Buildah's own conversion drops the health check, on which `docker compose up --wait` depends. Docker
also reads it from an OCI image, so it stays in the configuration here.
"""

import gzip
import hashlib
import json
from pathlib import Path
from typing import Any

MEDIA = "application/vnd.oci.image"
CONFIGURATION = ("architecture", "config", "created", "history", "os", "rootfs")
Json = dict[str, Any]


def add_blob(layout: Path, kind: str, data: bytes) -> Json:
    digest = hashlib.sha256(data).hexdigest()
    (layout / "blobs/sha256" / digest).write_bytes(data)
    return {"mediaType": f"{MEDIA}.{kind}", "digest": f"sha256:{digest}", "size": len(data)}


def document(kind: str, **fields: Any) -> bytes:
    return json.dumps({"schemaVersion": 2, "mediaType": f"{MEDIA}.{kind}", **fields}).encode()


def add_document(layout: Path, kind: str, **fields: Any) -> Json:
    return add_blob(layout, kind, document(kind, **fields))


def add_image(layout: Path, folder: Path) -> Json:
    def read(digest: str) -> bytes:
        return (folder / digest.removeprefix("sha256:")).read_bytes()

    manifest = json.loads((folder / "manifest.json").read_text())
    original = json.loads(read(manifest["config"]["digest"]))
    settings = {key: original[key] for key in CONFIGURATION}
    settings["config"]["Hostname"] = ""  # that of a container of the build
    packed = (gzip.compress(read(digest), 6, mtime=0) for digest in settings["rootfs"]["diff_ids"])
    layers = [add_blob(layout, "layer.v1.tar+gzip", data) for data in packed]
    config = add_blob(layout, "config.v1+json", json.dumps(settings).encode())
    descriptor = add_document(layout, "manifest.v1+json", config=config, layers=layers)
    return descriptor | {"platform": {key: settings[key] for key in ("architecture", "os")}}


def write(layout: Path, images: list[Path], version: str) -> None:
    """Each image is a folder of Buildah's dir: transport, with uncompressed layers."""
    (layout / "blobs/sha256").mkdir(parents=True)
    manifests = [add_image(layout, folder) for folder in images]
    index = add_document(layout, "index.v1+json", manifests=manifests)
    index["annotations"] = {"org.opencontainers.image.ref.name": f"ottla:{version}"}
    (layout / "index.json").write_bytes(document("index.v1+json", manifests=[index]))
    (layout / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
