#!/usr/bin/env python3
"""The console's pages of groups: members, lag, resets, settings, dead letters, delayed records."""

import re
import time

from harness import LOGIN, MARKUP, OPEN, expect, flow, main, segment, tag

import workload
from confluent_kafka import AcknowledgeType

import dead_letters
import delayed
import share
import wire
from client import until

TAGS = {
    "a_reset_is_previewed_and_waits_for_the_members_with_login": "slow",
    "dead_letters_are_listed_and_replayed": "slow",
    "waiting_delayed_records_are_counted_with_login": "slow",
}

DEAD_LETTER_TOPIC = "errors.deadletterqueue.topic.name"


def route(group, view="lag"):
    return f"/groups/{segment(group)}/{view}"


def expect_column(table, index, texts):
    expect(table.locator(f"tbody td:nth-child({index})")).to_have_text(texts)


@tag("slow")
@flow(OPEN, LOGIN)
def test_groups_of_every_type_show_their_members(tab):
    cluster, topic = tab.cluster, "orders"
    workload.fill(cluster, topic, 3, 4)
    names = {kind: f"{kind} {MARKUP}" for kind in ("Classic", "Consumer", "Share", "Streams")}
    with (
        workload.member(cluster, names["Classic"], topic, "classic", MARKUP),
        workload.member(cluster, names["Consumer"], topic, "consumer", MARKUP),
        workload.share_member(cluster, names["Share"], topic, client_id=MARKUP) as worker,
    ):
        workload.acknowledge(worker, 7)
        workload.join_streams_group(cluster, names["Streams"], topic, MARKUP)
        page = tab.open("/groups")
        for kind, name in names.items():
            row = tab.row(name)
            expect(row.locator("td").nth(1)).to_have_text(kind)
            expect(row.locator("td").nth(3)).to_have_text("1")
            row.get_by_role("link").click()
            expect(page.get_by_role("heading", level=1)).to_have_text(name)
            expect(tab.stat("Last rebalance")).to_have_text(re.compile("ago|just now"))
            rebalance = page.get_by_role("group", name="Last rebalance")
            expect(rebalance).to_contain_text(re.compile("joined|changed"))
            expect(tab.button("Delete")).to_be_disabled()
            tab.show_tab("Members")
            expect(tab.row(MARKUP)).to_have_count(1)
            if kind != "Streams":  # its member has not acknowledged its tasks
                expect(tab.row(MARKUP)).to_contain_text("orders: 0, 1")
            tab.screenshot(f"group-members-{kind.lower()}")
            page.locator(".page-parent").click()
        expect(tab.row(MARKUP)).to_have_count(len(names))
        tab.screenshot("groups")
        page.get_by_role("searchbox").fill("share " + MARKUP)
        expect(tab.row()).to_have_count(1)


@flow(OPEN)
def test_lag_is_shown_by_partition_and_over_time(tab):
    cluster = tab.cluster
    workload.fill(cluster, "clicks", 5, 9)
    workload.commit(cluster, "analytics", "clicks", 4, 2)
    page = tab.open(route("analytics"))
    table = page.get_by_role("table", name="Lag by partition")
    expect_column(table, 4, ["4", "2"])
    expect_column(table, 5, ["1", "7"])
    chart = page.get_by_role("figure", name="Lag over time")
    expect(chart).to_contain_text("Total lag 8")
    workload.produce(cluster, "clicks", ["more"] * 3, partition=1)
    expect(tab.stat("Total lag")).to_have_text("11")
    expect(chart).to_contain_text("Total lag 11")
    chart.locator(".u-over").hover(position={"x": 1, "y": 20})
    expect(chart).to_contain_text("Total lag 8")
    tab.screenshot("group-lag")
    page.get_by_role("radio", name="Highest lag first").check()
    page.reload()
    expect_column(table, 5, ["10", "1"])
    table.get_by_role("link", name="2", exact=True).click()
    expect(tab.row().first).to_contain_text("record 2")


@flow(OPEN, LOGIN)
def test_a_reset_is_previewed_and_waits_for_the_members(tab):
    cluster, topic, group = tab.cluster, "payments", "billing " + MARKUP
    workload.fill(cluster, topic, 5, 9)
    workload.commit(cluster, group, topic, 4, 2)
    with workload.member(cluster, group, topic, "classic", "biller"):
        page = tab.open(route(group))
        tab.show_tab("Members")
        expect(tab.row("biller").locator("td").last).to_have_text("8")
        tab.button("Reset offsets").click()
        preview = tab.dialog.get_by_role("table")
        expect_column(preview, 5, ["Repeats 4", "Repeats 2"])
        expect(tab.dialog).to_contain_text("The group has 1 member.")
        expect(tab.button("Reset offsets", tab.dialog)).to_be_disabled()
    tab.fill({"Latest": True})
    expect_column(preview, 5, ["Skips 1", "Skips 7"])
    tab.screenshot("group-reset")
    tab.fill({"An offset": True, "Offset": "6", "Partition": "7"})
    expect(tab.dialog.get_by_role("alert")).to_contain_text("There is no such partition.")
    tab.fill({"Topic": topic, "Partition": "1"})
    expect_column(preview, 4, ["6"])
    assert workload.committed(cluster, group, topic, 2) == [4, 2]
    tab.submit("Reset offsets")
    assert workload.committed(cluster, group, topic, 2) == [4, 6]
    expect(tab.stat("Total lag")).to_have_text("4")

    tab.button("Delete").click()
    tab.submit("Delete")
    expect(page.get_by_role("heading", level=1)).to_have_text("Groups")
    assert cluster.request("GET", "/groups/" + segment(group))[0] == 404
    tab.goto(route(group))
    expect(page.get_by_role("alert")).to_contain_text("Cannot find this group")


@flow(OPEN)
def test_a_reset_to_a_time_uses_only_the_keyboard(tab):
    cluster, topic = tab.cluster, "readings"
    cluster.create_topic(topic)
    now_s = int(time.time())
    for age_s in (7200, 5400, 600, 0):
        workload.produce(cluster, topic, ["reading"], timestamp=(now_s - age_s) * 1000)
    workload.commit(cluster, "meters", topic, 4)
    page = tab.open(route("meters"))
    opener = page.locator(".page-header").get_by_role("button", name="Reset offsets").first
    opener.press("Enter")
    expect(tab.dialog.get_by_label("Topic", exact=True)).to_be_focused()
    for key in ("Tab", "Tab", "ArrowRight", "ArrowRight"):
        page.keyboard.press(key)
    expect_column(tab.dialog.get_by_role("table"), 4, ["2"])  # the form suggests an hour ago
    expect(tab.button("Reset offsets", tab.dialog)).to_be_enabled()
    page.keyboard.press("Enter")
    expect(tab.dialog).to_have_count(0)
    expect(opener).to_be_focused()
    assert workload.committed(cluster, "meters", topic, 1) == [2]


@flow(OPEN)
def test_an_ordered_queue_shows_what_it_waits_for(tab):
    cluster, topic = tab.cluster, "ordered"
    cluster.create_topic(topic)
    for key, count in (b"alice", 1), (b"<b>bob</b>", 3), (b"carol", 12_000):
        cluster.produce(topic, 0, wire.batch([b"job"] * count, key=key))
    with workload.share_member(cluster, "cooks", topic, {"ottla.share.order": "key"}) as worker:
        until("records", lambda: len(worker.poll(0.2)))
        with share.Queue(cluster, topic, "cooks").member() as idle:
            idle.send_fetch(maxWaitMs=60_000)
            page = tab.open(route("cooks"))
            table = page.get_by_role("table", name="Waiting for")
            keys = ("carol", "<b>bob</b>", "alice")
            expect_column(table, 1, [re.compile(f"^{key}(With|Waits for) a") for key in keys])
            expect_column(table, 3, ["4", "1", "oldest 0"])
            expect(page.get_by_text("The window is full in ordered-0")).to_be_visible()
            tab.screenshot("group-waits")

            tab.button("Skip", tab.row("alice")).click()
            expect(tab.dialog).to_contain_text("offset 0 of ordered-0")
            tab.submit("Skip")
            expect_column(table, 3, ["4", "oldest 1"])
            expect(tab.row(re.compile("^Skipped"))).to_have_text("Skipped1")
            page.set_viewport_size({"width": 390, "height": 844})
            expect(table.get_by_text("a member").first).to_be_visible()
            tab.screenshot("group-waits-phone")


@flow(OPEN)
def test_gaps_are_listed_and_a_job_that_was_given_up_is_replayed(tab):
    cluster, topic = tab.cluster, "flaky"
    workload.fill(cluster, topic, 1)
    twice = {"share.delivery.count.limit": 2, "ottla.share.retry.backoff.ms": 0}
    with workload.share_member(cluster, "menders", topic, twice) as worker:
        (job, _) = workload.acknowledge(worker, 2, AcknowledgeType.RELEASE)
        page = tab.open(route("menders"))
        table = page.get_by_role("table", name="Gaps")
        expect_column(table, 3, ["0 to 0"])
        expect_column(table, 5, ["Given up"])
        tab.screenshot("group-gaps")
        tab.button("Replay").click()
        tab.submit("Replay")
        assert workload.acknowledge(worker, 1) == [job]
        expect(table).to_have_count(0)


@flow(OPEN, LOGIN)
def test_dead_letters_are_listed_and_replayed(tab):
    cluster, topic, group = tab.cluster, "jobs", "workers " + MARKUP
    cluster.create_topic(topic)
    cluster.create_topic("dlq.jobs", errors_deadletterqueue_group_enable="true")
    copies = {"errors.deadletterqueue.copy.record.enable": "true"}
    with workload.share_member(cluster, group, topic, copies) as worker:
        workload.produce(cluster, topic, ["good"])
        workload.acknowledge(worker, 1)
        page = tab.open(route(group, "dead-letters"))
        page.get_by_role("link", name="Open the settings").click()
        tab.button("Edit " + DEAD_LETTER_TOPIC).click()
        tab.fill({"Value": "dlq.jobs"})
        tab.submit("Save")
        share.wait_configured(cluster, group, {DEAD_LETTER_TOPIC: "dlq.jobs"})

        workload.produce(cluster, topic, [MARKUP, "bad"])
        workload.acknowledge(worker, 2, AcknowledgeType.REJECT)
        workload.wait_records(cluster, "dlq.jobs", 2)
        tab.show_tab("Dead letters")
        table = page.get_by_role("table", name="Dead letters")
        expect(table.locator("tbody tr")).to_have_count(2)
        expect(tab.row(MARKUP).locator("td").nth(3)).to_have_text("1")
        tab.screenshot("group-dead-letters")
        tab.button("Replay").click()
        # A dry run that reaches its time limit gives a lower bound.
        expect(tab.dialog).to_contain_text(re.compile("(2 records|At least 1 record) will be"))
        tab.screenshot("group-replay")
        tab.submit("Replay")
        assert sorted(workload.acknowledge(worker, 2)) == [MARKUP, "bad"]

    cluster.create_topic("inspection")
    tab.button("Replay").click()
    expect(tab.dialog).to_contain_text("No dead letters are waiting")
    expect(tab.button("Replay", tab.dialog)).to_be_disabled()
    tab.fill({"Target topic": "inspection", "Include dead letters that were replayed before": True})
    tab.submit("Replay")
    assert sorted(delayed.values(cluster, "inspection")) == [MARKUP.encode(), b"bad"]
    tab.row(MARKUP).get_by_role("link").first.click()
    expect(page.get_by_role("main")).to_contain_text("__dlq.errors.delivery.count")


@flow(OPEN)
def test_an_applications_dead_letters_are_decoded_and_replayed(tab):
    cluster = tab.cluster
    for topic in ("bills", "bills-dlt"):
        cluster.create_topic(topic)
    for offset, value in enumerate((b"first", b"second")):
        cluster.produce("bills", 0, wire.batch([value]))
        headers = dead_letters.headers("spring", "bills", 0, offset, reason=MARKUP.encode())
        cluster.produce("bills-dlt", 0, wire.batch([value], headers=headers))
    page = tab.open("/topics/bills-dlt/messages?record=0:1")
    origin = page.get_by_role("region", name="Dead letter")
    expect(origin).to_contain_text(MARKUP)
    tab.screenshot("dead-letter")
    tab.button("Replay", origin).click()
    expect(tab.dialog).to_contain_text("Name the source topic or a target")
    expect(tab.button("Replay", tab.dialog)).to_be_disabled()
    tab.fill({"Source topic": "bills"})
    expect(tab.dialog).to_contain_text("1 record will be replayed")
    tab.submit("Replay")
    assert delayed.values(cluster, "bills")[2:] == [b"second"]

    tab.button("Replay dead letters").click()
    expect(tab.dialog.get_by_role("table", name="Reasons")).to_contain_text(MARKUP)
    tab.screenshot("topic-replay")
    tab.fill({"Source topic": "bills"})
    expect(tab.dialog).to_contain_text("1 record will be replayed")
    tab.submit("Replay")
    assert delayed.values(cluster, "bills")[3:] == [b"first"]
    origin.get_by_role("link", name="Partition 0, offset 1").click()
    expect(page).to_have_url(re.compile("/topics/bills/messages"))
    expect(page.get_by_role("complementary", name="Record")).to_contain_text("second")
    expect(origin).to_have_count(0)


@flow(OPEN, LOGIN)
def test_waiting_delayed_records_are_counted(tab):
    cluster = tab.cluster
    cluster.create_topic("reminders", 2, **{delayed.ENABLE: "true"})
    page = tab.open("/groups")
    tab.show_tab("Delayed records")
    expect(page.get_by_role("heading", name="No delayed records are waiting")).to_be_visible()
    later = delayed.after(delayed.HOUR_MS)
    for partition in (0, 1):
        workload.produce(cluster, "reminders", ["a", "b"], partition=partition, headers=later)
    page.reload()
    expect(tab.row("reminders").locator("td").last).to_have_text("4")
    tab.screenshot("delayed")


if __name__ == "__main__":
    main(globals())
