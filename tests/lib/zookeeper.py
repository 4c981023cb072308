"""A real ZooKeeper server, from Debian's libzookeeper-java, on a loopback port."""

import glob
import os
import shutil
import socket
import struct
import subprocess
import tempfile

from client import wait_for
from leash import on_leash
from ottla import free_port

JAVA = ("java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
JARS = ":".join(["/usr/share/java/zookeeper.jar", *glob.glob("/usr/share/java/netty-*.jar")])
MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain"


class ZooKeeper:
    """`settings` are lines of zoo.cfg, and `options` those of the JVM."""

    def __init__(self, settings=(), options=()):
        self.folder = tempfile.mkdtemp(prefix="ottla-zookeeper-")
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.options = options
        self.process = None
        self.config = os.path.join(self.folder, "zoo.cfg")
        with open(self.config, "w") as file:
            lines = (
                f"dataDir={self.folder}/data",
                f"clientPort={self.port}",
                "clientPortAddress=127.0.0.1",
                "admin.enableServer=false",
                "preAllocSize=64",
                *settings,
            )
            file.write("\n".join(lines) + "\n")

    def start(self):
        with open(os.path.join(self.folder, "log"), "a") as log:
            words = (*JAVA, *self.options, "-cp", JARS, MAIN, self.config)
            self.process = subprocess.Popen(words, stdout=log, stderr=log, preexec_fn=on_leash())
        wait_for("ZooKeeper", self.is_serving, 90, 0.1)
        return self

    def is_serving(self):
        assert self.process.poll() is None, f"ZooKeeper has ended; see {self.folder}/log"
        try:
            with socket.create_connection(("127.0.0.1", self.port), 2) as link:
                link.sendall(b"srvr")
                return b"Mode:" in link.makefile("rb").read()
        except OSError:
            return False

    def stop(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def wipe(self):
        self.stop()
        shutil.rmtree(self.folder + "/data")

    def call(self, operation, path, rest=b"\0"):
        """One request without a login: (error code, the response's body)."""
        with socket.create_connection(("127.0.0.1", self.port), 30) as link:
            reader = link.makefile("rb")
            hello = struct.pack(">iqiqi16s", 0, 0, 4000, 0, 16, b"")
            request = struct.pack(">iii", 1, operation, len(path)) + path.encode() + rest
            for frame in (hello, request):
                link.sendall(struct.pack(">i", len(frame)) + frame)
                response = reader.read(struct.unpack(">i", reader.read(4))[0])
            return struct.unpack_from(">i", response, 12)[0], response[16:]

    def children(self, path):
        error, body = self.call(8, path)
        assert error == 0, error
        names, at = [], 4
        while at < len(body):
            (length,) = struct.unpack_from(">i", body, at)
            names.append(body[at + 4 : at + 4 + length].decode())
            at += 4 + length
        return sorted(names)

    def read(self, path):
        """None if the node does not exist."""
        error, body = self.call(4, path)
        return None if error else body[4 : 4 + struct.unpack_from(">i", body)[0]]

    def write(self, path, data):
        """The error code."""
        return self.call(5, path, struct.pack(">i", len(data)) + data + struct.pack(">i", -1))[0]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
        shutil.rmtree(self.folder)
