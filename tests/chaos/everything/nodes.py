"""A cluster with TLS, SASL and ACLs on every listener, and its clients."""

import contextlib
import json
import random
import select
import subprocess
from collections import defaultdict
from pathlib import Path

import acls
import metrics
import mqtt
import sasl
import tiering
from client import RETRIABLE, Client
from cluster import Cluster
from http_api import Api
from ottla import BINARY, SANITIZER, Broker
from pipeline import read_committed
from secured import jaas
from worker import PATIENCE

from .workload import PREFIX, require, until

USER, MECHANISM = "app", "SCRAM-SHA-256"
OFFSET_NOT_AVAILABLE = 78
PASSWORDS = {f"user_{name}": sasl.password_of(name) for name in ("node", "admin", "guest")}
LOGINS = {
    "plain": jaas("PLAIN", username="node", password=sasl.password_of("node"), **PASSWORDS),
    MECHANISM.lower(): jaas(MECHANISM),
}
SETTINGS = {
    **tiering.SETTINGS,
    **acls.AUTHORIZER,
    "super.users": "User:node;User:admin",
    "listener.security.protocol.map": "SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL",
    "inter.broker.listener.name": "SASL_SSL",
    "ottla.http.listener.name": "SASL_SSL",
    "sasl.enabled.mechanisms": f"PLAIN,{MECHANISM}",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    **{
        f"listener.name.{listener}.{mechanism}.sasl.jaas.config": login
        for listener in ("sasl_ssl", "controller")
        for mechanism, login in LOGINS.items()
    },
    "auto.create.topics.enable": "false",
    "remote.log.manager.task.interval.ms": 500,
    "ottla.shards": 2,
    "ottla.node.silent.ms": 1500,
    "journal.size.bytes": 32 << 20,
}


class CommandFailed(OSError):
    """Like a lost connection, this is expected during a fault."""


class PooledClient(Client):
    """Returns to its pool after a block without an error; handshakes are slow under ASan."""

    def is_closed(self):
        poller = select.poll()
        poller.register(self.socket, select.POLLIN)
        return bool(poller.poll(0))

    def __exit__(self, kind, *_):
        if kind is None:
            self.pool.append(self)
        else:
            self.close()


class Node(Broker):
    def wait_ready(self, timeout_s=None):
        until(f"the port of {self.name}", lambda: not self.alive() or mqtt.accepts(self.port))
        self.check_alive()
        return self

    def check_alive(self):
        if self.process is not None and not self.alive():
            self.fail(f"exited with status {self.process.returncode}")


class SecuredCluster(Cluster):
    def __init__(self, count, authority, name, settings):
        stores = {
            "ssl.keystore.location": authority.issue(name).pem,
            "ssl.truststore.location": authority.certificate,
            "ottla.remote.url": f"file://{authority.folder}/{name}-store",
        }
        super().__init__(
            count, SETTINGS | stores | settings, env=tiering.NO_AWS, name=name, kind=Node
        )
        self.authority, self.context = authority, authority.client_context()
        self.pools = defaultdict(list)
        self.store = tiering.Directory(f"{authority.folder}/{name}-store")
        for node in self.nodes.values():
            mqtt.enable(node, "tls")
            listeners = node.overrides["listeners"].replace("PLAINTEXT", "SASL_SSL")
            node.overrides |= {"listeners": listeners, "ottla.audit.log": node.log_path + ".audit"}
        self.properties = Path(authority.folder, f"{name}.properties")
        login = jaas("PLAIN", username="admin", password=sasl.password_of("admin"))
        self.properties.write_text(
            f"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config={login}\n"
            f"ssl.truststore.location={authority.certificate}\n"
        )

    def any_node(self):
        return random.choice(list(self))

    def connect(self, node=None, timeout_s=10.0, user="admin"):
        node = node or self.any_node()
        pool = self.pools[node, user, timeout_s]
        with contextlib.suppress(IndexError):
            while (client := pool.pop()).is_closed():
                client.close()
            return client
        client = PooledClient(self[node].port, timeout_s)
        client.pool = pool
        client.socket = self.context.wrap_socket(client.socket, server_hostname="localhost")
        response = sasl.log_in(client, user, mechanism=MECHANISM if user == USER else "PLAIN")
        assert response["errorCode"] == 0, f"the login of {user} on node {node}: {response}"
        return client

    def connect_leader(self, topic, partition):
        # Each request to a paused node would wait for its timeout.
        node = random.choice([one for one in self if one not in self.paused] or list(self))
        entry = self.partition(node, topic, partition)
        if entry is None or entry["leaderId"] not in self.nodes:
            raise ConnectionError(f"no leader of {topic}-{partition}")
        return self.connect(entry["leaderId"], user=USER)

    def add_user(self):
        """The workloads' user, who may use the names that start with PREFIX."""
        kinds = (acls.TOPIC, acls.GROUP, acls.TRANSACTIONAL_ID)
        rights = [acls.acl(USER, acls.ALL, kind, PREFIX, acls.PREFIXED) for kind in kinds]
        with self.connect() as client:
            credential = sasl.upsertion(USER, sasl.password_of(USER), MECHANISM)
            assert sasl.alter_users(client, [credential]) == {USER: 0}
            acls.grant(client, *rights)

    def client_settings(self):
        """For librdkafka."""
        return PATIENCE | {
            "bootstrap.servers": self.bootstrap,
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": self.authority.certificate,
            "sasl.mechanism": MECHANISM,
            "sasl.username": USER,
            "sasl.password": sasl.password_of(USER),
            "socket.timeout.ms": 10000,
            "topic.metadata.refresh.interval.ms": 5000,
            "reconnect.backoff.ms": 200,
            "reconnect.backoff.max.ms": 1000,
            "log_level": 2,
        }

    def command(self, *words, config="--command-config"):
        command = [BINARY, *map(str, words), "-b", self.bootstrap, config, self.properties]
        done = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)
        assert done.returncode in (0, 1) and not SANITIZER.search(done.stderr), done
        if done.returncode:
            raise CommandFailed(f"{words}: {done.stderr.strip()}")
        return json.loads(done.stdout) if "--json" in words else done.stdout

    def metrics(self, node):
        """{name: the sum of its series}"""
        status, text = Api(self[node], "admin", context=self.context).fetch("/metrics")
        if status != 200:
            raise ConnectionError(f"status {status} for the metrics of node {node}")
        sums = defaultdict(float)
        for sample in filter(None, map(metrics.SAMPLE.fullmatch, text.splitlines())):
            sums[sample[1]] += float(sample["value"])
        return dict(sums)

    def coordinator(self, group):
        with self.connect() as client:
            response = client.call("FindCoordinator", 1, key=group, keyType=0)
        if response["errorCode"]:
            raise ConnectionError(f"no coordinator of {group}: {response}")
        return self.connect(response["nodeId"], user=USER)

    def committed(self, group, topic, partitions):
        def attempt():
            parts = [(topic, partition) for partition in range(partitions)]
            with self.coordinator(group) as client:
                found = client.committed(group, parts)
            is_valid = found and not any(error for _, error in found.values())
            return is_valid and [max(found[part][0], 0) for part in parts]

        return until(f"the offsets of {group}", attempt)

    def read(self, topic, partition=0, node=None):
        """The committed records of a replica, by default the leader."""
        return read_committed(Replica(self, topic, partition, node), topic, partition)

    def replicas(self, topic, partition=0):
        """(label, records) of each replica."""
        for node in self.partition(1, topic, partition)["replicaNodes"]:
            yield f"{topic}-{partition} on node {node}", self.read(topic, partition, node)


class Replica:
    """A client for Fetch that waits until the replica has what its leader had at the start."""

    def __init__(self, cluster, topic, partition, node):
        self.cluster, self.place, self.node = cluster, (topic, partition), node
        (self.end,) = until(f"the end of {self.place}", self.find_end)

    def connect(self, node=None):
        if node is None:
            return self.cluster.connect_leader(*self.place)
        return self.cluster.connect(node, user=USER)

    def find_end(self):
        with self.connect() as client:
            error, _, end = client.list_offset(*self.place)
        return not error and [end]

    def call(self, api, version, **fields):
        offset = fields["topics"][0]["partitions"][0]["fetchOffset"]
        what = f"offset {offset} of {self.place} on node {self.node or '(leader)'}"
        fields |= {"maxWaitMs": 1000 if offset < self.end else 0, "minBytes": 1}

        def attempt():
            with self.connect(self.node) as client:
                response = client.call(api, version, **fields)
            part = response["responses"][0]["partitions"][0]
            require(part["errorCode"] in RETRIABLE | {0, OFFSET_NOT_AVAILABLE}, f"{what}: {part}")
            if part["errorCode"] or (offset < self.end and not part["records"]):
                raise ConnectionError(part)
            return response

        return until(what, attempt)
