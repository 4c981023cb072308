#!/usr/bin/env python3
"""The Messages tab: browsing, search, live tail, formats, produce, copy and export."""

import base64
import csv
import json
from urllib.parse import parse_qs, urlsplit

from harness import LOGIN, MARKUP, OPEN, Mode, expect, flow, main, tag
from messages import (
    EPOCH_MS,
    PAGE,
    expect_pages,
    expect_values,
    export,
    part,
    search,
    start_at,
    stored,
    write,
)
from workload import TIMEOUT_S, fill, open_transaction, produce

import delayed

TAGS = {
    "an_export_spans_several_reads": "slow",
    "each_kind_of_search_with_login": "slow",
    "records_and_tombstones_are_produced": "slow",
    "the_live_tail_follows_pauses_and_filters": "slow",
}

BINARY = b"\xff\x00ab"
THROTTLED = Mode(count=1)


@tag("slow")
@flow(OPEN, LOGIN)
def test_pages_merge_uneven_partitions_by_time(tab):
    values = [f"v{index}" for index in range(130)]
    places = [2 if index < 5 else 1 if index % 10 == 0 else 0 for index in range(130)]
    records = [{"value": one, "partition": at} for one, at in zip(values, places, strict=True)]
    write(tab.cluster, "uneven", 4, records)
    page = tab.open("/topics/uneven")
    expect_pages(tab, values[::-1], "Older")
    tab.button("Newer").click()
    page.reload()
    expect_values(tab, values[::-1][PAGE : 2 * PAGE])
    start_at(tab, "Oldest")
    expect_pages(tab, values, "Newer")

    start_at(tab, "Time")
    page.get_by_label("From time").fill("2020-01-01T00:01:59")
    tab.button("Apply").click()
    expect_values(tab, values[119:])
    start_at(tab, "Offset")
    page.get_by_label("From offset").fill("3")
    page.get_by_label("Partition", exact=True).select_option("2")
    expect_values(tab, ["v3", "v4"])
    page.reload()
    expect_values(tab, ["v3", "v4"])
    expect(page.get_by_label("From offset")).to_have_value("3")


@flow(OPEN, LOGIN)
def test_each_kind_of_search(tab):
    nested = json.dumps({"user": {"name": MARKUP}})
    records = [
        {"key": MARKUP, "value": "by key"},
        {"value": "by header", "headers": {MARKUP: "one"}},
        {"value": "other header", "headers": {MARKUP: "two"}},
        {"value": nested},
        {"value": "text " + MARKUP},
    ]
    write(tab.cluster, "haystack", 2, records + [{"value": "hay"}] * 3000)
    page = tab.open("/topics/haystack")
    tab.button("More filters").click()
    searches = [
        ({"Text in key": MARKUP}, ["text " + MARKUP, nested, "by key"]),
        ({"Key equals": MARKUP}, ["by key"]),
        ({"Header name": MARKUP}, ["other header", "by header"]),
        ({"Header name": MARKUP, "Header value": "one"}, ["by header"]),
        ({"JSON field": "user.name", "Field value": MARKUP}, [nested]),
    ]
    for fields, values in searches:
        search(tab, fields)
        expect(page.get_by_text("Searched", exact=True)).to_be_visible()
        expect_values(tab, values)
        tab.button("Clear search").click()
        expect_values(tab, ["hay"] * PAGE)
    page.go_back()
    page.reload()
    expect_values(tab, [nested])
    expect(page.get_by_label("Field value")).to_have_value(MARKUP)
    tab.screenshot("messages-search")
    search(tab, {"Field value": "absent"})
    expect(page.get_by_text("No matching records")).to_be_visible()


@flow(OPEN)
def test_a_search_is_cancelled_and_continued(tab):
    """The matches are dense and far from the end, so the window first grows and then narrows."""
    old = [f"match {index}" for index in range(3000)]
    values = old + ["hay"] * 6000 + ["match new"]
    write(tab.cluster, "deep", 1, [{"value": value} for value in values])
    page, held = tab.page, []

    def is_past_the_first_window(url):
        cursor = parse_qs(urlsplit(url).query).get("cursor")
        return cursor is not None and int(cursor[0].split(":")[1]) < len(values) - 1000

    # The first such read gets no response, so the search is still running when it is cancelled.
    page.route(
        is_past_the_first_window, lambda route: route.continue_() if held else held.append(route)
    )
    with page.expect_request(lambda request: is_past_the_first_window(request.url)):
        tab.open("/topics/deep?contains=match")
    expect_values(tab, ["match new"])
    expect(page.get_by_role("progressbar", name="Search")).to_have_attribute("aria-valuenow", "11")
    tab.screenshot("messages-searching")
    with page.expect_event("requestfailed"):
        tab.button("Cancel").click()
    expect(page.get_by_text("Stopped after 1,000 records")).to_be_visible()
    tab.button("Continue").click()
    expect_values(tab, old[::-1][:PAGE])
    tab.button("Older").click()
    expect_values(tab, old[::-1][PAGE : 2 * PAGE])


@flow(OPEN)
def test_uncommitted_records_are_shown_on_request(tab):
    fill(tab.cluster, "pending", 1)
    producer = open_transaction(tab.cluster, "open", "pending", ["uncommitted"] * 60)
    page = tab.open("/topics/pending")
    expect_values(tab, ["record 0"])
    tab.button("More filters").click()
    page.get_by_label("Include records of open").check()
    expect_values(tab, ["uncommitted"] * PAGE)
    producer.abort_transaction(TIMEOUT_S)


@flow(OPEN, LOGIN)
def test_the_live_tail_follows_pauses_and_filters(tab):
    cluster = tab.cluster
    fill(cluster, "live", 1, 1)
    page = tab.open("/topics/live?from=live")
    expect(page.get_by_text("Waiting for records")).to_be_visible()
    produce(cluster, "live", [MARKUP], partition=1)
    expect_values(tab, [MARKUP])
    tab.button("Pause").click()
    produce(cluster, "live", ["second"], partition=0)
    expect(page.get_by_text("2 records received")).to_be_visible()
    expect_values(tab, [MARKUP])
    tab.button("Resume").click()
    expect_values(tab, ["second", MARKUP])
    tab.screenshot("messages-live")
    search(tab, {"Text in key": "wanted"})
    expect(page.get_by_text("New matching records appear here")).to_be_visible()
    produce(cluster, "live", ["other", "wanted"], partition=0)
    expect_values(tab, ["wanted"])


@flow(OPEN)
def test_the_live_tail_reconnects_and_skips_a_backlog(tab):
    tab.cluster.create_topic("flood")
    page = tab.open("/topics/flood?from=live")
    expect(page.get_by_text("Waiting for records")).to_be_visible()
    tab.context.set_offline(True)
    expect(page.get_by_text("Trying again.")).to_be_visible()
    backlog = [f"backlog {index}" for index in range(5000)]
    produce(tab.cluster, "flood", backlog)
    tab.context.set_offline(False)
    expect(page.get_by_text("400 records received")).to_be_visible()
    produce(tab.cluster, "flood", ["fresh"])
    expect_values(tab, ["fresh", *backlog[:-200:-1]])
    expect(page.get_by_text("4,801 older records since the start")).to_be_visible()
    page.get_by_role("link", name="Show all").click()
    expect_values(tab, backlog[:PAGE])


@tag("slow")
@flow(OPEN)
def test_more_partitions_than_one_read_takes(tab):
    count = 105
    records = [{"value": f"p{index}", "partition": index} for index in range(count)]
    values = [record["value"] for record in records]
    write(tab.cluster, "broad", count, records)
    page = tab.open("/topics/broad")
    expect_pages(tab, values[::-1], "Older")
    tab.goto(f"/topics/broad?from=time&at={EPOCH_MS + 99000}")
    expect_values(tab, values[99:])
    start_at(tab, "Live")
    expect(page.get_by_text("Waiting for records")).to_be_visible()
    produce(tab.cluster, "broad", ["last"], partition=count - 1)
    expect_values(tab, ["last"])


@tag("ci")
@flow(OPEN)
def test_a_record_is_shown_as_json_text_and_hex(tab):
    quoted = json.dumps(MARKUP)
    value = f'{{"id":12345678901234567890, "2":1.10,"1":[ ],{quoted}:[{quoted},null]}}'
    records = [
        {"value": BINARY},
        {"key": MARKUP, "value": value, "headers": [(MARKUP, MARKUP), ("raw", BINARY)]},
    ]
    write(tab.cluster, "formats", 1, records)
    page = tab.open("/topics/formats")
    shown = part(tab, "Value").locator("pre")
    expect(tab.row()).to_have_count(2)
    page.keyboard.press("j")
    expect(part(tab, "Key").locator("pre")).to_have_text(MARKUP)
    expect(part(tab, "Headers").locator("dt, dd")).to_have_text(
        [MARKUP, MARKUP, "raw", "0x ff 00 61 62"]
    )
    assert shown.text_content() == (
        '{\n  "id": 12345678901234567890,\n  "2": 1.10,\n  "1": [],\n'
        f"  {quoted}: [\n    {quoted},\n    null\n  ]\n}}"
    )
    tab.screenshot("messages-record")
    page.keyboard.press("j")
    expect(shown).to_have_text("0000 ff 00 61 62 ..ab")
    with page.expect_download() as download:
        tab.button("Download the value").click()
    assert download.value.path().read_bytes() == BINARY
    page.keyboard.press("k")
    expect(part(tab, "Key")).to_be_visible()
    part(tab, "Value").get_by_label("Text").check()
    page.reload()
    expect(shown).to_have_text(value)
    page.keyboard.press("Escape")
    expect(shown).to_have_count(0)
    tab.goto("/topics/formats?record=0:7")
    expect(page.get_by_text("Cannot find this record")).to_be_visible()


@flow(OPEN, LOGIN)
def test_records_and_tombstones_are_produced(tab):
    cluster, dialog, value = tab.cluster, tab.dialog, '{"n": 12345678901234567890}'
    cluster.create_topic("written", 2)
    tab.open("/topics/written")
    tab.button("Produce").click()
    dialog.get_by_label("Key", exact=True).fill(MARKUP)
    dialog.get_by_label("Partition").select_option("1")
    dialog.get_by_label("JSON").check()
    dialog.get_by_label("Value", exact=True).fill(MARKUP)
    tab.button("Produce", dialog).click()
    expect(dialog.get_by_role("alert")).to_contain_text("not valid JSON")
    dialog.get_by_label("Value", exact=True).fill(value)
    expect(dialog.get_by_role("alert")).to_have_count(0)
    tab.button("Add header").click()
    dialog.get_by_label("Header 1 name").fill(MARKUP)
    dialog.get_by_label("Header 1 value").fill(MARKUP)
    tab.screenshot("messages-produce")
    tab.submit("Produce")

    tab.row(value).click()
    tab.button("Edit as new").click()
    dialog.get_by_label("Base64").check()
    dialog.get_by_label("Value", exact=True).fill(base64.b64encode(b"decoded").decode())
    tab.submit("Produce")
    tab.button("Tombstone").click()
    tab.submit("Produce tombstone")
    expect_values(tab, ["Tombstone", "decoded", value])
    headers = [{"key": MARKUP, "value": MARKUP}]
    assert stored(cluster, "written", "partition", "key", "value", "headers") == [
        (1, MARKUP, value, headers),
        (1, MARKUP, "decoded", headers),
        (1, MARKUP, None, []),
    ]


@tag("slow")
@flow(OPEN, LOGIN)
def test_records_are_copied_to_another_topic(tab):
    cluster, dialog = tab.cluster, tab.dialog
    large = [{"value": f"large {index} " + "x" * 300000, "partition": 0} for index in range(5)]
    binary = {"key": BINARY, "value": BINARY, "headers": {MARKUP: BINARY}, "partition": 1}
    write(cluster, "source", 2, [*large, binary])
    cluster.create_topic("single", 2, retention_ms=-1)  # the copy keeps its old timestamp
    cluster.create_topic("bulk")
    page = tab.open("/topics/source?record=1:0")
    tab.button("Copy to topic").click()
    dialog.get_by_label("Target topic").fill("single")
    dialog.get_by_label("Keep the timestamp").check()
    tab.screenshot("messages-copy")
    tab.submit("Copy")
    members = ("partition", "timestamp", "key_base64", "value_base64", "headers")
    (copy,) = stored(cluster, "single", *members)
    assert copy in stored(cluster, "source", *members) and copy[0] == 1

    search(tab, {"Text in key": "large"})
    tab.button("Copy all to topic").click()
    dialog.get_by_label("Target topic").fill("missing")
    tab.button("Copy", dialog).click()
    expect(dialog.get_by_role("alert")).to_contain_text("missing does not exist")
    dialog.get_by_label("Target topic").fill("source")
    expect(dialog).to_contain_text("This is the same topic")
    dialog.get_by_label("Target topic").fill("bulk")
    tab.button("Copy", dialog).click()
    expect(page.get_by_text("Done: 5 records copied")).to_be_visible()
    page.go_back()  # to the view without the search, which must start no second copy
    expect(tab.row()).to_have_count(6)
    expect(page.get_by_text("Done: 5 records copied")).to_be_visible()
    assert stored(cluster, "bulk", "value") == [(record["value"],) for record in large]


@tag("slow")
@flow(THROTTLED)
def test_a_copy_waits_for_its_quota(tab):
    """The first record exceeds the quota for longer than the API delays a response."""
    cluster, values = tab.cluster, ["x" * 500000, "y" * 30000]
    write(cluster, "plenty", 1, [{"value": value} for value in values])
    cluster.create_topic("metered")
    quota = {"client_id": "ottla-http", "values": {"producer_byte_rate": 20000}}
    cluster.api("PATCH", "/quotas", quota)
    page = tab.open("/topics/plenty")
    tab.button("Copy all to topic").click()
    tab.fill({"Target topic": "metered"})
    tab.button("Copy", tab.dialog).click()
    expect(page.get_by_text("Done: 2 records copied")).to_be_visible()
    assert delayed.values(cluster, "metered") == [value.encode() for value in values]


@flow(OPEN)
def test_a_record_too_large_for_the_api_is_named_and_passed(tab):
    cluster, huge = tab.cluster, bytes(900000)  # JSON takes six bytes for each
    headers = [("h", "")] * 15000  # and the API counts 256 for each of these
    cluster.create_topic("huge")
    page = tab.open("/topics/huge?from=live")
    expect(page.get_by_text("Waiting for records")).to_be_visible()
    produce(cluster, "huge", ["before"])
    produce(cluster, "huge", [huge], headers=headers)
    produce(cluster, "huge", ["after"])
    notice = page.get_by_text("The record at offset 1 of partition 0")
    for start, order in (("Live", -1), ("Oldest", 1), ("Newest", -1)):
        start_at(tab, start)
        expect_values(tab, ["before", "after"][::order])
        expect(notice).to_be_visible()
    tab.screenshot("messages-too-large")


@flow(OPEN, LOGIN)
def test_an_export_spans_several_reads(tab):
    values = ["=1+1", MARKUP, *(f"row {index}" for index in range(10500))]
    write(tab.cluster, "saved", 1, [{"value": value} for value in values])
    tab.open("/topics/saved")
    name, lines = export(tab, "CSV")
    assert name == "saved.csv"
    assert [row["value"] for row in csv.DictReader(lines)] == ["'=1+1", *values[1:]]
    search(tab, {"Text in key": "row 77"})
    name, lines = export(tab, "JSON Lines")
    assert name == "saved.jsonl"
    assert [json.loads(line)["value"] for line in lines] == [v for v in values if "row 77" in v]


if __name__ == "__main__":
    main(globals())
