#!/usr/bin/env python3
"""Findings, changes, slow requests and rates; binary records without a schema; a phone's tables."""

import struct

from harness import MARKUP, Mode, expect, flow, main, tag

import workload
from confluent_kafka import Producer
from client import wait_for
from messages import part, write

SETTINGS = {
    "ottla.http.cluster.name": f"production {MARKUP}",
    "ottla.findings.stuck.ms": 1000,
    "group.initial.rebalance.delay.ms": 0,
}
ONE = Mode(count=1, has_login=True, settings=SETTINGS)


@flow(ONE)
def test_a_held_group_leads_to_its_transaction_and_the_abort_is_listed(tab):
    cluster = tab.cluster
    cluster.create_topic("invoices")
    producer = workload.open_transaction(cluster, f"invoicer{MARKUP}", "invoices", ["draft"])
    workload.commit(cluster, "ledger", "invoices", 0)
    with workload.member(cluster, "ledger", "invoices", "classic", "ledger-1"):
        page = tab.open("/")
        finding = page.get_by_role("list", name="Findings").locator("li", has_text="ledger")
        expect(finding).to_contain_text(f'transaction "invoicer{MARKUP}"', timeout=60_000)
        expect(page.get_by_role("status", name="Health")).to_contain_text("Needs attention")
        expect(page).to_have_title(f"Overview · production {MARKUP} · Ottla")
        tab.screenshot_at_both_widths("overview")
        finding.get_by_role("link", name="More on this finding").click()
        expect(page.get_by_text("Do not skip the record")).to_be_visible()
        tab.screenshot_at_both_widths("remedy")

        tab.goto("/groups/ledger")
        expect(page.get_by_text(f"is held by transaction invoicer{MARKUP}")).to_be_visible()
        expect(tab.button("Skip one")).to_be_disabled()
        tab.screenshot_at_both_widths("held")
        page.get_by_role("link", name="Details").click()
        expect(tab.stat("Client")).to_have_text("rdkafka")
        tab.button("Abort").click()
        tab.submit("Abort")
    del producer
    tab.goto("/cluster/changes")
    expect(tab.row("Transaction abort", MARKUP, "ottla-http")).to_have_count(1)
    tab.screenshot_at_both_widths("changes")
    tab.goto("/clients")
    expect(tab.row("ledger")).to_contain_text("5 min:")
    tab.screenshot_at_both_widths("rates")
    tab.goto("/clients/slow")
    expect(page.get_by_label("Search slow requests")).to_be_visible()
    expect(page.locator(".skeleton")).to_have_count(0)
    tab.screenshot_at_both_widths("slow")


@tag("slow")
@flow(ONE)
def test_a_failing_client_leads_to_its_topic_and_its_connection(tab):
    cluster = tab.cluster
    cluster.api("POST", "/topics", {"name": "images", "configs": {"max.message.bytes": "100"}})
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "client.id": "uploader"})
    page = tab.open("/")
    finding = page.get_by_role("list", name="Findings").locator("li", has_text="uploader")

    def is_listed():
        producer.produce("images", bytes(1000))
        producer.flush(10)
        return finding.count() > 0

    wait_for("the finding", is_listed, 60, 0.5)
    expect(finding.get_by_role("link", name="Topic")).to_have_attribute("href", "#/topics/images")
    tab.screenshot_at_both_widths("failing-overview")
    tab.goto("/doctor")
    expect(finding).to_contain_text("MESSAGE_TOO_LARGE in Produce, for topic images")
    tab.screenshot_at_both_widths("failing-doctor")
    finding.get_by_role("link", name="Client errors").click()
    expect(tab.row("uploader", "Writes images", "MESSAGE_TOO_LARGE", "Produce, ")).to_be_visible()
    tab.screenshot_at_both_widths("failing-errors")


@flow(ONE)
def test_binary_records_without_a_schema_are_readable(tab):
    protobuf = b"\x08\x96\x01\x12\x04lamp\x1a\x02\x08\x07"
    huge_array = b"\xdd" + struct.pack(">I", 2**32 - 1)
    values = [protobuf, b"\x82\xa2id\x07\xa3sku\xa4desk", huge_array, b"\x0a\xff"]
    write(tab.cluster, "binary", 1, [{"value": one} for one in values])
    workload.commit(tab.cluster, "billing", "binary", 3)
    tab.open("/topics/binary/messages")
    expect(tab.row("Raw Protobuf")).to_contain_text('{"1":150,"2":"lamp","3":{"1":7}}')
    expect(tab.row("MessagePack")).to_contain_text('{"id":7,"sku":"desk"}')
    expect(tab.row("Binary")).to_have_count(2)
    tab.goto("/topics/binary/messages?record=0:0&value_as=hex")
    expect(part(tab, "Value")).to_contain_text("08 96 01")
    tab.goto("/topics/__consumer_offsets/messages")
    expect(tab.row('"group":"billing"')).to_contain_text('{"offset":3,')


@flow(ONE)
def test_a_phone_shows_settings_acls_and_the_menu_in_words(tab):
    rule = {"principal": "User:app", "operation": "READ", "permission": "ALLOW", "host": "*"}
    rule |= {"resource_type": "TOPIC", "resource_name": "payments", "pattern_type": "LITERAL"}
    tab.cluster.api("POST", "/acls", rule)
    tab.page.set_viewport_size({"width": 390, "height": 844})
    page = tab.open("/security/acls")
    expect(tab.row("User:app").get_by_text("payments")).to_be_in_viewport(ratio=1)
    link = page.get_by_role("navigation", name="Main").get_by_role("link", name="Transactions")
    assert link.bounding_box()["width"] > 60
    tab.screenshot("phone-acls")
    tab.goto("/cluster/brokers/1")
    assert tab.row().first.locator("td").first.bounding_box()["width"] > 300
    tab.screenshot("phone-settings")


if __name__ == "__main__":
    main(globals())
