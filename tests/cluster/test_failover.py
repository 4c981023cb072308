#!/usr/bin/env python3
"""What clients notice when a leader dies or is stopped."""
import itertools
import os
import select
import signal
import socket
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from client import FETCH, LOST, NONE, batch, fetch_body, wait_for  # noqa: E402
from cluster import Cluster, children  # noqa: E402

NOT_ENOUGH_REPLICAS, OUT_OF_ORDER = 19, 45
QUIET_S, HAND_OVER_S = 0.099, 0.699  # of a stop (docs/internals/replication.md), less its clock's last digit


def test_who_asks_at_once_is_told_the_new_leader():
    """librdkafka asks once when a connection breaks and then not again for up to a second."""
    with Cluster(3) as cluster:
        cluster.create_topic("t", 1, 3)
        for _ in range(4):
            leader = cluster.wait_leader("t")
            asked = [cluster.connect(node) for node in cluster if node != leader]
            cluster.kill(leader)
            for client in asked:
                part = client.call("Metadata", 12, topics=[{"name": "t"}],
                                   allowAutoTopicCreation=False)["topics"][0]["partitions"][0]
                assert part["errorCode"] == NONE and part["leaderId"] != leader, part
                client.close()
            cluster.start(leader)
            cluster.wait_brokers(3)


def has_ended(client, within_s):
    return bool(select.select([client.socket], [], [], within_s)[0])


def produce_until_closed(cluster, leader, topic, end, pause_s):
    """Produces to the leader, one record after the other from the offset `end` on, while it stops;
    returns the new end. The connection has to end together with an answer, where no request can
    cross that, unless this machine held the client or the broker up for too long."""
    stop_at, stopped = end + 10, None
    with cluster.connect(leader) as client:
        while True:
            began = time.monotonic()
            try:
                answer = client.produce(topic, 0, batch([b"%d" % end]))
            except LOST:
                break
            assert answer == (NONE, end), (answer, end)
            end, heard = end + 1, began
            if has_ended(client, 0):
                assert stopped is not None
                return end
            if end == stop_at:
                stopped = time.monotonic()
                cluster[leader].process.send_signal(signal.SIGTERM)
            if has_ended(client, pause_s):
                break
    assert stopped is not None
    quiet_s, stop_s = time.monotonic() - heard, time.monotonic() - stopped
    assert quiet_s >= QUIET_S or stop_s >= HAND_OVER_S, \
        "it ended %.1f ms after a request, without an answer" % (quiet_s * 1e3)
    return end


def test_nothing_is_refused_by_a_leader_that_stops():
    """What still comes is passed on to the new leader; then the connection ends."""
    with Cluster(3) as cluster:
        cluster.create_topic("t", 1, 3)
        end = 0
        for pause_s in (0, 0.003, 0.023, 0.037):
            leader = cluster.wait_leader("t")
            with cluster.connect(leader) as unused:
                unused.call("Metadata", 1, topics=[])
                end = produce_until_closed(cluster, leader, "t", end, pause_s)
                assert unused.socket.recv(1) == b""
            cluster[leader].stop_after_signal()
            with cluster.connect(cluster.wait_leader("t", other_than=leader)) as client:
                assert client.list_offset("t", 0)[2] == end
            cluster.start(leader)
            cluster.wait_brokers(3)


def test_a_stop_waits_for_what_the_clients_kernel_holds_back():
    """Without TCP_NODELAY, as librdkafka has it, a request leaves when the one before is
    acknowledged. That must not be by the answer with which the connection ends."""
    wait_ms = 20  # below the 40 after which Linux acknowledges by itself
    with Cluster(3) as cluster:
        cluster.create_on("t", [1])
        with cluster.connect(1) as client:
            client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 0)
            bodies = [fetch_body([("t", 0, 0)], max_wait_ms=ms) for ms in (wait_ms, 0)]
            for turn in itertools.count():
                if turn == 5:
                    stopped = time.monotonic()
                    cluster[1].process.send_signal(signal.SIGTERM)
                began = time.monotonic()
                try:
                    first, second = [client.send_body(FETCH, 5, body, False) for body in bodies]
                    were_together = time.monotonic() - began < wait_ms / 2e3
                    client.answer(first)
                except LOST:
                    break
                try:
                    client.answer(second)
                except LOST:
                    assert not were_together or time.monotonic() - stopped >= HAND_OVER_S, \
                        "of two requests that were sent together one is not answered"
                    break
            assert turn >= 5
        cluster[1].stop_after_signal()
        cluster.start(1)


def test_no_shard_stops_while_another_has_a_client():
    """Its requests need the shards of their partitions. This client has always begun the next one,
    so that it stays until the stop waits no longer."""
    with Cluster(3, overrides={"ottla.shards": 2}) as cluster:
        cluster.create_on("t", *[[1]] * 8)
        body = fetch_body([("t", partition, 0) for partition in range(8)])
        with cluster.connect(1) as client:
            client.socket.sendall(b"\0")  # the first byte of a request's size
            for turn in itertools.count():
                if turn == 5:
                    cluster[1].process.send_signal(signal.SIGTERM)
                request, began = client.next_header(FETCH, 5, False) + body, time.monotonic()
                try:
                    client.socket.sendall(len(request).to_bytes(3, "big") + request + b"\0")
                    client.answer(client.correlation)
                except LOST:
                    break
            waited_s = time.monotonic() - began
        cluster[1].stop_after_signal()
        cluster.start(1)
        assert turn >= 5 and waited_s < HAND_OVER_S / 2, "no answer for %.3f s" % waited_s


def test_what_comes_behind_a_refused_batch_is_refused_alike():
    """With several batches under way, one may be refused while too few replicas are in sync, and
    the next one come when they are. Told of a gap, a producer begins another epoch and sends again
    what is acknowledged late: it would be there twice."""
    with Cluster(3) as cluster:
        cluster.create_topic("t", 1, 3, min_insync_replicas=3)
        leader = cluster.wait_leader("t")
        follower = next(node for node in cluster if node != leader)
        with cluster.connect(leader) as client:
            producer = client.init_producer_id()[1:]

            def send(sequence):
                return client.produce("t", 0, batch([b"%d" % sequence], producer, sequence))

            def wait_in_sync(count):
                wait_for("%d in sync" % count, lambda: len(
                    cluster.partition(leader, "t", 0)["isrNodes"]) == count)

            assert send(0) == (NONE, 0)
            cluster.kill(follower)
            wait_in_sync(2)  # what comes before that is written, and not refused
            assert send(1) == (NOT_ENOUGH_REPLICAS, -1)
            cluster.start(follower)
            wait_in_sync(3)
            assert send(2) == (NOT_ENOUGH_REPLICAS, -1)
            assert send(1)[0] == NONE
            assert send(2)[0] == NONE
            assert send(4) == (OUT_OF_ORDER, -1), "nothing was refused before this one"


def test_a_new_leader_expects_what_is_missing():
    """A producer's next batch may come to it before the one that went to the leader before: it is
    not told of a gap until that one has come, or did not in half a minute."""
    with Cluster(3) as cluster:
        cluster.create_topic("t", 1, 3)
        leader = cluster.wait_leader("t")
        with cluster.connect(leader) as client:
            producer = client.init_producer_id()[1:]
            assert client.produce("t", 0, batch([b"0"], producer, 0)) == (NONE, 0)
            assert client.produce("t", 0, batch([b"2"], producer, 2)) == (OUT_OF_ORDER, -1), \
                "all that it sends comes here"
        cluster.kill(leader)
        with cluster.connect(cluster.wait_leader("t", other_than=leader)) as client:
            for sequence, expected in ((2, (NOT_ENOUGH_REPLICAS, -1)), (3, (NOT_ENOUGH_REPLICAS, -1)),
                                       (1, (NONE, 1)), (2, (NONE, 2)), (3, (NONE, 3)),
                                       (1, (NONE, 1)), (5, (OUT_OF_ORDER, -1))):
                answer = client.produce("t", 0, batch([b"%d" % sequence], producer, sequence))
                assert answer == expected, (sequence, answer)
        cluster.start(leader)
        cluster.wait_brokers(3)


def test_who_is_silent_for_less_than_told_goes_on_leading():
    """ottla.node.silent.ms, for machines that stand still now and then."""
    with Cluster(3, {"ottla.node.silent.ms": 8000}) as cluster:
        cluster.create_topic("t", 1, 3)
        leader = cluster.wait_leader("t")
        epoch = cluster.partition(leader, "t", 0)["leaderEpoch"]
        cluster.pause(leader)
        time.sleep(2)  # four times the default
        cluster.resume(leader)
        cluster.produce("t", 0, batch([b"after"]))
        found = cluster.partition(leader, "t", 0)
        assert (found["leaderId"], found["leaderEpoch"]) == (leader, epoch), found


def test_a_paused_leader_is_replaced_and_keeps_its_connections():
    """A broker is one process, and ottla.stopped.disconnect.ms is accepted and ignored."""
    with Cluster(3, {"ottla.stopped.disconnect.ms": 100}) as cluster:
        assert [children(cluster[node].pid) for node in cluster] == [[], [], []]
        assert "ottla.stopped.disconnect.ms" in cluster[1].log_tail(1000)
        cluster.create_topic("t", 1, 3)
        leader = cluster.wait_leader("t")
        with cluster.connect(leader) as client:
            cluster.pause(leader)
            cluster.wait_leader("t", other_than=leader)
            assert not select.select([client.socket], [], [], 0)[0]
            cluster.resume(leader)
            assert client.call("ApiVersions", 0)["errorCode"] == NONE


if __name__ == "__main__":
    cases.main("cluster", globals())
