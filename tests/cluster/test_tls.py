#!/usr/bin/env python3
"""TLS on listeners and between nodes, with real certificates and stock clients."""

import contextlib
import os
import random
import socket
import ssl
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import certificates
import kafka_peer
import kcat
import wire
from certificates import JAVA_KEY_PASSWORD, JAVA_PASSWORD, PASSWORD, Authority, read
from client import NONE, Client, wait_for, wait_log
from cluster import Cluster
from commands import run_ottla
from ottla import free_port
from tls_workshop import AUTHORITY, secured, workshop


@contextlib.contextmanager
def authority():
    with tempfile.TemporaryDirectory(prefix="ottla-tls-") as folder:
        yield Authority(folder)


def connect(broker, context):
    client = Client(broker.tls_port, 10.0)
    client.socket = context.wrap_socket(client.socket, server_hostname="localhost")
    return client


def is_served(broker, context):
    try:
        with connect(broker, context) as client:
            return client.call("ApiVersions", 0)["errorCode"] == NONE
    except ssl.SSLError, ConnectionError, EOFError:
        return False


def write(folder, name, data):
    path = os.path.join(folder, name)
    with open(path, "wb") as file:
        file.write(data)
    return path


def properties(ca, name, settings):
    text = "".join(f"{key}={value}\n" for key, value in settings.items())
    return write(ca.folder, name, text.encode())


def own_tool(*words, lines=""):
    done = run_ottla(*words, status=None, stdin=lines)
    return done.returncode, done.stdout, done.stderr


@cases.tag("jvm")
def test_every_store_format_serves_mutual_tls():
    with authority() as ca:
        own = Authority(ca.folder, "intermediate", ca).issue("broker")
        alice = ca.issue("alice")
        one_line = read(own.chain).replace("\n", " ")
        reversed_chain = read(ca.certificate) + read(own.chain) + read(alice.certificate)
        windows = (reversed_chain + read(own.key)).replace("\n", "\r\n").encode("utf-16")
        pem_trust = {"ssl.truststore.location": ca.certificate}
        stores = {
            "PEM": lambda: {"ssl.keystore.location": own.pem, **pem_trust},
            "PEM from Windows, unordered": lambda: {
                "ssl.keystore.location": write(ca.folder, "windows.pem", windows),
                **pem_trust,
            },
            "PEM text": lambda: {
                "ssl.keystore.key": read(own.encrypted_key("sesame")).replace("\n", "\\n"),
                "ssl.key.password": "sesame",
                "ssl.keystore.certificate.chain": one_line,
                "ssl.truststore.certificates": read(ca.certificate),
            },
            "PKCS#12": lambda: {
                "ssl.keystore.location": own.pkcs12(),
                "ssl.keystore.password": PASSWORD,
                "ssl.truststore.location": ca.trust_store("PKCS12"),
                "ssl.truststore.password": JAVA_PASSWORD,
            },
            "PKCS#12 with RC2": lambda: {
                "ssl.keystore.location": own.pkcs12(PASSWORD, "-legacy"),
                "ssl.keystore.password": PASSWORD,
                **pem_trust,
            },
            "JKS, for one listener": lambda: {
                "ssl.keystore.location": "/nowhere",
                "listener.name.ssl.ssl.keystore.location": own.jks(),
                "listener.name.ssl.ssl.keystore.password": JAVA_PASSWORD,
                "listener.name.ssl.ssl.key.password": JAVA_KEY_PASSWORD,
                "ssl.truststore.location": ca.trust_store("JKS"),
            },
        }
        for name, settings in stores.items():
            with secured({"ssl.client.auth": "required", **settings()}) as broker:
                assert is_served(broker, ca.client_context(alice)), name
                assert not is_served(broker, ca.client_context()), name
                log = broker.log_tail(1000)
                assert "is User:CN=alice on listener SSL" in log and "no effect" not in log, log
                assert not any(secret in log for secret in (PASSWORD, JAVA_PASSWORD, "sesame"))


@cases.tag("jvm")
def test_a_wrong_setting_stops_the_start_with_its_key_and_cause():
    with authority() as ca:
        own, other = ca.issue("broker"), ca.issue("other")
        jks, pkcs12 = own.jks(), own.pkcs12()
        with open(jks, "rb") as file:
            cut = write(ca.folder, "cut.jks", file.read()[:300])
        mixed = write(ca.folder, "mixed.pem", (read(other.key) + read(own.chain)).encode())
        store, password = "ssl.keystore.location", "ssl.keystore.password"
        rules = "ssl.principal.mapping.rules"
        for settings, key, cause in (
            ({}, store, "needs a key and a certificate"),
            ({store: "/nowhere"}, store, "No such file"),
            ({store: ca.folder}, store, "Is a directory"),
            ({store: write(ca.folder, "empty", b"")}, store, "it is empty"),
            ({store: __file__.replace("test_tls", "test_links")}, store, "neither JKS"),
            ({store: own.chain}, store, "no private key"),
            ({store: mixed}, store, "no certificate belongs to the private key"),
            ({store: pkcs12}, store, "needs a password"),
            ({store: pkcs12, password: "hunter2"}, store, "store's password is wrong"),
            ({store: jks, password: "hunter2"}, store, "store's password is wrong"),
            ({store: jks, password: JAVA_PASSWORD}, store, "key's password is wrong"),
            ({store: cut, "ssl.key.password": JAVA_KEY_PASSWORD}, store, "cut short"),
            (
                {store: own.pem, "ssl.truststore.location": own.key},
                "ssl.truststore",
                "no certificate",
            ),
            ({store: own.pem, "ssl.enabled.protocols": "TLSv1"}, "ssl.enabled", "TLSv1.2"),
            ({store: own.pem, "ssl.cipher.suites": "ROT13"}, "ssl.cipher.suites", "ROT13"),
            ({store: own.pem, rules: "RULE:(/x/"}, rules, "rule 1: its pattern is invalid"),
            (
                {store: own.pem, "listener.name.ssl.ssl.client.auth": "yes"},
                "name.ssl.ssl.client",
                "yes",
            ),
        ):
            broker = secured(settings)
            done = subprocess.run(broker.command(), capture_output=True, text=True, timeout=30)
            assert not os.path.exists(broker.data_dir)
            broker.close()
            said = [line for line in done.stderr.splitlines() if key in line and cause in line]
            assert done.returncode == 1 and said and "hunter2" not in done.stderr, (settings, done)


def test_clients_without_a_valid_certificate_are_rejected_with_the_reason():
    with authority() as ca:
        settings = {
            "ssl.keystore.location": ca.issue("broker").pem,
            "ssl.truststore.location": ca.certificate,
            "ssl.client.auth": "requested",
            "ssl.principal.mapping.rules": "RULE:^CN=(.*),OU=(staff)$/$1@$2/L",
            "ottla.authentication.timeout.ms": 2000,
        }
        with secured(settings) as broker:
            silent = socket.create_connection(("127.0.0.1", broker.tls_port), 20)
            with silent, connect(broker, ca.client_context()) as anonymous:
                assert is_served(broker, ca.client_context(ca.issue("bob", "/OU=staff/CN=Bob")))
                wait_log(broker, "is User:bob@staff on")
                for identity, reason in (
                    (ca.issue("old", "/OU=staff/CN=Old", days=-1), "certificate has expired"),
                    (Authority(ca.folder, "foreign").issue("eve"), "self-signed certificate"),
                    (
                        ca.issue("guest"),
                        "no rule of ssl.principal.mapping.rules applies to CN=guest",
                    ),
                ):
                    assert not is_served(broker, ca.client_context(identity))
                    wait_log(broker, reason)
                with (
                    Client(broker.tls_port) as plain,
                    contextlib.suppress(EOFError, ConnectionError),
                ):
                    plain.send("CreateTopics", 7, topics=[{"name": "t", "numPartitions": 1}])
                    assert len(plain.socket.recv(100)) < 10  # at most an alert
                wait_log(broker, "does not speak TLS")
                assert silent.recv(1) == b""
                wait_log(broker, "ottla.authentication.timeout.ms")
                assert anonymous.metadata() == {}


def test_a_fault_is_an_error_in_an_intermediate_and_a_weakness_in_a_trusted_certificate():
    with authority() as ca:
        upper = certificates.Identity(ca.folder, "upper")
        settings = {"ssl.keystore.location": ca.issue("broker").pem, "ssl.client.auth": "required"}
        clients, anchors = {}, ""
        for fault, days, *extensions in (
            ("none", 2, AUTHORITY),
            ("expired", -1, AUTHORITY),
            ("length", 2, AUTHORITY + ",pathlen:0"),
            ("names", 2, AUTHORITY, "nameConstraints=permitted;DNS:example.org"),
        ):
            ca.make(upper, ca, "/CN=" + fault, days, *extensions)
            anchors += read(upper.certificate)
            clients[fault] = ca.client_context(Authority(ca.folder, "lower", upper).issue("alice"))
        uppers = write(ca.folder, "uppers", anchors.encode())
        for trusted, allows_weak, expected in (
            (ca.certificate, "true", ["none"]),
            (uppers, "true", list(clients)),
            (uppers, "false", ["none"]),
        ):
            settings["ssl.truststore.location"] = trusted
            with secured(settings | {"ottla.ssl.allow.weak.certificates": allows_weak}) as broker:
                served = [fault for fault in clients if is_served(broker, clients[fault])]
                assert served == expected, (trusted, allows_weak, served)


JAVA_SUBJECTS = """
class Subjects {
    public static void main(String[] paths) throws Exception {
        var factory = java.security.cert.CertificateFactory.getInstance("X.509");
        for (String path : paths) {
            var found = factory.generateCertificate(new java.io.FileInputStream(path));
            var name = ((java.security.cert.X509Certificate) found).getSubjectX500Principal();
            System.out.write((name.getName() + "\\n").getBytes("UTF-8"));
        }
    }
}
"""


@cases.tag("jvm")
def test_a_subject_is_written_as_java_writes_it():
    subjects = (
        "/C=DE/ST=a/L=b/street=c/O=d/OU=e/DC=f/UID=g/CN=h/emailAddress=h@example.com",
        "/serialNumber=7/title=x/CN=a=b#c,d;e<f>\\+g",
        "/O=x/CN=one+OU=two/CN= space ",
    )
    with authority() as ca:
        clients = [ca.issue(f"client{i}", subject) for i, subject in enumerate(subjects)]
        source = write(ca.folder, "Subjects.java", JAVA_SUBJECTS.encode())
        paths = [client.certificate for client in clients]
        names = subprocess.check_output(["java", source, *paths], text=True, timeout=120)
        settings = {
            "ssl.keystore.location": ca.issue("broker").pem,
            "ssl.truststore.location": ca.certificate,
            "ssl.client.auth": "required",
        }
        with secured(settings) as broker:
            for client, name in zip(clients, names.splitlines(), strict=True):
                assert is_served(broker, ca.client_context(client))
                assert f" is User:{name} on " in broker.log_tail(), (name, broker.log_tail())


def test_versions_and_suites_are_those_configured():
    with authority() as ca:
        own = {"ssl.keystore.location": ca.issue("broker").pem}
        suite = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
        with secured({**own, "ssl.cipher.suites": suite}) as broker:
            with connect(broker, ca.client_context()) as client:
                assert client.socket.cipher()[:2] == ("ECDHE-ECDSA-AES128-GCM-SHA256", "TLSv1.2")
        with secured({**own, "ssl.enabled.protocols": "TLSv1.3"}) as broker:
            old = ca.client_context()
            old.maximum_version = ssl.TLSVersion.TLSv1_2
            assert is_served(broker, ca.client_context()) and not is_served(broker, old)


def test_skipped_suites_and_versions_get_one_line_each():
    with authority() as ca:
        settings = {
            "ssl.keystore.location": ca.issue("broker").pem,
            "ssl.cipher.suites": "TLS_RSA_WITH_NULL_SHA,TLS_AES_128_GCM_SHA256,ROT13",
            "ssl.enabled.protocols": "TLSv1.3,TLSv1",
            "ottla.http.listener": f"127.0.0.1:{free_port()}",
            "ottla.http.listener.name": "SSL",
        }
        with secured(settings) as broker:
            assert is_served(broker, ca.client_context())
            log = broker.log_tail(1000)
            assert log.count("TLS_RSA_WITH_NULL_SHA, ROT13.") == 1, log
            assert log.count("disabled or unknown: TLSv1.") == 1, log


@cases.tag("slow")
def test_weak_certificates_get_a_warning_and_one_key_makes_them_errors():
    strict = {"ottla.ssl.allow.weak.certificates": "false"}
    with workshop() as shop:
        shop.issue("ca", extensions=AUTHORITY, key="rsa:2048")
        shop.openssl("dsaparam -out dsa.parameters 1024")
        good = shop.pem(shop.issue("localhost", "ca")) | shop.trusting("ca")
        good["ssl.client.auth"] = "required"

        def start_error(settings):
            with contextlib.closing(shop.broker(settings)) as broker:
                done = subprocess.run(broker.command(), capture_output=True, text=True, timeout=30)
            assert done.returncode == 1, done
            return done.stderr

        for how, weakness in (
            ({"options": "-sha1"}, "a SHA-1 signature"),
            ({"key": "rsa:1024"}, "an RSA key of fewer than 2048 bits"),
            ({"key": "dsa:dsa.parameters"}, "a DSA key"),
        ):
            weak = shop.pem(shop.issue("weak", "ca", **how)) | shop.trusting("ca")
            with shop.broker(weak) as broker:
                assert broker.log_tail(1000).count(f"CN=weak is weak: it has {weakness}") == 1
            assert weakness in start_error(weak | strict)
            shop.properties("client.properties", weak)
            for options in ({}, strict) if "DSA" not in weakness else ():
                with shop.broker(good | options) as broker:
                    words = ("connect", "client.properties", "localhost", broker.tls_port)
                    outcomes = {shop.ask(*words) for _ in range(2)}
                    assert outcomes == {"rejected" if options else "CN=weak to CN=localhost"}
                    assert broker.log_tail(1000).count(weakness) == (0 if options else 1)
        for how in ({"options": "-md5"}, {"key": "rsa:768"}):
            assert "Java rejects too" in start_error(shop.pem(shop.issue("broken", "ca", **how)))


def test_a_password_variable_is_read_with_escapes():
    with authority() as ca:
        own = ca.issue("broker")
        for password, written in ((r"a\$b", r"a\\$b"), ("a$b", r"a\$b")):
            broker = secured({"ssl.keystore.location": own.pkcs12(password)})
            broker.env["KAFKA_SSL_KEYSTORE_PASSWORD"] = written
            with broker:
                assert is_served(broker, ca.client_context())


def test_the_jvms_default_trust_store_replaces_the_systems():
    with authority() as ca:
        own = {"ssl.keystore.location": ca.issue("broker").pem, "ssl.client.auth": "required"}
        broker = secured(own)
        broker.env["KAFKA_OPTS"] = (
            f"-Djavax.net.ssl.trustStore={ca.pkcs12('secret')}"
            " -Djavax.net.ssl.trustStorePassword=secret"
        )
        with broker:
            assert is_served(broker, ca.client_context(ca.issue("alice")))


def test_certificates_are_reloaded_without_dropping_connections():
    with authority() as ca:
        own = ca.issue("broker", "/CN=first")

        def name():
            with connect(broker, ca.client_context()) as client:
                return client.socket.getpeercert()["subject"][0][0][1]

        with secured({"ssl.keystore.location": own.pem}) as broker:
            with connect(broker, ca.client_context()) as kept:
                write(ca.folder, "broker.pem", read(own.pem)[:400].encode())
                wait_log(broker, "Cannot reload the certificates of listener SSL")
                assert name() == "first"
                ca.issue("broker", "/CN=second")
                wait_for("the new certificate", lambda: name() == "second")
                assert kept.call("ApiVersions", 0)["errorCode"] == NONE


def test_pipelined_requests_of_any_size_arrive_whole():
    """Frames and TLS records end at unrelated places, and old batches come from files."""
    generator = random.Random(1)
    sizes = [generator.choice((1, 100, 4000, 16300, 16384, 70000)) for _ in range(300)]
    values = [generator.randbytes(size) for size in sizes]
    with authority() as ca:
        settings = {"ssl.keystore.location": ca.issue("broker").pem, "ottla.fetch.tail.bytes": 0}
        with secured(settings) as broker:
            with connect(broker, ca.client_context()) as client:
                client.create_topic("t")
                stream = bytearray()
                client.send_raw = lambda data: stream.extend(len(data).to_bytes(4, "big") + data)
                for value in values:
                    data = [{"index": 0, "records": wire.batch([value])}]
                    topics = [{"name": "t", "partitionData": data}]
                    client.send("Produce", 9, acks=-1, timeoutMs=30000, topicData=topics)
                client.socket.sendall(stream)
                for _ in values:
                    client.receive_raw()
            broker.restart()
            with connect(broker, ca.client_context()) as client:
                part = client.fetch_partition("t", 0, 0, max_bytes=1 << 25)
    batches = wire.read_batches(part["records"])
    assert [batch["records"][0]["value"] for batch in batches] == values


@cases.tag("slow")
def test_kcat_java_and_the_own_tools_exchange_records():
    kcat.require()
    with authority() as ca:
        own, alice = ca.issue("broker"), ca.issue("alice")
        settings = {
            "ssl.keystore.location": own.pem,
            "ssl.truststore.location": ca.certificate,
            "ssl.client.auth": "required",
            "group.initial.rebalance.delay.ms": 0,
        }
        java = {
            "security.protocol": "SSL",
            "ssl.keystore.location": alice.jks(),
            "ssl.keystore.password": JAVA_PASSWORD,
            "ssl.key.password": JAVA_KEY_PASSWORD,
            "ssl.truststore.location": ca.trust_store("JKS"),
            "ssl.truststore.password": JAVA_PASSWORD,
        }
        rdkafka = ["security.protocol=ssl", "ssl.ca.location=" + ca.certificate]
        rdkafka += ["ssl.certificate.location=" + alice.chain, "ssl.key.location=" + alice.key]
        with secured(settings) as broker:
            address = f"localhost:{broker.tls_port}"
            options = [word for option in rdkafka for word in ("-X", option)]
            kcat.kcat(address, *options, "-P", "-t", "t", lines=["from kcat"])
            common = ["--bootstrap-server", address, "--topic", "t", "--command-config"]
            file = properties(ca, "client.properties", java)
            large = "x" * 500000
            produced = own_tool("kafka-console-producer", *common, file, lines=large + "\n")
            assert produced == (0, "", "")
            reading = [*common, file, "--from-beginning", "--max-messages", "2"]
            assert own_tool("kafka-console-consumer", *reading)[:2] == (
                0,
                f"from kcat\n{large}\n",
            )
            command = kafka_peer.tool_command(
                "org.apache.kafka.tools.consumer.ConsoleConsumer", *reading
            )
            done = subprocess.run(command, capture_output=True, text=True, timeout=120)
            assert done.stdout == f"from kcat\n{large}\n", done.stderr
            stranger = {
                **java,
                "ssl.truststore.location": Authority(ca.folder, "foreign").certificate,
            }
            listing = ["--bootstrap-server", address, "--list", "--command-config"]
            status, output, errors = own_tool(
                "kafka-topics", *listing, properties(ca, "p", stranger)
            )
            assert status == 1 and "self-signed certificate" in output + errors, (output, errors)


def secured_cluster(ca, hosts):
    """Three voters and broker 4, linked by mutual TLS; `hosts` are in the certificate of 4."""
    settings = {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL,INTERNAL:SSL",
        "inter.broker.listener.name": "INTERNAL",
        "ssl.truststore.location": ca.certificate,
        "ssl.client.auth": "required",
    }
    cluster = Cluster(4, settings, voters=3)
    for node in cluster:
        identity = ca.issue(f"node{node}", hosts=hosts if node == 4 else certificates.LOOPBACK)
        cluster[node].overrides["ssl.keystore.location"] = identity.pem
        cluster[node].overrides["listeners"] += f",INTERNAL://127.0.0.1:{free_port()}"
    del cluster[4].overrides["cluster.id"]  # it asks a controller, over TLS too
    return cluster


def test_nodes_replicate_over_mutual_tls():
    with authority() as ca, secured_cluster(ca, certificates.LOOPBACK) as cluster:
        cluster.create_on("t", [1, 2, 4])
        cluster.kill(4)
        values = [bytes([number]) * 200000 for number in range(20)]
        for value in values:
            cluster.produce("t", 0, wire.batch([value]))
        cluster.start(4)
        cluster.give_lead("t", 0, 4)
        with cluster.connect(4) as client:
            batches = wire.read_batches(client.fetch_to_end("t", 0)["records"])
        assert [batch["records"][0]["value"] for batch in batches] == values
        assert "is User:CN=node1 on listener INTERNAL" in cluster[4].log_tail(1000)
        assert "is User:CN=node4 on listener CONTROLLER" in cluster[1].log_tail(1000)


def test_a_node_with_a_certificate_for_another_host_is_not_trusted():
    with authority() as ca:
        cluster = secured_cluster(ca, "DNS:elsewhere.invalid")
        try:
            for node in cluster:
                cluster.start(node, wait=False)
            wait_log(cluster[1], "TLS failed: IP address mismatch")
            ca.issue("node4")
            cluster[4].wait_ready()
            cluster.wait_brokers(4)
        finally:
            cluster.close()


if __name__ == "__main__":
    cases.main("cluster", globals())
