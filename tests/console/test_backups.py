#!/usr/bin/env python3
"""The console's backups, and the sizes of a tiered topic."""

import contextlib

from harness import OPEN, Mode, expect, flow, main, tag

import tiering
import workload
from azurite import azurite
from deployment import Deployment
from s3_server import s3_server

SETTINGS = {"remote.log.storage.system.enable": "true", "remote.log.manager.task.interval.ms": 20}
DAMAGED = dict(SETTINGS)


@tag("slow")
@flow(Mode(count=1, settings=SETTINGS))
def test_both_tiers_and_a_new_backup_are_shown(tab):
    tiering.Log.create(tab.cluster, "orders").fill(110).wait_remote(100)
    tab.open("/topics")
    expect(tab.row("orders")).to_contain_text("KiB remote")
    page = tab.open("/backups")
    expect(page.get_by_role("heading", name="No backups")).to_be_visible()
    expect(page.get_by_text("ottla.remote.url")).to_have_count(0)
    tab.button("Back up now").dblclick()
    expect(page.get_by_text("Manual")).to_be_visible()
    assert len(tab.cluster.api("GET", "/backups/status")["operations"]) == 1
    tab.screenshot("backups")


@tag("slow")
@flow(Mode(count=1, settings=DAMAGED))
def test_a_partial_backup_is_shown_and_its_topic_restored(tab):
    tiering.Log.create(tab.cluster, "events").fill(50).wait_remote(40)
    damaged.files("events-")[0].unlink()
    tiering.ottla(tab.cluster, "backup", "create", "--accept-loss")
    expect(tab.open("/").get_by_text("The newest backup is partial")).to_be_visible()
    page = tab.open("/backups")
    expect(page.get_by_text("Partial", exact=True)).to_be_visible()
    tab.button("Restore topic").click()
    page.get_by_label("Topic", exact=True).fill("events")
    page.get_by_label("New name").fill("rest")
    tab.button("Restore").click()
    expect(page.get_by_role("alert")).to_contain_text("offsets 0 to 19 are missing")
    tab.screenshot("restore")
    page.get_by_label("Accept losses").check()
    tab.button("Restore").click()
    expect(page.get_by_role("heading", name="Restoring rest")).to_be_visible()
    assert tiering.Log(tab.cluster, "rest").read() == tiering.numbered(20, 50)


@contextlib.contextmanager
def with_store(server):
    with (
        server() as store,
        Deployment(count=1, settings=store.settings("console"), env=tiering.NO_AWS) as cluster,
    ):
        yield cluster


@tag("slow", "node")
@flow(
    Mode("_from_s3", with_store, server=s3_server), Mode("_from_azure", with_store, server=azurite)
)
def test_a_restore_offers_its_choices_and_brings_the_offsets_back(tab):
    cluster = tab.cluster
    for topic in ("bills", "other"):
        workload.fill(cluster, topic, 9)
    workload.commit(cluster, "billing", "bills", 4)
    page = tab.open("/backups")
    tab.button("Back up now").click()
    expect(page.get_by_text("Manual")).to_be_visible()
    cluster.api("DELETE", "/topics/bills")
    tab.button("Restore topic").click()
    expect(tab.dialog.get_by_label("Backup").locator("option")).to_have_count(2)
    expect(tab.dialog.locator("datalist option[value=bills]")).to_have_count(1)
    tab.fill({"Topic": "bills", "Dry run": True})
    tab.button("Check").click()
    expect(tab.dialog).to_contain_text("can be restored")
    tab.screenshot_at_both_widths("restore-check")
    tab.fill({"Topic": "other", "Dry run": False})
    expect(tab.dialog).not_to_contain_text("can be restored")
    tab.button("Restore", tab.dialog).click()
    expect(tab.dialog.get_by_role("alert")).to_contain_text("restore it under another name")
    tab.fill({"Topic": "bills"})
    tab.submit("Restore")
    assert workload.committed(cluster, "billing", "bills", 1) == [4]


@flow(OPEN)
def test_a_cluster_without_a_store_names_the_key(tab):
    expect(tab.open("/backups").get_by_text("ottla.remote.url")).to_be_visible()


if __name__ == "__main__":
    with tiering.directory() as store, tiering.directory() as damaged:
        DAMAGED |= damaged.settings
        SETTINGS |= store.settings
        main(globals())
