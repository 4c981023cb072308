"""Field cases M1 M2 M3 M4 M6: addresses, auto-creation, and topics as the admin calls make them."""
import subprocess

import clients
import ottla
from calls import (batch, connect, coordinator, create, delete, list_offset, name, produce, same,
                   topic_names, until)


def kcat(bootstrap, *args, data=None):
    return subprocess.run(["kcat", "-b", bootstrap, *args], input=data, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, timeout=30)


def addresses(bootstrap, group):
    """host:port from Metadata, FindCoordinator and DescribeCluster on one listener."""
    with connect(bootstrap) as conn:
        coordinator(conn, group)
        broker = conn.call("Metadata", 12, topics=[])["brokers"][0]
        found = conn.call("FindCoordinator", 4, keyType=0, coordinatorKeys=[group])["coordinators"]
        old = conn.call("FindCoordinator", 2, keyType=0, key=group)
        cluster = conn.call("DescribeCluster", 0)["brokers"][0]
        return {"%s:%d" % (row["host"], row["port"]) for row in (broker, found[0], old, cluster)}


def case_m1_each_listener_gives_its_own_address():
    """Two listeners: Metadata, FindCoordinator and DescribeCluster name the one they came in on."""
    ports = [ottla.free_port(), ottla.free_port()]
    given = ["ONE://127.0.0.1:%d" % ports[0], "TWO://127.0.0.1:%d" % ports[1]]
    told = ["ONE://localhost:%d" % ports[0], "TWO://127.0.0.1:%d" % ports[1]]
    settings = {
        "listeners": ",".join(given), "advertised.listeners": ",".join(told),
        "listener.security.protocol.map": "ONE:PLAINTEXT,TWO:PLAINTEXT",
        "inter.broker.listener.name": "TWO", "group.initial.rebalance.delay.ms": 0}
    with ottla.new_broker(overrides=settings, port=ports[0], name="m1") as broker:
        same(addresses(broker.bootstrap, "g"), {"localhost:%d" % ports[0]}, "listener ONE")
        same(addresses("127.0.0.1:%d" % ports[1], "g"), {"127.0.0.1:%d" % ports[1]}, "TWO")
        for port in ports:
            done = kcat("127.0.0.1:%d" % port, "-L")
            same(done.returncode, 0, done.stderr)
            clients.run("aiokafka", "127.0.0.1:%d" % port, "committed_write", name("m1"))


def case_m1_advertising_every_address_is_a_start_error():
    """advertised.listeners=PLAINTEXT://0.0.0.0 must stop the start with a clear word."""
    port = ottla.free_port()
    settings = {"listeners": "PLAINTEXT://127.0.0.1:%d" % port,
                "advertised.listeners": "PLAINTEXT://0.0.0.0:%d" % port}
    broker = ottla.new_broker(overrides=settings, port=port, name="m1-any")
    try:
        broker.spawn()
        status, said = broker.process.wait(30), broker.log_tail(200)
        assert status != 0, "it started"
        assert "advertised" in said, said
    except ottla.BrokerError as refused:  # Kafka's storage tool refuses already
        assert "advertised" in str(refused), refused
    finally:
        broker.close()


def case_m2_producing_creates_the_topic(bootstrap):
    """The first record to a new name arrives, with num.partitions partitions."""
    topic = name("m2")
    done = kcat(bootstrap, "-P", "-t", topic, data=b"first\n")
    same(done.returncode, 0, done.stderr)
    done = kcat(bootstrap, "-C", "-t", topic, "-e", "-q", "-o", "beginning")
    same(done.stdout, b"first\n")
    with connect(bootstrap) as conn:
        found = conn.call("Metadata", 12, topics=[{"name": topic}])["topics"][0]
        same(len(found["partitions"]), 4, "num.partitions")


def case_m2_clients_write_to_a_topic_that_is_not_there(bootstrap):
    clients.run("kafka-go", bootstrap, "auto_create", name("m2"))
    clients.run("kafkajs", bootstrap, "auto_create", name("m2"))


def case_m2_metadata_creates_only_when_asked(bootstrap):
    """The flag set: created, an error only for a moment; not set: error 3 and no topic."""
    with connect(bootstrap) as conn:
        absent, wanted, implied = name("m2-no"), name("m2-yes"), name("m2-old")
        for version in (4, 8, 12):
            found = conn.call("Metadata", version, topics=[{"name": absent}],
                              allowAutoTopicCreation=False)["topics"][0]
            same((found["errorCode"], found["name"], found["partitions"]), (3, absent, []))
        assert absent not in topic_names(conn), "it was created"

        def ready(topic, version, **flags):
            found = conn.call("Metadata", version, topics=[{"name": topic}], **flags)["topics"][0]
            assert found["errorCode"] in (0, 3, 5), found
            return found["errorCode"] == 0 and len(found["partitions"]) == 4
        until(lambda: ready(wanted, 12, allowAutoTopicCreation=True), "creation by Metadata v12")
        until(lambda: ready(implied, 1), "creation by Metadata v1, where it is implied")


def case_m2_describing_never_creates(bootstrap):
    """kafkajs admin.fetchTopicMetadata and kafka-topics of an unknown name leave no topic."""
    # KafkaJS cannot list topics if another case's election outlasts the wait of Metadata.
    with ottla.new_broker(overrides={"auto.create.topics.enable": "true"}, name="m2") as broker:
        clients.run("kafkajs", broker.bootstrap, "describe_unknown", name("m2"))
    clients.run("kafka-tools", bootstrap, "topics_describe_unknown", name("m2"))


def case_m2_switched_off_in_the_broker():
    """auto.create.topics.enable=false: error 3 whatever the client asks."""
    with ottla.new_broker(overrides={"auto.create.topics.enable": "false"}, name="m2") as broker:
        with connect(broker.bootstrap) as conn:
            found = conn.call("Metadata", 12, topics=[{"name": "x"}],
                              allowAutoTopicCreation=True)["topics"][0]
            same(found["errorCode"], 3)
            same(topic_names(conn), [])


def case_m2_bad_names_are_refused(bootstrap):
    with connect(bootstrap) as conn:
        for bad in ("", ".", "..", "a/b", "x" * 250, "sp ace", "\u00fc"):
            found = conn.call("Metadata", 12, topics=[{"name": bad}],
                              allowAutoTopicCreation=True)["topics"][0]
            same(found["errorCode"], 17, repr(bad))


def case_m3_topics_are_usable_when_creation_returns(bootstrap):
    """Twenty topics in one call, then a record to each in reverse order at once."""
    topics = [name("m3") for _ in range(20)]
    with connect(bootstrap) as conn:
        answer = conn.call("CreateTopics", 7, timeoutMs=20000, topics=[
            {"name": t, "numPartitions": 3, "replicationFactor": 1} for t in topics])
        same({t["errorCode"] for t in answer["topics"]}, {0})
        errors = {t: produce(conn, t, batch([b"v"]), 2)["errorCode"] for t in reversed(topics)}
        bad = {t: e for t, e in errors.items() if e != 0}
        # Kafka itself answers before its leaders serve; this broker promises more.
        allowed = {3, 5, 6} if ottla.REFERENCE else set()
        assert set(bad.values()) <= allowed, bad


def case_m4_null_empty_unknown_and_twice(bootstrap):
    """v0 [] and v1+ null are all topics, v1+ [] none; unknown is error 3; twice is once."""
    topic = name("m4")
    with connect(bootstrap) as conn:
        create(conn, topic, 2)
        for version in range(14):
            everything = conn.call("Metadata", version, topics=[] if version == 0 else None)
            assert topic in [t["name"] for t in everything["topics"]], "all in v%d" % version
            if version >= 1:
                same(conn.call("Metadata", version, topics=[])["topics"], [], "v%d" % version)
            twice = conn.call("Metadata", version, topics=[{"name": topic}] * 2)["topics"]
            same([(t["name"], len(t["partitions"])) for t in twice], [(topic, 2)], "v%d" % version)
            if version >= 4:
                found = conn.call("Metadata", version, topics=[{"name": "absent-" + topic}],
                                  allowAutoTopicCreation=False)["topics"]
                same([(t["name"], t["errorCode"], t["partitions"]) for t in found],
                     [("absent-" + topic, 3, [])], "unknown in v%d" % version)
        found = conn.call("Metadata", 12, topics=[{"topicId": b"\x05" * 16, "name": None}])
        same(found["topics"][0]["errorCode"], 100, "an unknown id")


def create_one(conn, version=7, validate=False, **topic):
    answer = conn.call("CreateTopics", version, timeoutMs=10000, validateOnly=validate,
                       topics=[{"numPartitions": 1, "replicationFactor": 1, **topic}])
    return answer["topics"][0]


def case_m6_defaults_and_errors_of_create_topics(bootstrap):
    with connect(bootstrap) as conn:
        topic = name("m6")
        for version in range(4, 8):
            made = create_one(conn, version, name="%s-%d" % (topic, version), numPartitions=-1,
                              replicationFactor=-1)
            same(made["errorCode"], 0, "-1 means the broker's default, v%d" % version)
            if version >= 5:
                same((made["numPartitions"], made["replicationFactor"]), (4, 1))
                configs = {c["name"]: c["value"] for c in made["configs"]}
                same(configs["cleanup.policy"], "delete")
        assert made["topicId"] != bytes(16)
        same(create_one(conn, name=topic)["errorCode"], 0)
        for what, code, options in (
                ("exists", 36, {"name": topic}),
                ("too many replicas", 38, {"name": name("m6"), "replicationFactor": 3}),
                ("no replicas", 38, {"name": name("m6"), "replicationFactor": 0}),
                ("no partitions", 37, {"name": name("m6"), "numPartitions": 0}),
                ("bad name", 17, {"name": "a/b"}),
                ("bad config", 40, {"name": name("m6"),
                                    "configs": [{"name": "retention.ms", "value": "soon"}]}),
                ("unknown config", 40, {"name": name("m6"),
                                        "configs": [{"name": "no.such", "value": "1"}]})):
            same(create_one(conn, **options)["errorCode"], code, what)
        only = name("m6")
        same(create_one(conn, name=only, validate=True)["errorCode"], 0)
        assert only not in topic_names(conn), "validate_only created it"


def case_m6_same_name_twice_in_one_call(bootstrap):
    topic = name("m6")
    with connect(bootstrap) as conn:
        answer = conn.call("CreateTopics", 7, timeoutMs=10000, topics=[
            {"name": topic, "numPartitions": 1, "replicationFactor": 1}] * 2)
        same({t["errorCode"] for t in answer["topics"]}, {42}, "a doubled name")
        assert topic not in topic_names(conn)


def case_m6_explicit_assignments(bootstrap):
    topic = name("m6")
    with connect(bootstrap) as conn:
        node = conn.call("Metadata", 12, topics=[])["brokers"][0]["nodeId"]
        rows = [{"partitionIndex": p, "brokerIds": [node]} for p in range(3)]
        made = create_one(conn, name=topic, numPartitions=-1, replicationFactor=-1,
                          assignments=rows)
        same((made["errorCode"], made["numPartitions"]), (0, 3))
        bad = create_one(conn, name=name("m6"), numPartitions=-1, replicationFactor=-1,
                         assignments=[{"partitionIndex": 0, "brokerIds": [99]}])
        same(bad["errorCode"], 39, "a broker that is not there")


def case_m6_partitions_grow_and_topics_go(bootstrap):
    """CreatePartitions upward only; a deleted topic is unknown, and its name is free again."""
    topic = name("m6")

    def grow(count):
        return conn.call("CreatePartitions", 3, timeoutMs=10000, topics=[
            {"name": topic, "count": count, "assignments": None}])["results"][0]["errorCode"]
    with connect(bootstrap) as conn:
        first = create(conn, topic, 2)
        same(grow(2), 37, "the same count")
        same(grow(1), 37, "fewer")
        same(grow(5), 0, "more")
        until(lambda: list_offset(conn, topic, -1, 4)[0] == 0, "the fifth partition's leader")
        same(delete(conn, topic)["errorCode"], 0)
        until(lambda: topic not in topic_names(conn), "the topic to go")
        same(delete(conn, topic)["errorCode"], 3, "deleting what is gone")
        same(produce(conn, topic, batch([b"v"]))["errorCode"], 3, "producing to what is gone")
        second = create(conn, topic)
        assert second != first, "a new topic has a new id"
        same(list_offset(conn, topic, -1), (0, -1, 0), "nothing of the old one is left")


def case_m6_kafka_topics_tool(bootstrap):
    clients.run("kafka-tools", bootstrap, "topics", name("m6"))
