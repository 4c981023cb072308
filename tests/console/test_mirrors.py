#!/usr/bin/env python3
"""The console's pages of mirrors."""

from harness import LOGIN, MARKUP, OPEN, expect, flow, main

import sasl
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
        expect(page.get_by_role("main")).not_to_contain_text("ottla.http.listener")
        assert workload.wait_records(tab.cluster, "orders", 2) == ["first", "second"]
        tab.button("Delete").click()
        tab.fill({"Type the name to confirm": "old"})
        tab.submit("Delete")
        expect(page.get_by_role("heading", name="No mirrors")).to_be_visible()


@flow(OPEN)
def test_a_forced_promotion_keeps_the_list_of_what_stays_behind(tab):
    """The source needs a login, and then ends."""
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    password = sasl.password_of("bob")
    login = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": f'{module} required username="bob" password="{password}";',
    }
    with sasl.sasl_broker() as source, Client(source.port) as client:
        client.create_topic("bills")
        client.produce("bills", 0, batch([b"copied"]))
        page = tab.open("/mirrors")
        tab.button("Create mirror").click()
        tab.fill({"Name": "lost", "Source": f"127.0.0.1:{source.sasl_port}"})
        for number, (key, value) in enumerate(login.items(), 1):
            tab.button("Add client setting").click()
            field = f"Client setting {number}"
            tab.fill({f"{field} name": key, f"{field} value": value})
        tab.submit("Create")
        expect(tab.row("bills").locator("td").last).to_have_text("0")
        tab.button("Pause").click()
        expect(tab.row("bills")).to_contain_text("Paused")
        client.produce("bills", 0, batch([b"left"] * 5))
    tab.button("Resume").click()
    expect(page.locator(".page-header")).to_contain_text("Stalled")
    tab.button("Promote").click()
    tab.fill({"Do not wait for the source": True})
    tab.submit("Promote")
    expect(page.get_by_text("You can delete this mirror")).to_be_visible()
    page.reload()
    left = "bills-0: any offsets from 1 on are not copied."
    expect(page.get_by_text(left)).to_be_visible()
    expect(page.locator(".notice.good")).to_have_count(0)
    tab.screenshot_at_both_widths("left-behind")
    assert {"loss": left} in tab.cluster.api("GET", "/mirrors/lost")["losses"]
    tab.cluster.api("DELETE", "/mirrors/lost")


if __name__ == "__main__":
    main(globals())
