#!/usr/bin/env python3
"""An incident in the console: a late group, a bad record and its writer; and a topic's guards."""

import contextlib
import os
import subprocess

from harness import GUEST, HERE, LOGIN, MARKUP, expect, flow, main

import toolchains
from leash import on_leash
from steering import aged, commit

HOUR = 3600


def producer(cluster, name, software, version):
    client = cluster.connect(cluster.wait_leader("orders"))
    client.client_id = name
    client.call("ApiVersions", 3, clientSoftwareName=software, clientSoftwareVersion=version)
    return client


@contextlib.contextmanager
def incident(cluster):
    """The group billing is stuck at offset 40, which a job has written that has ended since."""
    cluster.create_topic("orders")
    orders = [b'{"order": %d}' % number for number in range(40)]
    with producer(cluster, "checkout", "apache-kafka-java", "4.1.0") as shop:
        own = shop.init_producer_id()[1:]
        shop.produce("orders", 0, aged(3 * HOUR, orders, producer=own, sequence=0))
        with producer(cluster, "nightly-import", "kafka-python", "2.0.2") as job:
            job.produce("orders", 0, aged(2 * HOUR, [b"order;amount"]))
            job.produce("order", 0, aged(0))
        shop.produce("orders", 0, aged(60, orders, producer=own, sequence=40))
        shop.find_coordinator("analytics")
        commit(cluster, "analytics", 70, "orders")
        command = [toolchains.python(), os.path.join(HERE, "stuck_consumer.py"), cluster.bootstrap]
        with subprocess.Popen(command, preexec_fn=on_leash()) as consumer:
            try:
                yield
            finally:
                consumer.kill()


@flow(LOGIN)
def test_the_late_group_and_the_writer_are_found_and_the_record_is_skipped(tab):
    with incident(tab.cluster):
        page = tab.open("/groups")
        tab.button("Behind by").click()
        expect(tab.row().first).to_contain_text("billing")
        expect(tab.row("billing")).to_contain_text(" h")
        tab.screenshot("incident-groups")
        page.get_by_role("link", name="billing").click()
        expect(tab.stat("Total lag")).to_have_text("41")
        tab.screenshot("incident-group")
        page.get_by_role("link", name="40", exact=True).click()
        tab.row("order;amount").click()
        writers = page.get_by_role("region", name="Written by")
        expect(writers.get_by_role("button")).to_have_text(["nightly-import"])
        tab.screenshot("incident-record")
        tab.button("nightly-import").click()
        expect(tab.dialog).to_contain_text("the client closed it")
        tab.screenshot("incident-writer")
        tab.button("Close", tab.dialog).click()
        tab.show_tab("Producers")
        expect(tab.row("checkout", "Open")).to_be_visible()
        expect(tab.row("nightly-import", "UNKNOWN_TOPIC_OR_PARTITION", "Closed")).to_be_visible()
        tab.screenshot("incident-producers")

        tab.goto("/groups/billing")
        tab.button("Skip one").click()
        expect(tab.dialog).to_contain_text("offset 40 of orders-0")
        expect(tab.button("Skip", tab.dialog)).to_be_disabled()
        tab.fill({"Move the running consumers": True})
        tab.screenshot("incident-skip")
        tab.submit("Skip")
        expect(tab.stat("Total lag")).to_have_text("0")
        expect(tab.stat("Behind by")).to_have_text("0 s")

        with producer(tab.cluster, MARKUP, "other", "1"):
            tab.goto("/clients")
            expect(tab.row(MARKUP)).to_be_visible()
            tab.row("Reads orders").get_by_role("link", name="billing", exact=True).click()
            expect(tab.row("billing-1", "Reads orders").first).to_be_visible()
            tab.screenshot("clients")
        tab.show_tab("Errors")
        counts = tab.page.get_by_role("table", name="Errors")
        expect(tab.row("Produce", "UNKNOWN_TOPIC_OR_PARTITION", within=counts)).to_be_visible()


@flow(LOGIN)
def test_guards_are_set_and_shown(tab):
    tab.cluster.create_topic("ledger")
    tab.open("/topics/ledger/consumers")
    tab.button("Guards").click()
    tab.fill({"Protect from deletion": True, "Read-only": True})
    tab.fill({"Keep records for these groups": "audit"})
    tab.screenshot("guards")
    tab.submit("Save")
    for name in ("Delete", "Truncate", "Produce"):
        expect(tab.button(name)).to_be_disabled()
    tab.screenshot("guarded-topic")
    tab.goto("/topics")
    expect(tab.row("ledger", "Protected", "Read-only", "Keeps unconsumed")).to_be_visible()
    tab.screenshot("guarded-topics")


@flow(LOGIN)
def test_clients_need_describe_on_the_cluster(tab):
    page = tab.open("/clients", GUEST)
    expect(page.get_by_text("This needs Describe on the cluster.")).to_be_visible()


if __name__ == "__main__":
    main(globals())
