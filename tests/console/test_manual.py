#!/usr/bin/env python3
"""The manual's site in Chromium: a search finds the right page, and tables fit a laptop."""

import contextlib
import functools
import re
import subprocess
import tempfile
from pathlib import Path

import harness  # isort: skip
import cases
from browser import TIMEOUT_MS, chromium
from ottla import TOP

TAGS = {"*": "ci"}
# Each question with the pages that answer it; both are model-labelled. If one fails, improve the
# section's heading or a general rule of scripts/parts/site/ranking.js.
QUESTIONS = {
    "add a broker": "operations",
    "message too large": "troubleshooting",
    "reset consumer offsets": "tools incidents",
    "consumer lag": "incidents monitoring",
    "disk full": "failures",
    "enable ssl": "tls",
    "how to create a topic": "tools tutorial",
    "change replication factor": "balancing operations",
    "rolling upgrade": "upgrading",
    "migrate from kafka": "migrating",
    "docker compose": "docker",
    "prometheus metrics": "monitoring metrics",
    "dead letter queue": "queues",
    "restore from backup": "backup",
    "create scram user": "sasl security",
    "client can't connect": "troubleshooting",
    "consumer keeps rebalancing": "troubleshooting",
    "log.retention.hours": "configuration",
    "under replicated partitions": "alerts failures",
    "kafka connect": "connect",
    "decommission a node": "operations balancing",
    "store old data in s3": "tiered-storage",
    "how do I set up ACLs": "authorization security",
    "helm install": "kubernetes",
    "limit producer throughput": "quotas",
    "who deleted my topic": "incidents",
    "avro schema compatibility": "schema-registry",
    "NOT_ENOUGH_REPLICAS": "troubleshooting",
    "broker won't start": "failures troubleshooting log-messages",
    "replicate to another datacenter": "mirror",
}
SEARCH = """(query) => {
    const box = document.getElementById("mdbook-searchbar");
    box.value = query;
    box.dispatchEvent(new KeyboardEvent("keyup"));
    const links = [...document.querySelectorAll("#mdbook-searchresults a")];
    return links.slice(0, 3).map((link) => link.getAttribute("href").split(".html")[0]);
}"""
CUT_TABLES = """[...document.querySelectorAll("main table")].map((table) =>
    table.getBoundingClientRect().right > table.closest("main").getBoundingClientRect().right + 1
)"""
STACK = contextlib.ExitStack()


@functools.cache
def site():
    folder = STACK.enter_context(tempfile.TemporaryDirectory())
    subprocess.run([Path(TOP, "scripts/site"), folder], check=True)
    return Path(folder)


@functools.cache
def tab():
    browser = STACK.enter_context(chromium(harness.CHROMIUM))
    page = browser.new_page(viewport={"width": 1366, "height": 768})
    page.set_default_timeout(TIMEOUT_MS)
    return page


def check_found(questions):
    """One of each question's pages must be among its first three hits."""
    tab().goto(f"{site().as_uri()}/index.html?search=ottla")
    tab().wait_for_selector("#mdbook-searchresults a")
    hits = {question: tab().evaluate(SEARCH, question) for question in questions}
    missed = {one: hits[one] for one in hits if not {*hits[one]} & {*questions[one].split()}}
    assert not missed, f"{len(missed)} of {len(hits)} are not found: {missed}"
    first = sum(hits[one][0] in questions[one].split() for one in hits)
    return f"{first} of {len(hits)} at the first hit"


def test_ordinary_questions_find_their_pages():
    return check_found(QUESTIONS)


def test_an_unfinished_or_misspelt_word_is_found():
    check_found({"kerb": "kerberos", "kubernets": "kubernetes", "ottla_scrub_re": "metrics"})


def test_each_metric_and_alert_is_found_by_its_name():
    metrics = re.findall(r"^\| `(\w+)`", Path(TOP, "docs/metrics.md").read_text(), re.M)
    alerts = re.findall(r"^### (Ottla\w+)", Path(TOP, "docs/findings.md").read_text(), re.M)
    assert metrics and alerts
    return check_found(dict.fromkeys(metrics, "metrics") | dict.fromkeys(alerts, "findings"))


def test_reference_tables_show_their_last_column():
    for name in ("configuration", "metrics", "log-messages", "compatibility"):
        tab().goto(f"{site().as_uri()}/{name}.html")
        tab().evaluate("document.fonts.ready")
        cut = tab().evaluate(CUT_TABLES)
        assert cut and not any(cut), f"{name}: {sum(cut)} of {len(cut)} tables are cut off"


if __name__ == "__main__":
    with STACK:
        cases.main(harness.LAYER, globals())
