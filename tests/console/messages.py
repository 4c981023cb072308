"""The steps of the flows on a topic's Messages tab."""

from confluent_kafka import Producer
from playwright.sync_api import expect
from workload import TIMEOUT_S, read_all

PAGE = 50
EPOCH_MS = 1577836800000  # 2020-01-01


def write(cluster, topic, partitions, records):
    """Creates a topic. Each record is the arguments of Producer.produce(); they are 1 s apart."""
    cluster.create_topic(topic, partitions, retention_ms=-1)
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    for index, record in enumerate(records):
        producer.produce(topic, timestamp=EPOCH_MS + 1000 * index, **record)
    assert producer.flush(TIMEOUT_S) == 0


def stored(cluster, topic, *members):
    return [tuple(item.get(member) for member in members) for item in read_all(cluster, topic)]


def expect_values(tab, values):
    expect(tab.page.locator("tbody td:last-child")).to_have_text(list(values))


def expect_pages(tab, values, button):
    """Goes through all pages with the button."""
    for first in range(0, len(values), PAGE):
        if first > 0:
            tab.button(button).click()
        expect_values(tab, values[first : first + PAGE])
    expect(tab.button(button)).to_be_disabled()


def start_at(tab, name):
    tab.page.get_by_role("radio", name=name).check()


def search(tab, fields):
    for label, text in fields.items():
        tab.page.get_by_label(label).fill(text)
    tab.button("Search").click()


def part(tab, name):
    return tab.page.get_by_role("region", name=name, exact=True)


def export(tab, label):
    tab.button("Export").click()
    tab.dialog.get_by_label("Format").select_option(label=label)
    with tab.page.expect_download() as download:
        tab.button("Export", tab.dialog).click()
    tab.screenshot("messages-export")
    tab.submit("Done")
    text = download.value.path().read_text()
    assert text.startswith("\ufeff") == (label == "CSV")
    return download.value.suggested_filename, text.removeprefix("\ufeff").splitlines()
