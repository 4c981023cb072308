"""A mixed load in request versions that Kafka 2.0 to 4.4 serve, and a client's view of it."""

import hashlib
import random
import struct
import time


import acls
import sasl
import wire
from client import Client, wait_for
from kcat import kcat

TOPIC, BROKER, GROUP = 2, 4, 32
DYNAMIC_SOURCES = (1, 2, 3, 8)
TRANSACTIONAL = 0x10
OUT_OF_ORDER_SEQUENCE = 45
RETRIABLE = {3, 5, 6, 14, 15, 16, 51}
USER = "CN=alice, O=a+b"  # URL-encoded in ZooKeeper
ROLLING = {"segment.ms": 3000, "index.interval.bytes": 256}
COMPACTED = {**ROLLING, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01}


def errors_in(value):
    if isinstance(value, list):
        return {code for item in value for code in errors_in(item)}
    if not isinstance(value, dict):
        return set()
    own = {code for key, code in value.items() if key.lower().endswith("errorcode") and code}
    return own | errors_in(list(value.values()))


def call(client, api, version, **fields):
    """A successful response. As any client does, it waits for leaders and coordinators."""

    def attempt():
        response = client.call(api, version, **fields)
        assert errors_in(response) <= RETRIABLE, (api, response)
        return not errors_in(response) and response

    return wait_for(api, attempt, 60, 0.05)


def produce_fields(topic, partition, records, transaction=None):
    data = [{"name": topic, "partitionData": [{"index": partition, "records": records}]}]
    return {"transactionalId": transaction, "acks": -1, "timeoutMs": 30000, "topicData": data}


def produce(client, *where):
    response = call(client, "Produce", 3, **produce_fields(*where))
    return response["responses"][0]["partitionResponses"][0]["baseOffset"]


def configure(client, kind, name, configs):
    entries = [{"name": key, "value": str(value)} for key, value in configs.items()]
    resource = {"resourceType": kind, "resourceName": name, "configs": entries}
    is_incremental = any(one["apiKey"] == 44 for one in client.call("ApiVersions", 0)["apiKeys"])
    call(client, "Incremental" * is_incremental + "AlterConfigs", 0, resources=[resource])


def read(broker, topic, isolation="read_committed", form="%s"):
    options = ["-Xisolation.level=" + isolation, "-Xfetch.wait.max.ms=10", "-Xcheck.crcs=true"]
    return kcat(broker.bootstrap, "-C", "-t", topic, "-e", "-q", "-f", form + r"\n", *options)


def offset_of(topic, offset):
    entry = {"partitionIndex": 0, "committedOffset": offset, "committedMetadata": "note"}
    return [{"name": topic, "partitions": [entry]}]


class Transaction:
    """A producer that writes to payments-0, on any connection."""

    def __init__(self, client, name):
        call(client, "FindCoordinator", 1, key=name, keyType=1)
        found = call(client, "InitProducerId", 0, transactionalId=name, transactionTimeoutMs=900000)
        self.name, self.producer = name, (found["producerId"], found["producerEpoch"])
        self.ids = dict(zip(("producerId", "producerEpoch"), self.producer, strict=True))
        self.ids["transactionalId"] = name

    def send(self, client, sequence, value):
        fields = {**self.ids, "topics": [{"name": "payments", "partitions": [0]}]}
        fields = {"v3AndBelow" + key[0].upper() + key[1:]: item for key, item in fields.items()}
        call(client, "AddPartitionsToTxn", 0, **fields)
        body, now = wire.record(0, value, None, 0, ()), [int(time.time() * 1000)]
        records = wire.seal(body, now, 1, (*self.producer, sequence), TRANSACTIONAL)
        produce(client, "payments", 0, records, self.name)

    def end(self, client, commit):
        call(client, "EndTxn", 0, committed=commit, **self.ids)


class Load:
    def __init__(self, kafka, seed):
        self.random = random.Random(seed)
        self.first_ms = self.time_ms = int(time.time() * 1000) - 3600000
        self.is_recent, self.has_queues = kafka.version >= (3,), kafka.version >= (4, 2)
        self.has_users = kafka.version >= (3, 5)
        with Client(kafka.port) as client:
            self.write_topics(client)
            self.write_records(kafka, client)
            self.write_transactions(client)
            kcat(kafka.bootstrap, "-G", "readers", "-eq", "-Xauto.offset.reset=earliest", "reborn")
            self.write_settings(client)
            if self.has_queues:
                self.write_share_state(client)
            self.settle_compaction(kafka, client)

    def batch(self, **options):
        """Its timestamps are not in order."""
        self.time_ms += 200
        values = [b"%x" % self.random.getrandbits(200) for _ in range(5)]
        times = [self.time_ms + self.random.randrange(300) for _ in values]
        return wire.batch(values, times, headers=[("h", b"1")], **options)

    def write_topics(self, client):
        for name in ("deleted", "reborn"):
            client.create_topic(name, 2, retention_ms=77777777)
            produce(client, name, 0, self.batch())
        assert not any(client.delete_topics(["deleted", "reborn"]).values())
        wait_for("the deletion", lambda: client.create_topics([("reborn", 1, {})]) == {"reborn": 0})
        client.create_topic("orders", 2, retention_ms=86400001, **ROLLING)
        more = [{"name": "orders", "count": 3, "assignments": None}]
        call(client, "CreatePartitions", 0, topics=more, timeoutMs=30000)
        client.create_topic("payments", segment_ms=50)
        client.create_topic("emptied", 2)
        client.create_topic("audit.log-1", message_timestamp_type="LogAppendTime")
        for name in ("profiles", "once-compacted"):
            client.create_topic(name, **COMPACTED)

    def write_records(self, kafka, client):
        for number in range(40):
            produce(client, "orders", number % 2, self.batch(codec=number % 3 % 2))
        for name in ("profiles", "once-compacted"):
            for number in range(40):
                produce(client, name, 0, self.batch(key=b"key%d" % (number % 25)))
                if number == 10:
                    produce(client, name, 0, wire.batch([None], [self.time_ms], key=b"gone"))
        for name in ("reborn", "emptied"):
            produce(client, name, 0, self.batch())
        for codec in ("lz4", "snappy"):
            kcat(kafka.bootstrap, "-P", "-t", "audit.log-1", "-z", codec, lines=[codec * 20] * 9)
        assert client.delete_records("orders", 0, 52) == (52, 0)
        assert client.delete_records("emptied", 0, 5) == (5, 0)
        self.producer_id = call(client, "InitProducerId", 0, transactionalId=None)["producerId"]
        for sequence in (0, 5, 10):
            self.last_batch = self.batch(producer=(self.producer_id, 0, sequence))
            produce(client, "orders", 2, self.last_batch)

    def write_transactions(self, client):
        call(client, "FindCoordinator", 1, key="billing")
        for group, offset in (("billing", 60), ("billing", 61), ("shipping", 99)):
            call(client, "OffsetCommit", 2, groupId=group, topics=offset_of("orders", offset))
        ended = Transaction(client, "ended")
        for number in range(6):
            ended.send(client, number, b"committed" if number % 2 else b"aborted")
            ended.end(client, number % 2 == 1)
        call(client, "AddOffsetsToTxn", 0, groupId="billing", **ended.ids)
        ended.end(client, False)  # without records
        self.open = Transaction(client, "open")
        self.open.send(client, 0, b"open")
        ids = {"groupId": "billing", **self.open.ids}
        call(client, "AddOffsetsToTxn", 0, **ids)
        call(client, "TxnOffsetCommit", 0, topics=offset_of("orders", 70), **ids)

    def write_settings(self, client):
        (node,) = client.call("Metadata", 5, topics=[])["brokers"]
        configure(client, BROKER, "", {"log.retention.ms": 999999999})
        configure(client, BROKER, str(node["nodeId"]), {"message.max.bytes": 2000000})
        rules = [
            acls.acl(USER, acls.READ, acls.TOPIC, "orders"),
            acls.acl("bob", acls.DESCRIBE_CONFIGS, acls.TOPIC, "pay", acls.PREFIXED, acls.DENY),
            acls.acl("bob", acls.WRITE, acls.TRANSACTIONAL_ID, "*", host="127.0.0.2"),
            acls.acl("revoked", acls.ALL, acls.CLUSTER),
        ]
        call(client, "CreateAcls", 1, creations=rules)
        call(client, "DeleteAcls", 1, filters=[acls.acl_filter(principalFilter="User:revoked")])
        if self.has_users:
            for user, mechanism in ((USER, "SCRAM-SHA-256"), ("bob", "SCRAM-SHA-512")):
                upsertion = sasl.upsertion(user, sasl.password_of(user), mechanism)
                call(client, "AlterUserScramCredentials", 0, upsertions=[upsertion])
        quotas = [
            ({"user": USER, "client-id": "app"}, "producer_byte_rate"),
            ({"client-id": None}, "consumer_byte_rate"),
            ({"ip": "127.0.0.2"}, "connection_creation_rate"),
        ]
        for parts, key in quotas if self.is_recent else ():
            entity = [{"entityType": kind, "entityName": name} for kind, name in parts.items()]
            entry = {"entity": entity, "ops": [{"key": key, "value": 1e9}]}
            call(client, "AlterClientQuotas", 0, entries=[entry])

    def share_call(self, client, api, **fields):
        (topic,) = call(client, "Metadata", 10, topics=[{"name": "orders"}])["topics"]
        topics = [{"topicId": topic["topicId"], "partitions": [{"partition": 1, **fields}]}]
        return call(client, api + "ShareGroupState", 0, groupId="workers", topics=topics)

    def write_share_state(self, client):
        configure(client, GROUP, "workers", {"share.auto.offset.reset": "earliest"})
        call(client, "FindCoordinator", 6, keyType=2, coordinatorKeys=[f"w:{'A' * 21}Q:0"])
        self.share_call(client, "Initialize", stateEpoch=1, startOffset=0)
        for start, first in ((0, 3), (5, 20), (-1, 30)):
            done = {"firstOffset": first, "lastOffset": first + 4}
            done |= {"deliveryState": 2, "deliveryCount": 1}
            self.share_call(client, "Write", stateEpoch=1, startOffset=start, stateBatches=[done])

    def settle_compaction(self, kafka, client):
        """Afterwards neither broker cleans these topics, so that they can be compared."""
        for name in ("profiles", "once-compacted"):
            wait_for("compaction", lambda name=name: len(read(kafka, name)) < 100, 90, 0.2)
        configure(client, TOPIC, "profiles", {**COMPACTED, "min.compaction.lag.ms": 86400000})
        configure(client, TOPIC, "once-compacted", {"cleanup.policy": "delete"})

    def view_partition(self, client, name, number):
        def offset_at(timestamp, isolation=0):
            parts = [{"partitionIndex": number, "timestamp": timestamp}]
            fields = {"isolationLevel": isolation, "topics": [{"name": name, "partitions": parts}]}
            response = call(client, "ListOffsets", 2, replicaId=-1, **fields)
            return response["topics"][0]["partitions"][0]["offset"]

        start, end = offset_at(-2), offset_at(-1)
        view = {"range": (start, offset_at(-1, 1), end), "batches": []}
        if start == 0:
            view["times"] = [
                offset_at(ms) for ms in range(self.first_ms, self.first_ms + 28000, 1700)
            ]
        while start < end:
            parts = [{"partition": number, "fetchOffset": start, "partitionMaxBytes": 1 << 24}]
            response = call(client, "Fetch", 5, topics=[{"topic": name, "partitions": parts}])
            data = response["responses"][0]["partitions"][0]["records"]
            assert data, f"nothing at offset {start} of {name}-{number}"
            while data:
                base, size, delta = struct.unpack_from(">qi11xi", data)
                view["batches"].append((base, hashlib.sha1(data[: size + 12]).hexdigest()[:8]))
                start, data = base + delta + 1, data[size + 12 :]
        if self.is_recent:
            topics = [{"name": name, "partitionIndexes": [number]}]
            (topic,) = call(client, "DescribeProducers", 0, topics=topics)["topics"]
            view["producers"] = sorted(map(str, topic["partitions"][0]["activeProducers"]))
        return {f"{key} of {name}-{number}": value for key, value in view.items()}

    def view_settings(self, client, resources):
        view = {}
        for kind, name in resources + [(GROUP, "workers")] * self.has_queues:
            wanted = [{"resourceType": kind, "resourceName": name, "configurationKeys": None}]
            (result,) = call(client, "DescribeConfigs", 1, resources=wanted)["results"]
            view[f"configs of {'the broker' if kind == BROKER else name}"] = {
                one["name"]: (one["value"], one["configSource"])
                for one in result["configs"]
                if one["configSource"] in DYNAMIC_SOURCES
            }
        view["acls"] = sorted(
            map(str, call(client, "DescribeAcls", 1, **acls.acl_filter())["resources"])
        )
        if self.has_users:
            found = call(client, "DescribeUserScramCredentials", 0, users=None)["results"]
            view["users"] = {one["user"]: one["credentialInfos"] for one in found}
        if self.is_recent:
            found = call(client, "DescribeClientQuotas", 0)["entries"]
            view["quotas"] = {str(sorted(map(str, one["entity"]))): one["values"] for one in found}
        return view

    def view(self, broker):
        with Client(broker.port) as client:
            call(client, "Metadata", 5, topics=[{"name": "orders"}], allowAutoTopicCreation=False)
            metadata = call(client, "Metadata", 10 if self.is_recent else 5, topics=None)
            view = {"cluster": metadata["clusterId"]}
            resources = [(BROKER, str(metadata["brokers"][0]["nodeId"]))]
            for topic in metadata["topics"]:
                name, count = topic["name"], len(topic["partitions"])
                view["topic " + name] = (topic.get("topicId"), count)
                for number in range(0 if topic["isInternal"] else count):
                    view |= self.view_partition(client, name, number)
                resources += [] if topic["isInternal"] else [(TOPIC, name)]
            for group in ("billing", "shipping", "readers"):
                view[group] = call(client, "OffsetFetch", 2, groupId=group, topics=None)["topics"]
            view["groups"] = sorted(map(str, call(client, "ListGroups", 0)["groups"]))
            if self.is_recent:
                ids = ["open", "ended"]
                for one in call(client, "DescribeTransactions", 0, transactionalIds=ids)[
                    "transactionStates"
                ]:
                    view[one["transactionalId"]] = one | {"topics": sorted(map(str, one["topics"]))}
            if self.has_queues:
                (state,) = self.share_call(client, "Read")["results"][0]["partitions"]
                view["share state"] = state | {"errorMessage": None}
            view |= self.view_settings(client, resources)
        view["committed"] = read(broker, "payments")
        assert view["committed"] == ["committed"] * 3 and len(view["acls"]) == 3, view
        return view

    def carry_on(self, broker):
        """The producers continue; then compaction and deletions drop Kafka's segments."""
        with Client(broker.port) as client:
            assert produce(client, "orders", 2, self.last_batch) == 10, "a retry is not appended"
            gap = self.batch(producer=(self.producer_id, 0, 20))
            assert client.produce("orders", 2, gap)[0] == OUT_OF_ORDER_SEQUENCE
            assert (
                produce(client, "orders", 2, self.batch(producer=(self.producer_id, 0, 15))) == 15
            )
            assert produce(client, "emptied", 0, self.batch()) == 5
            assert produce(client, "emptied", 1, self.batch()) == 0
            new_id = call(client, "InitProducerId", 0, transactionalId=None)["producerId"]
            assert new_id > self.open.producer[0]
            self.open.send(client, 1, b"continued")
            self.open.end(client, True)
            wait_for("the commit", lambda: read(broker, "payments")[3:] == ["open", "continued"])
            position = ("orders", 0)
            wait_for(
                "its offset", lambda: client.committed("billing", [position])[position][0] == 70
            )

            def latest():
                lines = read(broker, "profiles", form="%k %o %T %s")
                return len(lines), dict(line.split(" ", 1) for line in lines)

            _, before = latest()
            configure(client, TOPIC, "profiles", {"min.compaction.lag.ms": 0})
            wait_for("compaction", lambda: latest() == (len(before), before), 60, 0.2)
            assert client.delete_records("orders", 1, 100) == (100, 0)
            assert client.delete_topics(["reborn"]) == {"reborn": 0}
            client.create_topic("later")
            produce(client, "later", 0, self.batch())
