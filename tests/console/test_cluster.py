#!/usr/bin/env python3
"""The console's pages of the cluster: brokers, drains, rebalances and elections."""

from harness import LOGIN, MARKUP, OPEN, Mode, expect, flow, main, tag

import workload

from client import wait_for

TAGS = {
    "a_drain_is_previewed_cancelled_and_completed": "slow",
    "default_settings_reach_every_broker_with_login": "slow",
}

TOPIC, BROKER = 2, 4
THROTTLE = "follower.replication.throttled.rate"
ANY_DISK = {"ottla.balance.disk.percent": 100}
# A plan covers the whole cluster, so the cases of plans have clusters of their own.
DRAINED = (Mode(settings=ANY_DISK), Mode("_with_login", has_login=True, settings=ANY_DISK))
UNBALANCED = Mode()
PAUSED = Mode(settings=ANY_DISK)
TWO_RACKS = Mode(settings={"broker.rack": "a"}, each={3: {"broker.rack": MARKUP}})
WITH_SPARE = Mode(count=4, voters=3)
WITH_RACKS = Mode(settings={"broker.rack": MARKUP}, each={3: {"cordoned.log.dirs": "*"}})


def replicas(cluster, topic):
    partitions = cluster.api("GET", f"/topics/{topic}")["partitions"]
    return [one["replicas"] for one in partitions]


def cell(tab, broker, column):
    """column: 1 for the state, 3 for the replicas, 4 for the leaders."""
    return tab.row(f"Broker {broker}").locator("td").nth(column)


def covers(right, left):
    return right.bounding_box()["x"] < left.bounding_box()["x"] + left.bounding_box()["width"] - 1


@tag("slow")
@flow(WITH_RACKS)
def test_brokers_are_cordoned_and_uncordoned(tab):
    page = tab.open("/cluster")
    expect(tab.row(MARKUP)).to_have_count(3)
    expect(cell(tab, 3, 1)).to_contain_text("Cordoned")
    for broker, verb in ((2, "Cordon"), (3, "Uncordon")):
        tab.button(verb, tab.row(f"Broker {broker}")).click()
        tab.submit(verb)
    expect(cell(tab, 2, 1)).to_contain_text("Cordoned")
    expect(cell(tab, 3, 1)).to_have_text("Up")
    tab.screenshot("brokers")
    page.set_viewport_size({"width": 390, "height": 900})
    assert not covers(tab.row("Broker 2").locator("td.actions"), cell(tab, 2, 2))
    page.set_viewport_size({"width": 1280, "height": 900})
    expect(tab.button("Drain", tab.row("Broker 2"))).to_be_in_viewport(ratio=0.9)
    tab.cluster.create_topic("placed", 3, 2)
    assert [sorted(one) for one in replicas(tab.cluster, "placed")] == [[1, 3]] * 3

    page.get_by_role("link", name="Broker 2").click()
    expect(page.locator(".page-header")).to_contain_text(f"in rack {MARKUP}")
    page.get_by_label("Only overrides").check()
    expect(tab.row("cordoned.log.dirs")).to_be_visible()
    tab.button("Uncordon").click()
    tab.submit("Uncordon")
    expect(page.get_by_role("heading", name="No matching settings")).to_be_visible()
    tab.goto("/cluster/brokers/9")
    expect(page.get_by_role("heading", name="No such broker")).to_be_visible()


@flow(OPEN, LOGIN)
def test_default_settings_reach_every_broker(tab):
    page = tab.open("/cluster/settings")
    expect(page.get_by_role("heading", name="No default settings")).to_be_visible()
    tab.button("Add setting").click()
    tab.fill({"Name": "log.retention.bytes", "Value": MARKUP})
    expect(tab.dialog).to_contain_text("Now -1 on broker 1.")
    page.keyboard.press("Enter")
    expect(tab.dialog.get_by_role("alert")).to_contain_text("log.retention.bytes")
    tab.fill({"Value": "1073741824"})
    tab.submit("Save")
    expect(tab.row("1 GiB", "Cluster default")).to_be_visible()
    tab.goto("/cluster/brokers/1?search=log.retention.bytes")
    expect(page.get_by_role("heading", name="Broker 1")).to_be_visible()
    expect(tab.row("1 GiB", "Cluster default")).to_be_visible()
    tab.screenshot("broker")


@flow(*DRAINED)
def test_a_drain_is_previewed_cancelled_and_completed(tab):
    cluster = tab.cluster
    cluster.create_on("small", [3, 1])
    cluster.create_on("large", [3, 2])
    workload.produce(cluster, "large", [bytes(500000)] * 20)
    # The throttle holds one partition back until the case lifts it.
    cluster.alter_configs(BROKER, "", {THROTTLE: "1000"})
    cluster.alter_configs(TOPIC, "large", {"follower.replication.throttled.replicas": "*"})
    wait_for("the throttle", lambda: cluster.configs(BROKER, "1", [THROTTLE])[THROTTLE] == "1000")

    page = tab.open("/cluster")
    tab.button("Drain", tab.row("Broker 3")).click()
    expect(tab.stat("Replicas to move")).to_have_text("2")
    expect(tab.row("large", "−3", "+1")).to_be_visible()
    tab.screenshot("drain-plan")
    page.get_by_label("Broker 2").check()
    expect(page.get_by_role("alert")).to_contain_text("Cannot load the plan")
    expect(tab.button("Start drain")).to_be_disabled()
    page.get_by_label("Broker 2").uncheck()
    assert replicas(cluster, "large") == [[3, 2]]
    tab.button("Start drain").click()
    tab.submit("Start")

    progress = page.get_by_role("region", name="Draining broker 3")
    expect(progress).to_contain_text("1 partition left")
    tab.goto("/cluster/reassignments")
    page.reload()  # the browser keeps nothing of the run
    expect(progress).to_contain_text("1 partition left")
    expect(tab.row("large", "−3", "+1")).to_be_visible()
    tab.screenshot("drain-progress")
    tab.button("Cancel all").click()
    tab.submit("Roll back")
    expect(page.get_by_role("heading", name="No reassignment is running")).to_be_visible()
    wait_for("the old replicas", lambda: replicas(cluster, "large") == [[3, 2]], 60, 0.1)

    cluster.alter_configs(BROKER, "", {THROTTLE: None})
    tab.goto("/cluster/drain?brokers=3")
    expect(tab.stat("Replicas to move")).to_have_text("1")
    tab.button("Start drain").click()
    tab.submit("Start")
    expect(page.get_by_text("no replicas are left on broker 3")).to_be_visible()
    assert sorted(replicas(cluster, "large")[0]) == sorted(replicas(cluster, "small")[0]) == [1, 2]
    tab.show_tab("Brokers")
    expect(cell(tab, 3, 1)).to_contain_text("Cordoned")


@flow(WITH_SPARE)
def test_a_dead_broker_is_drained_and_removed(tab):
    tab.cluster.create_on("stranded", [1, 2, 4])
    tab.cluster.stop(4)
    page = tab.open("/cluster")
    expect(cell(tab, 4, 1)).to_have_text("Fenced")
    expect(tab.button("Cordon", tab.row("Broker 4"))).to_be_disabled()
    expect(tab.button("Remove", tab.row("Broker 4"))).to_be_disabled()
    tab.button("Drain", tab.row("Broker 4")).click()
    tab.button("Start drain").click()
    tab.submit("Start")
    expect(page.get_by_text("no replicas are left on broker 4")).to_be_visible()
    assert replicas(tab.cluster, "stranded") == [[1, 2, 3]]
    tab.show_tab("Brokers")
    tab.button("Remove", tab.row("Broker 4")).click()
    tab.submit("Remove")
    expect(tab.row("Broker 4")).to_have_count(0)
    expect(tab.open("/").get_by_role("status", name="Health")).to_contain_text("Healthy")


@flow(PAUSED)
def test_a_paused_run_says_why_it_waits_and_a_discarded_one_has_not_finished(tab):
    tab.cluster.create_on("waiting", *[[1, 2]] * 6)
    tab.cluster.api("POST", "/balance", {"action": "pause"})
    page = tab.open("/cluster/rebalance")
    tab.button("Start rebalance").click()
    tab.submit("Start")
    expect(page.get_by_role("region", name="Rebalancing")).to_be_visible()
    expect(page.get_by_text("Balancing is paused")).to_be_visible()
    tab.screenshot_at_both_widths("paused-run")
    tab.cluster.api("POST", "/balance", {"action": "cancel"})
    expect(page.get_by_text("The rebalance was cancelled")).to_be_visible()
    tab.cluster.api("POST", "/balance", {"action": "drain", "brokers": [2]})
    expect(page.get_by_role("region", name="Draining broker 2")).to_be_visible()
    expect(page.get_by_text("Balancing is paused")).to_be_visible()
    tab.cluster.api("POST", "/balance", {"action": "resume"})
    expect(page.get_by_text("no replicas are left on broker 2")).to_be_visible()


@flow(UNBALANCED)
def test_a_rebalance_and_an_election_even_out_the_brokers(tab):
    tab.cluster.create_on("skewed", *[[1, 2]] * 6)
    page = tab.open("/cluster")
    expect(cell(tab, 3, 3)).to_have_text("0")
    tab.button("Rebalance").click()
    effects = page.get_by_role("table", name="Effect on the brokers")
    expect(effects.locator("tbody td:nth-child(2)")).to_have_text(["6", "6", "0"])
    expect(effects.locator("tbody td:nth-child(3)")).to_have_text(["4", "4", "4"])
    tab.button("Start rebalance").click()
    tab.submit("Start")
    expect(page.get_by_text("The rebalance has finished")).to_be_visible()

    def is_in_sync():
        return tab.cluster.api("GET", "/topics/skewed")["under_replicated"] == 0

    wait_for("all replicas in sync", is_in_sync, 60, 0.1)
    tab.button("Elect preferred leaders").click()
    tab.submit("Elect")
    tab.show_tab("Brokers")
    for broker in tab.cluster:
        expect(cell(tab, broker, 3)).to_have_text("4")
        expect(cell(tab, broker, 4)).to_have_text("2")
    tab.button("Rebalance").click()
    expect(page.get_by_role("heading", name="The cluster is balanced")).to_be_visible()


@tag("slow")
@flow(TWO_RACKS)
def test_balancing_is_paused_and_shows_its_plan(tab):
    tab.cluster.create_on("orders", [1], [2], [3])
    workload.produce(tab.cluster, "orders", [bytes(50000)] * 4)
    page = tab.open("/cluster/balancing")
    tab.button("Pause").click()
    tab.submit("Pause")
    expect(tab.stat("State")).to_have_text("Paused")
    tab.goto("/topics/orders")
    tab.button("Replication").click()
    tab.fill({"Replication factor": "3"})
    tab.submit("Change")
    tab.goto("/cluster/balancing")
    expect(tab.row("orders", "Replication factor", "Planned")).to_have_count(3)
    expect(tab.row(MARKUP, "1 → 3")).to_be_visible()
    expect(page.get_by_text("in one rack")).to_be_visible()
    tab.screenshot("balancing")
    tab.button("Resume").click()
    tab.submit("Resume")
    expect(page.get_by_role("heading", name="No moves are planned")).to_be_visible()
    assert [sorted(one) for one in replicas(tab.cluster, "orders")] == [[1, 2, 3]] * 3


if __name__ == "__main__":
    main(globals())
