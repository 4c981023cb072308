#!/usr/bin/env python3
"""SASL with PLAIN and SCRAM: logins, users, re-authentication, and logins between nodes."""

import base64
import os
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kcat
import sasl
import wire
from certificates import Authority
from client import LOST, NONE, Client, wait_log
from cluster import Cluster, new_cluster_id
from ottla import Broker, free_port
from sasl import FAILED, ILLEGAL_STATE, alter_users, login_error, sasl_broker, session, upsertion

SHA256, SHA512 = "SCRAM-SHA-256", "SCRAM-SHA-512"
NOT_FOUND, DUPLICATE, UNACCEPTABLE = 91, 92, 93


def is_served(client):
    try:
        return client.metadata([]) is not None
    except LOST:
        return False


def kcat_options(protocol, mechanism, user):
    settings = {"security.protocol": protocol, "sasl.mechanism": mechanism, "sasl.username": user}
    settings["sasl.password"] = sasl.password_of(user)
    return [word for key, value in settings.items() for word in ("-X", f"{key}={value}")]


def format_with(broker, *users):
    words = broker.command()
    words[1:2] = ["format", "-t", broker.overrides.get("cluster.id") or new_cluster_id()]
    words += [word for user in users for word in ("--add-scram", user)]
    return subprocess.run(words, capture_output=True, text=True, timeout=30)


def test_kcat_logs_in_with_each_mechanism_with_and_without_tls():
    with tempfile.TemporaryDirectory(prefix="ottla-sasl-") as folder:
        ca = Authority(folder)
        broker = sasl_broker(
            {
                "ssl.keystore.location": ca.issue("broker").pem,
                "ssl.client.auth": "required",  # which a SASL listener does not inherit
                "listener.name.sasl_ssl.plain.sasl.jaas.config": sasl.plain_users("alice"),
            }
        )
        ports = {"sasl_plaintext": broker.sasl_port, "sasl_ssl": free_port()}
        broker.overrides["listeners"] += f",SASL_SSL://127.0.0.1:{ports['sasl_ssl']}"
        with broker, Client(broker.port) as admin:
            for mechanism in (SHA256, SHA512):
                assert alter_users(admin, [upsertion("alice", "alice-secret", mechanism)]) == {
                    "alice": NONE
                }
            sent = []
            for protocol, port in ports.items():
                for mechanism in ("PLAIN", SHA256, SHA512):
                    options = kcat_options(protocol, mechanism, "alice")
                    options += ["-X", f"ssl.ca.location={ca.certificate}", "-t", "t", "-p", "0"]
                    sent.append(f"{protocol} {mechanism}")
                    kcat.kcat(f"127.0.0.1:{port}", "-P", *options, lines=sent[-1:])
            assert kcat.kcat(f"127.0.0.1:{port}", "-C", "-e", *options) == sent
            assert "alice-secret" not in broker.log_tail(1000)


def challenge_of(port, user):
    with Client(port) as client:
        client.call("SaslHandshake", 1, mechanism=SHA256)
        response = client.call("SaslAuthenticate", 2, authBytes=f"n,,n={user},r=abc".encode())
    fields = dict(field.split("=", 1) for field in response["authBytes"].decode().split(","))
    return base64.b64decode(fields["s"]), fields["i"]


def test_an_unknown_user_looks_like_a_wrong_password():
    with sasl_broker() as broker:
        with Client(broker.port) as admin:
            alter_users(admin, [upsertion("alice", "alice-secret", iterations=5000)])
        for mechanism in ("PLAIN", SHA256):
            responses = []
            for user in ("alice", "mallory"):
                with Client(broker.sasl_port) as client:
                    responses.append(sasl.log_in(client, user, "wrong", mechanism))
                    assert not is_served(client)
            assert responses[0] == responses[1] and responses[0]["errorCode"] == FAILED, responses
        real, invented = (challenge_of(broker.sasl_port, user) for user in ("alice", "mallory"))
        assert (len(invented[0]), invented[1]) == (len(real[0]), real[1])
        assert invented != real and invented != challenge_of(broker.sasl_port, "trent")
        log = broker.log_tail(1000)
        assert "User:alice" in log and "the password is wrong" in log and "is unknown" in log
        broker.restart()
        assert challenge_of(broker.sasl_port, "mallory") == invented


def test_requests_out_of_order_are_rejected():
    with sasl_broker() as broker:
        with Client(broker.sasl_port) as client:
            assert client.call("ApiVersions", 0)["errorCode"] == NONE
            assert not is_served(client)
        wait_log(broker, "requires a SASL login first")
        with Client(broker.sasl_port) as client:
            response = client.call("SaslHandshake", 1, mechanism="GSSAPI")
            assert response["errorCode"] == sasl.UNSUPPORTED_MECHANISM
            assert response["mechanisms"] == ["PLAIN", SHA256, SHA512]
            assert not is_served(client)
        with Client(broker.sasl_port) as client:
            token = b"\0alice\0alice-secret"
            assert client.call("SaslAuthenticate", 2, authBytes=token)["errorCode"] == ILLEGAL_STATE
            assert not is_served(client)
        with Client(broker.sasl_port) as client:
            assert client.call("SaslHandshake", 1, mechanism="PLAIN")["errorCode"] == NONE
            assert not is_served(client)
        with Client(broker.sasl_port) as client:
            client.call("SaslHandshake", 1, mechanism="PLAIN")
            token = b"bob\0alice\0alice-secret"
            assert client.call("SaslAuthenticate", 2, authBytes=token)["errorCode"] == FAILED
        for client in (Client(broker.port), session(broker.sasl_port, "alice")):
            with client:
                assert sasl.log_in(client, "bob")["errorCode"] == ILLEGAL_STATE
                assert is_served(client)


def test_a_request_sent_right_behind_the_login_needs_its_success():
    with sasl_broker({"connections.max.reauth.ms": 60000}) as broker, Client(broker.port) as admin:
        for topic, password, is_renewal in (
            ("good", "alice-secret", False),
            ("bad", "wrong", False),
            ("bad-again", "wrong", True),
        ):
            port = broker.sasl_port
            with session(port, "alice") if is_renewal else Client(port) as client:
                client.send("SaslHandshake", 1, mechanism="PLAIN")
                client.send("SaslAuthenticate", 2, authBytes=f"\0alice\0{password}".encode())
                wanted = {"name": topic, "numPartitions": 1, "replicationFactor": 1}
                client.send("CreateTopics", 4, topics=[wanted], timeoutMs=10000)
                responses = 0
                try:
                    while responses < 3 and client.receive_raw():
                        responses += 1
                except LOST:
                    pass
                assert responses == (3 if topic == "good" else 2), (topic, responses)
        assert [topic["name"] for topic in admin.call("Metadata", 1, topics=None)["topics"]] == [
            "good"
        ]


def test_tokens_without_request_headers():
    with sasl_broker() as broker:
        with Client(broker.port) as admin:
            alter_users(admin, [upsertion("a,b=c", "secret")])
        for user, password, mechanism in (
            ("alice", "alice-secret", "PLAIN"),
            ("a,b=c", "secret", SHA256),
        ):
            with Client(broker.sasl_port) as client:
                sasl.log_in_without_headers(client, user, password, mechanism)
                assert is_served(client)
            with Client(broker.sasl_port) as client:
                try:
                    sasl.log_in_without_headers(client, user, "wrong", mechanism)
                except EOFError:
                    continue
                raise AssertionError("a wrong password was accepted")
        with Client(broker.sasl_port) as client:
            client.call("SaslHandshake", 0, mechanism="PLAIN")
            client.socket.sendall(bytes(4))
            assert client.socket.recv(1) == b""


def test_a_session_ends_unless_it_is_renewed():
    settings = {"listener.name.sasl_plaintext.plain.connections.max.reauth.ms": 1200}
    with sasl_broker(settings) as broker:
        renewed, idle, changed = (session(broker.sasl_port, "alice") for _ in range(3))
        with renewed, idle, changed:
            assert sasl.log_in(changed, "bob")["errorCode"] == FAILED
            assert not is_served(changed)
            time.sleep(1.3)  # the session's lifetime
            assert not is_served(idle)
            response = sasl.log_in(renewed, "alice")
            assert (response["errorCode"], response["sessionLifetimeMs"]) == (NONE, 1200)
            assert is_served(renewed)
        with Client(broker.port) as admin, Client(broker.sasl_port) as client:
            alter_users(admin, [upsertion("alice", "alice-secret")])
            assert sasl.log_in(client, "alice", mechanism=SHA256)["sessionLifetimeMs"] == 0


def described(client, users=None):
    names = None if users is None else [{"name": user} for user in users]
    results = client.call("DescribeUserScramCredentials", 0, users=names)["results"]
    return {
        result["user"]: result["errorCode"]
        or [(one["mechanism"], one["iterations"]) for one in result["credentialInfos"]]
        for result in results
    }


def test_scram_users_are_changed_validated_and_kept():
    with sasl_broker() as broker:
        with Client(broker.port) as admin:
            good = upsertion("carol", "first", SHA512, 8192)
            assert alter_users(
                admin,
                [
                    good,
                    {**good, "name": "few", "iterations": 4095},
                    {**good, "name": "many", "iterations": 16385},
                    {**good, "name": ""},
                    {**good, "name": "x" * 513},
                    {**good, "name": "unsalted", "salt": b""},
                    {**good, "name": "md5", "mechanism": 7},
                    {**good, "name": "twice"},
                ],
                [{"name": "twice", "mechanism": 1}, {"name": "absent", "mechanism": 1}],
            ) == {
                "carol": NONE,
                **dict.fromkeys(["few", "many", "", "x" * 513, "unsalted"], UNACCEPTABLE),
                "md5": sasl.UNSUPPORTED_MECHANISM,
                "twice": DUPLICATE,
                "absent": NOT_FOUND,
            }
            assert login_error(broker.sasl_port, "carol", "first", SHA512) == NONE
            assert login_error(broker.sasl_port, "carol", "first", SHA256) == FAILED
            alter_users(admin, [upsertion("carol", "second", SHA512), upsertion("dave", "third")])
            alter_users(admin, [upsertion("carol", "fourth")])
            alter_users(admin, deletions=[{"name": "dave", "mechanism": 1}])
        broker.kill9()
        broker.start()
        with Client(broker.port) as admin:
            assert described(admin) == {"carol": [(1, 4096), (2, 4096)]}
            assert described(admin, ["dave", "x", "x"]) == {"dave": NOT_FOUND, "x": DUPLICATE}
        assert login_error(broker.sasl_port, "carol", "first", SHA512) == FAILED
        assert login_error(broker.sasl_port, "carol", "second", SHA512) == NONE
        assert login_error(broker.sasl_port, "dave", "third", SHA256) == FAILED


def test_users_of_format_exist_from_the_first_start_and_can_be_deleted():
    broker = sasl_broker()
    for wrong, cause in (
        ("PLAIN=[name=a,password=hidden]", "write it as"),
        (f"{SHA256}=[password=hidden]", "needs a name"),
        (f"{SHA256}=[name=a]", "needs a password"),
        (f"{SHA256}=[name=a,password=very,hidden]", "in quotes"),
        (f"{SHA256}=[name=a,password=hidden,iterations=1]", "4096 to 16384"),
    ):
        done = format_with(broker, wrong)
        assert done.returncode == 1 and cause in done.stderr and "hidden" not in done.stderr, done
    assert not os.path.exists(broker.data_dir)
    salted = upsertion("dave", "salty", SHA512)
    salt, key = (base64.b64encode(salted[name]).decode() for name in ("salt", "saltedPassword"))
    done = format_with(
        broker,
        f'{SHA256}=[name=carol,password="a,b=c",iterations=8192]',
        f'{SHA512}=[name=dave,salt={salt},saltedpassword="{key}"]',
    )
    assert done.returncode == 0, done.stderr
    with broker:
        assert login_error(broker.sasl_port, "carol", "a,b=c", SHA256) == NONE
        with session(broker.sasl_port, "dave", "salty", SHA512) as client:
            assert described(client) == {"carol": [(1, 8192)], "dave": [(2, 4096)]}
            alter_users(client, deletions=[{"name": "carol", "mechanism": 1}])
        assert not os.path.exists(os.path.join(broker.data_dir, "bootstrap.credentials"))
        broker.restart()
        assert login_error(broker.sasl_port, "carol", "a,b=c", SHA256) == FAILED


JAAS_FILE = """\
// Users of all listeners
KafkaServer {
    org.apache.kafka.common.security.plain.PlainLoginModule required
    username="admin" /* this node's own */ password="admin-secret"
    user_alice="pa\\"ss;wörd";
};
other.KafkaServer {
    org.apache.kafka.common.security.plain.PlainLoginModule required user_bob=12345;
};
KafkaClient { org.apache.kafka.common.security.plain.PlainLoginModule required user_eve="x"; };
"""


def with_jaas_file(folder, content):
    path = os.path.join(folder, "jaas.conf")
    with open(path, "wb") as file:
        file.write(content)
    broker = Broker(env={"KAFKA_OPTS": f"-Xmx1g -Djava.security.auth.login.config={path} -Dx=y"})
    broker.sasl_port, broker.other_port = free_port(), free_port()
    broker.overrides = {
        "listeners": f"PLAINTEXT://{broker.bootstrap},SASL://127.0.0.1:{broker.sasl_port},"
        f"OTHER://127.0.0.1:{broker.other_port}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,"
        "OTHER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
    }
    return broker


def test_users_come_from_the_jaas_file_however_it_was_saved():
    windows = JAAS_FILE.replace("\n", "\r\n")
    with tempfile.TemporaryDirectory(prefix="ottla-sasl-") as folder:
        for content in (JAAS_FILE.encode(), windows.encode("utf-8-sig"), windows.encode("utf-16")):
            with with_jaas_file(folder, content) as broker:
                assert login_error(broker.sasl_port, "alice", 'pa"ss;wörd') == NONE
                assert login_error(broker.other_port, "bob", "12345") == NONE
                assert "opts" not in broker.log_tail(1000)
                if content == JAAS_FILE.encode():
                    assert login_error(broker.other_port, "alice", 'pa"ss;wörd') == FAILED
                    assert login_error(broker.sasl_port, "admin") == FAILED
                    assert login_error(broker.sasl_port, "eve", "x") == FAILED


def failed_start(broker):
    try:
        broker.spawn()
        assert broker.process.wait(30) != 0
        return broker.log_tail()
    finally:
        broker.process = None if broker.process.poll() is not None else broker.process
        broker.close()


def test_a_wrong_setting_stops_the_start_with_its_key():
    own = "listener.name.sasl_plaintext.plain."
    jaas, handler = own + "sasl.jaas.config", own + "sasl.server.callback.handler.class"
    for settings, *words in (
        ({"sasl.enabled.mechanisms": "PLAIN,MD5"}, "sasl.enabled.mechanisms", '"MD5" is none of'),
        ({jaas: sasl.PLAIN_MODULE + ' user_a="hidden"'}, jaas, "';' after the last option"),
        ({jaas: sasl.PLAIN_MODULE + ' user_a="hidden;'}, jaas, "closing quote"),
        ({jaas: ""}, jaas, "has no PlainLoginModule"),
        ({handler: "com.example.Ldap"}, handler, "cannot be run"),
        ({own + "connections.max.reauth.ms": "1h"}, own + "connections", "not a number"),
        (
            {
                jaas: sasl.PLAIN_MODULE + ' user_a="${file:/absent/hidden:key}";',
                "config.providers": "file",
                "config.providers.file.class": "org.apache.kafka.common.config.provider."
                "FileConfigProvider",
            },
            jaas,
            "cannot resolve",
        ),
    ):
        log = failed_start(sasl_broker(settings))
        assert all(word in log for word in words) and "hidden" not in log, log
    with tempfile.TemporaryDirectory(prefix="ottla-sasl-") as folder:
        log = failed_start(with_jaas_file(folder, JAAS_FILE.replace("12345;", "12345").encode()))
        assert "jaas.conf" in log and "line 9" in log, log
        broker = with_jaas_file(folder, b"")
    log = failed_start(broker)
    assert "java.security.auth.login.config" in log and "jaas.conf" in log, log


def sasl_cluster(controller_mechanism, broker_mechanism):
    """Three voters and broker 4. Nodes log in to each other."""
    login = ' username="node" password="node-secret" user_node="node-secret";'

    def keys(listener, mechanism):
        module = sasl.PLAIN_MODULE if mechanism == "PLAIN" else sasl.SCRAM_MODULE
        return {
            f"listener.name.{listener}.sasl.enabled.mechanisms": mechanism,
            f"listener.name.{listener}.{mechanism.lower()}.sasl.jaas.config": module + login,
        }

    settings = {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,"
        "INTERNAL:SASL_PLAINTEXT",
        "inter.broker.listener.name": "INTERNAL",
        "sasl.mechanism.controller.protocol": controller_mechanism,
        "sasl.mechanism.inter.broker.protocol": broker_mechanism,
        **keys("controller", controller_mechanism),
        **keys("internal", broker_mechanism),
    }
    cluster = Cluster(4, settings, voters=3)
    for node in cluster:
        cluster[node].sasl_port = free_port()
        cluster[node].overrides["listeners"] += f",INTERNAL://127.0.0.1:{cluster[node].sasl_port}"
    del cluster[4].overrides["cluster.id"]  # it asks a controller, after a login
    return cluster


def replicates(cluster):
    cluster.create_on("t", [1, 2, 4])
    cluster.kill(4)
    cluster.produce("t", 0, wire.batch([b"value"]))
    cluster.start(4)
    cluster.give_lead("t", 0, 4)
    with cluster.connect(4) as client:
        return wire.read_batches(client.fetch("t", 0, 0).records)[0]["records"][0]["value"]


def test_nodes_log_in_to_each_other_with_plain():
    with sasl_cluster("PLAIN", "PLAIN") as cluster:
        assert replicates(cluster) == b"value"
        cluster.stop(4)
        key = "listener.name.controller.plain.sasl.jaas.config"
        cluster[4].overrides[key] = sasl.PLAIN_MODULE + ' username="node" password="wrong";'
        cluster[4].spawn()
        wait_log(cluster[4], "rejected this node's PLAIN login")
        wait_log(cluster[1], "the password is wrong")
        cluster.kill(4)


def test_nodes_log_in_with_scram_before_they_have_the_metadata_log():
    with sasl_cluster(SHA512, SHA256) as cluster:
        assert replicates(cluster) == b"value"
        with cluster.connect(4) as client:
            assert described(client) == {"node": [(1, 4096), (2, 4096)]}
            assert alter_users(client, [upsertion("carol", "carol-secret")]) == {"carol": NONE}
            assert login_error(cluster[4].sasl_port, "carol", mechanism=SHA256) == NONE
        for node in cluster:
            cluster.kill(node)
        cluster.start_all()
        assert login_error(cluster[2].sasl_port, "carol", mechanism=SHA256) == NONE


def test_a_controller_needs_no_login_for_the_brokers():
    cluster = sasl_cluster("PLAIN", "PLAIN")
    settings = cluster[3].overrides
    for key in [key for key in settings if "internal" in key or "inter.broker" in key]:
        del settings[key]
    settings["process.roles"] = "controller"
    settings["listeners"] = settings["listeners"].split(",")[1]
    settings["listener.security.protocol.map"] = "CONTROLLER:SASL_PLAINTEXT"
    try:
        for node in cluster:
            cluster[node].spawn()
        wait_log(cluster[3], "Connected to node 4 over a connection that it opened")
    finally:
        cluster.close()


if __name__ == "__main__":
    cases.main("cluster", globals())
