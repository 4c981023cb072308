#!/usr/bin/env python3
"""UnregisterController in a dynamic quorum."""

import os
import sys
from contextlib import suppress

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, Client, wait_for
from test_quorum import add_voter, controller_of, growing_cluster, members, remove_voter

INVALID_REQUEST, NOT_REGISTERED = 42, 136
TIMEOUT_S = 60


def test_only_a_controller_outside_the_quorum_is_unregistered():
    cluster = growing_cluster(3)
    for node in (2, 3):
        host, port = controller_of(cluster, node)
        cluster[node].overrides["process.roles"] = "controller"
        cluster[node].overrides["listeners"] = f"CONTROLLER://{host}:{port}"
        cluster[node].port = port

    def unregister(node):
        with Client(cluster[1].port) as client:
            return client.call("UnregisterController", 0, controllerId=node)["errorCode"]

    def await_members(*expected):
        def are_members():
            with suppress(AssertionError):  # DescribeQuorum fails while there is no leader
                return members(cluster, 1) == expected
            return False

        wait_for(f"the members {expected}", are_members, TIMEOUT_S)

    try:
        cluster.start_all(wait=False)
        await_members([1], [2, 3])
        assert [unregister(node) for node in (1, 9, -1)] == [INVALID_REQUEST, *[NOT_REGISTERED] * 2]
        assert unregister(3) == NONE  # it is running
        cluster.kill(3)
        wait_for("the failure detector", lambda: unregister(3) == NOT_REGISTERED, TIMEOUT_S)
        await_members([1], [2])
        assert add_voter(cluster, 1, 2, timeout_ms=20000)["errorCode"] == NONE
        await_members([1, 2], [])
        assert unregister(2) == INVALID_REQUEST
        assert remove_voter(cluster, 1, 2)["errorCode"] == NONE
        cluster.kill(2)
        wait_for(
            "the removed voter to be forgotten",
            lambda: unregister(2) == NONE and members(cluster, 1) == ([1], []),
            TIMEOUT_S,
        )
        assert unregister(2) == NONE
    finally:
        cluster.close()


if __name__ == "__main__":
    cases.main("cluster", globals())
