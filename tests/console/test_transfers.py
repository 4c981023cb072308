#!/usr/bin/env python3
"""Records keep their bytes and partitions in the console, and no part is shown as the whole."""

import csv
import json
import re

from harness import GUEST, LOGIN, OPEN, Mode, expect, flow, main, tag
from messages import EPOCH_MS, PAGE, expect_values, export, part, search, stored, write
from workload import TIMEOUT_S, fill, open_transaction, produce, read_all

import acls
import registry

ONE = Mode(count=1)
AVRO = registry.record(n="int")
AVRO_7 = b"\0\0\0\0\1\x0e"


def copy_all(tab, target):
    tab.button("Copy all to topic").click()
    tab.fill({"Target topic": target})
    tab.button("Copy", tab.dialog).click()


def status(tab):
    return tab.dialog.get_by_role("status")


def typed(cluster, topic):
    """A topic with one Avro record. The schema is the cluster's first, so it has the id 1."""
    assert registry.of_broker(cluster[1]).register(f"{topic}-value", AVRO) == 1
    write(cluster, topic, 1, [{"key": b"\0\xff", "value": AVRO_7}])


@flow(ONE)
def test_live_links_to_a_gap_and_follows_new_partitions_and_topics(tab):
    cluster = tab.cluster
    fill(cluster, "moving", 3)
    page = tab.open("/topics/moving?from=live")
    expect(page.get_by_text("Waiting for records")).to_be_visible()
    cluster.api("POST", "/topics/moving/partitions", {"total": 2})
    produce(cluster, "moving", ["added"], partition=1)
    expect_values(tab, ["added"])
    tab.button("Pause").click()
    values = [f"paused {index}" for index in range(500)]
    produce(cluster, "moving", values, partition=0)
    expect(page.get_by_text("501 records received")).to_be_visible()
    tab.button("Resume").click()
    expect(page.get_by_text("300 older records since the pause")).to_be_visible()
    tab.screenshot_at_both_widths("live-gap")
    page.get_by_role("link", name="Show all").click()
    expect_values(tab, values[:PAGE])

    page.go_back()
    expect(page.get_by_text("Waiting for records")).to_be_visible()
    # The page misses the moment without the topic, as it does between two polls.
    described = re.compile("/api/v1/topics/moving$")
    page.route(described, lambda route: route.abort())
    cluster.api("DELETE", "/topics/moving")
    fill(cluster, "moving", 1)
    page.unroute(described)
    expect(page.get_by_text("The topic was created again")).to_be_visible()
    expect_values(tab, ["record 0"])


@flow(ONE)
def test_edit_as_new_keeps_the_schema_and_the_line_breaks(tab):
    cluster = tab.cluster
    typed(cluster, "edited")
    produce(cluster, "edited", ["a\r\nb"])
    page = tab.open("/topics/edited?record=0:0")
    with page.expect_download() as download:
        tab.button("Download the value").click()
    assert download.value.path().read_bytes() == AVRO_7
    page.set_viewport_size({"width": 1280, "height": 768})
    assert page.locator("th.record-value").bounding_box()["width"] > 150
    tab.screenshot("record-open-1280")
    for offset, shown, typed_in in ((0, '{"n":7}', '{"n":8}'), (1, "a\nb", "a\nc")):
        tab.goto(f"/topics/edited?record=0:{offset}")
        expect(page.get_by_role("heading", name=f"offset {offset}")).to_be_visible()
        for change in ({}, {"Value": typed_in}):
            tab.button("Edit as new").click()
            expect(tab.dialog.get_by_label("Value", exact=True)).to_have_value(shown)
            tab.fill(change)
            tab.submit("Produce")
    avro = [("AP8=", value.decode()) for value in (AVRO_7, AVRO_7[:-1] + b"\x10")]
    texts = [(None, "a\r\nb"), (None, "a\r\nc")]
    assert stored(cluster, "edited", "key_base64", "value")[2:] == avro + texts
    cluster.api("PATCH", "/topics/edited/configs", {"configs": {"ottla.read.only": True}})
    for name in ("Edit as new", "Tombstone", "Import"):
        expect(tab.button(name)).to_be_disabled()


@flow(ONE)
def test_a_copy_takes_any_record_names_the_rejected_and_goes_on_after_a_stop(tab):
    cluster = tab.cluster
    large = {"key": "large", "value": bytes(range(128, 256)) * 6400}
    write(cluster, "mixed", 1, [large, {"value": "keyless"}, {"key": "k", "value": "last"}])
    cluster.create_topic("compacted", cleanup_policy="compact")
    page = tab.open("/topics/mixed")
    copy_all(tab, "compacted")
    expect(status(tab)).to_have_text("Incomplete: 2 records copied, 1 rejected")
    expect(tab.dialog).to_contain_text("Offset 1 of partition 0")
    tab.screenshot_at_both_widths("copy-rejected")
    tab.submit("Dismiss")
    members = ("key", "value", "value_base64")
    assert stored(cluster, "compacted", *members) == stored(cluster, "mixed", *members)[::2]

    fill(cluster, "long", 12000)
    cluster.create_topic("resumed")
    tab.goto("/topics/long")
    held = []
    page.route(re.compile("/copy"), lambda route: held.append(route), times=1)
    with page.expect_request(re.compile("/copy")):
        copy_all(tab, "resumed")
    expect(status(tab)).to_contain_text("Running")
    page.keyboard.press("Escape")
    held[0].continue_()
    expect(status(tab)).to_have_text(
        re.compile(r"Stopped: .* The next is offset \d+ of partition 0")
    )
    tab.button("Continue").click()
    expect(status(tab)).to_have_text("Done: 12,000 records copied")
    assert stored(cluster, "resumed", "value") == stored(cluster, "long", "value")


@flow(ONE)
def test_an_export_and_a_copy_say_what_an_open_transaction_hides(tab):
    cluster = tab.cluster
    fill(cluster, "held", 5)
    cluster.create_topic("part")
    producer = open_transaction(cluster, "holder", "held", ["open"])
    produce(cluster, "held", ["behind"] * 9)
    tab.open("/topics/held")
    tab.button("Export").click()
    tab.button("Export", tab.dialog).click()
    hidden = "Up to 10 records behind an open transaction"
    expect(status(tab)).to_contain_text("Incomplete")
    expect(tab.dialog).to_contain_text(hidden)
    tab.submit("Dismiss")
    copy_all(tab, "part")
    expect(status(tab)).to_have_text("Incomplete: 5 records copied")
    expect(tab.dialog).to_contain_text(hidden)
    producer.abort_transaction(TIMEOUT_S)


@flow(ONE)
def test_tombstones_copies_and_imports_keep_the_partitions_of_librdkafka(tab):
    cluster = tab.cluster
    write(cluster, "keys", 6, [{"key": f"k{index}", "value": "v"} for index in range(30)])
    for topic in ("copied", "imported"):
        cluster.create_topic(topic, 6, retention_ms=-1)
    places = dict(stored(cluster, "keys", "key", "partition"))
    page = tab.open("/topics/keys")
    _, lines = export(tab, "JSON Lines")
    copy_all(tab, "copied")
    tab.submit("Done")
    assert dict(stored(cluster, "copied", "key", "partition")) == places
    for key in ("k0", "k1", "k2"):
        tab.button("Produce").click()
        tab.dialog.get_by_label("Tombstone").check()
        tab.fill({"Key": key})
        tab.submit("Produce")
    deleted = [one for one in stored(cluster, "keys", "key", "partition", "value") if not one[2]]
    assert sorted(deleted) == [(key, places[key], None) for key in ("k0", "k1", "k2")]

    def choose(text):
        content = {"name": "a.jsonl", "mimeType": "text/plain", "buffer": text.encode()}
        tab.dialog.get_by_label("JSON Lines file").set_input_files(content)
        tab.button("Import", tab.dialog).click()

    tab.goto("/topics/imported")
    expect(page.get_by_role("heading", name="No records")).to_be_visible()
    tab.button("Import").click()
    choose(lines[0] + "\nkey,value")
    expect(tab.dialog.get_by_role("alert")).to_contain_text("Line 2 is not a JSON object")
    tab.screenshot_at_both_widths("import")
    price = '{"price":19.99,"id":18446744073709551616}'
    choose("\ufeff" + "\r\n".join([*lines, "", f'{{"key":"n","value":{price}}}', ""]))
    expect(status(tab)).to_have_text("Done: 31 records imported")
    members = ("key", "partition", "timestamp", "value")
    imported = {one[0]: one for one in stored(cluster, "imported", *members)}
    assert imported.pop("n")[3] == price
    assert imported == {one[0]: one for one in stored(cluster, "keys", *members) if one[3]}


@flow(ONE)
def test_records_with_a_schema_are_exported_as_json_and_checked(tab):
    cluster = tab.cluster
    typed(cluster, "sheets")
    tab.open("/topics/sheets")
    assert [row["value"] for row in csv.DictReader(export(tab, "CSV")[1])] == ['{"n":7}']
    schemas = registry.of_broker(cluster[1])
    schemas.register("strict", json.dumps({"type": "integer"}), schemaType="JSON")
    tab.button("Produce").click()
    tab.dialog.get_by_role("radio", name="Schema").check()
    tab.fill({"Value": '"seven"', "Subject": "strict"})
    tab.button("Produce", tab.dialog).click()
    expect(tab.dialog.get_by_role("alert")).to_contain_text("integer")
    assert len(read_all(cluster, "sheets")) == 1


@flow(ONE)
def test_both_search_boxes_have_one_language_and_name_what_they_cannot_read(tab):
    order = '{"total":11.0,"items":[{"sku":"lamp"}]}'
    write(tab.cluster, "asked", 1, [{"value": order}])
    page = tab.open("/topics/asked")
    tab.button("More filters").click()
    for field, value in (("items.*.sku", "lamp"), ("total", "11")):
        search(tab, {"JSON field": field, "Field value": value})
        expect(page.get_by_text("Searched", exact=True)).to_be_visible()
        expect_values(tab, [order])
    for field in ("$.total", "items[0].sku"):
        search(tab, {"JSON field": field})
        expect(page.get_by_role("alert")).to_contain_text("Cannot load the records")
    produce(tab.cluster, "asked", [b"\0\0\0\x10\0\x0e"])
    search(tab, {"JSON field": "n", "Field value": ""})
    expect(page.get_by_text("1 value with a schema id that the search cannot")).to_be_visible()


@flow(ONE)
def test_a_lost_response_to_produce_leaves_the_outcome_open(tab):
    tab.cluster.create_topic("unsure")
    page = tab.open("/topics/unsure")

    def lose(route):
        route.fetch()
        route.abort()

    page.route(re.compile("/unsure/records$"), lose)
    tab.button("Produce").click()
    tab.button("Produce", tab.dialog).click()
    expect(tab.dialog.get_by_role("alert")).to_contain_text("The record may have been written.")
    assert len(read_all(tab.cluster, "unsure")) == 1


@flow(ONE)
def test_a_range_has_an_end_and_leads_to_older_records(tab):
    values = [f"v{index}" for index in range(20)]
    write(tab.cluster, "hour", 2, [{"value": v, "partition": n % 2} for n, v in enumerate(values)])
    page = tab.open(f"/topics/hour?from=time&at={EPOCH_MS + 5000}")
    page.get_by_label("Before time").fill("2020-01-01T00:00:09")
    tab.button("Apply").click()
    expect_values(tab, values[5:9])
    tab.screenshot_at_both_widths("range")
    assert sorted(json.loads(one)["value"] for one in export(tab, "JSON Lines")[1]) == values[5:9]
    tab.button("Older").click()
    expect_values(tab, values[4::-1])
    tab.goto("/topics/hour?from=offset&at=1&to=3&partition=1")
    expect_values(tab, ["v3", "v5"])


@tag("slow")
@flow(LOGIN)
def test_the_records_pages_keep_to_the_acls(tab):
    cluster = tab.cluster
    for topic in ("open", "closed"):
        fill(cluster, topic, 2)
    cluster.create_topic("inbox")
    rights = [
        acls.acl(GUEST, operation, acls.TOPIC, name)
        for operation, name in (
            (acls.READ, "open"),
            (acls.DESCRIBE, "closed"),
            (acls.WRITE, "inbox"),
        )
    ]
    with cluster.connect() as client:
        acls.grant(client, *rights)
    for node in cluster:
        acls.wait_acls(cluster[node], rights)
    page = tab.open("/topics/closed", GUEST)
    expect(page.get_by_role("heading", name="No permission to see the records")).to_be_visible()
    copy_all(tab, "inbox")
    expect(status(tab)).to_have_text(re.compile("Failed: 0 records copied"))
    tab.submit("Dismiss")
    tab.goto("/topics/open?record=0:1")
    expect(part(tab, "Value")).to_contain_text("record 1")
    for name in ("Edit as new", "Tombstone", "Import"):
        expect(tab.button(name)).to_be_disabled()
    for target, verdict in (("closed", "Failed: 0 records"), ("inbox", "Done: 2 records")):
        copy_all(tab, target)
        expect(status(tab)).to_contain_text(verdict)
        page.keyboard.press("Escape")
    assert [len(read_all(cluster, topic)) for topic in ("closed", "inbox")] == [2, 2]


@tag("slow")
@flow(OPEN)
def test_live_and_a_copy_go_through_a_leader_change(tab):
    cluster = tab.cluster
    for topic in ("led", "target"):
        cluster.create_on(topic, [2, 3, 1])
    page = tab.open("/topics/led?from=live")
    expect(page.get_by_text("Waiting for records")).to_be_visible()
    produce(cluster, "led", ["before"])
    cluster.give_lead("led", 0, 3)
    produce(cluster, "led", ["after"])
    expect_values(tab, ["after", "before"])
    produce(cluster, "led", [f"bulk {index}" for index in range(12000)])
    requests = []

    def kill_the_leader(route):
        requests.append(route)
        if len(requests) == 2:
            cluster.give_lead("target", 0, 3)
            cluster.kill(3)
        route.continue_()

    page.route(re.compile("/copy"), kill_the_leader)
    copy_all(tab, "target")
    expect(status(tab)).to_have_text("Done: 12,002 records copied")
    assert len(requests) > 1 and stored(cluster, "target", "value") == stored(
        cluster, "led", "value"
    )
    cluster.start(3)


if __name__ == "__main__":
    main(globals())
