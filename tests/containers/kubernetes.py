"""Helm and a real Kubernetes control plane: etcd, API server, controllers and scheduler.

They listen on the loopback interface of engine.py's network namespace. There is no kubelet, which
would change the machine's kernel settings; pod_runner.py takes its place.
"""

import json
import os
import ssl
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

import engine
import conda
from client import wait_for
from ottla import TOP

CHART = os.path.join(TOP, "packaging", "helm", "ottla")
PACKAGES = ("kubernetes-helm==4.2.0", "kubernetes-server==1.34.3", "etcd==3.4.16")
HOME, ADDRESS, PORT, TOKEN = "/run/kubernetes", "10.90.0.1", 6443, "test-token"
CERTIFICATE, KEY, CONFIG = (f"{HOME}/{name}" for name in ("tls.crt", "tls.key", "config"))
CONTROLLERS = (
    "statefulset,job,disruption,garbagecollector,serviceaccount,root-ca-cert-publisher,"
    "persistentvolume-binder"
)
ZONES = "aaabc"  # of the nodes


def install():
    os.environ["PATH"] = conda.programs(*PACKAGES) + os.pathsep + os.environ["PATH"]


def make_certificate(folder, names):
    os.makedirs(folder, exist_ok=True)
    words = "req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.crt -subj /CN=test"
    engine.run("openssl", *words.split(), "-addext", "subjectAltName=" + names, cwd=folder)
    return {name: Path(folder, name).read_text() for name in ("tls.crt", "tls.key")}


def api(path, body=None, method=None, allowed=()):
    """The response's JSON; with a status of `allowed` that is a Status object."""
    kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
    request = urllib.request.Request(
        f"https://{ADDRESS}:{PORT}{path if path.startswith('/') else '/api/v1/' + path}",
        None if body is None else json.dumps(body).encode(),
        {"Authorization": "Bearer " + TOKEN, "Content-Type": kind},
        method=method,
    )
    context = ssl.create_default_context(cafile=CERTIFICATE)
    try:
        with urllib.request.urlopen(request, timeout=60, context=context) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        assert error.code in allowed, f"{path}: {error.read()}"
        return json.load(error)


def helm(*words, values=None, check=True):
    options = () if values is None else ("--values", "-")
    return engine.run(
        "helm", *words, *options, stdin=json.dumps(values), check=check, timeout_s=420
    )


def add_namespace(name):
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    api("namespaces", {"metadata": {"name": name, "labels": labels}})


def spawn(command):
    with open(f"{HOME}/{command.split()[0]}.log", "w") as log:
        return subprocess.Popen(command.split(), stdout=log, stderr=log)


def add_machines():
    room = {"cpu": "16", "memory": "64Gi", "pods": "100"}
    for number, zone in enumerate(ZONES):
        name = f"node{number}"
        labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone}
        api("nodes", {"metadata": {"name": name, "labels": labels}, "status": {"capacity": room}})
    for number in range(20):
        spec = {
            "capacity": {"storage": "20Gi"},
            "accessModes": ["ReadWriteOnce", "ReadWriteMany"],
            "hostPath": {"path": "/unused"},
        }
        api("persistentvolumes", {"metadata": {"name": f"volume{number}"}, "spec": spec})


def add_service_monitor_type():
    """Without the Prometheus operator's schema; test_chart.py scrapes as the object says."""
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    spec = {
        "group": "monitoring.coreos.com",
        "scope": "Namespaced",
        "names": {"kind": "ServiceMonitor", "plural": "servicemonitors"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    api(
        "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
        {"metadata": {"name": "servicemonitors.monitoring.coreos.com"}, "spec": spec},
    )


def start():
    """After engine.start(). The processes end with its PID namespace."""
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ.update(KUBECONFIG=CONFIG, KUBECACHEDIR=HOME, HELM_CACHE_HOME=HOME)
    engine.run("ip", "address", "add", ADDRESS, "dev", "lo")
    make_certificate(HOME, "IP:" + ADDRESS)
    engine.write(f"{HOME}/tokens", f"{TOKEN},test,test,system:masters\n")
    server = {"server": f"https://{ADDRESS}:{PORT}", "certificate-authority": CERTIFICATE}
    config = {
        "clusters": [{"name": "test", "cluster": server}],
        "users": [{"name": "test", "user": {"token": TOKEN}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    engine.write(CONFIG, json.dumps(config))
    spawn(f"etcd --data-dir={HOME}/etcd")
    process = spawn(
        f"kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address={ADDRESS} "
        f"--advertise-address={ADDRESS} --secure-port={PORT} --tls-cert-file={CERTIFICATE} "
        f"--tls-private-key-file={KEY} --token-auth-file={HOME}/tokens --authorization-mode=RBAC "
        f"--service-account-key-file={KEY} --service-account-signing-key-file={KEY} "
        f"--service-account-issuer=https://{ADDRESS} --service-cluster-ip-range=10.96.0.0/16 "
        "--disable-admission-plugins=TaintNodesByCondition"
    )

    def is_up():
        assert process.poll() is None, Path(HOME, "kube-apiserver.log").read_text()[-3000:]
        try:
            return api("services", allowed=(429, 503)).get("items")
        except OSError:
            return False

    wait_for("the API server", is_up, 180, 0.5)
    add_machines()
    add_service_monitor_type()
    common = f"--kubeconfig={CONFIG} --leader-elect=false --secure-port=0"
    spawn(f"kube-scheduler {common}")
    spawn(
        f"kube-controller-manager {common} --controllers={CONTROLLERS} --root-ca-file={CERTIFICATE}"
    )
