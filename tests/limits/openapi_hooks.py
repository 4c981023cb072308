"""Hooks of schemathesis: a request that the broker accepts creates only a few partitions."""

import schemathesis

FEW = 20
REJECTED = 1_000_000


@schemathesis.hook
def before_call(_context, case, _options):
    for key in ("partitions", "total"):
        count = case.body.get(key) if isinstance(case.body, dict) else None
        if isinstance(count, int) and FEW < count < REJECTED:
            case.body[key] = FEW
