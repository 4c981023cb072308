#!/usr/bin/env python3
"""An action on a group hits the record that it names, and hits it once."""

import contextlib
import subprocess

from harness import Mode, expect, flow, main, tag

import workload

import dead_letters
import delayed
import kafka_peer
import share
import wire
from client import wait_for
from commands import run_ottla
from leash import on_leash

ONE = Mode(count=1)


def share_letter(cluster, topic, offset, group):
    headers = [*dead_letters.headers("share", topic, 0, offset), ("__dlq.errors.group", group)]
    cluster.produce(f"dlq.{topic}", 0, wire.batch([None], headers=headers))


def queue_with_letters(cluster, topic, group, count):
    workload.fill(cluster, topic, count)
    cluster.create_topic(f"dlq.{topic}", errors_deadletterqueue_group_enable="true")
    share.configure(cluster, group, {"errors.deadletterqueue.topic.name": f"dlq.{topic}"})
    run_ottla(
        "group", "seek", group, "--share", "-t", topic, "--to", "last", "-b", cluster.bootstrap
    )
    for offset in range(count):
        share_letter(cluster, topic, offset, group.encode())


@flow(ONE)
def test_a_dead_letter_is_replayed_once_by_all_buttons_and_the_command(tab):
    cluster = tab.cluster
    queue_with_letters(cluster, "jobs", "workers", 2)
    page = tab.open("/topics/dlq.jobs?record=0:0")
    tab.button("Replay", page.get_by_role("region", name="Dead letter")).click()
    tab.submit("Replay")
    expect(tab.row("Replayed")).to_have_count(1)
    tab.screenshot_at_both_widths("replayed")
    tab.goto("/groups/workers/dead-letters")
    tab.button("Replay").click()
    expect(tab.dialog).to_contain_text("1 dead letter was replayed before")
    tab.submit("Replay")
    expect(tab.row("Replayed")).to_have_count(2)
    tab.screenshot_at_both_widths("dead-letters")
    tab.goto("/topics/dlq.jobs")
    tab.button("Replay dead letters").click()
    expect(tab.dialog).to_contain_text("No dead letters are waiting")
    assert "Replayed 0" in run_ottla("replay", "dlq.jobs", "-b", cluster.bootstrap).stdout
    assert delayed.values(cluster, "jobs") == [b"record 0", b"record 1"] * 2
    assert not cluster.api("GET", "/groups?search=ottla-replay")["items"]


@flow(ONE)
def test_another_groups_dead_letters_hide_none(tab):
    queue_with_letters(tab.cluster, "shared", "quiet", 1)
    for _ in range(120):
        share_letter(tab.cluster, "shared", 0, b"noisy")
    tab.open("/groups/quiet/dead-letters")
    expect(tab.row("shared")).to_have_count(1)


@flow(ONE)
def test_the_failing_job_of_a_queue_without_order_is_skipped(tab):
    cluster = tab.cluster
    cluster.create_topic("tasks")
    share.configure(cluster, "mixed", {"share.auto.offset.reset": "earliest"})
    share.configure(cluster, "mixed", {"ottla.share.retry.backoff.ms": 600000})
    queue = share.Queue(cluster, "tasks", "mixed")
    with queue.member() as slow, workload.share_member(cluster, "mixed", "tasks") as failing:
        workload.produce(cluster, "tasks", ["sound"])
        assert share.offsets_of(slow.take()) == [0]
        workload.produce(cluster, "tasks", ["poison"])
        assert workload.acknowledge(failing, 1, workload.AcknowledgeType.RELEASE) == ["poison"]
        page = tab.open("/groups/mixed")
        expect(tab.row("With a member", "oldest 0")).to_be_visible()
        expect(tab.button("Skip one")).to_have_count(0)
        tab.screenshot_at_both_widths("open-jobs")
        tab.button("Skip", tab.row("Waits for a retry")).click()
        expect(tab.dialog).to_contain_text("offset 1 of tasks-0")
        tab.submit("Skip")
        jobs = page.get_by_role("table", name="Waiting for").locator("tbody tr")
        expect(jobs).to_contain_text(["oldest 0"])
        expect(jobs).to_have_count(1)


@flow(ONE)
def test_a_skip_passes_markers_and_never_moves_a_group_back(tab):
    cluster = tab.cluster
    cluster.create_topic("paid")
    for value in ("done", "bad", "next", "last"):
        producer = workload.open_transaction(cluster, "payer", "paid", [value])
        producer.commit_transaction(workload.TIMEOUT_S)
    workload.wait_records(cluster, "paid", 4)
    workload.commit(cluster, "books", "paid", 1)
    tab.open("/groups/books")
    tab.button("Skip one").click()
    expect(tab.dialog).to_contain_text("offset 2 of paid-0")
    tab.submit("Skip")
    assert workload.committed(cluster, "books", "paid", 1) == [3]
    tab.button("Skip one").click()
    expect(tab.dialog).to_contain_text("offset 4 of paid-0")
    workload.commit(cluster, "books", "paid", 7)
    tab.button("Skip", tab.dialog).click()
    expect(tab.dialog.get_by_role("alert")).to_contain_text("The group has passed offset 4")
    assert workload.committed(cluster, "books", "paid", 1) == [7]


@flow(ONE)
def test_a_reset_is_no_trend_and_the_last_offsets_take_the_group(tab):
    workload.fill(tab.cluster, "idle", 500)
    workload.commit(tab.cluster, "idlers", "idle", 499)
    page = tab.open("/groups/idlers")
    expect(page.get_by_role("figure", name="Lag over time")).to_be_visible()
    tab.button("Reset offsets").click()
    tab.submit("Reset offsets")
    expect(page.get_by_role("figure", name="Lag over time")).to_contain_text("Total lag 500")
    assert "Growing" not in page.get_by_role("group", name="Total lag").text_content()
    tab.button("Delete offsets").click()
    expect(tab.dialog).to_contain_text("the group is removed too")


@contextlib.contextmanager
def java_consumer(cluster, tool, group, topic, *options):
    """Yields a function that returns the lines that it has printed."""
    path = cluster[1].own_dir + f"/{group}.out"
    words = ["--bootstrap-server", cluster.bootstrap, "--group", group, "--topic", topic, *options]
    command = kafka_peer.tool_command(f"org.apache.kafka.tools.consumer.{tool}", *words)
    with (
        open(path, "w+") as out,
        subprocess.Popen(command, stdout=out, preexec_fn=on_leash()) as process,
    ):

        def lines():
            with open(path) as printed:
                return printed.read().splitlines()

        try:
            yield lines
        finally:
            process.kill()


@tag("slow", "jvm")
@flow(ONE)
def test_javas_consumer_is_moved_and_its_rejected_job_is_replayed(tab):
    cluster, both = tab.cluster, ["record 0", "record 1"]
    workload.fill(cluster, "read", 2)
    with java_consumer(cluster, "ConsoleConsumer", "java", "read", "--from-beginning") as lines:
        wait_for("the records", lambda: lines() == both, 120, 0.2)
        tab.open("/groups/java")
        expect(tab.stat("Total lag")).to_have_text("0")
        tab.button("Reset offsets").click()
        tab.fill({"Move the running consumers": True})
        tab.submit("Reset offsets")
        wait_for("the repetition", lambda: lines() == both * 2, 120, 0.2)
    queue_with_letters(cluster, "beans", "brewers", 0)
    with java_consumer(cluster, "ConsoleShareConsumer", "brewers", "beans", "--reject") as lines:
        workload.produce(cluster, "beans", ["bad"])
        workload.wait_records(cluster, "dlq.beans", 1)
        tab.goto("/groups/brewers/dead-letters")
        tab.button("Replay").click()
        tab.submit("Replay")
        workload.wait_records(cluster, "dlq.beans", 2)
        assert lines() == ["bad", "bad"]


if __name__ == "__main__":
    main(globals())
