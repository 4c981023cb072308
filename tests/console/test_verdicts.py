#!/usr/bin/env python3
"""The console says what a change loses, and shows an unknown state as unknown."""

import time

from harness import ADMIN, Mode, expect, flow, main, tag

import workload

import acls
import sasl
from client import NONE, batch, wait_for

DAY_MS = 86400000
ONE = Mode(count=1)
DEFAULTS = Mode(count=1)
FAILING = Mode()
SECURED = Mode(count=1, has_login=True, settings={"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512"})


def expect_loss(tab, verb, loss):
    tab.button(verb, tab.dialog).click()
    expect(tab.dialog).to_contain_text(loss)
    expect(tab.button(f"{verb} anyway")).to_be_visible()


@flow(ONE)
def test_a_setting_says_what_it_deletes(tab):
    cluster = tab.cluster
    cluster.create_topic("aged", retention_ms=-1, ottla_deletion_protection_enable="true")
    for days in (9, 2, 0):
        made_ms = int(time.time() * 1000) - days * DAY_MS
        workload.produce(cluster, "aged", ["x"], key="k", timestamp=made_ms)
    page = tab.open("/topics/aged/settings")
    tab.button("Reset retention.ms").click()
    expect(tab.dialog).to_contain_text("7 d")
    page.keyboard.press("Escape")
    tab.button("Edit retention.ms").click()
    tab.fill({"Value": "30d"})
    tab.submit("Save")
    tab.button("Edit cleanup.policy").click()
    tab.fill({"Value": "compact"})
    expect_loss(tab, "Save", "compaction keeps only the latest of each key")
    tab.submit("Cancel")
    tab.button("Edit retention.ms").click()
    tab.fill({"Value": "1d"})
    expect_loss(tab, "Save", "deletes up to 2 records older than")
    expect(tab.button("Save anyway")).to_be_disabled()
    tab.screenshot_at_both_widths("loss")
    keys = ["retention.ms", "cleanup.policy"]
    assert cluster.configs(2, "aged", keys) == {keys[0]: str(30 * DAY_MS), keys[1]: "delete"}
    tab.fill({"Type the name to confirm": "aged"})
    tab.submit("Save anyway")
    expect(tab.row("retention.ms", "86400000 1 d").first).to_contain_text("Reset")


@flow(ONE)
def test_a_compacted_topic_warns_of_its_retention_and_of_more_partitions(tab):
    page = tab.open("/topics")
    tab.button("Create topic").first.click()
    tab.fill({"Name": "table", "Cleanup policy": "Compact", "Retention": "1 day"})
    expect(tab.dialog).to_contain_text("The retention has no effect")
    tab.submit("Create")
    workload.produce(tab.cluster, "table", ["v"], key="k")
    tab.button("Add partitions").click()
    expect_loss(tab, "Add", "keys move to other partitions")
    page.keyboard.press("Escape")
    tab.cluster.api("PATCH", "/topics/table/configs", {"configs": {"retention.ms": None}})
    tab.goto("/cluster/changes?search=TABLE")
    expect(tab.row("resource type topic", "reset retention.ms")).to_be_visible()
    expect(page.get_by_role("main")).not_to_contain_text("configOperation")
    tab.screenshot_at_both_widths("changes-in-words")


@flow(DEFAULTS)
def test_a_default_of_all_brokers_says_what_it_stops(tab):
    tab.cluster.create_topic("heir")
    page = tab.open("/cluster/settings")
    for name, value, loss in (
        ("min.insync.replicas", "9", "heir: writes with acks=all stop"),
        ("log.cleanup.policy", "", "heir: without a cleanup policy"),
    ):
        tab.button("Add setting").click()
        tab.fill({"Name": name, "Value": value})
        expect_loss(tab, "Save", loss)
        tab.submit("Cancel")
    tab.button("Add setting").click()
    tab.fill({"Name": "log.retention.mss", "Value": "1"})
    tab.button("Save", tab.dialog).click()
    expect(tab.dialog.get_by_role("alert")).to_contain_text("log.retention.mss")
    expect(tab.dialog).not_to_contain_text("while the broker runs")
    expect(page.get_by_role("heading", name="No default settings")).to_be_attached()


@flow(FAILING)
def test_lag_and_health_become_unknown(tab):
    cluster = tab.cluster
    cluster.create_on("split", [1], [3])
    for partition, count in enumerate((7, 500)):
        workload.produce(cluster, "split", ["x"] * count, partition=partition)
    workload.commit(cluster, "halves", "split", 0, 0)
    page = tab.open("/groups/halves")
    expect(tab.stat("Total lag")).to_have_text("507")
    cluster.stop(3)
    expect(tab.stat("Total lag")).to_have_text("At least 7")
    tab.screenshot_at_both_widths("partial-lag")
    tab.goto("/groups")
    expect(tab.row("halves", "At least 7")).to_be_visible()
    tab.goto("/topics/split")
    expect(page.get_by_text("The records of 1 offline partition: 1.")).to_be_visible()
    tab.goto("/doctor")
    checked = page.get_by_text("Checked at")
    expect(page.get_by_role("list", name="Findings")).to_contain_text("no leader")
    first = checked.text_content()
    cluster.start(3)
    expect(page.get_by_role("main")).not_to_contain_text("no leader")
    assert checked.text_content() != first
    tab.goto("/")
    health = page.get_by_role("status", name="Health")
    expect(tab.stat("Brokers up")).to_have_text("3 of 3")
    cluster.kill(1)
    expect(health).to_contain_text("Unknown")
    expect(tab.stat("Brokers up")).to_have_text("–")
    tab.screenshot_at_both_widths("health-unknown")
    cluster.start(1)


@flow(ONE)
def test_abandoned_groups_hide_no_running_one(tab):
    cluster = tab.cluster
    cluster.create_topic("backlog")
    for age_s in (9000, 600):
        workload.produce(cluster, "backlog", ["x"], timestamp=int(time.time() - age_s) * 1000)
    for index in range(5):
        workload.commit(cluster, f"abandoned-{index}", "backlog", 0)
    workload.commit(cluster, "stuck", "backlog", 1)
    with workload.member(cluster, "stuck", "backlog", "classic", "reader"):
        table = tab.open("/").get_by_role("table", name="Groups that are behind")
        expect(tab.row(within=table).first).to_contain_text("stuck")
        with cluster.connect() as client:
            client.client_id = "zealous"
            client.produce("backlog", 0, batch([bytes(900000)]))
        tab.goto("/clients")
        tab.button("In").click()
        expect(tab.row().first).to_contain_text("zealous")


@tag("slow")
@flow(ONE)
def test_the_errors_name_the_topic(tab):
    tab.cluster.create_topic("sealed", ottla_read_only="true")
    page = tab.open("/clients/errors")
    producer = workload.Producer({"bootstrap.servers": tab.cluster.bootstrap})

    def is_named():
        producer.produce("sealed", "x")
        producer.flush(1)
        return page.get_by_role("region", name="Causes").filter(has_text="sealed").count()

    wait_for("the cause", is_named, 120, 0.5)


@flow(SECURED)
def test_security_actions_name_their_subject_exactly(tab):
    cluster = tab.cluster
    for name in ("bob", "bobby"):
        cluster.api("PUT", f"/users/{name}", {"mechanism": "SCRAM-SHA-512", "password": "p"})
        with cluster.connect() as client:
            acls.grant(client, acls.acl(name, acls.READ, acls.TOPIC, "t"))
    cluster.api("PATCH", "/quotas", {"user": "bob", "values": {"producer_byte_rate": 5000}})
    page = tab.open("/security/users")
    tab.button("Delete bob").click()
    expect(tab.dialog).to_contain_text("delegation tokens end too")
    tab.submit("Cancel")
    tab.screenshot_at_both_widths("users")
    page.get_by_role("link", name="Show ACLs").first.click()
    expect(tab.row().locator("td:first-child")).to_have_text(["User:bob"])
    tab.goto("/security/quotas")
    tab.button("Add quota").click()
    tab.fill({"User": "bob", "Produce": "1"})
    tab.button("Save", tab.dialog).click()
    expect(tab.dialog.get_by_role("alert")).to_contain_text("already")
    tab.submit("Cancel")
    assert cluster.api("GET", "/quotas")["items"][0]["values"] == {"producer_byte_rate": 5000}
    tab.goto("/security/tokens")
    tab.button("Add token").click()
    tab.button("Add", tab.dialog).click()
    expect(tab.dialog).to_contain_text("sasl.mechanism=SCRAM-SHA-512")


@flow(SECURED)
def test_a_name_that_cannot_work_is_rejected_and_one_that_works_signs_in(tab):
    cluster = tab.cluster
    page = tab.open("/security/acls", ADMIN)
    for principal, name in (("user:jörg", "t"), ("User:jörg", "t ")):
        tab.button("Add ACL").click()
        tab.fill({"Principal": principal, "Name": name, "Read": True})
        tab.button("Add", tab.dialog).click()
        expect(tab.dialog.locator("[role=alert], input:invalid")).to_be_visible()
        tab.submit("Cancel")
    assert not cluster.api("GET", "/acls?search=rg")["items"]
    tab.goto("/schemas")
    tab.button("Register schema").click()
    tab.fill({"Subject": "t-value ", "Schema": '"int"'})
    tab.button("Register", tab.dialog).click()
    expect(tab.dialog.locator("input:invalid")).to_be_visible()
    tab.submit("Cancel")
    tab.goto("/security/users")
    tab.button("Add user").click()
    tab.fill({"Name": "carol ", "Password": "a:b", "Repeat the password": "a:b"})
    tab.button("Add", tab.dialog).click()
    expect(tab.dialog.get_by_role("alert")).to_contain_text("space")
    tab.fill({"Name": "svc:etl"})
    tab.submit("Add")
    credentials = (cluster[1].sasl_port, "svc:etl", "a:b", "SCRAM-SHA-512")
    wait_for("the user", lambda: sasl.login_error(*credentials) == NONE)
    page.evaluate("sessionStorage.clear()")
    page.reload()
    tab.log_in("svc:etl", "a:b")
    expect(page.get_by_text("svc:etl")).to_be_visible()


if __name__ == "__main__":
    main(globals())
