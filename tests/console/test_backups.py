#!/usr/bin/env python3
"""The console's backups, and the sizes of a tiered topic."""

from harness import OPEN, Mode, expect, flow, main, tag

import tiering

SETTINGS = {"remote.log.storage.system.enable": "true", "remote.log.manager.task.interval.ms": 20}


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


@flow(OPEN)
def test_a_cluster_without_a_store_names_the_key(tab):
    expect(tab.open("/backups").get_by_text("ottla.remote.url")).to_be_visible()


if __name__ == "__main__":
    with tiering.directory() as store:
        SETTINGS |= store.settings
        main(globals())
