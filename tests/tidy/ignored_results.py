"""The rule that a status or error is dropped only with a reason, so that no failure or timeout
passes for a success unnoticed. The compiler rejects one that is unused without a cast."""

import re

FOLDERS = ("broker", "storage", "features", "server")
TYPE = r"\benum\s+(?:status|kafka_error|\w+_outcome|\w+_result)\s+"
# A null `response` is a failed call, and `leads` is the result of a ReadIndex.
NAME = re.compile(r"\w*(status|error|fail|timed_out)\w*|code|result|outcome|response|leads")
FUNCTION = re.compile(TYPE + r"(\w+)\(")
CAST = re.compile(r"\(void\)\s*(?:\w+(?:->|\.))*(\w+)(\()?")
REASON = re.compile(r"/\*(\s+[^\s*]+){3}")


def has_reason(source, number):
    """A comment of at least three words, on the line or alone above it."""
    is_alone = not source.code_lines[number - 2].strip()
    above = source.lines[number - 2] if is_alone else ""
    return REASON.search(source.lines[number - 1]) or REASON.search(above)


def ignored_results(tree):
    sources = [source for source in tree.values() if source.is_product]
    headers = "".join(source.code for source in sources if source.path.endswith(".h"))
    public = set(FUNCTION.findall(headers))
    for source in sources:
        for cast in CAST.finditer(source.code) if source.folder in FOLDERS else ():
            name, is_call = cast.groups()
            before = source.code[: cast.start()]
            function = before.rpartition("\n}")[2]
            if is_call:
                is_result = name in public or name in FUNCTION.findall(source.code)
            else:
                is_result = NAME.fullmatch(name) or re.search(rf"{TYPE}{name}\b", function)
            is_asserted = re.search(rf"\bassert\({name} == [^;|]*;\s*$", function)
            number = before.count("\n") + 1
            if is_result and not is_asserted and not has_reason(source, number):
                yield source.path, number, f"handle {name}, or say why a failure does no harm"
