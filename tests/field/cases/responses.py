"""Responses that must equal Kafka's: Metadata by id and after a delete, and DeleteRecords."""

import wire
from calls import connect, create, delete, name, produce, same, topic_names, until

UNKNOWN_TOPIC, POLICY_VIOLATION, UNKNOWN_TOPIC_ID = 3, 44, 100


def listed(conn, topics, version=12):
    response = conn.call("Metadata", version, topics=topics, allowAutoTopicCreation=True)
    return [(one["errorCode"], one["name"], len(one["partitions"])) for one in response["topics"]]


def case_metadata_by_topic_id(bootstrap):
    """The Java client sends an empty name with the id. One id makes the request ignore names."""
    topic, other = name("by-id"), name("not-created")
    with connect(bootstrap) as conn:
        topic_id = create(conn, topic, 2)
        for given in ("", None, other):
            same(listed(conn, [{"topicId": topic_id, "name": given}]), [(0, topic, 2)], given)
        by_id = {"topicId": topic_id, "name": ""}
        same(listed(conn, [by_id, {"name": other}, by_id]), [(0, topic, 2)], "mixed")
        unknown = {"topicId": b"u" * 16, "name": topic}
        same(listed(conn, [unknown]), [(UNKNOWN_TOPIC_ID, None, 0)], "an unknown id")
        assert other not in topic_names(conn)


def case_metadata_after_delete(bootstrap):
    """The first Metadata reports the deletion, although it auto-creates the topic again."""
    topic = name("deleted")
    with connect(bootstrap) as conn:
        create(conn, topic, 1)
        delete(conn, topic)
        until(lambda: topic not in topic_names(conn), "the deletion")
        same(listed(conn, [{"name": topic}], 6), [(UNKNOWN_TOPIC, topic, 0)], "the first time")
        until(lambda: listed(conn, [{"name": topic}], 6)[0][0] == 0, "auto-creation")


def case_delete_records_is_rejected_only_by_a_compact_policy(bootstrap):
    expected = {"": 0, "delete": 0, "compact,delete": 0, "compact": POLICY_VIOLATION}
    with connect(bootstrap) as conn:
        for policy, error in expected.items():
            topic = name("policy")
            create(conn, topic, 1, {"cleanup.policy": policy})
            produce(conn, topic, wire.batch([b"a", b"b"], key=b"k"))
            partitions = [{"partitionIndex": 0, "offset": 1}]
            topics = [{"name": topic, "partitions": partitions}]
            response = conn.call("DeleteRecords", 1, topics=topics, timeoutMs=9000)
            result = response["topics"][0]["partitions"][0]
            same((result["errorCode"], result["lowWatermark"]), (error, -1 if error else 1), policy)
