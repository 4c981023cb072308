"""A stand-in for the kubelet: runs a namespace's scheduled pods in Podman, and reports on them.

It applies a pod's volumes, variables, security context, init containers, probes and preStop hook.
Services become DNS aliases and published ports. It sets no resource limits, and restarts nothing:
a broker that exits or fails its liveness probe fails the test.
"""

import base64
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
import traceback
import urllib.request

import engine
from engine import podman
from kubernetes import ADDRESS, PORT, api

HOST_IP = "127.0.0.1"


def now():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


class Pod(threading.Thread):
    def __init__(self, runner, pod):
        super().__init__(daemon=True)
        self.runner, self.pod, self.spec = runner, pod, pod["spec"]
        self.name, self.uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        (self.container,) = self.spec["containers"]
        self.ports = {p["name"]: p["containerPort"] for p in self.container.get("ports", [])}
        self.deleted = threading.Event()
        self.is_ready = self.is_killed = False
        self.ip, self.process = None, None
        self.log_path = f"{runner.home}/{self.uid}.log"

    def files_of(self, source):
        runner = self.runner
        if "configMap" in source:
            return runner.api("configmaps/" + source["configMap"]["name"])["data"]
        if "secret" in source:
            return runner.secret(source["secret"]["secretName"])
        if "serviceAccountToken" in source:
            issued = runner.api(f"serviceaccounts/{self.spec['serviceAccountName']}/token", {})
            return {source["serviceAccountToken"]["path"]: issued["status"]["token"]}
        parts = source.get("projected", {}).get("sources", [])
        return {name: text for part in parts for name, text in self.files_of(part).items()}

    def sync_volumes(self):
        """Returns each volume's directory."""
        paths = {}
        for volume in self.spec["volumes"]:
            claim = volume.get("persistentVolumeClaim", {}).get("claimName")
            path = os.path.join(self.runner.home, claim or f"{self.uid}/{volume['name']}")
            os.makedirs(path, exist_ok=True)
            os.chown(path, 0, self.spec["securityContext"]["fsGroup"])
            os.chmod(path, 0o2770)
            for name, text in self.files_of(volume).items():
                engine.write(f"{path}/.new", text)
                os.rename(f"{path}/.new", f"{path}/{name}")
            paths[volume["name"]] = path
        return paths

    def variables(self, container):
        env = {"KUBERNETES_SERVICE_HOST": ADDRESS, "KUBERNETES_SERVICE_PORT": PORT}
        fields = {
            "metadata.name": self.name,
            "spec.nodeName": self.spec["nodeName"],
            "status.hostIP": HOST_IP,
        }
        for one in container["env"]:
            if "valueFrom" in one:
                env[one["name"]] = fields[one["valueFrom"]["fieldRef"]["fieldPath"]]
            else:
                env[one["name"]] = re.sub(r"\$\((\w+)\)", lambda m: env[m[1]], one["value"])
        return env

    def service_options(self):
        for service in self.runner.api("services")["items"]:
            name, spec = service["metadata"]["name"], service["spec"]
            if spec["selector"].items() <= self.pod["metadata"]["labels"].items():
                domain = f"{name}.{self.runner.namespace}.svc.cluster.local"
                yield "--network-alias=" + domain
                if name == self.spec["subdomain"] and spec.get("publishNotReadyAddresses"):
                    yield f"--network-alias={self.spec['hostname']}.{domain}"
                for port in spec["ports"]:
                    target = self.ports[port["targetPort"]]
                    if "nodePort" in port:
                        yield f"--publish={port['nodePort']}:{target}"

    def launch(self, container, paths, *options):
        user, security = self.spec["securityContext"], container["securityContext"]
        assert security["readOnlyRootFilesystem"] and not security["allowPrivilegeEscalation"]
        words = [
            *("podman", "run", "--rm", "--no-healthcheck", "--image-volume=ignore", *options),
            *("--read-only", "--read-only-tmpfs=false", "--security-opt=no-new-privileges"),
            *(f"--network={self.runner.namespace}", f"--hostname={self.name}"),
            f"--user={user['runAsUser']}:{user['runAsGroup']}",
            *(f"--cap-drop={name}" for name in security["capabilities"]["drop"]),
            *(f"--env={name}={value}" for name, value in self.variables(container).items()),
            *(
                f"--volume={paths[m['name']]}:{m['mountPath']}{':ro' * m.get('readOnly', False)}"
                for m in container["volumeMounts"]
            ),
            *("--entrypoint", container["command"][0], container["image"]),
            *container["command"][1:],
        ]
        with open(self.log_path, "a") as log:
            return subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def execute(self, *words, **options):
        return engine.run("podman", "exec", "-i", self.uid, *words, **options)

    def passes(self, name):
        probe = self.container[name]
        if "exec" in probe:
            return self.execute(*probe["exec"]["command"], check=False).returncode == 0
        url = f"http://{self.ip}:{self.ports[probe['httpGet']['port']]}{probe['httpGet']['path']}"
        try:
            with urllib.request.urlopen(url, timeout=probe["timeoutSeconds"]):
                return True
        except OSError:
            return False

    def report(self, phase, is_ready=False):
        self.is_ready = is_ready
        ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now()}
        body = {"metadata": {"uid": self.uid}, "status": {"phase": phase, "conditions": [ready]}}
        self.runner.api(f"pods/{self.name}/status", body, "PATCH", (404, 409, 422))

    def serve(self):
        failures = 0
        while not self.deleted.wait(self.container["startupProbe"]["periodSeconds"]):
            assert self.process.poll() is None or self.is_killed, "the container has exited"
            if self.ip is None and self.passes("startupProbe"):
                (network,) = engine.inspect(self.uid)["NetworkSettings"]["Networks"].values()
                self.ip = network["IPAddress"]
            if self.ip is not None:
                failures = 0 if self.is_killed or self.passes("livenessProbe") else failures + 1
                assert failures < self.container["livenessProbe"]["failureThreshold"]
                if self.passes("readinessProbe") != self.is_ready:
                    self.report("Running", not self.is_ready)
        if not self.is_killed:
            grace_s = self.spec["terminationGracePeriodSeconds"]
            hook = self.container["lifecycle"]["preStop"]["exec"]["command"]
            self.execute(*hook, timeout_s=grace_s)
            self.report("Running")
            podman("kill", "--signal=TERM", self.uid)
            assert self.process.wait(grace_s) == 0

    def kill(self):
        """As when its machine fails: it stays down until the pod is deleted."""
        self.is_killed = True
        podman("kill", self.uid)
        self.process.wait()
        self.report("Running")

    def run(self):
        try:
            paths = self.sync_volumes()
            for container in self.spec.get("initContainers", []):
                assert self.launch(container, paths).wait() == 0, container["name"]
            options = ("--name", self.uid, *self.service_options())
            self.process = self.launch(self.container, paths, *options)
            self.report("Running")
            if self.spec["restartPolicy"] == "Always":
                self.serve()
            else:
                self.report("Failed" if self.process.wait() else "Succeeded")
                self.deleted.wait()
            body = {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}}
            self.runner.api(f"pods/{self.name}", body, "DELETE", (404, 409))
        except Exception:
            if not self.runner.closed.is_set():
                self.runner.failures.append(f"{self.name}: {traceback.format_exc()}")
                print(self.runner.failures[-1], self.log()[-3000:], flush=True)

    def log(self):
        with open(self.log_path, errors="replace") as file:
            return file.read()


class PodRunner:
    def __init__(self, namespace):
        self.namespace, self.home = namespace, tempfile.mkdtemp(prefix="ottla-pods-")
        self.pods, self.failures = {}, []  # by uid, in the order of their start
        self.min_ready = 0  # the lowest number of ready pods since a test set it
        self.closed = threading.Event()
        self.thread = threading.Thread(target=self.watch, daemon=True)

    def api(self, path, *rest):
        return api(f"namespaces/{self.namespace}/{path}", *rest)

    def secret(self, name):
        data = self.api("secrets/" + name)["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def latest(self, prefix):
        return [pod for pod in list(self.pods.values()) if pod.name.startswith(prefix)][-1]

    def ready_count(self):
        assert not self.failures, self.failures
        return sum(pod.is_ready for pod in list(self.pods.values()))

    def watch(self):
        while not self.closed.wait(0.5):
            live = {
                pod["metadata"]["uid"]: pod
                for pod in self.api("pods")["items"]
                if "nodeName" in pod["spec"] and "deletionTimestamp" not in pod["metadata"]
            }
            for uid in live.keys() - self.pods.keys():
                self.pods[uid] = Pod(self, live[uid])
                self.pods[uid].start()
            for uid in self.pods.keys() - live.keys():
                self.pods[uid].deleted.set()
            self.min_ready = min(self.min_ready, sum(pod.is_ready for pod in self.pods.values()))

    def __enter__(self):
        podman("network", "create", self.namespace)
        self.thread.start()
        return self

    def __exit__(self, kind, *_):
        self.closed.set()
        self.thread.join()
        for pod in self.pods.values():
            pod.is_killed = True
            pod.deleted.set()
            if kind is not None:
                print(f"---- {pod.name}\n{pod.log()[-2000:]}")
        podman("rm", "--all", "--force", "--time", "0", check=False)
        shutil.rmtree(self.home)
        assert not self.failures, self.failures
