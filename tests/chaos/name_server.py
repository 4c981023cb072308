"""A name server for the private network of network.py."""

import contextlib
import ipaddress
import os
import socket
import struct
import tempfile
import threading
from pathlib import Path

import cases
import network

A, AAAA = 1, 28
SERVFAIL, NXDOMAIN = 2, 3
HEADER_BYTES = 12
# A silent server holds a lookup for longer than any test waits.
FILES = {
    "resolv.conf": f"nameserver {network.address(network.HUB)}\noptions timeout:30 attempts:5\n",
    "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
    "hosts": f"127.0.0.1 localhost {socket.gethostname()}\n",
}


class NameServer:
    """`records` maps names to lists of addresses. Like most servers, it rotates a list with each
    response. `state` is "up", "failing" (SERVFAIL) or "silent"."""

    def __init__(self):
        self.records = {}
        self.state = "up"
        self.turns = {}
        self.is_closed = False
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((network.address(network.HUB), 53))
        self.socket.settimeout(0.1)
        self.thread = threading.Thread(target=self.serve, daemon=True)
        self.thread.start()

    def close(self):
        self.is_closed = True
        self.thread.join()
        self.socket.close()

    def serve(self):
        while not self.is_closed:
            with contextlib.suppress(TimeoutError):
                query, sender = self.socket.recvfrom(512)
                if self.state != "silent":
                    self.socket.sendto(self.respond(query), sender)

    def addresses(self, name, kind):
        found = [ipaddress.ip_address(one) for one in self.records.get(name, ())]
        found = [one.packed for one in found if kind == (A if one.version == 4 else AAAA)]
        turn = self.turns[name, kind] = (self.turns.get((name, kind), -1) + 1) % max(len(found), 1)
        return found[turn:] + found[:turn]

    def respond(self, query):
        labels, at = [], HEADER_BYTES
        while length := query[at]:
            labels.append(query[at + 1 : at + 1 + length].decode())
            at += 1 + length
        name, (kind,) = ".".join(labels), struct.unpack_from(">H", query, at + 1)
        code = 0 if name in self.records else NXDOMAIN
        if self.state == "failing":
            code = SERVFAIL
        found = [] if code else self.addresses(name, kind)
        response = query[:2] + struct.pack(">HHHHH", 0x8180 | code, 1, len(found), 0, 0)
        response += query[HEADER_BYTES : at + 5]
        for packed in found:  # the name is a pointer to the question's
            response += struct.pack(">HHHIH", 0xC000 | HEADER_BYTES, kind, 1, 0, len(packed))
            response += packed
        return response


@contextlib.contextmanager
def named_network(count):
    """(a Network of so many nodes, its NameServer). The resolver's files are replaced in the
    script's own mount namespace, without which there is no Network."""
    with contextlib.ExitStack() as stack:
        try:
            net = network.Network(range(1, count + 1))
            stack.callback(net.close)
            for node in net.nodes:  # a deleted namespace keeps its device while sockets linger
                stack.callback(network.run, "ip", "link", "delete", f"port{node}")
            folder = stack.enter_context(tempfile.TemporaryDirectory())
            for name, text in FILES.items():
                Path(folder, name).write_text(text)
                network.run("mount", "--bind", f"{folder}/{name}", f"/etc/{name}")
                stack.callback(network.run, "umount", f"/etc/{name}")
            if os.path.isdir("/run/nscd"):  # it would resolve outside the namespace
                network.run("mount", "-t", "tmpfs", "none", "/run/nscd")
                stack.callback(network.run, "umount", "/run/nscd")
        except network.Unavailable as why:
            raise cases.Skip(str(why)) from why
        yield net, stack.enter_context(contextlib.closing(NameServer()))
