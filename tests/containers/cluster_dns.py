"""CoreDNS for the pods and the test, without an upstream server.

Besides cluster.local it serves the names below example.test, which all have the test's address.
"""

import socket
from contextlib import contextmanager

import engine
import kubernetes
from kubernetes import ADDRESS, CONFIG, HOME, until

COREFILE = """
cluster.local {{
  bind {server}
  errors
  kubernetes {{
    kubeconfig {config}
    ttl {ttl_s}
  }}
  cache {ttl_s}
}}
example.test {{
  bind {server}
  template IN A {{
    answer "{{{{ .Name }}}} 60 IN A {address}"
  }}
  template IN AAAA
}}
"""


class ClusterDns:
    """Many clusters cache for 30 s. A restarted pod is unreachable for that long."""

    def __init__(self, ttl_s):
        self.ttl_s = ttl_s

    def start(self):
        settings = {"server": engine.NAME_SERVER, "config": CONFIG, "address": ADDRESS}
        engine.write(HOME / "Corefile", COREFILE.format(ttl_s=self.ttl_s, **settings))
        self.process = kubernetes.spawn("coredns", ["coredns", "-conf", "Corefile"])
        until("DNS", self.responds)

    def responds(self):
        assert self.process.poll() is None, (HOME / "coredns.log").read_text()[-3000:]
        try:
            return socket.gethostbyname("kubernetes.default.svc.cluster.local.")
        except OSError:
            return False

    def stop(self):
        self.process.kill()
        self.process.wait()

    @contextmanager
    def outage(self):
        self.stop()
        try:
            yield
        finally:
            self.start()
