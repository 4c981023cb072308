#!/usr/bin/env python3
"""Stacks written for ZooKeeper (image.md): brokers under the image's rules, and a real
ZooKeeper. Cases that do not stop it share one, each with a chroot of its own."""

import atexit
import functools
import json
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from certificates import JAVA_PASSWORD, Authority
from client import NONE, Client, wait_for
from image_nodes import WAIT_S, Stack, has_record, keep_record, one_cluster
from ottla import free_port
from sasl import FAILED, login_error
from zookeeper import ZooKeeper

COORDINATOR_NOT_AVAILABLE = 15
NO_AUTH = -102
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
DIGEST = "org.apache.zookeeper.server.auth.DigestLoginModule required"


@functools.cache
def shared():
    server = ZooKeeper()
    atexit.register(server.__exit__)
    return server.start()


def chroot():
    return f"{shared().address}/{uuid.uuid4().hex}/kafka"


def node_of(connect):
    return "/ottla/cluster" + "".join("%2F" + part for part in connect.split("/")[1:])


def roster(server, connect):
    return json.loads(server.read(node_of(connect)) or '{"brokers": []}')


def members(server, connect):
    return sorted(b["id"] for b in roster(server, connect)["brokers"] if b["state"] == "member")


def broker(stack, connect, broker_id=None, protocol="PLAINTEXT", **env):
    node = stack.add(KAFKA_ZOOKEEPER_CONNECT=connect, **env)
    if broker_id is not None:
        node.env["KAFKA_BROKER_ID"] = broker_id
    return place(node, protocol)


def place(node, protocol="PLAINTEXT"):
    node.env["KAFKA_LISTENERS"] = f"{protocol}://127.0.0.1:{node.port}"
    return node


def start_all(nodes):
    for node in random.sample(nodes, len(nodes)):
        node.start()


@cases.tag("jvm")
def test_brokers_that_start_together_form_one_cluster():
    connect = chroot()
    with Stack() as stack:
        nodes = [broker(stack, connect, i) for i in (0, 1, 11)]
        neighbour = broker(stack, chroot(), 0)
        start_all([*nodes, neighbour])
        cluster_id = one_cluster(nodes, [0, 1, 11])
        assert one_cluster([neighbour], [0]) != cluster_id
        assert shared().children("/") == ["ottla", "zookeeper"]
        keep_record(nodes[0], 3)
        founder = next(node for node in nodes if "creates cluster" in node.log())
        founder.stop(kill=True)
        assert has_record(next(node for node in nodes if node is not founder))
        # The founder returns without its data, and must not create a cluster again.
        founder.wipe().start()
        assert one_cluster(nodes, [0, 1, 11]) == cluster_id and "joins cluster" in founder.log()
        assert [node.stop() for node in nodes] == [0, 0, 0]
        for node in nodes:
            node.env["KAFKA_ZOOKEEPER_CONNECT"] = f"127.0.0.1:{free_port()}"
        start_all(nodes)
        assert one_cluster(nodes, [0, 1, 11]) == cluster_id and has_record(founder)


@cases.tag("jvm")
def test_internal_topics_wait_for_slow_brokers():
    connect = chroot()
    with Stack() as stack:
        env = {"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": 2, "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": 1}
        first, second = (broker(stack, connect, i, **env) for i in (7, 3))
        with Client(first.start().ready().port) as client:
            assert client.find_coordinator("g") == COORDINATOR_NOT_AVAILABLE
            one_cluster([first, second.start()], [3, 7])
            client.wait_coordinator("g")
        words = ("--zookeeper", connect, "--describe", "--topic", "__consumer_offsets")
        assert "ReplicationFactor: 2" in first.output("kafka-topics", *words)


@cases.tag("jvm")
def test_empty_brokers_wait_for_the_one_with_data():
    connect = chroot()
    with Stack() as stack:
        nodes = [broker(stack, connect, i) for i in (1, 2, 3)]
        start_all(nodes)
        old = one_cluster(nodes, [1, 2, 3])
        for node in nodes:
            node.wipe()
        for node in nodes[:2]:
            node.start()
        for node in nodes[:2]:
            node.wait_for_line(f"Waiting to join cluster {old}, whose data is on broker")
        assert members(shared(), connect) == [3]
        assert nodes[1].stop() == 1 and "Shutting down on a signal" in nodes[1].log()
        start_all(nodes[1:])
        assert one_cluster(nodes, [1, 2, 3]) != old


@cases.tag("jvm")
def test_ids_are_generated_and_never_shared():
    connect = chroot()
    with Stack() as stack:
        env = {"KAFKA_DEFAULT_REPLICATION_FACTOR": 3}
        nodes = [broker(stack, connect, given, **env) for given in (None, None, -1)]
        start_all(nodes)
        cluster_id = one_cluster(nodes, [1001, 1002, 1003])
        nodes[0].wipe().start()
        assert one_cluster(nodes, [1001, 1002, 1003]) == cluster_id
        connect = chroot()
        lone = broker(stack, connect).start()
        old = one_cluster([lone], [1])
        twin = broker(stack, connect, 1).start()
        twin.wait_for_line("Another broker with id 1 is registered")
        assert twin.process.wait(WAIT_S) == 1 and one_cluster([lone], [1]) == old
        # Its container is created again: an empty directory, and then another address too.
        assert one_cluster([lone.wipe().start()], [1]) != old
        lone.wipe()
        moved = broker(stack, connect, KAFKA_ZOOKEEPER_CONNECTION_TIMEOUT_MS=1000)
        one_cluster([moved.start()], [1001])


@cases.tag("jvm")
def test_all_brokers_change_their_addresses():
    connect = chroot()
    with Stack() as stack:
        nodes = [broker(stack, connect, i) for i in (1, 2, 3)]
        start_all(nodes)
        cluster_id = one_cluster(nodes, [1, 2, 3])
        keep_record(nodes[0], 3)
        for node in nodes:
            node.stop()
            node.port = free_port()
            place(node)
        start_all(nodes)
        assert one_cluster(nodes, [1, 2, 3]) == cluster_id and has_record(nodes[2])


@cases.tag("slow")
def test_zookeeper_starts_late_and_loses_its_data():
    with ZooKeeper() as server, Stack() as stack:
        # Broker 1 shows no sign of others, so it starts after its timeout; broker 2 waits.
        env = {"KAFKA_ZOOKEEPER_CONNECTION_TIMEOUT_MS": 300}
        nodes = [broker(stack, server.address, i, **env) for i in (1, 2, 3)]
        nodes[0].start().ready()
        nodes[1].start().wait_for_line("broker.id=2 indicates several brokers")
        server.start()
        cluster_id = one_cluster(nodes[:2], [1, 2])
        server.wipe()
        nodes[2].start()
        server.start()
        assert one_cluster(nodes, [1, 2, 3]) == cluster_id
        wait_for("the roster", lambda: members(server, server.address) == [1, 2, 3])


@cases.tag("slow", "impatient")
def test_a_new_broker_outwaits_a_member_whose_connection_hangs():
    """As with a starting ZooKeeper, which accepts connections and never serves them."""
    with Stack() as stack:
        port = free_port()
        env = {"KAFKA_ZOOKEEPER_CONNECTION_TIMEOUT_MS": 0}
        nodes = [broker(stack, f"127.0.0.1:{port}", i, **env) for i in (1, 2)]
        cluster_id = nodes[0].start().ready().view()[0]
        nodes[1].start().wait_for_line("Waiting for ZooKeeper")
        nodes[1].process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, nodes[1].process.pid, os.WSTOPPED)
        with socket.create_server(("127.0.0.1", port)) as listener:
            listener.settimeout(WAIT_S)
            hanging = listener.accept()[0]
        with hanging:
            stack.add(("container-zookeeper", "127.0.0.1", str(port))).start()
            nodes[1].process.send_signal(signal.SIGCONT)
            assert one_cluster(nodes, [1, 2]) == cluster_id


def waits(node):
    """Whether the broker still waits at its first report, which comes after its timeout."""
    waiting, alone = "Waiting for ZooKeeper", "Starting a new cluster without ZooKeeper"
    wait_for("its decision", lambda: waiting in node.log() or alone in node.log(), WAIT_S)
    return alone not in node.log()


@cases.tag("slow")
def test_brokers_outwait_a_zookeeper_that_does_not_serve_yet():
    with ZooKeeper() as server, Stack() as stack:
        env = {"KAFKA_ZOOKEEPER_CONNECTION_TIMEOUT_MS": 300}
        nodes = [broker(stack, server.address, i, **env) for i in (0, 1)]
        with socket.create_server(("127.0.0.1", server.port)):
            start_all(nodes)
            assert [waits(node) for node in nodes] == [True, True]
        server.start()
        one_cluster(nodes, [0, 1])


def test_only_a_lone_broker_gives_up_on_a_zookeeper_of_another_host():
    """Each broker has a network namespace without routes, whose own address is 192.0.2.1."""
    script = 'ip link set lo up && ip address add 192.0.2.1/32 dev lo && exec "$@"'
    isolated = ("unshare", "--map-root-user", "--net", "sh", "-c", script, "sh")
    if subprocess.call([*isolated, "true"]) != 0:
        raise cases.Skip("needs namespaces")
    expected = {
        ("192.0.2.2", "192.0.2.1"): True,
        ("zookeeper.invalid,192.0.2.2", "192.0.2.1"): True,
        ("192.0.2.2", "localhost"): False,
        ("192.0.2.1", "192.0.2.1"): False,
        ("zookeeper.invalid", "192.0.2.1"): False,
    }
    with Stack() as stack:
        for connect, host in expected:
            node = broker(stack, connect, 1, KAFKA_ZOOKEEPER_CONNECTION_TIMEOUT_MS=0)
            node.env["KAFKA_LISTENERS"] = f"PLAINTEXT://{host}:9092"
            node.prefix = isolated
            node.start()
        found = [waits(node) for node in stack.containers]
        assert found == list(expected.values()), found


@cases.tag("jvm")
def test_the_younger_of_two_clusters_stops():
    first, second = chroot(), chroot()
    with Stack() as stack:
        older = broker(stack, first, 1).start().ready()
        younger = broker(stack, second, 2).start().ready()
        keep_record(younger, 1)
        older.stop()
        older.env["KAFKA_ZOOKEEPER_CONNECT"] = second
        older.start().ready()
        younger.wait_for_line("this broker's data is from another cluster")
        assert younger.process.wait(WAIT_S) == 1 and members(shared(), second) == [1]
        younger.env["KAFKA_ZOOKEEPER_CONNECT"] = chroot()
        assert has_record(younger.start().ready())


@cases.tag("jvm")
def test_a_single_node_with_data_is_joined_after_a_restart():
    connect = chroot()
    with Stack() as stack:
        single = broker(stack, "", 1).start().ready()
        keep_record(single, 1)
        cluster_id = single.view()[0]
        single.stop()
        single.env["KAFKA_ZOOKEEPER_CONNECT"] = connect
        single.start().ready()
        wait_for("its entry", lambda: members(shared(), connect) == [1])
        assert single.output("kafka-topics", "--zookeeper", connect, "--list") == "kept\n"
        assert not os.path.exists(single.root + "/data/zookeeper.roster")
        second = broker(stack, connect, 2).start()
        single.wait_for_line("Restart it to make it the first node").stop()
        assert one_cluster([single.start(), second], [1, 2]) == cluster_id and has_record(second)


def secured(stack, connect, broker_id, **env):
    return broker(
        stack,
        connect,
        broker_id,
        "SASL_PLAINTEXT",
        KAFKA_SECURITY_INTER_BROKER_PROTOCOL="SASL_PLAINTEXT",
        KAFKA_SASL_ENABLED_MECHANISMS="SCRAM-SHA-256",
        KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL="SCRAM-SHA-256",
        KAFKA_LISTENER_NAME_SASL__PLAINTEXT_SCRAM___SHA___256_SASL_JAAS_CONFIG=(
            f'{SCRAM} username="admin" password="secret";'
        ),
        KAFKA_AUTHORIZER_CLASS_NAME="kafka.security.authorizer.AclAuthorizer",
        KAFKA_SUPER_USERS="User:admin",
        KAFKA_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS=0,
        **env,
    )


def add_user(tool, connect, name, password):
    words = ("--alter", "--add-config", f"SCRAM-SHA-256=[password={password}]", "--user", name)
    tool.output("kafka-configs", "--zookeeper", connect, *words)


def can_log_in(node, user, password):
    return login_error(node.port, user, password, "SCRAM-SHA-256") == NONE


@cases.tag("jvm")
def test_admin_tools_need_no_login_and_no_address():
    connect = chroot()
    with Stack() as stack:
        tool = stack.add()
        nodes = [secured(stack, connect, i) for i in (1, 2)]
        add_user(tool, connect, "admin", "secret")
        add_user(tool, connect, "early", "one two")
        assert b"one two" not in shared().read(node_of(connect))
        assert can_log_in(nodes[0].start().ready(), "early", "one two")
        add_user(nodes[1], connect, "in-container", "b")
        nodes[1].start().ready()
        add_user(tool, connect, "late", "c")
        for user, password in (("in-container", "b"), ("late", "c")):
            wait_for(user, lambda u=user, p=password: can_log_in(nodes[1], u, p))
        assert login_error(nodes[1].port, "late", "wrong", "SCRAM-SHA-256") == FAILED
        create = ("--zookeeper", connect, "--create", "--topic", "t", "--replication-factor", "2")
        assert tool.output("kafka-topics", *create) == "Created topic t.\n"
        code, out, _ = tool.run("kafka-topics", *create)
        assert code == 1 and "already exists" in out
        topic = ("--zookeeper", connect, "--topic", "t")
        tool.output("kafka-configs", *topic, "--alter", "--add-config", "retention.ms=5000")
        assert "retention.ms=5000" in tool.output("kafka-topics", *topic, "--describe")
        acls = ("kafka-acls", "--authorizer-properties", f"zookeeper.connect={connect}")
        tool.output(*acls, "--add", "--allow-principal", "User:late", "--producer", "--topic", "t")
        assert "principal=User:late" in tool.output(*acls, "--list")
        # The record tools only look the brokers up, and log in themselves.
        login = tool.write(
            "/client.properties",
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"
            f'sasl.jaas.config={SCRAM} username="late" password="c";\n',
        )
        tool.output("kafka-console-producer", *topic, "--producer.config", login, stdin="x\n")
        code, _, err = tool.run("kafka-console-consumer", *topic)
        assert code == 1 and "none has a listener with the client's security.protocol" in err
        wait_for("no requests", lambda: roster(shared(), connect)["requests"] == [])


@cases.tag("jvm")
def test_only_admin_requests_are_relayed():
    connect, closed = chroot(), chroot()
    with Stack() as stack:
        node = broker(stack, connect, 1).start()
        other = secured(stack, closed, 1, KAFKA_OTTLA_ZOOKEEPER_RELAY_ENABLE="false").start()
        node.ready(), other.ready()
        frames = {"metadata": "AAMAAQAAAAH//wAAAAA=", "groups": "ABAAAAAAAAH//w==", "cut": "AA=="}
        document = roster(shared(), connect)
        document["requests"] = [
            {"id": name, "queued": False, "taken": False, "request": frame, "response": None}
            for name, frame in frames.items()
        ]
        assert shared().write(node_of(connect), json.dumps(document).encode()) == 0

        def responses():
            return [request["response"] for request in roster(shared(), connect)["requests"]]

        wait_for("the responses", lambda: None not in responses())
        assert [response != "" for response in responses()] == [True, False, False]
        code, _, err = node.run("kafka-topics", "--zookeeper", closed, "--list")
        assert code == 1 and "security.protocol" in err
        assert shared().write(node_of(connect), b'{"version": 1, "brokers": 7}') == 0
        node.wait_for_line("is malformed or from a newer release")
        assert node.view()[1] == [1]


@cases.tag("slow")
def test_zookeeper_with_a_login_and_with_tls():
    with tempfile.TemporaryDirectory() as folder, Stack() as stack:
        os.chmod(folder, 0o755)
        authority, secure_port = Authority(folder), free_port()
        store = authority.issue("zookeeper").pkcs12(JAVA_PASSWORD)
        tool = stack.add()
        jaas = tool.write(
            "/jaas.conf",
            f'Server {{ {DIGEST} user_kafka="s"; }};\n'
            f'Client {{ {DIGEST} username="kafka" password="s"; }};\n',
        )
        login = f"-Djava.security.auth.login.config={jaas}"
        settings = (
            "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
            f"secureClientPort={secure_port}",
            "secureClientPortAddress=127.0.0.1",
            f"ssl.keyStore.location={store}",
            f"ssl.keyStore.password={JAVA_PASSWORD}",
            "ssl.clientAuth=none",
        )
        with ZooKeeper(settings, [login]) as server:
            server.start()
            env = {"KAFKA_OPTS": login, "KAFKA_ZOOKEEPER_SET_ACL": "true"}
            tls = {
                "KAFKA_ZOOKEEPER_SSL_CLIENT_ENABLE": "true",
                "KAFKA_ZOOKEEPER_SSL_TRUSTSTORE_LOCATION": authority.certificate,
            }
            nodes = [
                broker(stack, server.address, 2, **env),
                broker(stack, f"127.0.0.1:{secure_port}", 3, **env, **tls),
            ]
            start_all(nodes)
            one_cluster(nodes, [2, 3])
            assert server.write("/ottla/cluster", b"") == server.write("/ottla", b"") == NO_AUTH
            for options in (login, ""):
                words = ("--zookeeper", server.address, "--list")
                assert tool.output("kafka-topics", *words, KAFKA_OPTS=options).split() == []
        required = ("sessionRequireClientSASLAuth=true",)
        with ZooKeeper(settings[:1] + required, [login]) as server:
            server.start()
            broker(stack, server.address, 4).start().wait_for_line("it denies access")
            one_cluster([broker(stack, server.address, 5, KAFKA_OPTS=login).start()], [5])


def test_the_stand_in_serves_as_zookeeper():
    with Stack() as stack:
        port = free_port()
        connect = f"127.0.0.1:{port}"
        nodes = [broker(stack, connect, i) for i in (0, 1, 2)]
        stand_in = stack.add(("container-zookeeper", "127.0.0.1", str(port)))
        start_all([*nodes, stand_in])
        one_cluster(nodes, [0, 1, 2])
        for _ in range(200):
            with socket.create_connection(("127.0.0.1", port)) as link:
                body = bytes(random.choices(b"\0\0\0\1\3\4\5\xff", k=random.randrange(24)))
                link.sendall(2 * (len(body).to_bytes(4, "big") + body))
        with socket.create_connection(("127.0.0.1", port)) as link:
            link.sendall(b"ruok")
            assert link.makefile("rb").read() == b"imok"
        assert nodes[0].output("kafka-topics", "--zookeeper", connect, "--list").split() == []
        assert stand_in.stop() == 0


if __name__ == "__main__":
    cases.main("cluster", globals())
