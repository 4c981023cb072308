"""Delayed delivery, request by request."""

import gzip
import time

import metrics
import wire
from client import NONE, produce_one, wait_for

ENABLE = "ottla.delayed.delivery.enable"
ENABLED = {ENABLE: "true"}
STAMPED = {"message.timestamp.type": "LogAppendTime"}
AT, DELAY = "ottla-deliver-at", "ottla-delay-ms"
HOUR_MS = 3600 * 1000
TOPIC_RESOURCE = 2
GZIP, APPEND_TIME, TRANSACTIONAL, CONTROL = 1, 8, 0x10, 0x20
RETRIABLE = {3, 6, 7, 14, 15, 16, 19, 20, 51}
WAITING = "ottla_delayed_records_waiting"


def now_ms():
    return time.time_ns() // 1000000


def after(delay_ms):
    return [(DELAY, b"%d" % delay_ms)]


def at(time_ms):
    return [(AT, b"%d" % time_ms)]


def batch(records, producer=(-1, -1, -1), attributes=0):
    """records: (value, headers) or (value, headers, key)"""
    body = b"".join(
        wire.record(index, value, key[0] if key else None, 0, headers)
        for index, (value, headers, *key) in enumerate(records)
    )
    body = gzip.compress(body) if attributes & GZIP else body
    return wire.seal(body, [now_ms()], len(records), producer, attributes)


def ask(cluster, topic, call):
    """Asks the leader of partition 0 until the error is not retriable; returns the response."""
    return cluster.ask_leader(topic, 0, call, RETRIABLE)


def produce(cluster, topic, records, version=11, **fields):
    """The partition's response."""
    fields["timeoutMs"] = 10000
    return ask(cluster, topic, lambda to: produce_one(to, version, topic, records, **fields))


class Producer:
    """An idempotent producer of partition 0, whose retries therefore do no harm."""

    def __init__(self, cluster, topic):
        def init():
            with cluster.connect() as client:
                error, *identity = client.init_producer_id()
            return error == NONE and identity

        self.cluster, self.topic, self.sequence = cluster, topic, 0
        self.identity = wait_for("a producer id", init, 60)
        self.last = None

    def send(self, records, attributes=0):
        """Returns the base offset."""
        self.last = batch(records, (*self.identity, self.sequence), attributes)
        self.sequence += len(records)
        return self.repeat()

    def repeat(self):
        response = produce(self.cluster, self.topic, self.last)
        assert response["errorCode"] == NONE, response
        return response["baseOffset"]


def read(cluster, topic, offset=0):
    """The records of partition 0 from this offset on, without markers."""
    records = []
    while True:
        found = ask(cluster, topic, lambda client, at=offset: client.fetch_partition(topic, 0, at))
        assert found["errorCode"] == NONE, found
        for one in wire.read_batches(found["records"]):
            assert one["crc_ok"] and one["count"] > 0, one
            if not one["attributes"] & CONTROL:
                stamp = {"time": one["max_time"]} if one["attributes"] & APPEND_TIME else {}
                records += [each | stamp for each in one["records"] if each["offset"] >= offset]
            offset = one["base_offset"] + one["last_delta"] + 1
        if offset >= found["highWatermark"]:
            return records


def values(cluster, topic, offset=0):
    return [record["value"] for record in read(cluster, topic, offset)]


def wait_value(cluster, topic, value, offset=0):
    """Returns all records once this value is among them."""

    def arrived():
        records = read(cluster, topic, offset)
        return any(record["value"] == value for record in records) and records

    return wait_for(f"the delivery of {value}", arrived, 90, 0.05)


def assert_none_early(records):
    """A delivered record's timestamp is the time of its delivery. One that may arrive after its
    time needs a topic with STAMPED."""
    for record in records:
        for name, value in record["headers"]:
            assert name != AT or record["time"] >= int(value), record


def wait_waiting(cluster, topic, count):
    """Until the leader reports this many waiting records."""

    def reported():
        scrape = metrics.Scrape(cluster[cluster.wait_leader(topic)])
        return scrape.values(WAITING, topic=topic) == [count]

    wait_for(f"{count} waiting records", reported, 60, 0.05)
