#!/usr/bin/env python3
"""The Overview page: health, brokers, quorum and charts."""

import re
from pathlib import Path

from harness import GUEST, LOGIN, MARKUP, OPEN, Mode, expect, flow, main, tag
from workload import produce

from client import wait_for

TAGS = {"a_healthy_cluster_with_traffic": "slow"}

FAILING = Mode(
    settings={
        "broker.rack": MARKUP,
        "transaction.state.log.num.partitions": 3,
        "transaction.state.log.replication.factor": 1,
        "transaction.state.log.min.isr": 1,
    }
)


def table(tab, name):
    return tab.page.get_by_role("table", name=name)


@tag("slow")
@flow(OPEN)
def test_the_size_of_kafkas_original_files(tab):
    record = Path(tab.cluster[1].data_dir, "pinned.bytes")
    record.write_text(str(3 << 30))
    notice = tab.open("/").get_by_text("Kafka's original files hold 3")
    expect(notice).to_contain_text("ottla takeover --finish")
    record.unlink()
    expect(notice).to_be_hidden()


@flow(OPEN, LOGIN)
def test_a_healthy_cluster_with_traffic(tab):
    cluster = tab.cluster
    cluster.create_topic("traffic", 3)
    page = tab.open("/")
    expect(page.get_by_role("status", name="Health")).to_contain_text("Healthy")
    expect(page.get_by_role("group", name="Brokers up")).to_contain_text("3 of 3")
    for broker in cluster.api("GET", "/cluster")["brokers"]:
        address = f"{broker['host']}:{broker['port']}"
        expect(tab.row(address, "Up", "free", within=table(tab, "Brokers"))).to_be_visible()
    expect(tab.row(within=table(tab, "Metadata quorum"))).to_have_count(3)
    expect(tab.row("Active controller")).to_have_count(1)

    wanted = {
        "Throughput": r"In [1-9][\d.,]* \w*B/s",
        "Records": r"Produced (?!0/s)[\d.]+K?/s",
        "Produce latency": r"Median [\d.]+ m?s\s*99th percentile [\d.]+ m?s",
        "File system used": r"Broker 1 [\d.,]+ \wiB\s*Broker 2 .*Broker 3 ",
    }

    def charts_show_traffic():
        produce(cluster, "traffic", ["x" * 1000] * 20)
        return all(
            re.search(pattern, page.get_by_role("figure", name=name).text_content())
            for name, pattern in wanted.items()
        )

    wait_for("traffic in the charts", charts_show_traffic, 60, 0.1)
    expect(page.locator("figure canvas")).to_have_count(len(wanted))
    tab.screenshot("overview")


@flow(LOGIN)
def test_a_user_without_rights_sees_the_brokers(tab):
    page = tab.open("/", GUEST)
    expect(tab.row("Up", within=table(tab, "Brokers"))).to_have_count(3)
    for part in ("the traffic", "the quorum"):
        expect(page.get_by_text(f"No permission to see {part}")).to_be_visible()
    expect(page.get_by_role("alert")).to_have_count(0)
    tab.screenshot("overview-denied")


@tag("ci")
@flow(FAILING)
def test_a_stopped_broker_shows_on_the_overview_and_on_its_topics(tab):
    cluster = tab.cluster
    cluster.create_on("spread", [1, 2, 3])
    cluster.create_on("lonely", [1], [3])
    produce(cluster, "lonely", ["reachable"], partition=0)
    with cluster.connect() as client:
        key = {"key": "any", "keyType": 1}
        wait_for("a coordinator", lambda: not client.call("FindCoordinator", 1, **key)["errorCode"])
    page = tab.open("/")
    expect(tab.row(MARKUP)).to_have_count(3)
    cluster.stop(3)
    health = page.get_by_role("status", name="Health")
    expect(health).to_contain_text("Partitions offline")
    expect(health.locator("p")).to_contain_text(["1 broker is down", "2 partitions have no leader"])
    expect(page.get_by_role("group", name="Brokers up")).to_contain_text("2 of 3")
    expect(page.get_by_text("its traffic is not counted")).to_be_visible()
    tab.screenshot("overview-degraded")

    tab.goto("/transactions")
    expect(page.get_by_text("A coordinator is offline")).to_be_visible()
    tab.goto("/topics")
    expect(tab.row("spread", "1 under-replicated")).to_be_visible()
    expect(tab.row("lonely", "1 offline")).to_be_visible()
    tab.goto("/topics/spread/partitions")
    expect(tab.row("Partition 0", "3 out of sync")).to_be_visible()
    tab.goto("/topics/lonely")
    expect(page.get_by_text("The records of 1 offline partition")).to_be_visible()
    expect(tab.row("reachable")).to_be_visible()
    cluster.start(3)


if __name__ == "__main__":
    main(globals())
