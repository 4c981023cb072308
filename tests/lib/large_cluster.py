"""A cluster of many brokers in three racks, with three controllers and the default timeouts.

Its Metadata responses are parsed here, because the generic codec is too slow for thousands of
partitions.
"""

import struct
from typing import NamedTuple

from client import wait_for
from separate_roles import SeparateRoles

CONTROLLERS = RACKS = REPLICAS = 3
METADATA = 3
SETTLE_S = 600
SETTINGS = {
    "min.insync.replicas": 2,
    "auto.create.topics.enable": "false",
    "group.initial.rebalance.delay.ms": 0,
    "journal.file.bytes": 4 << 20,  # all nodes share one disk
    "ottla.disk.reserve.bytes": 0,
}


class Partition(NamedTuple):
    leader: int
    epoch: int
    replicas: tuple
    isr: tuple


class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, form):
        values = struct.unpack_from(form, self.data, self.at)
        self.at += struct.calcsize(form)
        return values

    def count(self):
        return self.take(">i")[0]

    def text(self):
        return self.take(f"{max(0, self.take('>h')[0])}s")[0].decode()

    def ids(self):
        return self.take(f">{self.count()}i")


def parse_metadata(data):
    """Version 7: (the brokers' ids, {(topic, partition): Partition})."""
    reader, brokers, partitions = Reader(data), set(), {}
    reader.take(">i")
    for _ in range(reader.count()):
        brokers.add(reader.count())
        reader.text(), reader.take(">i"), reader.text()
    reader.text(), reader.take(">i")
    for _ in range(reader.count()):
        _, name, _ = reader.take(">h"), reader.text(), reader.take(">b")
        for _ in range(reader.count()):
            _, index, leader, epoch = reader.take(">hiii")
            partitions[name, index] = Partition(leader, epoch, reader.ids(), reader.ids())
            reader.ids()
    return brokers, partitions


class LargeCluster(SeparateRoles):
    def __init__(self, brokers, overrides=None, **more):
        super().__init__(CONTROLLERS, brokers, SETTINGS | (overrides or {}), **more)
        for node in self.broker_ids:
            self[node].overrides |= {"process.roles": "broker", "broker.rack": f"r{node % RACKS}"}

    @property
    def bootstrap(self):
        """One broker of each rack."""
        return ",".join(self[node].bootstrap for node in self.broker_ids[:RACKS])

    def rack(self, number):
        """Its brokers, and a controller."""
        return [node for node in self if node % RACKS == number]

    def all_topics(self, node):
        with self.connect(node, SETTLE_S) as client:
            client.send_body(METADATA, 7, struct.pack(">ib", -1, 0), False)
            return client.answer(client.correlation)

    def partitions(self, node=None):
        return parse_metadata(self.all_topics(node or self.running()[0]))[1]

    def settle(self, count=0, nodes=None):
        """Until the first running broker, or each of `nodes`, lists at least `count` partitions,
        with a running leader and all running replicas in the ISR. Returns the partitions."""
        running, found = set(self.running()), {}

        def unsettled():
            brokers, partitions = parse_metadata(self.all_topics(node))
            found.update(partitions)
            faults = [f"no broker {one}" for one in running - brokers]
            faults += [f"{len(partitions)} partitions"] if len(partitions) < count else []
            faults += [
                (key, one)
                for key, one in partitions.items()
                if one.leader not in running or set(one.isr) != running.intersection(one.replicas)
            ]
            return faults

        for node in nodes or self.running()[:1]:
            what = f"leaders and full ISRs on broker {node}"
            try:
                wait_for(what, lambda: not unsettled(), SETTLE_S, 0.2)
            except AssertionError as error:
                raise AssertionError(f"{error}: {unsettled()[:10]}") from error
        return found

    def create_topics(self, names, width):
        """Each request has about 1,000 partitions."""
        step = max(1, 1000 // width)
        for first in range(0, len(names), step):
            topics = [
                {"name": name, "numPartitions": width, "replicationFactor": REPLICAS}
                for name in names[first : first + step]
            ]
            with self.connect(timeout_s=SETTLE_S) as client:
                response = client.call("CreateTopics", 7, topics=topics, timeoutMs=SETTLE_S * 1000)
            assert not any(one["errorCode"] for one in response["topics"]), response["topics"]


def needless_elections(before, after, gone):
    """The partitions that had an election although their preferred leader led them and stayed."""
    stayed = (key for key, one in before.items() if one.leader == one.replicas[0] not in gone)
    return [key for key in stayed if after[key].epoch != before[key].epoch]
