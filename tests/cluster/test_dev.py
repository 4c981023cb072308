#!/usr/bin/env python3
"""`ottla dev`: its start, its node control, and that it leaves nothing behind."""

import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import batch, wait_for
from dev_cluster import OPENER, Dev, ottla, processes_with, values, wait_until_clean
from kcat import kcat
from ottla import answers, free_port


def test_one_broker_serves_a_group_and_ignores_the_environment():
    with Dev(
        "--topic",
        "a:2",
        "-o",
        "num.partitons=4",
        KAFKA_NUM_PARTITIONS="7",
        KAFKA_LISTENERS="nonsense",
    ) as dev:
        kcat(dev.bootstrap, "-P", "-t", "b", lines=["hello"])
        assert kcat(dev.bootstrap, "-G", "g", "-c1", "-o", "beginning", "b") == ["hello"]
        topics = dev.connect().metadata(["a", "b"])
        assert [len(topics[name][1]) for name in "ab"] == [2, 1]
        assert sum(path.stat().st_blocks for path in Path(dev.tmpdir).rglob("*")) * 512 < 2e6
        kcat(dev.bootstrap, "-P", "-t", "b", lines=["x" * 990000] * 5)
        assert dev.connect().list_offset("b", 0)[2] == 6
        assert not answers(dev.port(), host="127.0.0.2")
    assert ["num.partitons" in line for line in dev.errors.splitlines()] == [True] * 2, dev.errors


def test_nodes_are_killed_frozen_and_restarted_behind_one_http_address():
    with Dev("--brokers", 3, "--topic", "a") as dev:
        for node in (1, 2, 3):
            response = dev.connect(node).call("Metadata", 5, topics=None)
            assert len(response["brokers"]) == 3
            assert len(response["topics"][0]["partitions"][0]["replicaNodes"]) == 3
        assert dev.http("POST", "/registry/subjects/s/versions", {"schema": '"int"'})[0] == 200
        written = []
        for down, state, up in (
            ("kill", "stopped", "start"),
            ("freeze", "frozen", "resume"),
            ("stop", "stopped", "restart"),
        ):
            leader = dev.leader("a")
            assert dev.act(leader, down) == state
            assert not answers(dev.port(leader), 0.05) and dev.leader("a") != leader
            others = ",".join(f"127.0.0.1:{dev.port(node)}" for node in (1, 2, 3) if node != leader)
            kcat(others, "-P", "-t", "a", "-X", "enable.idempotence=true", lines=[down])
            written.append(down)
            assert dev.act(leader, up) == "running" and answers(dev.port(leader), 30)
        dev.act(1, "kill")
        assert dev.http("GET", "/registry/subjects") == (200, b'["s"]')
        assert [dev.act(node, "kill") for node in (2, 3)] == ["stopped"] * 2
        assert dev.http("GET", "/health/ready")[0] == 503
        assert [dev.act(node, "start") for node in (1, 2, 3)] == ["starting", "running", "running"]
        assert kcat(dev.bootstrap, "-C", "-t", "a", "-e") == written


def test_services_have_their_own_ports_and_nodes_their_first_id():
    def get(url):
        with OPENER.open(url, timeout=90) as response:
            return response.read()

    for count in (1, 3):
        port = free_port()
        words = ("--registry-port", port, "--rest-port", 0, "--first-id", 0, "--topic", "a")
        with Dev("--brokers", count, *words) as dev:
            assert dev.info["schema_registry_url"] == f"http://127.0.0.1:{port}"
            brokers = dev.connect().call("Metadata", 5, topics=None)["brokers"]
            assert sorted(one["nodeId"] for one in brokers) == list(range(count))
            assert dev.leader("a") < count and dev.http("GET", f"/api/v1/nodes/{count}")[0] == 404
            assert dev.http("POST", "/registry/subjects/s/versions", {"schema": '"int"'})[0] == 200
            if count > 1:
                dev.act(0, "kill")
                dev.leader("_schemas")
            assert get(dev.info["schema_registry_url"] + "/subjects") == b'["s"]'
            assert b'"a"' in get(dev.info["rest_proxy_url"] + "/topics")


def test_wrong_control_requests_are_rejected():
    with Dev("--topic", "a") as dev:
        for method, path, status in (
            ("POST", "nodes/2/kill", 404),
            ("POST", "nodes/1/explode", 404),
            ("GET", "nodes/1/kill", 405),
            ("POST", "nodes/1/kill/now", 404),
            ("GET", "leaders/a/1", 404),
            ("GET", "leaders/b/0", 404),
            ("GET", "leaders//0", 404),
            ("GET", "leaders", 404),
            ("DELETE", "faults?id=1", 400),
            ("GET", "faults/1", 404),
        ):
            got, text = dev.http(method, "/api/v1/" + path)
            assert got == status and json.loads(text)["error"]["message"], (path, got, text)
        for header in ({"Origin": "http://example.com"}, {"Host": "example.com"}):
            for path in ("nodes/1/kill", "topics"):
                assert dev.http("POST", "/api/v1/" + path, {"name": "c"}, **header)[0] == 403
        assert dev.http("HEAD", "/") == (200, b"") and dev.http("GET", "/")[0] == 200
        assert dev.api("GET", "/nodes")["items"] == dev.info["nodes"]
        dev.act(1, "kill")
        assert dev.http("POST", "/api/v1/nodes/1/freeze")[0] == 409


def test_nothing_remains_however_it_ends():
    parent = {"prefix": ["sh", "-c", '"$@" & wait', "sh"], "stdin": subprocess.DEVNULL}
    for options, end in (
        ({}, lambda process: process.stdin.close()),
        ({}, lambda process: process.kill()),
        ({}, lambda process: os.killpg(process.pid, signal.SIGHUP)),
        (parent, lambda process: process.kill()),
        (parent, lambda process: os.killpg(process.pid, signal.SIGKILL)),
    ):
        with Dev("--brokers", 2, **options) as dev:
            dev.act(2, "freeze")
            assert len(processes_with(dev.tmpdir)) >= 4 and os.listdir(dev.tmpdir)
            end(dev.process)
            dev.process.wait(60)
            wait_until_clean(dev.tmpdir)


def test_it_outlives_the_thread_that_started_it_and_if_asked_its_stdin():
    script = (
        "import subprocess, sys, threading\n"
        "def start():\n"
        "    global child, line\n"
        "    child = subprocess.Popen(sys.argv[1:], stdout=subprocess.PIPE, text=True)\n"
        "    line = child.stdout.readline()\n"
        "thread = threading.Thread(target=start); thread.start(); thread.join()\n"
        "print(line, end='', flush=True); child.wait()"
    )
    with Dev(prefix=[sys.executable, "-c", script]) as dev:
        assert dev.act(1, "restart") == "running"
        dev.process.stdin.close()
        dev.process.wait(60)
    with Dev("--keep-running") as dev:
        dev.process.stdin.close()
        assert dev.act(1, "restart") == "running"


def test_a_data_directory_is_kept_and_only_that_is_synced():
    def has_synced_file(dev):
        texts = subprocess.run(
            ["grep", "-rhs", "^flags", f"/proc/{dev.info['nodes'][0]['pid']}/fdinfo"],
            capture_output=True,
            text=True,
        ).stdout.split()[1::2]
        assert texts
        return any(int(flags, 8) & (os.O_DSYNC | os.O_DIRECT) for flags in texts)

    with tempfile.TemporaryDirectory() as data:
        with Dev("--brokers", 3, "--data", data) as dev:
            kcat(dev.bootstrap, "-P", "-t", "a", "-X", "enable.idempotence=true", lines=["kept"])
            assert has_synced_file(dev)
        with Dev("--brokers", 3, "--data", data) as dev:
            assert kcat(dev.bootstrap, "-C", "-t", "a", "-e") == ["kept"]
        assert "Use --brokers 3" in ottla("dev", "--port", 0, "--data", data).stderr
    with Dev("--topic", "a", "--topic", "b:2") as dev:
        assert dev.connect().produce("a", 0, batch([b"cached"])) == (0, 0)
        assert not has_synced_file(dev)
        assert dev.connect().delete_topics(["b"]) == {"b": 0}
        dev.act(1, "kill")
        dev.act(1, "start")
        assert values(dev.connect(), "a") == [b"cached"] and list(dev.connect().metadata()) == ["a"]


def test_a_failed_start_says_why_and_leaves_nothing():
    port = free_port()
    with tempfile.TemporaryDirectory() as tmpdir, socket.create_server(("127.0.0.1", port)):
        for words, code, message in (
            (f"--port {port}", 1, "Address already in use"),
            ("--port 65535 --brokers 2", 2, "from 0 to 65535"),
            ("--port 0 --brokers 0", 2, "--brokers is from 1"),
            ("--port 0 -o listeners=PLAINTEXT://:1", 2, "sets listeners itself"),
            ("--port 0 -o num.partitions=x", 1, "num.partitions"),
            ("--port 0 --topic a:0", 2, "NAME:PARTITIONS"),
            ("--port 0 --topic a/b", 1, "a/b"),
            ("--port 0 --init missing.yaml", 1, "missing.yaml: No such file"),
            ("--port 0 --brokers 3 -o authorizer.class.name=Mine", 1, "end of the log of node"),
        ):
            done = ottla("dev", "--keep-running", *words.split(), TMPDIR=tmpdir)
            assert done.returncode == code and message in done.stderr and not done.stdout, done
            assert not os.listdir(tmpdir) and not processes_with(tmpdir)


@cases.tag("ci")
def test_seven_brokers_take_the_given_ports():
    ports = [free_port() for _ in range(7)]
    with Dev("--brokers", 7, "--port", ",".join(map(str, ports)), "--topic", "a:7") as dev:
        assert [dev.port(node) for node in range(1, 8)] == ports
        wait_for("all brokers", lambda: len(dev.api("GET", "/cluster")["brokers"]) == 7)


if __name__ == "__main__":
    cases.main("cluster", globals())
