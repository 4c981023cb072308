"""Helm, kubectl and a Kubernetes control plane: etcd, API server, controllers and scheduler.

They run in engine.py's namespaces, which reach no other host, and end with them. nodes.py adds the
kubelets.
"""

import atexit
import functools
import json
import os
import shutil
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
HELM = "kubernetes-helm==4.2.0"
PACKAGES = (
    *(f"kubernetes-{part}==1.34.3" for part in ("server", "node", "client")),
    "etcd==3.4.16",
    "coredns==1.8.4",
)
HOME = Path(engine.STORE, "kubernetes")  # on a disk, and guarded by the store's lock
CERTIFICATE, CONFIG = str(HOME / "tls.crt"), str(HOME / "config")
BRIDGE, ADDRESS, PORT, TOKEN = "nodes", "10.90.0.1", 6443, "test-token"
SERVICE_RANGE = "10.96.0.0/16"
# Generous for a loaded machine, but below the 555 s that the chart's preStop hook may wait.
DEADLINE_S = 400


def until(what, check):
    return wait_for(what, check, DEADLINE_S, 1)


def install():
    """While the package mirror is reachable."""
    folders = (conda.programs(HELM), conda.programs(*PACKAGES), os.environ["PATH"])
    os.environ["PATH"] = os.pathsep.join(folders)
    shutil.rmtree(HOME, ignore_errors=True)
    HOME.mkdir()
    atexit.register(remove_home)


def remove_home():
    """The logs stay with the test's results."""
    if results := os.environ.get("OTTLA_LOG_DIR"):
        for log in (*HOME.glob("*.log"), *HOME.glob("node*/*.log")):
            shutil.copy(log, Path(results, "-".join(log.relative_to(HOME).parts)))
    shutil.rmtree(HOME)


def make_certificate(folder, names):
    os.makedirs(folder, exist_ok=True)
    words = "req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.crt -subj /CN=test"
    engine.run("openssl", *words.split(), "-addext", "subjectAltName=" + names, cwd=folder)
    return {name: Path(folder, name).read_text() for name in ("tls.crt", "tls.key")}


def request(path, body=None, method=None, timeout_s=60):
    kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
    message = urllib.request.Request(
        f"https://{ADDRESS}:{PORT}{path if path.startswith('/') else '/api/v1/' + path}",
        None if body is None else json.dumps(body).encode(),
        {"Authorization": "Bearer " + TOKEN, "Content-Type": kind},
        method=method,
    )
    context = ssl.create_default_context(cafile=CERTIFICATE)
    return urllib.request.urlopen(message, timeout=timeout_s, context=context)


def api(path, body=None, method=None, allowed=()):
    """The response's JSON; with a status of `allowed` that is a Status object."""
    try:
        with request(path, body, method) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        assert error.code in allowed, f"{path}: {error.read()}"
        return json.load(error)


def is_ready(status):
    """Takes the status of a pod or a node."""
    conditions = status.get("conditions", [])
    return any((one["type"], one["status"]) == ("Ready", "True") for one in conditions)


def helm(*words, values=None, check=True):
    options = () if values is None else ("--values", "-")
    return engine.run(
        "helm", *words, *options, stdin=json.dumps(values), check=check, timeout_s=3 * DEADLINE_S
    )


def add_namespace(name):
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    api("namespaces", {"metadata": {"name": name, "labels": labels}})


def spawn(name, words, folder=HOME):
    with open(HOME / f"{name}.log", "a") as log:
        return subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=folder)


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


def write_credentials():
    make_certificate(HOME, f"IP:{ADDRESS},IP:10.96.0.1")
    engine.write(HOME / "tokens", f"{TOKEN},test,test,system:masters\n")
    server = {"server": f"https://{ADDRESS}:{PORT}", "certificate-authority": CERTIFICATE}
    config = {
        "clusters": [{"name": "test", "cluster": server}],
        "users": [{"name": "test", "user": {"token": TOKEN}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    engine.write(CONFIG, json.dumps(config))


@functools.cache
def start():
    """After engine.start(), whose `prepare` has called install()."""
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ.update(KUBECONFIG=CONFIG, KUBECACHEDIR=str(HOME), HELM_CACHE_HOME=str(HOME))
    engine.run("ip", "link", "add", BRIDGE, "address", "02:00:00:00:00:01", "up", "type", "bridge")
    engine.run("ip", "address", "add", ADDRESS + "/24", "dev", BRIDGE)
    write_credentials()
    spawn("etcd", ["etcd", "--data-dir=/run/etcd"])
    command = (
        f"kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address={ADDRESS} "
        f"--advertise-address={ADDRESS} --secure-port={PORT} --tls-cert-file=tls.crt "
        "--tls-private-key-file=tls.key --token-auth-file=tokens --authorization-mode=RBAC "
        "--service-account-key-file=tls.key --service-account-signing-key-file=tls.key "
        f"--service-account-issuer=https://{ADDRESS} --service-cluster-ip-range={SERVICE_RANGE} "
        "--kubelet-preferred-address-types=InternalIP"
    )
    process = spawn("kube-apiserver", command.split())

    def is_up():
        assert process.poll() is None, (HOME / "kube-apiserver.log").read_text()[-3000:]
        try:
            return api("services", allowed=(429, 503)).get("items")
        except OSError:
            return False

    until("the API server", is_up)
    add_service_monitor_type()
    common = ["--kubeconfig=config", "--leader-elect=false", "--secure-port=0"]
    spawn("kube-scheduler", ["kube-scheduler", *common])
    own = ["--root-ca-file=tls.crt", "--flex-volume-plugin-dir=/run/flex"]
    spawn("kube-controller-manager", ["kube-controller-manager", *common, *own])
