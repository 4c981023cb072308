"""The state that release 0.2.0 added: transactions, compacted logs, delayed records, share state,
users, ACLs, quotas and placed batches. As in state.py, a release writes it and today's build checks
it. A check also continues the state, so the next one covers data of both builds.
"""

import os
import sys
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import delayed
import metrics
import sasl
import share
import wire
from client import NONE, Tail, batch, error_codes, wait_for
from clusters import FOREVER_MS, in_the_future
from kcat import kcat
from ottla import free_port
from state import State, at_coordinator, at_leader, read_log, values
from transactional import TransactionalProducer

SETTINGS = {
    **acls.AUTHORIZER,
    "listener.security.protocol.map": (
        "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT"
    ),
    "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
    "connection.failed.authentication.delay.ms": 0,
    "ottla.http.listener.name": "PLAINTEXT",  # the checks scrape without a login
    "auto.leader.rebalance.enable": "false",
    "log.cleaner.backoff.ms": 100,
    "ottla.journal.bypass.bytes": 131072,  # not set, it would follow the disk
    "transaction.state.log.num.partitions": 3,
    "share.coordinator.state.topic.num.partitions": 1,
    "group.share.assignment.interval.ms": 0,
}
UNSTABLE_OFFSET_COMMIT = 88
RUN_BYTES = "ottla_log_run_bytes_total"
PLACED_PADDING = bytes(140000)  # above ottla.journal.bypass.bytes


def configure(broker):
    """Call it before the first start."""
    broker.sasl_port = free_port()
    listeners = broker.overrides.get("listeners", "PLAINTEXT://" + broker.bootstrap)
    broker.overrides.update(SETTINGS, **metrics.listener())
    broker.overrides["listeners"] = f"{listeners},SASL_PLAINTEXT://127.0.0.1:{broker.sasl_port}"


def consume(cluster, topic, isolation="read_committed", form="%s"):
    options = ["-X", "fetch.wait.max.ms=10", "-X", "isolation.level=" + isolation]
    return kcat(cluster.bootstrap, "-C", "-t", topic, "-e", "-q", "-Z", *options, "-f", form + "\n")


def wait_equal(what, read, expected):
    """For state that replicas and coordinators apply in the background."""
    try:
        wait_for(what, lambda: read() == expected, 60, 0.05)
    except AssertionError:
        raise AssertionError(f"{what}: found {read()}, expected {expected}") from None


class Router:
    """Sends a transactional producer's requests to the right node, and repeats them after retriable
    errors, as a client does."""

    def __init__(self, cluster, transactional_id):
        self.cluster, self.transactional_id = cluster, transactional_id

    def connect(self, api, fields):
        if api == "Produce":
            return at_leader(self.cluster, fields["topicData"][0]["name"])
        if api == "TxnOffsetCommit":
            return at_coordinator(self.cluster, fields["groupId"])
        with self.cluster.connect() as client:

            def coordinator():
                found = client.call("FindCoordinator", 1, key=self.transactional_id, keyType=1)
                return found["errorCode"] == NONE and found["nodeId"]

            return self.cluster.connect(wait_for("a transaction coordinator", coordinator, 60))

    def call(self, api, version, **fields):
        def attempt():
            with self.connect(api, fields) as client:
                response = client.call(api, version, **fields)
            return not error_codes(response) & delayed.RETRIABLE and response

        return wait_for(f"a final response to {api}", attempt, 60)


class Transactions:
    """A committed, an aborted and an open transaction. Each has a record, a delayed record that is
    due at once, and a consumer offset."""

    # In an archive, the open transaction's record has arrived in the future. It is not due before.
    postponed = ("transaction 2",)

    def __init__(self, cluster, number):
        self.cluster, self.topic, self.held = cluster, f"txn{number}", f"held{number}"
        self.written, self.committed = [], []
        cluster.create_topic(self.topic)
        cluster.create_topic(self.held, **delayed.ENABLED)
        self.router = Router(cluster, self.topic)
        self.producer = TransactionalProducer(self.router, self.topic)
        for commit in (True, False):
            self.begin()
            self.end(commit)
        with in_the_future(cluster) as ahead_ms:
            self.begin()
        if not ahead_ms:
            self.postponed = ()

    def begin(self):
        producer, index = self.producer, len(self.written)
        self.written.append(f"transaction {index}")
        value = self.written[-1].encode()
        self.first_offset = producer.send(self.topic, 0, [value])
        assert producer.add(self.held, 0) == NONE
        identity = (producer.id, producer.epoch, index)
        records = delayed.batch([(value, delayed.after(1))], identity, delayed.TRANSACTIONAL)
        sent = delayed.produce(self.cluster, self.held, records, transactionalId=self.topic)
        assert sent["errorCode"] == NONE, sent
        fields = {
            "transactionalId": self.topic,
            "groupId": self.topic,
            "producerId": producer.id,
            "producerEpoch": producer.epoch,
        }
        offsets = [{"partitionIndex": 0, "committedOffset": index}]
        responses = [
            self.router.call("AddOffsetsToTxn", 2, **fields),
            self.router.call(
                "TxnOffsetCommit", 2, **fields, topics=[{"name": self.topic, "partitions": offsets}]
            ),
        ]
        assert error_codes(responses) == {NONE}, responses

    def end(self, commit):
        self.producer.end(commit)
        if commit:
            self.committed.append(self.written[-1])

    def offset(self, stable):
        topics = [{"name": self.topic, "partitionIndexes": [0]}]
        with at_coordinator(self.cluster, self.topic) as client:
            response = client.call(
                "OffsetFetch", 7, groupId=self.topic, topics=topics, requireStable=stable
            )
        (found,) = response["topics"][0]["partitions"]
        return found["errorCode"], found["committedOffset"]

    def check_committed(self):
        cluster, committed = self.cluster, self.committed
        wait_equal("committed records", lambda: consume(cluster, self.topic), committed)
        due = [value for value in committed if value not in self.postponed]
        wait_equal("due records", lambda: consume(cluster, self.held, "read_uncommitted"), due)
        assert self.offset(False) == (NONE, self.written.index(committed[-1]))

    def check(self):
        assert self.producer.state() == "Ongoing"
        assert consume(self.cluster, self.topic, "read_uncommitted") == self.written
        self.check_committed()
        assert self.offset(True)[0] == UNSTABLE_OFFSET_COMMIT
        self.end(True)
        self.check_committed()
        if self.postponed:
            delayed.wait_waiting(self.cluster, self.held, len(self.postponed))
        self.begin()


class Compaction:
    """A compacted log with a gap and a tombstone."""

    def __init__(self, cluster, number):
        self.cluster, self.topic, self.latest = cluster, f"table{number}", {}
        configs = {"segment_ms": 100, "max_compaction_lag_ms": 100}
        configs["delete_retention_ms"] = FOREVER_MS  # a mirror does not copy a broker's default
        cluster.create_topic(self.topic, cleanup_policy="compact", **configs)
        self.write([("kept", "1"), ("changed", "1"), ("deleted", "1"), ("deleted", None)])

    def write(self, pairs):
        records = [(value and value.encode(), [], key.encode()) for key, value in pairs]
        base = self.cluster.produce(self.topic, 0, delayed.batch(records))
        for offset, (key, value) in enumerate(pairs, base):
            self.latest.pop(key, None)
            self.latest[key] = f"{offset} {key} {value or 'NULL'}"
        self.wait_compacted()

    def wait_compacted(self):
        wait_equal(
            "the compacted log",
            lambda: consume(self.cluster, self.topic, form="%o %k %s"),
            list(self.latest.values()),
        )

    def check(self):
        self.wait_compacted()
        self.write([("changed", uuid.uuid4().hex)])


class DelayedRecords:
    """One record that was delivered, one that falls due around the restart, and two that wait."""

    def __init__(self, cluster, number):
        self.cluster, self.topic = cluster, f"delayed{number}"
        cluster.create_topic(self.topic, **delayed.ENABLED | delayed.STAMPED)
        producer, now = delayed.Producer(cluster, self.topic), delayed.now_ms()
        with in_the_future(cluster) as ahead_ms:
            producer.send([(b"late", delayed.at(now + ahead_ms + delayed.HOUR_MS))] * 2)
        producer.send([(b"delivered", delayed.at(now))])
        delayed.wait_value(cluster, self.topic, b"delivered")
        producer.send([(b"soon", delayed.at(delayed.now_ms() + 1000))])

    def check(self):
        delayed.wait_waiting(self.cluster, self.topic, 2)
        records = delayed.wait_value(self.cluster, self.topic, b"soon")
        assert [record["value"] for record in records] == [b"delivered", b"soon"], records
        delayed.assert_none_early(records)


class ShareState:
    """A share group with a configuration, and accepted, rejected and released records."""

    CONFIGS = {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "10"}

    def __init__(self, cluster, number):
        self.cluster, self.deliveries = cluster, 1
        cluster.create_topic(f"queue{number}")
        self.queue = share.Queue(cluster, f"queue{number}")
        share.configure(cluster, self.queue.group, self.CONFIGS)
        self.queue.produce(5)
        self.join_and_leave()
        with self.queue.member() as member:
            assert member.take() == [(0, 4, 1)]
            types = [share.ACCEPT, share.ACCEPT, share.RELEASE, share.REJECT, share.ACCEPT]
            assert member.close_session((0, 4, types)) == NONE

    def join_and_leave(self):
        """The first assignment initializes the partition's state."""
        fields = {"groupId": self.queue.group, "memberId": uuid.uuid4().hex, "memberEpoch": 0}
        with at_coordinator(self.cluster, self.queue.group) as client:

            def assigned():
                response = client.call(
                    "ShareGroupHeartbeat", 1, **fields, subscribedTopicNames=[self.queue.topic]
                )
                assert response["errorCode"] == NONE, response
                fields["memberEpoch"] = response["memberEpoch"]
                return response["assignment"] and response["assignment"]["topicPartitions"]

            wait_for("an assignment", assigned, 60)
            left = client.call("ShareGroupHeartbeat", 1, **{**fields, "memberEpoch": -1})
            assert left["errorCode"] == NONE, left

    def check(self):
        share.wait_configured(self.cluster, self.queue.group, self.CONFIGS)
        with at_coordinator(self.cluster, self.queue.group) as client:
            found = client.call("ShareGroupDescribe", 1, groupIds=[self.queue.group])["groups"][0]
        assert (found["errorCode"], found["groupState"]) == (NONE, "Empty"), found
        assert self.queue.summary()["startOffset"] == 2, self.queue.summary()
        self.deliveries += 1
        with self.queue.member() as member:
            taken = member.take()
            assert taken == [(2, 2, self.deliveries)], taken
            assert member.close_session((2, 2, share.RELEASE)) == NONE


class Security:
    """SCRAM users, ACLs and a quota, with changes and deletions among them."""

    def __init__(self, cluster, number):
        self.cluster, self.prefix = cluster, f"own{number}-"
        self.alice, self.bob, self.gone = (f"{name}{number}" for name in ("alice", "bob", "gone"))
        self.rules = [
            acls.acl(self.alice, acls.CREATE, acls.TOPIC, self.prefix, acls.PREFIXED),
            acls.acl(self.alice, acls.ALL, acls.TOPIC, self.prefix + "no", permission=acls.DENY),
        ]
        with cluster.connect() as client:
            users = [sasl.upsertion(self.alice, "old"), sasl.upsertion(self.gone, "secret")]
            assert set(sasl.alter_users(client, users).values()) == {NONE}
            users = [
                sasl.upsertion(self.alice, "new"),
                sasl.upsertion(self.bob, "secret", "SCRAM-SHA-512"),
            ]
            deleted = [{"name": self.gone, "mechanism": 1}]
            assert set(sasl.alter_users(client, users, deleted).values()) == {NONE}
            acls.grant(client, *self.rules, acls.acl(self.alice, acls.CREATE, acls.CLUSTER))
            revoked = {"principalFilter": "User:" + self.alice, "resourceTypeFilter": acls.CLUSTER}
            assert acls.revoke(client, **revoked) == 1
            entry = {
                "entity": [{"entityType": "user", "entityName": self.bob}],
                "ops": [{"key": "producer_byte_rate", "value": 12345.0}],
            }
            assert error_codes(client.call("AlterClientQuotas", 1, entries=[entry])) == {NONE}

    def quotas(self, client):
        wanted = [{"entityType": "user", "matchType": 0, "match": self.bob}]
        entries = client.call("DescribeClientQuotas", 1, components=wanted)["entries"]
        return [(one["key"], one["value"]) for entry in entries for one in entry["values"]]

    def check_node(self, node):
        with self.cluster.connect(node) as client:
            wait_equal("the quota", lambda: self.quotas(client), [("producer_byte_rate", 12345)])
            found = acls.described(client, principalFilter="User:" + self.alice)
            assert found == acls.as_set(self.rules), found
        port = self.cluster[node].sasl_port
        assert sasl.login_error(port, self.bob, "secret", "SCRAM-SHA-512") == NONE
        for user, password in ((self.alice, "old"), (self.gone, "secret")):
            assert sasl.login_error(port, user, password, "SCRAM-SHA-256") == sasl.FAILED, user
        expected = {self.prefix + "yes": NONE, self.prefix + "no": acls.TOPIC_DENIED}
        expected["other"] = acls.TOPIC_DENIED
        topics = [{"name": name, "numPartitions": 1, "replicationFactor": 1} for name in expected]
        with sasl.session(port, self.alice, "new", "SCRAM-SHA-256") as client:
            response = client.call(
                "CreateTopics", 7, topics=topics, timeoutMs=30000, validateOnly=True
            )
        assert {one["name"]: one["errorCode"] for one in response["topics"]} == expected, response

    def check(self):
        for node in self.cluster:
            self.check_node(node)


class PlacedBatches:
    """Large batches of which the journal has only a reference, between small ones."""

    def __init__(self, cluster, number):
        self.cluster, self.topic, self.written = cluster, f"placed{number}", []
        self.tail = Tail(PLACED_PADDING + b"\0")
        self.producer = delayed.Producer(cluster, self.topic).identity
        cluster.create_topic(self.topic)
        self.send(None)
        # No batch is placed in a segment whose file is not synced yet.
        wait_for("a placed batch", self.send_placed, 60, 0.2)
        self.send(None)
        self.send(self.tail)

    def send(self, tail):
        text, sequence = uuid.uuid4().hex.encode(), len(self.written)
        data = batch([text], self.producer, sequence, tail)
        assert self.cluster.produce(self.topic, 0, data) == sequence
        self.written.append(text + (PLACED_PADDING if tail else b""))

    def send_placed(self):
        """True if the leader placed the batch."""
        leader = self.cluster[self.cluster.wait_leader(self.topic)]
        before = metrics.Scrape(leader).total(RUN_BYTES)
        self.send(self.tail)
        return metrics.Scrape(leader).total(RUN_BYTES) - before >= len(PLACED_PADDING)

    def check(self):
        for node in self.cluster:  # reads each replica, as the leader
            self.cluster.give_lead(self.topic, 0, node)
            found = values(read_log(self.cluster, self.topic)[1])
            assert found == self.written, f"the records of {self.topic} on node {node} differ"
        with at_leader(self.cluster, self.topic) as client:
            fetched = client.fetch(self.topic, 0, 0).records
        assert all(one["crc_ok"] for one in wire.read_batches(fetched))
        self.send(self.tail)


class FeatureState(State):
    """State, and all of the above."""

    # The last ones are the most likely to be in the journal only, when the nodes are killed.
    KINDS = (Security, Compaction, ShareState, Transactions, DelayedRecords, PlacedBatches)

    def write(self):
        super().write()
        self.parts = [kind(self.cluster, self.number) for kind in self.KINDS]
        return self

    def check(self):
        super().check()
        for part in self.parts:
            part.check()

    def check_open_transaction(self):
        assert self.parts[self.KINDS.index(Transactions)].producer.state() == "Ongoing"
