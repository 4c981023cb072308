"""Field cases T1 T2 T5 T7: transactions as readers and fenced producers see them."""

import time

import clients
from calls import (
    WARMING_UP,
    commit,
    committed,
    connect,
    coordinator,
    create,
    fetch,
    join,
    join_request,
    list_offset,
    name,
    same,
    sync,
    until,
)
from ottla import new_broker
from wire import record, seal

TRANSACTIONAL, CONTROL = 0x10, 0x20
ILLEGAL_GENERATION, UNKNOWN_MEMBER, INVALID_EPOCH, INVALID_TIMEOUT = 22, 25, 47, 50
FENCED_INSTANCE, UNSTABLE_OFFSET, FENCED = 82, 88, 90
SHORT_TIMEOUT_MS = 2000
QUICK_TIMEOUTS = {"transaction.abort.timed.out.transaction.cleanup.interval.ms": 200}


def first_error(response):
    """The error code of a response, or of its only partition."""
    if isinstance(response, list):
        return first_error(response[0])
    for key in ("errorCode", "partitionErrorCode"):
        if key in response:
            return response[key]
    return first_error(next(value for value in response.values() if isinstance(value, list)))


def call(conn, api, version, **values):
    """Retries while the coordinator loads or completes the previous transaction."""

    def ask():
        response = conn.call(api, version, **values)
        return first_error(response) not in WARMING_UP and response

    return until(ask, api)


def init(conn, transactional_id, timeout_ms):
    call(conn, "FindCoordinator", 3, key=transactional_id, keyType=1)
    values = {"transactionalId": transactional_id, "transactionTimeoutMs": timeout_ms}
    return call(conn, "InitProducerId", 4, **values)


class Producer:
    """The requests of librdkafka, to partition 0 of a topic. The methods return error codes."""

    def __init__(self, conn, topic, timeout_ms=60000):
        self.conn, self.topic, self.sequence, self.name = conn, topic, 0, name("txn")
        response = init(conn, self.name, timeout_ms)
        same(response["errorCode"], 0, "InitProducerId")
        self.id, self.epoch = response["producerId"], response["producerEpoch"]

    def call(self, api, **values):
        identity = {"producerId": self.id, "producerEpoch": self.epoch}
        return first_error(call(self.conn, api, 3, transactionalId=self.name, **identity, **values))

    def write(self, value):
        call(
            self.conn,
            "AddPartitionsToTxn",
            3,
            v3AndBelowTransactionalId=self.name,
            v3AndBelowProducerId=self.id,
            v3AndBelowProducerEpoch=self.epoch,
            v3AndBelowTopics=[{"name": self.topic, "partitions": [0]}],
        )
        producer, now = (self.id, self.epoch, self.sequence), int(time.time() * 1000)
        records = seal(record(0, value, None, 0, ()), [now], 1, producer, TRANSACTIONAL)
        self.sequence += 1
        data = [{"name": self.topic, "partitionData": [{"index": 0, "records": records}]}]
        values = {"transactionalId": self.name, "acks": -1, "timeoutMs": 10000, "topicData": data}
        return first_error(self.conn.call("Produce", 9, **values))

    def send_offset(self, group, offset, **member):
        same(self.call("AddOffsetsToTxn", groupId=group), 0, "AddOffsetsToTxn")
        partitions = [{"partitionIndex": 0, "committedOffset": offset}]
        topics = [{"name": self.topic, "partitions": partitions}]
        return self.call("TxnOffsetCommit", groupId=group, topics=topics, **member)

    def state(self):
        response = self.conn.call("DescribeTransactions", 0, transactionalIds=[self.name])
        return response["transactionStates"][0]["transactionState"]

    def end(self, is_commit):
        error = self.call("EndTxn", committed=is_commit)
        until(lambda: self.state().startswith("Complete"), "the markers")
        return error


def view(conn, topic, offset=0, isolation=1):
    """(last stable offset, aborted transactions, values with None for a marker)"""
    part = fetch(conn, topic, offset, isolation=isolation, max_wait_ms=0)
    same(part["errorCode"], 0, "Fetch")
    aborted = part["abortedTransactions"]
    values = [
        None if batch["attributes"] & CONTROL else batch["records"][0]["value"]
        for batch in part["batches"]
    ]
    pairs = aborted and [(one["producerId"], one["firstOffset"]) for one in aborted]
    return part["lastStableOffset"], pairs, values


def case_t1_read_committed_hides_aborted_and_open_data():
    """Commit, abort, commit and an open transaction of one producer, also after a restart."""
    with new_broker() as broker:
        with connect(broker.bootstrap) as conn:
            create(conn, "t1")
            producer = Producer(conn, "t1")
            for value, is_commit in ((b"a", True), (b"b", False), (b"c", True)):
                same((producer.write(value), producer.end(is_commit)), (0, 0), value)
            same(producer.write(b"open"), 0)
        values = [b"a", None, b"b", None, b"c", None]
        for next_step in (broker.kill9, broker.stop, None):
            with connect(broker.bootstrap) as conn:
                until(lambda c=conn: list_offset(c, "t1", -1) == (0, -1, 7), "the leader")
                same(view(conn, "t1"), (6, [(producer.id, 2)], values))
                same(view(conn, "t1", 3), (6, [(producer.id, 2)], values[3:]), "at the marker")
                same(view(conn, "t1", 4), (6, [], values[4:]), "after the marker")
                same(view(conn, "t1", 6), (6, [], []), "at the open transaction")
            if next_step:
                next_step()
                broker.start()


def case_t2_read_uncommitted_sees_everything(bootstrap):
    """The aborted list comes only with read_committed, ordered by first offset."""
    topic = name("t2")
    with connect(bootstrap) as conn:
        create(conn, topic)
        producers = [Producer(conn, topic) for _ in range(3)][::-1]
        for producer in producers:
            same(producer.write(b"v"), 0)
        same(view(conn, topic, isolation=0), (0, None, [b"v"] * 3), "open transactions")
        for producer in producers:
            same(producer.end(False), 0)
        values = [b"v"] * 3 + [None] * 3
        same(view(conn, topic, isolation=0), (6, None, values))
        same(view(conn, topic), (6, [(one.id, i) for i, one in enumerate(producers)], values))
    clients.run("kcat", bootstrap, "transactions", name("t2"))


def case_t5_a_timeout_aborts_and_fences():
    with new_broker(overrides=QUICK_TIMEOUTS) as broker, connect(broker.bootstrap) as conn:
        create(conn, "t5")
        for timeout_ms in (0, 900001):
            same(init(conn, "t5", timeout_ms)["errorCode"], INVALID_TIMEOUT, timeout_ms)
        late, patient = Producer(conn, "t5", SHORT_TIMEOUT_MS), Producer(conn, "t5")
        same((late.write(b"late"), patient.write(b"patient")), (0, 0))
        until(lambda: late.state() == "CompleteAbort", "the timeout")
        same((late.write(b"later"), late.end(True)), (INVALID_EPOCH, FENCED))
        same(patient.end(True), 0, "the transaction with the longer timeout")
        same(view(conn, "t5"), (4, [(late.id, 0)], [b"late", b"patient", None, None]))


def stable_offset(conn, group, topic):
    topics = [{"name": topic, "partitionIndexes": [0]}]
    response = conn.call("OffsetFetch", 7, groupId=group, topics=topics, requireStable=True)
    (partition,) = response["topics"][0]["partitions"]
    return partition["errorCode"], partition["committedOffset"]


def case_t7_offsets_are_pending_until_the_transaction_ends():
    with new_broker(overrides=QUICK_TIMEOUTS) as broker, connect(broker.bootstrap) as conn:
        create(conn, "t7")
        coordinator(conn, "g")
        same(commit(conn, "g", "t7", 1), 0)
        for ending, offset in (("abort", 1), ("fence", 1), ("timeout", 1), ("commit", 5)):
            producer = Producer(conn, "t7", SHORT_TIMEOUT_MS if ending == "timeout" else 60000)
            same(producer.send_offset("g", 5), 0)
            same(stable_offset(conn, "g", "t7"), (UNSTABLE_OFFSET, -1), "before " + ending)
            same(committed(conn, "g", "t7"), 1, "before " + ending)
            if ending == "fence":
                same(init(conn, producer.name, 60000)["errorCode"], 0)
            elif ending != "timeout":
                same(producer.end(ending == "commit"), 0)
            until(lambda: stable_offset(conn, "g", "t7")[0] == 0, "the end by " + ending)
            same(stable_offset(conn, "g", "t7"), (0, offset), "after " + ending)
        groups = [one["groupId"] for one in conn.call("ListGroups", 4)["groups"]]
        same(groups, ["g"], "a transactional id is not a group")


def case_t7_offsets_of_stale_members_are_rejected(bootstrap):
    """A current member may commit during a rebalance: clients treat error 27 as fatal here."""
    topic = group = name("t7")
    with connect(bootstrap) as conn, connect(bootstrap) as newcomer:
        create(conn, topic)
        coordinator(conn, group)
        joined = join(conn, group, instance="static")
        member, generation = joined["memberId"], joined["generationId"]
        same(sync(conn, group, generation, member, instance="static")["errorCode"], 0)
        producer = Producer(conn, topic)
        current = {"memberId": member, "generationIdOrMemberEpoch": generation}
        for change, error in (
            ({"generationIdOrMemberEpoch": generation - 1}, ILLEGAL_GENERATION),
            ({"memberId": "stranger"}, UNKNOWN_MEMBER),
            ({"memberId": "stranger", "groupInstanceId": "static"}, FENCED_INSTANCE),
        ):
            same(producer.send_offset(group, 3, **{**current, **change}), error, change)
        same(stable_offset(conn, group, topic), (0, -1), "nothing is pending")

        def state():
            return conn.call("DescribeGroups", 5, groups=[group])["groups"][0]["groupState"]

        newcomer.send("JoinGroup", 7, **join_request(group, instance="newcomer"))
        until(lambda: state() == "PreparingRebalance", "a rebalance")
        same((producer.send_offset(group, 5, **current), producer.end(True)), (0, 0))
        same(stable_offset(conn, group, topic), (0, 5))
