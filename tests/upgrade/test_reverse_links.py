#!/usr/bin/env python3
"""A rolling upgrade with a controller-only node, which dials the brokers of older releases."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import batch
from separate_roles import SeparateRoles

TAGS = {"*_84aa620": "slow", "*_8c2a3f3": "slow", "*_7029478": "slow", "*_de7c2d9": "slow"}


def separate_roles(release):
    cluster = SeparateRoles(1, 2)
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        for node in (2, 1, 3):  # each release's controller serves a broker of the other
            cluster[node].binary = None
            cluster.restart(node)
            cluster.wait_brokers(2)
            cluster.create_on(f"t{node}", [2, 3])
            cluster.produce(f"t{node}", 0, batch([b"value"]))
        log = cluster[1].log_tail(1000)
        assert all(f"node {node} over a connection that it opened" in log for node in (2, 3)), log


if __name__ == "__main__":
    cases.main("upgrade", releases.for_each(separate_roles=separate_roles))
