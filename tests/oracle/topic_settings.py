"""Scenes for the edge values of every topic setting: which are accepted, and their effect.

The keys and their types come from Kafka's DescribeConfigs, so a new key is covered without a
change here.
"""

import random
import time

import batches
import framing
import wire
from client import wait_for
from topics import APPEND, DELETE, SET, SUBTRACT, TOPIC
from world import I32, I64

BOOLEAN, STRING, INT, SHORT, LONG, DOUBLE, LIST = range(1, 8)
MIB = 1 << 20
TIME_INDEX_ENTRY_BYTES = 12
# Both sides of each bound that a topic setting has.
NUMBERS = (
    *(-I64 - 2, -I64 - 1, -I32 - 2, -I32 - 1, -131073, -131072, -3, -2, -1, 0, 1, 2, 3, 4),
    *(9, 10, 17, 18, 22, 23, MIB - 1, MIB, I32 - 8, I32 - 7, I32, I32 + 1, I64, I64 + 1),
)
SPELLINGS = ("", " ", " 5 ", "+5", "05", "5.0", "5L", "0x5", "1_0", "null")
WORDS = {
    BOOLEAN: ("true", "false", "TRUE", " False ", "1", ""),
    DOUBLE: ("0", "1", "-0.0", "-0.1", "1.1", ".5", "5e-1", "0.5d", "1e-9", "NaN", "Infinity", ""),
    STRING: (
        *("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd", " gzip ", "Gzip", "none"),
        *("CreateTime", "LogAppendTime", "NoTimestampType", ""),
    ),
    LIST: (
        *("", " ", ",", "delete", "compact", "compact,delete", " delete , compact ", "Delete"),
        *("delete,delete", "delete,", "none", "*", "0:1", "0:1,0:1", "0:1,*", "0:", "-1:1"),
    ),
}


def edge_values(world):
    """{key: values} for every topic setting of Kafka."""
    resource = {"resourceType": TOPIC, "resourceName": "plain", "configurationKeys": None}
    kafka, _ = world.pair.each("DescribeConfigs", 4, resources=[resource])
    return {
        config["name"]: WORDS.get(config["configType"], (*NUMBERS, *SPELLINGS))
        for config in sorted(kafka["results"][0]["configs"], key=lambda config: config["name"])
    }


def validate(world, key, values):
    """{value: (error code, value as the broker reports it)} of CreateTopics, for each broker."""
    topics = [
        {"name": f"validated{i}", "numPartitions": 1, "replicationFactor": 1}
        | {"configs": [{"name": key, "value": str(value)}]}
        for i, value in enumerate(values)
    ]
    results = []
    for response in world.pair.each("CreateTopics", 7, validateOnly=True, topics=topics):
        by_name = {topic["name"]: topic for topic in response["topics"]}
        results.append({})
        for value, asked in zip(values, topics, strict=True):
            topic = by_name[asked["name"]]
            reported = {config["name"]: config["value"] for config in topic["configs"] or ()}
            results[-1][value] = (topic["errorCode"], reported.get(key))
    return results


def setting_values(world):
    """Each edge value in CreateTopics, and each operation of IncrementalAlterConfigs."""
    pair = world.pair
    (topic,) = world.create_all({world.fresh("altered"): {}})
    for key, values in edge_values(world).items():
        kafka, ottla = validate(world, key, values)
        for value in values:
            pair.note = f"{key}={value}"
            pair.observe("CreateTopics.errorCode", kafka[value][0], ottla[value][0])
            if kafka[value][0] == ottla[value][0] == 0:
                pair.observe("CreateTopics.echoed value", kafka[value][1], ottla[value][1])
        accepted = [str(value) for value in values if kafka[value][0] == ottla[value][0] == 0]
        for operation in (SET, DELETE, APPEND, SUBTRACT):
            for value in (None, "", accepted[-1]):
                pair.note = f"{key}={value}, operation {operation}"
                config = {"name": key, "configOperation": operation, "value": value}
                resource = {"resourceType": TOPIC, "resourceName": topic, "configs": [config]}
                pair.call("IncrementalAlterConfigs", 1, validateOnly=True, resources=[resource])


def append(world, topic, batch):
    """Produces; the log start offset in the response depends on when retention last ran."""
    data = [{"name": topic, "partitionData": [{"index": 0, "records": batch}]}]
    responses = world.pair.each("Produce", 9, acks=-1, timeoutMs=9000, topicData=data)
    results = [response["responses"][0]["partitionResponses"][0] for response in responses]
    world.pair.observe(
        "Produce.(errorCode, baseOffset)",
        *[(result["errorCode"], result["baseOffset"]) for result in results],
    )


def await_retention(world):
    """Returns when both brokers have run a whole retention pass that began after this call.

    A pass has begun when it deletes a new expired record. The first may have begun earlier, and
    the third shows that the second has ended.
    """
    (topic,) = world.create_all({world.fresh("expiring"): {"retention.ms": 1}})
    for count in (1, 2, 3):
        append(world, topic, wire.batch([b"v"], times=[1000]))
        expired = [{(topic, 0): count}] * 2
        wait_for("a retention pass", lambda e=expired: world.offsets([topic], -2) == e, 60, 0.1)


def compare_log_starts(world, notes):
    """Compares the log start offsets of {topic: note}; returns the topics where they agree."""
    await_retention(world)
    kafka, ottla = world.offsets(notes, -2)
    for topic, world.pair.note in notes.items():
        world.pair.observe("log start offset", kafka[topic, 0], ottla[topic, 0])
    return [topic for topic in notes if kafka[topic, 0] == ottla[topic, 0]]


def setting_effects(world):
    """The same records and requests for a topic with each extreme value of each setting."""
    pair, configs = world.pair, {}
    for key, values in edge_values(world).items():
        kafka, ottla = validate(world, key, values)
        accepted = [value for value in values if kafka[value][0] == ottla[value][0] == 0]
        numbers = [value for value in accepted if isinstance(value, int)]
        if key == "segment.index.bytes":  # Kafka accepts less, but then fails to create the log
            numbers = [value for value in numbers if value >= TIME_INDEX_ENTRY_BYTES]
        extremes = {*numbers[:2], *numbers[-1:], *({-1, 0, 1} & {*numbers})}
        distinct = {value for value in accepted if kafka[value] == ottla[value] == (0, value)}
        for value in sorted(extremes or distinct):
            configs[world.fresh("effect")] = {key: value}
    notes = {
        topic: "{}={}".format(*next(iter(configs[topic].items())))
        for topic in world.create_all(configs)
    }
    now = int(time.time() * 1000)
    workload = [
        # No key comes twice, so that it does not matter when a broker compacts.
        wire.seal(wire.record(0, b"old", b"a", 0, ()) + wire.record(1, b"old", b"z", 1000, ()),
                  [1000, 2000], 2),
        # First in its segment, so that it does not matter when retention runs.
        wire.batch([b"ahead"], times=[now + 900_000], key=b"c"),
        wire.batch([b"recent"], times=[now - 60_000], key=b"b", codec=framing.GZIP),
        wire.batch([b"no key"], times=[now - 50_000]),
    ]
    for topic, pair.note in notes.items():
        for batch in workload:
            append(world, topic, batch)
    for topic in compare_log_starts(world, notes):
        pair.note = notes[topic]
        partition = {"fetchOffset": 0, "partitionMaxBytes": MIB}
        pair.call("Fetch", 11, topics=[{"topic": topic, "partitions": [partition]}])
        topics = [{"name": topic, "partitions": [{"partitionIndex": 0, "offset": -1}]}]
        pair.call("DeleteRecords", 2, timeoutMs=9000, topics=topics)


def size_limits(world):
    """Batches at each size limit and one byte above it, also after recompression."""

    def zeros(size):
        return wire.batch([bytes(size)], codec=framing.GZIP)

    of_size, uncompressed = batches.of_size, {"compression.type": "uncompressed"}
    noise = wire.batch([random.Random(1).randbytes(920)])
    cases = [
        ({"max.message.bytes": 1000}, [of_size(1000), of_size(1001), zeros(5000)]),
        ({"max.message.bytes": 1000, **uncompressed}, [zeros(930), zeros(931), zeros(5000)]),
        ({"max.message.bytes": 1000, "compression.type": "gzip"}, [of_size(1001), noise]),
        (uncompressed, [zeros(2 * MIB)]),
        ({"segment.bytes": MIB}, [of_size(MIB), of_size(MIB + 1)]),
        ({"segment.bytes": MIB, "max.message.bytes": 4 * MIB, **uncompressed}, [zeros(2 * MIB)]),
        ({"max.decompressed.message.bytes": 1000}, [zeros(n) for n in range(989, 1003)]),
        ({"max.decompressed.message.bytes": 1000}, [of_size(5000)]),
        (
            {"max.decompressed.message.bytes": 1000},
            [wire.batch([bytes(600)] * 3, codec=framing.GZIP)],
        ),
    ]
    for configs, produced in cases:
        for number, batch in enumerate(produced):
            (topic,) = world.create_all({world.fresh("sized"): configs})
            world.pair.note = f"{configs}, batch {number} of {len(batch)} bytes"
            append(world, topic, batch)


def compression_levels(world):
    """The stored size at each codec's lowest, default and highest level, within 4 %."""
    rng = random.Random(1)
    words = [rng.randbytes(rng.randint(1, 5)).hex() for _ in range(400)]
    batch = wire.batch([" ".join(rng.choices(words, k=8000)).encode()])
    levels = {"gzip": (-1, 1, 9), "lz4": (1, 8, 9, 10, 17), "zstd": (-131072, 1, 3, 19)}
    for codec, level in [(name, one) for name in levels for one in levels[name]]:
        configs = {"compression.type": codec, f"compression.{codec}.level": level}
        (topic,) = world.create_all({world.fresh("level"): configs})
        world.pair.note = f"{codec} level {level}"
        append(world, topic, batch)
        topics = [{"topic": topic, "partitions": [{"partitionMaxBytes": MIB}]}]
        kafka, ottla = (
            len(response["responses"][0]["partitions"][0]["records"])
            for response in world.pair.each("Fetch", 11, topics=topics)
        )
        if abs(kafka - ottla) > 0.04 * kafka:
            world.pair.observe("stored bytes", kafka, ottla)


def retention_cases():
    """{note: (configs, batches)}. With retention.bytes=1 only the active segment stays, so the
    log start offset shows where the log last rolled."""

    def at(*times):
        return [wire.batch([b"v"], times=[one]) for one in times]

    now, hour = int(time.time() * 1000), batches.HOUR_MS
    size, half = len(at(0)[0]), batches.of_size(MIB // 2)
    last = {"retention.bytes": 1, "retention.ms": -1}
    timed, sized = {**last, "segment.ms": 1000}, {**last, "segment.bytes": MIB}
    hourly = {"retention.ms": hour, "segment.ms": 1}
    understated = wire.batch([b"v"] * 3, times=[1000, now, 2000])
    cases = {
        "segment.ms reached": (timed, at(5000, 6000)),
        "segment.ms exceeded": (timed, at(5000, 6000, 6001, 6002)),
        "segment.ms, falling timestamps": (timed, at(9000, 1000, 5000)),
        "segment.ms, timestamp 0": (timed, at(0, 1001, 1002)),
        "segment.ms, no timestamps": ({**last, "segment.ms": 1}, at(-1, -1, -1)),
        "segment.ms, first without timestamp": ({**last, "segment.ms": hour}, at(-1, now, now)),
        "segment.ms, later without timestamp": (timed, at(5000, -1, 5001)),
        "segment.ms, LogAppendTime": (
            {**last, "segment.ms": hour, "message.timestamp.type": "LogAppendTime"},
            at(1000, now, now),
        ),
        "segment.bytes reached": (sized, [half, half]),
        "segment.bytes exceeded": (sized, [half, batches.of_size(MIB // 2 + 1)]),
        "retention.ms, all expired": (hourly, at(1000, 2000)),
        "retention.ms, some expired": (hourly, at(1000, 2000, now)),
        "retention.ms, expired after fresh": (hourly, at(now, 1000)),
        "retention.ms, no timestamps": (hourly, at(-1, -1)),
        "retention.ms 0, no timestamps": ({"retention.ms": 0}, at(-1, -1)),
        "retention.ms 0, future": ({"retention.ms": 0}, at(now + hour // 2)),
        "retention.ms, understated max timestamp": (
            hourly,
            [batches.patch(understated, (35, "q", 2000))],
        ),
    }
    for limit in (0, size, 2 * size - 1, 2 * size, 2 * size + 1, 4 * size):
        configs = {"retention.bytes": limit, "retention.ms": -1, "segment.ms": 1}
        cases[f"retention.bytes {limit} of 4 x {size}"] = (configs, at(1000, 2000, 3000, 4000))
    # Not "compact,delete": there Kafka's log cleaner applies retention, on its own schedule.
    for policy in ("", "compact"):
        keyed = [wire.batch([b"v"], times=[one], key=b"%d" % one) for one in (1000, 2000, now)]
        cases[f"cleanup.policy={policy}"] = ({**hourly, "cleanup.policy": policy}, keyed)
    return cases


def rolling_and_retention(world):
    """Where a log rolls and what retention deletes, at and beside each limit."""
    cases = retention_cases()
    notes = {world.fresh("retained"): note for note in cases}
    created = world.create_all({topic: cases[note][0] for topic, note in notes.items()})
    notes = {topic: notes[topic] for topic in created}
    for step in range(max(len(produced) for _, produced in cases.values())):
        for topic, world.pair.note in notes.items():
            for batch in cases[notes[topic]][1][step : step + 1]:
                append(world, topic, batch)
        time.sleep(0.01)  # a segment without timestamps must grow older than segment.ms=1
    compare_log_starts(world, notes)
