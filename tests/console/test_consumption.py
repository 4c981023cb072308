#!/usr/bin/env python3
"""A record's consumers in the console."""

from harness import LOGIN, MARKUP, expect, flow, main

import workload
from client import wait_for
from messages import part, search, write


@flow(LOGIN)
def test_a_search_by_key_shows_who_consumed_the_record(tab):
    cluster = tab.cluster
    write(cluster, "traced", 1, [{"key": f"order-{i}", "value": f"item {i}"} for i in range(3)])
    cluster.alter_configs(2, "traced", {"ottla.consumption.archive.enable": "true"})
    path = "/topics/traced/trace?partition=0&offset=1"
    wait_for("the setting", lambda: cluster.api("GET", path)["enabled"])
    tab.open("/topics/traced")
    tab.button("More filters").click()
    search(tab, {"Key equals": "order-1"})
    tab.row("item 1").click()
    expect(part(tab, "Consumed by")).to_contain_text("no commit or acknowledgement")
    workload.commit(cluster, MARKUP, "traced", 2)
    wait_for("the event", lambda: cluster.api("GET", path)["items"])
    tab.button("Trace again").click()
    expect(part(tab, "Consumed by")).to_contain_text(MARKUP + " committed at")
    tab.screenshot("consumed-by")


if __name__ == "__main__":
    main(globals())
