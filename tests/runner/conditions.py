"""The build, the number of shards and the injected delays that a test's brokers have.

--sanitizer, --shards, --delays and `coverage` change them for all selected tests. Without those,
ci and nightly have further runs of the tests that tests/tiers.txt names. Those under a sanitizer
need the layer `sanitize` or `threads` to be selected.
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
# A sanitizer changes time and memory use, and coverage and delays change time.
MEASURING = {"realtime", "uninstrumented"}
# These build or package programs of their own, or run none.
OWN_PROGRAMS = ("lint", "fuzz", "containers", "release", "systems", "planted", "search")
TIMED_LAYERS = ("scale", "aged")


def takes(test, variant):
    if test.layer in OWN_PROGRAMS or (variant and test.tags & MEASURING):
        return False
    return not variant or LAYERS[test.layer].variant in ("", variant)


def takes_delays(test):
    return test.kind != "meson" and test.layer not in TIMED_LAYERS and not test.tags & MEASURING


def named_by(rule, layers, tier):
    """The tier's tests that have this rule in tests/tiers.txt."""
    ruled = {layer for kind, layer, _, _ in tags.rules() if kind == rule}
    tests = [test for layer in layers if layer in ruled for test in catalog.tests_of(layer)]
    return [one for one in tests if one.is_in(tier) and tags.has_rule(rule, one.layer, one.name)]


def further_runs(layers, tier):
    delayed = named_by("delays", layers, "ci") if tier == "nightly" else []
    return [replace(test, has_delays=True) for test in delayed if takes_delays(test)] + [
        replace(test, variant=variant, shards=SHARDS)
        for variant, rule, source in REPEATS.get(tier, ())
        if variant in layers
        for test in named_by(rule, layers, source)
        if takes(test, variant) and "asan" not in test.tags
    ]


def apply(tests, layers, options):
    """The runs of the selected tests."""
    if not (options.variant or options.shards or options.delays):
        return tests + ([] if options.reference else further_runs(layers, options.tier))
    for layer in set(options.layers) & set(OWN_PROGRAMS):
        raise UsageError(f"the layer {layer} takes no other build, shards or delays")
    return [
        replace(test, variant=options.variant, shards=options.shards, has_delays=options.delays)
        for test in tests
        if takes(test, options.variant) and (takes_delays(test) or not options.delays)
    ]


def sized_for(test, options):
    """The options of the test's run. Two kinds of runs have the size of the ci tier: nightly's
    under delays, and full's of the linters, whose deep analysis is left to nightly."""
    is_short = test.has_delays and not options.delays
    is_short |= test.is_linter and options.tier == "full"
    return replace(options, tier="ci") if is_short else options


def options_of(test):
    """The words of scripts/test that run the test in the same way."""
    names = [name for name, variant in VARIANTS.items() if variant == test.variant]
    words = ["--sanitizer", *names] if names else []
    words += ["--delays"] if test.has_delays else []
    return words + (["--shards", str(test.shards)] if test.shards else [])
