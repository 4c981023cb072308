#!/usr/bin/env python3
"""The HTTP listener: its setting, the health checks, and its limits."""

import contextlib
import http.client
import os
import random
import signal
import socket
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import Client, batch, wait_for
from cluster import Cluster
from faulty import Faulty
from metrics import KEY, Scrape, address, get, listener
from ottla import Broker

MAX_CONNECTIONS = 64
MAX_RESULTS = 4
SCRAPE = b"GET /metrics HTTP/1.1\r\nHost: b\r\n\r\n"


def wait_status(broker, path, status, text):
    def reached():
        with contextlib.suppress(ConnectionRefusedError):
            found = get(broker, path)
            return found[0] == status and text in found[1]

    wait_for(f"{path}: {status} {text}", reached)


def connect(broker, data=b"", timeout_s=20):
    sock = socket.socket()
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    sock.settimeout(timeout_s)
    sock.connect(address(broker))
    with contextlib.suppress(ConnectionError):
        sock.sendall(data)
    return sock


def read_to_end(sock):
    data = b""
    with sock, contextlib.suppress(ConnectionResetError):
        while more := sock.recv(65536):
            data += more
    return data


def failed_start(value):
    broker = Broker({KEY: value})
    try:
        assert broker.spawn().process.wait(20) == 1
        return next(line for line in broker.log_tail().splitlines() if " ERROR " in line)
    finally:
        broker.close()


def test_only_the_default_port_may_be_taken():
    host = f"127.94.{os.getpid() >> 8 & 255}.{os.getpid() % 250 + 1}"
    with socket.create_server((host, 9404)), Broker({KEY: f"{host}:9404"}) as broker:
        assert f"WARN http: Cannot bind {KEY}={host}:9404" in broker.log_tail()
    with socket.create_server(("127.0.0.1", 0)) as taken:
        value = f"127.0.0.1:{taken.getsockname()[1]}"
        assert f"{KEY}={value}: Address already in use" in failed_start(value)
    for value in ("9404", "http://127.0.0.1:9404", "127.0.0.1:70000", "127.0.0.1:"):
        assert f"{KEY}={value} is invalid" in failed_start(value)
    with Broker({KEY: ""}) as broker:
        assert " http: " not in broker.log_tail()


def test_paths_and_methods():
    with Broker(listener()) as broker:
        assert get(broker, "/health/live") == (200, "live\n")
        assert get(broker, "/health/ready?probe=1") == (200, "ready\n")
        assert "/metrics" in get(broker, "/")[1]
        assert get(broker, "/nothing")[0] == 404
        assert [get(broker, "/metrics", method)[0] for method in ("POST", "PUT")] == [405, 405]
        connection = http.client.HTTPConnection(*address(broker), timeout=20)
        for method in ("HEAD", "GET", "GET"):  # on one connection
            connection.request(method, "/metrics")
            response = connection.getresponse()
            assert response.getheader("Content-Type").startswith("text/plain; version=0.0.4")
            assert (response.read() == b"") == (method == "HEAD")
        last = b"GET /health/live HTTP/1.0\r\n\r\n"
        assert read_to_end(connect(broker, SCRAPE * 3 + last)).count(b" 200 OK\r\n") == 4


@cases.tag("impatient")
def test_readiness_follows_the_quorum():
    cluster = Cluster(3, each={1: listener()})
    try:
        cluster.start(1, wait=False)
        wait_status(cluster[1], "/health/ready", 503, "starting")
        assert get(cluster[1], "/health/live")[0] == 200
        assert Scrape(cluster[1]).values("ottla_ready") == [0]
        cluster.start(2)
        wait_status(cluster[1], "/health/ready", 200, "ready")
        cluster.wait_brokers(2)  # broker 2 answers before it has registered
        cluster.create_on("t", [1, 2])
        cluster.give_lead("t", 0, 1)
        cluster.kill(2)
        wait_status(cluster[1], "/health/ready", 503, "no active controller")
        cluster.start(2)
        wait_status(cluster[1], "/health/ready", 200, "ready")
        cluster.start(3)
        cluster.wait_brokers(3)
        with cluster.connect(2) as client:
            assert client.call("UnregisterBroker", 0, brokerId=1)["errorCode"] == 0
        wait_status(cluster[1], "/health/ready", 503, "unregistered")
        cluster.stop(1)
    finally:
        cluster.close()


def test_not_ready_with_a_failed_disk_or_during_shutdown():
    with Faulty(listener()) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            broker.fault("EIO")
            assert client.produce("t", 0, batch([b"x"]))[0] != 0
        wait_status(broker, "/health/ready", 503, "storage failed")
        assert Scrape(broker).values("kafka_log_logmanager_offlinelogdirectorycount") == [1]
        broker.heal()
        wait_for("the restart", lambda: broker.log_tail(1000).count("ready after") == 2)
        with Client(broker.port) as client:
            assert client.produce("t", 0, batch([b"x"]))[0] == 0
        broker.fault("STALL")  # the shutdown waits for its checkpoint
        broker.process.send_signal(signal.SIGTERM)
        wait_status(broker, "/health/ready", 503, "shutting down")
        broker.heal()
        broker.stop_after_signal()


def test_oversized_and_malformed_requests_are_rejected():
    rng = random.Random(globals()["OPTIONS"].seed)
    with Broker(listener()) as broker:
        long_header = b"GET / HTTP/1.1\r\nX: " + b"x" * 17000 + b"\r\n\r\n"
        assert read_to_end(connect(broker, long_header))[:10] == b"HTTP/1.1 4"
        long_body = b"POST / HTTP/1.1\r\nContent-Length: 1100000\r\n\r\n"
        assert read_to_end(connect(broker, long_body))[:12] == b"HTTP/1.1 413"
        seeds = [SCRAPE, b"CONNECT a:1 HTTP/1.1\r\n\r\n", b"OPTIONS * HTTP/1.1\r\n\r\n"]
        for _ in range(400):
            data = bytearray(rng.choice(seeds) * rng.randint(1, 3))
            for _ in range(rng.randrange(3)):
                data[rng.randrange(len(data))] = rng.randrange(256)
            with connect(broker, data[: rng.randint(len(data) // 2, len(data) + 40)]) as sock:
                if rng.random() < 0.5:  # ends with a reset
                    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        wait_status(broker, "/metrics", 200, "ottla_ready 1")


def open_sockets(broker):
    """Not files, because the broker opens those of its metadata log after the start."""
    count = 0
    for entry in os.scandir(f"/proc/{broker.pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            count += os.readlink(entry).startswith("socket:")
    return count


def test_idle_connections_do_not_lock_out_a_probe():
    with Broker(listener()) as broker, contextlib.ExitStack() as stack:
        before = open_sockets(broker)
        socks = [stack.enter_context(connect(broker, b"GET /", 5)) for _ in range(100)]
        assert get(broker, "/health/live")[0] == 200
        most = before + MAX_CONNECTIONS + 1
        # An evicted connection closes in a later turn of the loop, long before any idle timeout.
        wait_for("the evictions", lambda: open_sockets(broker) <= most, 5)
        assert read_to_end(socks[0]) == b""


def test_slow_readers_hold_a_bounded_number_of_scrapes():
    with Broker(listener()) as broker, Client(broker.port) as client:
        client.create_topic("a-long-name" * 20, 5000)  # more than the socket buffers hold
        with contextlib.ExitStack() as stack:
            for _ in range(MAX_RESULTS):
                assert stack.enter_context(connect(broker, SCRAPE)).recv(12) == b"HTTP/1.1 200"
            assert get(broker, "/metrics")[0] == 503
            assert get(broker, "/health/ready")[0] == 200
            assert client.produce("a-long-name" * 20, 0, batch([b"x"]))[0] == 0
        wait_status(broker, "/metrics", 200, "kafka_log_log_size")
        with connect(broker, SCRAPE) as unread, connect(broker, SCRAPE):
            assert unread.recv(12) == b"HTTP/1.1 200"
            broker.stop()


@cases.tag("slow")
def test_a_request_that_trickles_is_cut_off():
    with Broker(listener()) as broker, connect(broker, b"GET /", 1) as sock:
        for _ in range(25):
            try:
                sock.sendall(b"x")
                assert sock.recv(1) == b""
                return
            except TimeoutError:
                continue
            except ConnectionError:
                return
        raise AssertionError("still connected after 25 s")


if __name__ == "__main__":
    cases.main("limits", globals())
