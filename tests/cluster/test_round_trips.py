#!/usr/bin/env python3
"""Every command and route sends lists: ten more items cost at most one more request and sync.

A new command or route needs a line in many_items.OPERATIONS, or one here.
"""

import os
import re
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import many_items
import metrics
from commands import run_ottla
from http_api import Api
from ottla import Broker

FEW, MANY = 10, 1000
MANUAL = Path(__file__).parents[2] / "docs" / "reference" / "commands.md"
# Their work does not grow with the items, or the protocol takes no list for it.
WITHOUT_LISTS = {
    "no request to a broker": r"""dev|export-kafka|format|login|profile.*|recover|rest-proxy
        |schema.*|server|takeover|kafka-(dump-log|run-class|server-.*|storage)
        |GET\ /openapi.json""",
    "one user, ACL, quota, token or transaction": r"""acl\ (allow|deny|delete)|quota\ (set|delete)
        |user\ (create|password|delete)|transaction\ abort|kafka-delegation-tokens
        |(POST|DELETE)\ /acls|PATCH\ /quotas|\w+\ /(users|transactions)/.*|\w+\ /tokens.*
        |GET\ /(session|permissions)""",
    "one request, which the cluster carries out": r"""backup\ (list|status|delete|adopt)|restore
        |mirror.*|scrub\ start|cluster\ (quorum|demote|promote|recover|rewind|upgrade|drain|uncordon
        |unregister|config|rebalance)|kafka-(broker-api-versions|cluster|features|metadata-quorum)
        |\w+\ /(backups|mirrors|brokers).*|(POST|DELETE)\ /(reassignments|balance)
        |GET\ /(quorum|stats/history)|topic\ (alter|truncate)|user\ import
        |(POST\ /topics|DELETE\ /topics/\*(/records)?|POST\ /topics/\*/(partitions|replicas))
        |\w+\ /(topics|groups)/\*/configs|DELETE\ /groups/\*|GET\ /groups/\*/rebalance
        |\w+\ /mqtt/\w+/\*""",
    "one record": r"group\ skip|trace|POST\ /groups/\*/skip|GET\ /topics/\*/trace",
    "records, which go in batches": r"""produce|replay|kafka-.*(consumer|producer|perf-test)
        |POST\ /topics/\*/(records|copy|replay)|POST\ /groups/\*/replay""",
}


def costs(count):
    """For each operation: its requests and its syncs."""

    def counters():
        scrape = metrics.Scrape(world.broker)
        requests = scrape.total("kafka_network_requestmetrics_requests_total")
        requests += scrape.total("ottla_request_extensions_total")
        return requests, scrape.total("ottla_journal_writes_total")

    found = {}
    with many_items.world(count) as world:
        after = counters()
        for operation in many_items.OPERATIONS:
            world.run(operation)
            before, after = after, counters()
            found[operation] = tuple(b - a for a, b in zip(before, after, strict=True))
        assert "t00000" in world.run("topic list") and "n00000" not in world.run("topic list")
        assert "g00000" not in world.run("group list")
    return found


@cases.tag("ci")
def test_ten_items_cost_at_most_one_request_and_one_sync():
    few, many = costs(FEW), costs(MANY)
    limit = (MANY - FEW) / 10
    costly = {
        operation: (few[operation], cost)
        for operation, cost in many.items()
        if any(b - a > limit for a, b in zip(few[operation], cost, strict=True))
    }
    assert not costly, "\n".join(f"{name}: {cost}" for name, cost in costly.items())
    assert all(requests > 0 for requests, _ in few.values()), few


def commands():
    found = run_ottla("--list-tools").stdout.split()
    for name, text in re.findall(
        r"^## ottla (\S+)\n(.*?)(?=^## )", MANUAL.read_text(), re.M | re.S
    ):
        table = re.search(r"^\| subcommand .*?\n\n", text, re.M | re.S)
        words = re.findall(r"^\| `(\w+)`", table[0], re.M) if table else [""]
        found += [f"{name} {word}".strip() for word in words]
    return found


def routes():
    with Broker(metrics.listener()) as broker:
        paths = Api(broker).get("/openapi.json")["paths"]
    return [
        f"{method.upper()} {re.sub(r'{.*?}', '*', path)}"
        for path, methods in paths.items()
        for method in methods
        if method != "parameters"
    ]


def test_no_command_or_route_is_left_out():
    def is_run(name):
        start = re.escape(name).replace(r"\*", "[^/?]+") + r"($|[ ?])"
        return any(re.match(start, operation) for operation in many_items.OPERATIONS)

    def has_reason(name):
        return any(re.fullmatch(pattern, name, re.X) for pattern in WITHOUT_LISTS.values())

    known = commands() + routes()
    assert len(known) > 150, known
    assert not (missing := [name for name in known if is_run(name) == has_reason(name)]), missing


if __name__ == "__main__":
    cases.main("cluster", globals())
