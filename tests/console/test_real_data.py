#!/usr/bin/env python3
"""The console with Kafka Streams' topic names and nested JSON, on a laptop and on a phone."""

import functools
import json

from harness import GUEST, LOGIN, OPEN, expect, flow, main

import acls
import workload
from messages import expect_values, search, write

PREFIX = "order-fulfillment-enrichment-service-production-KSTREAM-AGGREGATE-STATE-STORE-00000000"
TOPICS = [f"{PREFIX}{number}-{kind}" for number in (3, 17) for kind in ("changelog", "repartition")]
GROUP = "order-fulfillment-enrichment-service-production"
ORDERS = [
    {"id": 2**63 - 1, "customer": {"name": "Ann Müller"}, "total": 250, "items": []},
    {"id": 2, "customer": {"name": "Bo"}, "total": 9, "items": [{"sku": "lamp"}, {"sku": "desk"}]},
    {"id": 3, "customer": {"name": "Cy"}, "total": 40, "items": [{"sku": "chair"}]},
]
VALUES = [json.dumps(one) for one in ORDERS]
SECTIONS = "topics groups clients clients/open schemas transactions security cluster mqtt backups"
ROUTES = [
    *(f"/{one}" for one in ("overview", *SECTIONS.split(), "mirrors", "doctor")),
    *("/clients/slow", "/cluster/changes", "/doctor/group"),
    *(f"/topics/{TOPICS[0]}/{one}" for one in ("partitions", "consumers", "settings")),
    "/topics/nested/messages",
    f"/groups/{GROUP}",
]
IS_CUT = "(e) => e.scrollWidth > e.clientWidth || e.scrollHeight > e.clientHeight + 1"


@functools.cache
def fill(cluster):
    for topic in TOPICS:
        policy = "compact" if topic.endswith("changelog") else "delete"
        cluster.create_topic(topic, 2, cleanup_policy=policy, retention_ms=3 * 86400000)
    write(cluster, "nested", 1, [{"key": "order", "value": one} for one in VALUES])
    workload.commit(cluster, GROUP, "nested", 1)


def expect_on_screen(tab, locator):
    expect(locator).to_be_visible()
    box = locator.bounding_box()
    assert box["x"] + box["width"] <= tab.page.viewport_size["width"], box


@flow(LOGIN)
def test_long_names_stay_whole_beside_their_retention(tab):
    fill(tab.cluster)
    tab.page.set_viewport_size({"width": 1366, "height": 768})
    page = tab.open("/topics")
    for topic in TOPICS:
        expect(tab.row(topic, "compact" if topic.endswith("changelog") else "3 d")).to_be_visible()
        assert not page.get_by_role("link", name=topic).evaluate(IS_CUT), topic
    expect(tab.row("nested", "forever")).to_be_visible()
    page.get_by_role("link", name=TOPICS[1]).click()
    expect(page.get_by_text("retention: 3 d")).to_be_visible()
    assert not page.get_by_role("heading", level=1).evaluate(IS_CUT)
    colours = [
        tab.button(name).evaluate("(e) => getComputedStyle(e).color")
        for name in ("Delete", "Truncate", "Guards")
    ]
    assert colours[0] == colours[1] != colours[2], colours


@flow(LOGIN)
def test_retention_needs_describe_configs(tab):
    fill(tab.cluster)
    rights = [acls.acl(GUEST, acls.DESCRIBE, acls.TOPIC, "nested")]
    with tab.cluster.connect() as client:
        acls.grant(client, *rights)
    acls.wait_acls(tab.cluster[1], rights)
    tab.open("/topics", GUEST)
    expect(tab.row("nested")).to_be_visible()
    expect(tab.row("forever")).to_have_count(0)


@flow(OPEN)
def test_the_overview_names_groups_that_are_behind(tab):
    fill(tab.cluster)
    card = tab.open("/").get_by_role("region", name="Groups that are behind")
    card.get_by_role("link", name=GROUP).click()
    expect(tab.stat("Total lag")).to_have_text("2")


@flow(OPEN)
def test_fields_become_columns_and_conditions(tab):
    fill(tab.cluster)
    page = tab.open("/topics/nested/messages?from=oldest")
    for field in ("id", "customer.name", "items.*.sku"):
        page.get_by_label("Add a column").select_option(field)
    page.reload()
    cells = page.locator("td.record-field")
    expected = [str(2**63 - 1), "Ann Müller", "", "2", "Bo", "lamp, desk", "3", "Cy", "chair"]
    expect(cells).to_have_text(expected)
    tab.button("Remove the column id").click()
    search(tab, {"Text in key, value or headers": "Müller"})
    expect(cells).to_have_text(["Ann Müller", ""])
    tab.button("More filters").click()
    condition = "total > 100 or items.*.sku = desk"
    search(tab, {"Text in key, value or headers": "", "Condition": condition})
    expect_values(tab, VALUES[:2])
    tab.screenshot("columns")
    search(tab, {"Condition": "total >"})
    expect(page.get_by_text("needs a number, a word or a text")).to_be_visible()


@flow(OPEN)
def test_every_page_fits_a_laptop_and_a_phone(tab):
    fill(tab.cluster)
    with workload.member(tab.cluster, "billing", "nested", "consumer", "consumer-billing-1"):
        for width, height in ((1366, 768), (390, 844)):
            tab.page.set_viewport_size({"width": width, "height": height})
            for number, route in enumerate(ROUTES):
                page = tab.open(route)
                expect(page.get_by_role("heading", level=1)).to_be_visible()
                expect(page.locator(".skeleton")).to_have_count(0)
                assert page.evaluate("document.documentElement.scrollWidth") <= width, route
                tab.screenshot(f"{width}-{number:02}")
    assert page.locator(".sidebar").bounding_box()["height"] < height / 7
    expect_on_screen(tab, page.get_by_role("columnheader", name="Lag", exact=True))
    tab.goto("/groups")
    expect_on_screen(tab, page.get_by_role("columnheader", name="Behind by"))
    tab.goto("/topics")
    expect_on_screen(tab, tab.row(TOPICS[0]).get_by_text("In sync"))
    assert not page.get_by_role("link", name=TOPICS[0]).evaluate(IS_CUT)


if __name__ == "__main__":
    main(globals())
