"""`ottla dev` for the project's own tests, and a check of what it leaves behind."""

import json
import os
import subprocess
import tempfile
import urllib.error
import urllib.request
from pathlib import Path

import wire
from client import Client, wait_for
from commands import run_ottla
from ottla import BINARY, SANITIZER

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def ottla(*words, stdin="", **env):
    return run_ottla(*words, status=None, stdin=stdin, errors="replace", env=os.environ | env)


def processes_with(tmpdir):
    """The live processes that were started with this TMPDIR."""
    found = []
    for path in Path("/proc").glob("[0-9]*/environ"):
        try:
            if f"TMPDIR={tmpdir}".encode() in path.read_bytes().split(b"\0"):
                found.append(int(path.parent.name))
        except OSError:
            continue
    return found


def wait_until_clean(tmpdir):
    wait_for("the end of all processes", lambda: not processes_with(tmpdir), 60)
    assert not list(Path(tmpdir).glob("ottla-dev-*"))


def values(client, topic, partition=0):
    part = client.fetch_to_end(topic, partition)
    assert part["errorCode"] == 0, part
    return [record["value"] for record in wire.records_in(part["records"])]


class Dev:
    """A running cluster. `prefix` is a command that starts it as a child."""

    def __init__(self, *words, prefix=(), stdin=subprocess.PIPE, **env):
        self.folder = tempfile.TemporaryDirectory(prefix="ottla-test-")
        self.tmpdir = self.folder.name
        port = () if "--port" in words else ("--port", "0")
        self.process = subprocess.Popen(
            [*prefix, BINARY, "dev", "--json", *port, *map(str, words)],
            stdin=stdin,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            start_new_session=True,
            env=os.environ | env | {"TMPDIR": self.tmpdir},
        )
        line = self.process.stdout.readline()
        assert line, self.process.stderr.read()
        self.info = json.loads(line)
        self.bootstrap = self.info["bootstrap_servers"]
        self.target = ("-b", self.bootstrap, "--registry", self.info["schema_registry_url"])
        self.errors = ""

    def port(self, node=1):
        return int(self.info["nodes"][node - 1]["address"].split(":")[1])

    def connect(self, node=1):
        return Client(self.port(node))

    def http(self, method, path, body=None, **headers):
        """(status, bytes)"""
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        request = urllib.request.Request(
            self.info["http_url"] + path,
            data,
            method=method,
            headers={"Content-Type": "application/json", **headers},
        )
        try:
            with OPENER.open(request, timeout=90) as response:
                return response.status, response.read()
        except urllib.error.HTTPError as error:
            return error.code, error.read()

    def api(self, method, path, body=None):
        status, text = self.http(method, "/api/v1" + path, body)
        assert status < 300, (status, text)
        return json.loads(text)

    def act(self, node, action):
        return self.api("POST", f"/nodes/{node}/{action}")["state"]

    def leader(self, topic, partition=0):
        return self.api("GET", f"/leaders/{topic}/{partition}")["id"]

    def inject(self, api, **fault):
        return self.api("POST", "/faults", {"api": api, **fault})["id"]

    def hits(self):
        return [fault["hits"] for fault in self.api("GET", "/faults")["items"]]

    def logs(self):
        return "".join(
            path.read_text(errors="replace")
            for path in sorted(Path(self.info["directory"]).glob("*.log"))
        )

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        logs = self.logs()
        if kind is not None:
            print(logs[-20000:])
        was_running = self.process.poll() is None
        self.process.terminate()
        self.process.wait(60)
        self.errors = self.process.stderr.read()
        assert not SANITIZER.search(logs) and "Node" not in self.errors, self.errors
        if was_running:
            assert self.process.returncode == 0 and not os.listdir(self.tmpdir), self.errors
        self.folder.cleanup()
