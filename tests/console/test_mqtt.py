#!/usr/bin/env python3
"""The console's pages of MQTT."""

from harness import MARKUP, Mode, expect, flow, main

import mqtt
from ottla import Broker

WITH_MQTT = Mode("", count=1, kind=lambda *values, **more: mqtt.enable(Broker(*values, **more)))


@flow(WITH_MQTT)
def test_a_client_is_listed_disconnected_and_forgotten(tab):
    device = mqtt.subscriber(tab.cluster[1], "commands/#", MARKUP, **mqtt.STORED)
    device.publish("home/door", "open", retain=True)
    page = tab.open("/mqtt")
    expect(tab.row("commands/#")).to_contain_text(MARKUP)
    tab.screenshot("mqtt")
    tab.button("Disconnect").click()
    tab.submit("Disconnect")
    assert device.rest() == [(mqtt.DISCONNECT, 0x98)]
    page.get_by_role("link", name="Retained messages").click()
    expect(tab.row("home/door")).to_contain_text("4 B")
    tab.button("View").click()
    expect(page.get_by_role("dialog").locator("pre")).to_have_text("open")
    tab.screenshot("mqtt-retained")
    tab.button("Close").click()
    tab.button("Delete").click()
    tab.submit("Delete")
    expect(page.get_by_role("heading", name="No retained messages")).to_be_visible()
    mqtt.connect(tab.cluster[1]).publish_all([("commands/a", 1), ("other", 2), ("commands/b", 3)])
    page.get_by_role("link", name="Sessions").click()
    expect(tab.row("commands/#")).to_contain_text("Offline")
    tab.button("Backlog").click()
    expect(page.get_by_role("group", name="Queued", exact=True)).to_have_text("Queued2")
    tab.screenshot("mqtt-backlog")
    tab.button("Close").click()
    tab.button("Delete").click()
    tab.submit("Delete")
    expect(page.get_by_role("heading", name="No sessions")).to_be_visible()


if __name__ == "__main__":
    main(globals())
