"""Workloads of the Schema Registry, MQTT and the authorizer."""

import contextlib
import http.client
import itertools
import json
import uuid

import acls
import mqtt
import registry
import sasl
import wire
from http_api import Api
from test_mqtt import Device, read

from .nodes import USER
from .workload import PREFIX, Workload, require, require_equal, until


class Registry(Workload):
    """Two clients register through any node. Each schema keeps an id of its own."""

    def start(self):
        self.ids, self.numbers = {}, itertools.count()
        until("the first schema", self.register)
        for _ in range(2):
            self.repeat(self.register, 2)

    def call(self, cluster, node, method, path, body=None):
        api = Api(cluster[node], USER, context=cluster.context)
        headers = api.headers | {"Content-Type": registry.MEDIA_TYPE}
        try:
            with contextlib.closing(api.connect()) as connection:
                connection.request(method, "/registry" + path, body and json.dumps(body), headers)
                response = connection.getresponse()
                text = response.read()
        except http.client.HTTPException as error:
            raise ConnectionError(error) from error
        if response.status >= 500:
            raise ConnectionError(text)
        require(response.status == 200, f"{method} {path} on node {node}: {response.status} {text}")
        return json.loads(text)

    def register(self):
        number = next(self.numbers)
        subject = f"{self.topic}{number // 20}"
        schema = registry.record(**{f"field{number}": ("int", 0)})
        path, node = f"/subjects/{subject}/versions", self.cluster.any_node()
        found = self.call(self.cluster, node, "POST", path, {"schema": schema})["id"]
        require(found not in self.ids, f"the id {found} was given twice")
        self.ids[found] = (subject, schema)
        return True

    def progress(self):
        return {"schemas": len(self.ids)}

    def acknowledged(self):
        return dict(self.ids)

    def listed(self, cluster, node):
        found = []
        while page := self.call(cluster, node, "GET", f"/schemas?offset={len(found)}&limit=500"):
            found += page
        return [{one["id"]: (one["subject"], one["schema"]) for one in found}]

    def check_restored(self, cluster, acknowledged):
        for node in cluster:
            (found,) = until("the schemas", lambda node=node: self.listed(cluster, node))
            stored = map(found.get, acknowledged)
            require_equal(f"the schemas of {cluster[node].name}", stored, acknowledged.values())

    def check(self):
        self.check_restored(self.cluster, self.ids)

    def sabotage(self):
        self.call(self.cluster, 1, "DELETE", f"/subjects/{self.ids[min(self.ids)][0]}")


class SecuredDevice(Device):
    def open(self, node, timeout_s):
        port, login = self.cluster[node].mqtt["tls"], (USER, sasl.password_of(USER))
        link = mqtt.Connection(port, context=self.cluster.context, timeout_s=max(timeout_s, 10))
        link.send(mqtt.connect_packet(self.name, login=login, **mqtt.STORED))
        return link


class Mqtt(Workload):
    """Persistent sessions lose no message, and repeat none of QoS 2, which is also retained."""

    SETTINGS = {"ottla.mqtt.default.topic": PREFIX + "mqtt"}

    def start(self):
        self.cluster.create_topic(self.topic)
        self.subscriber = SecuredDevice(self.cluster, "subscriber", "#")
        self.publishers = {qos: SecuredDevice(self.cluster, f"qos{qos}") for qos in (1, 2)}
        self.counts = dict.fromkeys(self.publishers, 0)
        self.subscriber.move(2)
        self.spawn(self.readers, read, self.subscriber, self.stop_reading)
        for qos in self.publishers:
            self.spawn(self.writers, self.publish, qos)

    def publish(self, qos):
        device = self.publishers[qos]
        while not self.stop_writing.wait(0.3):
            device.publish(qos, retain=qos == 2)
            device.run_until(lambda: not device.outgoing)
            self.counts[qos] = device.count

    def progress(self):
        return {"published": min(self.counts.values()), "read": len(self.subscriber.received)}

    def is_drained(self):
        last = {(device.name, device.count - 1) for device in self.publishers.values()}
        return last <= set(self.subscriber.received)

    def acknowledged(self):
        return dict(self.counts)

    def check_messages(self, label, messages, counts):
        for qos, count in counts.items():
            numbers = [number for topic, number in messages if topic == f"qos{qos}"]
            found = numbers if qos == 2 else list(dict.fromkeys(numbers))
            require_equal(f"QoS {qos} in {label}", found, range(max(count, len(found))))

    def check_restored(self, cluster, acknowledged):
        for label, records in cluster.replicas(self.topic):
            messages = [(one["key"].decode(), int(one["value"])) for one in records]
            self.check_messages(label, messages, acknowledged)
        device = SecuredDevice(cluster, uuid.uuid4().hex, "qos2")
        device.run_until(lambda: device.received)
        device.link.drop()
        require(device.received[0][1] >= acknowledged[2] - 1, f"retained: {device.received}")

    def check(self):
        self.check_messages("the subscriber", self.subscriber.received, self.counts)
        self.check_restored(self.cluster, self.counts)

    def sabotage(self):
        SecuredDevice(self.cluster, "duplicate").link.publish("qos2", 0, qos=2)


class Acls(Workload):
    """A user without rights is denied by every node, also while it starts."""

    denials = 0

    def start(self):
        self.cluster.create_topic(self.topic)
        self.repeat(lambda: self.expect_denial(self.cluster, self.cluster.any_node()), 0.5)

    def expect_denial(self, cluster, node):
        with cluster.connect(node, user="guest") as client:
            error, _ = client.produce(self.topic, 0, wire.batch([b"denied"]))
        require(error == acls.TOPIC_DENIED, f"the guest got code {error} from node {node}")
        self.denials += 1

    def progress(self):
        return {"denials": self.denials}

    def check(self):
        for node in self.cluster:
            self.expect_denial(self.cluster, node)
        require_equal(self.topic, self.cluster.read(self.topic), [])

    def sabotage(self):
        with self.cluster.connect(1) as client:
            acls.grant(client, acls.acl("guest", acls.WRITE, acls.TOPIC, self.topic))
            until("the ACL", lambda: acls.described(client, principalFilter="User:guest"))
