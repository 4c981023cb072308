#!/usr/bin/env python3
"""Host names for advertising and for Kerberos, with a private /etc/hosts and no DNS."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mounts
from client import Client
from identity_providers import Kdc
from ottla import BINARY, Broker, free_port
from sasl import sasl_broker
from secured import keytab_login

SCRATCH = tempfile.TemporaryDirectory(prefix="ottla-names-")


def set_hosts(*lines):
    for name, text in (("hosts", "\n".join(lines)), ("nsswitch.conf", "hosts: files")):
        path = Path(SCRATCH.name, name)
        is_new = not path.exists()
        path.write_text(text + "\n", encoding="utf-8")
        if is_new:
            mounts.mount("--bind", str(path), "/etc/" + name)


def test_a_listener_without_a_host_advertises_the_canonical_name():
    named = ("unshare", "--uts", "sh", "-c", 'hostname kafka-0 && exec "$@"', "sh")
    for line, expected in (
        ("127.0.0.2 kafka-0.kafka.svc kafka-0", "kafka-0.kafka.svc"),
        ("127.0.0.2 other\n127.0.0.2 kafka-0.kafka.svc kafka-0", "other"),
        ("127.0.0.2 unrelated", "kafka-0"),
    ):
        set_hosts("127.0.0.1 localhost", line)
        port = free_port()
        settings = {"advertised.listeners": f"PLAINTEXT://:{port}"}
        with Broker(settings, port=port, prefix=named), Client(port) as client:
            assert client.call("Metadata", 12, topics=[])["brokers"][0]["host"] == expected


def test_kerberos_asks_for_the_name_that_java_asks_for():
    set_hosts("127.0.0.1 localhost")
    kdc = Kdc(SCRATCH.name)
    config = Path(kdc.config)
    lines = config.read_text(encoding="utf-8").splitlines(keepends=True)
    defaults = [line for line in lines if not line.startswith(("rdns", "dns_canonicalize"))]
    config.write_text("".join(defaults), encoding="utf-8")
    login = keytab_login(kdc.keytab("alice"), "alice")
    for reverse, dialed, principal in (
        ("stack-kafka-1.net", "One.test", "kafka/one.test"),
        ("two.domain.test", "two", "kafka/two.domain.test"),
        ("real.test", "alias.test", "kafka/real.test"),  # only the library's choice exists
    ):
        set_hosts(f"127.0.0.1 {reverse}", f"127.0.0.1 {dialed}", "127.0.0.1 localhost")
        own = keytab_login(kdc.keytab(principal), principal)
        broker = sasl_broker({"sasl.enabled.mechanisms": "GSSAPI", "sasl.jaas.config": own})
        broker.env = kdc.env
        address = f"{dialed}:{broker.sasl_port}"
        advertised = f"PLAINTEXT://{broker.bootstrap},SASL_PLAINTEXT://{address}"
        broker.overrides["advertised.listeners"] = advertised
        words = [BINARY, "topic", "list", "-b", address, "-X", "security.protocol=SASL_PLAINTEXT"]
        words += ["-X", "sasl.kerberos.service.name=kafka", "-X", "sasl.jaas.config=" + login]
        with broker:
            done = subprocess.run(words, env=kdc.env, capture_output=True, text=True, check=False)
            assert done.returncode == 0, (dialed, done.stderr)


if __name__ == "__main__":
    mounts.enter_namespace("cluster")
    cases.main("cluster", globals())
