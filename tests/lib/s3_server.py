"""SeaweedFS as a real S3 server on loopback, behind a proxy that injects faults."""

import http.client
import http.server
import json
import os
import socket
import struct
import subprocess
import tempfile
import threading
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import cases
import conda
import toolchains
from client import wait_for
from leash import on_leash
from ottla import free_ports

KEY, SECRET, BUCKET = "dummy-key", "dummy-secret", "archive"
PORTS = [
    f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")
]


def weed():
    try:
        return os.path.join(conda.programs("seaweedfs==4.18"), "weed")
    except toolchains.Unavailable as why:
        raise cases.Skip(str(why)) from why


class Handler(http.server.BaseHTTPRequestHandler):
    """Passes each request to the server's `serve`."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def handle(self):
        with suppress(OSError, http.client.HTTPException):
            super().handle()

    def do_GET(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.serve(self)

    do_PUT = do_POST = do_DELETE = do_GET

    def reply(self, status, body, missing=0, etag=None):
        self.send_response(status)
        if etag:
            self.send_header("ETag", etag)
        self.send_header("Content-Length", str(len(body) + missing))
        self.end_headers()
        self.wfile.write(body)


@contextmanager
def serving(serve, tls=None):
    """The URL of a loopback HTTP server."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.serve = serve
        server.socket.listen(128)
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class FaultProxy:
    """`fault(method, path)` returns None, "503", "reset", "short", "flip", "hang", or the arguments
    of a reply. A reset or a short body comes after the request took effect. A hang lasts until
    `fault` is replaced."""

    def __init__(self, port):
        self.port, self.url = port, None
        self.fault = lambda method, path: None
        self.objects, self.requests = set(), []
        self.closed = threading.Event()

    def heal(self):
        self.fault = lambda method, path: None

    def note_write(self, request):
        (self.objects.add if request.command == "PUT" else self.objects.discard)(request.path)

    def serve(self, request):
        choose = self.fault
        fault = choose(request.command, request.path)
        self.requests.append((request.command, request.path, fault, request.headers))
        while fault == "hang" and self.fault is choose and not self.closed.wait(0.02):
            pass
        if isinstance(fault, tuple):
            request.reply(*fault)
            return
        if fault == "503":
            request.reply(503, b"<Error><Code>SlowDown</Code></Error>")
            return
        with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)) as upstream:
            upstream.request(request.command, request.path, request.body, dict(request.headers))
            response = upstream.getresponse()
            body = response.read()
        if response.status < 300 and request.command in ("PUT", "DELETE"):
            self.note_write(request)
        request.close_connection = fault in ("reset", "short")
        if fault == "reset":
            request.connection.setsockopt(
                socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)
            )
            request.connection.close()
        elif fault == "short":
            request.reply(response.status, body[: len(body) // 2], len(body) - len(body) // 2)
        else:
            request.reply(
                response.status,
                body[:-1] + bytes([body[-1] ^ 1]) if fault == "flip" else body,
                etag=response.headers["ETag"],
            )


class S3(FaultProxy):
    def settings(self, prefix):
        return {
            "ottla.remote.url": f"s3://{BUCKET}/{prefix}",
            "ottla.remote.s3.endpoint": self.url,
            "ottla.remote.s3.access.key.id": KEY,
            "ottla.remote.s3.secret.access.key": SECRET,
        }

    def curl(self, user=KEY):
        """The start of a command line that signs its requests."""
        signing = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{user}:{SECRET}"]
        return [
            "curl",
            "-sf",
            "--noproxy",
            "*",
            "-H",
            "x-amz-content-sha256: UNSIGNED-PAYLOAD",
            *signing,
        ]

    def put_as_admin(self, path, data):
        words = [
            *self.curl("admin"),
            "-m",
            "20",
            "-X",
            "PUT",
            "-H",
            "Content-Type: text/plain",
            "-d",
            data,
        ]
        return (
            subprocess.run([*words, f"http://127.0.0.1:{self.port}/{path}"], check=False).returncode
            == 0
        )


@contextmanager
def s3_server():
    program, first = weed(), free_ports(len(PORTS), 1)
    rights = {KEY: ["Read", "Write", "List"], "admin": ["Admin"]}
    identities = [
        {"name": key, "credentials": [{"accessKey": key, "secretKey": SECRET}], "actions": actions}
        for key, actions in rights.items()
    ]
    with (
        tempfile.TemporaryDirectory(prefix="ottla-s3-") as home,
        open(Path(home, "log"), "w") as log,
    ):
        Path(home, "s3.json").write_text(json.dumps({"identities": identities}))
        words = [program, "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3"]
        words += ["-master.telemetry=false", "-master.volumeSizeLimitMB=256", "-volume.max=100"]
        words += ["-volume.minFreeSpace=0", "-s3.port.iceberg=0", "-s3.config=s3.json"]
        words += [f"-{name}={first + i}" for i, name in enumerate(PORTS)]
        env = {"HOME": home, "TMPDIR": home, "AWS_EC2_METADATA_DISABLED": "true"}
        process = subprocess.Popen(
            words, cwd=home, env=env, stdout=log, stderr=log, preexec_fn=on_leash()
        )
        s3 = S3(first + PORTS.index("s3.port"))
        try:
            wait_for("the bucket", lambda: s3.put_as_admin(BUCKET, ""), 120, 0.2)
            wait_for("a volume", lambda: s3.put_as_admin(f"{BUCKET}/probe", "x"), 120, 0.2)
            # A new SeaweedFS holds its second write for about 20 s.
            wait_for("a later write", lambda: s3.put_as_admin(f"{BUCKET}/later", "x"), 120, 0.2)
            with serving(s3.serve) as s3.url:
                yield s3
        finally:
            s3.closed.set()
            process.kill()
            process.wait()
