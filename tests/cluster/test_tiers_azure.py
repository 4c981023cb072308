#!/usr/bin/env python3
"""Tiered storage and backups on Azurite: the cases of the other stores, and Azure's credentials."""

import base64
import functools
import json
import os
import sys
import tempfile
import time
import uuid
from contextlib import ExitStack, contextmanager
from pathlib import Path
from unittest.mock import patch
from urllib.parse import parse_qsl

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import test_backup
import test_restore
import test_tiers
import test_tiers_s3
import tiering
from azurite import ACCOUNT, KEY, azurite, sas_token
from certificates import Authority
from client import until, wait_log
from ottla import Broker
from s3_server import serving
from tiering import NO_AWS, Log, new_cluster, numbered, ottla, single

TAGS = {"*": "node", "shared_*": "slow", "shared_a_leader_dies_*": "impatient"}

AZURE = "ottla.remote.azure."
AUDIENCE = "https://storage.azure.com/"
STACK = ExitStack()
OPTIONS = None
# The other cases of these scripts are about S3's own settings, or change the store's directory.
SHARED = {
    test_tiers_s3: "a_long_read tiers_and_backups only_a_confirmed a_hang a_leader_dies a_listing",
    test_tiers: "consumers delete_records turning search aborted share_groups a_new_replica "
    "a_topic_that large_batches a_mirror rate_limits",
    test_backup: "a_new_cluster mqtt a_deleted_key retention a_restore_does_not a_dedicated",
    test_restore: "a_drill a_recreated topics_keep a_default the_longer a_restore_opens "
    "a_topic_comes only_committed",
}


@functools.cache
def started():
    return STACK.enter_context(azurite())


def server():
    started().heal()
    started().requests.clear()
    return started()


def access():
    return {key: value for key, value in started().settings("").items() if AZURE in key}


@contextmanager
def prefix_as_directory():
    """Stands in for tiering.directory. Its files are the proxy's copies of the blobs."""
    prefix = uuid.uuid4().hex
    store = tiering.Directory(started().copies / prefix)
    store.settings, store.access = started().settings(prefix), access()
    store.url = store.settings["ottla.remote.url"]
    yield store


def run_shared(script, name):
    azure = server()
    with (
        patch.multiple(
            script, create=True, OPTIONS=OPTIONS, server=server, directory=prefix_as_directory
        ),
        patch.object(tiering, "directory", prefix_as_directory),
        patch.dict(tiering.SETTINGS, access()),
    ):
        getattr(script, name)()
    assert azure.requests


def shared_cases():
    return {
        name.replace("test_", "test_shared_", 1): functools.partial(run_shared, script, name)
        for script, starts in SHARED.items()
        for name in vars(script)
        if name.startswith(tuple("test_" + start for start in starts.split()))
    }


def without_key(settings):
    return {key: value for key, value in settings.items() if key != AZURE + "account.key"}


def check_no_secret(text):
    assert not any(secret in text for secret in (KEY[:20], sas_token()[-20:], "eyJ", "pod-token"))


def expect(text, settings, env=None):
    with Broker(settings | {"journal.file.bytes": 1 << 20}, NO_AWS | (env or {})) as broker:
        wait_log(broker, text)
        check_no_secret(broker.log())


def test_a_backup_restores_into_a_new_cluster():
    settings = server().settings("backup")
    with new_cluster(3, settings) as old:
        Log.create(old, "tiered").fill(110).wait_remote(100)
        old.create_topic("cached", write_caching="true")
        Log(old, "cached").fill(30)
        ottla(old, "backup", "create")
        ottla(old, "backup", "verify")
    restore = {"ottla.restore.url": settings["ottla.remote.url"], AZURE + "sas.token": sas_token()}
    with single(without_key(settings) | restore) as new:
        assert Log(new, "tiered").read() == numbered(0, 110)
        assert Log(new, "cached").read() == numbered(0, 30)


def test_keys_and_tokens_work_or_are_named_and_stay_secret():
    good = server().settings("")
    bare = without_key(good)
    expect("is available", bare | {AZURE + "sas.token": "?" + sas_token()})
    expect("is available", bare, {"AZURE_STORAGE_SAS_TOKEN": sas_token()})
    env = {"AZURE_STORAGE_KEY": KEY, "AZURE_STORAGE_ACCOUNT": ACCOUNT}
    expect("is available", bare | {AZURE + "account": ""}, env)
    expect("no credentials; set " + AZURE, bare)
    expect("the container does not exist", good | {"ottla.remote.url": "azure://missing"})
    for text, key, value in (
        ("with credentials from the configuration", "account.key", KEY + "BBBB"),
        ("is not base64", "account.key", KEY + "!"),
        ("lack a permission", "sas.token", sas_token("rl")),
        ("HTTP status 403", "sas.token", sas_token(expiry="2020-01-01T00:00:00Z")),
        ("is the query of a URL", "sas.token", "https://127.0.0.1/?" + sas_token()),
    ):
        expect(text, bare | {AZURE + key: value})
    with tiering.directory() as store:
        expect("no effect without Azure", good | store.settings)
    for text, key, value in (
        ("its path may", "ottla.remote.url", "azure://archive?" + sas_token()),
        ("container's name", "ottla.remote.url", "azure://Archive"),
        ("account must", AZURE + "account", ""),
        ("endpoint must", AZURE + "endpoint", "127.0.0.1:9"),
        ("endpoint must", AZURE + "endpoint", "http://127.0.0.1:9/?" + sas_token()),
        ("set only one", AZURE + "sas.token", sas_token()),
    ):
        broker = Broker(good | {key: value}, NO_AWS).spawn()
        assert broker.process.wait(60) == 1 and text in broker.log_tail(), broker.log_tail()
        check_no_secret(broker.log_tail())
        broker.close()


class Issuer:
    """Stands in for Microsoft Entra ID and for the instance metadata service."""

    def __init__(self):
        self.assertion, self.lifetime_s = "pod-token+1", 3600

    def token(self):
        now = int(time.time())
        claims = {"aud": AUDIENCE, "iss": "https://sts.windows.net/tenant/"}
        claims |= {"iat": now - 60, "nbf": now - 60, "exp": now + self.lifetime_s}
        parts = (json.dumps(part).encode() for part in ({"alg": "RS256"}, claims, "signature"))
        return ".".join(base64.urlsafe_b64encode(part).decode().rstrip("=") for part in parts)

    def serve(self, request):
        path, _, query = request.path.partition("?")
        fields = dict(parse_qsl(query or request.body.decode()))
        exchange = {
            "grant_type": "client_credentials",
            "scope": AUDIENCE + ".default",
            "client_id": "app",
            "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
            "client_assertion": self.assertion,
        }
        instance = {"api-version": "2018-02-01", "resource": AUDIENCE, "client_id": "app"}
        if (path, fields) == ("/tenant/oauth2/v2.0/token", exchange):
            body = {"access_token": self.token(), "expires_in": 2}
        elif (path, request.headers["Metadata"], {"client_id": "app"} | fields) == (
            "/metadata/identity/oauth2/token",
            "true",
            instance,
        ):
            body = {"access_token": self.token(), "expires_in": "2"}
        else:
            body = {"error_codes": [700016], "error_description": str(fields)}
        request.reply(200 if "access_token" in body else 400, json.dumps(body).encode())


@cases.tag("slow")
def test_identities_get_tokens_and_renew_them():
    issuer = Issuer()
    with (
        tempfile.TemporaryDirectory() as home,
        azurite(authority := Authority(home)) as secured,
        serving(issuer.serve) as url,
    ):
        expect("certificate", secured.settings("tls"))
        bare = without_key(secured.settings("tls")) | {AZURE + "ca.location": authority.certificate}
        managed, file = {AZURE + "metadata.url": url}, Path(home, "token")
        workload = {"AZURE_FEDERATED_TOKEN_FILE": str(file), "AZURE_AUTHORITY_HOST": url + "/"}
        workload |= {"AZURE_TENANT_ID": "tenant", "AZURE_CLIENT_ID": "app"}
        file.write_text(issuer.assertion + "\n")
        expect("is available", bare | managed | {AZURE + "client.id": "app"})
        expect("AADSTS700016", bare | managed | {AZURE + "client.id": "other"})
        expect("AADSTS700016", bare | {AZURE + "client.id": "other"}, workload)
        expect("needs AZURE_TENANT_ID", bare, workload | {"AZURE_TENANT_ID": ""})
        expect("needs an https endpoint", without_key(server().settings("plain")) | managed)
        assert not started().requests
        for settings, env in (managed, {}), ({}, workload):
            issuer.lifetime_s = -30
            with new_cluster(1, bare | settings, env) as cluster:
                wait_log(cluster[1], "AuthenticationFailed")
                issuer.assertion, issuer.lifetime_s = issuer.assertion + "1", 3600
                file.write_text(issuer.assertion)
                log = Log.create(cluster, "t").fill(50).wait_remote(40)
                if env:
                    file.unlink()
                    wait_log(cluster[1], "Cannot refresh the Azure credentials")
                assert log.read() == numbered(0, 50)
                check_no_secret(cluster[1].log())


def test_a_sweep_follows_empty_pages_and_does_not_start_over():
    """Azure may return a page without blobs, which Azurite never does. So the proxy has the pages:
    40,000 foreign names, and a stray segment after each thousand."""
    azure, markers, pages = server(), [], 80
    strays = {number: f"{number:020}.{1:010}.{7:016}.log" for number in range(1, pages, 2)}

    def page(method, path):
        query = dict(parse_qsl(path.partition("?")[2]))
        if not query.get("prefix", "").endswith("/0/"):
            return None
        number = int(query.get("marker", "2!+/=0").removeprefix("2!+/="))
        names = (
            [f"{number:020}-{i:04}" for i in range(1000)] + [strays[number]] if number % 2 else []
        )
        blobs = "".join(f"<Blob><Name>{query['prefix']}{name}</Name></Blob>" for name in names)
        marker = f"2!+/={number + 1}" if number + 1 < pages else ""
        markers.append(number)
        text = f"<Blobs>{blobs}</Blobs><NextMarker>{marker}</NextMarker>"
        return 200, f"\ufeff<EnumerationResults>{text}</EnumerationResults>".encode()

    def removed():
        return {one[1].split("/")[-1] for one in list(azure.requests) if one[0] == "DELETE"}

    with new_cluster(1, azure.settings("sweep")) as cluster, cluster.connect() as client:
        Log.create(cluster, "t").fill(50).wait_remote(40)
        azure.fault = page
        client.delete_topics(["t"])
        until("the strays' removal", lambda: removed() >= set(strays.values()))
    assert markers.index(pages - 1) < 3 * pages, markers


if __name__ == "__main__":
    globals().update(shared_cases())
    with STACK:
        cases.main("cluster", globals())
