"""Clients that leave state in a broker, one function for each kind.

A flood tries to leave `amount` bytes, counted as a broker without limits would hold them. It
ignores retriable errors, and its connections stay open until the Flood is closed.
"""

import contextlib
import select
import socket
import struct

import wire
from client import (
    FETCH,
    GROUP_KEY,
    NONE,
    PRODUCE,
    TRANSACTION_KEY,
    batch,
    fetch_body,
    text,
    wait_for,
)
from hostile import MIB
from large_batches import zero_batch

NAME = "flood"
WIDE, WIDE_PARTITIONS = "wide", 100
HOUR_MS = 3_600_000


class Flood(contextlib.ExitStack):
    """`tls` is the port and the context of node 1's TLS listener."""

    def __init__(self, cluster, amount, tls=None):
        super().__init__()
        self.cluster, self.amount, self.tls = cluster, amount, tls
        self.count = 0

    def connect(self, node=1):
        """Its client id has a counter, as the Java client's do."""
        client = self.enter_context(self.cluster.connect(node, 120))
        self.count += 1
        client.client_id = f"{NAME}-{self.count}"
        return client

    def coordinator(self, key, kind=GROUP_KEY):
        def find():
            with self.cluster.connect() as client:
                response = client.call("FindCoordinator", 1, key=key, keyType=kind)
            return response["errorCode"] == NONE and response["nodeId"]

        return wait_for("a coordinator", find, 120)

    def to_coordinators(self, name, version, fields, count, kind=GROUP_KEY):
        """Sends so many requests, each for a new id in place of the field's "0000000"."""
        message = wire.MESSAGES[name + "Request"]
        is_flexible = message.flexible(version)
        body = wire.encode_fields(fields, message.fields, version, is_flexible)
        key = next(one for one in fields.values() if isinstance(one, str) and "0000000" in one)
        clients = {node: self.connect(node) for node in self.cluster}
        self.coordinator(key, kind)
        for number in range(count):
            digits = f"{number:07}"
            found = clients[1].call(
                "FindCoordinator", 1, key=key.replace("0000000", digits), keyType=kind
            )
            client = clients[found["nodeId"] if found["errorCode"] == NONE else 1]
            own = body.replace(b"0000000", digits.encode(), 1)
            client.answer(client.send_body(message.api, version, own, is_flexible))


def frame(client, key, version, body):
    data = client.next_header(key, version, False) + body
    return struct.pack(">i", len(data)) + data


def long_poll(partitions):
    """A partition of it takes more than 500 bytes while it waits."""
    entry = struct.pack(">iqqi", 0, 0, -1, MIB)
    head = struct.pack(">iiiibi", -1, HOUR_MS, MIB, MIB, 0, 1)
    return head + text(WIDE) + struct.pack(">i", partitions) + entry * partitions


def long_polls(flood):
    body = long_poll(2000)
    for _ in range(flood.amount // MIB):
        flood.connect().send_body(FETCH, 5, body, False)


def queued_requests(flood):
    """Requests behind a long poll, for as long as the broker reads them."""
    metadata = struct.pack(">i", 300) + text("x" * 200) * 300
    for _ in range(flood.amount // (60 * len(metadata))):
        client = flood.connect()
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 128 * 1024)
        client.send_body(FETCH, 5, long_poll(1), False)
        data = memoryview(frame(client, 3, 1, metadata) * 60)
        poll = select.poll()
        poll.register(client.socket, select.POLLOUT)
        while data and poll.poll(10):
            data = data[client.socket.send(data[:32768]) :]
    long_polls_of_one_share(flood)


def long_polls_of_one_share(flood):
    """Queued requests stop at half of the share; these fill the rest."""
    body = long_poll(2000)
    for _ in range(flood.amount // MIB // 40):
        flood.connect().send_body(FETCH, 5, body, False)


def joins(flood):
    """New members that wait for a busy one. Small and large frames have pools of their own."""

    def fields(group, size):
        protocols = [{"name": "range", "metadata": bytes(size)}]
        timeouts = {"sessionTimeoutMs": 1_800_000, "rebalanceTimeoutMs": HOUR_MS}
        return {"groupId": group, "protocolType": "any", "protocols": protocols, **timeouts}

    nodes = {}
    for group in (f"joining-{number}" for number in range(16)):
        nodes[group] = flood.coordinator(group)
        busy = flood.connect(nodes[group])
        wait_for(
            "the first member",
            lambda c=busy, g=group: c.call("JoinGroup", 2, **fields(g, 1))["errorCode"] == NONE,
            120,
        )
    sizes = [24_000] * (flood.amount // MIB // 2) + [MIB] * (flood.amount // MIB // 2)
    for number, size in enumerate(sizes):  # a large one is in its frame and in its member
        group = f"joining-{number % 16}"
        flood.connect(nodes[group]).send("JoinGroup", 2, **fields(group, size))


def write_unread(client):
    """Returns the fetch of 8 new batches of 1 MB. The newest is first: it is still in memory."""
    parts = []
    for partition in range(8):
        error, offset = client.produce("unread", partition, zero_batch(1_000_000))
        assert error == NONE, error
        parts.insert(0, ("unread", partition, offset))
    return fetch_body(parts)


def stall(client, body):
    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    client.send_body(FETCH, 5, body, False)
    client.socket.recv(1)


def unread_responses(flood):
    """Each response has other batches, which the log tail drops soon after."""
    writer = flood.connect()
    for _ in range(flood.amount // (8 * MIB)):
        stall(flood.connect(), write_unread(writer))


def unread_tls_responses(flood):
    """TLS reads files into memory."""
    writer = flood.connect()
    body = write_unread(writer)
    for _ in range(flood.amount // (8 * MIB) // 5):
        write_unread(writer)  # the tail drops the first batches
    port, context = flood.tls
    for number in range(flood.amount // (8 * MIB)):
        client = wire.Conn(f"127.0.0.1:{port}", 120, f"{NAME}-{number}")
        client.socket = context.wrap_socket(client.socket, server_hostname="localhost")
        stall(flood.enter_context(client), body)


def fetch_sessions(flood):
    """A partition of a session takes 200 bytes, also if it does not exist."""
    count = 5000
    entries = b"".join(struct.pack(">iqqi", number, 0, -1, MIB) for number in range(count))
    head = struct.pack(">iiiibiii", -1, 0, 1, MIB, 0, 0, 0, 1)
    body = head + text("none") + struct.pack(">i", count) + entries + struct.pack(">i", 0)
    client = flood.connect()
    for _ in range(flood.amount // (200 * count)):
        client.answer(client.send_body(FETCH, 7, body, False))


def write_wide(client, producer_id):
    data = batch([b"x"], (producer_id, 0), 0)
    parts = b"".join(struct.pack(">ii", p, len(data)) + data for p in range(WIDE_PARTITIONS))
    head = struct.pack(">hhii", -1, -1, 60000, 1) + text(WIDE) + struct.pack(">i", WIDE_PARTITIONS)
    return client.send_body(PRODUCE, 7, head + parts, False)


def producers(flood):
    """A producer for each request. It makes up its ids, so InitProducerId cannot slow it."""
    client = flood.connect()
    for first in range(0, flood.amount // (350 * WIDE_PARTITIONS), 20):
        for sent in [write_wide(client, 10**9 + first + i) for i in range(20)]:
            client.answer(sent)


def offsets(flood):
    """Groups with a random id, whose offsets have metadata."""
    partitions = [
        {"partitionIndex": p, "committedOffset": 0, "committedMetadata": "m" * 4000}
        for p in range(WIDE_PARTITIONS)
    ]
    fields = {"groupId": "left-0000000", "topics": [{"name": WIDE, "partitions": partitions}]}
    flood.to_coordinators("OffsetCommit", 2, fields, flood.amount // 400_000)


def members(flood, name="ConsumerGroupHeartbeat", **fields):
    """A subscription is in the member and in its group."""
    names = [f"{number:05}" + "n" * 195 for number in range(1000)]
    fields |= {"groupId": "left-0000000", "memberId": "m", "subscribedTopicNames": names}
    flood.to_coordinators(name, 1, fields, flood.amount // 500_000)


def consumer_members(flood):
    members(flood, rebalanceTimeoutMs=HOUR_MS, topicPartitions=[])


def share_members(flood):
    members(flood, "ShareGroupHeartbeat")


def transactional_ids(flood):
    fields = {"transactionalId": "0000000" + "t" * 30000, "transactionTimeoutMs": 60000}
    flood.to_coordinators("InitProducerId", 1, fields, flood.amount // 30000, TRANSACTION_KEY)


# The share that each flood fills, or one of them.
KINDS = {
    long_polls: {"waiting"},
    queued_requests: {"waiting"},
    joins: {"waiting", "groups"},
    unread_responses: {"responses"},
    unread_tls_responses: {"responses"},
    fetch_sessions: {"sessions"},
    producers: {"producers"},
    offsets: {"groups"},
    consumer_members: {"groups"},
    share_members: {"groups"},
    transactional_ids: {"transactions"},
}
