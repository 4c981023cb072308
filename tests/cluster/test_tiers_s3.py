#!/usr/bin/env python3
"""Tiered storage and backups on a real S3 server, with injected faults."""

import base64
import functools
import json
import os
import random
import re
import ssl
import subprocess
import sys
import tempfile
import threading
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import unquote

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import STORAGE_ERROR, batch, until, wait_for, wait_log
from ottla import Broker
from s3_server import BUCKET, KEY, SECRET, s3_server, serving
from tiering import EARLIEST_LOCAL, NO_AWS, Log, list_offset, metric, new_cluster, numbered, ottla

TAGS = {"*": "slow"}

TIMED_OUT = 7
STACK = ExitStack()


@functools.cache
def started():
    return STACK.enter_context(s3_server())


def server():
    started().heal()
    started().requests.clear()
    return started()


def segments(s3, prefix):
    return [
        name
        for name in list(s3.objects)
        if f"/{prefix}/" in name and name.endswith((".log", ".chunks"))
    ]


def test_a_long_read_downloads_several_chunks_with_each_request():
    s3, count = server(), 60
    settings = {"ottla.remote.cache.bytes": 16 << 20, "ottla.shards": 1}
    with new_cluster(1, s3.settings("spans") | settings) as cluster:
        cluster.create_topic("t", remote_storage_enable="true", max_message_bytes=1 << 21)
        log = Log(cluster, "t")
        chunk = batch([bytes(1 << 20)])
        for _ in range(count):
            cluster.produce("t", 0, chunk)
        log.alter(local_retention_ms=1)
        log.wait_remote(count)
        s3.requests.clear()
        assert len(log.read()) == count
        reads = [one for one in s3.requests if one[0] == "GET" and one[1].endswith(".log")]
        assert 0 < len(reads) < count / 2, [one[3]["Range"] for one in reads]


def test_tiers_and_backups_work_through_503_resets_and_short_bodies():
    s3, draw = server(), random.Random(OPTIONS.seed)  # noqa: F821
    with new_cluster(1, s3.settings("faults/a")) as cluster:
        s3.fault = lambda method, path: draw.choice(
            [None] * 9
            + ["503", "reset", "short"]
            + ["flip"] * (method == "GET" and path.endswith(".log"))
        )
        log = Log.create(cluster, "t").fill(210).wait_remote(200)
        assert log.read() == numbered(0, 210)
        s3.heal()
        name = ottla(cluster, "backup", "create")["name"]
        ottla(cluster, "restore", "t", "--as", "u")
        assert Log(cluster, "u").wait_remote(200).read() == numbered(0, 210)
        ottla(cluster, "backup", "delete", name)
        with cluster.connect() as client:
            client.delete_topics(["t", "u"])
        until("an empty prefix", lambda: not segments(s3, "faults"))


def test_only_a_confirmed_response_counts_and_retries_last_for_seconds():
    s3, page = server(), b"<html>Back soon</html>"
    error = b"<Error><Code>InternalError</Code></Error>"

    def reply_to(verb, replies):
        s3.fault = lambda method, path: (
            replies.pop() if replies and method == verb and path.endswith(".chunks") else None
        )
        return replies

    with new_cluster(1, s3.settings("pages-of-gateways")) as cluster:
        left = reply_to("PUT", [(200, b""), (200, page), (200, page, 0, "1"), (200, error, 0, "1")])
        Log.create(cluster, "t").fill(60).wait_remote(40)  # 60 is "<" in the manifest
        assert not left and Log(cluster, "t").read() == numbered(0, 60)
        ottla(cluster, "backup", "create")
        left = reply_to("GET", [(408, b""), (200, page), (200, b"Back soon"), *["503"] * 4])
        ottla(cluster, "backup", "verify")
        assert not left


def test_a_hanging_store_delays_nothing_else():
    s3 = server()
    with (
        new_cluster(1, s3.settings("hang") | {"ottla.remote.timeout.ms": 600000}) as cluster,
        cluster.connect() as client,
    ):
        slow, _ = (Log.create(cluster, name).fill(50).wait_remote(40) for name in ("slow", "fast"))
        s3.fault = lambda method, path: "hang" if "/slow-" in path else None
        assert slow.fill(110).read(40) == numbered(40, 110)
        both = client.fetch_many([("slow", 0, 0), ("fast", 0, 0)], max_wait_ms=600000)
        assert both["fast", 0].records and (both["slow", 0].error, both["slow", 0].records) == (
            0,
            b"",
        )
        assert list_offset(client, "slow", 0, timeoutMs=50)["errorCode"] == TIMED_OUT
        assert (
            metric(cluster, "ottla_remote_backlog_bytes") > 0 and slow.offset(EARLIEST_LOCAL) == 40
        )
        cluster.restart(1)
        s3.heal()
        assert slow.wait_remote(100).read() == numbered(0, 110)


def test_a_hang_times_out_and_fails_a_backup():
    s3 = server()
    with (
        new_cluster(1, s3.settings("timeout") | {"ottla.remote.timeout.ms": 1000}) as cluster,
        cluster.connect() as client,
    ):
        log = Log.create(cluster, "t").fill(50).wait_remote(40)
        s3.fault = lambda method, path: "hang" if path.endswith(".log") else None
        assert until("an error", lambda: log.fetch(client, 0)["errorCode"]) == STORAGE_ERROR
        assert "makes no progress" in ottla(cluster, "backup", "create", status=1)
        s3.heal()
        assert ottla(cluster, "backup", "list") == [] and log.read() == numbered(0, 50)


@cases.tag("impatient")
def test_a_leader_dies_or_is_deposed_at_every_step():
    s3 = server()
    steps = [("PUT", r"\.log$"), ("PUT", r"\.chunks$"), ("GET", "%2F0%2F($|&)"), ("DELETE", "")]
    with new_cluster(3, s3.settings("steps") | {"ottla.remote.sweep.interval.ms": 500}) as cluster:
        log, end = Log.create(cluster, "t").fill(110).wait_remote(100), 110
        for verb, pattern in steps:
            for stop, resume in ((cluster.kill, cluster.start), (cluster.pause, cluster.resume)):
                leader, once = log.leader(), ["hang"]
                s3.fault = lambda method, path, verb=verb, pattern=pattern, once=once: (
                    once.pop() if once and method == verb and re.search(pattern, path) else None
                )
                log.fill(end + 40)
                with cluster.connect(leader) as client:
                    assert client.delete_records("t", 0, end - 50)[1] == 0
                until("the step", lambda once=once: not once)
                stop(leader)
                log.fill(end + 80).wait_remote(end + 50)
                s3.heal()
                resume(leader)
                cluster.wait_brokers(3)
                assert log.read() == numbered(end - 50, end + 80)
                end += 80
        log.alter(retention_ms=1)
        until("no object is left", lambda: not segments(s3, "steps"))


def test_a_listing_has_several_pages():
    s3 = server()
    with new_cluster(1, s3.settings("pages")) as cluster, cluster.connect() as client:
        Log.create(cluster, "t", internal_segment_bytes=500).fill(2600).wait_remote(2595)
        client.delete_topics(["t"])
        until("no object is left", lambda: not segments(s3, "pages"))
    assert any(re.search("continuation-token=|marker=", request[1]) for request in s3.requests)


def test_a_listing_of_the_history_skips_the_names_that_stay_in_the_index():
    """Here the removals are denied. With versioning, a removed name stays too."""
    s3 = server()
    s3.fault = lambda method, path: (403, b"") if method == "DELETE" else None

    def decoded(marker):
        """Azurite's marker has the last name of the page."""
        return base64.urlsafe_b64decode(marker[1] + "==").decode()

    def numbers(method):
        paths = [unquote(request[1]) for request in s3.requests if request[0] == method]
        paths = [re.sub(r"marker=([\w-]+)", decoded, path) for path in paths]
        found = (re.search(r"history/(\d{18})", path) for path in paths if "history/" in path)
        return [int(match[1]) if match else 0 for match in found]

    with new_cluster(1, s3.settings("aging")) as cluster:
        ottla(cluster, "backup", "create")
        wait_for("20 tokens", lambda: max(numbers("PUT")) >= 20, 120)
        assert min(numbers("GET")[-4:]) >= 10
        assert metric(cluster, "ottla_remote_available") == 1


def expect(text, settings, env=None):
    with Broker(settings | {"journal.file.bytes": 1 << 20}, NO_AWS | (env or {})) as broker:
        wait_log(broker, text)
        log = broker.log()
        assert SECRET not in log and KEY not in log and "Unknown keys" not in log, log


def test_a_wrong_setting_is_named_and_no_secret_is():
    good = server().settings("settings")
    expect("NoSuchBucket", good | {"ottla.remote.url": "s3://missing"})
    expect(
        "the secret access key is wrong", good | {"ottla.remote.s3.secret.access.key": SECRET + "x"}
    )
    expect("the access key id is wrong", good | {"ottla.remote.s3.access.key.id": KEY + "x"})
    for key, value in (
        ("ottla.remote.url", f"s3://{KEY}:{SECRET}@bucket"),
        ("ottla.remote.s3.endpoint", "127.0.0.1:9"),
        ("ottla.remote.s3.sse", "kms"),
        ("ottla.remote.s3.sse.kms.key.id", "two words"),
        ("rsm.config.encryption.enabled", "true"),
    ):
        broker = Broker(good | {key: value}, NO_AWS).spawn()
        assert (
            broker.process.wait(60) == 1
            and key in broker.log_tail()
            and SECRET not in broker.log_tail()
        )
        broker.close()


def test_uploads_ask_for_server_side_encryption():
    s3, header = server(), "x-amz-server-side-encryption"
    key = "arn:aws:kms:eu-west-1:111122223333:alias/logs"
    for name, value, sent in (
        ("sse", "AES256", ("AES256", None)),
        ("sse.kms.key.id", key, ("aws:kms", key)),
    ):
        # SeaweedFS has no key service here, and says so only after it has checked the signature.
        expect(
            "HTTP status 5" if sent[1] else "is available",
            s3.settings(name) | {f"ottla.remote.s3.{name}": value, "ottla.remote.timeout.ms": 3000},
        )
        assert {
            (method, headers[header], headers[f"{header}-aws-kms-key-id"])
            for method, path, _, headers in s3.requests
            if re.search(f"[/=]{name}[/%]", path)
        } == {("GET", None, None), ("PUT", *sent)}


def issue(request):
    """STS, a container's endpoint and instance metadata."""
    found = {"AccessKeyId": KEY, "SecretAccessKey": SECRET}
    if b"RoleArn=arn%3Arole" in request.body and request.body.endswith(b"Token=jwt"):
        fields = "".join(f"<{key}>{value}</{key}>" for key, value in found.items())
        request.reply(200, f"<Response><Credentials>{fields}</Credentials></Response>".encode())
    elif request.command == "PUT":
        request.reply(200, b"jwt")
    elif "jwt" in (request.headers["Authorization"], request.headers["X-aws-ec2-metadata-token"]):
        request.reply(
            200, json.dumps(found).encode() if request.path.endswith("/role") else b"role"
        )
    else:
        request.reply(403, b"")


def test_credentials_come_from_every_source():
    s3 = server()
    bare = {key: value for key, value in s3.settings("sources").items() if "access" not in key}
    expect("no credentials; set", bare)
    with tempfile.TemporaryDirectory() as home, serving(issue) as issuer:
        lines = [
            "\ufeff[mine]",
            f"aws_access_key_id = {KEY}",
            f"aws_secret_access_key={SECRET}",
            "[default]",
            "aws_access_key_id=x",
        ]
        Path(home, "file").write_text("\r\n".join(lines))
        Path(home, "token").write_text("jwt\n")
        for env in (
            {"ACCESS_KEY_ID": KEY, "SECRET_ACCESS_KEY": SECRET},
            {"SHARED_CREDENTIALS_FILE": f"{home}/file", "PROFILE": "mine"},
            {
                "WEB_IDENTITY_TOKEN_FILE": f"{home}/token",
                "ROLE_ARN": "arn:role",
                "ENDPOINT_URL_STS": issuer,
            },
            {
                "CONTAINER_CREDENTIALS_FULL_URI": f"{issuer}/role",
                "CONTAINER_AUTHORIZATION_TOKEN_FILE": f"{home}/token",
            },
            {
                "CONTAINER_SERVICE_ENDPOINT": issuer,
                "CONTAINER_CREDENTIALS_RELATIVE_URI": "/v2/role",
                "CONTAINER_AUTHORIZATION_TOKEN": "jwt",
            },
        ):
            expect("is available", bare, {f"AWS_{key}": value for key, value in env.items()})
        expect("is available", bare | {"ottla.remote.s3.metadata.url": issuer})
    plugin = {
        "backend.class": "io.aiven.kafka.tieredstorage.storage.s3.S3Storage",
        "s3.bucket.name": BUCKET,
        "s3.endpoint.url": s3.url,
        "s3.region": "eu-west-1",
        "aws.access.key.id": KEY,
        "aws.secret.access.key": SECRET,
    }
    settings = {f"rsm.config.storage.{key}": value for key, value in plugin.items()}
    settings |= {"remote.log.storage.system.enable": "true", "rsm.config.key.prefix": "plugin/"}
    expect(f"s3://{BUCKET}/plugin/ is available", settings, {"AWS_ENDPOINT_URL": s3.url})


def test_https_needs_a_trusted_certificate():
    s3 = server()
    with tempfile.TemporaryDirectory() as home:
        words = "openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out ca -subj /CN=s3"
        subprocess.run(
            [*words.split(), "-addext", "subjectAltName=IP:127.0.0.1"],
            cwd=home,
            check=True,
            capture_output=True,
        )
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(f"{home}/ca", f"{home}/key")
        with serving(s3.serve, tls) as url:
            settings = s3.settings("tls") | {"ottla.remote.s3.endpoint": url}
            expect("certificate", settings)
            expect("is available", settings | {"ottla.remote.s3.ca.location": f"{home}/ca"})


def test_a_verification_and_a_restore_read_several_partitions_at_once():
    s3 = server()
    with new_cluster(1, s3.settings("overlap")) as cluster:
        for topic, partitions in [("wide", 8), *((f"t{number}", 1) for number in range(8))]:
            cluster.create_topic(topic, partitions)
            for partition in range(partitions):
                cluster.produce(topic, partition, batch([b"x"]))
        ottla(cluster, "backup", "create")
        for words, folder in (
            (("backup", "verify"), r"/t\d[^/]*/0/"),
            (("restore", "wide", "--as", "copy", "--dry-run"), r"/wide[^/]*/\d/"),
        ):
            together, seen = threading.Barrier(8, timeout=30), set()

            def meet(_method, path, folder=folder, together=together, seen=seen):
                """The first request for each partition waits for those of the others."""
                if (found := re.search(folder, unquote(path))) and found[0] not in seen:
                    seen.add(found[0])
                    together.wait()

            s3.fault = meet
            ottla(cluster, *words)
            assert len(seen) == 8 and not together.broken, seen


if __name__ == "__main__":
    with STACK:
        cases.main("cluster", globals())
