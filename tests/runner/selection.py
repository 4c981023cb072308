"""Selects the tests of a run by its tier, layers and filter."""

import functools
import os
import re

import catalog
import changes
import conditions
from layer_table import LAYERS, WITH_REFERENCE, UsageError, is_within
from options import LAYER_LIST

USES_SEED = re.compile(r"\.seed\b|\brandom\.[a-z]")


def layers_of(options):
    layers = list(options.layers or (WITH_REFERENCE if options.reference else LAYERS))
    if not options.layers and not options.reference:
        # The tag `ci` takes tests from layers of the full tier.
        limit = "full" if options.tier in ("ci", "changed") else options.tier
        layers = [layer for layer in layers if is_within(LAYERS[layer].tier, limit)]
    if os.environ.get("OTTLA_CONSOLE") == "false":
        if layers == ["console"]:
            raise UsageError("the console layer needs a build with the console")
        layers = [layer for layer in layers if layer != "console"]
    return layers


@functools.cache
def uses_seed(script):
    return bool(USES_SEED.search(script.read_text()))


def in_tier(tests, tier, is_named):
    """The tier's part of the tests of one layer."""
    if tier == "nightly":
        return [
            test
            for test in tests
            if test.tier == tier or (test.kind == "script" and uses_seed(test.source))
        ]
    found = [test for test in tests if is_within(test.tier, tier)]
    if found or not is_named:
        return found
    return [test for test in tests if tier == "full" or not test.tags & {"slow", "realtime"}]


def select(options):
    layers, found = layers_of(options), []
    tier = "full" if options.tier == "changed" else options.tier
    for layer in layers:
        found += in_tier(catalog.tests_of(layer), tier, options.layers or options.reference)
    if options.tier == "changed":
        found = changes.affected(found, changes.since(options.revision))
    found = [test for test in found if test.matches(options.only)]
    found = conditions.apply(found, layers, options)
    if not found:
        what = f"has '{options.only}' in its name" if options.only else "is selected"
        where = f"tier: {options.tier}; searched: {' '.join(layers)}"
        raise UsageError(f"no test {what} ({where}). {LAYER_LIST}")
    return found
