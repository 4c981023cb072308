#!/usr/bin/env python3
"""Java consumers move a running group from the classic protocol to KIP-848's and back."""

import json
import signal
from collections import Counter
from contextlib import ExitStack

import harness  # isort: skip
import cases
import kafka_peer
from client import Client
from harness import Application
from ottla import new_broker

COOPERATIVE = "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"
# The client's own error for a commit between its JoinGroup and the SyncGroup response.
UNSENT_COMMIT = "the consumer is undergoing a rebalance"


def consumer(broker, name, protocol):
    options = ["--bootstrap-server", broker.bootstrap, "--topic", "t", "--group-id", "g"]
    options += ["--group-protocol", protocol, "--verbose"]
    if protocol == "classic":
        options += ["--assignment-strategy", COOPERATIVE]
    return Application(name, kafka_peer.tool_command("VerifiableConsumer", *options))


def events(application, *names):
    lines = application.output().split("\n")[:-1]
    return [one for one in (json.loads(x) for x in lines if x[:1] == "{") if one["name"] in names]


def final_reads(application):
    """The values read, without those whose commit the client did not send. A cooperative consumer
    keeps polling during a rebalance, and a partition's next owner rightly reads these again."""
    final, polled = [], []
    for event in events(application, "record_data", "offsets_committed"):
        if event["name"] == "record_data":
            polled.append(event["value"])
        else:
            final += [] if UNSENT_COMMIT in event.get("error", "") else polled
            polled = []
    return final + polled


def owned(application):
    counts = [
        sum(len(one["partitions"]) for one in events(application, name))
        for name in ("partitions_assigned", "partitions_revoked")
    ]
    return counts[0] - counts[1]


@cases.tag("slow")
def test_a_group_migrates_both_ways_and_reads_each_record_once():
    with (
        new_broker(overrides={"group.initial.rebalance.delay.ms": 0}) as broker,
        ExitStack() as stack,
    ):
        harness.create_topics(broker, "t", partitions=6)
        everyone, written = [], []

        def start(name, protocol):
            everyone.append(stack.enter_context(consumer(broker, name, protocol)))
            return everyone[-1]

        def stop(application):
            application.process.send_signal(signal.SIGTERM)
            application.process.wait(harness.WAIT_S)

        def values():
            return {one["value"] for app in everyone for one in events(app, "record_data")}

        def expect(kind, *members):
            def is_shared():
                new = [str(len(written) + i) for i in range(20)]
                harness.write(broker.bootstrap, "t", new)
                written.extend(new)
                return all(owned(member) == 6 // len(members) for member in members)

            members[0].wait_for(f"an even {kind} group", is_shared)
            members[0].wait_for("all records", lambda: values() == set(written))
            with Client(broker.port) as client:
                assert [one["groupType"] for one in client.call("ListGroups", 5)["groups"]] == [
                    kind
                ]

        old = start("old", "classic")
        expect("classic", old)
        new = start("new", "consumer")
        expect("consumer", old, new)
        stop(new)
        expect("classic", old)
        reads = Counter(value for app in everyone for value in final_reads(app))
        repeated = [value for value, count in reads.items() if count > 1]
        assert not repeated, repeated
        return f"{len(written)} records"


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
