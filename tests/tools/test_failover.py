#!/usr/bin/env python3
"""The producer and the consumer of the tools while a broker is killed."""

import json
import subprocess
import threading

from harness import BINARY, main, ours, succeeds

from cluster import Cluster  # isort: skip
from leash import on_leash  # isort: skip

COUNT = 60000


def test_records_arrive_once_and_in_order_through_a_leader_failure():
    with Cluster(3, overrides={"group.initial.rebalance.delay.ms": 0}) as nodes:
        server = ("-b", nodes.bootstrap)
        succeeds("topic", "create", "t", "-p", 3, "-r", 3, *server)
        reading = [BINARY, "consume", "t", "-g", "g", "-n", str(COUNT), "--json", *server]
        writing = [BINARY, "produce", "t", "-K", ":", "-X", "batch.size=500", *server]
        lines = [f"{n % 11}:{n}\n".encode() for n in range(COUNT)]
        with subprocess.Popen(writing, stdin=subprocess.PIPE) as producer:
            producer.stdin.write(b"".join(lines[: COUNT // 2]))
            producer.stdin.flush()
            victim = nodes.wait_leader("t", 0)
            nodes.kill(victim)
            producer.stdin.write(b"".join(lines[COUNT // 2 :]))
            producer.stdin.close()
            assert producer.wait(90) == 0
        read = subprocess.run(reading, stdout=subprocess.PIPE, timeout=90, check=True).stdout
        by_key = {}
        for record in map(json.loads, read.splitlines()):
            by_key.setdefault(int(record["key"]), []).append(int(record["value"]))
        assert by_key == {key: list(range(key, COUNT, 11)) for key in range(11)}
        assert json.loads(succeeds("group", "describe", "g", "--json", *server))["lag"] == 0
        assert ours("cluster", "status", *server).code == 1


def test_a_share_consumer_gets_every_record_through_a_leader_failure():
    settings = {"share.coordinator.state.topic.num.partitions": 3}
    with Cluster(3, overrides=settings) as nodes:
        server = ("--bootstrap-server", nodes.bootstrap)
        succeeds("topic", "create", "t", "-p", 3, "-r", 3, *server)
        lines = [f"{n}\n".encode() for n in range(COUNT)]
        succeeds("produce", "t", *server, stdin=b"".join(lines))
        succeeds("group", "seek", "g", "--share", "--topic", "t", "--to", "first", *server)
        reading = [BINARY, "kafka-console-share-consumer", "--topic", "t", "--group", "g", *server]
        missing = set(lines)
        # The consumer blocks on the full pipe, so the failure comes in the middle of its work.
        with subprocess.Popen(reading, stdout=subprocess.PIPE, preexec_fn=on_leash()) as consumer:
            watchdog = threading.Timer(120, consumer.kill)
            watchdog.start()
            missing.discard(consumer.stdout.readline())
            nodes.kill(nodes.wait_leader("t", 0))
            while missing and (line := consumer.stdout.readline()):
                missing.discard(line)
            watchdog.cancel()
            consumer.kill()
        assert not missing, f"{len(missing)} records"


if __name__ == "__main__":
    main(globals())
