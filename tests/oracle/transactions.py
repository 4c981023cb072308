"""Scenes of transactions. They enumerate their cases; each case has its own transactional id."""

import itertools

import mutations
from client import wait_for
from pair import Var
from transactional import READ_COMMITTED, READ_UNCOMMITTED, UNKNOWN_PRODUCER, Producer
from world import I32

GENERATIONS = (1, 2)
SHORT_TIMEOUT_MS = 3000
MAX_EPOCH = 2**15 - 1
STEPS = {
    "init": Producer.init,
    "bump": Producer.bump,
    "add": Producer.add_partitions,
    "write": Producer.write,
    "commit": lambda producer: producer.end(True),
    "abort": lambda producer: producer.end(False),
}
# The steps that lead to each state of a transactional id.
HISTORIES = (
    *("", "init", "init init", "init init bump", "init init add", "init init write"),
    *("init init write commit", "init init write abort", "init init write commit write"),
    *("init init write init", "init init write bump", "init init write commit bump"),
    *("init init abort", "init init write timeout"),
)
REQUESTS = {
    "InitProducerId": Producer.bump,
    "AddPartitionsToTxn": Producer.add_partitions,
    "AddOffsetsToTxn": Producer.add_offsets,
    "Produce": Producer.produce,
    "TxnOffsetCommit": Producer.commit_offset,
    "EndTxn commit": STEPS["commit"],
    "EndTxn abort": STEPS["abort"],
}
# The epoch of a request relative to the coordinator's; None is another producer id.
EPOCH_DELTAS = (0, -1, -2, 1, None)


def prepared(world, generation, history, **arguments):
    world.pair.note = f"generation {generation}, preparing: {history}"
    producer = Producer(world, generation, **arguments)
    if "timeout" in history:
        producer.timeout_ms = SHORT_TIMEOUT_MS
    for step in history.split():
        if step != "timeout":
            STEPS[step](producer)
    return producer


def each_version(world, api, lowest=0):
    low, high = world.versions[api]
    return range(max(low, lowest), high + 1)


def transaction_states(world):
    """Each request in each state, with the right and with wrong epochs, and the state after it."""
    for generation, history in itertools.product(GENERATIONS, HISTORIES):
        cases = list(itertools.product(REQUESTS, EPOCH_DELTAS if history else [0]))
        producers = [prepared(world, generation, history) for _ in cases]
        for producer, (request, delta) in zip(producers, cases, strict=True):
            if "timeout" in history:
                wait_for("the timeout", lambda p=producer: {*p.states()} == {"CompleteAbort"})
            world.pair.note = f"generation {generation}, after {history}"
            producer.epoch = producer.describe()["producerEpoch"] + (delta or 0)
            if producer.epoch < 0:
                continue
            if delta is None:
                producer.id = Var("unknown pid:" + producer.name, UNKNOWN_PRODUCER)
            world.pair.note += f": {request}, " + (
                "another producer id" if delta is None else f"epoch {delta:+}"
            )
            REQUESTS[request](producer)
            producer.describe()
            producer.fetch()


def transaction_versions(world):
    """Each version of each API in a transaction, and from a producer that is fenced."""
    for api, send in REQUESTS.items():
        api = api.split()[0]
        for version in each_version(world, api):
            producer = prepared(world, 1, "init write")
            producer.versions[api] = version
            world.pair.note = f"v{version} {api} in a transaction"
            producer.add_offsets()
            send(producer)
            producer.describe()
            producer.fetch()
            for history, delta in (("init", 0), ("init init init write", -2)):
                producer = prepared(world, 1, history)
                producer.versions[api] = version
                producer.epoch += delta
                world.pair.note = f"v{version} {api} after {history}, epoch {delta:+}"
                send(producer)
                producer.describe()


def transactional_ids(world):
    pair = world.pair
    names = ["", " ", "a/b:c", "\u00e4\U0001f600", "a\0b", "x" * 249, "x" * 1000, "x" * 32767]
    for name in names:
        pair.note = f"transactional id {name[:10]!r} of {len(name)} characters"
        for version in each_version(world, "FindCoordinator", 1):
            keys = {"key": name, "coordinatorKeys": [name, "other", name]}
            pair.call("FindCoordinator", version, keyType=1, **keys)
        producer = Producer(world, 1, name=name)
        producer.init()
        producer.write()
        producer.send_offset()
        producer.describe()
        producer.end(True)
    for timeout_ms, history in itertools.product((-1, 0, 1, 900000, 900001, I32), ("", "init")):
        producer = prepared(world, 2, history)
        pair.note = f"timeout {timeout_ms} after {history}"
        producer.init(transactionTimeoutMs=timeout_ms)
        producer.describe()
    for fields in ({"producerId": -1}, {"producerEpoch": -1}, {"producerEpoch": MAX_EPOCH}):
        for name in ({}, {"transactionalId": None}):
            producer = prepared(world, 2, "init")
            pair.note = f"InitProducerId with {fields} {name}"
            producer.bump(**fields, **name)
    if world.versions["InitProducerId"][1] >= 6:
        for two_phase, keep in itertools.product((False, True), repeat=2):
            producer = prepared(world, 2, "init write")
            pair.note = f"enable2Pc {two_phase}, keepPreparedTxn {keep}"
            producer.init(version=6, enable2Pc=two_phase, keepPreparedTxn=keep)
            producer.describe()


def transaction_partitions(world):
    """AddPartitionsToTxn with unknown, repeated and internal partitions, and verifyOnly."""
    for version in (3, 5):
        for case in ("none", "twice", "unknown topic", "unknown partition", "internal", "invalid"):
            producer = prepared(world, 1, "init")
            own = {"name": producer.topic, "partitions": [producer.index]}
            topics = {
                "none": [],
                "twice": [{**own, "partitions": [producer.index] * 2}],
                "unknown topic": [own, {"name": world.fresh("unknown"), "partitions": [0]}],
                "unknown partition": [{**own, "partitions": [producer.index, 999, -1]}],
                "internal": [own, {"name": "__transaction_state", "partitions": [0]}],
                "invalid": [own, {"name": "bad name!", "partitions": [0]}],
            }[case]
            world.pair.note = f"v{version} partitions: {case}"
            producer.add_partitions(topics, version=version)
            producer.describe()
    for history, delta in itertools.product(("", "init init", "init init add"), (0, -1, 1)):
        producer = prepared(world, 1, history)
        producer.epoch += delta
        (transaction,) = producer.add_request()["transactions"]
        transaction["topics"].append({"name": "plain", "partitions": [0]})
        for version in each_version(world, "AddPartitionsToTxn", 4):
            world.pair.note = f"v{version} verifyOnly after {history}, epoch {delta:+}"
            verify = [{**transaction, "verifyOnly": True}]
            producer.add_partitions(version=version, transactions=verify)
        producer.describe()


def transactional_produce(world):
    """Sequences, retries, and batches that do not fit the open transaction."""
    cases = {
        "sequence 5": lambda p: p.produce(sequence=5),
        "sequence 0": lambda p: p.produce(sequence=0),
        "sequence 1": lambda p: p.produce(sequence=1),
        "idempotent batch": lambda p: p.produce(attributes=0),
        "idempotent request": lambda p: p.produce(attributes=0, transactionalId=None),
        "null id": lambda p: p.produce(transactionalId=None),
        "empty id": lambda p: p.produce(transactionalId=""),
        "unknown id": lambda p: p.produce(transactionalId="never initialized"),
        "control batch": lambda p: p.produce(attributes=0x30),
        "acks 1": lambda p: p.produce(acks=1),
        "unknown partition": lambda p: p.produce(to=(p.topic, 999)),
        "unknown topic": lambda p: p.produce(to=("nope", 0)),
        "internal topic": lambda p: p.produce(to=("__transaction_state", 0)),
    }
    histories = ("init add", "init write", "init write commit", "init write commit add")
    histories += ("init write abort bump add",)
    for generation, history, case in itertools.product(GENERATIONS, histories, cases):
        producer = prepared(world, generation, history)
        world.pair.note = f"generation {generation}, after {history}: {case}"
        cases[case](producer)
        producer.describe()
        producer.describe_producers()


def read_committed(world):
    """Interleaved transactions, read from each offset at both isolation levels."""
    for generation in GENERATIONS:
        first = prepared(world, generation, "init")
        shared = (first.topic, first.index)
        second, third = (prepared(world, generation, "init", partition=shared) for _ in range(2))
        producers = {"a": first, "b": second, "c": third}
        script = "a.write b.write a.write b.abort c.write a.abort b.write b.commit c.commit "
        script += "a.add a.abort a.write a.commit b.write b.abort c.write a.write a.abort"
        for step in script.split():
            world.pair.note = f"generation {generation}: {step} of {script}"
            STEPS[step[2:]](producers[step[0]])
            first.fetch()
            first.list_offset(READ_COMMITTED, -1, 7)
            first.describe_producers()
        for isolation in (READ_UNCOMMITTED, READ_COMMITTED):
            world.pair.note = f"generation {generation}, isolation {isolation}"
            for offset, max_bytes in itertools.product(range(20), (1, 1 << 20)):
                first.fetch(isolation, offset, max_bytes=max_bytes)
            for version in each_version(world, "Fetch"):
                first.fetch(isolation, version=version)
            for version in each_version(world, "ListOffsets"):
                for timestamp in (-1, -2, 0, 2**62):
                    first.list_offset(isolation, timestamp, version)
        opened = prepared(world, generation, "init write write")
        for isolation, timestamp in itertools.product((0, 1), (-1, -2, -3, -4, 0)):
            world.pair.note = f"generation {generation}, only an open transaction"
            opened.list_offset(isolation, timestamp, 8)
        world.pair.note = f"generation {generation}, DeleteRecords in an open transaction"
        partitions = [{"partitionIndex": opened.index, "offset": 1}]
        topics = [{"name": opened.topic, "partitions": partitions}]
        opened.call("DeleteRecords", 2, topics=topics, timeoutMs=9000)
        opened.fetch(offset=1)
        opened.end(False)
        opened.fetch(offset=1)


def plain_commit(producer, offset):
    partitions = [{"partitionIndex": 0, "committedOffset": offset}]
    topics = [{"name": "plain", "partitions": partitions}]
    producer.call("OffsetCommit", 8, groupId=producer.group, topics=topics)


def transactional_offsets(world):
    """Pending offsets with and without require_stable, and beside plain commits."""
    steps = {
        **STEPS,
        "send": Producer.send_offset,
        "plain": lambda p: plain_commit(p, 3),
        "delete_group": lambda p: p.call("DeleteGroups", 2, groupsNames=[p.group]),
        "delete_offset": lambda p: p.call(
            "OffsetDelete",
            0,
            groupId=p.group,
            topics=[{"name": "plain", "partitions": [{"partitionIndex": 0}]}],
        ),
    }
    scripts = ("send commit", "send abort", "send init", "plain send commit", "plain send abort")
    scripts += ("send plain commit", "send delete_group commit", "send delete_offset commit")
    for generation, script in itertools.product(GENERATIONS, scripts):
        producer = prepared(world, generation, "init")
        for step in script.split():
            world.pair.note = f"generation {generation}: {step} of {script}"
            steps[step](producer)
            for stable, all_topics in itertools.product((False, True), repeat=2):
                producer.fetch_offset(stable, 7, all_topics)
            producer.call("DescribeGroups", 5, groups=[producer.group])
    producer = prepared(world, 2, "init")
    producer.send_offset()
    for version in each_version(world, "OffsetFetch"):
        world.pair.note = f"v{version} OffsetFetch of a pending offset"
        producer.fetch_offset(True, version)


def transactional_members(world):
    """TxnOffsetCommit checks the member and its generation (KIP-447)."""
    members = (Var("member"), "", "strange")
    for state in ("absent", "joined", "stable"):
        for version in each_version(world, "TxnOffsetCommit", 2):
            producer = prepared(world, 1, "init")
            if state != "absent":
                _, join = mutations.join_group(world)
                join["groupId"] = producer.group
                world.pair.call("JoinGroup", 5, keep=keep_member, **join)
            if state == "stable":
                member = {"memberId": Var("member"), "groupInstanceId": "instance"}
                producer.call("SyncGroup", 3, groupId=producer.group, generationId=1, **member)
            producer.add_offsets()
            cases = itertools.product(members, (-1, 0, 1, 2), (None, "instance", "other"))
            for member, generation, instance in cases if version >= 3 else [("", -1, None)]:
                member = "gone" if state == "absent" and member is members[0] else member
                world.pair.note = f"v{version} {state} group: {member!r} {generation} {instance}"
                values = {"generationIdOrMemberEpoch": generation, "groupInstanceId": instance}
                producer.commit_offset(version=version, memberId=member, **values)


def keep_member(side, response):
    side.vars["member"] = response["memberId"]


def transaction_markers(world):
    """WriteTxnMarkers, with which kafka-transactions aborts a transaction."""
    changes = [{}, {"committed": True}, {"coordinatorEpoch": -1}, {"producerEpoch": 0}]
    changes += [{"producerEpoch": 2}, {"producerId": UNKNOWN_PRODUCER}, {"topics": []}]
    changes += [{"topics": [{"name": name, "partitionIndexes": [99]}]} for name in ("plain", "no")]
    changes += [{"transactionVersion": 2}, {"transactionVersion": 2, "producerEpoch": 2}]
    histories = ("init init write", "init init write commit", "init init write commit write")
    versions = each_version(world, "WriteTxnMarkers")
    for version, history, change in itertools.product(versions, histories, changes):
        producer = prepared(world, 1, history)
        world.pair.note = f"v{version} marker after {history}: {change}"
        producer.write_marker(version, **change)
        producer.fetch()
        producer.describe_producers()


def list_transactions(world):
    """The filters of ListTransactions; played before there are other transactional ids."""
    histories = ("init", "init write", "init write commit", "init write abort")
    producers = [
        prepared(world, 2, history, name="listed-" + history.replace(" ", "-"))
        for history in histories
    ]
    states = [["Ongoing"], ["ongoing"], ["Empty", "CompleteAbort"], ["Ongoing", "x", "x"], [""]]
    states += [["Dead"], ["PrepareEpochFence"], ["PrepareCommit", "PrepareAbort"], ["Unknown"]]
    patterns = ["", "listed", "listed-.*", ".*(commit|abort)", "^listed-init$", r"\w+-[a-z]{4}"]
    patterns += ["(?i)LISTED-INIT", "(", "*", r"(l)\1", "(?=l).*"]
    patterns += [r"([a-z]+-?)+t", r"[\w-.]+", r"\Qlisted-\E\pL{4}", "l{,3}.*", "l{2}{3}", "(?x)l.*"]
    patterns += ["(?<n>l).*", r".*\binit", "[[:alpha:]-]+", r"listed\h?.*", "l{1001}", r".*\Z"]
    filters = [{}, *({"stateFilters": one} for one in states)]
    filters += [{"producerIdFilters": ids} for ids in ([producers[1].id], [UNKNOWN_PRODUCER], [-1])]
    filters += [{"producerIdFilters": [producers[0].id], "stateFilters": ["Ongoing"]}]
    filters += [{"durationFilter": ms} for ms in (-2, 0, 600000, 2**63 - 1)]
    filters += [{"transactionalIdPattern": pattern} for pattern in patterns]
    for version, one in itertools.product(each_version(world, "ListTransactions"), filters):
        world.pair.note = f"v{version} ListTransactions {one}"
        world.pair.call("ListTransactions", version, once=True, **one)
    names = [producer.name for producer in producers]
    for asked in (names, [], ["unknown"], [""], [names[0]] * 2):
        world.pair.note = f"DescribeTransactions {asked}"
        world.pair.call("DescribeTransactions", 0, transactionalIds=asked)
    for name, indexes in (("empty", [0, 1, 2, -1]), ("nope", [0]), ("bad name!", [0]), ("", [0])):
        world.pair.note = f"DescribeProducers {name!r} {indexes}"
        topics = [{"name": name, "partitionIndexes": indexes}]
        world.pair.call("DescribeProducers", 0, topics=topics)


def epoch_overflow(world):
    """A transactional id gets a new producer id when its epochs are exhausted."""
    for generation in GENERATIONS:
        producer = prepared(world, generation, "init")
        request = {"transactionalId": producer.name, "transactionTimeoutMs": producer.timeout_ms}
        for side in world.pair.sides:
            conn, epoch = side.conn("main"), 0
            while epoch < MAX_EPOCH - 2:
                response = conn.call("InitProducerId", 5, **request)
                assert response["errorCode"] in (0, 51), response
                epoch = max(epoch, response["producerEpoch"])
        world.pair.note = f"generation {generation}, last epoch"
        producer.init()
        producer.write()
        old = {"producerId": Var("old pid"), "producerEpoch": producer.epoch}
        for side in world.pair.sides:
            side.vars["old pid"] = side.fill(producer.id)
        producer.end(True)
        producer.describe()
        world.pair.note += ", retries"
        producer.end(True, **old)
        producer.end(False, **old)
        producer.bump(**old)
        producer.bump(**old)
        producer.write()
        producer.end(True)
        producer.describe()
        producer.fetch()


# ---- valid requests for mutations.py
def init_transactional_id(world):
    return "InitProducerId", {"transactionalId": world.fresh("id"), "transactionTimeoutMs": 60000}


def add_partitions(world):
    return "AddPartitionsToTxn", prepared(world, 1, "init").add_request()


def add_offsets(world):
    return "AddOffsetsToTxn", {**prepared(world, 1, "init").identity(), "groupId": "g"}


def commit_offsets(world):
    producer = prepared(world, 1, "init")
    producer.add_offsets()
    return "TxnOffsetCommit", producer.offsets_request()


def describe_producers(world):
    return "DescribeProducers", {"topics": [{"name": "empty", "partitionIndexes": [0]}]}


def write_markers(world):
    return "WriteTxnMarkers", prepared(world, 1, "init write").marker_request()


def mutated_transactions(world):
    requests = (add_partitions, add_offsets, commit_offsets, describe_producers, write_markers)
    mutations.mutated_requests(world, (init_transactional_id, *requests))
