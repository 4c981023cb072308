#!/usr/bin/env python3
"""The node that whole requests are sent to: its settings, and the state that the samples name.

The world `broker` is a single broker with every port for clients. In the world `peer`, node 1 is
the only controller, and shares partitions with the brokers 2 and 3, whose parts the sender plays.

For broker_harness.c: world.py settings|fill WORLD FOLDER FIRST_PORT
"""

import os
import struct
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import wire
from client import LOST, NONE, SHARE_KEY, Client, batch, wait_for
from cluster import PROTOCOL_MAP
from format_level import FORMAT_LEVEL, PEER_PROTOCOL
from sasl import plain_users

# In the order of the ports in fuzz_broker.c and fuzz_peer.c.
PORTS = {
    "broker": ("kafka", "sasl", "mqtt", "websocket", "http", "proxy", "registry"),
    "peer": ("data", "controller"),
}
CLUSTER_ID = "ZnV6emVkLWNsdXN0ZXItMQ"
USER, ADMIN = "alice", "admin"  # only the first one meets the ACLs
TOPICS = {
    "a": {},
    "b": {"cleanup.policy": "compact", "segment.ms": "1000"},
    "delayed": {"ottla.delayed.delivery.enable": "true"},
    "doomed": {},
}
# Topics of the world `peer`, by the replicas of each partition.
SHARED = {"shared": [[2, 1, 3], [1, 2, 3]], "pair": [[2, 1], [1, 2]]}
SHARED_GROUPS = range(15, 19)  # their partition groups
INTERNAL = (
    "offsets.topic",
    "transaction.state.log",
    "share.coordinator.state.topic",
)
MEMORY_BYTES = 128 << 20
HOUR_MS, HEARTBEAT = 3600000, 7


def placeholder(topic):
    """Stands for the topic's id in a sample, because each run has other ids."""
    return f"id-of-{topic}".encode().ljust(16, b".")


def incarnation(node):
    return b"process-of-node%d" % node


def settings(world, ports, folder):
    at = {name: f"127.0.0.1:{port}" for name, port in ports.items()}
    shared = {
        "cluster.id": CLUSTER_ID,
        "log.dirs": f"{folder}/data",
        "ottla.shards": 2,
        "ottla.memory.bytes": MEMORY_BYTES,
        "ottla.partitions.max": 300,
        "ottla.disk.reserve.bytes": 0,
        "journal.file.bytes": 4 << 20,
        "journal.size.bytes": 32 << 20,
        "group.initial.rebalance.delay.ms": 0,
        "remote.log.storage.system.enable": "true",
        "ottla.remote.url": f"file://{folder}/store",
        **{f"{name}.num.partitions": 2 for name in INTERNAL},
        **{f"{name}.replication.factor": 1 for name in INTERNAL},
        **{f"{name}.min.isr": 1 for name in INTERNAL[1:]},
    }
    if world == "peer":
        return shared | {
            "listeners": f"PLAINTEXT://{at['data']},CONTROLLER://{at['controller']}",
            "listener.security.protocol.map": PROTOCOL_MAP,
            "controller.quorum.voters": f"1@{at['controller']}",
            "broker.session.timeout.ms": HOUR_MS,
            "ottla.node.silent.ms": 60000,
            "ottla.http.listener": "",
        }
    return shared | {
        **acls.AUTHORIZER,
        "super.users": f"User:ANONYMOUS;User:{ADMIN}",
        "allow.everyone.if.no.acl.found": "true",
        "listeners": f"PLAINTEXT://{at['kafka']},SASL_PLAINTEXT://{at['sasl']}",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": plain_users(USER, ADMIN),
        "connection.failed.authentication.delay.ms": 0,
        "delegation.token.secret.key": "secret",
        "ottla.mqtt.listeners": f"tcp://{at['mqtt']},ws://{at['websocket']}",
        "ottla.http.listener": at["http"],
        "ottla.rest.proxy.listener": at["proxy"],
        "ottla.schema.registry.listener": at["registry"],
    }


def hello(node=2):
    """The fields of PeerHello, in version 2."""
    return {
        "leastVersion": PEER_PROTOCOL,
        "lastVersion": PEER_PROTOCOL,
        "clusterId": CLUSTER_ID,
        "nodeId": node,
        "incarnation": incarnation(node),
        "shardCount": 1,
        "wantedId": 1,
        "formatLevel": FORMAT_LEVEL,
        "maxFormatLevel": FORMAT_LEVEL,
    }


def body_of(name, version, values):
    message = wire.MESSAGES[name + "Request"]
    return wire.encode_fields(values, message.fields, version, message.flexible(version))


def request(name, version, body):
    """A whole request, without its size."""
    message = wire.MESSAGES[name + "Request"]
    header = struct.pack(">hhih", message.api, version, 1, 1) + b"c"
    return header + b"\0" * message.flexible(version) + body


def sized(data):
    return struct.pack(">i", len(data)) + data


def greeting(node=2):
    """PeerHello's header always says version 0."""
    return request("PeerHello", 0, body_of("PeerHello", 2, hello(node)))


def openings(port):
    """Node 2's first requests. As the leader of the shared groups, it lets node 1 get ready."""
    beats = [{"group": one, "kind": HEARTBEAT, "term": 1} for one in SHARED_GROUPS]
    leads = request("PeerRaft", 0, body_of("PeerRaft", 0, {"messages": beats}))
    return {"controller": [greeting()], "data": [greeting(), leads]}.get(port, [])


def link(ports, node=2):
    """The main link of that node, without which its data links are rejected."""
    client = Client(ports["controller"])
    client.send_raw(greeting(node))
    response = wire.decode_answer("PeerHello", 2, client.receive_raw()[4:])
    assert response["errorCode"] == NONE, response
    return client


def is_linked(ports):
    try:
        link(ports).close()
    except (AssertionError, *LOST):
        return False
    return True


def register(ports, node):
    def forward(name, version, **values):
        key, body = wire.MESSAGES[name + "Request"].api, body_of(name, version, values)
        outer = client.call("PeerForward", 0, apiKey=key, apiVersion=version, body=body)
        assert outer["errorCode"] == NONE, outer
        return wire.decode_answer(name, version, outer["body"]) | {"end": outer["metadataOffset"]}

    listeners = [{"name": "PLAINTEXT", "host": "127.0.0.1", "port": 1}]
    own = {"brokerId": node, "clusterId": CLUSTER_ID, "incarnationId": incarnation(node)}
    with link(ports, node) as client:
        done = forward("BrokerRegistration", 2, **own, listeners=listeners)
        assert done["errorCode"] == NONE, done
        beat = {"brokerEpoch": done["brokerEpoch"], "currentMetadataOffset": done["end"]}
        assert not forward("BrokerHeartbeat", 0, brokerId=node, **beat)["isFenced"]


def write_records(client):
    for name in TOPICS:
        data = batch([b'{"n":1}', b"2"], key=b'"k"')
        wait_for("a leader", lambda name=name, data=data: client.produce(name, 0, data)[0] == NONE)
    client.wait_coordinator("a-group")
    client.wait_commit("a-group", {("a", 0): 1})
    client.wait_coordinator("a-txn", 1)
    client.wait_coordinator("a-share:AAAAAAAAAAAAAAAAAAAAAA:0", SHARE_KEY)


def fill(world, ports):
    """Creates the state. Returns {placeholder: topic id}."""
    if world == "peer":  # a sole voter restarts as a cluster's node when the first peer calls
        wait_for("a link", lambda: is_linked(ports))
    with Client(ports[PORTS[world][0]]) as client:
        created = client.create_topics([(name, 2, configs) for name, configs in TOPICS.items()])
        assert set(created.values()) == {NONE}, created
        write_records(client)
        if world == "broker":
            acls.grant(client, acls.acl("other", acls.READ, acls.TOPIC, "closed"))
        else:
            for node in (2, 3):
                register(ports, node)
            for name, replicas in SHARED.items():
                placed = [{"partitionIndex": i, "brokerIds": one} for i, one in enumerate(replicas)]
                topic = {"name": name, "numPartitions": -1, "replicationFactor": -1}
                done = client.call("CreateTopics", 7, topics=[topic | {"assignments": placed}])
                assert done["topics"][0]["errorCode"] == NONE, done
        topics = client.call("Metadata", 12, topics=None)["topics"]
    return {placeholder(one["name"]): one["topicId"] for one in topics if not one["isInternal"]}


def main(step, world, folder, first_port):
    ports = {name: int(first_port) + number for number, name in enumerate(PORTS[world])}
    if step == "fill":
        Path(folder, "ids").write_bytes(b"".join(map(b"".join, fill(world, ports).items())))
        for number, name in enumerate(ports):
            Path(folder, f"greeting-{number}").write_bytes(b"".join(map(sized, openings(name))))
        return
    own = settings(world, ports, folder) | {"ottla.audit.log": f"{folder}/audit"}
    own["ottla.seccomp.enable"] = "false"  # it denies execve
    Path(folder, "store").mkdir()
    Path(folder, "server.properties").write_text("".join(f"{k}={v}\n" for k, v in own.items()))


if __name__ == "__main__":
    main(*sys.argv[1:])
