"""The cluster format level, as tests see it."""
import os
import re

from ottla import TOP

with open(os.path.join(TOP, "broker", "metadata", "format_level.h")) as header:
    FORMAT_LEVEL = max(map(int, re.findall(r"FORMAT_LEVEL_\w+ = (\d+)", header.read())))
with open(os.path.join(TOP, "broker", "peer", "hello.h")) as header:
    PEER_PROTOCOL = int(re.search(r"HELLO_VERSION_LAST = (\d+)", header.read())[1])

# The fields with which a PeerHello of version 2 passes for today's build.
PEER_VERSIONS = {
    "leastVersion": PEER_PROTOCOL,
    "lastVersion": PEER_PROTOCOL,
    "maxFormatLevel": FORMAT_LEVEL,
}


def finalized(cluster, node):
    """({feature: finalized level}, their epoch) as the node's ApiVersions has them."""
    with cluster.connect(node) as client:
        response = client.call("ApiVersions", 4, clientSoftwareName="test",
                               clientSoftwareVersion="1")
    return ({one["name"]: one["maxVersionLevel"] for one in response["finalizedFeatures"]},
            response["finalizedFeaturesEpoch"])


def level_of(cluster, node):
    return finalized(cluster, node)[0]["ottla.format.level"]


def stored_level(broker):
    """The level in the broker's data directory."""
    with open(os.path.join(broker.data_dir, "meta.properties")) as properties:
        found = re.findall(r"^ottla\.format\.level=(\d+)$", properties.read(), re.MULTILINE)
    assert len(found) <= 1, found
    return int(found[0]) if found else 1
