#!/usr/bin/env python3
"""The frame of the console: login, themes, keyboard, addresses and read-only mode."""

import re

from harness import ADMIN, LOGIN, MARKUP, OPEN, READ_ONLY, Mode, expect, flow, main, segment, tag
from workload import produce

from client import wait_for
from identity_providers import unsigned_token

UNSIGNED_TOKENS = (
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
    'unsecuredLoginStringClaim_sub="node";'
)
TOKENS = Mode(
    count=1,
    has_login=True,
    settings={
        "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
        "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": UNSIGNED_TOKENS,
    },
)


def expect_heading(page, text):
    expect(page.get_by_role("heading", level=1)).to_have_text(text)


@tag("ci")
@flow(LOGIN)
def test_a_login_lasts_for_the_tab_and_keeps_the_address(tab):
    page = tab.page
    tab.cluster.create_topic("private")
    tab.goto("/topics/private/partitions")
    expect(page.get_by_label("User", exact=True)).to_be_focused()
    page.get_by_label("User", exact=True).fill(MARKUP)
    page.get_by_label("Password", exact=True).fill(MARKUP)
    tab.button("Sign in").click()
    expect(page.get_by_role("alert")).to_have_text("The user or the password is wrong.")
    tab.screenshot("login")
    page.get_by_label("Password", exact=True).fill("")
    expect(page.get_by_role("alert")).to_have_count(0)

    tab.log_in()
    expect(tab.row("Partition 0")).to_be_visible()
    page.reload()
    expect(page.locator(".account")).to_have_text(ADMIN)
    assert tab.context.cookies() == [] and page.evaluate("localStorage.length") == 0
    other = tab.context.new_page()
    other.goto(page.url)
    expect_heading(other, "Sign in to Ottla")
    other.close()

    tab.button("Sign out").click()
    expect_heading(page, "Sign in to Ottla")
    page.reload()
    expect_heading(page, "Sign in to Ottla")


@flow(LOGIN)
def test_a_deleted_user_returns_to_the_login_form(tab):
    cluster, password = tab.cluster, "pä:ss " + MARKUP
    cluster.api("PUT", "/users/leaver", {"mechanism": "SCRAM-SHA-256", "password": password})
    wait_for(
        "the user",
        lambda: cluster.request("GET", "/session", user="leaver", password=password)[0] == 200,
    )
    page = tab.open("/", "leaver", password)
    expect_heading(page, "Overview")
    cluster.api("DELETE", "/users/leaver")
    expect_heading(page, "Sign in to Ottla")
    assert page.evaluate("sessionStorage.length") == 0


@flow(TOKENS)
def test_a_bearer_token_signs_in(tab):
    page = tab.page
    tab.goto("/")
    page.get_by_label("Bearer token").check()
    page.get_by_label("Token", exact=True).fill("not a tökén")
    tab.button("Sign in").click()
    expect(page.get_by_role("alert")).to_contain_text("only ASCII")
    page.get_by_label("Token", exact=True).fill(unsigned_token(MARKUP))
    tab.button("Sign in").click()
    expect(page.locator(".account")).to_have_text(MARKUP)


@flow(OPEN)
def test_the_theme_follows_the_system_until_one_is_chosen(tab):
    light, dark = "rgb(246, 247, 249)", "rgb(14, 17, 22)"
    page = tab.open("/")
    body = page.locator("body")
    expect(body).to_have_css("background-color", light)
    page.emulate_media(color_scheme="dark")
    expect(body).to_have_css("background-color", dark)
    page.get_by_label("Light theme").check()
    page.reload()
    expect(page.get_by_label("Light theme")).to_be_checked()
    expect(body).to_have_css("background-color", light)
    page.get_by_label("System theme").check()
    expect(body).to_have_css("background-color", dark)


@tag("ci")
@flow(OPEN)
def test_the_keyboard_alone_creates_and_finds_a_topic(tab):
    page = tab.open("/")
    keys = page.keyboard
    expect_heading(page, "Overview")
    keys.press("Tab")
    expect(tab.button("Skip to content")).to_be_in_viewport()
    expect(tab.button("Skip to content")).to_have_css("outline-style", "solid")
    keys.press("Enter")
    keys.press("?")
    expect(tab.dialog).to_contain_text("Go to Topics")
    tab.screenshot("shortcuts")
    keys.press("Escape")
    expect(tab.dialog).to_have_count(0)

    keys.type("gt")
    expect_heading(page, "Topics")
    keys.press("Tab")
    keys.press("Enter")
    expect(page.get_by_label("Name")).to_be_focused()
    keys.press("Escape")
    expect(tab.button("Create topic")).to_be_focused()
    keys.press("Enter")
    expect(page.get_by_label("Name")).to_be_focused()
    keys.type("go-typed\n")
    expect_heading(page, "go-typed")

    keys.type("gt")
    expect_heading(page, "Topics")
    keys.type("/go-t")  # in a field, "go" is no shortcut
    expect(page).to_have_url(re.compile(r"#/topics\?search=go-t$"))
    expect(tab.row("go-typed")).to_be_visible()


@flow(OPEN)
def test_a_wrong_address_gets_a_message(tab):
    page = tab.open("/nowhere/%zz")
    expect_heading(page, "Page not found")
    tab.goto(f"/topics/{segment(MARKUP)}")
    expect_heading(page, MARKUP)
    expect(page).to_have_title(f"{MARKUP} · Ottla")
    expect(page.get_by_role("alert")).to_contain_text("this topic")
    page.go_back()
    expect_heading(page, "Page not found")
    tab.goto("/groups/.")
    expect(page.get_by_role("alert")).to_contain_text("A browser cannot use the names")


@flow(OPEN)
def test_a_failure_is_shown_after_its_dialog_was_closed(tab):
    page, held = tab.open("/topics"), []
    page.route("**/api/v1/topics", lambda route: held.append(route))
    tab.button("Create topic").click()
    tab.fill({"Name": MARKUP})
    tab.button("Create").click()
    wait_for("the request", lambda: tab.dialog.is_visible() and held, 60, 0.1)
    tab.submit("Cancel")
    held[0].continue_()
    expect(page.locator(".toast")).to_contain_text(
        re.compile(f"Create topic: .*{re.escape(MARKUP)}")
    )


@flow(OPEN)
def test_a_phone_shows_all_sections_and_the_values(tab):
    tab.cluster.create_topic("narrow")
    produce(tab.cluster, "narrow", ["readable"], key="k")
    tab.page.set_viewport_size({"width": 390, "height": 844})
    page = tab.open("/topics/narrow")
    expect(page.get_by_role("link", name="Cluster")).to_be_in_viewport()
    expect(page.get_by_text("readable")).to_be_in_viewport()
    tab.screenshot("phone")


@tag("slow")
@flow(OPEN)
def test_a_lost_connection_is_shown_and_recovers(tab):
    page = tab.open("/")
    health = page.get_by_role("status", name="Health")
    expect(health).to_be_visible()
    tab.context.set_offline(True)
    stale = page.get_by_text("This may be out of date. The broker cannot be reached.")
    expect(stale.first).to_be_visible()
    expect(health).to_be_visible()
    tab.context.set_offline(False)
    expect(stale).to_have_count(0)


@flow(READ_ONLY)
def test_read_only_mode_disables_changes(tab):
    def expect_locked(*names):
        for name in names:
            expect(tab.button(name)).to_be_disabled()
            expect(tab.button(name)).to_have_attribute("title", "The console is read-only.")

    tab.cluster.create_topic("fixed")
    produce(tab.cluster, "fixed", ["kept"], key="k")
    page = tab.open("/topics")
    expect(page.get_by_text("Read-only", exact=True)).to_be_visible()
    expect_locked("Create topic")
    page.get_by_role("link", name="fixed").click()
    tab.row("kept").click()
    expect_locked("Add partitions", "Truncate", "Delete", "Produce", "Copy all to topic")
    expect_locked("Edit as new", "Copy to topic", "Tombstone")
    expect(tab.button("Export")).to_be_enabled()
    tab.screenshot("read-only")
    page.get_by_role("link", name="Settings").click()
    expect_locked("Edit retention.ms")


if __name__ == "__main__":
    main(globals())
