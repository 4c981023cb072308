#!/usr/bin/env python3
"""Groups, transactions, security and the cluster in read-only mode, and without rights."""

import re

from harness import GUEST, LOGIN, READ_ONLY, expect, flow, main

import workload

import acls


def prepare(cluster):
    workload.fill(cluster, "orders", 3)
    workload.commit(cluster, "billing", "orders", 1)
    return workload.open_transaction(cluster, "exporter", "orders", ["open"])


@flow(READ_ONLY)
def test_read_only_mode_shows_everything_and_disables_changes(tab):
    producer = prepare(tab.cluster)
    tab.cluster.create_on("skewed", *[[1]] * 3)
    views = {
        "/groups/billing": ("orders", "Reset offsets", "Delete"),
        "/transactions": ("exporter", "Abort"),
        "/security/users": ("No SCRAM users", "Add user"),
        "/security/quotas": ("No quotas", "Add quota"),
        "/cluster/brokers/1": ("log.dirs", "Cordon"),
        "/cluster": ("Broker 3", "Elect preferred leaders"),
        "/cluster/rebalance": ("skewed", "Start rebalance"),
    }
    for route, (text, *buttons) in views.items():
        expect(tab.open(route).get_by_role("main")).to_contain_text(text)
        for name in buttons:
            expect(tab.button(name)).to_be_disabled()
            expect(tab.button(name)).to_have_attribute("title", "The console is read-only.")
    producer.commit_transaction(workload.TIMEOUT_S)


@flow(LOGIN)
def test_a_user_sees_and_changes_only_what_acls_allow(tab):
    cluster = tab.cluster
    producer = prepare(cluster)
    workload.commit(cluster, "shipping", "orders", 2)
    names = {acls.GROUP: "billing", acls.TOPIC: "orders", acls.TRANSACTIONAL_ID: "exporter"}
    rights = [acls.acl(GUEST, acls.DESCRIBE, kind, name) for kind, name in names.items()]
    with cluster.connect() as client:
        acls.grant(client, *rights)
    for node in cluster:
        acls.wait_acls(cluster[node], rights)

    page = tab.open("/groups", GUEST)
    expect(tab.row().locator("td:first-child")).to_have_text(["billing"])
    for route, button in (("/groups/billing", "Delete"), ("/transactions/exporter", "Abort")):
        tab.goto(route)
        expect(tab.button(button)).to_have_attribute("title", re.compile("This needs"))
        expect(tab.button(button)).to_be_disabled()
    assert cluster.request("DELETE", "/groups/billing", user=GUEST)[0] == 403
    assert cluster.request("POST", "/transactions/exporter/abort", {}, user=GUEST)[0] == 403
    producer.commit_transaction(workload.TIMEOUT_S)
    denied = {
        "/groups/shipping": "this group",
        "/groups/billing/settings": "the settings",
        "/security/users": "the users",
        "/security/acls": "the ACLs",
        "/security/quotas": "the quotas",
        "/cluster/reassignments": "the partitions",
        "/cluster/rebalance": "the plan",
    }
    for route, what in denied.items():
        tab.goto(route)
        expect(page.get_by_role("heading", name=f"No permission to see {what}")).to_be_visible()
    tab.screenshot("denied")


if __name__ == "__main__":
    main(globals())
