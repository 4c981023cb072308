"""The statements of MQTT 3.1.1 and 5.0, as scenarios for any broker. Each gets a fresh one, whose
single partition orders all messages, so a last message shows that no other was sent."""

import itertools
import time

import mqtt
from mqtt import (
    AS_PUBLISHED,
    AUTH,
    CONNACK,
    DISCONNECT,
    IF_NEW,
    MALFORMED,
    NEVER,
    NO_LOCAL,
    PROTOCOL_ERROR,
    PUBACK,
    PUBCOMP,
    PUBLISH,
    PUBREC,
    PUBREL,
    STORED,
    SUBSCRIBE,
    TAKEN_OVER,
    Connection,
    connect,
    connect_packet,
    packet,
    publish_packet,
    subscriber,
    text,
    will,
)

ALL = []


def scenario(function):
    ALL.append(function)
    return function


@scenario
def each_version_delivers_at_the_lower_qos(server):
    for version, wanted, sent in itertools.product((3, 4, 5), range(3), range(3)):
        reader = subscriber(server, "a", options=wanted, version=version)
        connect(server, version=version).publish("a", b"\0\xff", sent)
        got = reader.message()
        assert (got.topic, got.payload, got.qos, got.dup) == (
            "a",
            b"\0\xff",
            min(wanted, sent),
            False,
        )


@scenario
def wildcards_match_live_and_retained_messages(server):
    topics = ["a", "a/", "a/b", "a/b/c", "/a", "/", "A", "$x/b", "ab", "\ufeffé /b"]
    expected = {
        "#": set(topics) - {"$x/b"},
        "a/#": {"a", "a/", "a/b", "a/b/c"},
        "+": {"a", "A", "ab"},
        "+/b": {"a/b", "\ufeffé /b"},
        "/+": {"/a", "/"},
        "$x/#": {"$x/b"},
        "a": {"a"},
    }
    readers = [(pattern, subscriber(server, pattern)) for pattern in expected]
    writer = connect(server)
    writer.publish_all([(topic, "x") for topic in topics], retain=True)
    readers += [(pattern, subscriber(server, pattern)) for pattern in expected]
    writer.publish_all([(topic, "end") for topic in topics])
    for pattern, reader in readers:
        assert sorted(got.topic for got in reader.until()) == sorted(expected[pattern]), pattern


@scenario
def overlapping_filters_give_one_copy_with_all_identifiers(server):
    client = connect(server)
    client.subscribe("a/+", options=0, identifiers=7)
    client.subscribe("a/#", options=2, identifiers=268435455)
    client.publish("a/b", qos=2)
    client.publish("a", "end")
    assert [(got.qos, sorted(got.more["identifiers"])) for got in client.until()] == [
        (2, [7, 268435455])
    ]


@scenario
def subscriptions_are_replaced_and_removed(server):
    client = connect(server)
    assert client.subscribe("a", "b", "own", options=0) == [0, 0, 0]
    assert client.subscribe("a") + client.subscribe("own", options=1 | NO_LOCAL) == [1, 1]
    assert client.unsubscribe("b", "#") == [0, 0x11]
    client.publish_all([("a", 1), ("b", 2), ("own", 3)])
    connect(server).publish("own", "end")
    assert [(got.topic, got.qos) for got in client.until()] == [("a", 1)]


@scenario
def retained_messages_follow_the_options(server):
    writer = connect(server)
    writer.publish("r", "old", 0, retain=True)
    writer.publish("r", "kept", 2, retain=True)
    writer.publish("r", "not kept")
    readers = {}
    for options, copies in ((0, 2), (IF_NEW, 1), (NEVER | AS_PUBLISHED, 0)):
        readers[copies] = subscriber(server, "r", options=options | 1)
        readers[copies].subscribe("r", options=options | 1)
        readers[copies].ping()
    writer.publish("r", "", retain=True)
    late = subscriber(server, "r")
    writer.publish("r", "end")
    assert late.until() == []
    for copies, reader in readers.items():
        found = [(got.payload, got.retain) for got in reader.until()]
        assert found == [(b"kept", True)] * copies + [(b"", copies == 0)], found


@scenario
def properties_pass_unchanged(server):
    more = {"payload_format": 1, "content_type": "a/b", "response_topic": "r", "correlation": b"\0"}
    more["pairs"] = [("b", "1"), ("mqtt.qos", "0"), ("", ""), ("b", "1"), ("mqtt.user.x", "y")]
    reader, old = subscriber(server, "p"), subscriber(server, "p", version=4)
    writer = connect(server, will=will("p", **more))
    writer.publish("p", retain=True, **more)
    assert subscriber(server, "p").message().more == more
    writer.drop()
    assert [reader.message().more for _ in range(2)] == [more, more]
    assert old.payloads(2) == ["x", "gone"]


@scenario
def a_session_keeps_its_backlog_until_a_clean_start(server):
    writer = connect(server)
    for version in (3, 4, 5):
        first = subscriber(server, "s", "c", 2, version=version, **STORED)
        assert not first.connack.present
        first.disconnect()
        for qos in range(3):
            writer.publish("s", qos, qos)
        second = connect(server, "c", version, **STORED)
        assert second.connack.present == (version > 3) and second.payloads(2) == ["1", "2"]
        second.disconnect()
        third = subscriber(server, "t", "c", version=version)
        writer.publish_all([("s", "x"), ("t", "end")])
        assert not third.connack.present and third.until() == []
        third.disconnect()


@scenario
def unacknowledged_packets_are_sent_again_in_order(server):
    reader, writer = subscriber(server, "s", "c", 2, **STORED), connect(server)
    for index, qos in enumerate((2, 1, 1, 2)):
        writer.publish("s", index, qos)
    first = [reader.expect(PUBLISH) for _ in range(4)]
    reader.ack(PUBREC, first[0].number)
    reader.finish(first[1])
    reader.unsubscribe("s")
    reader = connect(server, "c", **STORED)
    again = [reader.receive() for _ in range(3)]
    assert [got.number for got in again] == [first[index].number for index in (0, 2, 3)]
    assert again[0].kind == PUBREL
    assert [(got.payload, got.dup) for got in again[1:]] == [(b"2", True), (b"3", True)]


@scenario
def a_repeated_qos_2_message_arrives_once(server):
    reader = subscriber(server, "q")
    for session in ({}, STORED):
        writer = connect(server, "w", **session)
        for attempt in range(2):
            writer.start("q", "once", 2, 9, dup=attempt > 0)
            assert writer.expect(PUBREC).number == 9
            writer = connect(server, "w", **session) if session else writer
        writer.ack(PUBREL, 9)
        assert writer.expect(PUBCOMP).reason == 0
        writer.publish("q", "end", 2, number=9)
        assert [got.payload for got in reader.until()] == [b"once"]


@scenario
def unknown_packet_ids_are_reported(server):
    client = connect(server)
    client.ack(PUBREL, 5)
    client.ack(PUBREC, 6)
    assert (client.expect(PUBCOMP).reason, client.expect(PUBREL).reason) == (0x92, 0x92)


@scenario
def wills_follow_every_end_but_a_normal_one(server):
    reader = subscriber(server, "w", options=2)
    connect(server, will=will("w", "normal")).disconnect()
    ends = {
        "dropped": Connection.drop,
        "asked": lambda client: client.disconnect(4),
        "malformed": lambda client: client.send(b"\0\0"),
        "taken": lambda _: connect(server, "taken"),
    }
    for name, end in ends.items():
        client = connect(server, name, will=will("w", name, 2, retain=True))
        end(client)
        got = reader.message()
        assert (got.payload.decode(), got.qos) == (name, 2), got
    assert subscriber(server, "w").payloads(1) == ["taken"]


@scenario
def a_will_waits_for_its_delay_or_the_end_of_its_session(server):
    reader = subscriber(server, "w")
    connect(server, "back", will=will("w", "cancelled", delay=600), **STORED).drop()
    connect(server, "back", **STORED).disconnect(session_expiry=0)
    start = time.monotonic()
    connect(server, "delayed", will=will("w", "delayed", delay=1), **STORED).drop()
    connect(server, "expired", will=will("w", "expired", delay=600), session_expiry=1).drop()
    first = reader.payloads(1)
    assert time.monotonic() - start > 0.9
    assert sorted(first + reader.payloads(1)) == ["delayed", "expired"]
    found = [
        connect(server, name, **STORED).connack.present for name in ("back", "delayed", "expired")
    ]
    assert found == [False, True, False]


@scenario
def silent_clients_and_old_messages_expire(server):
    subscriber(server, "e/+", "c", **STORED).disconnect()
    writer = connect(server)
    writer.publish("e/a", "short", retain=True, expiry=1)
    writer.publish("e/b", "long", retain=True, expiry=1000)
    start = time.monotonic()
    assert connect(server, version=4, keep_alive=1).rest() == []
    assert time.monotonic() - start > 1.4
    for reader in (connect(server, "c", **STORED), subscriber(server, "e/+")):
        got = reader.message()
        assert got.payload == b"long" and 800 < got.more["expiry"] < 1000, got


@scenario
def a_takeover_is_announced(server):
    first = connect(server, "c")
    connect(server, "c").ping()
    assert first.rest() == [(DISCONNECT, TAKEN_OVER)]


@scenario
def client_ids_are_assigned(server):
    assert len({connect(server, "").connack.more["assigned"] for _ in range(2)}) == 2
    connect(server, "", 4).ping()
    connect(server, "", 4, reason=2, clean=False)
    connect(server, "", 3, reason=2)
    connect(server, "c", 6, reason=1)
    connect(server, method="unknown", reason=0x8C)


@scenario
def packets_may_follow_the_connect_at_once_and_in_pieces(server):
    reader, writer = subscriber(server, "a"), Connection(server.mqtt["tcp"])
    data = connect_packet("c", will=will("a")) + publish_packet(5, "a", "x" * 200)
    for byte in data + packet(DISCONNECT):
        writer.send(bytes([byte]))
    assert writer.rest() == [(CONNACK, 0)]
    connect(server, "c").publish("a", "end")
    assert [got.payload for got in reader.until()] == [b"x" * 200]


@scenario
def the_limits_of_a_client_hold(server):
    reader = subscriber(server, "a", receive_maximum=2, max_packet=100)
    witness = subscriber(server, "a")
    connect(server).publish_all([("a", "x" * 93), ("a", "y" * 92), ("a", 1), ("a", "end")])
    witness.until()
    held = [reader.expect(PUBLISH) for _ in range(2)]
    reader.ping()
    assert [got.payload for got in held] == [b"y" * 92, b"1"] and reader.early == []
    reader.finish(held[0])
    assert reader.until() == []


@scenario
def aliases_of_a_client_name_its_topics(server):
    client = subscriber(server, "#")
    for topic in ("a", "", "b", ""):
        client.publish(topic, alias=1)
    assert [client.message().topic for _ in range(4)] == ["a", "a", "b", "b"]


@scenario
def the_broker_uses_aliases(server):
    client = subscriber(server, "#", aliases=1)
    client.publish_all([(topic, "x") for topic in "aba"])
    found = [client.message() for _ in range(3)]
    assert [(got.topic, got.more.get("alias")) for got in found] == [("a", 1), ("b", None), ("", 1)]


@scenario
def members_share_the_messages(server):
    writer = connect(server)
    writer.publish("jobs", "retained", retain=True)
    members = [subscriber(server, "$share/g/jobs", version=version) for version in (4, 5)]
    other = subscriber(server, "$share/h/+")
    writer.publish_all([("jobs", index) for index in range(10)])
    expected = list("0123456789")
    assert sorted(members[0].payloads(5) + members[1].payloads(5)) == other.payloads(10) == expected
    other.unsubscribe("$share/h/+")
    writer.publish("jobs", "between")
    other.subscribe("$share/h/+")
    writer.publish("jobs", "end")
    assert other.until() == []


@scenario
def a_group_keeps_the_messages_of_a_member_that_leaves(server):
    subscriber(server, "$share/g/jobs", "offline", **STORED).disconnect()
    leaver, writer = subscriber(server, "$share/g/jobs", options=2), connect(server)
    for payload, qos in (("bound", 2), ("returned", 1), ("returned", 1)):
        writer.publish("jobs", payload, qos)
    assert [leaver.expect(PUBLISH).qos for _ in range(3)] == [2, 1, 1]
    leaver.disconnect()
    writer.publish("jobs", "later")
    assert sorted(subscriber(server, "$share/g/jobs").payloads(3)) == ["later", *["returned"] * 2]


def subscribe_packet(pattern, options=0, flags=2, **more):
    body = b"\0\1" + mqtt.properties(5, more) + text(pattern) + bytes([options])
    return packet(SUBSCRIBE, body, flags)


VIOLATIONS = {
    MALFORMED: [
        b"\x30\xff\xff\xff\xff\x01",
        b"\xc0\x80\x00",
        b"\xc1\x00",
        b"\xc0\x01\x00",
        publish_packet(5, "a", "", 3),
        publish_packet(5, "a", "", dup=True),
        publish_packet(5, "a", "", delay=1),
        *(publish_packet(5, topic, "") for topic in (b"a\0", b"\xed\xa0\x80", b"\xc0\x80", b"\n")),
        *(subscribe_packet(pattern) for pattern in ("", "a#", "#/a", "+a", "/" * 5000)),
        subscribe_packet("a", 64),
        subscribe_packet("a", flags=0),
        packet(PUBREL, b"\0\1", 0),
    ],
    PROTOCOL_ERROR: [
        connect_packet("again"),
        packet(CONNACK, b"\0\0\0"),
        packet(AUTH),
        packet(PUBACK, b"\0\1\x92"),
        packet(SUBSCRIBE, b"\0\1\0"),
        packet(DISCONNECT, b"\0" + mqtt.properties(5, {"session_expiry": 1})),
        publish_packet(5, "a", "", 1, 0),
        publish_packet(5, "", ""),
        publish_packet(5, "", "", alias=1),
        publish_packet(5, "a", "", expiry=[1, 1]),
        publish_packet(5, "a", "", identifiers=1),
        publish_packet(5, "a", "", response_topic="#"),
        subscribe_packet("a", 3),
        subscribe_packet("a", 48),
        subscribe_packet("a", identifiers=0),
        subscribe_packet("$share/g/a", NO_LOCAL),
        *(subscribe_packet(pattern) for pattern in ("$share/g", "$share//a", "$share/+/a")),
    ],
    0x90: [publish_packet(5, topic, "") for topic in ("a/+", "#", "/" * 5000)],
    0x95: [packet(mqtt.UNSUBSCRIBE, b"\0\1\0" + text("a") * 10001)],
    0x94: [publish_packet(5, "a", "", alias=alias) for alias in (0, 1000)],
}


@scenario
def a_violation_closes_only_its_connection_with_a_reason(server):
    bystander = connect(server)
    for reason, packets in VIOLATIONS.items():
        for data in packets:
            client = connect(server)
            client.send(data + packet(DISCONNECT))
            assert client.rest() == [(DISCONNECT, reason)], (data[:40], client.early)
    connect(server, will=will("w", alias=1), reason=MALFORMED)
    connect(server, receive_maximum=0, reason=PROTOCOL_ERROR)
    bystander.ping()
