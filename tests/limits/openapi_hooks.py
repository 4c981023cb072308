"""Hooks of schemathesis: a request that the broker accepts creates only a few partitions, and a
mirror connects only to the broker itself."""

import os

import schemathesis

FEW = 20
REJECTED = 1_000_000


@schemathesis.hook
def before_call(_context, case, _options):
    if isinstance(case.body, dict) and isinstance(case.body.get("source"), str):
        case.body["source"] = os.environ["MIRROR_SOURCE"]
    for key in ("partitions", "total"):
        count = case.body.get(key) if isinstance(case.body, dict) else None
        if isinstance(count, int) and FEW < count < REJECTED:
            case.body[key] = FEW
