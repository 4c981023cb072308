#!/usr/bin/env python3
"""A full cache of fetch sessions keeps the live ones, and declines new ones."""

import contextlib
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import Client
from faulty import HeldClock
from ottla import Broker

SLOTS = {"max.incremental.fetch.session.cache.slots": 10, "ottla.shards": 2}


class Consumer:
    def __init__(self, client):
        self.client, self.session, self.epoch = client, 0, 0

    def fetch(self):
        partitions = [{"partition": 0, "partitionMaxBytes": 1000}]
        topics = [] if self.session else [{"topic": "t", "partitions": partitions}]
        response = self.client.call(
            "Fetch", 7, replicaId=-1, sessionId=self.session, sessionEpoch=self.epoch, topics=topics
        )
        assert response["errorCode"] == 0, response
        self.session = response["sessionId"]
        self.epoch = self.epoch + 1 if self.session else 0
        return self.session


def test_live_sessions_stay():
    """The rounds are enough for connections to migrate to the partition's shard."""
    with Broker(SLOTS) as broker, contextlib.ExitStack() as stack:
        consumers = [Consumer(stack.enter_context(Client(broker.port))) for _ in range(16)]
        consumers[0].client.create_topic("t")
        first = {consumer.fetch() for consumer in consumers}
        assert 0 in first and len(first) > 10, first
        for _ in range(40):
            assert first - {0} <= {consumer.fetch() for consumer in consumers}


def test_an_unused_session_makes_room():
    clock = HeldClock()
    settings = {"max.incremental.fetch.session.cache.slots": 1, "ottla.shards": 1}
    with Broker(settings, env=clock.env) as broker, Client(broker.port) as client:
        client.create_topic("t")
        clock.hold()
        live, unused, new = (Consumer(client) for _ in range(3))
        assert live.fetch() and unused.fetch()
        clock.move(100000)
        assert live.fetch() and not new.fetch()
        clock.move(30000)
        assert new.fetch() and live.fetch()
        assert not Consumer(client).fetch()
        broker.kill9()  # a controlled shutdown needs the clock


if __name__ == "__main__":
    cases.main("limits", globals())
