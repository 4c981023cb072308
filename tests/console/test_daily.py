#!/usr/bin/env python3
"""Sorted lists, history, findings, held records, ACL presets and explained settings."""

import re
import subprocess

from harness import GUEST, MARKUP, Mode, expect, flow, main, tag

import workload
from messages import expect_values, search, write
from registry import record

import acls
import sasl
from browser import Tab
from client import wait_for
from deployment import Deployment

ONE = Mode(count=1, has_login=True)
THREE = Mode(settings={"broker.rack": MARKUP})


def names(tab):
    return tab.row().locator("td:first-child")


def all_pages(cluster, target, member):
    page = cluster.api("GET", target)
    found = page["items"]
    while page["next"]:
        page = cluster.api("GET", f"{target}&after={page['next']}")
        found += page["items"]
    return [item[member] for item in found]


@flow(ONE)
def test_lists_are_sorted_and_offsets_deleted(tab):
    cluster = tab.cluster
    for name, count in {"s-a": 1, "s-b": 300, "s-c": 0, "s-d": 40, "s-e": 0}.items():
        workload.fill(cluster, name, count)
    for name, offset in {"g-a": 299, "g-b": 100, "g-c": 0}.items():
        workload.commit(cluster, name, "s-b", offset)
    workload.commit(cluster, "g-c", "s-d", 30)
    by_size = ["s-b", "s-d", "s-a", "s-c", "s-e"]
    target = "/topics?search=s-&sort=size&limit=2"
    wait_for("the sizes", lambda: all_pages(cluster, target, "name") == by_size, 60)
    assert all_pages(cluster, "/groups?search=g-&sort=lag&limit=1", "lag") == [310, 200, 1]

    page = tab.open("/topics?search=s-")
    tab.button("Size").click()
    expect(names(tab)).to_have_text(by_size)
    workload.read_all(cluster, "s-d")
    tab.button("Out").click()
    expect(names(tab).first).to_have_text("s-d")
    expect(page.locator("th[aria-sort=descending]")).to_have_text("Out")
    tab.screenshot("topics-sorted")
    tab.goto("/groups?search=g-")
    tab.button("Lag").click()
    expect(names(tab)).to_have_text(["g-c", "g-b", "g-a"])

    tab.goto("/groups/g-c")
    tab.button("Delete offsets").click()
    tab.fill({"Topic": "s-b"})
    tab.screenshot("group-delete-offsets")
    tab.submit("Delete")
    expect(tab.stat("Total lag")).to_have_text("10")
    expect(page.get_by_role("group", name="Total lag")).to_contain_text("has no members")
    assert cluster.request("DELETE", "/groups/g-c/offsets?topic=s-b")[0] == 404


@tag("slow")
@flow(ONE)
def test_offsets_in_use_stay_and_those_of_a_share_group_go(tab):
    cluster = tab.cluster
    workload.fill(cluster, "jobs", 3)
    workload.commit(cluster, "busy", "jobs", 1)
    with workload.member(cluster, "busy", "jobs", "classic", "reader"):
        tab.open("/groups/busy")
        tab.button("Delete offsets").click()
        expect(tab.button("Delete", tab.dialog)).to_be_disabled()
        assert cluster.request("DELETE", "/groups/busy/offsets?topic=jobs")[0] == 409
    reset = {"to": "earliest", "topics": ["jobs"], "share": True}
    cluster.api("POST", "/groups/queue/reset", reset)
    cluster.api("DELETE", "/groups/queue/offsets?topic=jobs")
    assert cluster.api("GET", "/groups/queue")["offsets"] == []


@flow(ONE)
def test_a_search_ignores_case(tab):
    values = ['{"city":"ZÜRICH"}', '{"city":"zürich"}', '{"city":"Bern"}']
    records = [{"key": one, "value": one, "headers": {"Via": one}} for one in values]
    write(tab.cluster, "cities", 1, [*records, {"value": b"\0\0\0\0\x2a\x06EUR"}])
    tab.open("/topics/cities?from=oldest")
    expect(tab.row().last).to_contain_text("Binary 00 00 00 00 2a")
    expect(names(tab).first).to_have_text("2020-01-01 00:00:00.000 UTC")
    search(tab, {"Text in key, value or headers": "züri"})
    expect_values(tab, values[1:2])
    tab.button("Ignore case").click()
    expect_values(tab, values[:2])
    bern = "%7B%22city%22:%22BERN%22%7D"
    for query in (f"key={bern}", f"header=via&header_value={bern}", "field=city&equals=bERN"):
        for flag, found in (("true", values[2:]), ("false", [])):
            page = tab.cluster.api("GET", f"/topics/cities/records?{query}&ignore_case={flag}")
            assert [item["value"] for item in page["items"]] == found, (query, page)


@tag("slow")
@flow(ONE)
def test_held_records_are_explained(tab):
    tab.cluster.create_topic("held", ottla_delayed_delivery_enable="true")
    producer = workload.open_transaction(tab.cluster, "holder", "held", ["a", "b"])
    page = tab.open("/topics/held")
    expect(page.get_by_text("holds back 2 records")).to_be_visible()
    tab.button("Produce").click()
    tab.button("Add header").click()
    tab.fill({"Header 1 name": "ottla-delay-ms", "Header 1 value": "3600000"})
    tab.submit("Produce")
    expect(page.get_by_text("gets its offset when it is due")).to_be_visible()
    expect(page.get_by_text("1 delayed record is waiting")).to_be_visible()
    tab.screenshot("messages-held")
    tab.button("Show uncommitted").click()
    expect_values(tab, ["b", "a"])
    producer.abort_transaction(workload.TIMEOUT_S)


@tag("slow")
@flow(ONE)
def test_settings_are_explained_and_take_units(tab):
    tab.cluster.create_topic("tuned")
    page = tab.open("/topics/tuned/settings")
    expect(tab.row("preallocate")).to_contain_text("Ignored")
    expect(tab.row("cleanup.policy").first.locator(".field-hint")).to_contain_text("compact")
    tab.button("Edit retention.ms").click()
    tab.fill({"Value": "3d"})
    tab.screenshot("settings-units")
    tab.submit("Save")
    expect(tab.row().first).to_contain_text("259200000 3 d")
    tab.button("Edit preallocate").click()
    tab.fill({"Value": "true"})
    tab.submit("Save")
    expect(page.get_by_text("Ottla ignores preallocate.")).to_be_visible()
    tab.screenshot("settings-explained")


@tag("slow")
@flow(ONE)
def test_presets_grant_acls_and_the_buttons_follow_them(tab):
    tab.cluster.create_topic("shop.orders")
    tab.open("/security/acls")
    tab.button("Allow a producer").click()
    tab.fill({"Principal": GUEST, "Topic": "shop.", "Topic match": "Prefix"})
    tab.screenshot("acl-preset")
    tab.submit("Add")
    tab.button("Allow a consumer").click()
    tab.fill({"Principal": GUEST, "Topic": "shop.orders", "Group": "billing"})
    tab.submit("Add")
    writes = (acls.WRITE, acls.DESCRIBE, acls.CREATE)
    wanted = [acls.acl(GUEST, one, acls.TOPIC, "shop.", acls.PREFIXED) for one in writes]
    reads = (acls.READ, acls.DESCRIBE)
    wanted += [acls.acl(GUEST, one, acls.TOPIC, "shop.orders") for one in reads]
    acls.wait_acls(tab.cluster[1], [*wanted, acls.acl(GUEST, acls.READ, acls.GROUP, "billing")])

    tab.button("Sign out").click()
    tab.log_in(GUEST)
    expect(tab.button("Add ACL")).to_have_attribute("title", "This needs Alter on the cluster.")
    tab.goto("/topics/shop.orders")
    for name in ("Delete", "Truncate", "Add partitions"):
        expect(tab.button(name)).to_be_disabled()
    expect(tab.button("Produce")).to_be_enabled()


@tag("slow")
@flow(THREE)
def test_charts_open_with_the_past_and_lead_to_the_findings(tab):
    cluster = tab.cluster

    def past():
        return cluster.api("GET", "/stats/history")["items"]

    cluster.create_topic("single", replication=1)
    wait_for("a first step", lambda: any(len(one["disk_used_bytes"]) == 3 for one in past()), 60)
    workload.fill(cluster, "past", 100, 100, 100)
    wait_for("the records", lambda: 200 < sum(10 * one["records_in"] for one in past()) < 400, 60)
    workload.commit(cluster, "reader", "past", 1)
    page = tab.open("/")
    expect(page.get_by_role("group", name="Topics")).to_have_text("Topics2and 1 internal")
    chart = page.get_by_role("figure", name="Produce latency")
    expect(chart).to_be_visible()
    expect(chart).not_to_contain_text("No data yet")
    tab.screenshot("overview-history")
    page.get_by_role("link", name=re.compile(r"\d findings")).click()
    findings = page.get_by_role("list", name="Findings")
    for text in (f"All brokers are in rack {MARKUP}", "its disk: single.", "Remedy: Set ottla.rem"):
        expect(findings).to_contain_text(text)
    expect(page.get_by_role("list", name="Sync times")).to_contain_text(
        re.compile(r"Broker 1: [\d.]+ ms")
    )
    tab.screenshot("doctor")


SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
BROKER_LOGIN = {
    "inter.broker.listener.name": "SASL_PLAINTEXT",
    "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-256",
    "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": (
        f'{SCRAM} username="nodes" password="secret";'
    ),
    "super.users": "User:ANONYMOUS;User:admin;User:nodes",
}


@tag("slow")
@flow(Mode(has_login=True, settings=BROKER_LOGIN))
def test_the_brokers_own_user_is_guarded(tab):
    node = tab.cluster[1]
    with tab.cluster.connect() as client:
        sasl.alter_users(client, [sasl.upsertion("other", "secret")])
    tab.open("/security/users")
    expect(names(tab)).to_have_text(["nodes Used by the brokers", "other"])
    tab.button("Delete nodes").click()
    expect(tab.button("Delete", tab.dialog)).to_be_disabled()
    tab.screenshot("user-of-brokers")
    words = [node.command()[0], "user", "delete", "nodes", "-y", "-b", node.bootstrap]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "--force" in done.stderr, done


@tag("slow")
@flow(Mode(count=1))
def test_an_external_registry_is_shown_within_the_acls(tab):
    url = f"{tab.origin}/registry"
    for subject in ("open-value", "closed-value"):
        schema = {"schema": record(far="int")}
        assert tab.context.request.post(f"{url}/subjects/{subject}/versions", data=schema).ok
    with Deployment(True, {"confluent.schema.registry.url": url}, 1) as cluster:
        right = acls.acl(GUEST, acls.WRITE, acls.TOPIC, "open")
        with cluster.connect() as client:
            acls.grant(client, right)
        acls.wait_acls(cluster[1], [right])
        other = Tab(tab.context.browser, cluster)
        with other.context:
            page = other.open("/schemas", GUEST)
            expect(other.row()).to_have_text(["open-valueAvro1backward"])
            expect(other.button("Register schema")).to_be_disabled()
            other.goto("/schemas/open-value")
            expect(page.locator(".schema-text")).to_contain_text('"far"')
            other.goto("/schemas/closed-value")
            expect(page.get_by_role("heading", name="No permission")).to_be_visible()
            other.check()


if __name__ == "__main__":
    main(globals())
