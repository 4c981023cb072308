#!/usr/bin/env python3
"""Listeners behind a proxy that sends the PROXY protocol (docs/reference/tls.md#proxy-protocol)."""

import ipaddress
import os
import random
import socket
import struct
import subprocess
import sys
import tempfile
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import debian_packages
from certificates import Authority
from client import Client, batch, until, wait_log
from cluster import Cluster
from commands import run_ottla
from http_api import Api
from kcat import kcat
from leash import on_leash
from mqtt import connect_packet
from ottla import Broker, answers, free_port

PROXY, SIGNATURE = "127.0.0.9", b"\r\n\r\n\0\r\nQUIT\n"
LISTENERS, TRUSTED = "ottla.proxy.protocol.listeners", "ottla.proxy.protocol.trusted"
TOPIC_AUTHORIZATION_FAILED = 29
REQUESTS = {
    "kafka": struct.pack(">ihhih", 10, 18, 0, 1, -1),
    "mqtt": connect_packet(""),
    "http": b"GET /health/live HTTP/1.0\r\n\r\n",
    "registry": b"GET /subjects HTTP/1.0\r\n\r\n",
    "rest": b"GET /topics HTTP/1.0\r\n\r\n",
}


def behind_proxy(broker, protocol="PLAINTEXT"):
    """Adds the listeners in `ports`. The proxy is to listen on those in `fronts`."""
    broker.ports, broker.fronts = ({name: free_port() for name in REQUESTS} for _ in range(2))
    at = {name: f"127.0.0.1:{port}" for name, port in broker.ports.items()}
    inside = "PLAINTEXT://" + broker.bootstrap
    broker.overrides |= {
        "listeners": f"{broker.overrides.get('listeners', inside)},OUT://{at['kafka']}",
        "advertised.listeners": f"{inside},OUT://127.0.0.1:{broker.fronts['kafka']}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUT:"
        + protocol,
        "ottla.mqtt.listeners": "tcp://" + at["mqtt"],
        "ottla.http.listener": at["http"],
        "ottla.schema.registry.listener": at["registry"],
        "ottla.rest.proxy.listener": at["rest"],
        LISTENERS: "out,MQTT_TCP,HTTP,SCHEMA_REGISTRY,REST_PROXY",
        TRUSTED: "2001:db8::1, 127.0.0.8/30",
    }
    return broker


@contextmanager
def haproxy(brokers, option):
    """It inherits listening sockets, so clients need not wait for its start."""
    text = "global\n maxconn 200\ndefaults\n mode tcp\n retries 0\n"
    text += "".join(f" timeout {kind} 2m\n" for kind in ("connect", "client", "server"))
    with ExitStack() as stack:
        fds = []
        for broker in brokers:
            for name, port in broker.ports.items():
                front = socket.create_server(("127.0.0.1", broker.fronts[name]))
                fds.append(stack.enter_context(front).fileno())
                text += f"listen l{port}\n bind fd@{fds[-1]}\n"
                text += f" server s 127.0.0.1:{port} source {PROXY} {option}\n"
        path = Path(stack.enter_context(tempfile.TemporaryDirectory()), "haproxy.cfg")
        path.write_text(text)
        words = [debian_packages.program("usr/sbin/haproxy", "haproxy"), "-db", "-f", path]
        process = stack.enter_context(subprocess.Popen(words, pass_fds=fds, preexec_fn=on_leash()))
        stack.callback(process.kill)
        yield


def dial(port, source=PROXY):
    stream = socket.create_connection(("127.0.0.1", port), 60, (source, 0))
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return stream


def responds(stream, *parts):
    with suppress(ConnectionError):
        for part in parts:
            stream.sendall(part)
        return stream.recv(4096) != b""
    return False


def v1(host, port=7):
    return f"PROXY TCP{6 if ':' in host else 4} {host} {host} {port} 1\r\n".encode()


def v2(host, port=7, extra=b""):
    address = ipaddress.ip_address(host).packed
    body = address + bytes(len(address)) + struct.pack(">HH", port, 1) + extra
    return SIGNATURE + struct.pack(">BBH", 0x21, 0x21 if ":" in host else 0x11, len(body)) + body


def acls_tell_hosts_apart(option, authority=None):
    settings = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
    }
    context, secure = None, ()
    if authority is not None:
        settings["ssl.keystore.location"] = authority.issue("broker").pem
        settings["ottla.http.listener.name"] = "OUT"
        context = authority.client_context()
        secure = ("-Xsecurity.protocol=ssl", "-Xssl.ca.location=" + authority.certificate)
    broker = behind_proxy(Broker(settings), "SSL" if context else "PLAINTEXT")
    with broker, haproxy([broker], option), Client(broker.port) as second:
        allow = ("--bootstrap-server", broker.bootstrap, "--add", "--allow-principal", "User:*")
        for topic, host in (("first", "127.0.0.1"), ("second", "127.0.0.2")):
            second.create_topic(topic)
            run_ottla("kafka-acls", *allow, "--allow-host", host, "--topic", topic)
        first = (f"127.0.0.1:{broker.fronts['kafka']}", *secure)
        kcat(*first, "-P", "-t", "first", lines=["one"])
        assert kcat(*first, "-C", "-t", "first", "-e", "-q") == ["one"]
        assert "Topic authorization failed" in str(kcat(*first, "-L", "-t", "second"))
        second.close()
        second.socket = dial(broker.fronts["kafka"], "127.0.0.2")
        address = "{}:{}".format(*second.socket.getsockname())
        if context:
            second.socket = context.wrap_socket(second.socket, server_hostname="localhost")
        assert second.produce("second", 0, batch([b"two"]))[0] == 0
        assert second.produce("first", 0, batch([b"two"]))[0] == TOPIC_AUTHORIZATION_FAILED
        wait_log(broker, address)
        api = Api(broker.fronts["http"], context=context)
        for api.source, topic in (("127.0.0.1", "first"), ("127.0.0.2", "second")):
            assert [one["name"] for one in api.items("/topics")] == [topic]
        with dial(broker.fronts["mqtt"], "127.0.0.3") as device:
            assert responds(device, REQUESTS["mqtt"])
            assert "127.0.0.3" in str(api.items("/mqtt/clients"))
        assert "127.0.0.2" in str(api.items("/clients")) and PROXY not in broker.log()


@cases.tag("ci")
def test_an_acl_tells_two_hosts_apart_behind_haproxy():
    with tempfile.TemporaryDirectory() as folder:
        for authority in (None, Authority(folder)):
            for option in ("send-proxy", "send-proxy-v2 proxy-v2-options crc32c"):
                acls_tell_hosts_apart(option, authority)


@cases.tag("ci")
def test_transactions_go_through_haproxy_during_a_rolling_restart():
    cluster = Cluster(3, {"group.initial.rebalance.delay.ms": 0})
    brokers = [behind_proxy(cluster[node]) for node in (1, 2, 3)]
    with cluster, haproxy(brokers, "send-proxy-v2"):
        servers = ",".join(f"127.0.0.1:{one.fronts['kafka']}" for one in brokers)
        cluster.create_topic("t", 1, 3)
        for node in (1, 2, 3):
            with dial(cluster[node].ports["kafka"]), dial(cluster[node].ports["http"]):
                kcat(servers, "-P", "-t", "t", "-m60", "-Xtransactional.id=x", lines=[str(node)])
                cluster.restart(node)
            cluster.wait_brokers(3)
        assert kcat(servers, "-G", "g", "-o", "beginning", "-c3", "-q", "t") == ["1", "2", "3"]


def test_a_missing_wrong_slow_or_untrusted_header_closes_the_connection():
    good = v2("192.0.2.1")
    wrong = [
        b"",
        v1("192.0.2.256"),
        v1("192.0.2.1", 65536),
        v1("192.0.2.1", -1),
        b"PROXY " + b"x" * 101,
    ]
    wrong += [v1("::1").replace(b"6", b"4"), v1("::1").replace(b"\r", b""), v1("::1", "1 1")]
    wrong += [
        good[:at] + bytes([byte]) + good[at + 1 :]
        for at, byte in ((12, 0x22), (13, 0x12), (14, 16), (15, 11))
    ]
    unnamed = [b"PROXY UNKNOWN\r\n", SIGNATURE + b"\x20\0\0\0"]
    with behind_proxy(Broker()) as broker, ExitStack() as stack:
        slow = [stack.enter_context(dial(port)) for port in broker.ports.values()]
        for stream in slow:
            stream.sendall(good[:-1])
        for name, port in broker.ports.items():
            for header in (good, *unnamed, *wrong):
                with dial(port) as stream:
                    assert responds(stream, header + REQUESTS[name]) == (header not in wrong), (
                        name,
                        header,
                    )
            with dial(port, "127.0.0.12") as stream:
                assert not responds(stream, good + REQUESTS[name]), name
        assert not any(map(responds, slow))
        for reason in ("not in " + TRUSTED, "a valid PROXY", "has not arrived"):
            wait_log(broker, reason)
        silent = [stack.enter_context(dial(broker.ports["kafka"])) for _ in range(300)]
        assert responds(silent[-1], good + REQUESTS["kafka"]) and not responds(silent[0])
        wait_log(broker, "Closing the oldest")


def test_an_http_health_check_must_match_the_listener():
    for listeners, statuses in (("OUT", [b"400", b"200"]), ("OUT,HTTP", [b"200", None])):
        broker = behind_proxy(Broker())
        broker.overrides[LISTENERS] = listeners
        with broker:
            for header, status in zip((v1("192.0.2.1"), b""), statuses, strict=True):
                with dial(broker.ports["http"]) as stream:
                    request = header + b"GET /health/ready HTTP/1.0\r\n\r\n"
                    if status is None:
                        assert not responds(stream, request)
                        wait_log(broker, "a valid PROXY")
                    else:
                        stream.sendall(request)
                        assert stream.recv(4096).split()[1] == status, listeners


def test_limits_count_the_clients_address_however_the_header_is_split():
    chance = random.Random(1)
    limits = {
        "max.connections.per.ip": 1,
        "max.connections.per.ip.overrides": "127.0.0.1:99,192.0.2.1:99",
    }
    with behind_proxy(Broker(limits)) as broker, ExitStack() as stack:

        def admits(header):
            data = header + REQUESTS["kafka"]
            cuts = [0, *sorted(chance.sample(range(1, len(data)), 3)), len(data)]
            stream = stack.enter_context(dial(broker.ports["kafka"]))
            for start, end in zip(cuts[:-2], cuts[1:-1], strict=True):
                with suppress(ConnectionError):
                    stream.sendall(data[start:end])
                assert answers(broker.port, 60)  # the broker has had a turn
            return responds(stream, data[cuts[-2] :])

        for _ in range(30):
            host = str(ipaddress.ip_address(chance.randbytes(chance.choice([4, 16]))))
            headers = [v1(host), v2(host, 8, bytes(chance.choice([0, 7, 4044])))]
            chance.shuffle(headers)
            assert [admits(header) for header in headers] == [True, False], host
        assert admits(v1("192.0.2.2")) and not admits(v2("::ffff:192.0.2.2"))
        quota = ("--alter", "--ip", "192.0.2.1", "--add-config", "connection_creation_rate=1")
        run_ottla("kafka-configs", "--bootstrap-server", broker.bootstrap, *quota)
        until("the quota", lambda: not admits(v1("192.0.2.1")))
        assert "192.0.2.1:7: connection_creation_rate" in broker.log() and admits(v1("192.0.2.3"))


def test_wrong_settings_stop_the_start():
    for key, value, message in (
        (TRUSTED, "", "Set both"),
        (LISTENERS, "", "Set both"),
        (TRUSTED, "proxy.example", "no IP address"),
        (TRUSTED, "10.0.0.0/33", "no IP address"),
        (LISTENERS, "OUT,MQTT_TLS", "MQTT_TLS is no listener"),
        (LISTENERS, "PLAINTEXT", "where nodes connect"),
    ):
        broker = behind_proxy(Broker())
        broker.overrides[key] = value
        assert message in run_ottla(*broker.command()[1:], status=1).stderr
        broker.close()


if __name__ == "__main__":
    cases.main("cluster", globals())
