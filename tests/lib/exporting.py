"""Runs `ottla export-kafka`, and a workload whose state any set of brokers can be asked for."""

import hashlib
import random
import struct
import time
from pathlib import Path

import acls
import sasl
import wire
from client import LOST, Client, wait_for
from commands import run_ottla
from ottla import free_port

SETTINGS = {
    **acls.AUTHORIZER,
    "offsets.topic.num.partitions": 5,
    "transaction.state.log.num.partitions": 2,
    "share.coordinator.state.topic.num.partitions": 2,
    "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.backoff.ms": 100,
    "log.segment.delete.delay.ms": 0,
    "journal.size.bytes": 32 << 20,
    "journal.file.bytes": 1 << 20,
    "ottla.disk.reserve.bytes": 0,
    "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,"
    "SASL_PLAINTEXT:SASL_PLAINTEXT",
    "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": (
        "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    ),
}
TOPIC, BROKER, GROUP = 2, 4, 32
TRANSACTIONAL = 0x10
RETRIABLE = {3, 5, 6, 7, 9, 14, 15, 16, 19, 20, 41, 51, 78, 100}
GROUPS = [f"{name}-group" for name in ("billing", "shipping", "audit", "search", "mail", "ads")]
TOPICS = {"orders": 3, "large": 1, "profiles": 1, "payments": 1, "emptied": 2}


def is_moved(group):
    """Whether Ottla and Kafka map it to different partitions of __consumer_offsets."""
    value = 0
    for letter in group:
        value = (value * 31 + ord(letter)) % 2**32
    return value >= 2**31 and (value - 2**31) % 5 != (2**32 - value) % 5


MOVED = list(filter(is_moved, GROUPS))
assert 1 < len(MOVED) < len(GROUPS)


def add_login(broker):
    """Gives a stopped broker a SCRAM listener at `login_port`."""
    broker.login_port = free_port()
    listeners = broker.overrides.get("listeners", "PLAINTEXT://" + broker.bootstrap)
    broker.overrides["listeners"] = f"{listeners},SASL_PLAINTEXT://127.0.0.1:{broker.login_port}"
    return broker


def export(broker, *words, status=0):
    """The output of the command, with the settings of a stopped node."""
    settings = broker.command()[2:]
    done = run_ottla("export-kafka", *words, *settings, status=status)
    return done.stdout + done.stderr


def targets(broker):
    """One for each data directory."""
    count = len(str(broker.overrides.get("log.dirs", "")).split(","))
    return [Path(broker.own_dir, f"kafka{number}") for number in range(count)]


def export_node(broker, *words, status=0):
    return export(broker, "--to", ",".join(map(str, targets(broker))), *words, status=status)


def export_cluster(brokers, *words):
    """Both steps. Returns the folder of the states."""
    states = Path(brokers[0].own_dir, "states")
    for broker in brokers:
        export(broker, "--save-state", states)
    plans = {export_node(one, "--states", states, *words).split("plan: ")[1][:8] for one in brokers}
    assert len(plans) == 1, plans
    return states


def segments(*roots):
    """{path: digest} of the segment files with records."""
    paths = (path for root in roots for path in Path(root).glob("*/*.log"))
    found = {str(path): path.read_bytes() for path in paths}
    return {path: hashlib.sha1(data).hexdigest() for path, data in found.items() if data}


def errors_in(value):
    if isinstance(value, list):
        return {code for item in value for code in errors_in(item)}
    if not isinstance(value, dict):
        return set()
    own = {code for key, code in value.items() if key.lower().endswith("errorcode") and code}
    return own | errors_in(list(value.values()))


class Brokers:
    """Sends a request to each running broker in turn, until one serves it."""

    def __init__(self, brokers):
        self.brokers = list(brokers)

    def call(self, api, version, **fields):
        seen = []

        def attempt():
            for broker in (one for one in self.brokers if one.alive()):
                try:
                    with Client(broker.port) as client:
                        response = client.call(api, version, **fields)
                except LOST:
                    continue
                assert errors_in(response) <= RETRIABLE, (api, response)
                seen[:] = [response]
                if not errors_in(response):
                    return response
            return None

        try:
            return wait_for(api, attempt, 120, 0.05)
        except AssertionError as error:
            raise AssertionError(f"{error}: {seen}") from error

    def create(self, name, partitions=1, replicas=None, **configs):
        entries = [{"name": k.replace("_", "."), "value": str(v)} for k, v in configs.items()]
        wanted = {"name": name, "numPartitions": partitions, "configs": entries}
        wanted["replicationFactor"] = replicas or len(self.brokers)
        self.call("CreateTopics", 5, topics=[wanted], timeoutMs=30000)

    def configure(self, kind, name, configs):
        entries = [{"name": key, "value": str(value)} for key, value in configs.items()]
        resource = {"resourceType": kind, "resourceName": name, "configs": entries}
        self.call("IncrementalAlterConfigs", 0, resources=[resource])

    def produce(self, topic, partition, records, transaction=None):
        data = [{"name": topic, "partitionData": [{"index": partition, "records": records}]}]
        fields = {"transactionalId": transaction, "acks": -1, "timeoutMs": 30000}
        response = self.call("Produce", 3, topicData=data, **fields)
        return response["responses"][0]["partitionResponses"][0]["baseOffset"]

    def offset(self, topic, partition, timestamp=-1, isolation=0):
        parts = [{"partitionIndex": partition, "timestamp": timestamp}]
        fields = {"isolationLevel": isolation, "topics": [{"name": topic, "partitions": parts}]}
        response = self.call("ListOffsets", 2, replicaId=-1, **fields)
        return response["topics"][0]["partitions"][0]["offset"]

    def read(self, topic, partition=0, isolation=0):
        """[(offset, key, value)], as a consumer gets them at that isolation level."""
        start = offset = self.offset(topic, partition, -2)
        end, found = self.offset(topic, partition, -1, isolation), []
        while offset < end:
            parts = [{"partition": partition, "fetchOffset": offset, "partitionMaxBytes": 1 << 24}]
            topics = [{"topic": topic, "partitions": parts}]
            response = self.call("Fetch", 5, isolationLevel=isolation, topics=topics)
            (part,) = response["responses"][0]["partitions"]
            pending = sorted(
                (one["firstOffset"], one["producerId"]) for one in part["abortedTransactions"] or []
            )
            aborted, data = set(), part["records"]
            while len(data) >= 61 and len(data) >= 12 + struct.unpack_from(">i", data, 8)[0]:
                base, size, flags, delta, time_ms, producer, count = struct.unpack_from(
                    ">qi9xhiq8xq6xi", data
                )
                offset = base + delta + 1
                while pending and pending[0][0] < offset:
                    aborted.add(pending.pop(0)[1])
                if flags & 0x20:
                    aborted.discard(producer)
                elif not (flags & TRANSACTIONAL and producer in aborted):
                    found += wire.read_records(data[61 : 12 + size], count, base, time_ms)
                data = data[12 + size :]
        return [(r["offset"], r["key"], r["value"]) for r in found if r["offset"] >= start]

    def partitions(self, topic):
        (found,) = self.call("Metadata", 7, topics=[{"name": topic}])["topics"]
        return sorted(found["partitions"], key=lambda one: one["partitionIndex"])

    def commit(self, group, offset):
        self.call("FindCoordinator", 1, key=group)
        self.call("OffsetCommit", 2, groupId=group, topics=offset_of(offset))

    def committed(self, group):
        topics = self.call("OffsetFetch", 2, groupId=group, topics=None)["topics"]
        return [one["committedOffset"] for topic in topics for one in topic["partitions"]]

    def ask_all(self, api, version, key, **fields):
        """The entries of all brokers' responses."""
        each = (Brokers([one]).call(api, version, **fields) for one in self.brokers if one.alive())
        return sorted(str(entry) for response in each for entry in response[key])


def offset_of(offset):
    return [{"name": "orders", "partitions": [{"partitionIndex": 0, "committedOffset": offset}]}]


class Transaction:
    """A producer that writes to payments-0."""

    def __init__(self, brokers, name):
        brokers.call("FindCoordinator", 1, key=name, keyType=1)
        found = brokers.call("InitProducerId", 0, transactionalId=name, transactionTimeoutMs=900000)
        self.producer, self.sequence = (found["producerId"], found["producerEpoch"]), 0
        self.ids = dict(zip(("producerId", "producerEpoch"), self.producer, strict=True))
        self.ids["transactionalId"] = name

    def send(self, brokers, value):
        fields = {**self.ids, "topics": [{"name": "payments", "partitions": [0]}]}
        fields = {"v3AndBelow" + key[0].upper() + key[1:]: item for key, item in fields.items()}
        brokers.call("AddPartitionsToTxn", 0, **fields)
        body, now = wire.record(0, value, None, 0, ()), [int(time.time() * 1000)]
        records = wire.seal(body, now, 1, (*self.producer, self.sequence), TRANSACTIONAL)
        brokers.produce("payments", 0, records, self.ids["transactionalId"])
        self.sequence += 1

    def commit_offset(self, brokers, group, offset):
        brokers.call("AddOffsetsToTxn", 0, groupId=group, **self.ids)
        brokers.call("TxnOffsetCommit", 0, groupId=group, topics=offset_of(offset), **self.ids)

    def end(self, brokers, commit):
        """Returns when the markers are written."""
        brokers.call("EndTxn", 0, committed=commit, **self.ids)
        wait_for("the markers", lambda: self.state(brokers).startswith("Complete"), 120)

    def state(self, brokers):
        names = [self.ids["transactionalId"]]
        response = brokers.call("DescribeTransactions", 0, transactionalIds=names)
        return response["transactionStates"][0]["transactionState"]


class Workload:
    """`begin` and `add` write, `view` reads all of it, and `carry_on` continues the producers."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.first_ms = self.time_ms = int(time.time() * 1000) - 3600000
        self.sequence, self.last_batches, self.round = 0, [], 0

    def batch(self, size=25, **options):
        """Its timestamps are not in order."""
        self.time_ms += 200
        values = [self.random.randbytes(size) for _ in range(5)]
        times = [self.time_ms + self.random.randrange(300) for _ in values]
        return wire.batch(values, times, **options)

    def begin(self, brokers):
        small = {"internal_segment_bytes": 3000, "index_interval_bytes": 256}
        brokers.create("orders", 3, retention_ms=86400001, **small)
        brokers.create("large")
        brokers.create("emptied", 2)
        brokers.create("payments", internal_segment_bytes=700)
        small["min_cleanable_dirty_ratio"] = 0.01
        brokers.create("profiles", cleanup_policy="compact", **small)
        for number in range(40):
            brokers.produce("profiles", 0, self.batch(key=b"key%d" % (number % 25)))
        wait_for("compaction", lambda: len(brokers.read("profiles")) < 150, 120, 0.1)
        brokers.configure(TOPIC, "profiles", {"min.compaction.lag.ms": 86400000})
        brokers.configure(BROKER, "", {"log.retention.ms": 999999999})
        brokers.configure(GROUP, "workers", {"share.auto.offset.reset": "earliest"})
        rules = [acls.acl("bob", acls.READ, acls.TOPIC, "ord", acls.PREFIXED)]
        brokers.call("CreateAcls", 1, creations=rules)
        user = sasl.upsertion("bob", sasl.password_of("bob"))
        brokers.call("AlterUserScramCredentials", 0, upsertions=[user])
        entity = [{"entityType": "user", "entityName": "bob"}]
        quota = {"entity": entity, "ops": [{"key": "producer_byte_rate", "value": 1e9}]}
        brokers.call("AlterClientQuotas", 0, entries=[quota])
        self.producer_id = brokers.call("InitProducerId", 0, transactionalId=None)["producerId"]
        self.ended, self.open = Transaction(brokers, "ended"), Transaction(brokers, "open")
        brokers.commit("deleted", 1)
        brokers.call("DeleteGroups", 0, groupsNames=["deleted"])
        self.add(brokers)
        self.open.send(brokers, b"open")
        self.open.commit_offset(brokers, MOVED[0], 70)
        return self

    def add(self, brokers):
        """`large` gets batches that go straight to its segment."""
        self.round += 1
        for number in range(30):
            brokers.produce("orders", number % 2, self.batch())
        for size in (30000, 25):
            brokers.produce("large", 0, self.batch(size))
        brokers.produce("emptied", 0, self.batch())
        for name, offset in (("orders", 22 * self.round), ("emptied", -1)):
            parts = [{"name": name, "partitions": [{"partitionIndex": 0, "offset": offset}]}]
            brokers.call("DeleteRecords", 0, topics=parts, timeoutMs=30000)
        for number, group in enumerate(GROUPS):
            if group != MOVED[0] or self.round == 1:  # it would replace the pending offset
                brokers.commit(group, 10 * self.round + number)
        for commit in (False, True, False):
            for _ in range(3):
                self.ended.send(brokers, b"committed" if commit else b"aborted")
            self.ended.commit_offset(brokers, MOVED[-1], 40 + self.round if commit else 1)
            self.ended.end(brokers, commit)
        self.last_batches = []
        for _ in range(3):
            batch = self.batch(producer=(self.producer_id, 0, self.sequence))
            self.last_batches.append((batch, brokers.produce("orders", 2, batch)))
            self.sequence += 5
        return self

    def view_partition(self, brokers, name, number):
        offsets = [brokers.offset(name, number, *how) for how in ((-2,), (-1, 1), (-1,))]
        view = {"offsets": offsets}
        for isolation in (0, 1):
            records = brokers.read(name, number, isolation)
            if name == "profiles":  # each replica compacts by itself
                records = sorted({record[1]: record for record in records}.values())
            view[f"records at level {isolation}"] = [
                (offset, key, hashlib.sha1(value).hexdigest()[:6]) for offset, key, value in records
            ]
        if offsets[0] == 0 and name not in ("payments", "profiles"):
            times = range(self.first_ms, self.time_ms + 2000, 1700)
            view["times"] = [brokers.offset(name, number, ms) for ms in times]
        topics = [{"name": name, "partitionIndexes": [number]}]
        (topic,) = brokers.call("DescribeProducers", 0, topics=topics)["topics"]
        view["producers"] = sorted(map(str, topic["partitions"][0]["activeProducers"]))
        return {f"{key} of {name}-{number}": value for key, value in view.items()}

    def view(self, brokers):
        metadata = brokers.call("Metadata", 10, topics=[{"name": name} for name in TOPICS])
        view = {"cluster": metadata["clusterId"]}
        for topic in metadata["topics"]:
            replicas = {one["partitionIndex"]: one["replicaNodes"] for one in topic["partitions"]}
            view[topic["name"]] = (topic["topicId"], replicas)
            for number in replicas:
                view |= self.view_partition(brokers, topic["name"], number)
        view |= {group: brokers.committed(group) for group in [*GROUPS, "deleted"]}
        view["groups"] = [one for one in brokers.ask_all("ListGroups", 0, "groups") if "-g" in one]
        view["transactions"] = [one.state(brokers) for one in (self.ended, self.open)]
        for kind, name in [(BROKER, ""), (GROUP, "workers")] + [(TOPIC, one) for one in TOPICS]:
            wanted = [{"resourceType": kind, "resourceName": name, "configurationKeys": None}]
            (result,) = brokers.call("DescribeConfigs", 1, resources=wanted)["results"]
            dynamic = (one for one in result["configs"] if one["configSource"] in (1, 3, 8))
            view[f"configs of {name}"] = {one["name"]: one["value"] for one in dynamic}
        view["acls"] = brokers.call("DescribeAcls", 1, **acls.acl_filter())["resources"]
        (user,) = brokers.call("DescribeUserScramCredentials", 0, users=None)["results"]
        view["users"] = (user["user"], user["credentialInfos"])
        view["quotas"] = brokers.call("DescribeClientQuotas", 0)["entries"]
        assert view["acls"] and view["quotas"] and len(view["groups"]) == len(GROUPS), view
        return view

    def carry_on(self, brokers):
        """Retries are not stored twice, and the open transaction commits with its offset."""
        for batch, offset in self.last_batches:
            assert brokers.produce("orders", 2, batch) == offset
        batch = self.batch(producer=(self.producer_id, 0, self.sequence))
        assert brokers.produce("orders", 2, batch) == self.sequence
        assert brokers.produce("emptied", 0, self.batch()) == 5 * self.round
        assert brokers.produce("emptied", 1, self.batch()) == 0
        new_id = brokers.call("InitProducerId", 0, transactionalId=None)["producerId"]
        assert new_id > max(self.producer_id, self.open.producer[0])
        self.open.send(brokers, b"continued")
        self.open.commit_offset(brokers, MOVED[1], 71)
        self.open.end(brokers, True)
        values = [value for _, _, value in brokers.read("payments", isolation=1)]
        assert sorted(values) == [b"committed"] * 3 * self.round + [b"continued", b"open"], values
        assert [brokers.committed(group) for group in MOVED[:2]] == [[70], [71]]
        for broker in (one for one in brokers.brokers if one.alive()):
            assert sasl.login_error(broker.login_port, "bob", mechanism="SCRAM-SHA-256") == 0
