"""Clients with default settings that run in threads, and note what was acknowledged."""

import http.client
import itertools
import threading

import confluent_kafka as kafka
import metrics
import mqtt
import registry
from client import until
from rest_proxy import Proxy

AWAY = (OSError, EOFError, AssertionError, http.client.HTTPException)


class Running:
    """Calls `step` with rising numbers. `acked` has what must not be lost."""

    def __init__(self, cluster, topic):
        self.cluster, self.topic, self.acked, self.errors = cluster, topic, [], []
        self.settings = {"bootstrap.servers": cluster.bootstrap, "log_level": 0}
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def run(self):
        try:
            self.open()
            for number in itertools.takewhile(
                lambda _: not self.is_over.wait(0.02), itertools.count()
            ):
                self.step(number)
            self.close()
        except Exception as error:  # the case reports it
            self.errors.append(error)

    def open(self):
        pass

    def close(self):
        pass

    def node(self, number):
        return self.cluster[number % len(self.cluster) + 1]

    def wait_more(self, count=3):
        wanted = len(self.acked) + count
        until(f"{type(self).__name__}", lambda: self.errors or len(self.acked) >= wanted)
        assert not self.errors, self.errors

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, kind, *_):
        self.is_over.set()
        self.thread.join(120 if kind is None else 0)
        assert kind is not None or not (self.errors or self.thread.is_alive())


class Producer(Running):
    """Creates its topic by using it. The values are numbers, and the keys their last digits."""

    def __init__(self, cluster, topic, first=0, **properties):
        super().__init__(cluster, topic)
        self.settings |= {key.replace("_", "."): value for key, value in properties.items()}
        self.first, self.failed = first, []

    def open(self):
        self.producer = kafka.Producer(self.settings)

    def delivered(self, error, message):
        (self.failed if error else self.acked).append(message.value())

    def step(self, number):
        value = b"%d" % (self.first + number)
        self.producer.produce(self.topic, value, value[-1:], on_delivery=self.delivered)
        self.producer.poll(0)

    def close(self):
        assert self.producer.flush(100) == 0


class Transactions(Running):
    def open(self):
        self.producer = kafka.Producer(self.settings | {"transactional.id": self.topic})
        self.producer.init_transactions(100)

    def step(self, number):
        self.producer.begin_transaction()
        self.producer.produce(self.topic, b"%d" % number)
        try:
            self.producer.commit_transaction(100)
            self.acked.append(b"%d" % number)
        except kafka.KafkaException as error:
            assert error.args[0].txn_requires_abort(), error
            self.producer.abort_transaction(100)


class Group(Running):
    """Commits offset 1, 2, 3 of partition 0; `acked` has those."""

    def open(self):
        self.consumer = kafka.Consumer(self.settings | {"group.id": "billing"})

    def step(self, number):
        try:
            offsets = [kafka.TopicPartition(self.topic, 0, number + 1)]
            if self.consumer.commit(offsets=offsets, asynchronous=False)[0].error is None:
                self.acked.append(number + 1)
        except kafka.KafkaException:
            return

    def close(self):
        self.consumer.close()


class Consumer(Running):
    """A member of a group that commits by itself; `acked` has the values that it has read."""

    def open(self):
        settings = {"group.id": "billing", "auto.offset.reset": "earliest"}
        self.consumer = kafka.Consumer(self.settings | settings)
        self.consumer.subscribe([self.topic])

    def step(self, _):
        self.acked += [one.value() for one in self.consumer.consume(500, 0.1) if not one.error()]

    def close(self):
        self.consumer.close()


class Queue(Running):
    """A share consumer that accepts each record."""

    def open(self):
        self.consumer = kafka.ShareConsumer(self.settings | {"group.id": "workers"})
        self.consumer.subscribe([self.topic])

    def step(self, _):
        try:
            self.acked += [one.value() for one in self.consumer.poll(0.2) if not one.error()]
        except kafka.KafkaException:
            return

    def close(self):
        self.consumer.close()


class Requests(Running):
    """Sends each request to the next node. One that fails is not acknowledged."""

    def step(self, number):
        try:
            self.acked.append(self.request(self.node(number), number))
        except AWAY:
            return


class Schemas(Requests):
    def request(self, node, number):
        client = registry.Registry(metrics.address(node)[1], "/registry")
        schema = registry.record(f"R{number}", id="int")
        return client.register(f"s{number}", schema), schema


class Rest(Requests):
    def request(self, node, number):
        Proxy(node.rest_port).produce(self.topic, number)
        return b"%d" % number


class Devices(Requests):
    def request(self, node, number):
        device = mqtt.connect(node)
        try:
            device.publish("plant/line", str(number))
        finally:
            device.drop()
        return b"%d" % number
