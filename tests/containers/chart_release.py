"""A release of the Helm chart in a namespace of its own, with Secrets for TLS and SASL."""

import json
import os

import engine
import kubernetes
from kubernetes import CHART, api, helm
from pod_runner import PodRunner

from client import wait_for

BOOTSTRAP = "127.0.0.1:30094,127.0.0.1:30095,127.0.0.1:30096"
ON = {"enabled": True}
ODD = "a \"b\" 'c' \\n ${env:HOME} $(id) [d,e=f]; é"
PASSWORDS = {"node": ODD, "admin": "\ufeffsecret\r\n", "shop": ODD, "metrics": "scrape"}


def until(what, check):
    return wait_for(what, check, 180, 1)


class Release(PodRunner):
    chart = CHART

    def __init__(self, namespace, values):
        super().__init__(namespace)
        kubernetes.add_namespace(namespace)
        repository, tag = engine.IMAGE.split(":")
        self.values = {"image": {"repository": repository, "tag": tag}, **values}
        self.host = f"ottla.{namespace}.svc.cluster.local"
        self.names = f"DNS:{self.host},DNS:*.ottla-nodes.{namespace}.svc.cluster.local,IP:127.0.0.1"
        pair = kubernetes.make_certificate(self.home, self.names)
        self.ca = self.home + "/tls.crt"
        secrets = {"certificate": {**pair, "ca.crt": pair["tls.crt"]}, "passwords": PASSWORDS}
        for name, data in secrets.items():
            self.api("secrets", {"metadata": {"name": name}, "stringData": data})

    def __exit__(self, *error):
        super().__exit__(*error)
        helm("uninstall", "ottla", "-n", self.namespace, "--ignore-not-found")

    def apply(self, check=True, options=(), **changes):
        print("helm upgrade", changes, flush=True)
        words = ("upgrade", "--install", "ottla", self.chart, "-n", self.namespace, "--wait")
        done = helm(*words, *options, values=self.values | changes, check=check)
        assert (done.returncode == 0) == check, done.stdout
        self.values |= changes if check else {}
        return done.stdout

    def pod(self, number):
        return self.latest(f"ottla-{number}")

    def ottla(self, *words):
        login = ("--command-config", "/run/ottla/client.properties")
        return self.pod(0).execute("ottla", *words, *login, check=False).stdout

    def brokers(self):
        rows = json.loads(self.ottla("cluster", "status", "--json"))["brokers"]
        return {row["broker"]: row for row in rows}

    def evict(self, number):
        body = {"apiVersion": "policy/v1", "kind": "Eviction"}
        body["metadata"] = {"name": f"ottla-{number}"}
        return self.api(f"pods/ottla-{number}/eviction?dryRun=All", body, "POST", (429,))["code"]

    def status_of(self, path, *options, port=9404):
        route = ("--resolve", f"{self.host}:{port}:{self.pod(0).ip}", "--cacert", self.ca)
        quiet = ("-s", "-o", os.devnull, "-w", "%{http_code}")
        url = f"https://{self.host}:{port}{path}"
        return int(engine.run("curl", *quiet, *route, *options, url, check=False).stdout)

    def monitor(self):
        group = f"/apis/monitoring.coreos.com/v1/namespaces/{self.namespace}"
        spec = api(group + "/servicemonitors/ottla")["spec"]
        labels = ",".join(map("=".join, spec["selector"]["matchLabels"].items()))
        (service,) = self.api("services?labelSelector=" + labels)["items"]
        (endpoint,) = spec["endpoints"]
        assert {p["name"]: p["port"] for p in service["spec"]["ports"]}[endpoint["port"]] == 9404
        assert (endpoint["scheme"], endpoint["tlsConfig"]["serverName"]) == ("https", self.host)
        return endpoint

    def selected(self, selector):
        return self.secret(selector["name"])[selector["key"]]
