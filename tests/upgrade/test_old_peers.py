#!/usr/bin/env python3
"""Beside nodes of 0.6.0 or older, a node of today's build has no link and leaves its data alone."""

import contextlib
import os
import socketserver
import struct
import sys
import threading
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import releases
import wire
from client import until, wait_log
from clusters import expect_level
from format_level import FORMAT_LEVEL
from test_data import ThreeNodes

OLD = releases.BY_VERSION["0.6.0"]
OLD_PROTOCOL, UNSUPPORTED_VERSION, BODY_VERSION = 6, 35, 2
REMEDY = "upgrade all nodes to 0.7.0 first, or stop them all"


def controller_address(broker):
    return broker.overrides["listeners"].partition("CONTROLLER://")[2].partition(",")[0]


def identity(cluster, node):
    fields = {"clusterId": cluster.cluster_id, "nodeId": node, "incarnation": bytes([node]) * 16}
    return fields | {"formatLevel": OLD.level, "maxFormatLevel": OLD.level}


class OldPeer(socketserver.ThreadingTCPServer):
    """Responds to PeerHello as 0.6.0 does, which has no protocol in common with the sender."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, cluster, node):
        host, _, port = controller_address(cluster[node]).partition(":")
        super().__init__((host, int(port)), None)
        self.identity, self.least_versions = identity(cluster, node), []

    def finish_request(self, link, _):
        with contextlib.suppress(OSError, struct.error), link.makefile("rb") as stream:
            request = stream.read(struct.unpack(">i", stream.read(4))[0])
            key, _, correlation, name_bytes = struct.unpack_from(">hhih", request)
            if key != wire.MESSAGES["PeerHelloRequest"].api:
                return
            self.least_versions += struct.unpack_from(">h", request, 10 + max(name_bytes, 0))
            fields = {"errorCode": UNSUPPORTED_VERSION, "errorMessage": "no common version"}
            schema = wire.MESSAGES["PeerHelloResponse"].fields
            body = wire.encode_fields(self.identity | fields, schema, BODY_VERSION, False)
            link.sendall(struct.pack(">ii", 4 + len(body), correlation) + body)


@contextlib.contextmanager
def old_peer(cluster, node):
    with OldPeer(cluster, node) as peer:
        threading.Thread(target=peer.serve_forever, daemon=True).start()
        try:
            yield peer
        finally:
            peer.shutdown()


def send_old_hello(cluster, node):
    versions = {"leastVersion": 2, "lastVersion": OLD_PROTOCOL}
    fields = identity(cluster, node) | versions | {"wantedId": 1, "shardCount": 1}
    with wire.Conn(controller_address(cluster[1])) as link:
        hello = wire.MESSAGES["PeerHelloRequest"]
        body = wire.encode_fields(fields, hello.fields, BODY_VERSION, False)
        link.send_body(hello.api, 0, body, False)
        return link.receive("PeerHello", BODY_VERSION)


def stored_files(broker):
    """meta.properties, the shared checkpoints that only level 10 has, and all topics' segments."""
    folder = Path(broker.data_dir)
    paths = [folder / "meta.properties", *folder.glob("groups/*.jsonl")]
    paths += [one for one in folder.glob("*/*.log") if "__cluster_metadata" not in str(one)]
    return {path: path.read_bytes() for path in paths}


def test_a_node_whose_peers_offer_only_protocol_6():
    with archives.unpack(ThreeNodes, OLD, "killed") as archive:
        cluster, node = archive.cluster, archive.cluster[1]
        before = stored_files(node)
        with old_peer(cluster, 2) as second, old_peer(cluster, 3) as third:
            cluster.start(1, wait=False)
            until("its hellos", lambda: second.least_versions and third.least_versions)
            response = send_old_hello(cluster, 2)
            assert response["errorCode"] == UNSUPPORTED_VERSION
            assert REMEDY in response["errorMessage"]
            wait_log(node, f"node 3 runs a release before 0.7.0: {REMEDY}")
            cluster.stop(1)
        assert min(second.least_versions + third.least_versions) > OLD_PROTOCOL
        assert stored_files(node) == before
        expect_level(archive.start(), FORMAT_LEVEL)  # the second remedy
        archive.check_states()


if __name__ == "__main__":
    cases.main("upgrade", globals())
