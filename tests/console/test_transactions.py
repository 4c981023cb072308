#!/usr/bin/env python3
"""The console's pages of transactions."""

import re

from harness import LOGIN, MARKUP, OPEN, expect, flow, main

import workload
from confluent_kafka import KafkaError, KafkaException

TAGS = {"open_transactions_are_listed_and_aborted": "slow"}


def assert_fenced(producer):
    try:
        producer.commit_transaction(workload.TIMEOUT_S)
    except KafkaException as error:
        assert error.args[0].code() == KafkaError._FENCED, error
    else:
        raise AssertionError("an aborted transaction was committed")


@flow(OPEN, LOGIN)
def test_open_transactions_are_listed_and_aborted(tab):
    cluster = tab.cluster
    cluster.create_topic("ledger")
    page = tab.open("/transactions")
    expect(page.get_by_role("heading", name="No open transactions")).to_be_visible()
    first = workload.open_transaction(cluster, MARKUP, "ledger", ["aborted"])
    second = workload.open_transaction(cluster, "exporter", "ledger", ["also aborted"])
    third = workload.open_transaction(cluster, "importer", "ledger", ["committed"])
    third.commit_transaction(workload.TIMEOUT_S)
    expect(tab.row().locator("td:first-child")).to_have_text([MARKUP, "exporter"])
    expect(tab.row("exporter").locator("td").nth(2)).to_have_text(re.compile(r"\d (ms|s|min)$"))
    tab.screenshot("transactions")

    tab.button("Abort", tab.row("exporter")).click()
    tab.submit("Abort")
    assert_fenced(second)
    page.get_by_role("link", name=MARKUP).click()
    expect(tab.stat("Timeout")).to_have_text("10 min")
    expect(tab.row("ledger")).to_be_visible()
    tab.screenshot("transaction")
    tab.button("Abort").click()
    expect(tab.dialog).to_contain_text(MARKUP)
    tab.submit("Abort")
    expect(tab.button("Abort")).to_be_disabled()
    assert_fenced(first)
    assert workload.wait_records(cluster, "ledger", 1) == ["committed"]

    page.go_back()
    page.get_by_role("radio", name="All").check()
    page.reload()
    expect(tab.row("importer")).to_contain_text("Committed")
    expect(tab.row()).to_have_count(3)
    tab.goto("/transactions/unknown")
    expect(page.get_by_role("alert")).to_contain_text("Cannot find this transaction")


@flow(OPEN)
def test_an_abort_hits_no_later_transaction(tab):
    tab.cluster.create_topic("later")
    producer = workload.open_transaction(tab.cluster, "busy", "later", ["first"])
    tab.open("/transactions/busy")
    tab.button("Abort").click()
    expect(tab.dialog).to_contain_text("began at")
    producer.commit_transaction(workload.TIMEOUT_S)
    producer.begin_transaction()
    workload.send(producer, "later", ["second"], partition=0)
    tab.button("Abort", tab.dialog).click()
    expect(tab.dialog.get_by_role("alert")).to_be_visible()
    producer.commit_transaction(workload.TIMEOUT_S)
    assert workload.wait_records(tab.cluster, "later", 2) == ["first", "second"]


if __name__ == "__main__":
    main(globals())
