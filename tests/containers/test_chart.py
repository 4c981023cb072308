#!/usr/bin/env python3
"""The Helm chart, installed by Helm on a real control plane, with its pods in Podman."""

import socket
import ssl
from pathlib import Path

import engine
import kubernetes
import yaml
from chart_release import BOOTSTRAP, ODD, ON, Release, until
from kubernetes import CHART, api, helm

import cases

TLS = {"tls": {"enabled": True, "secret": "certificate"}}
SASL = {"sasl": {"enabled": True, "secret": "passwords"}}
ACLS = [
    {"resource": "topic", "name": "orders", "operations": ["Read", "Write"]},
    {"resource": "group", "name": ODD, "pattern": "prefixed", "operations": ["Read"]},
]
EVERYTHING = {
    **TLS,
    **SASL,
    **dict.fromkeys(("external", "registry", "mqtt", "serviceMonitor"), ON),
    "users": [{"name": "shop", "acls": ACLS}],
    "topics": [{"name": "orders", "config": {"retention.ms": 86400000}}, {"name": "private"}],
    "store": {"claim": "store", "backupIntervalHours": 24},
}
BALANCER = {"type": "LoadBalancer", "host": "k{id}.example.com", "sourceRanges": ["10.0.0.0/8"]}
VARIANTS = [
    {},
    {"replicas": 1, "rack": {"enabled": False}, "balance": {"enabled": False}},
    {"replicas": 7, "voters": 5, "spread": {"zones": "required", "nodes": "required"}},
    {**TLS, "serviceMonitor": {**ON, "labels": {"release": "prometheus"}}},
    {**SASL, "serviceMonitor": ON, "mqtt": {**ON, "serviceType": "LoadBalancer"}},
    EVERYTHING,
    yaml.safe_load(Path(engine.TOP, "tests/lint/usual-values.yaml").read_text()),
    {"external": {**ON, **BALANCER, "annotations": {"hostname": "k{id}.example.com"}}},
    {"store": {"url": "s3://b/p", "region": "r", "endpoint": "http://s3", "secret": "keys"}},
    {
        "image": {"pullSecrets": ["pull"]},
        "storage": {"className": "fast", "size": "1Ti"},
        "podSecurityContext": {"runAsUser": None, "runAsGroup": None, "fsGroup": None},
        **dict.fromkeys(("podLabels", "podAnnotations", "nodeSelector"), {"team": "1"}),
        "tolerations": [{"operator": "Exists"}],
        "priorityClassName": "system-cluster-critical",
        "extraEnv": [{"name": "A", "value": "b"}],
        "extraVolumes": [{"name": "more", "emptyDir": {}}],
        "extraVolumeMounts": [{"name": "more", "mountPath": "/more"}],
    },
]


def test_the_api_server_accepts_every_variant():
    kubernetes.add_namespace("variants")
    accounts = "namespaces/variants/serviceaccounts"
    until("the default service account", lambda: api(accounts)["items"])
    for values in VARIANTS:
        helm("lint", "--strict", CHART, values=values)
        text = helm("template", "k" * 43, CHART, "-n", "variants", values=values).stdout
        for one in filter(None, yaml.safe_load_all(text)):
            path = "/api/v1" if one["apiVersion"] == "v1" else "/apis/" + one["apiVersion"]
            path += "/namespaces/variants" * ("namespace" in one["metadata"])
            api(f"{path}/{one['kind'].lower()}s?dryRun=All&fieldValidation=Strict", one)
            if "template" in one.get("spec", {}):  # only pods meet the restricted profile
                spec = one["spec"]["template"]["spec"] | {"serviceAccountName": "default"}
                spec["volumes"].append({"name": "data", "emptyDir": {}})
                pod = {"metadata": {"name": "pod"}, "spec": spec}
                api("namespaces/variants/pods?dryRun=All", pod)
    version = yaml.safe_load(Path(CHART, "Chart.yaml").read_text())["appVersion"]
    assert f"version: '{version}'" in Path(engine.TOP, "meson.build").read_text()


def mqtt_code(release, user, password):
    def text(value):
        return len(value).to_bytes(2, "big") + value

    body = text(b"MQTT") + b"\x04\xc2\0\0" + text(b"id") + text(user) + text(password)
    context = ssl.create_default_context(cafile=release.ca)
    plain = socket.create_connection((release.pod(0).ip, 8883), 60)
    with context.wrap_socket(plain, server_hostname=release.host) as connection:
        connection.sendall(bytes([0x10, len(body)]) + body)
        return connection.recv(4)[3]


def test_a_secured_cluster_with_every_feature():
    with Release("secured", EVERYTHING) as release:
        spec = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
        release.api("persistentvolumeclaims", {"metadata": {"name": "store"}, "spec": spec})
        release.apply()
        login = ("security.protocol=sasl_ssl", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=shop")
        login += ("sasl.password=" + ODD, "ssl.ca.location=" + release.ca)
        kcat = ("kcat", "-b", BOOTSTRAP, *("-X" + one for one in login))
        engine.run(*kcat, "-P", "-t", "orders", stdin="hello\n")
        assert "hello" in engine.run(*kcat, "-o", "beginning", "-c1", "-G", ODD, "orders").stdout
        denied = engine.run(*kcat, "-P", "-t", "private", stdin="x\n", check=False)
        assert "authorization failed" in denied.stdout
        for path, port in ("/metrics", 9404), ("/api/v1/topics", 9404), ("/subjects", 8081):
            assert release.status_of(path, port=port) == 401
            assert release.status_of(path, "-u", "admin:secret", port=port) == 200
        monitor = release.monitor()
        user = ":".join(release.selected(monitor["basicAuth"][k]) for k in ("username", "password"))
        assert release.status_of(monitor["path"], "-u", user) == 200
        assert mqtt_code(release, b"admin", b"wrong") != 0
        until("an MQTT session", lambda: mqtt_code(release, b"admin", b"secret") == 0)
        assert "Created backup" in release.ottla("backup", "create")
        assert "86400000" in release.ottla("topic", "describe", "orders")
        release.api("secrets/passwords", {"stringData": {"admin": "new"}}, "PATCH")
        orders = {"name": "orders", "partitions": 4, "config": {"cleanup.policy": "compact,delete"}}
        release.apply(topics=[orders], replicas=4)
        assert release.status_of("/metrics", "-u", "admin:new") == 200
        assert "compact,delete" in release.ottla("topic", "describe", "orders")
        assert "with 4 partitions" in engine.run(*kcat, "-L").stdout
        helm("rollback", "ottla", "-n", "secured", "--wait")
        assert list(release.brokers()) == [0, 1, 2]


def test_one_node_with_client_certificates():
    values = {**TLS, "replicas": 1, "serviceMonitor": ON, "topics": [{"name": "a.b"}]}
    with Release("single", values | {"rack": {"label": "missing"}}) as release:
        release.apply()
        release.ottla("produce", "a.b", "hello")
        assert release.brokers()[0]["rack"] is None
        tls = release.monitor()["tlsConfig"]
        client = Path(release.home, "client.pem")
        client.write_text(
            release.selected(tls["keySecret"]) + release.selected(tls["cert"]["secret"])
        )
        for path in "/metrics", "/api/v1/topics":
            assert release.status_of(path) in (401, 403)
            assert release.status_of(path, "--cert", str(client)) == 200
        renewed = kubernetes.make_certificate(release.home, release.names)
        renewed["ca.crt"] = renewed["tls.crt"]
        release.api("secrets/certificate", {"stringData": renewed}, "PATCH")
        release.pod(0).sync_volumes()
        until("the renewed certificate", lambda: release.status_of("/health/ready") == 200)
        assert "cannot change" in release.apply(check=False, replicas=3)
        release.apply(replicas=3, voters=1, topics=[{"name": "a.b", "replicationFactor": 3}])
        assert [row["replicas"] for row in release.brokers().values()] == [1] * 3
        assert release.ottla("consume", "a.b", "-e") == "hello\n"


if __name__ == "__main__":
    if engine.start(kubernetes.install):
        kubernetes.start()
    cases.main(engine.LAYER, globals())
