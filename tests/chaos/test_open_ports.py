#!/usr/bin/env python3
"""Where clients need a login, no port of a node gives more than health checks and totals without
one. Each case lists the ports that the process has opened, and tries every route and protocol on
them. The script has a network namespace of its own, so that nodes can take their default ports."""

import contextlib
import functools
import http.client
import os
import re
import socket
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))

import network

import cases
import recipes
from client import Client, wait_for
from image_nodes import Stack
from leash import on_leash
from ottla import BINARY, TOP, free_port
from redpanda_admin import SASL, send
from sasl import plain_users
from secured_nodes import World, formatted_nodes

TOPIC = "layoffs"
PUBLIC = re.compile(
    r"/|/metrics|/public_metrics|/health/.*|/v1/(status/ready|brokers.*|cluster/.*|cluster_config"
    r"|features/.*|node_config|partitions/redpanda/controller/0)"
)
CONNECT = b"\x10\x0d\x00\x04MQTT\x04\x02\x00\x3c\x00\x01a"
LOGIN = {
    "KAFKA_LISTENERS": "SASL_PLAINTEXT://:9092",
    "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN",
    "KAFKA_SASL_JAAS_CONFIG": plain_users("admin"),
}
FAMILIES = {
    "apache/kafka": (("server",), LOGIN),
    "with all services": (
        ("server",),
        LOGIN
        | {
            "KAFKA_OTTLA_MQTT_LISTENERS": "tcp://:1883",
            "KAFKA_OTTLA_SCHEMA_REGISTRY_LISTENER": ":8081",
            "KAFKA_OTTLA_REST_PROXY_LISTENER": ":8082",
        },
    ),
    "bitnami": (
        ("server",),
        {
            "KAFKA_CFG_LISTENERS": "CLIENT://:9092",
            "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "CLIENT:SASL_PLAINTEXT",
            "KAFKA_CFG_INTER_BROKER_LISTENER_NAME": "CLIENT",
            "KAFKA_CLIENT_PASSWORDS": "secret",
        },
    ),
    "redpanda": (
        ("redpanda", "start", *SASL),
        {
            "RP_BOOTSTRAP_USER": "admin:secret",
            "KAFKA_OTTLA_SCHEMA_REGISTRY_LISTENER": ":8081",
            "KAFKA_OTTLA_REST_PROXY_LISTENER": ":8082",
        },
    ),
}


def require_namespace():
    try:
        network.require_namespace()
    except network.Unavailable as why:
        raise cases.Skip(str(why)) from why


@functools.cache
def routes():
    """(method, path) of every service, with each prefix that a port may have."""
    found = {("GET", path) for path in ("/", "/metrics", "/public_metrics", "/health/ready")}
    folders = (Path(TOP, "features", name) for name in ("http_api", "registry", "rest_proxy"))
    for source in (source for folder in folders for source in folder.rglob("*.c")):
        text = source.read_text()
        for name, path in reversed(re.findall(r'^#define (\w+) (.*"/.*)$', text, re.M)):
            text = re.sub(rf"\b{name}\b", path, text)
        text = text.replace('" "', "")
        listed = re.findall(r'\{"(/[^" ]*)",\s*"([A-Z, ]+)"', text)
        listed += [(path, method) for method, path in re.findall(r'\{"([A-Z]+) (/[^" ]*)"', text)]
        for path, methods in listed:
            for prefix in ("", "/api/v1" if "http_api" in source.parts else "/registry"):
                target = prefix + re.sub(r"\*|\{\w+\}", TOPIC, path)
                found |= {(method, target) for method in methods.split(", ")}
    assert len(found) > 350, len(found)
    return sorted(found)


def addresses(process):
    """{port: hosts} of its listening sockets."""
    listed = subprocess.check_output(["ss", "-Hltnp"], text=True).splitlines()
    found = {}
    for line in listed:
        if f"pid={process.pid}," in line:
            host, _, port = line.split()[3].rpartition(":")
            found.setdefault(int(port), set()).add(host)
    return found


def request(port, method, path):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as server:
        body = "{}" if method in ("POST", "PUT", "PATCH") else None
        server.request(method, path, body, {"Content-Type": "application/json"})
        response = server.getresponse()
        return response.status, response.read().decode(errors="replace")


def http_doors(port):
    for method, path in routes():
        status, text = request(port, method, path)
        is_public = method == "GET" and PUBLIC.fullmatch(path)
        if (status < 400 and not is_public) or (status < 400 and TOPIC in text):
            yield f"{method} {path} on port {port}: {status} {text[:200]}"


def other_doors(port):
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    for wrap in (lambda plain: plain, context.wrap_socket):
        with contextlib.suppress(EOFError, ConnectionError, ssl.SSLError), Client(port) as client:
            client.socket = wrap(client.socket)
            yield f"Metadata on port {port}: {client.metadata()}"
        with (
            contextlib.suppress(ConnectionError, ssl.SSLError),
            wrap(socket.create_connection(("127.0.0.1", port), 60)) as device,
        ):
            device.sendall(CONNECT)
            if device.recv(4) == b"\x20\x02\x00\x00":
                yield f"MQTT on port {port}"


def doors(process, declared_open=()):
    ports = addresses(process).keys() - set(declared_open)
    assert ports
    for port in ports:
        try:
            request(port, "GET", "/health/live")
        except http.client.HTTPException, ConnectionError:
            yield from other_doors(port)
        else:
            yield from http_doors(port)


def container(stack, words, **env):
    node = stack.add(words, KAFKA_CREATE_TOPICS=TOPIC + ":1:1", **env)
    del node.env["KAFKA_OTTLA_HTTP_LISTENER"]
    return node.start().ready()


def test_the_image_opens_no_door_for_any_family():
    require_namespace()
    for name, (words, env) in FAMILIES.items():
        with Stack() as stack:
            node = container(stack, words, **env)
            assert f"Created topic {TOPIC}" in node.log(), name
            assert list(doors(node.process)) == [], name
            assert "Deleted topic" not in node.log(), name


def test_a_scrape_gets_names_with_the_login_of_the_api():
    require_namespace()
    url = "http://127.0.0.1:9404/metrics"
    with Stack() as stack:
        container(stack, ("server",), **LOGIN)
        status, text = send(url)
        assert status == 200 and "ottla_metrics_totals_only 1" in text and "ottla_ready 1" in text
        assert 'request="CreateTopics"' in text
        status, text = send(url, login="admin:admin-secret")
        assert status == 200 and TOPIC in text and "ottla_metrics_totals_only 0" in text
        assert send(url, login="admin:wrong")[0] == 401


def test_an_exporter_on_port_9404_serves_only_metrics():
    require_namespace()
    records = f"/api/v1/topics/{TOPIC}/records"
    for has_key in (False, True):
        with Stack() as stack:
            node = stack.add(KAFKA_CREATE_TOPICS=TOPIC + ":1:1", KAFKA_OTTLA_HTTP_LISTENER=":9404")
            rules = node.write("/rules.yml", "rules:\n- pattern: .*\n")
            node.env["KAFKA_OPTS"] = f"-javaagent:/jmx_prometheus_javaagent-0.20.0.jar=9404:{rules}"
            if not has_key:
                del node.env["KAFKA_OTTLA_HTTP_LISTENER"]
            node.start().ready()
            assert TOPIC in request(9404, "GET", "/metrics")[1]
            assert ("kafka_server" in request(9404, "GET", records)[1]) != has_key
            assert (request(9404, "DELETE", f"/api/v1/topics/{TOPIC}")[0] == 200) == has_key


def test_a_server_without_a_file_or_a_variable_binds_loopback():
    require_namespace()
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "server.properties").write_text("")
        for words, env, is_local in (
            ([], {}, True),
            ([], {"KAFKA_NUM_PARTITIONS": "2"}, False),
            (["server.properties"], {}, False),
            (["-o", "advertised.listeners=PLAINTEXT://broker:9092"], {}, False),
        ):
            command = [BINARY, "server", *words, "-o", f"log.dirs={folder}/data"]
            with subprocess.Popen(command, env=env, cwd=folder, preexec_fn=on_leash()) as server:
                try:
                    wait_for("the listener", lambda: 9092 in addresses(server))
                    assert (addresses(server)[9092] <= {"127.0.0.1", "[::1]"}) == is_local, words
                finally:
                    server.terminate()


def needs_login(node, listener):
    protocol = node.protocol(listener)
    has_certificate = protocol == "SSL" and node.value(listener, "ssl.client.auth") == "required"
    return protocol.startswith("SASL") or has_certificate


def check_recipe(world, recipe):
    """Each node also gets the ports of all services. False if its clients need no login."""
    nodes = formatted_nodes(world, recipe)
    first = nodes[0]
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.callback(node.close)
        for_clients = [one for one in first.ports if not first.is_for_controllers(one)]
        if not any(needs_login(first, one) for one in for_clients):
            return False
        Path(first.own_dir, "init.yaml").write_text(f"topics: [{{name: {TOPIC}}}]")
        has_sasl = any(first.protocol(one).startswith("SASL") for one in for_clients)
        first.overrides |= {
            "ottla.init.file": f"{first.own_dir}/init.yaml",
            "ottla.http.listener": f":{first.http_port}",
            "ottla.schema.registry.listener": f":{free_port()}",
            "ottla.rest.proxy.listener": f":{free_port()}",
            "ottla.mqtt.listeners": f"{'tcp' if has_sasl else 'tls'}://:{free_port()}",
        }
        for node in nodes:
            node.spawn()
        for node in nodes:
            node.wait_ready()
        wait_for("the topic", lambda: f"Created topic {TOPIC}" in first.log_tail(1000))
        declared = [port for one, port in first.ports.items() if not needs_login(first, one)]
        assert list(doors(first.process, declared)) == []
        return True


def check_recipes(found, least):
    require_namespace()
    distinct = {str(sorted(keys.items())): name for name, keys in found.items()}
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(World(folder)) as world:
        count = 0
        for name in distinct.values():
            print(name, flush=True)
            count += check_recipe(world, found[name])
    assert count >= least, count
    return f"{count} recipes"


@cases.tag("slow")
def test_no_recipe_of_the_manual_opens_a_door():
    return check_recipes(recipes.of_manual(), 15)


@cases.tag("slow")
def test_no_recipe_of_the_chart_opens_a_door():
    return check_recipes(recipes.of_chart(), 4)


def install_helm():
    if os.environ.get("OTTLA_TIER", "full") not in ("default", "ci"):
        recipes.render({})


if __name__ == "__main__":
    if "--list" not in sys.argv:
        network.enter(install_helm)
    cases.main("chaos", globals())
