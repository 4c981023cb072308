#!/usr/bin/env python3
"""Many connections, greedy and slow ones: bounds hold, memory stays small, others are served."""
import os
import resource
import select
import signal
import socket
import struct
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from client import (FETCH, LOST, NONE, PRODUCE, Client, batch, fetch_body,  # noqa: E402
                    produce_body, wait_for)
from log_files import wait_written  # noqa: E402
from hostile import MIB, Watched, framed, header, open_files_suffice, received_exactly  # noqa: E402
from ottla import Broker, free_port  # noqa: E402

INVALID_REQUEST = 42
API_VERSIONS_0 = framed(header(18, 0))


def served(sock):
    try:
        sock.sendall(API_VERSIONS_0)
        size, = struct.unpack(">i", received_exactly(sock, 4))
        received_exactly(sock, size)
        return True
    except (AssertionError, *LOST):
        return False


def test_1000_connections_that_announce_100_mib_and_send_nothing():
    if not open_files_suffice(4000):
        raise cases.Skip("fewer than 4000 open files are allowed")
    with Watched(memory_mib=200) as watched:
        begin = time.monotonic()
        before = watched.memory()
        socks = [watched.raw(struct.pack(">i", 100 * MIB - 10)) for _ in range(1000)]
        took = time.monotonic() - begin
        assert took < 20, "1000 connections took %.1f s" % took
        with Client(watched.port) as client:
            client.metadata()
        time.sleep(1)
        grown = watched.memory() - before
        assert grown < 100, "memory grew by %d MiB" % grown
        for sock in socks:
            sock.close()
        wait_for("a new client is served", lambda: served(watched.raw()))


def test_frames_waiting_in_memory_are_bounded_together():
    """queued.max.request.bytes: half-sent large frames of many connections stop being read."""
    with Watched({"queued.max.request.bytes": 32 * MIB}, memory_mib=200) as watched:
        socks = []
        for _ in range(40):
            sock = watched.raw(struct.pack(">i", 90 * MIB))
            sock.setblocking(False)
            socks.append(sock)
        chunk, sent = bytes(MIB), [0] * len(socks)
        end = time.monotonic() + 4
        while time.monotonic() < end:
            for i, sock in enumerate(socks):
                try:
                    if sent[i] < 20 * MIB:
                        sent[i] += sock.send(chunk)
                except OSError:
                    pass
        print("took %d MiB, resident %d MiB" % (sum(sent) // MIB, watched.memory()))
        for sock in socks:
            sock.close()


def test_max_connections_refuses_with_a_line_in_the_log():
    with Watched({"max.connections": 20}) as watched:
        socks = [watched.raw(timeout_s=5) for _ in range(40)]
        good = [sock for sock in socks if served(sock)]
        assert 10 <= len(good) <= 20, "%d of 40 are served" % len(good)
        wait_for("a line in the log",
                 lambda: "max.connections is reached" in open(watched.broker.log_path).read())
        for sock in socks:
            sock.close()
        wait_for("room again", lambda: served(watched.raw(timeout_s=5)))


def test_max_connections_per_ip_bounds_one_address_only():
    with Watched({"max.connections.per.ip": 20}) as watched:
        socks = [watched.raw(timeout_s=5) for _ in range(40)]
        good = [sock for sock in socks if served(sock)]
        assert 10 <= len(good) <= 20, "%d of 40 are served" % len(good)
        other = socket.socket()
        other.settimeout(5)
        other.bind(("127.0.0.2", 0))
        other.connect(("127.0.0.1", watched.port))
        assert served(other), "another address is refused too"
        assert "max.connections.per.ip is reached" in open(watched.broker.log_path).read()


def connect_from(host, port):
    return socket.create_connection(("127.0.0.1", port), 10, source_address=(host, 0))


def count_served(host, port, attempts=6):
    """How many connections from the address are served at the same time."""
    socks = [connect_from(host, port) for _ in range(attempts)]
    count = sum(served(sock) for sock in socks)
    for sock in socks:
        sock.close()
    return count


def set_dynamic(admin, key, value):
    config = {"name": key, "configOperation": 1 if value is None else 0, "value": value}
    answer = admin.call("IncrementalAlterConfigs", 1, validateOnly=False, resources=[
        {"resourceType": 4, "resourceName": "", "configs": [config]}])
    return answer["responses"][0]["errorCode"]


def test_overrides_replace_the_limit_of_an_address():
    key = "max.connections.per.ip.overrides"
    settings = {"max.connections.per.ip": 2, key: "localhost:9, 127.0.0.2:4,127.0.0.3:0,[::2]:1"}
    for host in ("127.0.0.1", ""):  # on the wildcard, IPv4 clients have mapped IPv6 addresses
        port = free_port()
        with Broker({**settings, "listeners": "PLAINTEXT://%s:%d" % (host, port)}, port=port) as broker:
            counts = [count_served("127.0.0.%d" % n, port) for n in (1, 2, 3, 4)]
            assert counts == [6, 4, 0, 2], counts
            assert key + " is reached" in broker.log_tail()
    with Broker(settings) as broker, Client(broker.port) as admin:
        for wrong in ("127.0.0.3", "127.0.0.3:-1", "gateway:5"):
            assert set_dynamic(admin, key, wrong) == INVALID_REQUEST, wrong
        assert set_dynamic(admin, key, "127.0.0.3:5") == NONE
        wait_for("the dynamic limit", lambda: count_served("127.0.0.3", broker.port) == 5)
        assert count_served("127.0.0.2", broker.port) == 2
        assert set_dynamic(admin, key, None) == NONE
        wait_for("the static limit", lambda: count_served("127.0.0.3", broker.port) == 0)


def test_the_connection_rate_delays_connections_and_drops_none():
    """Only lower bounds of time are checked: a second's worth is free, the others must wait."""
    key = "max.connection.creation.rate"

    def seconds_for(count):
        begin = time.monotonic()
        assert count_served("127.0.0.1", broker.port, count) == count
        return time.monotonic() - begin

    with Broker({key: 10}) as broker:
        assert seconds_for(25) >= 1.4
        assert key + " is reached" in broker.log_tail()
    with Broker() as broker, Client(broker.port) as admin:
        assert set_dynamic(admin, key, "0") == NONE
        wait_for("the dynamic rate",
                 lambda: seconds_for(2) and key + " is reached" in broker.log_tail())
        assert seconds_for(2) >= 0.9


def test_max_connections_changes_while_the_broker_runs():
    SET, DELETE = 0, 1
    with Watched() as watched, Client(watched.port) as admin:
        def bound(operation, value):
            answer = admin.call("IncrementalAlterConfigs", 1, validateOnly=False, resources=[
                {"resourceType": 4, "resourceName": "", "configs": [
                    {"name": "max.connections", "configOperation": operation, "value": value}]}])
            return answer["responses"][0]["errorCode"]

        socks = [watched.raw(timeout_s=5) for _ in range(30)]
        assert all(served(sock) for sock in socks)
        assert bound(SET, "9") == INVALID_REQUEST, "with so few nobody could take it back"
        assert bound(SET, "20") == NONE
        assert not served(watched.raw(timeout_s=5)), "a connection beyond the bound is served"
        assert all(served(sock) for sock in socks), "who was connected is cut off"
        assert bound(DELETE, None) == NONE
        assert served(watched.raw(timeout_s=5))


def asked_while_written(watched, topic, size):
    """An answer of about that size is written, and when there is room for its rest, and another
    request has come, the broker goes on. How many bytes had found room before."""
    api_versions = framed(header(18, 0, 99))
    with Client(watched.port) as reader:
        reader.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        for _ in range(32):  # all for one event loop: if it is another one, there it is to go
            reader.fetch(topic, 0, 0, partition_bytes=1)
        body = fetch_body([(topic, 0, 0)], partition_bytes=size)
        reader.socket.sendall(framed(header(FETCH, 5, 1) + body) + 63 * api_versions)
        time.sleep(0.15)
        os.kill(watched.broker.pid, signal.SIGSTOP)
        room = 0
        while select.select([reader.socket], [], [], 0.05)[0]:
            room += len(reader.socket.recv(MIB))
        reader.socket.sendall(api_versions)
        os.kill(watched.broker.pid, signal.SIGCONT)
        time.sleep(0.05)
    assert watched.broker.alive(), "it died"
    return room


def test_more_is_asked_while_the_answer_is_written():
    with Watched({"ottla.shards": 2}) as watched, Client(watched.port) as writer:
        for topic in ("one", "two"):  # of these one lives on the other loop
            writer.create_topic(topic)
            for _ in range(130):
                assert writer.produce(topic, 0, batch([os.urandom(60000)]))[0] == NONE
            room = asked_while_written(watched, topic, 8 * MIB)
            for more in range(1, 13):
                asked_while_written(watched, topic, room + more * 32768)


def test_reader_that_never_reads_its_answers():
    """Pipelined fetches of much data by clients that take nothing: memory stays bounded."""
    with Watched({"message.max.bytes": 2 * MIB}, memory_mib=300, slowest_s=10) as watched:
        with Client(watched.port) as client:
            client.create_topic("much")
            data = batch([os.urandom(MIB)])
            for _ in range(40):
                assert client.produce("much", 0, data)[0] == 0
        body = fetch_body([("much", 0, 0)], max_bytes=40 * MIB, partition_bytes=40 * MIB)
        request = framed(header(FETCH, 5) + body)
        socks = []
        for _ in range(30):
            sock = watched.raw(receive_bytes=4096)
            sock.setblocking(False)
            try:
                for _ in range(200):
                    sock.send(request)
            except OSError:
                pass
            socks.append(sock)
        time.sleep(4)
        print("resident %d MiB with 30 stuck readers" % watched.memory())
        for sock in socks:
            sock.close()


def test_reader_that_never_reads_large_answers_from_memory():
    """Tiny pipelined requests with large answers, none of which is taken."""
    with Watched(memory_mib=300, slowest_s=10) as watched:
        with Client(watched.port) as client:
            client.create_topic("wide", 2000)
        request = framed(header(3, 5) + struct.pack(">i", -1) + b"\0")
        socks = []
        for _ in range(20):
            sock = watched.raw(receive_bytes=4096)
            sock.setblocking(False)
            try:
                for _ in range(500):
                    sock.send(request)
            except OSError:
                pass
            socks.append(sock)
        time.sleep(4)
        print("resident %d MiB with 20 stuck readers" % watched.memory())
        for sock in socks:
            sock.close()


def test_a_client_leaves_while_it_waits():
    """What waits for it is cancelled, and gone, in the middle of its end. The memory that is let go
    is written over, so that who looks at it again is seen."""
    env = {"GLIBC_TUNABLES": "glibc.malloc.perturb=165:glibc.malloc.tcache_count=0"}
    with Broker({"num.partitions": 2, "auto.create.topics.enable": "false"}, env=env) as broker:
        with Client(broker.port) as client:
            client.create_topic("t", 2)
        for partition in (0, 0, 1, 1):
            with Client(broker.port) as client:
                body = fetch_body([("t", partition, 0)], max_wait_ms=20000)
                client.send_body(FETCH, 5, body, False)
                body = produce_body("nosuch", 0, batch([b"x"]), acks=0)
                client.send_body(PRODUCE, 7, body, False)
                assert client.socket.recv(1) == b"", "without an answer it can only be told so"
            assert broker.alive()


def test_open_files_are_left_for_logs():
    """Connections leave enough of them for logs: what was never written yet can be."""
    with Watched(slowest_s=30) as watched, Client(watched.port) as writer:
        writer.create_topic("new")
        in_use = len(os.listdir("/proc/%d/fd" % watched.broker.pid))
        limit = 2 * in_use + 20
        resource.prlimit(watched.broker.pid, resource.RLIMIT_NOFILE, (limit, limit))
        socks = [watched.raw() for _ in range(limit)]
        wait_for("a line in the log",
                 lambda: "limit on open files" in open(watched.broker.log_path).read())
        assert writer.produce("new", 0, batch([b"x"]))[0] == NONE
        wait_written(watched.broker, "new", end=1)
        assert writer.produce("new", 0, batch([b"x"]))[0] == NONE


def test_open_files_run_out_and_come_back():
    """As other things may take them: the broker waits, says so, and goes on when some are free."""
    with Watched(slowest_s=30) as watched:
        for log in ("__cluster_metadata-0", "watched-0"):  # their files would take all the rest
            index = os.path.join(watched.broker.data_dir, log, "%020d.timeindex" % 0)
            wait_for("the files of " + log, lambda: os.path.exists(index))
        limit = len(os.listdir("/proc/%d/fd" % watched.broker.pid)) + 8
        resource.prlimit(watched.broker.pid, resource.RLIMIT_NOFILE, (limit, limit))
        socks = [watched.raw() for _ in range(60)]
        wait_for("a line in the log",
                 lambda: "Cannot accept a connection" in open(watched.broker.log_path).read())
        for sock in socks:
            sock.close()
        wait_for("accepting again", lambda: served(watched.raw(timeout_s=5)), 30)


OPTIONS = None
if __name__ == "__main__":
    cases.main("limits", globals())
