#!/usr/bin/env python3
"""Sign-ins at a strict provider, `ottla login`, and the token shapes of the large providers."""

import concurrent.futures
import contextlib
import functools
import http.client
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import urllib.parse
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
import metrics
from client import Client, until, wait_for
from commands import run_ottla
from http_api import Api
from identity_providers import ISSUER, Issuer, SigningKey
from ottla import TOP, BrokerError
from sasl import sasl_broker
from secured import PACKAGE, jaas
from strict_provider import CONFIDENTIAL, PARAMETERS, PUBLIC, SECRET, StrictProvider
from token_users import log_in, settings_for

SCRATCH = tempfile.TemporaryDirectory(prefix="ottla-providers-")
BROWSER = """#!/usr/bin/env python3
import sys, urllib.request
urllib.request.build_opener(urllib.request.ProxyHandler({})).open(sys.argv[1])
"""


@functools.cache
def key():
    return SigningKey(SCRATCH.name, "key")


@functools.cache
def issuer():
    return Issuer([key()])


def broker_of(url, jwks, settings):
    http = metrics.listener() | {"ottla.http.listener.name": "SASL_PLAINTEXT"}
    return sasl_broker(settings_for(url, jwks) | http | settings)


@contextlib.contextmanager
def provided(settings=None, lifetime_s=900):
    """A provider, its broker, and a function that runs a command in a home of its own."""
    provider = StrictProvider(key(), lifetime_s)
    with (
        tempfile.TemporaryDirectory() as home,
        broker_of(provider.url, provider.url + "/jwks", settings or {}) as broker,
    ):
        Path(home, "browser").write_text(BROWSER)
        Path(home, "browser").chmod(0o755)
        env = os.environ | {"XDG_CONFIG_HOME": home, "BROWSER": home + "/browser"}
        provider.profiles = Path(home, "ottla", "profiles")
        yield provider, broker, functools.partial(run_ottla, env=env)


def address(broker):
    return f"127.0.0.1:{broker.sasl_port}"


def first_login(provider, broker):
    words = ["login", "work", "-b", address(broker), "-Xsecurity.protocol=SASL_PLAINTEXT"]
    return [*words, "--issuer", provider.url, "--client-id", PUBLIC, "--parameters", PARAMETERS]


def test_a_device_login_gives_a_profile_that_refreshes_its_token():
    with provided({"sasl.oauthbearer.clock.skew.seconds": 0}, 10) as (provider, broker, run):
        registry = "http://{}:{}/registry".format(*metrics.address(broker))
        done = run(*first_login(provider, broker), "--registry", registry)
        assert f"Open {provider.url}/activate and confirm the code ABCD-EFGH" in done.stderr
        assert {one.stat().st_mode & 0o77 for one in provider.profiles.glob("*[nsh]")} == {0}
        run("produce", "t", "v", "--profile", "work")
        token = provider.profiles / "work.token"
        token.write_text(key().token("ann", iss=provider.url, exp=int(time.time()) - 1))
        provider.lifetime_s, before = 900, provider.refreshes
        with concurrent.futures.ThreadPoolExecutor() as pool:
            words = ("consume", "t", "-e", "--profile", "work")
            assert set(pool.map(lambda _: run(*words).stdout, range(4))) == {"v\n"}
        assert provider.refreshes == before + 1
        assert "t" in run("kafka-topics", "--profile", "work", "--list").stdout.split()
        assert run("schema", "list", "--profile", "work", "--json").stdout.strip() == "[]"

        provider.grants.clear()
        token.write_text("")
        error = run("topic", "list", "--profile", "work", status=1).stderr
        assert "run `ottla login` again" in error and "The grant is not valid" in error
        run("login", "work")
        run("topic", "list", "--profile", "work")
        run("profile", "delete", "work")
        assert list(provider.profiles.iterdir()) == []


@cases.tag("ci")
def test_a_client_with_a_secret_signs_in_and_refreshes_at_each_kind_of_provider():
    with provided() as (provider, broker, run):
        words = [CONFIDENTIAL if one == PUBLIC else one for one in first_login(provider, broker)]
        words += ["--client-secret", SECRET, "--scopes", "openid offline_access api://app/kafka"]
        for provider.habit in (None, "dex", "entra", "narrow"):
            run(*words)
            before = provider.refreshes
            (provider.profiles / "work.token").write_text("")
            run("topic", "list", "--profile", "work")
            assert provider.refreshes == before + 1, provider.habit


def test_a_browser_login_and_its_errors():
    with provided() as (provider, broker, run):
        assert "--issuer" in run("login", "work", "-b", address(broker), status=2).stderr
        assert "Signed in" in run(*first_login(provider, broker), "--browser").stdout
        run("topic", "list", "--profile", "work")
        opaque = run("login", "work", "--browser", "--parameters", "a=b", status=1).stderr
        assert "no refresh token" in opaque and "Cannot log in to the brokers" in opaque
        saved = (provider.profiles / "work.properties").read_text()
        wrong = run("login", "work", "--client-id", "other", status=1).stderr
        assert (provider.profiles / "work.properties").read_text() == saved
        assert "invalid_client (The client needs its secret.)" in wrong
        assert (
            "must not set state" in run("login", "work", "--parameters", "state=1", status=1).stderr
        )


def test_an_application_sends_further_parameters():
    with provided() as (provider, broker, run):
        settings = {
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": "OAUTHBEARER",
            "sasl.oauthbearer.token.endpoint.url": provider.url + "/token",
            "sasl.oauthbearer.client.credentials.client.id": CONFIDENTIAL,
            "sasl.oauthbearer.client.credentials.client.secret": SECRET,
        }
        words = ["topic", "list", "-b", address(broker)]
        words += [f"-X{name}={value}" for name, value in settings.items()]
        run(*words, status=1)
        run(*words, "-Xottla.oauth.token.parameters=audience=kafka")


def test_the_console_signs_in_with_one_credential_and_further_parameters():
    settings = {"ottla.http.oidc.client.id": CONFIDENTIAL, "ottla.http.oidc.client.secret": SECRET}
    settings["ottla.http.oidc.parameters"] = PARAMETERS + ",prompt=consent"
    settings["ottla.http.oidc.scopes"] = "openid api://app/kafka"
    with provided(settings) as (provider, broker, _):
        provider.habit = "entra"
        api, page = Api(broker), "http://{}:{}/".format(*metrics.address(broker))
        start = api.post("/sign-on/start", redirect_uri=page, prompts=True)
        url = urllib.parse.urlsplit(start["url"])
        assert dict(urllib.parse.parse_qsl(url.query))["prompt"] == "login consent"
        with contextlib.closing(http.client.HTTPConnection(url.netloc)) as browser:
            browser.request("GET", f"{url.path}?{url.query}")
            back = urllib.parse.urlsplit(browser.getresponse().headers["Location"])
        code = dict(urllib.parse.parse_qsl(back.query))["code"]
        kept = {name: start[name] for name in ("verifier", "nonce")}
        tokens = api.post("/sign-on/code", code=code, redirect_uri=page, **kept)
        assert api.post("/sign-on/refresh", refresh_token=tokens["refresh_token"])["token"]
        again = api.send("POST", "/sign-on/refresh", {"refresh_token": tokens["refresh_token"]})
        assert again.status == 403 and "The grant is not valid" in again.text


@cases.tag("slow")
def test_a_java_client_reads_a_token_file_again_before_its_token_expires():
    def renew():
        end_s = int(time.time()) + 20
        Path(path + ".new").write_text(key().token("pod", exp=end_s, iat=end_s - 20))
        os.replace(path + ".new", path)
        return end_s

    path = os.path.join(SCRATCH.name, "pod-token")
    settings = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "OAUTHBEARER",
        "sasl.jaas.config": jaas("OAUTHBEARER"),
        "sasl.login.callback.handler.class": PACKAGE
        + "oauthbearer.OAuthBearerLoginCallbackHandler",
        "sasl.oauthbearer.token.endpoint.url": "file:" + path,
        "sasl.login.refresh.min.period.seconds": 0,
        "sasl.login.refresh.buffer.seconds": 0,
    }
    strict = {"sasl.oauthbearer.clock.skew.seconds": 0}
    with broker_of(ISSUER, issuer().url + "/jwks", strict) as broker:
        words = ["--bootstrap-server", address(broker), "--topic", "t", "--sync"]
        words += [f"--command-property={name}={value}" for name, value in settings.items()]
        command = kafka_peer.tool_command("ConsoleProducer", *words)
        command.insert(1, "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file:" + path)
        run_ottla("topic", "create", "t", "-b", broker.bootstrap)
        renew()
        with (
            subprocess.Popen(command, stdin=subprocess.PIPE, bufsize=0) as producer,
            Client(broker.port) as client,
        ):
            producer.stdin.write(b"early\n")
            until("the first record", lambda: renew() and client.list_offset("t", 0)[2] == 1)
            end_s = renew()
            wait_for("the token's end", lambda: renew() and time.time() > end_s + 1, 60, 1)
            producer.stdin.write(b"late\n")
            producer.stdin.close()
            assert producer.wait(120) == 0 and client.list_offset("t", 0)[2] == 2


def user_of(broker, claims):
    """The user of a login with these claims, or None."""
    before = len(broker.log())
    with Client(broker.sasl_port) as client:
        if not log_in(client, key().token(claims.get("sub"), **claims)):
            return None
    found = until("the audit", lambda: re.search(r'"login","user":(".*?"),', broker.log()[before:]))
    return json.loads(found[1])


def manual_settings(provider):
    """The keys in the provider's row of the manual."""
    text = Path(TOP, "docs/reference/logins.md").read_text().split("### Providers")[1]
    (row,) = re.findall(rf"^\| {provider} \| ([^|]*)\|", text, re.M)
    return dict(re.findall(r"`([a-z.]+)=([^`]*)`", row))


# The claims that each provider documents for a person and for an application, and the users.
GUID = "5be4b1f3-0d7b-4c55-9e4a-6d2f1c3a7b90"
SHAPES = {
    "Entra ID": [
        ({"sub": "pairwise", "oid": GUID, "preferred_username": "ann@example.com"}, GUID),
        ({"sub": "app-oid", "oid": "app-oid", "azp": "id", "roles": ["shop"]}, "app-oid"),
    ],
    "Okta": [
        ({"sub": "ann@example.com", "uid": "00u1", "cid": "0oa1"}, "ann@example.com"),
        ({"sub": "0oa2", "cid": "0oa2", "scp": ["kafka"]}, "0oa2"),
    ],
    "Auth0": [
        ({"sub": "auth0|42", "aud": ["kafka", ISSUER + "/userinfo"]}, "auth0|42"),
        ({"sub": "abc@clients", "gty": "client-credentials"}, "abc@clients"),
    ],
    "Google": [
        (
            {"email": "ann@example.com", "email_verified": True, "hd": "example.com"},
            "ann@example.com",
        ),
        ({"email": "ann@example.com", "email_verified": True}, None),
        ({"email": "ann@example.com", "email_verified": False, "hd": "example.com"}, None),
        ({"email": "eve@other.com", "email_verified": True, "hd": "other.com"}, None),
    ],
    "Cognito": [
        ({"sub": GUID, "aud": None, "client_id": "ID1", "token_use": "access"}, GUID),
        ({"sub": "ID2", "aud": None, "client_id": "ID2", "token_use": "access"}, "ID2"),
        ({"sub": "ID3", "aud": None, "client_id": "ID3", "token_use": "access"}, None),
        ({"sub": GUID, "aud": "ID1", "token_use": "id"}, None),
    ],
}


def test_the_manuals_settings_take_each_providers_tokens():
    for provider, shapes in SHAPES.items():
        settings = manual_settings(provider) | {"ottla.audit.log": "stderr"}
        if "sasl.oauthbearer.allow.unverified.audience" in settings:
            settings["sasl.oauthbearer.expected.audience"] = ""
        with broker_of(ISSUER, issuer().url + "/jwks", settings) as broker:
            for claims, user in shapes:
                assert user_of(broker, claims) == user, (provider, claims)


def test_names_of_people_and_applications_cannot_collide():
    settings = {"sasl.oauthbearer.sub.claim.name": "email", "ottla.oauth.fallback.claim": "sub"}
    settings["ottla.audit.log"] = "stderr"
    jwks = issuer().url + "/jwks"
    with broker_of(ISSUER, jwks, settings | {"ottla.oauth.user.prefix": "person."}) as broker:
        assert user_of(broker, {"sub": "billing"}) == "billing"
        assert user_of(broker, {"sub": "7", "email": "billing"}) == "person.billing"
        assert user_of(broker, {"sub": "person.billing"}) is None
    with broker_of(ISSUER, jwks, settings | {"ottla.oauth.fallback.prefix": "app."}) as broker:
        assert user_of(broker, {"sub": "billing"}) == "app.billing"
        assert user_of(broker, {"sub": "7", "email": "app.billing"}) is None
    for more, message in {
        "ottla.oauth.user.prefix": "could take an application's name",
        "ottla.oauth.required.claims": "name=value",
    }.items():
        wrong = {more: "" if "prefix" in more else "hd"}
        try:
            with broker_of(ISSUER, jwks, settings | wrong):
                raise AssertionError(f"{wrong} is accepted")
        except BrokerError as error:
            assert message in str(error), error


if __name__ == "__main__":
    cases.main("cluster", globals())
