"""Azurite, Microsoft's emulator of Azure Blob Storage, on loopback and without telemetry."""

import base64
import hmac
import http.client
import os
import shutil
import subprocess
import tempfile
from contextlib import closing, contextmanager
from pathlib import Path
from urllib.parse import urlencode

import cases
import toolchains
from client import wait_for
from leash import on_leash
from ottla import free_port
from s3_server import FaultProxy, serving

ACCOUNT, CONTAINER = "dummyaccount", "archive"
KEY = base64.b64encode(b"dummy-key\0" * 6).decode()
ROOT = f"/{ACCOUNT}/{CONTAINER}"


def command():
    source = Path(__file__).with_name("azurite-package")
    files = [source / name for name in ("package.json", "package-lock.json", ".npmrc")]
    try:
        with toolchains.cached("azurite", files) as (folder, new):
            if new:
                for file in files:
                    shutil.copy(file, folder)
                words = ["npm", "ci", "--ignore-scripts"]
                toolchains.run(words, cwd=folder, env=toolchains.tool_environment())
        return [toolchains.node(), f"{folder}/node_modules/azurite/dist/src/blob/main.js"]
    except toolchains.Unavailable as why:
        raise cases.Skip(str(why)) from why


def sas_token(rights="rwdl", expiry="2999-01-01T00:00:00Z"):
    """An account SAS."""
    fields = {"sp": rights, "ss": "b", "srt": "co", "se": expiry, "sv": "2019-12-12"}
    text = "\n".join([ACCOUNT, rights, "b", "co", "", expiry, "", "", fields["sv"], ""])
    digest = hmac.digest(base64.b64decode(KEY), text.encode(), "sha256")
    return urlencode(fields | {"sig": base64.b64encode(digest)})


class Azurite(FaultProxy):
    """`copies` is a directory with a copy of each blob that was written through the proxy."""

    def __init__(self, copies, tls):
        super().__init__(free_port())
        self.copies, self.tls = copies, tls

    def note_write(self, request):
        super().note_write(request)
        path = self.copies / request.path.split("?")[0].removeprefix(ROOT + "/")
        if request.command == "PUT":
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(request.body)
        else:
            path.unlink(missing_ok=True)

    def settings(self, prefix):
        return {
            "ottla.remote.url": f"azure://{CONTAINER}/{prefix}",
            "ottla.remote.azure.endpoint": f"{self.url}/{ACCOUNT}",
            "ottla.remote.azure.account": ACCOUNT,
            "ottla.remote.azure.account.key": KEY,
        }

    def send(self, method, path, body=b"", query=""):
        """Whether a request that bypasses the proxy succeeds."""
        if self.tls:
            connection = http.client.HTTPSConnection(
                "127.0.0.1", self.port, timeout=60, context=self.tls
            )
        else:
            connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        with closing(connection):
            headers = {"x-ms-blob-type": "BlockBlob"} if body else {}
            connection.request(method, f"{path}?{query}{sas_token()}", body, headers)
            return connection.getresponse().status < 300


@contextmanager
def azurite(authority=None):
    """With an authority it has TLS and no proxy, and checks the claims of bearer tokens."""
    with (
        tempfile.TemporaryDirectory(prefix="ottla-azurite-") as home,
        open(Path(home, "log"), "w") as log,
    ):
        server = Azurite(Path(home, "copies"), authority and authority.client_context())
        words = [*command(), "--disableTelemetry", "--inMemoryPersistence", "--silent"]
        words += ["--blobHost", "127.0.0.1", "--blobPort", str(server.port)]
        if authority:
            identity = authority.issue("azurite")
            words += ["--oauth", "basic", "--cert", identity.certificate, "--key", identity.key]
        env = {"HOME": home, "PATH": os.defpath, "AZURITE_ACCOUNTS": f"{ACCOUNT}:{KEY}"}
        env["APPLICATION_INSIGHTS_NO_STATSBEAT"] = "true"
        process = subprocess.Popen(
            words, cwd=home, env=env, stdout=log, stderr=log, preexec_fn=on_leash()
        )
        try:
            wait_for("Azurite", lambda: "listens on" in Path(log.name).read_text(), 120, 0.2)
            assert server.send("PUT", ROOT, query="restype=container&")
            with serving(server.serve) as proxy:
                server.url = f"https://127.0.0.1:{server.port}" if authority else proxy
                yield server
        finally:
            server.closed.set()
            process.kill()
            process.wait()
