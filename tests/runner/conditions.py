"""The build and the number of shards that a test's brokers have.

--sanitizer, --shards and `coverage` change them for all selected tests. Without those, the layers
`sanitize` and `threads` bring further runs of the other layers' tests, which tests/tiers.txt names.
"""

from dataclasses import replace

import catalog
import tags
from layer_table import LAYERS, UsageError

SHARDS = 4  # of the further runs; the default follows the cores, which are often two
VARIANTS = {"address": "sanitize", "thread": "threads"}
# {tier: [(build, rule of tests/tiers.txt, the tier whose tests run again)]}
REPEATS = {
    "ci": [("sanitize", "sample", "ci")],
    "nightly": [("sanitize", "address", "full"), ("threads", "thread", "full")],
}
# A sanitizer changes time and memory use, and coverage changes time.
MEASURING = {"realtime", "uninstrumented"}
# These build or package programs of their own, or run none.
OWN_PROGRAMS = ("lint", "fuzz", "containers", "release", "systems", "planted", "search")


def takes(test, variant):
    if test.layer in OWN_PROGRAMS or (variant and test.tags & MEASURING):
        return False
    return not variant or LAYERS[test.layer].variant in ("", variant)


def named_by(rule, layers, tier):
    """The tier's tests that have this rule in tests/tiers.txt."""
    ruled = {layer for kind, layer, _, _ in tags.rules() if kind == rule}
    tests = [test for layer in layers if layer in ruled for test in catalog.tests_of(layer)]
    return [one for one in tests if one.is_in(tier) and tags.has_rule(rule, one.layer, one.name)]


def further_runs(layers, tier):
    return [
        replace(test, variant=variant, shards=SHARDS)
        for variant, rule, source in REPEATS.get(tier, ())
        if variant in layers
        for test in named_by(rule, layers, source)
        if takes(test, variant) and "asan" not in test.tags
    ]


def apply(tests, layers, options):
    """The runs of the selected tests."""
    if not (options.variant or options.shards):
        return tests + further_runs(layers, options.tier)
    for layer in set(options.layers) & set(OWN_PROGRAMS):
        raise UsageError(f"the layer {layer} takes no other build or number of shards")
    return [
        replace(test, variant=options.variant, shards=options.shards)
        for test in tests
        if takes(test, options.variant)
    ]


def options_of(test):
    """The words of scripts/test that run the test in the same way."""
    names = [name for name, variant in VARIANTS.items() if variant == test.variant]
    words = ["--sanitizer", *names] if names else []
    return words + (["--shards", str(test.shards)] if test.shards else [])
