"""A cluster whose controller and inter-broker listeners are behind relays that record."""

import contextlib

from cluster import Cluster
from log_files import wait_written
from ottla import free_port
from relay import Relay


@contextlib.contextmanager
def tapped_cluster(count=3, voters=3, **settings):
    """Yields a Cluster that is not started, with relays in `.controller` and `.internal`."""
    with contextlib.ExitStack() as stack:
        cluster = Cluster(count, voters=voters)
        cluster.controller, cluster.internal = {}, {}
        for node in cluster:
            bound = advertised = f"PLAINTEXT://{cluster[node].bootstrap}"
            for name, relays in (
                ("INTERNAL", cluster.internal),
                ("CONTROLLER", cluster.controller),
            ):
                if name == "INTERNAL" or node <= voters:
                    relay = relays[node] = stack.enter_context(Relay())
                    relay.streams, relay.target_port = [], free_port()
                    bound += f",{name}://127.0.0.1:{relay.target_port}"
                    advertised += f",{name}://127.0.0.1:{relay.port}"
            cluster[node].overrides |= {"listeners": bound, "advertised.listeners": advertised}
        quorum = ",".join(
            f"{node}@127.0.0.1:{one.port}" for node, one in cluster.controller.items()
        )
        for node in cluster:
            cluster[node].overrides |= {
                "controller.quorum.voters": quorum,
                "inter.broker.listener.name": "INTERNAL",
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,"
                "CONTROLLER:PLAINTEXT",
                **settings,
            }
        yield cluster


def carried(relays, text):
    """The nodes whose relay has carried the text."""
    return {node for node, relay in relays.items() if relay.has_carried(text)}


def wait_replicated(cluster, topic, text, nodes):
    """Waits until partition 0 has the text on each of the nodes."""
    for node in nodes:
        wait_written(cluster[node], topic, text=text)
