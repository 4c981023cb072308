#!/usr/bin/env python3
"""A Fetch visits only partitions that have changed, and responds as if it had read them all."""

import os
import random
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
import share
from client import NONE, Client, batch, read_batches, until
from cluster import Cluster
from ottla import Broker
from transactional import TransactionalProducer

SHARDS, PERIOD_S, LONG_WAIT_MS = 8, 0.5, 60_000
FENCED_LEADER_EPOCH = 74
FIELDS = ("errorCode", "highWatermark", "logStartOffset")


class Reader:
    """A consumer of one topic. `known` has what it was told last of each partition."""

    def __init__(self, client, count, has_session, **fields):
        self.client, self.has_session, self.fields = client, has_session, fields
        self.offsets = dict.fromkeys(range(count), 0)
        self.leader_epoch, self.session, self.sent, self.known = -1, (0, 0), {}, {}

    def send(self, **fields):
        wanted = {
            number: {
                "partition": number,
                "fetchOffset": offset,
                "currentLeaderEpoch": self.leader_epoch,
                "partitionMaxBytes": 1 << 20,
            }
            for number, offset in self.offsets.items()
        }
        changed = [one for number, one in wanted.items() if self.sent.get(number) != one]
        gone = [number for number in self.sent if number not in wanted]
        self.sent = wanted if self.has_session else {}
        self.client.send(
            "Fetch",
            11,
            replicaId=-1,
            sessionId=self.session[0],
            sessionEpoch=self.session[1] if self.has_session else -1,
            topics=[{"topic": "t", "partitions": changed}] if changed else [],
            forgottenTopicsData=[{"topic": "t", "partitions": gone}] if gone else [],
            **{"minBytes": 1, **self.fields, **fields},
        )

    def receive(self):
        """{partition: its records}, in the order of the response. Moves past them."""
        response = self.client.receive("Fetch", 11)
        assert response["errorCode"] == NONE and bool(response["sessionId"]) == self.has_session
        self.session = (response["sessionId"], self.session[1] + 1)
        records = {}
        for one in (one for topic in response["responses"] for one in topic["partitions"]):
            number = one["partitionIndex"]
            self.known[number] = [one[name] for name in FIELDS]
            if one["records"]:
                records[number] = one["records"]
                last = read_batches(one["records"])[-1]
                self.offsets[number] = last.base_offset + last.count
        return records

    def fetch(self, **fields):
        self.send(**fields)
        return self.receive()


def new_broker(**settings):
    return Broker({"ottla.shards": SHARDS, **metrics.listener(), **settings})


def check_against_a_new_connection(broker, reader):
    with Client(broker.port) as client:
        fresh = Reader(client, 0, False, **reader.fields)
        fresh.offsets = dict(reader.offsets)
        assert reader.fetch() == fresh.fetch()
    assert fresh.known == {number: reader.known[number] for number in reader.offsets}


def test_a_reader_sees_the_same_as_a_new_connection():
    count = 12
    with new_broker() as broker, Client(broker.port) as client:
        client.create_topic("t", count)
        producer, is_open = TransactionalProducer(client, "p"), False
        readers = [
            Reader(Client(broker.port), count, has_session, isolationLevel=level)
            for has_session in (False, True)
            for level in (0, 1)
        ]
        for _ in range(400):
            number, reader, step = random.randrange(count), random.choice(readers), random.random()
            end = client.list_offset("t", number)[2]
            if step < 0.3:
                assert client.produce("t", number, batch([b"x"]))[0] == NONE
            elif step < 0.4:
                is_open = producer.send("t", number, [b"y"]) >= 0
            elif step < 0.5 and is_open:
                is_open = producer.end(random.random() < 0.5)
            elif step < 0.6:
                client.delete_records("t", number, random.randint(0, end))
            elif step < 0.8:
                reader.offsets[number] = random.choice([end, end, end + 1, random.randint(0, end)])
            elif step < 0.9 and len(reader.offsets) > 1:
                reader.offsets.pop(number, None)
            elif step > 0.99 and not is_open:
                assert client.delete_topics(["t"]) == {"t": NONE}
                client.create_topic("t", count)
                producer = TransactionalProducer(client, "p")
            check_against_a_new_connection(broker, random.choice(readers))


def test_a_waiting_reader_gets_what_a_new_connection_would():
    count = 12
    with new_broker() as broker, Client(broker.port) as client:
        client.create_topic("t", count)
        producer = TransactionalProducer(client, "p")
        readers = [
            Reader(Client(broker.port), count, has_session, isolationLevel=level)
            for has_session in (False, True)
            for level in (0, 1)
        ]
        for _ in range(100):
            number, data = random.randrange(count), batch([b"x"])
            min_bytes = random.choice([1, len(data) + 1])
            for reader in readers:
                while reader.fetch():
                    pass
                reader.send(maxWaitMs=LONG_WAIT_MS, minBytes=min_bytes)
            if random.random() < 0.5:
                producer.send("t", number, [b"y"])
                producer.end(random.random() < 0.5)
            for _ in range(2):
                client.produce("t", number, data)
            for reader in readers:
                with Client(broker.port) as other:
                    fresh = Reader(other, 0, False, **reader.fields)
                    fresh.offsets = dict(reader.offsets)
                    records, whole = reader.receive(), fresh.fetch()
                assert list(records) == [number] and len(records[number]) >= min_bytes
                assert whole[number].startswith(records[number])


def test_retention_and_a_new_deny_show_in_the_next_fetch():
    settings = {"log.retention.check.interval.ms": 20, "log.initial.task.delay.ms": 0}
    with acls.users() as users, users.secure(new_broker(**settings)) as broker:
        with Client(broker.port) as client:
            client.create_topic("t", retention_ms=1)
            acls.grant(client, acls.acl("shop", acls.READ, acls.TOPIC, "t"))
            readers = [Reader(users.connect(broker, "shop"), 1, one) for one in (False, True)]
            for end in range(1, 6):
                client.produce("t", 0, batch([b"x"], timestamp_ms=int(time.time() * 1000) + 100))
                for reader in readers:
                    reader.offsets[0] = end
                    reader.fetch()
                until("retention", lambda end=end: client.list_offset("t", 0, -2)[2] == end)
                for reader in readers:
                    assert not reader.fetch() and reader.known[0] == [NONE, end, end]
            acls.grant(client, acls.acl("shop", acls.READ, acls.TOPIC, "t", permission=acls.DENY))
        for reader in readers:
            assert not reader.fetch() and reader.known[0][0] == acls.TOPIC_DENIED


def test_a_leader_change_ends_the_wait_on_every_replica():
    with Cluster(3, {"auto.leader.rebalance.enable": "false", "ottla.shards": 2}) as cluster:
        cluster.create_on("t", [1, 2, 3])
        cluster.give_lead("t", 0, 1)
        cluster.produce("t", 0, batch([b"x"]))
        readers = [
            Reader(cluster.connect(node), 1, one) for node in cluster for one in (False, True)
        ]
        for reader in readers:
            until("the record", reader.fetch)
            reader.leader_epoch = cluster.partition(1, "t", 0)["leaderEpoch"]
            reader.send(maxWaitMs=LONG_WAIT_MS)
        cluster.give_lead("t", 0, 2)
        for reader in readers:
            assert not reader.receive() and reader.known[0][0] != NONE
            until(
                "the epoch", lambda r=reader: not r.fetch() and r.known[0][0] == FENCED_LEADER_EPOCH
            )


def test_a_session_serves_each_partition_in_turn_and_adds_up_small_changes():
    count = 20
    with new_broker() as broker, Client(broker.port) as client:
        client.create_topic("t", count)
        reader = Reader(Client(broker.port), count, True)
        data = batch([bytes(100)])
        assert not reader.fetch()
        reader.send(maxWaitMs=LONG_WAIT_MS, minBytes=count * len(data))
        for number in range(count):
            client.produce("t", number, data)
        assert len(reader.receive()) == count
        for number in [*range(count)] * 2:
            client.produce("t", number, data)
        turns = [list(reader.fetch(maxBytes=1)) for _ in range(2 * count)]
        assert sorted(turns[:count]) == [[number] for number in range(count)]
        assert turns[count:] == turns[:count]


def messages_for_a_record(broker, pass_one):
    """Between threads. Every partition is read once in each period, which does not count."""
    records, name = 200, "ottla_shard_messages_total"
    for _ in range(3):
        pass_one()
    started, before = time.monotonic(), metrics.Scrape(broker).total(name)
    for _ in range(records):
        pass_one()
    messages = metrics.Scrape(broker).total(name) - before
    periods = (time.monotonic() - started) / PERIOD_S + 1
    return (messages - periods * 2 * SHARDS) / records


def test_a_record_costs_few_messages_with_many_shards():
    count = 200
    with new_broker() as broker, Client(broker.port) as client:
        client.create_topic("t", count)
        for has_session in (False, True):
            reader = Reader(Client(broker.port), count, has_session)
            reader.fetch()

            def pass_one(reader=reader):
                number = random.randrange(count)
                reader.send(maxWaitMs=LONG_WAIT_MS)
                client.produce("t", number, batch([b"x"]))
                assert list(reader.receive()) == [number]

            messages = messages_for_a_record(broker, pass_one)
            # To the shard, from the journal, back, and one that wakes the Fetch with its records.
            assert messages < 5.2, messages


def log_writes(broker):
    tasks = Path(f"/proc/{broker.pid}/task").iterdir()
    writers = [task for task in tasks if (task / "comm").read_text() == "log-writer\n"]
    return sum(int((task / "io").read_text().split("syscw:")[1].split()[0]) for task in writers)


def test_a_light_load_on_many_partitions_shares_its_log_writes():
    count, rounds, gathered_s, calls_of_a_job = 16, 10, 3.2, 2
    with new_broker(**{"ottla.shards": 1}) as broker, Client(broker.port) as client:
        client.create_topic("t", count)
        for number in range(count):
            client.produce("t", number, batch([b"x"]))
        logs = [Path(broker.data_dir, f"t-{number}") for number in range(count)]
        until("the first writes", lambda: all(list(log.glob("*.timeindex")) for log in logs))
        reader = Reader(client, count, False)
        started, before = time.monotonic(), log_writes(broker)
        for _ in range(rounds):
            for number in range(count):
                client.produce("t", number, batch([b"x"]))
            assert len(reader.fetch()) == count
            time.sleep(0.3)  # the load's pace: a log alone is written after 200 ms
        calls = log_writes(broker) - before
        jobs = count * ((time.monotonic() - started) / gathered_s + 1.5)
        print(calls, "calls")
        assert calls < jobs * calls_of_a_job, calls


def test_a_queued_record_costs_few_messages_with_many_shards():
    count = 64
    with share.started(1, {"ottla.shards": SHARDS, **metrics.listener()}) as cluster:
        queue = share.Queue.create(cluster, "t", count)
        with queue.member(range(count)) as member, cluster.connect() as client:

            def pass_one():
                member.send_fetch(maxWaitMs=LONG_WAIT_MS)
                client.produce("t", random.randrange(count), batch([b"x"]))
                assert len(share.ranges_of(member.receive())) == 1

            messages = messages_for_a_record(cluster[1], pass_one)
            assert messages < 3 * SHARDS, messages


if __name__ == "__main__":
    cases.main("cluster", globals())
