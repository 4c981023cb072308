"""A broker with many items of every kind, and the commands and routes whose work grows with them.

The test of round trips and `bench/sweep` share it. OPERATIONS run in their order, and the later
ones delete what the earlier ones need.
"""

import contextlib
import json
import os
import re
import shlex
import tempfile

import acls
import bulk
import mqtt
import rest_proxy
import wire
from client import NONE, PRODUCE, Client, batch, error_codes, produce_body, wait_for
from commands import run_ottla
from http_api import Api
from ottla import Broker
from transactional import TransactionalProducer

MAX_READ_PARTITIONS = 500  # of one request of the API
SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "ottla.shards": 2,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "share.coordinator.state.topic.num.partitions": 3,
    "group.streams.session.timeout.ms": 1800000,
    "group.streams.max.session.timeout.ms": 1800000,
}


def names(prefix, count):
    return [f"{prefix}{number:05}" for number in range(count)]


def call_all(client, api, version, requests):
    """Pipelines requests of a flexible version, and repeats them until none has an error."""
    left = list(requests)

    def is_done():
        failed = []
        for first in range(0, len(left), bulk.IN_FLIGHT):
            part = left[first : first + bulk.IN_FLIGHT]
            sent = [client.send(api, version, **fields) for fields in part]
            for one, correlation in zip(part, sent, strict=True):
                response = wire.decode_answer(api, version, client.answer(correlation)[1:])
                failed += [one] * any(error_codes(response))
        left[:] = failed
        return not left

    wait_for(api, is_done, 300)


class World:
    """Item number i is a topic t.., which the groups g.., s.. and app.. read, and so on. The topic
    `wide` has a partition for each."""

    def __init__(self, broker, proxy, folder, count):
        self.broker, self.proxy, self.folder, self.count = broker, proxy, folder, count
        self.api = Api(broker)
        self.topics = names("t", count)
        self.env = {
            **os.environ,
            "OTTLA_BOOTSTRAP_SERVER": broker.bootstrap,
            "OTTLA_SCHEMA_REGISTRY_URL": "http://{}:{}/registry".format(*self.api.address),
            "RPK_BROKERS": broker.bootstrap,
        }

    def add_records(self, client):
        shapes = [{"name": name, "numPartitions": 1} for name in self.topics]
        shapes.append({"name": "wide", "numPartitions": self.count})
        topics = [shape | {"replicationFactor": 1} for shape in shapes]
        response = client.call("CreateTopics", 7, topics=topics, timeoutMs=300_000)
        assert not any(error_codes(response)), response["topics"][:3]
        data = batch([b"one", b"two"])
        places = [(name, 0) for name in self.topics] + [("wide", i) for i in range(self.count)]
        for place in places[self.count - 1], places[-1]:
            client.wait_leader(*place)
        bodies = [produce_body(*place, data) for place in places]
        assert len(list(bulk.pipeline(client, PRODUCE, 3, bodies))) == len(places)

    def add_groups(self, client):
        def offsets(key, topic, **fields):
            return [{key: topic, "partitions": [fields]}]

        client.wait_coordinator("any")
        members = {"rebalanceTimeoutMs": 300000, "processId": "process", "memberId": "member"}
        members |= {"activeTasks": [], "standbyTasks": [], "warmupTasks": []}
        commits, starts, joins = [], [], []
        for number, topic in enumerate(self.topics):
            committed = offsets("name", topic, committedOffset=1, committedMetadata="")
            commits.append({"groupId": f"g{number:05}", "topics": committed})
            starts.append(
                {"groupId": f"s{number:05}", "topics": offsets("topicName", topic, startOffset=1)}
            )
            topology = {"subtopologies": [{"subtopologyId": "0", "sourceTopics": [topic]}]}
            joins.append({"groupId": f"app{number:05}", "topology": topology, **members})
        call_all(client, "OffsetCommit", 8, commits)
        call_all(client, "AlterShareGroupOffsets", 0, starts)
        call_all(client, "StreamsGroupHeartbeat", 0, joins)
        leaves = [{"groupId": one["groupId"], "memberId": "member"} for one in joins]
        call_all(client, "StreamsGroupHeartbeat", 0, [one | {"memberEpoch": -1} for one in leaves])
        client.wait_commit("of-wide", {("wide", i): 1 for i in range(self.count)})

    def fill(self):
        with Client(self.broker.port, 300) as client:
            self.add_records(client)
            self.add_groups(client)
            for number, name in enumerate(names("tx", self.count)):
                TransactionalProducer(client, name, 900000).send("wide", number, [b"open"])
            rights = [acls.acl(f"u{name}", acls.READ, acls.TOPIC, name) for name in self.topics]
            assert set(acls.create(client, rights)) == {NONE}
            limit = [{"key": "producer_byte_rate", "value": 1e9}]
            entities = [[{"entityType": "user", "entityName": name}] for name in self.topics]
            entries = [{"entity": entity, "ops": limit} for entity in entities]
            assert not any(error_codes(client.call("AlterClientQuotas", 1, entries=entries)))
        device = mqtt.connect(self.broker, "device")
        device.publish_all([(f"plant/{name}", "on") for name in self.topics], retain=True)
        device.disconnect()

    def file(self, name, content):
        path = os.path.join(self.folder, name)
        with open(path, "w") as file:
            file.write(content if isinstance(content, str) else json.dumps(content))
        return path

    def manifest(self, partitions, retention):
        user = {"passwordFile": self.file("password", "secret"), "mechanisms": ["SCRAM-SHA-256"]}
        read = {"resource": "topic", "operations": ["Read"]}
        shape = {"partitions": partitions, "config": {"retention.ms": retention}}
        settings = {"config": {"share.auto.offset.reset": "earliest"}}
        declared = names("a", self.count)
        content = {
            "topics": [{"name": name, **shape} for name in declared],
            "groups": [{"name": name, **settings} for name in declared],
            "users": [{"name": name, **user, "acls": [read | {"name": name}]} for name in declared],
        }
        return self.file("manifest.json", content)

    def placeholders(self):
        """The words that stand for lists and files in a command."""
        each = [{"topic": name, "partition": 0} for name in self.topics]
        places = {"replicas": [1], "log_dirs": [self.broker.data_dir]}
        return {
            **{f"{{{prefix}}}": lambda p=prefix: names(p, self.count) for prefix in "tgnr"},
            "{some g}": lambda: names("g", self.count)[::3],
            "{more g}": lambda: names("g", self.count)[1::3],
            "{manifest}": lambda: [self.manifest(1, "3d")],
            "{changed}": lambda: [self.manifest(2, "4d")],
            "{topics}": lambda: [self.file("t.json", {"version": 1, "topics": each})],
            "{plan}": lambda: [self.plan([one | places for one in each])],
            "{offsets}": lambda: [self.plan([one | {"offset": 1} for one in each])],
        }

    def plan(self, partitions):
        return self.file("plan.json", {"version": 1, "partitions": partitions})

    def run(self, operation):
        """The output of a command, or the body of a route's response. Either must succeed."""
        kind, _, rest = operation.partition(" ")
        if kind == "rest":
            path = rest.replace("{cluster}", self.proxy.cluster())
            return json.dumps(self.proxy.get(path))
        if kind.isupper():
            path, _, body = rest.partition(" ")
            some = ",".join(map(str, range(min(self.count, MAX_READ_PARTITIONS))))
            found = self.api.call(kind, path.replace("{some}", some), json.loads(body or "null"))
            assert found.get("complete", True) and not found.get("unsorted"), operation
            return json.dumps(found)
        known = self.placeholders()
        words = [one for w in shlex.split(operation) for one in known.get(w, lambda w=w: [w])()]
        server = ["--bootstrap-server", self.broker.bootstrap] * kind.startswith("kafka-")
        done = run_ottla(words[0], *server, *words[1:], env=self.env, status=None)
        assert done.returncode == 0 or kind == "doctor", (operation, done.stderr[:1000])
        assert not re.search("Error: .*failed", done.stdout), (operation, done.stdout[:1000])
        return done.stdout


@contextlib.contextmanager
def world(count, settings=None):
    with tempfile.TemporaryDirectory(prefix="ottla-items-") as folder:
        store = {"ottla.remote.url": f"file://{folder}/store"}
        broker = mqtt.enable(Broker(SETTINGS | store | (settings or {})))
        proxy = rest_proxy.add_to(broker)
        with broker:
            made = World(broker, proxy.wait(), folder, count)
            made.fill()
            yield made


READS = [
    "acl list",
    "client list",
    "client rates",
    "client slow",
    "client errors",
    "cluster status",
    "cluster changes",
    "cluster reassignments",
    "cluster balance",
    "consume wide -e --read-uncommitted",
    "consume {t} -e",
    "doctor",
    "export --no-schemas",
    "group list",
    "group describe of-wide",
    "group seek of-wide --to first --dry-run",
    "quota list",
    "scrub status",
    "topic list",
    "topic describe wide",
    "topic delete {t} --dry-run",
    "transaction list",
    "user list",
    "rpk topic list",
    "rpk topic describe wide -p",
    "rpk group list",
    "rpk group describe {g}",
    "rpk acl list",
    "kafka-acls --list",
    "kafka-configs --describe --entity-type topics",
    "kafka-configs --describe --entity-type users",
    "kafka-configs --describe --entity-type groups",
    "kafka-consumer-groups --list --state",
    "kafka-consumer-groups --describe --all-groups",
    "kafka-consumer-groups --describe --all-groups --members",
    "kafka-consumer-groups --reset-offsets --all-groups --all-topics --to-latest --dry-run",
    "kafka-get-offsets",
    "kafka-groups --list",
    "kafka-log-dirs --describe",
    "kafka-reassign-partitions --generate --topics-to-move-json-file {topics} --broker-list 1",
    "kafka-share-groups --describe --all-groups",
    "kafka-streams-groups --describe --all-groups --state",
    "kafka-streams-groups --reset-offsets --all-groups --all-input-topics --to-latest --dry-run",
    "kafka-topics --describe",
    "kafka-transactions list",
    "kafka-transactions find-hanging --broker-id 1 --max-transaction-timeout 0",
    "kafka-transactions find-hanging --topic wide",
    "GET /acls",
    "GET /balance",
    "GET /changes",
    "GET /clients",
    "GET /clients/applications",
    "GET /clients/errors",
    "GET /clients/slow",
    "GET /cluster",
    "GET /delayed",
    "GET /doctor",
    "GET /findings",
    "GET /groups?limit=100&details=true",
    "GET /groups?sort=lag",
    "GET /groups/of-wide",
    "GET /mqtt/clients",
    "GET /mqtt/retained",
    "GET /mqtt/sessions",
    "GET /quotas",
    "GET /reassignments",
    "GET /reassignments/plan",
    "GET /stats",
    "GET /topics?limit=100&details=true",
    "GET /topics/wide",
    "GET /topics/wide/groups",
    "GET /topics/wide/held",
    "GET /topics/wide/records?limit=1000&partition={some}",
    "GET /topics/wide/use",
    "GET /transactions?limit=100&details=true",
    "GET /users",
    "rest /topics",
    "rest /topics/wide/partitions",
    "rest {cluster}/acls",
    "rest {cluster}/brokers/1/partition-replicas",
    "rest {cluster}/consumer-groups",
    "rest {cluster}/topics",
    "rest {cluster}/topics/wide/partitions",
]
CHANGES = [
    "apply {manifest}",
    "apply {changed} --add-partitions",
    "backup create",
    "backup verify",
    "cluster elect",
    "group seek of-wide --to first --yes",
    'POST /groups/of-wide/reset {"to": "earliest"}',
    "POST /elections {}",
    "DELETE /groups/of-wide/offsets?topic=wide",
    "topic create {n}",
    "rpk topic create {r}",
    "rpk topic alter-config {r} --set retention.ms=86400000",
    "rpk topic add-partitions {r} --num 1",
    "kafka-topics --alter --topic n[0-9]+ --partitions 2",
    "kafka-leader-election --election-type preferred --all-topic-partitions",
    "kafka-reassign-partitions --execute --reassignment-json-file {plan} --throttle 1000000",
    "kafka-reassign-partitions --verify --reassignment-json-file {plan}",
    "kafka-delete-records --offset-json-file {offsets}",
    "group delete '{some g}' --yes",
    "rpk group delete '{more g}'",
    "kafka-consumer-groups --delete --all-groups",
    "kafka-share-groups --delete --all-groups",
    "topic delete {n}",
    "rpk topic delete -r r[0-9]+",
    "kafka-topics --delete --topic a[0-9]+",
]
OPERATIONS = READS + CHANGES
