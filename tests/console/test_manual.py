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
    "add a broker": "guide/cluster",
    "message too large": "guide/client-errors",
    "reset consumer offsets": "guide/topics-and-groups reference/tools",
    "consumer lag": "guide/monitor reference/monitoring guide/topics-and-groups",
    "disk full": "guide/broker-failures",
    "enable ssl": "guide/secure reference/tls",
    "how to create a topic": "guide/topics-and-groups guide/tutorial",
    "change replication factor": "guide/topics-and-groups",
    "rolling upgrade": "guide/upgrade",
    "migrate from kafka": "guide/migrate",
    "docker compose": "guide/containers",
    "prometheus metrics": "guide/monitor",
    "dead letter queue": "guide/queues",
    "restore from backup": "guide/backup",
    "create scram user": "guide/secure reference/logins",
    "client can't connect": "guide/client-errors",
    "consumer keeps rebalancing": "guide/client-errors",
    "log.retention.hours": "reference/configuration",
    "under replicated partitions": "reference/findings guide/broker-failures",
    "kafka connect": "guide/streams-and-connect",
    "decommission a node": "guide/cluster",
    "store old data in s3": "guide/backup",
    "how do I set up ACLs": "guide/secure reference/authorization",
    "helm install": "guide/kubernetes",
    "limit producer throughput": "reference/authorization",
    "who deleted my topic": "guide/monitor reference/monitoring",
    "avro schema compatibility": "guide/schemas",
    "NOT_ENOUGH_REPLICAS": "guide/client-errors",
    "broker won't start": "guide/broker-failures reference/log-messages",
    "replicate to another datacenter": "guide/standby",
    "visibility timeout": "guide/queues",
    "scheduled messages": "guide/queues",
    "max disk usage": "reference/disks guide/checklist",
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
    check_found({"kerb": "reference/logins", "kubernets": "guide/kubernetes"})
    check_found({"ottla_scrub_re": "reference/metrics"})


def test_each_metric_and_alert_is_found_by_its_name():
    names = {}
    for page, pattern in (("metrics", r"^\| `(\w+)`"), ("findings", r"^### (Ottla\w+)")):
        found = re.findall(pattern, Path(TOP, f"docs/reference/{page}.md").read_text(), re.M)
        assert found
        names |= dict.fromkeys(found, f"reference/{page}")
    return check_found(names)


def test_reference_tables_show_their_last_column():
    for name in ("configuration", "metrics", "log-messages", "compatibility"):
        tab().goto(f"{site().as_uri()}/reference/{name}.html")
        tab().evaluate("document.fonts.ready")
        cut = tab().evaluate(CUT_TABLES)
        assert cut and not any(cut), f"{name}: {sum(cut)} of {len(cut)} tables are cut off"


if __name__ == "__main__":
    with STACK:
        cases.main(harness.LAYER, globals())
