#!/usr/bin/env python3
"""The commands of docs/guide/secure.md, run as they are written but on free ports."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kcat
from ottla import TOP, free_ports
from test_operations import Shell

PREFIXES = ("1920", "1921", "1930", "1931", "1932")
FIRST = free_ports(10 * len(PREFIXES), 10)
PORTS = {prefix: str(FIRST // 10 + i) for i, prefix in enumerate(PREFIXES)}
SET_UP = "Set up TLS, SASL/SCRAM and ACLs"


def blocks_of(heading):
    with open(os.path.join(TOP, "docs", "guide", "secure.md")) as page:
        section = page.read().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    section = re.sub("|".join(PORTS), lambda found: PORTS[found[0]], section)
    return re.findall(r"^```sh\n(.*?)^```$", section, re.M | re.S)


def servers(prefix):
    return ",".join(f"localhost:{PORTS[prefix]}{node}" for node in (1, 2, 3))


@contextlib.contextmanager
def new_shell():
    """Yields a shell that has run the first two steps, and kcat's options for the user `app`."""
    with tempfile.TemporaryDirectory(prefix="ottla-guide-") as home:
        binary = os.environ.get("OTTLA_BIN") or os.path.join(TOP, "build", "ottla")
        os.symlink(binary, os.path.join(home, "ottla"))
        shell = Shell(home, {**os.environ, "PATH": home + ":" + os.environ["PATH"]})
        try:
            certificate, logins, _ = blocks_of(SET_UP)
            shell.run("trap 'kill -9 $(jobs -p); wait' EXIT\n" + certificate + logins)
            settings = {
                "security.protocol": "sasl_ssl",
                "ssl.ca.location": os.path.join(home, "node.crt"),
                "sasl.mechanism": "SCRAM-SHA-512",
                "sasl.username": "app",
                "sasl.password": shell.run("echo $APP").split()[0],
            }
            yield shell, [word for item in settings.items() for word in ("-X", "=".join(item))]
        except BaseException:
            subprocess.run("tail -n 40 ?.log", shell=True, cwd=home)
            raise
        finally:
            shell.process.send_signal(signal.SIGTERM)
            shell.process.wait(30)


def check_secrets_and_http(shell):
    exposed = shell.run("find node.key node.pem *.properties -perm /077 -printf 'exposed: %p\\n'")
    assert "exposed" not in exposed, exposed
    for node in (1, 2, 3):
        url = f"https://localhost:{PORTS['1932']}{node}/metrics"
        status = f"curl -s -o /dev/null -w '%{{http_code}}\\n' --cacert node.crt {url}"
        assert shell.run(status).split()[0] == "401"


def test_a_secured_cluster():
    with new_shell() as (shell, app):
        _, _, start = blocks_of(SET_UP)
        (use,) = blocks_of("Add a user and grant permissions")
        consume, http = blocks_of("Connect an application")
        shell.run(start)
        assert "hello" in shell.run(use)
        assert "hello" in shell.run(consume)
        assert '"orders"' in shell.run(http)
        check_secrets_and_http(shell)
        shell.run("admin kafka-topics --create --topic other")
        listed = "\n".join(kcat.kcat(servers("1930"), "-L", *app))
        assert "3 brokers" in listed and '"orders"' in listed and "other" not in listed, listed


@contextlib.contextmanager
def producing(bootstrap, options, sent):
    """kcat writes numbered records meanwhile. It fails if one is not acknowledged within 20 s."""
    words = ["kcat", "-b", bootstrap, "-P", "-E", "-t", "orders", *options]
    words += ["-X", "enable.idempotence=true", "-X", "message.timeout.ms=20000"]
    is_done = threading.Event()
    with subprocess.Popen(words, stdin=subprocess.PIPE, text=True) as producer:

        def feed():
            while not is_done.is_set():
                sent.append(f"{len(sent):01000}")
                print(sent[-1], file=producer.stdin, flush=True)
                time.sleep(0.02)

        feeder = threading.Thread(target=feed)
        feeder.start()
        try:
            yield
        finally:
            is_done.set()
            feeder.join()
    assert producer.returncode == 0


@cases.tag("slow")
def test_a_running_cluster_is_secured_under_load():
    with new_shell() as (shell, app):
        start, add_listeners, *rest = blocks_of("Secure a running cluster without downtime")
        shell.run(start)
        sent = []
        with producing(servers("1920"), [], sent):
            shell.run(add_listeners)
        with producing(servers("1930"), app, sent):
            for block in rest:
                shell.run(block)
        assert sent and kcat.kcat(servers("1930"), "-C", "-e", "-t", "orders", *app) == sent
        check_secrets_and_http(shell)
        for prefix in ("1920", "1921"):
            with socket.socket() as probe:
                assert probe.connect_ex(("127.0.0.1", int(PORTS[prefix] + "1"))) != 0


@cases.tag("slow")
def test_credentials_are_rotated_under_load():
    with new_shell() as (shell, app):
        (use,) = blocks_of("Add a user and grant permissions")
        new_user, old_user, nodes = blocks_of("Rotate credentials")
        shell.run(blocks_of(SET_UP)[2] + use)
        sent = ["hello"]
        with producing(servers("1930"), app, sent):
            shell.run(nodes)
            shell.run(new_user)
            changed = shell.run("echo $APP | admin user password app")
            assert re.search(r"\d+ open connections? logged in before", changed), changed
        password = shell.run("echo $APP2").split()[0]
        app += ["-X", "sasl.username=app2", "-X", f"sasl.password={password}"]
        with producing(servers("1930"), app, sent):
            users = shell.run(old_user + "admin user list")
        assert re.findall(r"^(\w+) +SCRAM", users, re.M) == ["admin", "app2", "node2"], users
        assert kcat.kcat(servers("1930"), "-C", "-e", "-t", "orders", *app) == sent


if __name__ == "__main__":
    cases.main("cluster", globals())
