#!/usr/bin/env python3
"""The console's backups, and the sizes of a tiered topic."""

from harness import OPEN, Mode, expect, flow, main, tag

import tiering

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
    tab.button("Back up now").click()
    expect(page.get_by_text("Manual")).to_be_visible()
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


@flow(OPEN)
def test_a_cluster_without_a_store_names_the_key(tab):
    expect(tab.open("/backups").get_by_text("ottla.remote.url")).to_be_visible()


if __name__ == "__main__":
    with tiering.directory() as store, tiering.directory() as damaged:
        DAMAGED |= damaged.settings
        SETTINGS |= store.settings
        main(globals())
