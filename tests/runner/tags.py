"""Tags, which move a test to a slower tier and say how it is scheduled.

A script has them beside its cases. They are read from the source, because many scripts install a
toolchain when they are imported.

    @cases.tag("slow", "jvm")
    def test_a_case(): ...

    TAGS = {"*": "jvm", "*_from_0.1.0*": "slow"}     # for a whole script, and for generated cases

tests/tiers.txt has the tags of the other tests.
"""

import ast
import functools
from fnmatch import fnmatchcase

import tiers
from layer_table import LAYERS, TIERS, UsageError

# The fastest tier that runs a test with the tag.
TIER_OF = {
    "jvm": "ci",
    "go": "ci",
    "node": "ci",
    "asan": "ci",  # runs against the broker built with ASan and UBSan
    "ci": "ci",  # too long for the default tier, or the sample of a slower layer
    "slow": "full",
    "realtime": "ecosystem",  # has an upper bound on elapsed time, and so runs alone
    "foreign": "ecosystem",  # can fail by a known fault of another program
    "nightly": "nightly",  # repeats a whole tier
    "uninstrumented": "quick",  # measures or limits the process, so it runs without a sanitizer
    "impatient": "quick",  # its clusters have the default failure detection timeout
}
OTHER_RULES = ("args", "address", "sample", "thread", "delays")  # of tests/tiers.txt


def checked(tags, place):
    for tag in tags:
        if tag not in TIER_OF:
            raise UsageError(f"{place}: no tag '{tag}'; there are: {' '.join(TIER_OF)}")
    return set(tags)


def tier_of(layer, tags):
    base = "ci" if "ci" in tags else LAYERS[layer].tier
    tier = max([base, *(TIER_OF[tag] for tag in tags)], key=TIERS.index)
    return "ecosystem" if (tier, LAYERS[layer].tier) == ("full", "ecosystem") else tier


def decorator_arguments(function, name):
    calls = [one for one in function.decorator_list if isinstance(one, ast.Call)]
    named = [call for call in calls if ast.unparse(call.func).rpartition(".")[2] == name]
    return [argument for call in named for argument in call.args]


def of_function(function, path):
    tags = [ast.literal_eval(one) for one in decorator_arguments(function, "tag")]
    return checked(tags, f"{path}:{function.lineno}")


def constants(module):
    """{name: syntax tree} of a module's assignments."""
    assignments = [node for node in module.body if isinstance(node, ast.Assign)]
    return {
        node.targets[0].id: node.value for node in assignments if hasattr(node.targets[0], "id")
    }


def add_patterns(module, path, cases):
    """Adds the tags of the module's TAGS to cases, a {name: set of tags}."""
    table = constants(module).get("TAGS")
    for pattern, words in (ast.literal_eval(table) if table else {}).items():
        names = [name for name in cases if fnmatchcase(name, pattern)]
        if not names:
            raise UsageError(f"{path}: no case matches '{pattern}' of TAGS")
        for name in names:
            cases[name] = cases[name] | checked(words.split(), path)


@functools.cache
def rules():
    """[(a tag or another rule, layer, pattern, further words)] of tests/tiers.txt."""
    found = []
    for number, words in tiers.rule_lines().items():
        is_known = len(words) >= 3 and words[0] in (*TIER_OF, *OTHER_RULES) and words[1] in LAYERS
        if not is_known or (words[0] == "args") != (len(words) > 3):
            raise UsageError(f"tests/tiers.txt:{number}: not a rule: {' '.join(words)}")
        found.append((*words[:3], words[3:]))
    return found


def matching(layer, name):
    return [rule for rule in rules() if rule[1] == layer and fnmatchcase(name, rule[2])]


def listed(layer, name):
    return {rule[0] for rule in matching(layer, name)} - set(OTHER_RULES)


def has_rule(kind, layer, name):
    return any(rule[0] == kind for rule in matching(layer, name))


def short_arguments(layer, program):
    """The arguments that shorten a program in the tiers below full."""
    return [word for rule in matching(layer, program) for word in rule[3]]
