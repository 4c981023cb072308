"""Scenes of DescribeTopicPartitions: names, page sizes and cursors, valid and not."""
import itertools

from client import wait_for
from world import I32, ODD_NAMES

API = "DescribeTopicPartitions"
BROKER_LIMIT = 7  # max.request.partition.size.limit of both brokers
TOPICS = {"page-a": 3, "page-b": 1, "page-c": 9}
# Kafka throws a NullPointerException for an empty name in a request without a cursor.
INVALID_NAMES = [name for name in ODD_NAMES if name]


def page(world, names, limit, cursor=None):
    """Kafka's response. Pair compares topics as a set, so their order is compared here."""
    world.pair.note = f"{names} limit {limit} cursor {cursor}"
    responses = world.pair.call(
        API, 0, topics=[{"name": name} for name in names], responsePartitionLimit=limit,
        cursor=cursor and {"topicName": cursor[0], "partitionIndex": cursor[1]})
    world.pair.observe(API + " order", *(
        [(topic["name"], [one["partitionIndex"] for one in topic["partitions"]])
         for topic in response["topics"]] for response in responses))
    return responses[0]


def topic_pages(world):
    world.pair.call("CreateTopics", 7, timeoutMs=30000, topics=[
        {"name": name, "numPartitions": count, "replicationFactor": 1}
        for name, count in TOPICS.items()])
    wait_for("the topics", lambda: set(TOPICS) <= world.pair.settle())
    lists = ([], [*TOPICS], [*reversed(TOPICS), "page-a"], ["page-a", "page-aa", "page-b", "z"],
             ["__consumer_offsets", "__share_group_state"], INVALID_NAMES)
    for names, limit in itertools.product(lists, (-I32, -1, 0, 1, 3, 4, BROKER_LIMIT + 1, I32)):
        cursor = page(world, names, limit)["nextCursor"]
        while cursor and limit > 1:
            cursor = page(world, names, limit, (cursor["topicName"], cursor["partitionIndex"]))[
                "nextCursor"]
    cursors = itertools.product(("page-a", "page-aa", "page-c", "", "zz"), (-1, 0, 2, 3, 1000))
    for names, cursor in itertools.product(lists, cursors):
        page(world, names, 4, cursor)
