#!/usr/bin/env python3
"""scripts/run and the README's first steps, run as written except for the port.

No client waits for the broker: each starts as soon as the banner is printed.
"""
import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import Client, wait_for
from kcat import kcat, require
from leash import on_leash
from ottla import TOP, free_ports

BANNER = re.compile(r"--bootstrap-server (\S+\d)")
HAS_CONSOLE = os.environ.get("OTTLA_CONSOLE") != "false"
TAGS = {"*": "uninstrumented"}  # scripts/run starts the ordinary build
TIMEOUT_S = 120  # scripts/run may have to build


class Run:
    """scripts/run in the directory `home`, in a process group of its own as in a terminal."""

    def __init__(self, home, port, *words):
        require()
        ports = {"OTTLA_PORT": str(port), "OTTLA_HTTP_PORT": str(free_ports(3, 1))}
        self.log = tempfile.NamedTemporaryFile("r", errors="replace")
        with open(self.log.name, "a") as output:
            self.process = subprocess.Popen(
                [os.path.join(TOP, "scripts", "run"), *words],
                cwd=home,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                env={**os.environ, **ports},
                start_new_session=True,
                preexec_fn=on_leash(self.default_sigint),
            )

    @staticmethod
    def default_sigint():
        """A shell cannot trap SIGINT if it starts with it ignored, as background jobs do."""
        signal.signal(signal.SIGINT, signal.SIG_DFL)

    def output(self):
        self.log.seek(0)
        return self.log.read()

    def banner(self):
        """Waits for the banner and returns its bootstrap servers, which must be ready by then."""
        def printed():
            assert self.process.poll() is None, self.output()
            return BANNER.search(self.output())

        bootstrap = wait_for("the banner", printed, TIMEOUT_S, 0.001)[1]
        servers = [server.split(":") for server in bootstrap.split(",")]
        for host, port in servers:
            with Client(int(port), host=host) as client:
                brokers = client.call("Metadata", 1, topics=[])["brokers"]
            assert len(brokers) == len(servers), brokers
        return bootstrap

    def consoles(self):
        """The banner's URLs, each of which must serve the console."""
        urls = re.findall(r"http://localhost:\d+/", self.output())
        for url in urls:
            request = urllib.request.Request(url, headers={"Accept": "text/html"})
            with urllib.request.urlopen(request, timeout=30) as response:
                assert b"console/app.js" in response.read(), url
        return set(urls)

    def failure(self):
        """The output of a run that must fail without a banner."""
        assert self.process.wait(TIMEOUT_S) != 0, self.output()
        assert not BANNER.search(self.output()), self.output()
        return self.output()

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        with self.log:
            if self.process.poll() is None:
                os.killpg(self.process.pid, signal.SIGINT)
                assert self.process.wait(30) == 0 or kind, self.output()


def readme_steps():
    """(commands, expected output) of the README's section "Try it"."""
    with open(os.path.join(TOP, "README.md")) as file:
        lines = re.search(r"## Try it\n.*?```\n(.*?)```", file.read(), re.S)[1].splitlines()
    return ([line[2:] for line in lines if line.startswith("$ ")],
            [line for line in lines if not line.startswith("$ ")])


def has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


def follow_readme(*words):
    commands, expected = readme_steps()
    assert commands and expected
    port = free_ports(6, 2)
    script = "\n".join(commands).replace("9092", str(port))
    with tempfile.TemporaryDirectory() as home, Run(home, port, *words) as run:
        brokers = run.banner().count(",") + 1
        assert len(run.consoles()) == (brokers if HAS_CONSOLE else 0), run.output()
        done = subprocess.run(
            ["bash", "-e", "-o", "pipefail", "-c", script],
            capture_output=True,
            text=True,
            stdin=subprocess.DEVNULL,
            timeout=60,
        )
        assert (done.returncode, done.stdout.splitlines(), done.stderr) == (0, expected, ""), done
        if has_ipv6():  # localhost is ::1 too on most machines
            got = kcat(f"[::1]:{port}", "-C", "-t", "greetings", "-e", "-q", "-K:")
            assert got == expected, got


def test_readme_on_one_node():
    follow_readme()


def test_readme_on_a_cluster():
    follow_readme("--cluster", "3")


def alternate(first, second):
    """Each kind of start finds its own records again, and never those of the other."""
    port, written = free_ports(6, 2), {first: [], second: []}
    with tempfile.TemporaryDirectory() as home:
        for turn, words in enumerate((first, second, first, second)):
            with Run(home, port, *words) as run:
                bootstrap = run.banner()
                written[words].append(f"turn {turn}")
                kcat(bootstrap, "-P", "-t", "t", lines=written[words][-1:])
                assert kcat(bootstrap, "-C", "-t", "t", "-e", "-q") == written[words]
        # The places that released scripts used, and that docs/guide/cluster.md names.
        for name in ("meta.properties", "cluster", "3.properties", "3/meta.properties"):
            assert os.path.exists(os.path.join(home, "data", name)), name


def test_single_node_then_cluster_in_one_directory():
    alternate((), ("--cluster", "3"))


@cases.tag("slow")
def test_cluster_then_single_node_in_one_directory():
    alternate(("--cluster", "3"), ())


def test_no_banner_if_the_port_is_taken():
    port = free_ports(1, 1)
    with tempfile.TemporaryDirectory() as home, socket.create_server(("127.0.0.1", port)):
        with Run(home, port) as run:
            assert str(port) in run.failure()


def test_no_banner_if_the_data_is_in_use():
    port = free_ports(2, 1)
    with tempfile.TemporaryDirectory() as home, Run(home, port) as first:
        first.banner()
        with Run(home, port + 1) as second:
            assert "in use" in second.failure()


def test_no_banner_if_the_ports_of_a_cluster_are_taken():
    port = free_ports(6, 2)
    with tempfile.TemporaryDirectory() as home, contextlib.ExitStack() as taken:
        with Run(home, port, "--cluster", "3") as run:
            run.banner()
        for node in range(3):
            taken.enter_context(socket.create_server(("127.0.0.1", port + 2 * node)))
        with Run(home, port, "--cluster", "3") as run:
            assert "broker 3 did not start" in run.failure()


def test_the_banner_names_an_overridden_port():
    port = free_ports(2, 1)
    listeners = f"listeners=PLAINTEXT://127.0.0.1:{port + 1}"
    with tempfile.TemporaryDirectory() as home, Run(home, port, "--override", listeners) as run:
        assert run.banner().endswith(f":{port + 1}")


def test_the_banner_names_no_console_that_is_off():
    for setting in ("ottla.http.listener=", "ottla.http.api.enable=false"):
        with tempfile.TemporaryDirectory() as home:
            with Run(home, free_ports(1, 1), "--override", setting) as run:
                run.banner()
                assert not run.consoles(), setting


if __name__ == "__main__":
    cases.main("smoke", globals())
