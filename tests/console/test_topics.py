#!/usr/bin/env python3
"""The Topics pages: list, creation, partitions, settings, truncation and deletion."""

import re

from harness import GUEST, LOGIN, MARKUP, OPEN, expect, flow, main, tag
from workload import commit, fill, produce

import acls
from client import wait_for

TAGS = {
    "a_setting_is_changed_and_reset_with_login": "slow",
    "a_topic_is_created_extended_and_deleted": "slow",
    "a_topic_is_truncated_with_login": "slow",
}


def confirm(tab, name, button):
    expect(tab.button(button, tab.dialog)).to_be_disabled()
    tab.dialog.get_by_label("Type the name to confirm").fill(name)
    tab.submit(button)


def cells(tab, *texts):
    return tab.row(*texts).get_by_role("cell")


def start_offsets(cluster, topic):
    return [one["start_offset"] for one in cluster.api("GET", f"/topics/{topic}")["partitions"]]


@flow(OPEN, LOGIN)
def test_a_topic_is_created_extended_and_deleted(tab):
    cluster, dialog = tab.cluster, tab.dialog
    page = tab.open("/topics?search=orders")
    tab.button("Create topic").click()
    dialog.get_by_label("Name").fill(MARKUP)
    tab.button("Create").click()
    expect(dialog.get_by_role("alert")).to_contain_text(MARKUP)
    dialog.get_by_label("Name").fill("orders")
    dialog.get_by_label("Partitions").fill("2")
    dialog.get_by_label("Replication factor").fill("3")
    dialog.get_by_label("Cleanup policy").select_option(label="Compact")
    dialog.get_by_label("Retention").select_option(label="1 day")
    tab.button("Add setting").click()
    dialog.get_by_label("Setting 1 name").fill("max.message.bytes")
    dialog.get_by_label("Setting 1 value").fill("4096")
    tab.screenshot("topic-create")
    tab.button("Create").click()
    expect(page.get_by_text("2 partitions · replication factor 3")).to_be_visible()
    cluster.wait_led("orders", 2)
    wanted = {"cleanup.policy": "compact", "retention.ms": "86400000", "max.message.bytes": "4096"}
    assert cluster.configs(2, "orders", wanted) == wanted

    page.get_by_role("link", name="Partitions").click()
    tab.button("Add partitions").click()
    dialog.get_by_label("New total").fill("4")
    tab.button("Add").click()
    expect(tab.row("Broker")).to_have_count(4)
    cluster.wait_led("orders", 4)
    expect(cells(tab, "Partition 3").nth(1)).to_have_text(f"Broker {cluster.leader('orders', 3)}")
    expect(cells(tab, "Partition 3").nth(2).locator(".badge")).to_have_count(3)
    tab.screenshot("topic-partitions")

    tab.button("Delete").click()
    confirm(tab, "orders", "Delete topic")
    expect(page.get_by_role("heading", level=1)).to_have_text("Topics")
    wait_for("the deletion", lambda: cluster.request("GET", "/topics/orders")[0] == 404)


@tag("slow")
@flow(OPEN)
def test_the_list_is_searched_and_paged(tab):
    names = [f"paged-{index:03}" for index in range(110)]
    with tab.cluster.connect() as client:
        topics = [{"name": name, "numPartitions": 1, "replicationFactor": 1} for name in names]
        client.call("CreateTopics", 7, topics=topics, timeoutMs=60000)
    tab.cluster.wait_led(names[-1], 1)
    produce(tab.cluster, names[0], ["a", "b", "c"])
    page = tab.open("/topics")
    links = tab.row().get_by_role("link")
    page.get_by_label("Search topics").fill("PAGED-")
    page.wait_for_url("**search=PAGED-")
    expect(page.get_by_text("50 of 110 topics")).to_be_visible()
    expect(links).to_have_text(names[:50])
    expect(cells(tab, names[0]).nth(3)).to_have_text("3")
    tab.screenshot("topics")
    for button, first in (("Next", 50), ("Next", 100), ("Previous", 50)):
        tab.button(button).click()
        expect(links).to_have_text(names[first : first + 50])
    page.reload()
    expect(links).to_have_text(names[50:100])
    tab.button("First").click()
    expect(links).to_have_text(names[:50])
    page.get_by_label("Search topics").fill(MARKUP)
    expect(page.get_by_text("No matching topics")).to_be_visible()


@flow(OPEN)
def test_long_texts_do_not_widen_the_page(tab):
    name = "W" * 249
    tab.cluster.create_topic(name)
    produce(tab.cluster, name, ["V" * 100000], key="K" * 5000, headers={"H" * 5000: "h" * 5000})
    for route in ("/topics?search=WWW", f"/topics/{name}?record=0:0"):
        page = tab.open(route)
        expect(tab.row(name if "search" in route else "VVV")).to_be_visible()
        overflow = """() => [...document.querySelectorAll("html, .table-scroll, .record-body")]
            .map((element) => element.scrollWidth - element.clientWidth)"""
        assert not any(page.evaluate(overflow)), route
    expect(page.get_by_text("The first 64 KiB are shown.")).to_be_visible()


@flow(OPEN, LOGIN)
def test_a_setting_is_changed_and_reset(tab):
    cluster, key = tab.cluster, "retention.ms"
    cluster.create_topic("tuned")
    page = tab.open("/topics/tuned/settings")
    row = tab.row().filter(has=page.get_by_text(key, exact=True))
    expect(row).to_contain_text("Default")
    tab.button(f"Edit {key}").click()
    tab.dialog.get_by_label("Value").fill(MARKUP)
    tab.button("Save").click()
    expect(tab.dialog.get_by_role("alert")).to_contain_text(key)
    tab.dialog.get_by_label("Value").fill("7200000")
    tab.button("Save").click()
    expect(row.get_by_role("cell")).to_contain_text([key, "7200000 2 h", "Topic"])
    wait_for("the setting", lambda: cluster.configs(2, "tuned", [key]) == {key: "7200000"})
    tab.screenshot("topic-settings")

    page.get_by_label("Only overrides").check()
    page.reload()
    expect(tab.row()).to_have_count(1)
    tab.button(f"Reset {key}").click()
    tab.button("Reset", tab.dialog).click()
    expect(page.get_by_text("No matching settings")).to_be_visible()


@flow(OPEN, LOGIN)
def test_a_topic_is_truncated(tab):
    fill(tab.cluster, "cut", 5, 3)
    page = tab.open("/topics/cut")
    expect(tab.row()).to_have_count(8)
    tab.button("Truncate").click()
    tab.dialog.get_by_label("Partition").select_option("0")
    tab.dialog.get_by_label("Before offset").fill("2")
    tab.screenshot("topic-truncate")
    confirm(tab, "cut", "Delete records")
    expect(tab.row()).to_have_count(6)
    assert start_offsets(tab.cluster, "cut") == [2, 0]
    tab.button("Truncate").click()
    confirm(tab, "cut", "Delete records")
    expect(page.get_by_text("No records")).to_be_visible()
    assert start_offsets(tab.cluster, "cut") == [5, 3]


@flow(OPEN)
def test_the_consumers_of_a_topic_lead_to_their_groups(tab):
    fill(tab.cluster, "consumed", 5, 4)
    fill(tab.cluster, "unrelated", 9)
    commit(tab.cluster, MARKUP, "consumed", 2, 1)
    commit(tab.cluster, MARKUP, "unrelated", 0)
    commit(tab.cluster, "elsewhere", "unrelated", 0)
    page, age = tab.open("/topics/consumed/consumers"), re.compile(r"^[\d.]+ (ms|s|min)")
    expect(cells(tab)).to_have_text([MARKUP, "Classic", "Empty", "0", "6", age])
    tab.screenshot("topic-consumers")
    tab.row().get_by_role("link").click()
    expect(page.get_by_role("heading", level=1)).to_have_text(MARKUP)


@flow(LOGIN)
def test_a_user_sees_what_the_acls_allow(tab):
    cluster = tab.cluster
    for name in ("acl-hidden", "acl-listed", "acl-readable"):
        fill(cluster, name, 1)
    granted = [
        acls.acl(GUEST, acls.DESCRIBE, acls.TOPIC, "acl-listed"),
        acls.acl(GUEST, acls.READ, acls.TOPIC, "acl-readable"),
    ]
    with cluster.connect() as client:
        acls.grant(client, *granted)
    for broker in cluster.nodes.values():
        acls.wait_acls(broker, granted)

    page = tab.open("/topics", GUEST)
    expect(tab.row().get_by_role("link")).to_have_text(["acl-listed", "acl-readable"])
    page.get_by_role("link", name="acl-listed").click()
    expect(page.get_by_text("No permission to see the records")).to_be_visible()
    tab.screenshot("messages-denied")
    page.get_by_role("link", name="Partitions").click()
    expect(tab.row("Partition 0")).to_be_visible()
    page.get_by_role("link", name="Settings").click()
    expect(page.get_by_text("This needs DescribeConfigs on the topic.")).to_be_visible()
    tab.goto("/topics/acl-hidden")
    expect(page.get_by_text("No permission to see this topic")).to_be_visible()

    tab.goto("/topics/acl-readable")
    expect(tab.row("record 0")).to_be_visible()
    expect(tab.button("Produce")).to_have_attribute("title", "This needs Write on the topic.")


@flow(OPEN)
def test_an_internal_topic_has_no_actions(tab):
    fill(tab.cluster, "read", 1)
    commit(tab.cluster, "reader", "read", 1)
    page = tab.open("/topics/__consumer_offsets/partitions")
    expect(page.get_by_text("Internal", exact=True)).to_be_visible()
    for label in ("Add partitions", "Truncate", "Delete"):
        expect(tab.button(label)).to_have_count(0)


if __name__ == "__main__":
    main(globals())
