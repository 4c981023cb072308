"""Valid requests of every API in every version, Ottla's own and those between nodes included."""

import os
import re
import struct
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))

import world
from world import CLUSTER_ID, USER, body_of, placeholder, request

import api_requests
import wire
from client import batch
from ottla import TOP
from sasl import password_of

REQUESTS = {
    name.removesuffix("Request"): message
    for name, message in sorted(wire.MESSAGES.items())
    if name.endswith("Request") and message.api is not None
}
FIRST_PEER_KEY, LAST_PEER_KEY = 1000, 1099
OPENINGS = ("PeerHello", "PeerReverse", "PeerRelay", "PeerActAs")  # begin a connection
# The other requests of nodes come inside PeerForward.
ON_LINKS = re.findall(r"{API_(PEER_\w+), ON_", Path(TOP, "broker/api/dispatch.c").read_text())
ON_LINKS = [name.title().replace("_", "") for name in ON_LINKS]
PRE_VOTE, PRE_VOTE_REPLY, VOTE, VOTE_REPLY, APPEND, APPEND_REPLY = range(1, 7)
HEARTBEAT, HEARTBEAT_REPLY, TIMEOUT_NOW, SHARD_BEAT = 7, 8, 9, 64
DATA, NO_OP, MEMBERSHIP = range(3)
# Values that lead somewhere, by the end of a field's name. No number makes a request wait.
TEXTS = {
    "groupid": "a-group",
    "group": "a-group",
    "memberid": api_requests.MEMBER,
    "transactionalid": "a-txn",
    "clusterid": CLUSTER_ID,
    "host": "127.0.0.1",
    "address": "127.0.0.1",
    "source": "127.0.0.1:1",
    "principal": "User:other",
    "principaltype": "User",
    "operation": "create",
    "action": "rebalance",
    "mechanism": "PLAIN",
}
NUMBERS = {
    "acks": -1,
    "bytes": 1000,
    "records": 10,
    "limit": 10,
    "numpartitions": 1,
    "replicationfactor": 1,
    "sessiontimeoutms": 6000,
    "transactiontimeoutms": 60000,
    "ms": 1,
    "brokerid": 2,
    "nodeid": 2,
    "leaderid": 2,
    "targetid": 3,
    "wantedid": 1,
    "term": 1,
    "group": world.SHARED_GROUPS[0],
    "groups": world.SHARED_GROUPS[0],
    "groupid": world.SHARED_GROUPS[0],
    "type": 2,
}


def by_name(table, field, default):
    return next((one for end, one in table.items() if field.name.lower().endswith(end)), default)


def value_of(field, version, topic):
    if field.struct is not None:
        return filled(field.struct, version, topic)
    plain = {
        "string": by_name(TEXTS, field, topic),
        "uuid": world.incarnation(2) if "incarnation" in field.name else placeholder(topic),
        "bytes": b"a",
        "records": batch([b"x"], key=b"k", timestamp_ms=1),
        "bool": False,
    }
    number = 0 if field.array or field.default is None else field.zero(version)
    return plain[field.kind] if field.kind in plain else by_name(NUMBERS, field, number)


def filled(fields, version, topic):
    """Every field of the version, and one element in every array."""
    present = [one for one in fields if one.versions[0] <= version <= one.versions[1]]
    values = {one: value_of(one, version, topic) for one in present}
    return {one.name: [value] if one.array else value for one, value in values.items()}


def generic(topic):
    """(API, version, values) for each version of each request that the schemas have."""
    for name, message in REQUESTS.items():
        for version in range(message.lowest, message.top + 1):
            values = filled(message.fields, version, "doomed" if name == "DeleteTopics" else topic)
            yield name, version, world.hello() if name == "PeerHello" else values


def effective():
    """The requests of the tests of authorization, each of which has an effect."""
    ids = {name: placeholder(name) for name in world.TOPICS}
    versions = {name: range(one.lowest, one.top + 1) for name, one in REQUESTS.items()}
    state = api_requests.World(ids, (0, 0), doomed=("doomed",), node=3)
    for name, version, _, values in api_requests.calls(state, versions):
        yield name, version, values


def encode(name, version, values):
    """The first requests of a link say version 0 whatever their body has."""
    return request(name, 0 if name in OPENINGS else version, body_of(name, version, values))


def is_for_peers(name):
    return FIRST_PEER_KEY <= REQUESTS[name].api <= LAST_PEER_KEY


def forwarded(name, version, body):
    """The request as a node passes it on, which also reaches the APIs that no port serves."""
    return encode(
        "PeerForward", 0, {"apiKey": REQUESTS[name].api, "apiVersion": version, "body": body}
    )


def login():
    secret = f"\0{USER}\0{password_of(USER)}".encode()
    return [
        encode("SaslHandshake", 1, {"mechanism": "PLAIN"}),
        encode("SaslAuthenticate", 2, {"authBytes": secret}),
    ]


def other_logins():
    first = b"n,,n=other,r=nonce"
    for version, wrap in (
        (0, bytes),
        (1, lambda data: encode("SaslAuthenticate", 1, {"authBytes": data})),
    ):
        yield [
            encode("SaslHandshake", version, {"mechanism": "SCRAM-SHA-256"}),
            wrap(first),
            wrap(b"c=biws,r=nonce,p=" + b"A" * 43 + b"="),
        ]


def sessions():
    """Requests that mean something only after others, as one connection sends them."""
    latest = {name: (name, version, values) for name, version, values in effective()}
    join = ("ShareGroupHeartbeat", "ShareFetch", "ShareAcknowledge", "ShareGroupDescribe")
    transaction = ("InitProducerId", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn")
    for names in (
        join,
        transaction,
        ("StreamsGroupHeartbeat", "StreamsGroupTopologyDescriptionUpdate", "StreamsGroupDescribe"),
        ("ConsumerGroupHeartbeat", "ConsumerGroupDescribe", "OffsetCommit", "DeleteGroups"),
        ("InitializeShareGroupState", "WriteShareGroupState", "ReadShareGroupState"),
        ("Fetch", "DeleteRecords", "Fetch", "ListOffsets"),
    ):
        yield [encode(*latest[name]) for name in names]
    late = wire.batch([b"x"], times=[1], headers=[("ottla-delay-ms", b"5")], codec=1)
    data = [{"name": "delayed", "partitionData": [{"index": 0, "records": late}]}]
    yield [encode("Produce", 9, {"acks": -1, "timeoutMs": 1000, "topicData": data})]


def raft(group, kind, *entries, **fields):
    entries = [{"term": fields["term"], "kind": kind, "payload": data} for kind, data in entries]
    message = {"group": group, "kind": kind, "entries": entries, **fields}
    return encode("PeerRaft", 0, {"messages": [message]})


def raft_sessions():
    """Node 2 leads a group with each type of entry, and then makes node 1 its leader."""
    records = batch([b"x"], timestamp_ms=1)
    members = struct.pack(">BH", 1, 3) + b"".join(struct.pack(">iB", one, 1) for one in (1, 2, 3))
    payloads = (
        b"\0\0\0\0" + records,
        b"\1\0\0\0" + bytes(8),
        b"\2\0\0\0\0\0" + world.sized(records),
        b"\3\0\0\0" + records,
        b"\4\0\0\0" + records,
        b"\5\0\0\0\0" + bytes(8) + records,
        b"\6\0\0\0" + struct.pack(">iq", 1, 0),
        b"\7\0\0\0" + struct.pack(">i", 1),
    )
    yield [raft(0, SHARD_BEAT, term=0, index=1)]
    for group in (0, *world.SHARED_GROUPS):
        for entry in [(MEMBERSHIP, members), *((DATA, one) for one in payloads)]:
            yield [
                raft(group, APPEND, (NO_OP, b""), entry, term=5),
                raft(group, HEARTBEAT, term=5, commit=2, round=1),
            ]
        yield [raft(group, kind, term=6) for kind in (PRE_VOTE, VOTE)]
        yield [
            raft(group, HEARTBEAT, term=7),
            raft(group, TIMEOUT_NOW, term=7),
            raft(group, PRE_VOTE_REPLY, term=8, flags=1),
            raft(group, VOTE_REPLY, term=8, flags=1),
            raft(group, APPEND_REPLY, term=8, flags=1, index=1),
            raft(group, HEARTBEAT_REPLY, term=8, index=1, hintIndex=1),
        ]
