#!/usr/bin/env python3
"""`ottla client`, its HTTP routes, the use of a topic, and the error counts."""

import contextlib
import os
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
from client import PRODUCE, batch, produce_body
from http_api import Api
from kcat import kcat
from ottla import BINARY, Broker
from steering import started, text, until
from tiering import ottla

ERRORS = "kafka_network_requestmetrics_errors_total"


def named(cluster, name, node=1):
    client = cluster.connect(node)
    client.client_id = name
    return client


def ids(cluster, *words):
    return [one["client_id"] for one in ottla(cluster, "client", "list", *words)]


def test_a_connection_shows_its_software_topics_group_and_last_error():
    with started() as (cluster, _), named(cluster, "till\x1b[2J") as till:
        api = Api(cluster[1])
        for topic in ("t", "u"):
            cluster.create_topic(topic)
        till.call("ApiVersions", 3, clientSoftwareName="shop", clientSoftwareVersion="1.2")
        till.produce("t", 0, batch([b"x"] * 3))
        till.fetch("u", 0, 7)
        till.commit("billing", {("u", 0): 0})
        (one,) = ottla(cluster, "client", "list", "--search", "SHOP")
        expected = {"node": 1, "listener": "PLAINTEXT", "user": "ANONYMOUS", "group": "billing"}
        expected |= {"software_version": "1.2", "requests": 4, "legacy_versions": False}
        expected |= {"address": f"127.0.0.1:{till.socket.getsockname()[1]}", "closed_ms": None}
        assert expected.items() <= one.items() and one["bytes_in"] > 100 < one["bytes_out"], one
        roles = [(t["name"], t["records_written"], t["consumes"]) for t in one["topics"]]
        assert roles == [("t", 3, False), ("u", 0, True)]
        till.call("OffsetFetch", 0, groupId="billing", topics=[])
        table = text(cluster, "client", "list", "--group", "billing")
        for part in ("till\\x1b[2J", "shop 1.2 (legacy)", "OFFSET_OUT_OF_RANGE in Fetch"):
            assert part in table, table
        assert ids(cluster, "-t", "u") and not ids(cluster, "-t", "u", "--producers")
        assert not ids(cluster, "--user", "alice")

        till.client_id = "é" * 5000
        till.metadata()
        assert len(api.items("/clients", group="billing")[0]["client_id"]) == 128
        first = api.get("/clients", limit=1)
        rest = api.items("/clients", after=first["next"])
        assert [one["group"] for one in first["items"] + rest].count("billing") == 1

        for words in (["--state", "x"], ["--record", "0:1"], ["-t", "t", "--record", "1"]):
            text(cluster, "client", "list", *words, status=2)
        assert api.error("GET", "/clients", offset=1)[0] == 400
        assert api.error("GET", "/clients", topic="none")[0] == 404


def test_closed_connections_keep_their_reason_and_probes_do_not_push_them_out():
    with started() as (cluster, _):
        api = Api(cluster[1])
        cluster.create_topic("t")
        kcat(cluster.bootstrap, "-P", "-t", "t", lines=["a", "b"])
        with socket.create_connection(("127.0.0.1", cluster[1].port)) as wrong:
            wrong.sendall(b"GET / HTTP/1.1\r\n\r\n")
            assert wrong.recv(1) == b""
        for _ in range(400):
            with named(cluster, "probe") as probe:
                probe.metadata([])
        (one,) = until("kcat", lambda: api.items("/clients", state="closed", topic="t"))
        assert (one["software"], one["close_reason"]) == ("librdkafka", "the client closed it")
        assert "speaks the Kafka protocol" in text(cluster, "client", "list", "--state", "closed")
        assert 100 < api.get("/clients", state="closed", client_id="probe")["total"] <= 256


def test_the_writer_of_a_record_is_found():
    with started() as (cluster, _), named(cluster, "a") as a, named(cluster, "b") as b:
        cluster.create_topic("t", 2)
        producers = {client: client.init_producer_id()[1:] for client in (a, b)}
        for sequence in range(3):
            for client, producer in producers.items():
                assert client.produce("t", 0, batch([b"x"], producer, sequence))[0] == 0
        with named(cluster, "plain") as plain:
            plain.produce("t", 1, batch([b"x"] * 9))
        for record, writers in {"0:2": ["a"], "0:3": ["b"], "1:3": ["plain"], "1:9": []}.items():
            assert ids(cluster, "-t", "t", "--record", record) == writers, record
        api = Api(cluster[1])
        api.post("/topics/t/records", records=[{"value": "x", "partition": 1}])
        (one,) = api.items("/clients", state="all", topic="t", partition=1, offset=9)
        assert one["listener"] == "HTTP"


def test_a_topic_shows_its_producers_and_its_last_write_and_read():
    with started() as (cluster, client):
        api = Api(cluster[1])
        cluster.create_topic("t")
        assert api.get("/topics/t/use")["last_written_ms"] is None
        before_ms = int(time.time() * 1000)
        client.produce("t", 0, batch([b"x"], timestamp_ms=before_ms - 3600000))
        client.fetch("t", 0, 1)
        api.read_all("t")
        use = api.get("/topics/t/use")
        assert use["last_written_ms"] >= before_ms and use["last_read_ms"] is None, use
        client.fetch("t", 0, 0)
        topic = ottla(cluster, "topic", "describe", "t")
        assert topic["last_read"] >= topic["last_written"]
        assert [(one["producer"], one["records"]) for one in topic["producers"]] == [("test", 1)]
        cluster.restart(1)
        until("the last write", lambda: api.get("/topics/t/use")["last_written_ms"])


def test_a_cluster_counts_errors_once_and_names_a_missing_broker():
    with started(3) as (cluster, _):
        cluster.create_topic("t")
        for node in cluster:
            with named(cluster, "faulty", node) as client:
                client.create_topics([("t", 1, {})])  # two nodes forward it
                client.fetch_many([("none", 0, 0), ("none", 1, 0)])
                client.send_body(PRODUCE, 7, produce_body("none", 0, batch([b"x"]), 0), False)
                assert client.socket.recv(1) == b""
        scrape = metrics.Scrape(*cluster.nodes.values())
        listed = ottla(cluster, "client", "errors")
        for request, error, count in (
            ("CreateTopics", "TOPIC_ALREADY_EXISTS", 1),
            ("Fetch", "UNKNOWN_TOPIC_OR_PARTITION", 2),
            ("Produce", "UNKNOWN_TOPIC_OR_PARTITION", 1),
        ):
            assert scrape.values(ERRORS, request=request, error=error) == [count] * 3, request
            assert {"request": request, "error": error, "count": 3 * count} in listed
        assert ids(cluster, "--errors").count("faulty") == 3
        cluster.kill(3)
        assert "not Ottla: 3." in text(cluster, "client", "list", status=1)
        assert not Api(cluster[1]).get("/clients/errors")["complete"]


def test_acls_hide_clients_topics_and_groups():
    with acls.users() as users, started(1, acls.AUTHORIZER, users) as (cluster, admin):
        for topic in ("t", "secret"):
            cluster.create_topic(topic)
            admin.produce(topic, 0, batch([b"x"]))
        admin.commit("hidden", {("t", 0): 0})
        with users.connect(cluster[1], "alice") as alice:

            def ask(**fields):
                return alice.call("DescribeClients", 0, states=1, **fields)

            assert ask()["errorCode"] == acls.CLUSTER_DENIED
            acls.grant(
                admin,
                acls.acl("alice", acls.DESCRIBE, acls.CLUSTER),
                acls.acl("alice", acls.DESCRIBE, acls.TOPIC, "t"),
            )
            (one,) = ask(onlyProducers=True)["clients"]
            assert [topic["name"] for topic in one["topics"]] == ["t"] and one["group"] is None
            assert ask(user="alice")["clients"][0]["lastError"] == acls.CLUSTER_DENIED
            assert ask(search="hidden")["clients"] == ask(group="hidden")["clients"] == []
            assert ask(topic="secret")["errorCode"] == acls.TOPIC_DENIED
            use = alice.call("DescribeTopicUse", 0, names=["secret", "t", "t"], includeUse=True)
            assert [topic["name"] for topic in use["topics"]] == ["t"]
            places = [{"topic": "t"}, {"topic": "secret"}]
            shown, hidden = alice.call("DescribeAges", 0, offsets=places)["ages"]
            assert shown["ageMs"] >= 0 and (shown["producerId"], hidden["ageMs"]) == (-2, -1)


FIND_COORDINATOR = f"""
import sys
sys.path.insert(0, {sys.path[0]!r})
from client import Client, until
client = Client(9092, host=sys.argv[1])
until("a coordinator", lambda: client.call("FindCoordinator", 1, key="g")["errorCode"] == 0)
"""


@cases.tag("ci")
def test_one_hint_names_a_loopback_address_that_a_client_cannot_use():
    """Both addresses are on the loopback device of a new network namespace."""
    if subprocess.run(["unshare", "--net", "ip", "link"], capture_output=True).returncode != 0:
        raise cases.Skip("needs ip, and the right to create a network namespace")
    working, stuck = "192.0.2.1", "192.0.2.2"
    setup = "".join(f"ip address add {host}/32 dev lo && " for host in (working, stuck))
    script = f'ip link set lo up && {setup}exec "$@"'
    settings = {"listeners": "PLAINTEXT://0.0.0.0:9092"}
    settings["advertised.listeners"] = "PLAINTEXT://localhost:9092"
    broker = Broker(settings, prefix=("unshare", "--net", "sh", "-c", script, "sh"))

    def inside(*words):
        command = ["nsenter", "--net", "-t", str(broker.pid), *words]
        return subprocess.run(command, capture_output=True, text=True, timeout=60, check=True)

    try:
        broker.spawn()
        until("the start", lambda: "ready after" in broker.log_tail())
        inside(BINARY, "topic", "create", "t", "-b", "127.0.0.1:9092")
        inside(BINARY, "topic", "describe", "t", "-b", f"{working}:9092")
        inside("kcat", "-L", "-b", f"{stuck}:9092")
        inside("kcat", "-L", "-b", f"{working}:9092")
        hint = f"A client at {stuck} was told to connect to localhost"
        listing = (BINARY, "client", "list", "-b", "127.0.0.1:9092")
        until("the hint", lambda: hint in inside(*listing).stderr)
        assert "was told" not in broker.log_tail()
        inside(sys.executable, "-c", FIND_COORDINATOR, stuck)
        until("the line", lambda: "Hint: " + hint in broker.log_tail())
    finally:
        broker.close()


def test_a_list_beyond_the_memory_limit_says_so_and_returns_its_memory():
    names = [f"{number:0200}" for number in range(64)]
    with (
        started(1, {"ottla.memory.bytes": 32 << 20}) as (cluster, first),
        contextlib.ExitStack() as stack,
    ):
        for name in names:
            first.create_topic(name)
        for number in range(200):
            client = stack.enter_context(cluster.connect(1))
            client.client_id = f"reader-{number}"
            client.fetch_many([(name, 0, 0) for name in names])
        assert "more connections did not fit" in text(cluster, "client", "list", status=1)
        assert len(ottla(cluster, "client", "list", "--search", "reader-9")) == 11


def test_connections_are_summed_by_application():
    uuid = "0e9f2c1a-77aa-4bde-8c3d-5a1b2c3d4e5f"
    streams = [f"shop-{uuid}-StreamThread-1-producer", f"shop-{uuid}-admin"]
    with started() as (cluster, _), contextlib.ExitStack() as stack:
        cluster.create_topic("t")
        for name in [*streams, "consumer-billing-1", "consumer-billing-12", "s3", "-7"]:
            client = stack.enter_context(named(cluster, name))
            client.produce("t", 0, batch([b"x"])) if name in streams else client.fetch("t", 0, 9)
        api = Api(cluster[1])
        first = api.get("/clients/applications", limit=2)
        rest = api.items("/clients/applications", after=first["next"])
        found = {one["name"]: one for one in first["items"] + rest}
        counts = {name: found[name]["connections"] for name in ("shop", "consumer-billing", "s3")}
        assert counts == {"shop": 2, "consumer-billing": 2, "s3": 1} and "-7" in found
        shop, billing = found["shop"], found["consumer-billing"]
        assert (shop["writes"], shop["reads"], shop["hosts"]) == (["t"], [], 1)
        assert (shop["with_errors"], billing["with_errors"]) == (0, 2)


if __name__ == "__main__":
    cases.main("cluster", globals())
