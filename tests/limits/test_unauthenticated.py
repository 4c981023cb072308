#!/usr/bin/env python3
"""Connections that never log in: their memory, their deadline, and the clients beside them."""

import contextlib
import os
import resource
import signal
import socket
import ssl
import struct
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import sasl
from certificates import Authority
from client import LOST, NONE, Client, batch, wait_for
from ottla import free_port

COUNT, BYTES_EACH = 10000, 16 * 1024


def has_read_everything(port):
    with open("/proc/net/tcp") as table:
        rows = [line.split() for line in table.readlines()[1:]]
    return not any(row[1].endswith(f":{port:04X}") and int(row[4][-8:], 16) for row in rows)


def client_hello():
    output = ssl.MemoryBIO()
    session = ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), output, False, "localhost")
    with contextlib.suppress(ssl.SSLWantReadError):
        session.do_handshake()
    return output.read()


@contextlib.contextmanager
def crowded_broker():
    """Yields a started broker with a SASL_SSL listener at `tls_port`, and a stack for sockets."""
    with (
        tempfile.TemporaryDirectory(prefix="ottla-crowd-") as folder,
        contextlib.ExitStack() as stack,
    ):
        ca = Authority(folder)
        broker = sasl.sasl_broker({"ssl.keystore.location": ca.issue("broker").pem})
        broker.overrides["sasl.jaas.config"] = sasl.plain_users("alice")
        broker.tls_port, broker.trust = free_port(), ca.certificate
        broker.overrides["listeners"] += f",SASL_SSL://127.0.0.1:{broker.tls_port}"
        yield stack.enter_context(broker), stack


def crowd_costs_little(uses_tls, first_bytes):
    """Each of the crowd sends these bytes and stalls; a new client then still logs in."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most < COUNT + 1000:
        raise cases.Skip(f"only {most} descriptors")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with crowded_broker() as (broker, stack):
        before, port = broker.memory_bytes(), broker.tls_port if uses_tls else broker.sasl_port
        for _ in range(COUNT):
            connection = stack.enter_context(socket.create_connection(("127.0.0.1", port), 30))
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            with contextlib.suppress(ConnectionError):
                connection.sendall(first_bytes)
        wait_for("the broker to read it all", lambda: has_read_everything(port), 120)
        each = (broker.memory_bytes() - before) // COUNT
        with Client(port) as client:
            if uses_tls:
                trust = ssl.create_default_context(cafile=broker.trust)
                client.socket = trust.wrap_socket(client.socket, server_hostname="localhost")
            assert sasl.log_in(client, "alice")["errorCode"] == NONE
            client.create_topic("t")
            assert client.produce("t", 0, batch([bytes(500000)])) == (NONE, 0)
        assert each <= BYTES_EACH, each
        print(f"{each} bytes each")


def test_a_crowd_with_small_partial_requests():
    crowd_costs_little(False, struct.pack(">i", 4096) + bytes(4095))


def test_a_crowd_with_large_partial_requests():
    crowd_costs_little(False, struct.pack(">i", 500000) + bytes(40000))


@cases.tag("realtime")
def test_a_crowd_in_the_middle_of_tls_handshakes():
    crowd_costs_little(True, client_hello())


def test_a_client_is_served_in_the_middle_of_a_burst_of_handshakes():
    with crowded_broker() as (broker, stack), Client(broker.port) as client:
        client.create_topic("t")
        address, hello = ("127.0.0.1", broker.tls_port), client_hello()
        crowd = [stack.enter_context(socket.create_connection(address, 30)) for _ in range(400)]
        assert client.produce("t", 0, batch([b"before"])) == (NONE, 0)
        os.kill(broker.pid, signal.SIGSTOP)
        for connection in crowd:
            connection.sendall(hello)
        os.kill(broker.pid, signal.SIGCONT)
        for offset in range(1, 20):
            assert client.produce("t", 0, batch([b"during"])) == (NONE, offset)
        assert all(connection.recv(1) == b"\x16" for connection in crowd)


def test_a_login_is_bounded_in_size_requests_and_time():
    with sasl.sasl_broker() as broker:
        assert sasl.login_error(broker.sasl_port, "alice", "x" * 500000) == sasl.FAILED
        with Client(broker.sasl_port) as client:
            client.socket.sendall(struct.pack(">i", 524289))
            assert client.socket.recv(1) == b""
        with Client(broker.sasl_port) as client, contextlib.suppress(*LOST):
            for answered in range(100):  # noqa: B007
                client.call("ApiVersions", 0)
        assert answered == 16, answered
        log = broker.log_tail()
        assert "sasl.server.max.receive.size" in log and "too many requests" in log, log
    with sasl.sasl_broker({"ottla.authentication.timeout.ms": 1500}) as broker:
        with sasl.session(broker.sasl_port, "alice") as known, Client(broker.sasl_port) as silent:
            silent.call("SaslHandshake", 1, mechanism="PLAIN")
            assert silent.socket.recv(1) == b""
            assert known.call("ApiVersions", 0)["errorCode"] == NONE


if __name__ == "__main__":
    cases.main("limits", globals())
