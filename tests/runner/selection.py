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
        # The tag `ci` takes tests from layers of the slower tiers.
        limit = "ecosystem" if options.tier in ("ci", "changed") else options.tier
        layers = [layer for layer in layers if is_within(LAYERS[layer].tier, limit)]
    if os.environ.get("OTTLA_CONSOLE") == "false":
        if layers == ["console"]:
            raise UsageError("the console layer needs a build with the console")
        layers = [layer for layer in layers if layer != "console"]
    return layers


@functools.cache
def uses_seed(script):
    return bool(USES_SEED.search(script.read_text()))


def in_tier(tests, options):
    """The tier's part of the tests of one layer."""
    tier = options.tier
    if tier == "nightly":
        return [
            test
            for test in tests
            if test.tier == tier
            or test.is_linter
            or (test.kind == "script" and uses_seed(test.source))
        ]
    if tier in ("layers", "changed"):
        found = [test for test in tests if test.tier != "nightly"]
    else:
        found = [test for test in tests if test.is_in(tier)]
    if found or not (options.layers or options.reference):
        return found
    # The layer is named, but lies outside the tier.
    if options.is_full_size:
        return [test for test in tests if "nightly" not in test.tags]
    return [test for test in tests if not test.tags & {"slow", "realtime"}]


def select(options):
    layers = layers_of(options)
    found = [test for layer in layers for test in in_tier(catalog.tests_of(layer), options)]
    if options.tier == "changed":
        found = changes.affected(found, changes.since(options.revision))
    found = conditions.apply(found, layers, options)
    found = [test for test in found if test.matches(options.only)]
    if not found:
        what = f"has '{options.only}' in its name" if options.only else "is selected"
        where = f"tier: {options.tier}; searched: {' '.join(layers)}"
        raise UsageError(f"no test {what} ({where}). {LAYER_LIST}")
    return found
