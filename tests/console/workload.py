"""Stock clients that give the pages something to show: records, group members and transactions."""

import contextlib

from confluent_kafka import AcknowledgeType, Consumer, Producer, ShareConsumer, TopicPartition

import share
from client import COORDINATOR_BUSY, wait_for

TIMEOUT_S = 60


def send(producer, topic, values, **fields):
    errors = []
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error), **fields)
    assert producer.flush(TIMEOUT_S) == 0 and not any(errors), errors


def produce(cluster, topic, values, **fields):
    """fields: Producer.produce()'s partition, key, headers or timestamp."""
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    send(producer, topic, values, **fields)


def fill(cluster, topic, *counts):
    """Creates a topic with a partition for each count of records."""
    cluster.create_topic(topic, len(counts))
    for partition, count in enumerate(counts):
        produce(cluster, topic, [f"record {i}" for i in range(count)], partition=partition)


def read_all(cluster, topic):
    """A topic's committed records. A read is limited in time, so this may take several."""
    page = cluster.api("GET", f"/topics/{topic}/records")
    items = page["items"]
    while page["remaining"] > 0:
        page = cluster.api("GET", f"/topics/{topic}/records?cursor={page['next']}")
        items += page["items"]
    return items


def wait_records(cluster, topic, count):
    """The values of a topic's committed records, once there are at least so many."""

    def values():
        items = read_all(cluster, topic)
        return len(items) >= count and [record["value"] for record in items]

    return wait_for(f"{count} records in {topic}", values, TIMEOUT_S, 0.1)


def consumer(cluster, group, settings=None):
    common = {"bootstrap.servers": cluster.bootstrap, "enable.auto.commit": False}
    return contextlib.closing(Consumer(common | {"group.id": group} | (settings or {})))


def commit(cluster, group, topic, *offsets):
    """Commits an offset for each partition of a group without members."""
    with consumer(cluster, group) as client:
        wanted = [TopicPartition(topic, index, offset) for index, offset in enumerate(offsets)]
        # Unlike a commit, this waits until the coordinator has loaded.
        client.committed([TopicPartition(topic, 0)], TIMEOUT_S)
        assert not any(one.error for one in client.commit(offsets=wanted, asynchronous=False))


def committed(cluster, group, topic, partitions):
    with consumer(cluster, group) as client:
        wanted = [TopicPartition(topic, index) for index in range(partitions)]
        return [one.offset for one in client.committed(wanted, TIMEOUT_S)]


@contextlib.contextmanager
def member(cluster, group, topic, protocol, client_id):
    """A consumer with an assignment, which commits nothing. protocol: classic or consumer."""
    with consumer(cluster, group, {"group.protocol": protocol, "client.id": client_id}) as client:
        client.subscribe([topic])

        def is_assigned():
            client.poll(0.1)
            return client.assignment()

        wait_for(f"an assignment in {group}", is_assigned, TIMEOUT_S)
        yield client


def share_member(cluster, group, topic, configs=None, client_id="worker"):
    """A share consumer that starts at the earliest offset; use it in a `with` statement."""
    share.configure(cluster, group, {"share.auto.offset.reset": "earliest"} | (configs or {}))
    settings = {"bootstrap.servers": cluster.bootstrap, "share.acknowledgement.mode": "explicit"}
    client = ShareConsumer(settings | {"group.id": group, "client.id": client_id})
    client.subscribe([topic])
    return client


def acknowledge(client, count, outcome=AcknowledgeType.ACCEPT):
    """Takes this many records of a share group; returns their values."""
    values = []

    def has_all():
        for message in client.poll(0.2):
            assert message.error() is None, message.error()
            client.acknowledge(message, outcome)
            values.append(message.value().decode())
        assert not any(client.commit_sync(TIMEOUT_S).values())
        return len(values) >= count

    wait_for(f"{count} records", has_all, TIMEOUT_S)
    return values


def join_streams_group(cluster, group, topic, member_id):
    """Only Java has a client of KIP-1071, so this member sends its own heartbeats."""
    tasks = {"activeTasks": [], "standbyTasks": [], "warmupTasks": []}
    topology = {"epoch": 0, "subtopologies": [{"subtopologyId": "0", "sourceTopics": [topic]}]}
    request = {"groupId": group, "memberId": member_id, "memberEpoch": 0}
    joining = {"rebalanceTimeoutMs": 300000, "processId": "process", "topology": topology} | tasks

    def has_tasks():
        with cluster.connect() as client:
            found = client.call("FindCoordinator", 1, key=group, keyType=0)
        if found["errorCode"]:
            return False
        with cluster.connect(found["nodeId"]) as client:
            fields = request if request["memberEpoch"] else request | joining
            response = client.call("StreamsGroupHeartbeat", 1, **fields)
        assert response["errorCode"] in (0, *COORDINATOR_BUSY), response
        request["memberEpoch"] = response["memberEpoch"] or request["memberEpoch"]
        return response["activeTasks"]

    wait_for(f"tasks in {group}", has_tasks, TIMEOUT_S, 0.1)


def open_transaction(cluster, transactional_id, topic, values):
    """Returns the producer, whose transaction has written the values to partition 0."""
    settings = {"transactional.id": transactional_id, "transaction.timeout.ms": 600000}
    producer = Producer({"bootstrap.servers": cluster.bootstrap} | settings)
    producer.init_transactions(TIMEOUT_S)
    producer.begin_transaction()
    send(producer, topic, values, partition=0)
    return producer
