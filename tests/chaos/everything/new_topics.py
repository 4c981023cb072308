"""Markers, offsets and queues in topics that are created, grown and recreated while a node is late.

The fault in late.py calls their steps, and they are idle during other faults."""

from concurrent.futures import ThreadPoolExecutor
from functools import partial

import share
import wire
from client import (
    GROUP_KEY,
    NONE,
    RETRIABLE,
    TOPIC_EXISTS,
    TRANSACTION_KEY,
    UNKNOWN_TOPIC,
    by_partition,
    error_codes,
)
from group_members import FENCED_EPOCH, NON_EMPTY, UNKNOWN_MEMBER, ShareMember
from transactional import TransactionalProducer

from .groups import short_sessions
from .logs import values
from .workload import Workload, require, require_equal, say, until

INVALID_PARTITIONS, CONCURRENT_TRANSACTIONS = 37, 51
TIMEOUT_MS = 5000


class Router:
    """Finds leaders and coordinators at a node that is not late, and repeats requests as a client
    does. It has Client's `call`."""

    def __init__(self, cluster, late, key=None, key_type=GROUP_KEY):
        self.cluster, self.late, self.key, self.key_type = cluster, late, key, key_type
        self.current = [node for node in cluster if node != late]

    def leader(self, topic, partition):
        entry = self.cluster.partition(self.current[0], topic, partition)
        if entry is None or entry["leaderId"] < 0:
            raise ConnectionError(f"no leader of {topic}-{partition}")
        return entry["leaderId"]

    def target(self, api, fields):
        if api == "Produce":
            (topic,) = fields["topicData"]
            return self.leader(topic["name"], topic["partitionData"][0]["index"])
        if api == "DescribeProducers":
            (topic,) = fields["topics"]
            return self.leader(topic["name"], topic["partitionIndexes"][0])
        if self.key is None:
            return self.current[0]
        with self.cluster.connect(self.current[0]) as client:
            found = client.call("FindCoordinator", 1, key=self.key, keyType=self.key_type)
        if found["errorCode"]:
            raise ConnectionError(found)
        return found["nodeId"]

    def call(self, api, version, allowed=(), **fields):
        def attempt():
            with self.cluster.connect(self.target(api, fields)) as client:
                response = client.call(api, version, **fields)
            errors = error_codes(response) - {NONE, *allowed}
            if errors & {*RETRIABLE, CONCURRENT_TRANSACTIONS}:
                raise ConnectionError(response)
            require(not errors, f"{api}: {response}")
            return response

        return until(f"a final response to {api}", attempt)

    def create(self, name):
        plan = [{"partitionIndex": 0, "brokerIds": [*self.current, self.late]}]
        topic = {"name": name, "numPartitions": -1, "replicationFactor": -1, "assignments": plan}
        self.call("CreateTopics", 7, [TOPIC_EXISTS], topics=[topic], timeoutMs=TIMEOUT_MS)

    def grow(self, name):
        plan = [{"brokerIds": [*self.current, self.late]}]
        topic = {"name": name, "count": 2, "assignments": plan}
        self.call("CreatePartitions", 3, [INVALID_PARTITIONS], topics=[topic], timeoutMs=TIMEOUT_MS)

    def delete(self, *names):
        self.call("DeleteTopics", 5, [UNKNOWN_TOPIC], topicNames=list(names), timeoutMs=TIMEOUT_MS)

    def append(self, topic, partition):
        """Writes a record, and returns the next offset."""
        parts = [{"index": partition, "records": wire.batch([b"plain"])}]
        topics = [{"name": topic, "partitionData": parts}]
        response = self.call("Produce", 9, acks=-1, timeoutMs=TIMEOUT_MS, topicData=topics)
        return response["responses"][0]["partitionResponses"][0]["baseOffset"] + 1

    def elect(self, names, node):
        """Whether the node leads all partitions of these topics. If not, it asks for that."""
        topics = self.cluster.metadata(self.current[0], names)["topics"]
        states = by_partition(topics, "leaderId", "replicaNodes")
        with self.cluster.connect(self.current[0]) as client:
            for (name, partition), (leader, replicas) in states.items():
                if replicas[0] != node:
                    order = sorted(replicas, key=lambda one: one != node)
                    parts = [{"partitionIndex": partition, "replicas": order}]
                    plan = [{"name": name, "partitions": parts}]
                    client.call("AlterPartitionReassignments", 0, topics=plan)
                if leader != node:
                    wanted = [{"topic": name, "partitions": [partition]}]
                    client.call("ElectLeaders", 2, topicPartitions=wanted, timeoutMs=1000)
        return all(leader == node for leader, _ in states.values())


class NewTopics(Workload):
    """Each fault has its own topics, which stay until the next one. A subclass has:

    connect()                sets up its clients
    write()                  adds state in each of `places`, and notes it in `expected`
    use_late_coordinator()   goes on, while its coordinator knows none of the changes
    """

    faults = 0

    def start(self):
        self.topics, self.places = [], []

    def progress(self):
        return {}

    def prepare(self, router):
        if self.faults:
            self.check()
            router.delete(*self.topics)
        self.router, self.faults = router, self.faults + 1
        self.group = f"{self.topic}{self.faults}"
        self.topics = [f"{self.group}-{name}" for name in ("recreated", "grown", "created")]
        self.places, self.expected = [(name, 0) for name in self.topics[:2]], {}
        for name, _ in self.places:
            router.create(name)
        self.connect()
        self.write()

    def coordinator(self, key, key_type=GROUP_KEY):
        return Router(self.cluster, self.router.late, key, key_type)

    def change_topics(self):
        recreated, grown, created = self.topics
        self.router.delete(recreated)
        self.router.create(recreated)
        self.router.grow(grown)
        self.router.create(created)
        del self.expected[recreated, 0]
        self.places += [(grown, 1), (created, 0)]
        self.write_unknown()

    def write_unknown(self):
        """Adds the state that the late node will load."""
        self.write()

    def go_on(self):
        """The node has caught up, and gets the partitions that it did not know."""
        until("new leaders", lambda: self.router.elect(self.topics, self.router.late))
        self.check()
        self.write()
        self.check()
        say(f"{self.name} is correct after the late node's return")


class Markers(NewTopics):
    """A transaction ends alike in all partitions. Without its marker, read_committed would stop
    there, or it would end as the producer's next one does."""

    OUTCOMES = (True, True, True, False, False, False, True)  # at the late coordinator

    def connect(self):
        names = [f"{self.group}-{number}" for number in range(len(self.OUTCOMES))]
        self.producers = [
            TransactionalProducer(self.coordinator(name, TRANSACTION_KEY), name) for name in names
        ]
        self.count = 0

    def begin(self, producer, commits, places):
        self.count += 1
        value = b"transaction %d" % self.count
        for place in places:
            producer.send(*place, [value])
            self.expected.setdefault(place, []).extend([value] if commits else [])

    def write(self):
        for producer, commits in zip(self.producers, self.OUTCOMES, strict=True):
            self.begin(producer, not commits, self.places)
            producer.end(not commits)

    def write_unknown(self):
        """One changed partition for each transaction: a marker that waits for the next coordinator
        would make that one repeat all the others."""
        recreated, known, *new = self.places
        for producer in self.producers:
            del producer.sequences[recreated]
        for number, place in enumerate([recreated, *new] * 2):
            self.begin(self.producers[number], self.OUTCOMES[number], [known, place])

    def use_late_coordinator(self):
        """The last transaction also begins there, in the recreated topic."""
        for producer, commits in zip(self.producers, self.OUTCOMES, strict=True):
            if producer is self.producers[-1]:
                self.begin(producer, commits, self.places[:1])
            producer.request_end(commits)
        for producer in self.producers:
            until("the markers", lambda one=producer: one.state().startswith("Complete"))

    def check(self):
        for place in self.places:
            topics = [{"name": place[0], "partitionIndexes": [place[1]]}]
            response = self.router.call("DescribeProducers", 0, topics=topics)
            producers = response["topics"][0]["partitions"][0]["activeProducers"]
            unfinished = [one for one in producers if one["currentTxnStartOffset"] >= 0]
            require(not unfinished, f"{place} lacks the markers of {unfinished}")
            for label, records in self.cluster.replicas(*place):
                require_equal(label, values(records), self.expected[place])

    def sabotage(self):
        self.producers[0].send(*self.places[-1], [b"without a marker"])


class Offsets(NewTopics):
    """OffsetFetch returns the last acknowledged commit, or an error. The second group also commits
    at the late coordinator."""

    def connect(self):
        self.groups = [self.group, self.group + "-busy"]

    def commit(self, group, place, offset):
        parts = [{"partitionIndex": place[1], "committedOffset": offset}]
        topics = [{"name": place[0], "partitions": parts}]
        self.coordinator(group).call("OffsetCommit", 8, groupId=group, topics=topics)

    def advance(self, group, places):
        for place in places:
            offset = self.router.append(*place)
            self.commit(group, place, offset)
            self.expected.setdefault(place, {})[group] = offset

    def write(self):
        for group in self.groups:
            self.advance(group, self.places)

    def use_late_coordinator(self):
        with ThreadPoolExecutor() as pool:  # each request may wait until the node is fenced
            steps = [pool.submit(self.advance, self.groups[1], [one]) for one in self.places]
            steps += [pool.submit(self.check_offset, self.group, one) for one in self.places]
        for step in steps:
            step.result()

    def check_offset(self, group, place):
        topics = [{"name": place[0], "partitionIndexes": [place[1]]}]
        response = self.coordinator(group).call("OffsetFetch", 7, groupId=group, topics=topics)
        found = by_partition(response["topics"], "committedOffset")[place]
        expected = self.expected[place][group]
        require(found == expected, f"{group} committed {expected} in {place}, and has {found}")

    def check(self):
        for group in self.groups:
            for place in self.places:
                self.check_offset(group, place)

    def sabotage(self):
        topics = [{"name": self.topics[-1], "partitions": [{"partitionIndex": 0}]}]
        self.coordinator(self.group).call("OffsetDelete", 0, groupId=self.group, topics=topics)


class Queues(NewTopics):
    """A share group keeps its start offsets. Accepted records stay away, and waiting ones come."""

    SETTINGS = short_sessions("share")

    def connect(self):
        share.configure(self.cluster, self.group, {"share.auto.offset.reset": "earliest"})
        self.member = ShareMember(None, self.topics, self.group)

    def heartbeat(self):
        member = self.member
        with self.cluster.connect(self.coordinator(self.group).target(member.API, {})) as client:
            member.client = client
            error = member.send()
        if error in (UNKNOWN_MEMBER, FENCED_EPOCH):
            member.epoch = 0
        elif error == NONE:
            member.epoch = member.response["memberEpoch"]
        return error == NONE

    def start_offset(self, place):
        topics = [{"topicName": place[0], "partitions": [place[1]]}]
        groups = [{"groupId": self.group, "topics": topics}]
        response = self.coordinator(self.group).call("DescribeShareGroupOffsets", 1, groups=groups)
        return response["groups"][0]["topics"][0]["partitions"][0]["startOffset"]

    def work(self, place, end, delivered):
        """Accepts the available records. True once none below `end` is left."""
        self.heartbeat()
        queue = share.Queue(self.cluster, place[0], self.group, self.router.current[0])
        with queue.member([place[1]], self.router.leader(*place)) as worker:
            ranges = share.ranges_of(worker.fetch(maxWaitMs=200))
            delivered.update(share.offsets_of(ranges))
            worker.close_session(*[(first, last, share.ACCEPT) for first, last, _ in ranges])
        return self.start_offset(place) >= end

    def write(self):
        for place in self.places:
            end, delivered = self.router.append(*place), set()
            until(f"the records of {place}", partial(self.work, place, end, delivered))
            waiting = range(self.expected.get(place, 0), end)
            require_equal(f"the deliveries of {place}", sorted(delivered), waiting)
            self.expected[place] = end
            self.router.append(*place)

    def use_late_coordinator(self):
        until("a heartbeat", self.heartbeat)

    def check(self):
        found = {place: self.start_offset(place) for place in self.places}
        require(found == self.expected, f"the start offsets are {found}, not {self.expected}")

    def sabotage(self):
        def is_deleted():
            fields = {"groupId": self.group, "topics": [{"topicName": self.topics[-1]}]}
            call = self.coordinator(self.group).call
            return call("DeleteShareGroupOffsets", 0, [NON_EMPTY], **fields)["errorCode"] == NONE

        until("the deletion of the state", is_deleted)
