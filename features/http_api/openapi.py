"""Writes the OpenAPI document of the JSON API as a C string: openapi.py VERSION OUTPUT."""

import json
import pathlib
import re
import sys

from openapi_clients import client_paths
from openapi_cluster import cluster_paths, diagnostic_paths, reassignment_paths
from openapi_copies import backup_paths, mirror_paths
from openapi_groups import group_paths, transaction_paths
from openapi_mqtt import mqtt_paths
from openapi_security import security_paths
from openapi_shared import ERROR, LOSSES
from openapi_terms import TEXT, Json, as_json, members
from openapi_topics import queue_paths, record_paths, topic_paths


def document(version: str) -> Json:
    """The whole document."""
    paths: Json = {}
    for part in (
        cluster_paths,
        reassignment_paths,
        diagnostic_paths,
        topic_paths,
        record_paths,
        queue_paths,
        group_paths,
        client_paths,
        transaction_paths,
        backup_paths,
        mirror_paths,
        mqtt_paths,
        security_paths,
    ):
        for path, operations in part().items():
            for method, described in operations.items():
                described["tags"] = [part.__name__.removesuffix("_paths")]
                described["operationId"] = "_".join([method, *re.findall("[a-z]+", path)])
            names = re.findall("{(.*?)}", path)
            parameters = [
                {"name": name, "in": "path", "required": True, "schema": TEXT} for name in names
            ]
            paths[path] = {**operations, "parameters": parameters}
    failure = members(error=ERROR, losses_=LOSSES)
    return {
        "openapi": "3.1.0",
        "info": {"title": "Ottla", "version": version},
        "servers": [{"url": "/api/v1"}],
        "security": [{}, {"basic": []}, {"bearer": []}],
        "paths": paths,
        "components": {
            "responses": {
                "Error": {"description": "An error.", "content": as_json(failure)},
                "TooLarge": {
                    "description": "The request is too large. A body above 1 MiB gets HTML.",
                    "content": as_json(members(error=ERROR)) | {"text/html": {}},
                },
            },
            "securitySchemes": {
                scheme: {"type": "http", "scheme": scheme} for scheme in ("basic", "bearer")
            },
        },
    }


def main() -> None:
    """Writes the C file."""
    version, output = sys.argv[1:]
    text = json.dumps(document(version), separators=(",", ":"))
    pathlib.Path(output).write_text(f"const char api_openapi_document[] = {json.dumps(text)};\n")


if __name__ == "__main__":
    main()
