#!/usr/bin/env python3
"""The last release's keys, flags, APIs, routes, metrics and scripts are all still there."""

import csv
import io
import json
import os
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import releases
from client import Client
from clusters import FLOOR
from kcat import kcat
from ottla import TOP, Broker

CURRENT = os.environ.get("OTTLA_BIN") or os.path.join(TOP, "build", "ottla")
KEYS = "broker/config/keys.tsv"
LEVELS = "broker/metadata/format_level.h"
STATUSES = ("rejected", "ignored", "supported")
FLAG = re.compile(r"(?<![\w-])(?:--[a-z][\w.-]*\w|-[a-zA-Z](?=,))")
PROSE = ("description", "summary", "title", "example", "examples", "tags")
LIMITS = ("maximum", "maxLength", "maxItems", "minimum", "minLength", "minItems", "enum", "pattern")


def key_table(text):
    rows = csv.DictReader(io.StringIO(text), delimiter="\t", quoting=csv.QUOTE_NONE)
    return {(row["scope"], row["name"]): row for row in rows}


def key_changes(old, new):
    for column in ("type", "default", "valid", "update", "broker_synonyms"):
        if old[column] != new[column]:
            yield f"{old['name']}: {column} {old[column]} is now {new[column]}"
    if STATUSES.index(new["status"]) < STATUSES.index(old["status"]):
        yield f"{old['name']} is now {new['status']}"


def keys(release):
    old = key_table(release.git("show", f"{release.commit}:{KEYS}"))
    new = key_table(Path(TOP, KEYS).read_text())
    # These changes have a step in the changelog.
    del old["broker", "flush.policy"]
    old["broker", "default.replication.factor"]["default"] = "3"
    for scope in "broker", "topic":
        old[scope, "ottla.delayed.delivery.enable"]["default"] = "true"
    for name, default in ("retry.backoff.ms", "1000"), ("isolation.level", "read_committed"):
        row = old.get(("group", "share." + name)) or old["group", "ottla.share." + name]
        row |= {"default": default, "broker_synonyms": "ottla.share." + name}
    assert len(old) > 400 and not old.keys() - new.keys(), old.keys() - new.keys()
    changes = [one for key in old for one in key_changes(old[key], new[key])]
    assert not changes, changes
    return f"{len(old)} keys"


def frozen_levels(release):
    """No format is added to a level of the release, or moves to another one."""

    def formats(header):
        found = re.findall(r"(FORMAT_LEVEL_\w+) = (\d+)", header)
        return {name: int(level) for name, level in found}

    old = formats(release.git("show", f"{release.commit}:{LEVELS}"))
    new = formats(Path(TOP, LEVELS).read_text())
    assert max(old.values()) == release.level and new.pop("FORMAT_LEVEL_FLOOR") <= release.level
    # Names below the floor are only about stored data.
    changed = {name for name, level in new.items() if FLOOR <= level <= release.level} - {*old}
    changed |= {name for name in old.keys() & new.keys() if old[name] != new[name]}
    assert not changed, changed


def output(binary, *words):
    done = subprocess.run([binary, *words], capture_output=True, text=True, timeout=60)
    return done.stdout + done.stderr


def flags(release):
    listing = output(release, "help", "all")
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
    assert count >= 300, count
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
    chosen = {one.__name__: one for one in (keys, flags, scripts, api_versions, routes)}
    chosen |= {"metrics": metric_names, "frozen_levels": frozen_levels}
    cases.main("upgrade", releases.for_last(**chosen))
