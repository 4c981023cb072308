"""Two brokers that get the same requests; their answers are compared field by field.

What only names something (ids of topics, members, producers and sessions, ports, times of now) is
replaced by a word that is the same on both sides: a request holds Var("topic:a") where each side
has its own value, and answers get the words back. Messages for people are not compared.

Failure modes: a closed connection is the answer CLOSED, silence is TIMEOUT; both are compared too.
"""
import itertools
import re
import select
import struct
import time

import framing
import wire

PARKED, CLOSED, TIMEOUT = "PARKED", "CLOSED", "TIMEOUT"
WORDS = ("errorMessage", "batchIndexErrorMessage", "documentation", "acknowledgeErrorMessage",
         "statusDetail")
NOTHING = bytes(16)
UUID = re.compile(r"-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$")
# Requests that change nothing. Kafka's brokers hear of a change a little after it was answered, so
# these are asked until the answers agree; what is a difference still is one after SETTLE_S.
READS = ("Metadata", "ListOffsets", "OffsetForLeaderEpoch", "DescribeConfigs", "DescribeGroups",
         "ListGroups", "OffsetFetch", "DescribeCluster", "DescribeLogDirs", "FindCoordinator",
         "ListConfigResources")
SETTLE_S = 10
# COORDINATOR_LOAD_IN_PROGRESS and CONCURRENT_TRANSACTIONS: they depend on the broker's speed.
TRANSIENT_ERRORS = (14, 51)
CONTROL = 0x20  # batch attribute
# Topics whose sizes differ: each broker has its own records for consumer groups, and every_batch
# has batches that only one accepts.
OWN_SIZES = ("__consumer_offsets", "__transaction_state", "__share_group_state", "batches-")
# Clients look up the results of these by topic and partition, or by name. Kafka builds most of
# these responses from a map and Ottla from the request, which shows only if an entry is repeated
# or has no partitions.
KEYED = ("Produce", "Fetch", "ListOffsets", "DeleteRecords", "OffsetCommit", "OffsetDelete",
         "DescribeLogDirs", "DescribeConfigs", "DeleteGroups", "TxnOffsetCommit", "ShareFetch",
         "ShareAcknowledge", "InitializeShareGroupState", "ReadShareGroupState",
         "WriteShareGroupState", "DeleteShareGroupState", "ReadShareGroupStateSummary",
         "DescribeShareGroupOffsets", "AlterShareGroupOffsets", "DeleteShareGroupOffsets")


class Var:
    """A value that each side has for itself, by its name; `default` where it has none."""

    def __init__(self, name, default=None):
        self.name, self.default = name, default

    def __repr__(self):
        return "<%s>" % self.name


class Epoch:
    """A leader's epoch, counted from the one that a new partition has."""

    def __init__(self, after):
        self.after = after

    def __repr__(self):
        return "<first epoch + %d>" % self.after


def without_ids(values, fields):
    """The values without topic ids where the request has no field for them."""
    known = {field.name: field for field in fields}
    out = {}
    for name, value in values.items():
        if name in known and known[name].struct and isinstance(value, list):
            value = [without_ids(item, known[name].struct) for item in value]
        if name != "topicId" or name in known:
            out[name] = value
    return out


class Side:
    """One broker: its connections by name, its values for Vars, its words for values."""

    def __init__(self, broker):
        self.broker, self.conns = broker, {}
        self.vars, self.words = {}, {broker.port: "PORT"}
        self.first_epoch = 0
        self.waiting = {}  # connection: (api, version) of the request that is not answered yet

    def conn(self, name):
        if name not in self.conns:
            self.conns[name] = wire.Conn(self.broker.bootstrap, 12, "oracle")
        return self.conns[name]

    def drop(self, name):
        self.waiting.pop(name, None)
        if name in self.conns:
            self.conns.pop(name).socket.close()

    def fill(self, value):
        if isinstance(value, Var):
            return self.vars.get(value.name, value.default)
        if isinstance(value, Epoch):
            return self.first_epoch + value.after
        if isinstance(value, dict):
            return {key: self.fill(item) for key, item in value.items()}
        if isinstance(value, (list, tuple)):
            return [self.fill(item) for item in value]
        return value

    def send(self, name, api, version, values):
        fields = wire.MESSAGES[api + "Request"].fields
        conn = self.conn(name)
        try:
            conn.send(api, version, **without_ids(self.fill(values), fields))
            self.waiting[name] = (api, version)
        except OSError:
            self.drop(name)
            self.waiting[name] = CLOSED

    def ready(self, name, wait_s):
        return (self.waiting[name] == CLOSED or
                bool(select.select([self.conns[name].socket], [], [], max(wait_s, 0))[0]))

    def take(self, name):
        asked = self.waiting.pop(name)
        if asked == CLOSED:
            return CLOSED
        try:
            return self.conns[name].receive(*asked)
        except (EOFError, ConnectionError):
            self.drop(name)
            return CLOSED
        except ValueError as error:
            self.drop(name)
            return "NOT OF THE SCHEMA: %s" % error

    # ---- words for values
    def learn(self, word, value):
        self.words.setdefault(value, word)

    def learn_topics(self, value):
        if isinstance(value, list):
            for item in value:
                self.learn_topics(item)
        elif isinstance(value, dict):
            name, uuid = value.get("name"), value.get("topicId", NOTHING)
            if name and uuid != NOTHING and uuid not in self.words and not value.get("errorCode"):
                self.learn("id of " + name, uuid)
                self.vars["topic:" + name] = uuid
            for item in value.values():
                self.learn_topics(item)

    def normal(self, value, key=""):
        """The answer as it is compared: words for what each side has for itself."""
        if isinstance(value, dict):
            if key == "topics" and (value.get("name") or "").startswith(OWN_SIZES):
                value = without_sizes(value)
            if "abortedTransactions" in value:
                value = with_needed_aborts(value)
            return {name: self.normal(item, name) for name, item in value.items()
                    if name not in WORDS}
        if key == "configs" and value is not None:
            return {item["name"]: self.normal(item) for item in value}
        if key == "responses" and value and "partitions" in value[0] and "name" not in value[0]:
            value = by_topic(value)
        if key in ("partitions", "unknownStateFilters") and value and type(value[0]) is not dict:
            return sorted(value)  # sets
        if isinstance(value, list):
            return [self.normal(item, key) for item in value]
        if key == "records" and value is not None:
            return self.batches(value)
        return self.word(value, key)

    def word(self, value, key):
        if key in ("memberId", "leader") and isinstance(value, str):
            return self.words.get(value) or UUID.sub("-UUID", value)
        if key in ("topicId", "port", "sessionId", "producerId", "clusterId", "logDir"):
            if value == NOTHING or value in (0, -1, "", None):
                return self.words.get(value, value)
            return self.words.get(value, "unknown " + key)
        if key == "coordinatorEpoch" and 0 <= value < 1000:  # not from WriteTxnMarkers of a scene
            return "the coordinator's"
        if key == "usableBytes":  # changes between the two responses
            return value > 0
        if key in ("leaderEpoch", "epoch") and value >= 0:
            return value - self.first_epoch
        if isinstance(value, int) and abs(value - time.time() * 1000) < 1800000:
            return "NOW"
        return value

    def batches(self, data):
        found = framing.read_batches(data)
        for one in found:
            one["producer_id"] = self.words.get(one["producer_id"], one["producer_id"])
            if one["attributes"] & 8:  # the broker's time, which counts for every record
                one["max_time"] = "NOW"
                for record in one.get("records", ()):
                    record["time"] = "NOW"
            if one["attributes"] & CONTROL:  # the broker's time, and the coordinator's epoch
                one["base_time"] = one["max_time"] = self.word(one["max_time"], "")
                for record in one.get("records", ()):
                    version, epoch = struct.unpack(">hi", record["value"])
                    record["value"] = (version, self.word(epoch, "coordinatorEpoch"))
                    record["time"] = self.word(record["time"], "")
            for name in ("bytes", "epoch"):
                del one[name]
        return {"batches": found}


def with_needed_aborts(partition):
    """A partition of Fetch without the aborted transactions that start after its records."""
    partition = dict(partition)
    aborted = partition.pop("abortedTransactions")
    batches = framing.read_batches(partition["records"] or b"")
    if not batches:
        return {**partition, "abortedTransactions without records": aborted and []}
    end = batches[-1]["base_offset"] + batches[-1]["last_delta"]
    needed = aborted and [one for one in aborted if one["firstOffset"] <= end]
    return {**partition, "abortedTransactions": needed}


def without_sizes(topic):
    """A topic of DescribeLogDirs without the sizes of its partitions."""
    if not any("partitionSize" in one for one in topic.get("partitions") or ()):
        return topic
    return {**topic, "partitions": [{**one, "partitionSize": 0} for one in topic["partitions"]]}


def by_topic(responses):
    """Fetch may answer with a topic twice: its partitions together."""
    merged = {}
    for item in responses:
        name = (item.get("topic"), item.get("topicId"))
        merged.setdefault(name, {**item, "partitions": []})["partitions"] += item["partitions"]
    return list(merged.values())


def as_map(value):
    """A response with the entries of one topic joined, without empty topics and repetitions."""
    if isinstance(value, dict):
        return {key: item if key == "records" else as_map(item) for key, item in value.items()}
    if not isinstance(value, list):
        return value
    topics, entries = {}, []
    for item in value:
        keys = {"partitions", "partitionResponses"} & {*item} if isinstance(item, dict) else ()
        for key in keys:
            if item[key]:
                topics.setdefault(repr(named(item)), {**item, key: []})[key] += item[key]
        if not keys:
            entries.append(item)
    return list({repr(item): item for item in map(as_map, entries + [*topics.values()])}.values())


# ---- comparing
KEYS = ("name", "topic", "topicName", "topicId", "groupId", "key", "resourceType", "resourceName",
        "partitionIndex", "partition", "index", "partitionId", "apiKey", "memberId", "brokerId",
        "nodeId", "transactionalId", "firstOffset", "producerId", "subtopologyId", "statusCode")


def named(item):
    """What names an item of a list."""
    return [item[key] for key in KEYS if key in item] if isinstance(item, dict) else item


def in_order(items):
    """The items of a list whose order says nothing, by what names them."""
    if not items or not isinstance(items[0], dict):
        return items
    if "memberId" in items[0]:  # members whose ids are not learned yet have the same name
        items = sorted(items, key=repr)
    return sorted(items, key=lambda item: repr(named(item)))


def compare(one, other, path=""):
    """[(path, Kafka's value, Ottla's value)]"""
    if isinstance(one, dict) and isinstance(other, dict):
        keys = list({**one, **other})
        for key in keys:  # the rest follows from it
            if key.endswith("rrorCode") and one.get(key) != other.get(key):
                keys = [key]
        pairs = [(one.get(key, "ABSENT"), other.get(key, "ABSENT"), path + "." + key)
                 for key in keys]
    elif isinstance(one, list) and isinstance(other, list):
        if path.endswith(".batches") and one and other:  # Kafka reads one segment at a time
            shorter = min(len(one), len(other))
            one, other = one[:shorter], other[:shorter]
        if len(one) != len(other):
            names = [[named(item) for item in items] for items in (one, other)]
            return [(path + ".length", *names)]
        pairs = [(a, b, path + "[]") for a, b in zip(in_order(one), in_order(other))]
    else:
        return [] if one == other and type(one) is type(other) else [(path, one, other)]
    return list(itertools.chain.from_iterable(compare(*each) for each in pairs))


def has_transient_error(value):
    if isinstance(value, dict):
        return any(item in TRANSIENT_ERRORS if key.endswith("rrorCode") else
                   has_transient_error(item) for key, item in value.items())
    return isinstance(value, list) and any(map(has_transient_error, value))


class Pair:
    """Kafka and Ottla with the same settings, and what differed that is_known() does not know."""

    def __init__(self, kafka, ottla, is_known):
        self.sides = [Side(kafka), Side(ottla)]
        self.is_known, self.asked = is_known, {}
        self.note = ""         # what is behind the next requests, for whoever reads of a difference
        self.as_maps = False   # whether KEYED responses are compared through as_map()
        self.differences = []  # (api and path, Kafka's value, Ottla's, request, note)

    def send(self, conn, api, version, **values):
        self.asked[conn] = (api, version, values)
        for side in self.sides:
            side.send(conn, api, version, values)

    def answers(self, conn, wait_s, keep):
        """Both answers, or PARKED when neither came in time."""
        end = time.monotonic() + wait_s
        while not any([side.ready(conn, 0.005) for side in self.sides]):
            if time.monotonic() >= end:
                return PARKED
        found = []
        for side in self.sides:
            found.append(side.take(conn) if side.ready(conn, 10) else TIMEOUT)
            if found[-1] == TIMEOUT:
                side.drop(conn)
            elif isinstance(found[-1], dict):
                side.learn_topics(found[-1])
                if keep:
                    keep(side, found[-1])
        return found

    def differ(self, api, answers):
        """What differs and is not known."""
        seen = [side.normal(answer) for side, answer in zip(self.sides, answers)]
        if api in KEYED and self.as_maps:
            seen = map(as_map, seen)
        return [(api + path, *values) for path, *values in compare(*seen)
                if not self.is_known(api + path, *values, self.note)]

    def take(self, conn, wait_s=20, keep=None, once=False):
        """Both answers as they came, compared, or PARKED. `once`: a read is not repeated."""
        answers, asked = self.answers(conn, wait_s, keep), self.asked[conn]
        if answers == PARKED:
            return PARKED
        found, end = self.differ(asked[0], answers), time.monotonic() + SETTLE_S
        while found and not once and asked[0] in READS and time.monotonic() < end:
            self.send(conn, asked[0], asked[1], **asked[2])
            answers = self.answers(conn, wait_s, keep)
            found = self.differ(asked[0], answers)
        self.differences += [(*one, asked, self.note) for one in found]
        return answers

    def call(self, api, version, conn="main", keep=None, once=False, **values):
        self.send(conn, api, version, **values)
        answers = self.take(conn, keep=keep, once=once)
        if answers == PARKED:
            self.differences.append((api, TIMEOUT, TIMEOUT, self.asked[conn], self.note))
            self.drop(conn)
            return [TIMEOUT, TIMEOUT]
        return answers

    def call_with_retries(self, api, version, keep=None, **values):
        """Like call(), but each broker gets the request again while its error is transient."""
        self.send("main", api, version, **values)
        responses, end = [], time.monotonic() + SETTLE_S
        for side in self.sides:
            response = side.take("main")
            while has_transient_error(response) and time.monotonic() < end:
                time.sleep(0.002)
                side.send("main", api, version, values)
                response = side.take("main")
            if keep and isinstance(response, dict):
                keep(side, response)
            responses.append(response)
        self.differences += [(*one, self.asked["main"], self.note)
                             for one in self.differ(api, responses)]
        return responses

    def each(self, api, version, **values):
        """Both responses, not compared: for scenes that compare a property with observe()."""
        self.send("main", api, version, **values)
        return self.answers("main", 30, None)

    def observe(self, where, kafka, ottla):
        """Compares a property that a scene derived from the last responses."""
        if kafka != ottla and not self.is_known(where, kafka, ottla, self.note):
            self.differences.append((where, kafka, ottla, self.asked["main"], self.note))

    def drop(self, conn):
        for side in self.sides:
            side.drop(conn)

    def close(self):
        for side in self.sides:
            for name in list(side.conns):
                side.drop(name)

    def settle(self):
        """Waits until both brokers know the same topics; returns their names."""
        answers = self.call("Metadata", 12, topics=None)
        return {topic["name"] for topic in answers[0]["topics"]}
