#!/usr/bin/env python3
"""A release's keys, flags, APIs, routes, metrics and scripts are all still there."""

import csv
import fnmatch
import io
import json
import os
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import releases

import cases
import metrics
from client import Client
from kcat import kcat
from ottla import TOP, Broker

CURRENT = os.environ.get("OTTLA_BIN") or os.path.join(TOP, "build", "ottla")
KEYS = "broker/config/keys.tsv"
LEVELS = "broker/metadata/format_level.h"
STATUSES = ("rejected", "ignored", "supported")
# Corrections that the manual lists: values that never worked, and updates that had no effect.
# They apply only to releases before 0.3.0.
CORRECTED = {
    "valid": ("*num.partitions", "offset.metadata.max.bytes", "max.connections.per.ip.overrides"),
    "update": (
        "listener*",
        "principal.builder.class",
        "sasl.*",
        "ssl.[cep]*",
        "ssl.*manager.algorithm",
        "ssl.secure.random.implementation",
    ),
}
# The new values of keys that 0.4.0 widened. They apply only to releases before it.
WIDENED = {
    ("segment.bytes", "valid", "[14,...]"),
    ("ottla.mqtt.access.rules", "update", "cluster-wide"),
    ("ottla.mqtt.max.subscriptions", "default", "100000"),
    ("ottla.mqtt.max.subscriptions", "valid", "[0,...,100000]"),
}
FLAG = re.compile(r"(?<![\w-])(?:--[a-z][\w.-]*\w|-[a-zA-Z](?=,))")
PROSE = ("description", "summary", "title", "example", "examples", "tags")
LIMITS = ("maximum", "maxLength", "maxItems", "minimum", "minLength", "minItems", "enum", "pattern")


def key_table(text):
    rows = csv.DictReader(io.StringIO(text), delimiter="\t", quoting=csv.QUOTE_NONE)
    table = {(row["scope"], row["name"]): row for row in rows}
    for row in table.values():  # the releases had one mark for both
        row["update"] = row["update"].replace("cluster-only", "cluster-wide")
    return table


def key_changes(old, new, corrected, widened):
    for column in ("type", "default", "valid", "update", "broker_synonyms"):
        is_corrected = any(fnmatch.fnmatch(old["name"], one) for one in corrected.get(column, ()))
        is_widened = (old["name"], column, new[column]) in widened
        if old[column] != new[column] and not is_corrected and not is_widened:
            yield f"{old['name']}: {column} {old[column]} is now {new[column]}"
    if STATUSES.index(new["status"]) < STATUSES.index(old.get("status", "rejected")):
        yield f"{old['name']} is now {new['status']}"


def keys(release):
    old = key_table(release.git("show", f"{release.commit}:{KEYS}"))
    new = key_table(Path(TOP, KEYS).read_text())
    del old["broker", "flush.policy"]  # removed, with a step in the changelog
    assert len(old) > 400 and not old.keys() - new.keys(), old.keys() - new.keys()
    corrected = CORRECTED if release.level < 6 else {}
    widened = WIDENED if release.level < 7 else ()
    changes = [one for key in old for one in key_changes(old[key], new[key], corrected, widened)]
    assert not changes, changes
    return f"{len(old)} keys"


def frozen_levels(release):
    """No format is added to a level of the release, or moves to another one."""

    def formats(header):
        found = re.findall(r"(FORMAT_LEVEL_\w+) = (\d+)", header)
        return {(name, int(level)) for name, level in found if int(level) <= release.level}

    old = formats(release.git("show", f"{release.commit}:{LEVELS}"))
    new = formats(Path(TOP, LEVELS).read_text())
    assert max(level for _, level in old) == release.level and old == new, old ^ new


def output(binary, *words):
    done = subprocess.run([binary, *words], capture_output=True, text=True, timeout=60)
    return done.stdout + done.stderr


def flags(release):
    listing = output(release, "help", "all") if release.level >= 8 else output(release, "--help")
    names = re.findall(r"^  (?:ottla |(?=kafka-))([a-z][a-z-]+)", listing, re.M)
    overview = output(CURRENT, "help", "all")
    assert "server" in names and not [name for name in names if name not in overview]
    count = 0
    for name in {*names} - {"container-health", "kafka-server-stop"}:
        old, new = ({*FLAG.findall(output(one, name, "--help"))} for one in (release, CURRENT))
        if output(release, name, "--help") == output(release, "--help"):  # one text for all
            new = {*FLAG.findall(overview)}
        assert old <= new, (name, old - new)
        count += len(old)
    assert count >= (10 if release.is_first else 300), count
    return f"{count} flags"


def scripts(release):
    listed = release.git("ls-tree", release.commit, "scripts/", "bench/", ".ci/").splitlines()
    paths = [line.split("\t")[1] for line in listed if line.startswith("100755")]
    assert "scripts/run" in paths
    for path in paths:
        assert os.access(Path(TOP, path), os.X_OK), path
        if path.startswith("scripts/"):
            usage = release.git("show", f"{release.commit}:{path}").partition("\nset -")[0]
            text = Path(TOP, path).read_text()
            words = re.findall(r"--[a-z-]+|OTTLA_\w+", usage)
            missing = [word for word in words if word not in text]
            assert not missing, (path, missing)


def ask_both(release, ask):
    """What `ask` finds at a broker of the release, and at one of this build."""
    for binary in (release, CURRENT):
        broker = Broker(metrics.listener())
        broker.binary = binary
        with broker:
            found = ask(broker)
        yield found


def api_versions(release):
    def ask(broker):
        with Client(broker.port) as client:
            apis = client.call("ApiVersions", 0)["apiKeys"]
        return {(a["apiKey"], v) for a in apis for v in range(a["minVersion"], a["maxVersion"] + 1)}

    old, new = ask_both(release, ask)
    assert len(old) > 100 and old <= new, old - new


def metric_names(release):
    def ask(broker):
        kcat(broker.bootstrap, "-P", "-t", "t", lines=["one"])
        scrape = metrics.Scrape(broker)
        labels = {(name, label) for name, labels, _ in scrape.samples for label in labels}
        return labels | set(re.findall(r"^# TYPE (.*)$", scrape.text, re.M))

    old, new = ask_both(release, ask)
    assert len(old) > 40 and old <= new, old - new
    return f"{len(old)} metrics and labels"


def resolved(node, document):
    """The node with its references replaced, and its parameters by name."""
    if isinstance(node, list):
        items = [resolved(one, document) for one in node]
        are_parameters = all(isinstance(one, dict) and "in" in one for one in items)
        return {one["name"]: one for one in items} if items and are_parameters else items
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        _, _, kind, name = node["$ref"].split("/")
        return resolved(document["components"][kind][name], document)
    return {key: resolved(value, document) for key, value in node.items() if value != []}


def is_compatible(key, old, new, is_request):
    """For a keyword of a schema. A request may allow more, and a response may promise more."""
    if key == "required" and isinstance(old, list):
        return {*new} <= {*old} if is_request else {*old} <= {*new}
    if key == "enum":
        return {*old} <= {*new}
    if key in LIMITS and is_request and key != "pattern":
        return new >= old if key.startswith("max") else new <= old
    return old == new


def breaks(old, new, path):
    is_request = "responses" not in path
    if isinstance(old, list) and isinstance(new, list) and isinstance(old[0], dict):
        old, new = dict(enumerate(old)), dict(enumerate(new))
    if not isinstance(old, dict) or not isinstance(new, dict):
        if not is_compatible(path[-1], old, new, is_request):
            yield f"{path}: {old} is now {new}"
        return
    has_names = path[-1] in ("properties", "parameters")
    for key in old.keys() - (() if has_names else PROSE):
        if key in new:
            yield from breaks(old[key], new[key], (*path, key))
        elif has_names or not (is_request and key in ("required", *LIMITS)):
            yield f"{path}: {key} is gone"
    for key in new.keys() - old.keys() if is_request else ():
        if new[key].get("required") is True if has_names else key in ("required", *LIMITS):
            yield f"{path}: {key} is a new requirement"


def routes(release):
    def ask(broker):
        document = json.loads(metrics.get(broker, "/api/v1/openapi.json")[1])
        return resolved(document["paths"], document)

    old, new = ask_both(release, ask)
    found = list(breaks(old, new, ("paths",)))
    assert len(old) > 20 and not found, "\n".join(found)
    for path, methods in old.items():
        assert list(breaks(methods, {}, ("paths", path))), f"the removal of {path} would pass"
    return f"{len(old)} paths"


if __name__ == "__main__":
    cases.main(
        "upgrade",
        releases.for_each(keys=keys, flags=flags, scripts=scripts, api_versions=api_versions)
        | releases.for_later(metrics=metric_names, routes=routes)
        | releases.for_levels(7, frozen_levels=frozen_levels),
    )
