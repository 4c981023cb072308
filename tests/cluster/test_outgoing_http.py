#!/usr/bin/env python3
"""Outgoing HTTP against TLS servers on loopback: the ssl.* keys of OAuth, S3 and the Schema
Registry's clients, and the refresh of S3 credentials.

It needs only Python's standard library and the openssl command. The program inherits
LD_LIBRARY_PATH, so that another libcurl can be tested.
"""

import datetime
import functools
import hashlib
import json
import os
import queue
import re
import shutil
import ssl
import struct
import sys
import tempfile
import urllib.parse
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import rest_proxy
from certificates import JAVA_KEY_PASSWORD, JAVA_PASSWORD, Authority, read
from client import until, wait_log
from commands import run_ottla
from http_api import Api
from identity_providers import AUDIENCE, ISSUER, SigningKey, openssl, unsigned_token
from ottla import Broker, BrokerError
from s3_server import KEY, SECRET, serving
from sasl import sasl_broker
from secured import jaas
from tiering import NO_AWS

STACK = ExitStack()
HOME = STACK.enter_context(tempfile.TemporaryDirectory(prefix="ottla-https-"))
SMALL = {"ottla.shards": 1, "journal.file.bytes": 1 << 20}
AVAILABLE = "is available; this cluster's folder"
UNTRUSTED = "SSL peer certificate"
WRONG_PASSWORD = "not-the-secret"


def der(tag, *parts):
    body = b"".join(parts)
    size = bytes([len(body)]) if len(body) < 128 else b"\x82" + struct.pack(">H", len(body))
    return bytes([tag]) + size + body


def sized(kind, data):
    return struct.pack(">" + kind, len(data)) + data


def jks_certificate(identity):
    return sized("H", b"X.509") + sized("I", ssl.PEM_cert_to_DER_cert(read(identity.certificate)))


def jks_key(identity):
    """The key under Sun's protection, which is a SHA-1 key stream and a checksum."""
    password = JAVA_KEY_PASSWORD.encode("utf-16-be")
    key = openssl("pkcs8", "-topk8", "-nocrypt", "-in", identity.key, "-outform", "DER")
    stream = salt = os.urandom(20)
    while len(stream) < len(salt) + len(key):
        stream += hashlib.sha1(password + stream[-20:]).digest()
    hidden = bytes(byte ^ stream[len(salt) + i] for i, byte in enumerate(key))
    algorithm = der(0x30, der(6, bytes.fromhex("2b060104012a02110101")), der(5))
    protected = der(4, salt, hidden, hashlib.sha1(password + key).digest())
    return sized("I", der(0x30, algorithm, protected))


def write_jks(path, tag, entry):
    """A store with one entry. keytool would need a JVM."""
    body = struct.pack(">IIII", 0xFEEDFEED, 2, 1, tag) + sized("H", b"own") + bytes(8) + entry
    seal = hashlib.sha1(JAVA_PASSWORD.encode("utf-16-be") + b"Mighty Aphrodite" + body).digest()
    Path(path).write_bytes(body + seal)
    return path


class Service:
    """An identity provider, a registry, S3 and its credentials in one. It notes the common name of
    each request's client certificate, and the key id of each request to S3."""

    def __init__(self):
        self.objects, self.clients, self.key_ids = {}, [], []

    def __call__(self, request):
        peer = getattr(request.connection, "getpeercert", dict)()
        self.clients.append(peer["subject"][0][0][1] if peer else None)
        path, _, query = request.path.partition("?")
        if path.startswith("/bucket/"):
            self.key_ids.append(
                re.search("Credential=([^/]+)", request.headers["Authorization"])[1]
            )
            self.serve_s3(request, path.removeprefix("/bucket/"), query)
            return
        documents = {
            "/jwks": {"keys": [world().signing_key.jwk]},
            "/token": {"access_token": unsigned_token("alice")},
            "/credentials": {"AccessKeyId": KEY, "SecretAccessKey": SECRET},
            "/subjects": ["remote-value"],
        }
        request.reply(200, json.dumps(documents.get(path, {"id": 7, "schema": '"int"'})).encode())

    def serve_s3(self, request, name, query):
        if request.command == "PUT":
            self.objects[name] = request.body
            request.reply(200, b"", etag="1")
        elif request.command == "DELETE":
            self.objects.pop(name, None)
            request.reply(204, b"")
        elif query:
            prefix = urllib.parse.parse_qs(query)["prefix"][0]
            below = (one[len(prefix) :] for one in list(self.objects) if one.startswith(prefix))
            names = sorted({prefix + "".join(one.partition("/")[:2]) for one in below})
            folder = "<CommonPrefixes><Prefix>%s</Prefix></CommonPrefixes>"
            file = "<Contents><Key>%s</Key></Contents>"
            items = "".join((folder if one.endswith("/") else file) % one for one in names)
            page = f"<ListBucketResult><IsTruncated>false</IsTruncated>{items}</ListBucketResult>"
            request.reply(200, page.encode())
        elif name in self.objects:
            request.reply(200, self.objects[name], etag="1")
        else:
            request.reply(404, b"<Error><Code>NoSuchKey</Code></Error>")


class World:
    """The certificates of all cases. An intermediate authority has signed the client's."""

    def __init__(self):
        self.root, self.other = Authority(HOME), Authority(HOME, "other")
        self.middle = Authority(HOME, "middle", self.root)
        self.client = self.middle.issue("client")
        self.server = self.root.issue("server")
        self.misnamed = self.root.issue("misnamed", hosts="DNS:other.test")
        self.signing_key = SigningKey(HOME, "signing")
        self.trust = {"truststore.location": self.root.certificate}
        self.identity = {"keystore.location": self.client.pem}
        chain = struct.pack(">I", 2) + jks_certificate(self.client) + jks_certificate(self.middle)
        passwords = {"truststore.password": JAVA_PASSWORD, "keystore.password": JAVA_PASSWORD}
        self.formats = {
            "PEM": self.trust | self.identity | {"truststore.type": "PEM", "keystore.type": "PEM"},
            "text": {
                "truststore.certificates": read(self.root.certificate),
                "keystore.key": read(self.client.encrypted_key(JAVA_KEY_PASSWORD)),
                "keystore.certificate.chain": read(self.client.chain),
                "key.password": JAVA_KEY_PASSWORD,
            },
            "PKCS12": {
                "truststore.location": self.root.pkcs12(JAVA_PASSWORD, "-nokeys"),
                "keystore.location": self.client.pkcs12(JAVA_PASSWORD),
                **passwords,
            },
            "JKS": {
                "truststore.location": write_jks(HOME + "/t.jks", 2, jks_certificate(self.root)),
                "keystore.location": write_jks(HOME + "/k.jks", 1, jks_key(self.client) + chain),
                "key.password": JAVA_KEY_PASSWORD,
                **passwords,
            },
        }


@functools.cache
def world():
    return World()


@contextmanager
def https(identity=None, needs_certificate=False):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain((identity or world().server).pem)
    context.load_verify_locations(world().root.certificate)
    context.verify_mode = ssl.CERT_REQUIRED if needs_certificate else ssl.CERT_OPTIONAL
    service = Service()
    with serving(service, context) as url:
        yield url, service


def below(prefix, keys):
    return {prefix + name: value.replace("\n", " ") for name, value in keys.items()}


def in_broker(broker, probe):
    """The outcome of probe() with the log added; a failure if the broker does not start."""
    with closing(broker):
        try:
            broker.start()
        except BrokerError as error:
            if "exited with status 1 " not in str(error):
                raise
            broker.failed = False
            broker.check_log()
            return False, broker.log()
        works, text = probe()
        broker.stop()
        return works, text + broker.log()


# Each user makes requests to the URL with these keys, which lack "ssl." and the user's prefix. It
# returns whether they succeeded, and all that it wrote.


def oauth_keys(url, keys):
    settings = {
        "sasl.enabled.mechanisms": "OAUTHBEARER",
        "sasl.oauthbearer.expected.issuer": ISSUER,
        "sasl.oauthbearer.expected.audience": AUDIENCE,
        "sasl.oauthbearer.jwks.endpoint.url": url + "/jwks",
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": 1,
        "sasl.jaas.config": jaas("OAUTHBEARER", **below("ssl.", keys)),
    }
    return in_broker(sasl_broker(SMALL | settings), lambda: (True, ""))


@functools.cache
def broker_for_tokens():
    unsigned = {"sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.jaas.config": jaas("OAUTHBEARER")}
    return STACK.enter_context(sasl_broker(SMALL | unsigned))


def tool(words, properties):
    options = [word for pair in properties.items() for word in ("-X", "=".join(pair))]
    done = run_ottla(*words, *options, status=None)
    assert done.returncode in (0, 1), done
    return done.returncode == 0, done.stdout + done.stderr


def oauth_token(url, keys):
    properties = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "OAUTHBEARER",
        "sasl.oauthbearer.token.endpoint.url": url + "/token",
        "sasl.login.retry.backoff.max.ms": "1",
        "sasl.jaas.config": jaas(
            "OAUTHBEARER", clientId="a", clientSecret="b", **below("ssl.", keys)
        ),
    }
    return tool(["topic", "list", "-b", f"127.0.0.1:{broker_for_tokens().sasl_port}"], properties)


def s3_broker(url, settings, env):
    store = {"ottla.remote.url": "s3://bucket/prefix", "ottla.remote.s3.endpoint": url}
    return Broker(SMALL | store | settings, NO_AWS | env)


def s3(url, keys, settings=None, env=None):
    """The credentials come from the same server."""
    settings = below("ottla.remote.s3.ssl.", keys) | (settings or {})
    env = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": url + "/credentials"} | (env or {})
    broker = s3_broker(url, settings, env)

    def probe():
        found = until("a verdict", lambda: re.search(f"{AVAILABLE}|no credentials", broker.log()))
        return found[0] == AVAILABLE, ""

    return in_broker(broker, probe)


def schema_tool(url, keys):
    works, text = tool(["schema", "list", "--registry", url], below("schema.registry.ssl.", keys))
    assert works == ("remote-value" in text), text
    return works, text


def produce_avro(proxy):
    body = {"value_schema": '"int"', "records": [{"value": 1}]}
    status, values = proxy.wait().send("POST", "/topics/t", body, "avro")
    return status == 200 and values[0]["value_schema_id"] == 7, str(values)


def proxy_broker(url, keys):
    properties = {"schema.registry.url": url} | below("schema.registry.ssl.", keys)
    text = ",".join(f"{name}=[{value}]" for name, value in properties.items())
    broker = Broker(SMALL | {rest_proxy.PROPERTIES: text})
    return broker, rest_proxy.add_to(broker)


def rest(url, keys):
    broker, proxy = proxy_broker(url, keys)
    return in_broker(broker, lambda: produce_avro(proxy))


def external_registry(url, keys, settings=None):
    settings = {"confluent.schema.registry.url": url} | (settings or {})
    broker = Broker(SMALL | metrics.listener() | settings | below("confluent.ssl.", keys))

    def probe():
        until("readiness", lambda: Api(broker).fetch("/health/ready")[0] == 200)
        _, text = Api(broker).fetch("/registry/external/subjects")
        return "remote-value" in text, text

    return in_broker(broker, probe)


PREFIXES = {
    oauth_keys: "option ssl.",
    oauth_token: "option ssl.",
    s3: "ottla.remote.s3.ssl.",
    schema_tool: "schema.registry.ssl.",
    rest: "schema.registry.ssl.",
    external_registry: "confluent.ssl.",
}


def expect(outcome, works, *texts):
    assert outcome[0] == works and all(text in outcome[1] for text in texts), (texts, outcome[1])
    for secret in (JAVA_PASSWORD, JAVA_KEY_PASSWORD, WRONG_PASSWORD, "PRIVATE KEY"):
        assert secret not in outcome[1], outcome[1]
    return outcome[1]


def check_formats(user):
    with https(needs_certificate=True) as (url, service):
        for name, keys in world().formats.items():
            service.clients.clear()
            text = expect(user(url, keys), True)
            assert set(service.clients) == {"client"}, (name, service.clients)
            assert not re.search(r"ssl\.(trust|key)", text), text


def check_verification(user):
    trust, unchecked = world().trust, {"endpoint.identification.algorithm": ""}
    with https() as (url, service):
        expect(user(url, {}), False, UNTRUSTED)
        expect(user(url, {"truststore.location": world().other.certificate}), False, UNTRUSTED)
        expect(user(url, unchecked), False, UNTRUSTED)
        assert not service.clients
    with https(world().misnamed) as (url, service):
        expect(user(url, trust), False, UNTRUSTED)
        expect(user(url, trust | unchecked), True)
        assert set(service.clients) == {None}


def check_bad_input(user):
    formats = world().formats
    with https() as (url, service):
        for keys, name, cause in (
            ({"truststore.location": HOME + "/absent"}, "truststore.location", "No such file"),
            ({"truststore.certificates": "nonsense"}, "truststore.certificates", ""),
            (formats["JKS"] | {"truststore.password": WRONG_PASSWORD}, "truststore.", "password"),
            (formats["PKCS12"] | {"keystore.password": WRONG_PASSWORD}, "keystore.", "password"),
            ({"keystore.location": world().root.certificate}, "keystore.", "no private key"),
            ({"endpoint.identification.algorithm": "ldaps"}, "endpoint.", "https or empty"),
        ):
            expect(user(url, keys), False, PREFIXES[user] + name, cause)
        assert not service.clients


def check_keys_without_effect(user):
    prefix = PREFIXES[user].removeprefix("option ")
    idle = {"keystore.password": JAVA_PASSWORD, "cipher.suites": "TLS_AES_128_GCM_SHA256"}
    with https() as (url, _):
        warning = f"{prefix}keystore.password has no effect without a key store"
        unknown = f"{prefix}cipher.suites has no effect on HTTP requests"
        expect(user(url, world().trust | idle), True, warning, unknown)
    with serving(Service()) as url:
        warning = f"{prefix}truststore.location has no effect without an https URL"
        expect(user(url, {"truststore.location": HOME + "/absent"}), True, warning)


def check(user):
    check_formats(user)
    check_verification(user)
    check_bad_input(user)
    check_keys_without_effect(user)


def test_tls_of_oauth_keys():
    check(oauth_keys)


def test_tls_of_oauth_tokens():
    check(oauth_token)


def test_tls_of_s3():
    check(s3)


def test_tls_of_the_schema_tools():
    check(schema_tool)


def test_tls_of_the_rest_proxy():
    check(rest)


def test_tls_of_the_external_registry():
    check(external_registry)


def test_keys_of_a_feature_that_is_off_are_reported_and_load_nothing():
    absent = {"truststore.location": HOME + "/absent"}
    settings = below("ottla.remote.s3.ssl.", absent) | below("confluent.ssl.", absent)
    with Broker(SMALL | settings | {"ottla.remote.url": f"file://{HOME}/store"}) as broker:
        for name in settings:
            assert re.search("no effect.*" + name, broker.log()), broker.log()
        assert not re.search("libcurl|libssl", Path(f"/proc/{broker.pid}/maps").read_text())
    login = jaas("OAUTHBEARER", **below("ssl.", absent))
    unsigned = {"sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.jaas.config": login}
    with sasl_broker(SMALL | unsigned) as broker:
        assert "ssl.truststore.location has no effect" in broker.log()


def test_a_pem_bundle_may_exceed_the_limits_of_a_store_and_wins_over_one():
    large = Path(HOME, "large.pem")
    large.write_text(read(world().other.certificate) * 1001 + read(world().root.certificate))
    other = {"truststore.location": world().other.certificate}
    with https() as (url, _):
        for name, user in (
            ("ottla.remote.s3.ca.location", s3),
            ("ottla.schema.registry.ca.location", external_registry),
        ):
            expect(user(url, other, {name: large}), True, f"no effect, because {name} is set")
            expect(user(url, {}, {name: HOME + "/absent"}), False, name + ": cannot read")
        expect(schema_tool(url, {"ca.location": str(large)}), True)
        expect(s3(url, {}, env={"AWS_CA_BUNDLE": str(large)}), True)
        expect(s3(url, {}, env={"AWS_CA_BUNDLE": HOME + "/absent"}), False, "AWS_CA_BUNDLE: cannot")
        expect(s3(url, world().trust, env={"AWS_CA_BUNDLE": world().other.certificate}), True)


def test_a_pem_bundle_may_be_replaced():
    bundle = shutil.copy(world().other.certificate, HOME + "/replaced.pem")
    with https() as (url, _):
        broker, proxy = proxy_broker(url, {"ca.location": bundle})
        with broker:
            expect(produce_avro(proxy), False, UNTRUSTED)
            os.replace(shutil.copy(world().root.certificate, bundle + ".new"), bundle)
            expect(produce_avro(proxy), True)


def test_only_http_and_https_are_used():
    Path(HOME, "subjects").write_text('["remote-value"]')
    expect(schema_tool("file://" + HOME, {}), False, "Unsupported protocol")


class Issuer:
    """An endpoint of S3 credentials. Each request hangs until the test gives its response."""

    def __init__(self, is_sts):
        self.is_sts, self.requests, self.responses = is_sts, 0, queue.Queue()

    def __call__(self, request):
        self.requests += 1
        request.reply(*self.responses.get())

    def issue(self, key_id, lifetime_s):
        """STS writes UTC with a fraction; the JSON here has a zone east of it."""
        zone = datetime.timezone(datetime.timedelta(hours=0 if self.is_sts else 2))
        end = datetime.datetime.now(zone) + datetime.timedelta(seconds=lifetime_s)
        expiration = end.isoformat(timespec="milliseconds").replace("+00:00", "Z")
        found = {"AccessKeyId": key_id, "SecretAccessKey": SECRET, "Expiration": expiration}
        fields = "".join(f"<{name}>{value}</{name}>" for name, value in found.items())
        xml = f"<Response><Credentials>{fields}</Credentials></Response>"
        self.responses.put((200, (xml if self.is_sts else json.dumps(found)).encode()))

    def wait(self, count):
        until(f"request {count} for credentials", lambda: self.requests >= count)


@contextmanager
def with_issuer(is_sts):
    """No request times out, so a wait for the issuer would fail the test or the broker's stop."""
    issuer, service = Issuer(is_sts), Service()
    with serving(issuer) as issuer_url, serving(service) as url:
        Path(HOME, "token").write_text("jwt")
        env = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": issuer_url}
        if is_sts:
            env = {
                "AWS_WEB_IDENTITY_TOKEN_FILE": HOME + "/token",
                "AWS_ENDPOINT_URL_STS": issuer_url,
            }
        with s3_broker(url, {"ottla.remote.timeout.ms": 600000}, env) as broker:
            issuer.wait(1)
            yield broker, issuer, service


def signers(broker, service):
    """The key ids of the requests that list the backups."""
    service.key_ids.clear()
    run_ottla("backup", "list", "-b", broker.bootstrap)
    return set(service.key_ids)


def check_refresh(is_sts):
    with with_issuer(is_sts) as (broker, issuer, service):
        issuer.issue("first", 3)
        wait_log(broker, AVAILABLE)
        issuer.wait(2)
        assert signers(broker, service) == {"first"}
        issuer.issue("second", 3)
        issuer.wait(3)
        until("the new credentials", lambda: signers(broker, service) == {"second"})


def test_a_hung_container_endpoint_delays_no_request_and_no_stop():
    check_refresh(is_sts=False)


def test_a_hung_sts_delays_no_request_and_no_stop():
    check_refresh(is_sts=True)


def test_a_failed_refresh_keeps_the_credentials_and_is_repeated():
    with with_issuer(is_sts=False) as (broker, issuer, service):
        issuer.issue("first", 4)
        issuer.responses.put((503, b""))
        wait_log(broker, AVAILABLE)
        wait_log(broker, "Cannot refresh the S3 credentials")
        assert signers(broker, service) == {"first"}
        issuer.issue("second", 3600)
        until("the new credentials", lambda: signers(broker, service) == {"second"})
        assert issuer.requests == 3


def test_the_stop_does_not_wait_for_the_first_credentials():
    with with_issuer(is_sts=False) as (broker, _, service):
        broker.stop()
        assert not service.key_ids


if __name__ == "__main__":
    with STACK:
        cases.main("cluster", globals())
