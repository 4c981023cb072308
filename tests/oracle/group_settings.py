"""Scenes for group configs: edge values of every key, and mutations of valid requests."""

import csv
import os

import mutations
from ottla import TOP
from topics import DELETE, SET

GROUP, APPEND = 32, 2
NUMBERS = (-1, 0, 1, 2, 3, 10, 11, 20, 21, 99, 100, 999, 1000, 4000, 4001, 4999, 5000, 14999, 15000)
NUMBERS += (15001, 44999, 45000, 60000, 60001, 600000, 600001, 2**31 - 1, 2**31, " +050000 ", "1.0")
DURATIONS = (
    "PT1H",
    "pt1h",
    "P1DT2H3M4.5S",
    "PT1H-1M",
    "-PT1H",
    "PT0S",
    "P",
    "P1DT",
    "P1W",
    "",
    "1",
)
TEXTS = {
    "share.auto.offset.reset": (
        *("earliest", "latest", " latest ", "Earliest", "none", "by_duration"),
        *("by_duration:" + duration for duration in DURATIONS),
    ),
    "share.isolation.level": ("read_committed", "read_uncommitted", "READ_COMMITTED"),
    "errors.deadletterqueue.topic.name": ("dlq.a", "other", "__dlq", "_dlq", "bad name!"),
    "streams.assignor.name": ("sticky", "Sticky", "uniform"),
    "streams.rack.aware.assignment.tags": ("a", "a, b", "a,a", "a,,b"),
}


def kafkas_keys():
    with open(os.path.join(TOP, "broker", "config", "keys.tsv")) as file:
        rows = list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
    return [row for row in rows if row["scope"] == "group" and not row["name"].startswith("ottla.")]


def resource(group, key, value, operation=SET):
    config = {"name": key, "value": value, "configOperation": operation}
    return {"resourceType": GROUP, "resourceName": group, "configs": [config]}


def describe(world, group, keys=None):
    wanted = {"resourceType": GROUP, "resourceName": group, "configurationKeys": keys}
    world.pair.call("DescribeConfigs", 4, resources=[wanted], includeSynonyms=True)


def group_config_values(world):
    pair = world.pair
    for row in kafkas_keys():
        key, group = row["name"], world.fresh("configured")
        values = ("true", "FALSE", "yes") if row["type"] == "boolean" else TEXTS.get(key, NUMBERS)
        changes = [(str(value), SET) for value in (*values, "")]
        for value, operation in (*changes, ("a", APPEND), (None, SET)):
            pair.note = f"{key}={value}, operation {operation}"
            pair.call(
                "IncrementalAlterConfigs", 1, resources=[resource(group, key, value, operation)]
            )
        describe(world, group)
        pair.call("ListConfigResources", 1, resourceTypes=[GROUP])
        whole = resource(group, "share.delivery.count.limit", "3")
        del whole["configs"][0]["configOperation"]
        pair.call("AlterConfigs", 2, resources=[whole])
        describe(world, group)
        deletion = resource(group, "share.delivery.count.limit", None, DELETE)
        pair.call("IncrementalAlterConfigs", 1, resources=[deletion])
        pair.call("ListConfigResources", 1, resourceTypes=[GROUP])
    describe(world, "")


def alter_group_configs(world):
    changed = resource(world.fresh("configured"), "share.auto.offset.reset", "earliest")
    return "IncrementalAlterConfigs", {"resources": [changed], "validateOnly": True}


def unregister_controller(world):
    return "UnregisterController", {"controllerId": 7}


def mutated_group_configs(world):
    mutations.mutated_requests(world, (alter_group_configs, unregister_controller))
