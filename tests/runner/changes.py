"""`scripts/test changed`: the tests that the changes since a revision may affect."""

import subprocess

import inputs
from layer_table import TESTS, TOP, UsageError, is_within

WHOLE_TIER = "+default"


def git(*words):
    done = subprocess.run(["git", "-C", TOP, *words], capture_output=True, text=True)
    if done.returncode != 0:
        raise UsageError(f"cannot list the changed files: {done.stderr.strip()}")
    return set(done.stdout.split("\0")) - {""}


def since(revision):
    """The changed, deleted and new files, committed or not."""
    paths = git("diff", "--name-only", "--no-renames", "-z", revision, "--")
    paths |= git("ls-files", "--others", "--exclude-standard", "-z")
    if not paths:
        raise UsageError(f"no file has changed since {revision}; try `changed {revision}~1`")
    return paths


def features():
    """{path prefix: filters} of tests/features.txt."""
    table = {}
    for line in (TESTS / "features.txt").read_text().splitlines():
        prefixes, _, filters = line.partition("#")[0].partition("=")
        table |= dict.fromkeys(prefixes.split(), filters.split())
    return table


def filters_of(paths):
    table, found = features(), set()
    for path in paths:
        prefix = max((one for one in table if path.startswith(one)), key=len, default=None)
        found.update(table.get(prefix, [WHOLE_TIER]))
    return found


def affected(tests, paths):
    filters = filters_of(paths)

    def is_affected(test):
        if test.layer == "unit":
            return True
        if test.is_linter:
            checked = test.name.partition(":")[2]
            return any(checked in (path, path.partition("/")[0], "") for path in paths)
        if WHOLE_TIER in filters and is_within(test.tier, "default"):
            return True
        if any(test.matches(one) for one in filters):
            return True
        if test.source is None:
            return False
        changed = paths & inputs.of(test.source)
        # A file that many layers share does not select the slow tests of them all.
        is_own = any((TOP / path).is_relative_to(test.source.parent) for path in changed)
        return is_own or (bool(changed) and is_within(test.tier, "ci"))

    return [test for test in tests if is_affected(test)]
