"""HAProxy beside each node of a network, as in a service mesh.

A node's connections to the others end at its sidecar, which acknowledges and buffers their bytes.
"""

import contextlib
import subprocess
import tempfile
from pathlib import Path

import debian_packages
import toolchains
from client import until
from leash import on_leash
from network import HUB, address, run

PORT = 1999
OWN_PORTS = "2000-7999"  # of a sidecar's connections; below those of listeners and of the kernel

CONFIG = """
global
 nbthread 1
 maxconn 400
listen out
 mode tcp
 bind 127.0.0.1:{port} transparent
 retries 0
 timeout connect 10s
 timeout client 1h
 timeout server 1h
 server far 0.0.0.0 source {own}:{own_ports}
"""
REDIRECTION = """table ip mesh {{ chain out {{
 type nat hook output priority -100
 tcp sport {own_ports} return
 ip daddr != {{ {own}, {hub}, 127.0.0.0/8 }} meta l4proto tcp redirect to :{port}
}}; }}"""
VOID = """table ip void {{
 chain in {{ type filter hook input priority 0
  ip saddr . tcp sport . tcp dport {{ {flows} }} drop; }}
 chain out {{ type filter hook output priority 0
  ip daddr . tcp dport . tcp sport {{ {flows} }} drop; }}
}}"""


def programs():
    return (
        debian_packages.program("usr/sbin/haproxy", "haproxy"),
        debian_packages.program("usr/sbin/nft", "nftables"),
    )


def install():
    """Before the test leaves the machine's network."""
    with contextlib.suppress(toolchains.Unavailable):  # each case then says why
        programs()


def sockets(net, node, *words):
    return subprocess.check_output([*net.prefix(node), "ss", "-Htn", *words], text=True)


@contextlib.contextmanager
def sidecars(net):
    haproxy, nft = programs()
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        for node in net.nodes:
            values = {"own": address(node), "own_ports": OWN_PORTS, "port": PORT}
            path = Path(folder, f"{node}.cfg")
            path.write_text(CONFIG.format(**values))
            words = [*net.prefix(node), haproxy, "-db", "-f", path]
            process = stack.enter_context(subprocess.Popen(words, preexec_fn=on_leash()))
            stack.callback(process.kill)
            run(*net.prefix(node), nft, REDIRECTION.format(hub=address(HUB), **values))
            until("the sidecar", lambda node=node: f":{PORT} " in sockets(net, node, "-l"))
        yield


def lose_connections(net, node):
    """The node's connections with the other nodes lead nowhere from now on, as if its host had died
    and it had returned at another address."""
    others = {address(other) for other in net.nodes if other != node}
    flows = []
    for line in sockets(net, node, "state", "established").splitlines():
        (_, own_port), (host, port) = (end.split(":") for end in line.split()[2:4])
        flows += [f"{host} . {port} . {own_port}"] * (host in others)
    run(*net.prefix(node), programs()[1], VOID.format(flows=", ".join(flows)))
