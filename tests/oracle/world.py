"""What there is on both brokers, and the random choices of a scene."""
import hashlib

import wire
from client import by_partition, wait_for
from pair import NOTHING, Var

ODD_NAMES = ["nope", "", "bad name!", "..", "x" * 249, "x" * 250, "a/b"]
I32, I64 = 2**31 - 1, 2**63 - 1

# The topics that are always there, with their settings.
STOCK = {
    "plain": {}, "empty": {}, "compact": {"cleanup.policy": "compact"},
    "append": {"message.timestamp.type": "LogAppendTime"}, "small": {"max.message.bytes": "1000"},
    "gzip": {"compression.type": "gzip"}, "raw": {"compression.type": "uncompressed"},
    "strict": {"message.timestamp.before.max.ms": "1000",
               "message.timestamp.after.max.ms": "1000"},
    "trimmed": {}}
FIRST_TIMES = ([1000], [2000, 5000, 3000], [4000], [9000, 9000], [6000, 6500, 6500])


class World:
    """The topics by name; `rng` is the source of the scene that runs."""

    def __init__(self, pair):
        self.pair, self.rng = pair, None
        self.topics, self.gone, self.made = [], [], 0
        self.unused_partitions = []
        self.versions = self.both_serve()

    # ---- choices
    def pick(self, *choices):
        return self.rng.choice(choices)

    def version(self, api):
        return self.rng.randint(*self.versions[api])

    def log(self):
        """A topic whose records are the same on both sides."""
        name = self.topic()
        return name if name != "__consumer_offsets" else "plain"

    def topic(self, odd=0.15):
        if self.rng.random() < odd:
            return self.pick(*ODD_NAMES[:4], *self.gone[-3:], "__consumer_offsets")
        return self.rng.choice(self.topics)

    def partition(self):
        return self.pick(0, 0, 0, 0, 1, 1, 2, 3, -1, 99)

    def named(self, name, key="name", **values):
        """A topic by its name and by its id; the version decides which is sent."""
        known = name in self.topics or name in self.gone or name == "__consumer_offsets"
        return {key: name, "topicId": Var("topic:" + name, NOTHING) if known else
                hashlib.md5(name.encode()).digest(), **values}

    def some(self, make, most=3):
        """A few, no two with the same name: Kafka answers one of these only."""
        made = {}
        for _ in range(self.pick(1, 1, 1, 1, 2, most)):
            item = make()
            made.setdefault(repr([item.get(key) for key in (
                "partition", "partitionIndex", "index", "topic", "name", "resourceType",
                "resourceName")]), item)
        return list(made.values())

    # ---- what there is
    def serves(self, side):
        """True when the broker has a leader for a new topic, a coordinator, and producer ids."""
        conn = side.conn("main")
        topic, = conn.call("Metadata", 12, topics=[{"name": "first"}])["topics"]
        side.first_epoch = topic["partitions"][0]["leaderEpoch"] if topic["partitions"] else -1
        conn.call("FindCoordinator", 1, key="g", keyType=0)
        conn.call("FindCoordinator", 1, key="t", keyType=1)
        answers = [conn.call("OffsetFetch", 5, groupId="g", topics=None),
                   conn.call("ListTransactions", 0),
                   conn.call("FindCoordinator", 1, key="t", keyType=1),
                   conn.call("InitProducerId", 4, transactionalId=None, transactionTimeoutMs=1000)]
        return side.first_epoch >= 0 and not any(one["errorCode"] for one in answers)

    def both_serve(self):
        """{api: (lowest, highest version)} that both brokers serve."""
        served = []
        for side in self.pair.sides:
            answer = side.conn("main").call("ApiVersions", 4, clientSoftwareName="oracle",
                                            clientSoftwareVersion="1")
            served.append({key["apiKey"]: (key["minVersion"], key["maxVersion"])
                           for key in answer["apiKeys"]})
        names = {message.api: name[:-7] for name, message in wire.MESSAGES.items()
                 if name.endswith("Request") and message.api is not None}
        ranges = {names[key]: [one[key] for one in served]
                  for key in sorted(set(served[0]) & set(served[1]))}
        return {name: (max(low for low, _ in both), min(high for _, high in both))
                for name, both in ranges.items()}

    def create(self, name, partitions, configs):
        """A topic that both brokers lead when this returns."""
        self.pair.call("CreateTopics", 7, timeoutMs=10000, topics=[{
            "name": name, "numPartitions": partitions, "replicationFactor": 1,
            "configs": [{"name": key, "value": value} for key, value in configs.items()]}])
        self.pair.settle()
        self.pair.call("ListOffsets", 1, replicaId=-1, topics=[{"name": name, "partitions": [
            {"partitionIndex": index, "timestamp": -1} for index in range(partitions)]}])

    def fresh(self, prefix):
        """A name that no topic or consumer group has had."""
        self.made += 1
        return "%s-%d" % (prefix, self.made)

    def create_all(self, topics, partitions=1):
        """Creates {name: configs} and returns the names that both brokers accepted and lead.

        Unlike create(), it does not require that the brokers agree on all other topics.
        """
        responses = self.pair.call("CreateTopics", 7, timeoutMs=30000, topics=[
            {"name": name, "numPartitions": partitions, "replicationFactor": 1,
             "configs": [{"name": key, "value": str(value)} for key, value in configs.items()]}
            for name, configs in topics.items()])
        rejected = {one["name"] for response in responses for one in response["topics"]
                    if one["errorCode"]}
        names = [name for name in topics if name not in rejected]
        wait_for("leaders of new topics", lambda: all(
            offset >= 0 for side in self.offsets(names, -1, partitions) for offset in side.values()
        ), 60)
        return names

    def offsets(self, names, timestamp, partitions=1):
        """ListOffsets as {(topic, partition): offset} for each broker, not compared."""
        responses = self.pair.each("ListOffsets", 7, replicaId=-1, topics=[
            {"name": name, "partitions": [{"partitionIndex": index, "timestamp": timestamp}
                                          for index in range(partitions)]} for name in names])
        return [by_partition(response["topics"], "offset") for response in responses]

    def produce(self, name, index, data):
        """The error codes of both sides."""
        answers = self.pair.call("Produce", 9, acks=-1, timeoutMs=9000, topicData=[
            {"name": name, "partitionData": [{"index": index, "records": data}]}])
        return [one["responses"][0]["partitionResponses"][0]["errorCode"]
                if isinstance(one, dict) else one for one in answers]

    def begin(self):
        """Waits for what a broker needs a while for, then makes the stock topics."""
        for side in self.pair.sides:
            wait_for(side.broker.kind + " serves", lambda: self.serves(side), 30)
        for name, configs in STOCK.items():
            self.create(name, 2, configs)
            self.topics.append(name)
        self.create("settings", 1, {})  # nobody writes there: its settings may change
        for name in ("plain", "trimmed", "append"):
            for times in FIRST_TIMES:
                self.produce(name, 0, wire.batch([b"v"] * len(times), times=times))
        self.pair.call("DeleteRecords", 2, timeoutMs=9000, topics=[
            {"name": "trimmed", "partitions": [{"partitionIndex": 0, "offset": 5}]}])
