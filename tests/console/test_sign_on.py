#!/usr/bin/env python3
"""Sign-in with a real Keycloak, through nginx with a path prefix and three brokers in turn."""

import atexit
import functools
import os
import re
import subprocess
import tempfile
import time
from pathlib import Path

from harness import ADMIN, Mode, expect, flow, main
from messages import start_at
from workload import produce

import debian_packages
import metrics
from acls import ALL, DENY, READ, TOPIC, WRITE, acl
from client import NONE, wait_for
from commands import run_ottla
from deployment import Deployment
from http_api import Api
from keycloak import CLIENT, COMMAND_CLIENT, PUBLIC_CLIENT, SECRET, TOKEN_S, Keycloak
from leash import on_leash
from mqtt import accepts
from ottla import BINARY, free_port
from sasl import alter_users, upsertion
from token_users import TokenUser, grant, of_group, settings_for, with_proxies

TAGS = {"*": "slow jvm"}

MANY = [f"/some department with a long name and team {number:03}" for number in range(300)]
MEMBERS = {"ann": ["/dev"], "bob": ["/dev", "/interns"], "eve": ["/dev"], "max": ["/dev", *MANY]}
COMPANY = "Sign in with your company login"
NGINX = """daemon off; master_process off; pid nginx.pid; error_log stderr;
events {{}}
http {{
  access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .;
  uwsgi_temp_path .; scgi_temp_path .;
  large_client_header_buffers 4 64k;
  upstream brokers {{ {servers} }}
  server {{
    listen 127.0.0.1:{port};
    location /kafka/ {{ proxy_pass http://brokers/; proxy_set_header Host $http_host; }}
  }}
}}
"""


@functools.cache
def keycloak():
    made = Keycloak(MEMBERS)
    atexit.register(made.kill)
    return made


def company(count=3, **more):
    issuer = keycloak().issuer
    settings = settings_for(issuer, issuer + "/.well-known/openid-configuration") | {
        "sasl.oauthbearer.sub.claim.name": "preferred_username",
        "sasl.oauthbearer.clock.skew.seconds": 0,
        "ottla.http.oidc.client.id": CLIENT,
        "ottla.http.oidc.client.secret": SECRET,
    }
    return with_proxies(Deployment(True, settings | more, count))


COMPANY_MODE = Mode(make=company)
PUBLIC = {"ottla.http.oidc.client.id": PUBLIC_CLIENT, "ottla.http.oidc.client.secret": ""}


@functools.cache
def nginx(cluster):
    folder, port = tempfile.TemporaryDirectory(prefix="ottla-nginx-"), free_port()
    addresses = (cluster[node].overrides[metrics.KEY] for node in cluster)
    servers = "".join(f"server {one} max_fails=0;" for one in addresses)
    Path(folder.name, "nginx.conf").write_text(NGINX.format(servers=servers, port=port))
    program = debian_packages.program("usr/sbin/nginx", "nginx")
    words = [program, "-p", folder.name, "-c", "nginx.conf", "-e", "stderr"]
    process = subprocess.Popen(words, preexec_fn=on_leash())
    atexit.register(folder.cleanup)
    atexit.register(process.kill)
    wait_for("nginx", lambda: accepts(port))
    return f"http://127.0.0.1:{port}/kafka"


def go_to_provider(tab, route="/", origin=None):
    tab.origin, tab.other_origin = origin or nginx(tab.cluster), keycloak().origin
    tab.goto(route)
    tab.button(COMPANY).click()


def enter_password(page, user):
    page.locator("#username").fill(user)
    page.locator("#password").fill(user)
    page.locator("#password").press("Enter")


def sign_in(tab, user, route="/"):
    go_to_provider(tab, route)
    enter_password(tab.page, user)
    expect(tab.page.locator(".account")).to_have_text(user)
    return tab.page


def stored(page, key):
    return page.evaluate(f"sessionStorage.getItem('ottla.{key}')")


def expect_failure(tab, text):
    expect(tab.page.get_by_role("alert")).to_contain_text(text)
    assert stored(tab.page, "authorization") is None


@flow(COMPANY_MODE)
def test_a_deep_link_outlives_its_token_and_a_rolling_restart(tab):
    cluster = tab.cluster
    cluster.create_topic("orders")
    grant(cluster, of_group("/dev", READ, TOPIC, "orders"))
    page = sign_in(tab, "max", "/topics/orders/messages")
    expect(page).to_have_url(tab.origin + "/#/topics/orders/messages")
    tab.button("301 groups").click()
    expect(tab.dialog.get_by_role("listitem")).to_have_count(301)
    tab.screenshot("groups")
    tab.submit("Close")
    assert SECRET not in page.evaluate("JSON.stringify(sessionStorage)")

    start_at(tab, "Live")
    first, end = stored(page, "authorization"), time.monotonic() + TOKEN_S
    for node in cluster:
        cluster.restart(node)
        cluster.wait_brokers(3)
    page.wait_for_timeout(max(end - time.monotonic(), 0) * 1000)
    assert TokenUser(cluster[1], first.split()[1]).api.error("GET", "/session")[0] == 401
    produce(cluster, "orders", ["after the expiry"], key="k")
    expect(tab.row("after the expiry")).to_be_visible()

    renewal = page.evaluate("JSON.parse(sessionStorage.getItem('ottla.renewal'))")
    with page.expect_response("**/sign-on/revoke"):
        tab.button("Sign out").click()
    tab.screenshot("sign-in")
    body = {"refresh_token": renewal["refreshToken"]}
    assert Api(cluster[2]).error("POST", "/sign-on/refresh", body)[0] == 403
    page.evaluate("sessionStorage.clear()")  # as in a new tab
    tab.button(COMPANY).click()
    expect(page.locator("#password")).to_be_visible()


@flow(COMPANY_MODE)
def test_a_users_rights_are_the_same_everywhere(tab):
    cluster = tab.cluster
    grant(cluster, of_group("/dev", ALL, TOPIC, "shop"), acl("bob", WRITE, TOPIC, "shop"))
    grant(cluster, of_group("/interns", WRITE, TOPIC, "shop", permission=DENY))
    node = next(one for one in cluster if one != cluster.metadata_leader())
    with TokenUser(cluster[node], keycloak().token("max")).kafka() as client:
        topic = {"name": "shop", "numPartitions": 1, "replicationFactor": 1}
        response = client.call("CreateTopics", 5, topics=[topic], timeoutMs=30000)
        assert response["topics"][0]["errorCode"] == NONE
    leader = cluster[cluster.wait_leader("shop")]
    for node in cluster:
        for user in ("ann", "bob", "max"):
            user_at_node = TokenUser(cluster[node], keycloak().token(user))
            assert user_at_node.may_write("shop", leader) == (user != "bob")
    sign_in(tab, "bob", "/topics/shop")
    expect(tab.button("Produce")).to_be_disabled()


@flow(COMPANY_MODE)
def test_a_right_ends_at_the_next_refresh(tab):
    tab.cluster.create_topic("salaries")
    grant(tab.cluster, of_group("/dev", READ, TOPIC, "salaries"))
    page = sign_in(tab, "eve", "/topics")
    expect(tab.row("salaries")).to_be_visible()
    keycloak().remove_member("eve", "/dev")
    expect(tab.row("salaries")).to_have_count(0)
    expect(tab.button("1 group")).to_have_count(0)
    keycloak().admin("POST", keycloak().user_path("eve") + "/logout")
    expect_failure(tab, "The session has ended")
    expect(page.get_by_role("alert")).to_contain_text("invalid_grant")


@flow(COMPANY_MODE)
def test_a_changed_or_repeated_response_fails(tab):
    page = tab.page
    with page.expect_request("**/sign-on/code") as sent:
        sign_in(tab, "ann")
    api = Api(tab.cluster[1])
    api.headers["Host"] = tab.origin.split("/")[2]
    assert api.error("POST", "/sign-on/code", sent.value.post_data_json)[0] == 403
    assert "invalid_grant" in api.message
    page.goto(tab.origin + "/?code=foreign&state=foreign")
    expect(page.locator(".account")).to_have_text("ann")

    def change(name):
        def rewrite(route):
            response = route.fetch()
            route.fulfill(response=response, json=response.json() | {name: "x" * 43})

        return rewrite

    reasons = {"state": "has not started it", "verifier": "invalid_grant", "nonce": "nonce"}
    for name, reason in reasons.items():
        page.evaluate("sessionStorage.clear()")
        tab.context.clear_cookies()
        page.reload()
        page.route("**/sign-on/start", change(name), times=1)
        go_to_provider(tab)
        enter_password(page, "ann")
        expect_failure(tab, reason)


@flow(Mode(make=functools.partial(company, 1, **PUBLIC)))
def test_a_wrong_audience_is_named(tab):
    go_to_provider(tab, origin=tab.origin)
    enter_password(tab.page, "ann")
    expect_failure(tab, "the token's audience is not one of 'kafka'")
    tab.screenshot("rejected")


@flow(Mode(make=functools.partial(company, 1, **PUBLIC, **{"ottla.http.oidc.token": "id"})))
def test_an_id_token_of_a_public_client_signs_in(tab):
    go_to_provider(tab, origin=tab.origin)
    enter_password(tab.page, "bob")
    expect(tab.button("2 groups")).to_be_visible()


@flow(COMPANY_MODE)
def test_the_command_line_signs_in_by_a_code_and_by_a_browser(tab):
    tab.other_origin = keycloak().origin
    with tempfile.TemporaryDirectory() as home:
        env = os.environ | {"XDG_CONFIG_HOME": home, "BROWSER": "true"}
        words = [BINARY, "login", "work", "-b", f"127.0.0.1:{tab.cluster[1].sasl_port}"]
        words += ["-Xsecurity.protocol=SASL_PLAINTEXT", "--issuer", keycloak().issuer]
        words += ["--client-id", COMMAND_CLIENT]
        for more in ([], ["--browser"]):
            with (
                tab.page.context.browser.new_context() as browser,
                subprocess.Popen(
                    words + more, env=env, stderr=subprocess.PIPE, text=True, preexec_fn=on_leash()
                ) as command,
            ):
                try:
                    page = browser.new_page()
                    page.goto(re.search(r"http://\S+", command.stderr.readline())[0])
                    enter_password(page, "ann")
                    if not more:
                        page.locator("[name=accept]").click()
                    assert command.wait(120) == 0, command.stderr.read()
                finally:
                    command.kill()
            Path(home, "ottla/profiles/work.token").write_text("")  # so that it must refresh
            run_ottla("topic", "list", "--profile", "work", env=env)


def with_other_issuer():
    discovery = keycloak().issuer + "/.well-known/openid-configuration"
    issuer = keycloak().origin + "/realms/other"
    settings = {"sasl.oauthbearer.expected.issuer": issuer}
    return company(1, **settings, **{"ottla.http.oidc.discovery.url": discovery})


@flow(Mode(make=with_other_issuer))
def test_a_wrong_issuer_is_named(tab):
    go_to_provider(tab, origin=tab.origin)
    expect_failure(tab, "the provider's issuer is")
    assert TokenUser(tab.cluster[1], keycloak().token("ann")).api.error("GET", "/session")[0] == 401


@flow(COMPANY_MODE)
def test_logins_work_after_a_new_key_and_without_the_provider(tab):
    cluster = tab.cluster
    with cluster.connect() as client:
        assert alter_users(client, [upsertion("scram", "secret")]) == {"scram": NONE}
    keycloak().rotate_key()
    page = sign_in(tab, "ann")
    users = [TokenUser(cluster[node], keycloak().token("ann")) for node in cluster]
    for user in users:
        user.kafka().close()
    keycloak().pause()
    waiting = [Api(cluster[1]).connect() for _ in range(12)]
    for connection in waiting:
        connection.request("POST", "/api/v1/sign-on/refresh", '{"refresh_token": "a"}')
    for user in users:
        assert user.api.get("/session")["user"] == "ann"
        assert Api(user.broker, "scram", "secret").get("/session")["user"] == "scram"
    assert Api(cluster[1]).get("/sign-on")["is_offered"]
    keycloak().kill()
    assert {connection.getresponse().status for connection in waiting} == {503}
    expect_failure(tab, "The session has ended")
    tab.button(COMPANY).click()
    expect_failure(tab, "The sign-in failed: the provider's discovery document")
    tab.log_in()
    expect(page.locator(".account")).to_have_text(ADMIN)
    keycloak.cache_clear()


if __name__ == "__main__":
    main(globals())
