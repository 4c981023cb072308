"""The stock programs that use a release of the chart: kcat under steady load, and HAProxy."""

import subprocess
import threading
from contextlib import contextmanager

import engine
import kubernetes
from kubernetes import ADDRESS, DEADLINE_S, until

import debian_packages
from kcat import kcat

PROXY = """
global
  maxconn 100
defaults
  mode tcp
  timeout connect 30s
  timeout client 10m
  timeout server 10m
frontend kafka
  bind {address}:443
  tcp-request inspect-delay 30s
  tcp-request content accept if {{ req.ssl_hello_type 1 }}
  use_backend %[req.ssl_sni,lower]
"""
BACKEND = """
backend kafka-{id}.example.test
  server broker ottla-external-{id}.{namespace}.svc.cluster.local:443 send-proxy-v2
"""


def haproxy():
    return debian_packages.program("usr/sbin/haproxy", "haproxy")


@contextmanager
def proxy(release):
    """One address for all brokers. It routes by the name in the TLS handshake, and ends no TLS."""
    backends = [BACKEND.format(id=number, namespace=release.namespace) for number in range(3)]
    engine.write(release.home / "haproxy.cfg", PROXY.format(address=ADDRESS) + "".join(backends))
    process = kubernetes.spawn("haproxy", [haproxy(), "-db", "-f", "haproxy.cfg"], release.home)
    try:
        yield
    finally:
        process.kill()
        process.wait()


class Load:
    """An idempotent producer of up to 200 records a second and a consumer group, on `orders`.

    Neither is restarted. In the end the topic has each record once, and the group has read all.
    """

    def __init__(self, release):
        self.bootstrap, self.folder = release.host + ":9092", release.home
        self.sent, self.stopped = 0, threading.Event()

    def start_kcat(self, name, *words):
        with open(self.folder / name, "w") as out, open(self.folder / f"{name}.log", "w") as log:
            words = ("kcat", "-b", self.bootstrap, "-E", *words)
            return subprocess.Popen(words, stdin=subprocess.PIPE, stdout=out, stderr=log)

    def __enter__(self):
        settings = ("-Xenable.idempotence=true", "-Xmessage.timeout.ms=0")
        self.producer = self.start_kcat("producer", "-P", "-K:", "-t", "orders", *settings)
        reading = ("-u", "-q", "-f", "%k\n", "-Xauto.offset.reset=earliest")
        self.consumer = self.start_kcat("consumer", *reading, "-G", "load", "orders")
        threading.Thread(target=self.feed, daemon=True).start()
        return self

    def feed(self):
        with self.producer.stdin as pipe:
            while not self.stopped.wait(0.05):
                for _ in range(10):
                    pipe.write(b"%d:%0200d\n" % (self.sent, 0))
                    self.sent += 1

    def read(self):
        return set(map(int, (self.folder / "consumer").read_text().split("\n")[:-1]))

    def flows(self):
        """Waits until the group has read everything up to some records that are yet to be sent."""
        wanted = set(range(self.sent + 500))
        until("the group's progress", lambda: wanted <= self.read())

    def __exit__(self, kind, *_):
        self.stopped.set()
        try:
            if kind is None:
                assert self.producer.wait(DEADLINE_S) == 0
                keys = kcat(self.bootstrap, "-C", "-t", "orders", "-e", "-q", "-f", "%k\n")
                assert sorted(map(int, keys)) == list(range(self.sent)), (len(keys), self.sent)
                until("the group's end", lambda: self.read() == set(range(self.sent)))
                print(self.sent, "records")
        finally:
            for name, process in (("producer", self.producer), ("consumer", self.consumer)):
                process.kill()
                process.wait()
                print(f"---- {name}\n{(self.folder / f'{name}.log').read_text()[-1500:]}")
