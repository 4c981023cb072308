"""Scenes of records: produced, fetched, found by time, deleted."""
import time

import batches
import wire
from pair import Epoch, Var
from world import I32, I64, STOCK


def every_batch(world):
    """Each kind of batch to a partition of its own; what was taken is read back."""
    kinds, pair = batches.kinds(), world.pair
    for stock in ("plain", "compact", "append", "gzip", "strict"):
        name = "batches-" + stock
        world.create(name, len(kinds), STOCK[stock])
        for index, kind in enumerate(sorted(kinds)):
            pair.note = "%s to %s" % (kind, stock)
            if world.produce(name, index, kinds[kind]) != [0, 0]:
                continue
            pair.call("Fetch", 11, maxWaitMs=0, minBytes=0, topics=[{"topic": name, "partitions": [
                {"partition": index, "fetchOffset": 0, "partitionMaxBytes": 1 << 20}]}])
            for timestamp in (-3, 4500):
                pair.call("ListOffsets", 7, replicaId=-1, topics=[{"name": name, "partitions": [
                    {"partitionIndex": index, "timestamp": timestamp}]}])


def produce(world):
    kinds = batches.kinds()
    world.pair.call(
        "Produce", world.version("Produce"), acks=world.pick(-1, -1, -1, 1, 1), timeoutMs=9000,
        topicData=world.some(lambda: world.named(world.topic(), partitionData=world.some(lambda: {
            "index": world.partition(), "records": kinds[world.pick(*batches.PLAIN)]}))))


def unanswered(world):
    """acks=0: no answer, but who may not write so loses the connection: the next request tells."""
    pair, kinds, version = world.pair, batches.kinds(), world.version("Produce")
    kind, name = world.pick("keyed", "keyed", "bad crc", "magic 1", "large"), world.topic(0.3)
    pair.note = "behind acks=0: %s to %s" % (kind, name)
    topics = [world.named(name, partitionData=[
        {"index": world.pick(0, 0, 9), "records": kinds[kind]}])]
    for side in pair.sides:
        side.send("silent", "Produce", version, {"acks": 0, "timeoutMs": 9000,
                                                 "topicData": topics})
    pair.call("ListGroups", 0, conn="silent")
    pair.drop("silent")


def new_producer(world, version, **values):
    def keep(side, answer):
        if answer["errorCode"] == 0:
            side.vars["pid"] = answer["producerId"]
            side.learn("pid", answer["producerId"])
    world.pair.call("InitProducerId", version, keep=keep, **values)


def idempotent(world):
    """One producer with sequences and epochs that are right, repeated, or wrong."""
    pair, version, steps = world.pair, world.version("Produce"), []
    new_producer(world, 4, transactionalId=None, transactionTimeoutMs=60000)
    name = world.pick("plain", "gzip")
    now = int(time.time() * 1000)  # the state of a producer expires by its records' timestamps
    for _ in range(world.rng.randint(2, 10)):
        epoch, count = world.pick(0, 0, 0, 0, 0, 1, 2), world.pick(1, 2, 2)
        first = world.pick(0, 0, 0, 1, 2, 2, 3, 4, 5, 6, I32)
        if not steps and first != I32:
            first = 0  # only Kafka lets a new producer skip its first batch
        steps.append((epoch, first, count))
        pair.note = "epoch, sequence, count: %s" % steps
        for side in pair.sides:  # the batch holds the id, so each side has its own
            side.vars["batch"] = wire.batch([b"i"] * count, times=[now] * count,
                                            producer=(side.vars["pid"], epoch, first))
        pair.call("Produce", version, acks=-1, timeoutMs=9000, topicData=[
            world.named(name, partitionData=[{"index": 1, "records": Var("batch")}])])


def init_producer_id(world):
    new_producer(world, world.version("InitProducerId"), transactionalId=world.pick(None, None, ""),
                 transactionTimeoutMs=world.pick(60000, 0, -1, I32))


def offset(world):
    return world.pick(0, 0, 1, 2, 3, 4, 5, 6, 9, 10, 11, 12, 13, 50, -1, -2, I64, 1000000)


def fetch(world):
    has_room = world.pick(True, True, False)
    world.pair.note = "" if has_room else "little room"

    def partition():
        return {"partition": world.partition(),
                "currentLeaderEpoch": world.pick(-1, -1, -1, -1, Epoch(0), Epoch(5)),
                "fetchOffset": offset(world),
                "lastFetchedEpoch": world.pick(-1, -1, -1, -1, Epoch(0), Epoch(7)),
                "partitionMaxBytes": 1 << 20 if has_room else world.pick(0, 1, 100, 1 << 20)}
    world.pair.call(
        "Fetch", world.version("Fetch"), maxWaitMs=world.pick(0, 0, 50),
        minBytes=world.pick(0, 1, 1, 1000000, -1),
        maxBytes=1 << 25 if has_room else world.pick(0, 1, 150, 1 << 25),
        isolationLevel=world.pick(0, 0, 1), sessionId=world.pick(0, 0, 0, 0, 77),
        sessionEpoch=world.pick(-1, -1, -1, 0, 3), rackId=world.pick("", "r"),
        topics=world.some(lambda: world.named(world.log(), key="topic",
                                              partitions=world.some(partition))))


def fetch_session(world):
    """A session as consumers keep one, with epochs that are right or wrong."""
    pair, version, steps = world.pair, max(7, world.version("Fetch")), []

    def keep(side, answer):
        if answer["sessionId"]:
            side.vars["session"] = answer["sessionId"]
            side.learn("session", answer["sessionId"])

    def ask(epoch, topics, forgotten=()):
        steps.append((epoch, len(topics), len(forgotten)))
        pair.note = "epoch, topics, forgotten: %s" % steps
        pair.call("Fetch", version, conn="session", maxWaitMs=0, minBytes=1, maxBytes=1 << 25,
                  sessionId=Var("session", 0), sessionEpoch=epoch, topics=topics, keep=keep,
                  forgottenTopicsData=list(forgotten))

    def asked():
        return world.named(world.log(), key="topic", partitions=[
            {"partition": index, "fetchOffset": offset(world), "partitionMaxBytes": 1 << 20}
            for index in world.pick([0], [0, 1], [1, 0], [0, 5])])
    for side in pair.sides:
        side.vars.pop("session", None)
    ask(0, world.some(asked))
    epoch = 1
    for _ in range(world.rng.randint(1, 5)):
        now = world.pick(epoch, epoch, epoch, epoch, epoch + 1, epoch - 1, 0, -1)
        more, forgotten = world.some(asked, 2), world.log()
        if now < 1 or world.pick(True, False):
            ask(now, more)
        elif forgotten in [one["topic"] for one in more]:
            ask(now, [])
        else:  # of a session that keeps a partition: Kafka ends one that has none
            ask(now, more, [world.named(forgotten, key="topic", partitions=world.pick(
                [0], [1], [0, 1], [9]))])
        epoch += now == epoch


def list_offsets(world):
    times = [-1, -2, -3, -4, -5, -6, -7, 0, 999, 1000, 1001, 2500, 4500, 5500, 8000, 9000, 9001,
             int(time.time() * 1000), I64, -I64 - 1]
    world.pair.call(
        "ListOffsets", world.version("ListOffsets"), replicaId=world.pick(-1, -1, -1, -2, 5),
        isolationLevel=world.pick(0, 0, 1), timeoutMs=5000, topics=world.some(
            lambda: world.named(world.log(), partitions=world.some(lambda: {
                "partitionIndex": world.partition(), "timestamp": world.pick(*times),
                "currentLeaderEpoch": world.pick(-1, -1, -1, Epoch(0), Epoch(5))}))))


def epochs(world):
    world.pair.call(
        "OffsetForLeaderEpoch", world.version("OffsetForLeaderEpoch"),
        replicaId=world.pick(-1, -2, -1, 1), topics=world.some(lambda: {
            "topic": world.log(), "partitions": world.some(lambda: {
                "partition": world.partition(),
                "currentLeaderEpoch": world.pick(-1, -1, Epoch(0), Epoch(5)),
                "leaderEpoch": world.pick(Epoch(0), Epoch(0), -1, Epoch(5))})}))


def delete_records(world):
    world.pair.call(
        "DeleteRecords", world.version("DeleteRecords"), timeoutMs=9000, topics=world.some(lambda: {
            "name": world.topic(), "partitions": world.some(lambda: {
                "partitionIndex": world.partition(),
                "offset": world.pick(0, 0, 1, -1, -2, I64, 99999)})}))
