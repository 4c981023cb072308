#!/usr/bin/env python3
"""What Helm renders from the chart's values. The layer `containers` installs it."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import conda
from ottla import TOP
from pyyaml import yaml

ON = {"enabled": True}
TLS = {"tls": {**ON, "secret": "certificate"}}
SASL = {"sasl": {**ON, "secret": "passwords"}}
OAUTH = {"issuer": "https://login.example.com/", "audience": "kafka"}
PROXIED = {**ON, "type": "ClusterIP", "host": "kafka-{id}.example.com"}
BALANCED = {**PROXIED, "type": "LoadBalancer"}
CHART = "packaging/helm/ottla"
RELEASES = (
    "dd67d6515780aa3e8c95dbc045acfc40d37ebe54",
    "8c2a3f33c608faa862dc5a305e371ecd9db659ca",
    "7029478c586ef55a9b860950b836a9525a7100aa",
)
BLANK = re.compile(r"\bnull\b|<nil>|<no value>|[:,] [\]},]|(: |=)$")


def declared_open(listener):
    return {"listeners": {listener: {"protocol": "PLAINTEXT"}}}


MISTAKES = [
    ({"replica": 3}, "'replica'"),
    ({"replicaCount": 5, "replicas": 3}, "only one"),
    ({"replicas": 2}, "1 or at least 3"),
    ({"voters": 5}, "below voters"),
    ({"tls": ON}, "tls.secret"),
    ({"sasl": {"secret": "passwords"}}, "sasl.enabled"),
    ({"users": [{"name": "shop"}]}, "needs sasl.enabled"),
    ({"topics": [{"name": "a; b"}]}, "/topics/0/name"),
    ({"topics": [{"name": "a", "replicationFactor": 4}]}, "exceeds replicas"),
    ({"config": {"listeners": "PLAINTEXT://:1"}}, "may not set listeners"),
    ({**SASL, "config": {"ottla.http.listener.name": ""}}, "may not set"),
    ({"external": {**ON, "type": "LoadBalancer"}}, "external.host"),
    ({"external": {**ON, "type": "ClusterIP", "host": "kafka.example.com"}}, "with {id}"),
    ({"external": {**PROXIED, "sourceRanges": ["10.0.0.0/8"]}}, "needs external.type=LoadBalancer"),
    ({"external": {**PROXIED, "port": 65536}}, "/external/port"),
    ({"external": BALANCED}, "accept that with listeners.external.protocol"),
    ({"external": BALANCED, **declared_open("client")}, "listeners.external.protocol"),
    ({"service": {"type": "LoadBalancer"}}, "accept that with listeners.client.protocol"),
    ({"mqtt": {**ON, "serviceType": "LoadBalancer"}}, "mqtt.serviceType=LoadBalancer"),
    ({"external": {**ON, "port": 443}}, "external.firstNodePort"),
    ({"rack": {"enabled": False, "fetchFromFollower": True}}, "needs rack.enabled"),
    ({"rack": {"enabled": False, "leaders": ["a"]}}, "needs rack.enabled"),
    ({"store": {"backupIntervalHours": 1}}, "needs store.url"),
    ({"fullnameOverride": "a.b"}, "no dot"),
    ({"commonLabels": {"app.kubernetes.io/component": "broker"}}, "sets the label"),
    ({**SASL, "listeners": {"external": {"protocol": "SASL_SSL"}}}, "needs tls.enabled"),
    ({**TLS, **SASL, "listeners": {"internal": {"protocol": "SSL"}}}, "sasl.superUsers"),
    ({"storage": {"journal": ON}}, "need storage.journal.size"),
    ({"oauth": OAUTH}, "needs sasl.enabled"),
    ({**SASL, "oauth": {"groupsClaim": "groups"}}, "need oauth.issuer"),
    ({**SASL, "oauth": {"issuer": "https://login"}}, "needs oauth.audience"),
    ({**SASL, "oauth": OAUTH, "users": [{"group": "dev"}]}, "needs oauth.groupsClaim"),
    ({**SASL, "oauth": OAUTH, "users": [{"name": "a", "subject": "a"}]}, "needs one of"),
    ({**SASL, "users": [{"subject": "a"}]}, "needs oauth.issuer"),
    ({"proxyProtocol": {"trusted": ["10.0.0.0/8"]}}, "Set both"),
    ({"proxyProtocol": {"listeners": ["mqtt"], "trusted": ["::1"]}}, "needs mqtt.enabled"),
    ({"restore": ON}, "needs restore.url"),
    ({"restore": {"url": "s3://b"}}, "need restore.enabled"),
]


def template(values, chart=CHART):
    helm = conda.programs("kubernetes-helm==4.2.0") + "/helm"
    words = [helm, "template", "my", Path(TOP, chart), "--values", "-"]
    return subprocess.run(words, input=json.dumps(values), capture_output=True, text=True)


def render(values):
    """{KIND/NAME: object}"""
    done = template(values)
    assert done.returncode == 0, done.stderr
    objects = filter(None, yaml.safe_load_all(done.stdout))
    return {f"{one['kind']}/{one['metadata']['name']}": one for one in objects}


def settings(objects):
    lines = objects["ConfigMap/my-ottla"]["data"]["server.properties"].splitlines()
    return dict(line.split("=", 1) for line in lines if line)


def test_the_proxy_protocol_names_the_brokers_listeners():
    proxied = {"listeners": ["external", "mqtt", "registry"], "trusted": ["::1", "10.0.0.0/8"]}
    enabled = dict.fromkeys(proxied["listeners"], ON)
    found = settings(render({**TLS, **enabled, "proxyProtocol": proxied}))
    assert found["ottla.proxy.protocol.listeners"] == "EXTERNAL,MQTT_TLS,SCHEMA_REGISTRY"
    assert found["ottla.proxy.protocol.trusted"] == "::1,10.0.0.0/8"


def test_mistakes_are_named():
    for values, message in MISTAKES:
        done = template(values)
        assert done.returncode == 1 and message in done.stderr, (values, done.stderr)


def test_only_listeners_with_an_issuer_take_tokens():
    def with_tokens(oauth, **more):
        found = settings(render({**SASL, "external": ON, "oauth": oauth, **more}))
        keys = [key for key, value in found.items() if value.endswith(",OAUTHBEARER")]
        return found, [key.split(".")[2] for key in keys]

    accounts = {"serviceAccounts": {"issuer": "https://kubernetes"}}
    assert with_tokens({})[1] == []
    assert with_tokens(accounts)[1] == ["client"]
    assert with_tokens(OAUTH | accounts)[1] == ["client", "console", "external"]
    company = OAUTH | {"groupsClaim": "groups", "consoleClientId": "console"}
    found, listeners = with_tokens(company, sasl=SASL["sasl"] | {"superUsers": ["Group:ops", "a"]})
    assert listeners == ["client", "external"]
    assert found["super.users"] == "User:node;User:admin;Group:ops;User:a"
    url = "https://login.example.com/.well-known/openid-configuration"
    assert found["sasl.oauthbearer.jwks.endpoint.url"] == url
    assert found["ottla.http.oidc.client.id"] == "console"


def test_the_usual_values_reach_their_objects():
    values = yaml.safe_load(Path(__file__).with_name("usual-values.yaml").read_text())
    objects = render(values)
    kinds = {one["kind"] for one in objects.values()}
    assert kinds == {"ConfigMap", "Job", "Service", "StatefulSet"}, kinds
    brokers, job = objects["StatefulSet/kafka"], objects["Job/kafka-provision"]
    broker, hook = brokers["spec"]["template"], job["spec"]["template"]
    for one in (*objects.values(), broker, hook):
        assert one["metadata"]["labels"]["team"] == "1", one
        assert one["metadata"]["labels"]["app.kubernetes.io/name"] == "queue", one
        assert one["metadata"]["annotations"]["owner"] == "a: b", one
        assert ("mesh" in one["metadata"]["annotations"]) == (one is hook), one
        assert ("hook" in one["metadata"]["labels"]) == (one is hook), one
    for pod in (broker["spec"], hook["spec"]):
        main = pod["containers"][0]
        assert main["image"] == "mirror.example.com/ottla:1@" + values["image"]["digest"]
        assert main["securityContext"]["readOnlyRootFilesystem"] is False
        assert main["securityContext"]["capabilities"] == {"drop": ["ALL"]}
        assert pod["imagePullSecrets"] == [{"name": "own"}, {"name": "shared"}]
        assert pod["affinity"]["nodeAffinity"] == values["affinity"]["nodeAffinity"]
        assert (pod["schedulerName"], pod["serviceAccountName"]) == ("other", "existing")
    assert hook["spec"]["containers"][0]["resources"] == values["hooks"]["resources"]
    assert job["metadata"]["annotations"]["helm.sh/hook-weight"] == "5"
    pod = broker["spec"]
    assert brokers["spec"]["replicas"] == 5
    (spread,) = pod["topologySpreadConstraints"]
    assert (spread["maxSkew"], spread["labelSelector"]) == (2, brokers["spec"]["selector"])
    assert "podAntiAffinity" in pod["affinity"]
    names = [one["name"] for one in pod["initContainers"] + pod["containers"]]
    assert names == ["first", "rack", "ottla", "beside"]
    assert pod["containers"][0]["envFrom"] == values["extraEnvFrom"]
    service = objects["Service/kafka"]["spec"]
    assert (service["type"], service["ports"][0]["port"]) == ("NodePort", 29092)


def test_the_journal_volume_stays_mounted_while_the_journal_moves_back():
    for is_enabled in (True, False):
        journal = {"enabled": is_enabled, "size": "1Gi", "className": "fast"}
        objects = render({"storage": {"journal": journal}})
        spec = objects["StatefulSet/my-ottla"]["spec"]
        _, claim = spec["volumeClaimTemplates"]
        mount = {"name": claim["metadata"]["name"], "mountPath": "/journal"}
        assert mount in spec["template"]["spec"]["containers"][0]["volumeMounts"]
        assert claim["spec"]["storageClassName"] == "fast"
        assert claim["spec"]["resources"] == {"requests": {"storage": "1Gi"}}
        expected = "/journal/ottla" if is_enabled else None
        assert settings(objects).get("ottla.journal.dirs") == expected


def test_only_the_internal_protocol_is_fixed():
    def claims(objects):
        return objects["StatefulSet/my-ottla"]["spec"]["volumeClaimTemplates"]

    listeners = {"internal": {"protocol": "PLAINTEXT"}, "client": {"protocol": "SASL_PLAINTEXT"}}
    mixed = render({**TLS, **SASL, "listeners": listeners, "serviceMonitor": ON})
    secured = render({**TLS, **SASL, "listeners": {"client": {"protocol": "PLAINTEXT"}}})
    assert claims(mixed) == claims(render({})) != claims(secured)
    protocols = "CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTERNAL:SASL_SSL"
    assert settings(mixed)["listener.security.protocol.map"] == protocols
    assert settings(secured)["super.users"] == "User:node;User:admin"
    (endpoint,) = mixed["ServiceMonitor/my-ottla"]["spec"]["endpoints"]
    assert "basicAuth" in endpoint and "scheme" not in endpoint
    assert endpoint["relabelings"] == [{"targetLabel": "job", "replacement": "default/my-ottla"}]


def test_the_zones_of_leaders_keep_their_order():
    assert "ottla.leader.racks" not in settings(render({}))
    assert settings(render({"rack": {"leaders": ["b", "a"]}}))["ottla.leader.racks"] == "b,a"


def test_the_endpoint_belongs_to_the_kind_of_store():
    store = {"endpoint": "https://store.example"}
    assert "ottla.remote.s3.endpoint" in settings(render({"store": store | {"url": "s3://b"}}))
    found = settings(render({"store": store | {"url": "azure://logs", "account": "acme"}}))
    assert found["ottla.remote.azure.endpoint"] == store["endpoint"]
    assert found["ottla.remote.azure.account"] == "acme" and "ottla.remote.s3.endpoint" not in found


def test_a_restore_reads_the_store_or_its_own_url():
    store = {"store": {"url": "s3://new"}}
    assert "ottla.restore.url" not in settings(render(store))
    assert settings(render({**store, "restore": ON}))["ottla.restore.url"] == "s3://new"
    restore = {**ON, "url": "s3://old", "backup": "name", "noExpiry": True}
    found = settings(render({**store, "restore": restore}))
    keys = ("url", "backup", "no.expiry", "accept.loss")
    assert [found["ottla.restore." + key] for key in keys] == ["s3://old", "name", "true", "false"]


def test_no_hook_needs_an_account_before_it_exists():
    def accounts(values):
        objects, steps = render(values), ("pre-upgrade", "pre-rollback", "provision")
        pods = [objects["Job/my-ottla-" + step]["spec"]["template"]["spec"] for step in steps]
        return [pod.get("serviceAccountName") for pod in pods]

    assert accounts({}) == [None, "my-ottla", "my-ottla"]
    assert accounts({"serviceAccount": {"create": False, "name": "own"}}) == ["own"] * 3


def test_a_load_balancer_needs_a_login_source_ranges_or_consent():
    for_clients = {
        "service": {"type": "LoadBalancer"},
        "mqtt": {**ON, "serviceType": "LoadBalancer"},
    }
    for values in (
        {"external": {**BALANCED, "sourceRanges": ["10.0.0.0/8"]}},
        {"external": BALANCED, **declared_open("external")},
        {**for_clients, **declared_open("client")},
        {**for_clients, "external": BALANCED, **SASL},
        {**for_clients, "external": BALANCED, **TLS},
    ):
        services = [one for name, one in render(values).items() if name.startswith("Service/")]
        assert "LoadBalancer" in [one["spec"].get("type") for one in services], values


def test_the_external_port_is_served_and_advertised():
    for kind in ("ClusterIP", "LoadBalancer"):
        for given, port in (({}, 9094), ({"port": 443}, 443)):
            objects = render({**TLS, "external": {**PROXIED, "type": kind, **given}})
            service = objects["Service/my-ottla-external-2"]["spec"]
            assert (service["type"], service["ports"][0]["port"]) == (kind, port)
            (broker,) = objects["StatefulSet/my-ottla"]["spec"]["template"]["spec"]["containers"]
            assert {"name": "EXTERNAL_PORT", "value": str(port)} in broker["env"]


def test_the_values_of_earlier_releases_give_the_same_objects():
    """`helm upgrade --reuse-values` takes the defaults of the installed chart."""
    selector = {"replica.selector.class": "org.apache.kafka.common.replica.LeaderSelector"}
    values = {"external": BALANCED, "config": selector, **declared_open("external")}
    for commit in RELEASES:
        words = ["git", "show", f"{commit}:{CHART}/values.yaml"]
        old = subprocess.run(words, cwd=TOP, capture_output=True, text=True)
        if old.returncode != 0:
            raise cases.Skip("needs the git history: " + old.stderr)
        with tempfile.TemporaryDirectory() as folder:
            chart = shutil.copytree(Path(TOP, CHART), Path(folder, "ottla"))
            (chart / "values.yaml").write_text(old.stdout)
            done = template(values, chart)
        assert done.returncode == 0 and done.stdout == template(values).stdout, done.stderr


def paths_of(values, parent=()):
    for key, value in values.items():
        yield (*parent, key)
        if isinstance(value, dict):
            yield from paths_of(value, (*parent, key))


def replaced(values, path, value):
    inner = replaced(values.get(path[0], {}), path[1:], value) if path[1:] else value
    return values | {path[0]: inner}


@cases.tag("slow")
def test_any_value_may_be_null():
    """The result is that of the default, of false or of an empty value; or a named mistake."""
    defaults = yaml.safe_load(Path(TOP, CHART, "values.yaml").read_text())
    features = dict.fromkeys(("external", "registry", "mqtt", "serviceMonitor", "restore"), ON)
    values = {**TLS, **SASL, **features, "store": {"url": "s3://b"}, "topics": [{"name": "t"}]}
    usual = template(values).stdout
    for path in paths_of(defaults):
        done = template(replaced(values, path, None))
        if done.returncode != 0:
            assert "execution error at" in done.stderr and path[0] in done.stderr, done.stderr
        added = set(done.stdout.splitlines()) - set(usual.splitlines())
        assert not [line for line in added if BLANK.search(line)], (path, added)
    pod = render({"resources": None})["StatefulSet/my-ottla"]["spec"]["template"]["spec"]
    assert pod["containers"][0]["resources"] == {}
    for path in (("storage",), ("image",), ("upgrade",), ("spread",), ("clusterDomain",)):
        assert template(replaced(values, path, None)).stdout == usual, path


if __name__ == "__main__":
    cases.main("lint", globals())
