"""A release of the Helm chart in a namespace of its own, with Secrets for TLS and SASL.

It watches the pods, so a broker that exits with an error fails the case. At the end it uninstalls
the release, and requires that its pods stop.
"""

import base64
import json
import os
import threading

import engine
import kubernetes
import nodes
from cluster_dns import ClusterDns
from kubernetes import CHART, DEADLINE_S, api, helm, until

NODE_PORTS = ",".join(f"{node.address}:{30094 + i}" for i, node in enumerate(nodes.NODES))
ON = {"enabled": True}
ODD = "a \"b\" 'c' \\n ${env:HOME} $(id) [d,e=f]; é"
PASSWORDS = {"node": ODD, "admin": "\ufeffsecret\r\n", "shop": ODD, "metrics": "scrape"}
WAIT = ("--wait", f"--timeout={DEADLINE_S}s")


def image(name):
    return dict(zip(("repository", "tag"), name.split(":"), strict=True)) | {"pullPolicy": "Never"}


def is_broker(pod):
    return pod["metadata"]["labels"].get("app.kubernetes.io/component") == "broker"


def is_ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and kubernetes.is_ready(pod["status"])


class Release:
    chart = CHART

    def __init__(self, namespace, values, dns_ttl_s=2):
        nodes.start()
        self.namespace, self.dns = namespace, ClusterDns(dns_ttl_s)
        self.home = kubernetes.HOME / "releases" / namespace
        # A node offers only as many CPUs as the machine has.
        self.values = {"image": image(engine.IMAGE), "resources": {"requests": {"cpu": "200m"}}}
        self.values |= values
        self.host = f"ottla.{namespace}.svc.cluster.local"
        self.ca = str(self.home / "tls.crt")
        self.seen = {}  # the last state of every pod so far, by uid
        self.min_ready = 0  # the lowest number of ready brokers since a test set it
        self.crashes = set()  # the names of pods whose broker has exited with an error

    def __enter__(self):
        kubernetes.add_namespace(self.namespace)
        secrets = {"certificate": self.new_certificate(), "passwords": PASSWORDS}
        for name, data in secrets.items():
            self.api("secrets", {"metadata": {"name": name}, "stringData": data})
        path = f"namespaces/{self.namespace}/pods?watch=1&resourceVersion=0&timeoutSeconds=3600"
        events = kubernetes.request(path, timeout_s=None)
        self.watcher = threading.Thread(target=self.watch, args=(events,), daemon=True)
        self.watcher.start()
        self.dns.start()
        return self

    def __exit__(self, kind, *_):
        try:
            if kind is not None or self.crashes:
                self.print_state()
            if api("namespaces/" + self.namespace, allowed=(404,))["status"] == {"phase": "Active"}:
                helm("uninstall", "ottla", "-n", self.namespace, "--ignore-not-found")
            if kind is None:
                self.wait_until_empty()
                assert self.watcher.is_alive() and not self.crashes, self.crashes
        finally:
            hurry = ("--grace-period=1", "--timeout=60s")  # a running preStop hook still goes on
            self.kubectl("delete", "jobs,pods", "--all", *hurry, check=False)
            self.dns.stop()
            nodes.empty_volumes()

    def watch(self, events):
        ready = {}
        for event in map(json.loads, events):
            pod = event["object"]
            self.seen[pod["metadata"]["uid"]] = pod
            if is_broker(pod):
                ready[pod["metadata"]["name"]] = is_ready(pod)
                self.min_ready = min(self.min_ready, sum(ready.values()))
                for status in pod["status"].get("containerStatuses", []):
                    if status["state"].get("terminated", {}).get("exitCode"):
                        self.crashes.add(pod["metadata"]["name"])

    def print_state(self):
        print(self.kubectl("get", "pods,pvc", "-o", "wide", check=False))
        print(self.kubectl("events", check=False)[-4000:])
        for pod in self.api("pods")["items"]:
            name = pod["metadata"]["name"]
            print(f"---- {name}\n{self.kubectl('logs', name, '--tail=40', check=False)}")

    def api(self, path, *rest, **options):
        return api(f"namespaces/{self.namespace}/{path}", *rest, **options)

    def kubectl(self, *words, check=True):
        words = ("kubectl", "-n", self.namespace, *words)
        return engine.run(*words, check=check, timeout_s=DEADLINE_S).stdout

    def new_certificate(self):
        """It is its own authority, and replaces the one in `self.ca`."""
        hosts = (self.host, "*." + self.host.replace("ottla", "ottla-nodes", 1), "*.example.test")
        names = [*(f"DNS:{one}" for one in hosts), *(f"IP:{one.address}" for one in nodes.NODES)]
        pair = kubernetes.make_certificate(self.home, ",".join(names))
        return pair | {"ca.crt": pair["tls.crt"]}

    def claim_store(self):
        """Makes the claim `store`, for the directory that all nodes share."""
        size = {"storage": "1Gi"}
        both = {"accessModes": ["ReadWriteMany"], "storageClassName": ""}
        volume = both | {"capacity": size, "hostPath": {"path": str(nodes.STORE)}}
        api("persistentvolumes", {"metadata": {"name": self.namespace}, "spec": volume})
        claim = both | {"resources": {"requests": size}, "volumeName": self.namespace}
        self.api("persistentvolumeclaims", {"metadata": {"name": "store"}, "spec": claim})

    def apply(self, check=True, options=WAIT, **changes):
        """Installs or upgrades. With check=False it must fail. Returns Helm's output."""
        print("helm upgrade", changes, flush=True)
        words = ("upgrade", "--install", "ottla", self.chart, "-n", self.namespace)
        done = helm(*words, *options, values=self.values | changes, check=check)
        assert (done.returncode == 0) == check, done.stdout
        self.values |= changes if check else {}
        return done.stdout

    def roll_back(self):
        return helm("rollback", "ottla", "-n", self.namespace, *WAIT).stdout

    def pods(self):
        """The brokers' pods, by number."""
        found = filter(is_broker, self.api("pods")["items"])
        return {int(pod["metadata"]["name"].rpartition("-")[2]): pod for pod in found}

    def uids(self):
        return {pod["metadata"]["uid"] for pod in self.pods().values()}

    def ip(self, number):
        return self.pods()[number]["status"]["podIP"]

    def node(self, number):
        return nodes.named(self.pods()[number]["spec"]["nodeName"])

    def wait_until_ready(self, count=3):
        until(f"{count} ready pods", lambda: sum(map(is_ready, self.pods().values())) == count)

    def wait_until_empty(self):
        until("the end of all pods", lambda: not self.pods())

    def evict(self, number):
        """The status of a dry run."""
        body = {"apiVersion": "policy/v1", "kind": "Eviction"}
        body["metadata"] = {"name": f"ottla-{number}"}
        return self.api(f"pods/ottla-{number}/eviction?dryRun=All", body, "POST", (429,))["code"]

    def execute(self, *words, pod=0):
        """The output of a command in a pod, whatever its exit status."""
        command = ("exec", f"ottla-{pod}", "--", "sh", "-c", '"$@" || true', "sh", *words)
        return self.kubectl(*command)

    def ottla(self, *words, pod=0):
        login = ("--command-config", "/run/ottla/client.properties")
        return self.execute("ottla", *words, *login, pod=pod)

    def brokers(self):
        text = self.ottla("cluster", "status", "--json")
        status, _ = json.JSONDecoder().raw_decode(text, text.index("{"))
        return {row["broker"]: row for row in status["brokers"]}

    def status_of(self, path, *options, port=9404, pod=0):
        route = ("--resolve", f"{self.host}:{port}:{self.ip(pod)}", "--cacert", self.ca)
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
        data = self.api("secrets/" + selector["name"])["data"]
        return base64.b64decode(data[selector["key"]]).decode()
