"""Three Kubernetes nodes in three zones, each with containerd, a kubelet and kube-proxy.

A node has its own mount, PID, network and cgroup namespaces, and node.sh keeps it from changing
the machine. A bridge joins it to the test's network, from which pods, Services and node ports are
reachable. Images are imported from engine.py's store.
"""

import atexit
import functools
import json
import os
import resource
import shutil
from pathlib import Path

import cgroups
import engine
import kubernetes
from kubernetes import ADDRESS, HOME, api, until

import debian_packages

PAUSE = "localhost/pause:1"
VOLUMES = 30  # of each node; a released one is not used again
STORE = HOME / "store"  # a directory that all nodes share
CONTAINERD = """
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{pause}"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {{bin_dir = "{plugins}", conf_dir = "{home}/cni"}}
"""
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    "cgroupDriver": "cgroupfs",
    "failCgroupV1": False,
    "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
    "clusterDNS": [engine.NAME_SERVER],
    "clusterDomain": "cluster.local",
    "resolvConf": "",
    "syncFrequency": "20s",  # of Secrets and ConfigMaps
    "volumePluginDir": "/run/flex",
    "protectKernelDefaults": True,
    # Neither needs CAP_SYS_RESOURCE.
    "oomScoreAdj": 0,
    "maxOpenFiles": resource.getrlimit(resource.RLIMIT_NOFILE)[1],
    # However full this machine is.
    "evictionHard": {f"{one}.available": "1Mi" for one in ("memory", "nodefs", "imagefs")},
    "imageGCHighThresholdPercent": 100,
}


def unpacked(folder, program, package):
    return Path(debian_packages.program(f"{folder}/{program}", package)).parent / folder


def cni_plugins():
    return unpacked("usr/lib/cni", "ptp", "containernetworking-plugins")


def install(*images):
    """While the package mirror is reachable. The nodes will have these images."""
    kubernetes.install()
    os.environ["PATH"] = f"{unpacked('usr/bin', 'containerd', 'containerd')}:{os.environ['PATH']}"
    cni_plugins()
    engine.write("/run/pause/Dockerfile", f'FROM {images[0]}\nENTRYPOINT ["sleep", "infinity"]\n')
    engine.build(PAUSE, "/run/pause")
    archive = ("--multi-image-archive", "--output", str(HOME / "images.tar"))
    engine.podman("save", *archive, PAUSE, *images, timeout_s=600)


def ip(*commands):
    for command in commands:
        engine.run("ip", *command.split())


class Node:
    def __init__(self, number):
        self.name, self.zone = f"node{number}", f"zone{number}"
        self.address, self.pod_range = f"10.90.0.1{number}", f"10.244.{number}.0/24"
        self.home, self.process = HOME / self.name, None

    def connect(self):
        name = self.name
        ip(
            f"netns add {name}",
            f"link add {name} master {kubernetes.BRIDGE} type veth peer eth0 netns {name}",
            f"-n {name} address add {self.address}/24 dev eth0",
            f"-n {name} link set lo up",
            f"-n {name} link set eth0 up",
            f"-n {name} route add default via {ADDRESS}",
            f"route add {self.pod_range} via {self.address}",
        )

    def configure(self):
        addresses = {"type": "host-local", "dataDir": "/run/ipam", "subnet": self.pod_range}
        plugin = {"type": "ptp", "ipam": addresses | {"routes": [{"dst": "0.0.0.0/0"}]}}
        network = {"cniVersion": "0.4.0", "name": "pods", "plugins": [plugin]}
        engine.write(self.home / "cni/pods.conflist", json.dumps(network))
        containerd = CONTAINERD.format(pause=PAUSE, plugins=cni_plugins(), home=self.home)
        engine.write(self.home / "containerd.toml", containerd)
        engine.write(self.home / "kubelet.yaml", json.dumps(KUBELET))

    def add_volumes(self):
        """Unlike hostPath volumes, local ones get a pod's fsGroup."""
        here = {"key": "kubernetes.io/hostname", "operator": "In", "values": [self.name]}
        for number in range(VOLUMES):
            (self.home / f"lib/volumes/{number}/lost+found").mkdir(parents=True)
            spec = {
                "capacity": {"storage": "20Gi"},
                "accessModes": ["ReadWriteOnce"],
                "storageClassName": "local",
                "local": {"path": f"/var/lib/volumes/{number}"},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}},
            }
            api("persistentvolumes", {"metadata": {"name": f"{self.name}-{number}"}, "spec": spec})

    def power_on(self):
        words = ["nsenter", f"--net=/run/netns/{self.name}", *cgroups.isolated(self.name)]
        words += ["bash", Path(engine.HERE, "node.sh"), self.name, self.address, self.zone]
        ip(f"link set {self.name} up")
        self.process = kubernetes.spawn(self.name, words, self.home)

    def power_off(self):
        """Its peers get no reset of their connections."""
        ip(f"link set {self.name} down")
        self.process.kill()
        self.process.wait()
        cgroups.remove(self.name)

    def is_ready(self):
        assert self.process.poll() is None, (HOME / f"{self.name}.log").read_text()[-3000:]
        status = api("nodes/" + self.name, allowed=(404,))["status"]
        return status != "Failure" and kubernetes.is_ready(status)


NODES = [Node(number) for number in (1, 2, 3)]


def named(name):
    return next(node for node in NODES if node.name == name)


def stop():
    for node in NODES:
        if node.process is not None:
            node.power_off()


@functools.cache
def start():
    """The first case that needs the nodes starts them, and all others share them."""
    cgroups.require_controllers("kubelets")
    kubernetes.start()
    atexit.register(stop)
    engine.write("/proc/sys/net/ipv4/ip_forward", "1")
    for interface in ("all", kubernetes.BRIDGE):
        engine.write(f"/proc/sys/net/ipv4/conf/{interface}/send_redirects", "0")
    default = {"storageclass.kubernetes.io/is-default-class": "true"}
    storage = {"metadata": {"name": "local", "annotations": default}}
    storage["provisioner"] = "kubernetes.io/no-provisioner"
    storage["volumeBindingMode"] = "WaitForFirstConsumer"
    api("/apis/storage.k8s.io/v1/storageclasses", storage)
    for node in NODES:
        node.connect()
        node.configure()
        node.add_volumes()
        node.power_on()
    ip(f"route add {kubernetes.SERVICE_RANGE} via {NODES[0].address}")  # so that one must stay on
    until("the nodes", lambda: all(node.is_ready() for node in NODES))


def empty_volumes():
    """Returns their disk space after a release's end."""
    for folder in HOME.glob("node*/lib/volumes/*/ottla"):
        shutil.rmtree(folder, ignore_errors=True)


def empty_store():
    shutil.rmtree(STORE, ignore_errors=True)
    STORE.mkdir()
    STORE.chmod(0o777)
