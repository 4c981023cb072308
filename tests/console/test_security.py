#!/usr/bin/env python3
"""The console's pages of users, delegation tokens, ACLs and quotas."""

from harness import ADMIN, GUEST, LOGIN, MARKUP, OPEN, Mode, expect, flow, main, tag

import acls
import sasl
from client import NONE, wait_for

TAGS = {"users_are_added_changed_and_deleted": "slow"}

NO_TOKEN_SECRET = Mode(has_login=True, count=1, settings={"delegation.token.secret.key": ""})


def wait_login(cluster, expected, *credentials):
    def login_error():
        return sasl.login_error(cluster[1].sasl_port, *credentials)

    wait_for(f"the login result {expected}", lambda: login_error() == expected, 60, 0.1)


def passwords(first, second=None):
    return {"Password": first, "Repeat the password": second or first}


@flow(OPEN, LOGIN)
def test_users_are_added_changed_and_deleted(tab):
    cluster = tab.cluster

    def expect_logins(expected, password):
        for mechanism in sasl.HASHES if cluster.has_login else ():
            wait_login(cluster, expected, MARKUP, password, mechanism)

    page = tab.open("/security")
    expect(page.get_by_role("heading", name="No SCRAM users")).to_be_visible()
    expect(page.get_by_text("This console has no login")).to_have_count(int(not cluster.has_login))
    tab.button("Add user").click()
    tab.fill({"Name": MARKUP} | passwords("first", "frist"))
    page.keyboard.press("Enter")
    expect(tab.dialog.get_by_role("alert")).to_have_text("The passwords differ.")
    tab.fill(passwords("first"))
    tab.submit("Add")
    expect(tab.row(MARKUP, "SCRAM-SHA-256", "SCRAM-SHA-512")).to_be_visible()
    tab.screenshot("users")

    tab.button("Add user").click()
    tab.fill({"Name": MARKUP} | passwords("other"))
    page.keyboard.press("Enter")
    expect(tab.dialog.get_by_role("alert")).to_have_text(f"User {MARKUP} already exists.")
    page.keyboard.press("Escape")
    expect_logins(NONE, "first")

    tab.button(f"Change the password of {MARKUP}").click()
    tab.fill(passwords(MARKUP))
    tab.submit("Save")
    expect_logins(NONE, MARKUP)

    tab.button(f"Delete {MARKUP}").click()
    tab.submit("Delete")
    expect(page.get_by_role("heading", name="No SCRAM users")).to_be_visible()
    expect_logins(sasl.FAILED, MARKUP)


@tag("slow")
@flow(LOGIN)
def test_a_token_is_added_viewed_and_expired(tab):
    page = tab.open("/security/tokens")
    tab.button("Add token").click()
    tab.fill({"Max lifetime": "1 hour"})
    tab.button("Add", tab.dialog).click()
    secret = tab.dialog.get_by_role("group", name="Secret (HMAC)").locator("pre")
    expect(secret).to_contain_text("•••")
    tab.screenshot("token")
    tab.submit("Done")
    expect(tab.row("User:" + ADMIN)).to_be_visible()
    (token,) = tab.cluster.api("GET", "/tokens")["items"]
    assert token["max_ms"] - token["issued_ms"] == 3600 * 1000, token
    assert token["hmac"] not in page.content()

    tab.button("View").click()
    page.reload()
    tab.button("Show secret").click()
    expect(secret).to_have_text(token["hmac"])
    credentials = (token["id"], secret.inner_text(), "SCRAM-SHA-256", ",tokenauth=true")
    wait_login(tab.cluster, NONE, *credentials)
    tab.submit("Done")

    tab.button("Expire").click()
    tab.submit("Expire")
    expect(page.get_by_role("heading", name="No tokens")).to_be_visible()
    wait_login(tab.cluster, sasl.FAILED, *credentials)
    tab.goto("/security/tokens?token=" + token["id"])
    expect(tab.dialog).to_contain_text("No such token")
    tab.submit("Done")

    tab.button("Add token").click()
    tab.fill({"Owner": MARKUP})
    tab.button("Add", tab.dialog).click()
    expect(tab.dialog).to_contain_text("User:" + MARKUP)
    tab.submit("Done")
    tab.button("Expire", tab.row(MARKUP)).click()
    tab.submit("Expire")
    tab.cluster.api("POST", "/tokens", {}, user=GUEST)
    page.reload()
    tab.button("Expire", tab.row("User:" + GUEST)).click()
    tab.button("Expire", tab.dialog).click()
    expect(tab.dialog.get_by_role("alert")).to_contain_text("Only the token's owner")


@flow(LOGIN)
def test_acls_are_added_and_deleted(tab):
    cluster = tab.cluster

    def add(fields):
        tab.button("Add ACL").click()
        tab.fill(fields)
        tab.screenshot("acl-dialog")
        tab.submit("Add")

    page = tab.open("/security/acls")
    expect(page.get_by_role("heading", name="No ACLs")).to_be_visible()
    add({"Principal": GUEST, "Match": "Prefix", "Name": "shop.", "Read": True, "Write": True})
    add({"Principal": "User:*", "Resource": "Cluster", "Host": "10.0.0.0/8", "Describe": True})
    denial = {"Principal": "User:" + MARKUP, "Permission": "Deny", "Resource": "Group"}
    add(denial | {"Name": MARKUP, "All": True})
    kept = [
        acls.acl(GUEST, acls.READ, acls.TOPIC, "shop.", acls.PREFIXED),
        acls.acl("*", acls.DESCRIBE, acls.CLUSTER, host="10.0.0.0/8"),
    ]
    deleted = {
        "Write": acls.acl(GUEST, acls.WRITE, acls.TOPIC, "shop.", acls.PREFIXED),
        MARKUP: acls.acl(MARKUP, acls.ALL, acls.GROUP, MARKUP, permission=acls.DENY),
    }
    acls.wait_acls(cluster[1], [*kept, *deleted.values()])
    expect(tab.row()).to_have_count(4)
    expect(tab.row("User:" + MARKUP, "Deny", "All", "Group")).to_be_visible()
    tab.screenshot("acls")
    for text in deleted:
        tab.button("Delete this ACL", tab.row(text)).click()
        tab.submit("Delete")
        expect(tab.row(text)).to_have_count(0)
    acls.wait_acls(cluster[1], kept)
    page.get_by_role("searchbox").fill(GUEST)
    expect(tab.row()).to_have_count(1)
    expect(tab.row("Starts with shop.")).to_be_visible()


@tag("slow")
@flow(OPEN, LOGIN)
def test_quotas_are_added_changed_and_deleted(tab):
    def wait_quotas(*expected):
        def matches():
            return tab.cluster.api("GET", "/quotas")["items"] == list(expected)

        wait_for(f"the quotas {expected}", matches, 60, 0.1)

    page = tab.open("/security/quotas")
    expect(page.get_by_role("heading", name="No quotas")).to_be_visible()
    tab.button("Add quota").click()
    tab.fill({"Applies to": "User and Client ID", "Client ID": MARKUP})
    tab.fill({"Produce": "1.5", "Request time": "50"})
    page.keyboard.press("Enter")
    expect(tab.dialog.get_by_role("alert")).to_contain_text("producer_byte_rate")
    tab.fill({"Produce": "1048576"})
    tab.screenshot("quota-dialog")
    tab.submit("Save")
    tab.button("Add quota").click()
    tab.fill({"Applies to": "IP address", "IP address": "192.0.2.7", "Connections": "20"})
    tab.submit("Save")
    expect(tab.row("User default", MARKUP, "1 MiB/s", "50%")).to_be_visible()
    expect(tab.row("192.0.2.7", "20/s")).to_be_visible()
    tab.screenshot("quotas")

    tab.button("Edit this quota", tab.row(MARKUP)).click()
    tab.fill({"Produce": "", "Consume": "2048"})
    tab.submit("Save")
    tab.button("Delete this quota", tab.row("192.0.2.7")).click()
    tab.submit("Delete")
    values = {"consumer_byte_rate": 2048, "request_percentage": 50}
    wait_quotas({"user": "", "client_id": MARKUP, "values": values})
    expect(tab.row()).to_have_count(1)


@flow(OPEN)
def test_features_that_are_off_name_their_settings(tab):
    page = tab.open("/security/acls")
    expect(page.get_by_role("main")).to_contain_text("authorizer.class.name")
    tab.screenshot("acls-off")
    tab.show_tab("Tokens")
    expect(page.get_by_role("heading", name="Tokens need a login")).to_be_visible()


@flow(NO_TOKEN_SECRET)
def test_tokens_need_a_secret_key(tab):
    page = tab.open("/security/tokens")
    expect(page.get_by_role("heading", name="Delegation tokens are off")).to_be_visible()


if __name__ == "__main__":
    main(globals())
