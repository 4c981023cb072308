#!/usr/bin/env python3
"""The Helm chart on Kubernetes with three kubelets. All cases share one cluster."""

import json
import os
import re
import socket
import ssl
import sys
import time
from pathlib import Path

import chart_clients
import engine
import kubernetes
import nodes
from chart_clients import Load
from chart_release import NODE_PORTS, ODD, ON, WAIT, Release, image, is_broker
from kubernetes import CHART, api, helm, until

sys.path.append(os.path.join(engine.TOP, "tests", "upgrade"))

import cases
import releases
from format_level import FORMAT_LEVEL
from identity_providers import AUDIENCE, ISSUER, SigningKey
from kcat import kcat
from pyyaml import yaml

RELEASE_0_7_0 = releases.BY_VERSION["0.7.0"]
OLD_IMAGE, NEXT_IMAGE = "localhost/ottla:0.7.0", "localhost/ottla:next"
ORDERS = {"topics": [{"name": "orders", "partitions": 12}]}
ADMIN = ("-Xsasl.mechanism=SCRAM-SHA-512", "-Xsasl.username=admin", "-Xsasl.password=secret")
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
PROXIED = {**ON, "type": "ClusterIP", "host": "kafka-{id}.example.test", "port": 443}
VARIANTS = [
    {},
    {"replicas": 1, "rack": {"enabled": False}, "balance": {"enabled": False}},
    {"replicas": 7, "voters": 5, "spread": {"zones": "required", "nodes": "required"}},
    {**TLS, "serviceMonitor": {**ON, "labels": {"release": "prometheus"}}},
    {**SASL, "serviceMonitor": ON, "mqtt": {**ON, "serviceType": "LoadBalancer"}},
    EVERYTHING,
    yaml.safe_load(Path(engine.TOP, "tests/lint/usual-values.yaml").read_text()),
    {"external": {**ON, **BALANCER, "annotations": {"hostname": "k{id}.example.com"}}},
    {"external": PROXIED, "rack": {"fetchFromFollower": True}},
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
    kubernetes.start()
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


def test_restarts_and_upgrades_lose_nothing():
    with Release("restarts", ORDERS, dns_ttl_s=30) as release:
        release.apply()
        racks = {number: row["rack"] for number, row in release.brokers().items()}
        assert racks == {number: release.node(number).zone for number in range(3)}
        assert len(set(racks.values())) == 3, racks
        with Load(release) as load:
            load.flows()
            for pods in (["ottla-1"], ["--all"]):
                release.kubectl("delete", "pods", *pods)
                release.wait_until_ready()
                load.flows()

            old, release.min_ready = release.uids(), 3
            release.apply(image=image(NEXT_IMAGE), config={"log.retention.ms": 86400000})
            assert not old & release.uids()
            assert "86400000" in release.ottla("topic", "describe", "orders", "--all")

            old = release.uids()
            release.apply(options=["--no-hooks"], config={"num.partitions": "many"})
            until("a failed pod", lambda: release.crashes)
            until("its reason", lambda: "num.partitions" in json.dumps(release.pods().get(2)))
            load.flows()
            release.roll_back()
            assert len(old & release.uids()) == 2 and release.min_ready == 2
            release.crashes.remove("ottla-2")


def test_scaling_fills_and_drains_a_broker():
    config = {"ottla.balance.interval.ms": 1000, "ottla.balance.min.bytes": 0}
    config["ottla.balance.disk.percent"] = 100  # however full this machine is
    with Release("scaling", {"config": config, **ORDERS}) as release:
        release.apply()
        first = release.uids()
        with Load(release) as load:
            load.flows()
            # The second round has the same broker id and volume.
            for shrink in (lambda: release.apply(replicas=3), release.roll_back):
                release.apply(replicas=4)
                until("replicas on the new broker", lambda: release.brokers()[3]["size_bytes"] > 0)
                shrink()
                brokers = release.brokers()
                assert list(brokers) == [0, 1, 2], brokers
                assert len({row["replicas"] for row in brokers.values()}) == 1, brokers
                until("the end of the fourth pod", lambda: release.uids() == first)


def test_a_node_loses_power():
    with Release("power", ORDERS) as release:
        release.apply()
        by_node = {release.node(number): number for number in range(3)}
        survivor, victim = by_node[nodes.NODES[0]], by_node[nodes.NODES[2]]
        bootstrap = f"{release.ip(survivor)}:9092"

        def leaders():
            (topic,) = json.loads(kcat(bootstrap, "-L", "-J", "-t", "orders")[0])["topics"]
            return {one["leader"] for one in topic["partitions"]}

        with Load(release) as load:
            load.flows()
            nodes.NODES[2].power_off()
            try:
                until("new leaders", lambda: leaders() == {0, 1, 2} - {victim})
                kcat(bootstrap, "-P", "-t", "meanwhile", lines=["written"])
                release.wait_until_ready(2)
            finally:
                nodes.NODES[2].power_on()
            release.wait_until_ready()
            load.flows()
        assert release.ottla("consume", "meanwhile", "-e", pod=victim) == "written\n"
        release.crashes.discard(f"ottla-{victim}")


def is_running(release, number):
    (status,) = release.pods()[number]["status"]["containerStatuses"]
    return "running" in status["state"]


def test_no_broker_stops_while_dns_is_down():
    with Release("dns", ORDERS) as release:
        release.apply()
        old = release.uids()
        with Load(release) as load:
            load.flows()
            with release.dns.outage():
                release.kubectl("delete", "pod", "ottla-2", "--wait=false")
                time.sleep(25)
                load.flows()
                assert release.uids() == old and is_running(release, 2)
            until("the waiting pod's end", lambda: len(release.uids() & old) == 2)
            release.wait_until_ready()


def test_a_majority_stays_while_a_node_is_drained():
    with Release("drain", ORDERS) as release:
        release.apply()
        node = release.node(1).name
        with Load(release) as load:
            load.flows()
            try:
                release.kubectl("drain", node, "--delete-emptydir-data")  # its volume stays there
                until("the disruption budget", lambda: release.evict(2) == 429)
                assert "not healthy" in release.apply(check=False, podAnnotations={"next": "one"})
                needed = release.pods()[2]["metadata"]["uid"]
                release.kubectl("delete", "pod", "ottla-2", "--wait=false")
                time.sleep(75)  # longer than the hook waits among terminating pods
                load.flows()
                with release.dns.outage():  # must not look like an uninstall
                    time.sleep(15)
                    load.flows()
                assert needed in release.uids() and is_running(release, 2)
                claim = "persistentvolumeclaims/data-ottla-1"
                volume = release.api(claim)["spec"]["volumeName"]
                release.kubectl("delete", claim, "pod/ottla-1")
                until("the waiting pod's end", lambda: needed not in release.uids())
                release.wait_until_ready()
            finally:
                release.kubectl("uncordon", node)
            assert release.api(claim)["spec"]["volumeName"] != volume
            assert release.brokers()[1]["size_bytes"] > 0
            assert re.search(r"Healthy +yes", release.ottla("cluster", "status"))
            until("an allowed disruption", lambda: release.evict(2) == 201)


def test_no_pod_waits_for_one_that_is_gone_for_good():
    def stop_one():
        """When all stop at once, one is usually first. This makes that certain."""
        release.kubectl("scale", "statefulset", "ottla", "--replicas=2")
        until("two pods", lambda: len(release.pods()) == 2)

    with Release("ends", ORDERS, dns_ttl_s=30) as release:
        release.apply()
        release.ottla("produce", "orders", "kept")
        stop_one()
        helm("uninstall", "ottla", "-n", "ends")
        release.wait_until_empty()

        release.apply()
        old = release.uids()
        stop_one()
        helm("uninstall", "ottla", "-n", "ends")
        release.apply()  # at once
        until("new pods", lambda: not old & release.uids())
        release.wait_until_ready()

        stop_one()
        release.kubectl("scale", "statefulset", "ottla", "--replicas=0")
        release.wait_until_empty()
        release.kubectl("scale", "statefulset", "ottla", "--replicas=3")
        release.wait_until_ready()
        assert release.ottla("consume", "orders", "-e") == "kept\n"

        stop_one()
        release.kubectl("delete", "namespace", "ends", "--wait=false")
        release.wait_until_empty()


def mqtt_code(release, user, password):
    def text(value):
        return len(value).to_bytes(2, "big") + value

    body = text(b"MQTT") + b"\x04\xc2\0\0" + text(b"id") + text(user) + text(password)
    context = ssl.create_default_context(cafile=release.ca)
    plain = socket.create_connection((release.host.replace("ottla", "ottla-mqtt", 1), 8883), 60)
    with context.wrap_socket(plain, server_hostname=release.host) as connection:
        connection.sendall(bytes([0x10, len(body)]) + body)
        return connection.recv(4)[3]


def test_a_secured_cluster_with_every_feature():
    with Release("secured", EVERYTHING) as release:
        nodes.empty_store()
        release.claim_store()
        release.apply()
        login = ("security.protocol=sasl_ssl", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=shop")
        login += ("sasl.password=" + ODD, "ssl.ca.location=" + release.ca)
        shop = (NODE_PORTS, *("-X" + one for one in login))
        kcat(*shop, "-P", "-t", "orders", lines=["hello"])
        assert kcat(*shop, "-o", "beginning", "-c1", "-G", ODD, "orders") == ["hello"]
        denied = engine.run("kcat", "-b", *shop, "-P", "-t", "private", stdin="x\n", check=False)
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

        old = release.uids()
        release.api("secrets/certificate", {"stringData": release.new_certificate()}, "PATCH")
        for pod in range(3):
            until("the renewal", lambda n=pod: release.status_of("/health/ready", pod=n) == 200)
        assert kcat(*shop, "-C", "-t", "orders", "-e", "-q") == ["hello"]

        release.api("secrets/passwords", {"stringData": {"admin": "new"}}, "PATCH")
        orders = {"name": "orders", "partitions": 4, "config": {"cleanup.policy": "compact,delete"}}
        release.apply(topics=[orders])
        assert release.status_of("/metrics", "-u", "admin:new") == 200
        assert "compact,delete" in release.ottla("topic", "describe", "orders")
        assert "with 4 partitions" in "".join(kcat(*shop, "-L"))
        assert release.uids() == old


def test_a_service_account_and_a_company_group_log_in():
    write = [{"resource": "topic", "name": "orders", "operations": ["Write"]}]
    key = SigningKey(kubernetes.HOME, "company")
    server = f"https://{kubernetes.ADDRESS}"
    accounts = {"issuer": server, "jwksUrl": f"{server}:{kubernetes.PORT}/openid/v1/jwks"}
    company = {"issuer": ISSUER, "audience": AUDIENCE, "jwksUrl": "file:/company/keys"}
    company |= {"groupsClaim": "groups", "consoleClientId": "console"}
    values = {
        **TLS,
        **SASL,
        "replicas": 1,
        "topics": [{"name": "orders"}],
        "oauth": company | {"serviceAccounts": accounts},
        "users": [
            {"subject": "system:serviceaccount:accounts:ottla", "acls": write},
            {"group": "/shop/dev", "acls": write},
        ],
        "extraVolumes": [{"name": "company", "configMap": {"name": "company"}}],
        "extraVolumeMounts": [{"name": "company", "mountPath": "/company"}],
    }
    with Release("accounts", values) as release:
        keys = {"keys": json.dumps({"keys": [key.jwk]})}
        release.api("configmaps", {"metadata": {"name": "company"}, "data": keys})
        release.apply()
        login = (
            "security.protocol=SASL_SSL sasl.mechanism=OAUTHBEARER ssl.truststore.type=PEM "
            "ssl.truststore.location=/etc/ottla/tls/ca.crt sasl.oauthbearer.token.endpoint.url="
            "file:/etc/ottla/api/token"
        )
        tool = f"--command-config /run/ottla/own -b ottla-0.ottla-nodes.{release.host[6:]}:9092"
        script = f"printf '%s\\n' {login} >/run/ottla/own; echo hello | ottla produce orders {tool}"
        denied = release.execute("sh", "-c", f"{script}; ottla topic delete orders -y {tool}")
        assert "authoriz" in denied.lower(), denied
        assert "hello" in release.ottla("consume", "orders", "--from", "first", "-e")
        for groups, status in (["/shop/dev"], 200), (["/shop"], 403):
            header = "Authorization: Bearer " + key.token("ann", groups=groups)
            assert release.status_of("/api/v1/topics/orders", "-H", header) == status


def test_the_hooks_roll_back_under_the_brokers_account():
    def orders(partitions, retention_ms):
        config = {"retention.ms": retention_ms}
        return [{"name": "orders", "partitions": partitions, "config": config}]

    # The ids are such as OpenShift assigns.
    user = {"runAsUser": 1000680000, "runAsGroup": None, "fsGroup": 1000680000}
    values = {"replicas": 1, "podSecurityContext": user, "topics": orders(3, 86400000)}
    with Release("hooks", values) as release:
        release.apply()
        assert release.execute("id", "-u") == "1000680000\n"
        release.api("serviceaccounts/ottla", {"imagePullSecrets": [{"name": "pull"}]}, "PATCH")
        earlier = set(release.seen)
        release.apply(topics=orders(6, 3600000))
        assert "3600000" in release.ottla("topic", "describe", "orders")
        assert "keeps its 6" in release.roll_back()
        assert "86400000" in release.ottla("topic", "describe", "orders")
        assert 'topic "orders" with 6 partitions' in "".join(kcat(release.host, "-L"))
        hooks = [pod for uid, pod in release.seen.copy().items() if uid not in earlier]
        assert len(hooks) >= 4 and not any(map(is_broker, hooks))
        assert all(pod["spec"]["imagePullSecrets"] == [{"name": "pull"}] for pod in hooks)
        release.apply(serviceAccount={"name": "renamed"})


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
        assert "cannot change" in release.apply(check=False, replicas=3)
        release.apply(replicas=3, voters=1, topics=[{"name": "a.b", "replicationFactor": 3}])
        assert [row["replicas"] for row in release.brokers().values()] == [1] * 3
        assert release.ottla("consume", "a.b", "-e") == "hello\n"


def test_a_small_broker_takes_more_than_its_memory():
    size = {"cpu": "500m", "memory": "128Mi"}
    values = {"replicas": 1, "resources": {"requests": size, "limits": size}, **ORDERS}
    with Release("small", values) as release:
        release.apply()
        limit = release.execute("cat", "/sys/fs/cgroup/memory/memory.limit_in_bytes")
        assert int(limit) == 128 << 20
        for _ in range(10):
            kcat(release.host, "-P", "-t", "orders", lines=["x" * 10000] * 4000)
        words = ("kcat", "-b", release.host, "-C", "-t", "orders", "-e", "-q", "-f", "%S\n")
        sizes = engine.run(*words, timeout_s=kubernetes.DEADLINE_S).stdout.split()
        assert sizes == ["10000"] * 40000, len(sizes)


def test_one_proxy_routes_by_tls_name():
    headers = {"proxyProtocol": {"listeners": ["external"], "trusted": ["0.0.0.0/0"]}}
    with Release("proxied", {**TLS, **SASL, **ORDERS, **headers, "external": PROXIED}) as release:
        release.apply()
        secured = ("-Xsecurity.protocol=sasl_ssl", "-Xssl.ca.location=" + release.ca, *ADMIN)
        client = ("kafka-0.example.test:443", *secured)
        with chart_clients.proxy(release):
            found = json.loads(kcat(*client, "-L", "-J", "-t", "orders")[0])
            names = {one["id"]: one["name"] for one in found["brokers"]}
            assert names == {number: f"kafka-{number}.example.test:443" for number in range(3)}
            assert {one["leader"] for one in found["topics"][0]["partitions"]} == {0, 1, 2}
            keys = [str(number) for number in range(1000)]
            kcat(*client, "-P", "-t", "orders", "-K:", lines=[key + ":x" for key in keys])
            read = kcat(*client, "-o", "beginning", "-c1000", "-f", "%k\n", "-G", "all", "orders")
            assert sorted(read, key=int) == keys


def test_a_consumer_fetches_from_the_follower_in_its_zone():
    def metric(number, name):
        page = engine.run("curl", "-sf", f"http://{release.ip(number)}:9404/metrics").stdout
        return sum(map(float, re.findall(name + r'\{.*topic="near".*\} (\S+)', page)))

    def senders(*options):
        before = [metric(number, "bytesout_total") for number in range(3)]
        assert kcat(release.host, "-C", "-t", "near", "-e", "-q", *options) == lines
        return [n for n in range(3) if metric(n, "bytesout_total") > before[n]]

    values = {"rack": {"fetchFromFollower": True}, "topics": [{"name": "near", "partitions": 1}]}
    with Release("zones", values) as release:
        release.apply()
        lines = [f"{number:0100}" for number in range(1000)]
        kcat(release.host, "-P", "-t", "near", lines=lines)
        until("every replica", lambda: all(metric(n, "logendoffset") == 1000 for n in range(3)))
        (topic,) = json.loads(kcat(release.host, "-L", "-J", "-t", "near")[0])["topics"]
        assert senders() == [topic["partitions"][0]["leader"]]
        for number in range(3):
            assert senders("-Xclient.rack=" + release.node(number).zone) == [number]


def records(*options):
    words = ("kcat", "-b", NODE_PORTS, "-C", "-t", "orders", "-e", "-q", *options)
    return engine.run(*words, check=False).stdout.split()


def use_chart_of_0_7_0(release):
    export = f"git archive {RELEASE_0_7_0.commit}:packaging/helm | tar -x -C {release.home}"
    engine.run("sh", "-c", export, cwd=engine.TOP)
    release.chart = str(release.home / "ottla")


def test_release_0_7_0_is_upgraded_and_gets_tls_and_sasl():
    values = {"image": image(OLD_IMAGE), "external": ON, "topics": [{"name": "orders"}]}
    with Release("upgrade", values) as release:
        use_chart_of_0_7_0(release)
        release.apply()
        release.ottla("produce", "orders", "kept")
        release.chart, release.min_ready = CHART, 3
        assert "empty volumes" in release.apply(check=False, fullnameOverride="kafka")
        assert "listeners.internal.protocol" in release.apply(check=False, **TLS, **SASL)
        listeners = dict.fromkeys(("internal", "client"), {"protocol": "PLAINTEXT"})
        reuse = (*WAIT, "--reuse-values")
        release.apply(options=reuse, **TLS, **SASL, listeners=listeners)  # still the old image
        trust = "-Xssl.ca.location=" + release.ca
        assert records("-Xsecurity.protocol=sasl_ssl", trust, *ADMIN) == ["kept"]
        assert "kept" not in records()
        assert '"orders"' in "".join(kcat(release.host, "-L"))
        page = engine.run("curl", "-s", f"http://{release.host}:9404/").stdout
        assert "a Kafka listener uses TLS" in page, page
        changed = {"client": {"protocol": "SASL_SSL"}, "external": {"protocol": "SASL_PLAINTEXT"}}
        release.apply(image=image(engine.IMAGE), listeners=listeners | changed)
        assert records("-Xsecurity.protocol=sasl_plaintext", *ADMIN) == ["kept"]
        assert release.status_of("/api/v1/topics") == 401
        assert release.status_of("/api/v1/topics", "-u", "admin:secret") == 200
        assert release.min_ready == 2


def test_helm_rolls_back_to_release_0_7_0():
    def levels():
        found = json.loads(release.ottla("cluster", "upgrade", "--json"))
        return found["level"], [one["max_level"] for one in found["brokers"]]

    with Release("rollback", {"image": image(OLD_IMAGE), **ORDERS}) as release:
        use_chart_of_0_7_0(release)
        release.apply()
        release.chart = CHART
        with Load(release) as load:
            load.flows()
            release.apply(image=image(engine.IMAGE))
            assert levels() == (10, [FORMAT_LEVEL] * 3)
            load.flows()
            release.roll_back()
            for number in range(3):
                assert "ottla 0.7.0" in release.execute("ottla", "--version", pod=number)
            load.flows()
            release.apply()
            assert levels() == (10, [FORMAT_LEVEL] * 3)


def test_a_new_cluster_is_restored_from_a_backup():
    values = {**SASL, "external": ON, "store": {"claim": "store"}, "topics": [{"name": "orders"}]}
    by_certificate = {**TLS, "sasl": SASL["sasl"] | {"superUsers": ["CN=test"]}}
    by_certificate["listeners"] = {"internal": {"protocol": "SSL"}}
    with Release("lost", values | by_certificate) as release:
        nodes.empty_store()
        release.claim_store()
        release.apply()
        release.ottla("produce", "orders", "saved")
        assert "Created backup" in release.ottla("backup", "create")
    with Release("restored", values) as release:
        release.claim_store()
        release.apply(restore=ON)
        assert not json.loads(release.ottla("backup", "status", "--json"))["restores"]
        assert records("-Xsecurity.protocol=sasl_plaintext", *ADMIN) == ["saved"]


def kernel_settings():
    """Those that a kubelet or kube-proxy changes on a machine of its own."""
    names = "vm/overcommit_memory vm/panic_on_oom kernel/panic* kernel/keys/root_max*".split()
    files = [file for name in names for file in Path("/proc/sys").glob(name)]
    files += Path("/sys/module").glob("nf_conntrack/parameters/hashsize")
    return {file: file.read_text() for file in files}


def test_the_machine_keeps_its_kernel_settings():
    nodes.start()
    assert len(SETTINGS) >= 4 and SETTINGS.items() <= kernel_settings().items()


def prepare():
    chart_clients.haproxy()
    engine.podman("tag", engine.IMAGE, NEXT_IMAGE)
    engine.build_with_binary(OLD_IMAGE, binary=RELEASE_0_7_0.binary())
    nodes.install(engine.IMAGE, NEXT_IMAGE, OLD_IMAGE)


if __name__ == "__main__":
    SETTINGS = kernel_settings()
    engine.start(prepare)
    cases.main(engine.LAYER, globals())
