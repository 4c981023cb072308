"""The command line of scripts/test, whose header is the help text."""

import os
import random
from dataclasses import dataclass, field
from pathlib import Path

import tiers
from conditions import VARIANTS
from layer_table import LAYERS, TIERS, UsageError

LAYER_LIST = "Layers: " + " ".join(LAYERS)
SWITCHES = ("--stress", "--fresh", "--list", "--reference", "--delays")
VALUES = {"--only": "a filter", "--repeat": "a number", "--seed": "a number", "--after": "a folder"}
VALUES |= {"--sanitizer": " or ".join(VARIANTS), "--shards": "a number"}


@dataclass
class Options:
    tier: str = ""  # one of TIERS, "changed", or "layers" if only layers are named
    layers: tuple = field(default_factory=tuple)
    only: str = ""
    revision: str = "HEAD"
    minutes: int = 240
    repeat: int = 1
    seed: int | None = None
    after: Path | None = None
    variant: str = ""  # the build, if not the layer's own
    shards: int = 0
    slots: int = 0
    delays: bool = False
    stress: bool = False
    fresh: bool = False
    list: bool = False
    reference: bool = False
    runs_again: bool = False  # also what has passed before
    resumes: bool = False

    @property
    def is_full_size(self):
        return self.tier not in ("quick", "default", "ci")


def number(name, text, low, high):
    if not (text.isascii() and text.isdigit() and len(text) < 12 and low <= int(text) <= high):
        raise UsageError(f"{name} is a number from {low} to {high}, not '{text}'")
    return int(text)


def set_filter(options, text):
    if options.only:
        given = f"'{options.only}' and '{text}' were given"
        raise UsageError(f"there is one filter, but {given}. {LAYER_LIST}")
    if not text:
        raise UsageError("the filter is empty")
    options.only = text


def set_variant(options, variant):
    if options.variant not in ("", variant):
        raise UsageError("a run has one sanitizer, or measures coverage")
    options.variant = variant


def set_value(options, flag, value):
    if flag == "--only":
        set_filter(options, value)
    elif flag == "--repeat":
        options.repeat = number(flag, value, 1, 1000)
    elif flag == "--seed":
        options.seed = number(flag, value, 1, (1 << 31) - 1)
    elif flag == "--shards":
        options.shards = number(flag, value, 1, 64)
    elif flag == "--sanitizer":
        if value not in VARIANTS:
            raise UsageError(f"{flag} is {VALUES[flag]}, not '{value}'")
        set_variant(options, VARIANTS[value])
    elif Path(value, "finished.json").is_file():
        options.after = Path(value)
    else:
        raise UsageError(f"{value} does not have the results of a finished run")


def set_words(options, words):
    if words[:1] == ["coverage"]:
        set_variant(options, words.pop(0))
    if "field-san" in words:  # as its rows are named
        set_variant(options, "sanitize")
        words[words.index("field-san")] = "field"
    if words and words[0] in (*TIERS, "changed"):
        options.tier = words.pop(0)
    if words and words[0] not in LAYERS:
        if options.tier == "nightly":
            options.minutes = number("MINUTES", words.pop(0), 1, 9999)
        elif options.tier == "changed":
            options.revision = words.pop(0)
    for word in words:
        if word in LAYERS and options.tier != "quick":
            options.layers += (word,) if word not in options.layers else ()
        elif word in (*TIERS, "changed") and not options.tier:
            raise UsageError("the tier comes before the layers and the filter")
        else:
            set_filter(options, word)


def parse(arguments):
    options, words, rest = Options(), [], iter(arguments)
    for word in rest:
        flag, equals, value = word.partition("=")
        if word in SWITCHES:
            setattr(options, word[2:], True)
        elif flag in VALUES:
            value = value if equals else next(rest, None)
            if value is None:
                raise UsageError(f"{flag} needs {VALUES[flag]}")
            set_value(options, flag, value)
        elif word.startswith("-"):
            raise UsageError(f"no option '{word}'; see --help")
        else:
            words.append(word)
    set_words(options, words)
    options.reference |= os.environ.get("OTTLA_TEST_REFERENCE") == "kafka"
    runs_again = options.fresh or options.stress or options.repeat > 1 or options.reference
    if options.reference and (options.variant or options.shards or options.delays):
        raise UsageError("--reference runs Kafka, which has no other build, shards or delays")
    runs_again |= options.variant == "coverage"
    options.runs_again = runs_again
    options.resumes = options.tier in ("full", "ecosystem") and not runs_again
    options.tier = options.tier or ("layers" if options.layers else "default")
    new_seed = random.SystemRandom().randrange(2, 1 << 30)
    options.seed = options.seed or (new_seed if options.tier == "nightly" else tiers.FIXED_SEED)
    slots = os.environ.get("OTTLA_JOBS") or str(min(3 * tiers.cores(), 24))
    options.slots = number("OTTLA_JOBS", slots, 1, 1000)
    return options
