#!/usr/bin/env python3
"""Connecting: brokers that are down, starting or faulty, client properties and old options."""

import contextlib
import socket
import struct
import subprocess
import threading

from harness import BINARY, broker, fails, file_with, main, ours, server, succeeds

import ottla

LIST = ("kafka-topics", "--list")


def impatient(more=""):
    return "--command-config", file_with("default.api.timeout.ms=300\n" + more)


@contextlib.contextmanager
def faulty_server(reply):
    """Sends reply(correlation id) to the first request of each connection, and keeps it open."""
    connections = []

    def serve(listener):
        with contextlib.suppress(OSError):
            while True:
                connections.append(listener.accept()[0])
                connections[-1].sendall(reply(connections[-1].recv(4096)[8:12]))

    with socket.create_server(("127.0.0.1", ottla.free_port())) as listener:
        thread = threading.Thread(target=serve, args=(listener,))
        thread.start()
        try:
            yield f"127.0.0.1:{listener.getsockname()[1]}"
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()
            for connection in connections:
                connection.close()


def test_no_broker_is_a_failure():
    words = ("--bootstrap-server", f"127.0.0.1:{ottla.free_port()}", *impatient())
    for tool in (LIST, ["kafka-broker-api-versions"], ["kafka-consumer-groups", "--list"]):
        result = fails("TimeoutException", *tool, *words)
        assert result.err.startswith("WARN Connection to") and "refused" in result.err, result


def test_a_tool_waits_for_a_starting_broker():
    late = ottla.Broker()
    words = ["kafka-topics", "--bootstrap-server", late.bootstrap, "--create", "--topic", "init"]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen([BINARY, *words], **pipes) as tool:
        assert "Retrying for up to 60 s" in tool.stderr.readline()
        with late:
            assert tool.stdout.read() == "Created topic init.\n" and tool.wait() == 0


def test_bootstrap_lists():
    down = f"127.0.0.1:{ottla.free_port()}"
    servers = f"{down}, [::1]:{ottla.free_port()},PLAINTEXT://localhost:{broker().port}"
    assert ours(*LIST, "--bootstrap-server", servers).err == ""
    with faulty_server(lambda _: b"") as silent:
        config = ("--command-config", file_with("socket.connection.setup.timeout.ms=500"))
        succeeds(*LIST, "--bootstrap-server", f"{silent},{broker().bootstrap}", *config)
    fails("expected host:port", *LIST, "--bootstrap-server", "localhost")


def test_faulty_responses():
    def frame(body):
        return lambda correlation: struct.pack(">i", len(body) + 4) + correlation + body

    for message, reply in (
        ("not a Kafka response", lambda _: b"HTTP/1.1 400 Bad Request\r\n\r\n"),
        ("not a Kafka response", lambda _: struct.pack(">iih", 6, 77, 0)),
        ("expects TLS", lambda _: b"\x15\x03\x03\x00\x02\x02\x50"),
        ("malformed response", frame(b"\x00\x00\xff\xff\xff\xff\x07")),
        ("malformed response", lambda _: struct.pack(">i", 0)),
        ("does not support Metadata", frame(b"\x00\x00\x01\x00\x00\x00\x00\x00")),
        ("TimeoutException", lambda correlation: struct.pack(">i", 1 << 28) + correlation),
    ):
        with faulty_server(reply) as address:
            config = impatient() if message == "TimeoutException" else ()
            fails(message, *LIST, "--bootstrap-server", address, *config)


def test_client_properties():
    text = f"bootstrap.servers={broker().bootstrap}\r\nlinger.ms=1\r\nacks=all"
    result = ours(*LIST, "--command-config", file_with(text.encode("utf-16")))
    assert result.code == 0 and result.err.endswith(": linger.ms, acks\n"), result
    fails("is none of PLAINTEXT", *LIST, *server(), *impatient("security.protocol=TLS"))
    fails("request.timeout.ms", *LIST, *server(), *impatient("request.timeout.ms=soon"))


def test_zookeeper_option():
    words = (*LIST, "--zookeeper", f"127.0.0.1:{ottla.free_port()}")
    fails("Write --bootstrap-server", *words, env={"OTTLA_BOOTSTRAP_SERVER": ""})
    result = ours(*words, env={"OTTLA_BOOTSTRAP_SERVER": broker().bootstrap})
    assert result.code == 0 and result.err.count("\n") == 1, result


if __name__ == "__main__":
    main(globals())
