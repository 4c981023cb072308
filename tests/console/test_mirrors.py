#!/usr/bin/env python3
"""The console's pages of mirrors."""

from harness import LOGIN, MARKUP, OPEN, expect, flow, main

import workload
from client import Client, batch
from ottla import Broker

TAGS = {"*_with_login": "slow"}


@flow(OPEN, LOGIN)
def test_a_mirror_is_created_paused_promoted_and_deleted(tab):
    with Broker() as source, Client(source.port) as client:
        for topic in ("orders", "taken"):
            client.create_topic(topic)
        client.produce("orders", 0, batch([b"first"]))
        tab.cluster.create_topic("taken")
        page = tab.open("/mirrors")
        expect(page.get_by_role("heading", name="No mirrors")).to_be_visible()
        tab.button("Create mirror").click()
        pattern = rf"orders|taken|\Q{MARKUP}\E"
        tab.fill({"Name": "old", "Source": source.bootstrap, "Topics": pattern})
        tab.screenshot("create-mirror")
        tab.submit("Create")
        expect(tab.stat("Lag")).to_have_text("0")
        expect(page.get_by_text(pattern)).to_be_visible()
        expect(page.get_by_text("another topic of this name")).to_be_visible()
        tab.screenshot("mirror")
        tab.goto("/")
        expect(page.get_by_role("status", name="Health")).to_contain_text("Needs attention")
        findings = page.get_by_role("list", name="Findings")
        expect(findings).to_contain_text("Mirror old does not copy everything")
        tab.screenshot("failing-mirror")
        tab.goto("/mirrors/old")

        client.create_topic("later")
        tab.button("Edit pattern").click()
        tab.fill({"Topics": "orders|taken|later"})
        tab.submit("Save")
        expect(tab.row("later")).to_be_visible()
        tab.goto("/topics")
        expect(tab.row("Mirrored")).to_contain_text(["later", "orders"])
        tab.goto("/mirrors/old")

        tab.button("Pause").click()
        expect(tab.row("orders")).to_contain_text("Paused")
        client.produce("orders", 0, batch([b"second"]))
        tab.button("Resume").click()
        expect(tab.row("orders")).to_contain_text("Running")
        tab.button("Promote").click()
        expect(page.get_by_role("dialog")).to_contain_text("A promotion cannot carry")
        page.get_by_label("Accept the loss").check()
        tab.screenshot("promote-mirror")
        tab.submit("Promote")
        expect(page.get_by_text("Left behind", exact=True)).to_be_visible()
        expect(page.get_by_text("You can delete this mirror")).to_be_visible()
        assert workload.wait_records(tab.cluster, "orders", 2) == ["first", "second"]
        tab.button("Delete").click()
        tab.fill({"Type the name to confirm": "old"})
        tab.submit("Delete")
        expect(page.get_by_role("heading", name="No mirrors")).to_be_visible()


if __name__ == "__main__":
    main(globals())
