#!/usr/bin/env python3
"""All services of a node share one part of ottla.memory.bytes, and none starves another."""

import http.client
import itertools
import json
import os
import sys
import threading
import time
from collections import Counter
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from contextlib import ExitStack, closing
from functools import partial

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import mqtt
import registry
import rest_proxy
import tiering
from client import NONE, Client, batch, wait_for
from hostile import MIB
from large_batches import zero_batch
from mirroring import Mirror
from ottla import Broker, free_port

CONTAINER = 512 * MIB
BUDGET = CONTAINER // 2  # enough, as no client leaves state here
PORTS = 4  # of the registry and of the proxy, beside the HTTP listener
METRIC = "ottla_service_memory_bytes"
ROUNDS = 8  # of the slowest load; the others go on until then
LOAD_MAX_S = 240
SLOW_READER_S = 3
PAUSE_S = 0.5  # between a client's rounds; bounds the data that the test writes
SCHEMAS = 60  # of 500 kB
BATCH = zero_batch(10**6)
LOG_BATCHES = 48  # in each of the four partitions that are read
TEXTS = [{"topic": "text", "partition": n} for n in range(4)]
OBJECTS = 70000  # in a record, which is large once parsed


def request(port, method, path, body=None, media="application/json"):
    """The JSON of a response that is read late, or None after a retriable error."""
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=120)) as connection:
        connection.request(method, path, body, {"Content-Type": media, "Accept": media})
        response = connection.getresponse()
        if response.length > MIB:
            time.sleep(SLOW_READER_S)
        text = response.read()
        is_retriable = response.status == 503 or text.startswith(b'{"error_code":50003')
        assert response.status == 200 or is_retriable, (path, response.status, text)
        assert response.status == 200 or b"seek past" not in text, text
        return json.loads(text) if response.status == 200 else None


class Node:
    """A broker with every service. One round of a load returns whether it was served."""

    def __init__(self, stack, start=None, budget=BUDGET):
        """`start` makes the running broker from its settings. The state is scaled to the budget."""
        self.budget = min(budget, BUDGET)
        objects = b",".join([b"{}"] * (OBJECTS * self.budget // BUDGET))
        self.objects = b'{"records":[{"value":[' + objects + b"]}]}"
        self.schemas = SCHEMAS * self.budget // BUDGET
        store = stack.enter_context(tiering.directory())
        self.registries = [free_port() for _ in range(PORTS)]
        self.proxies = [free_port() for _ in range(PORTS)]
        settings = {
            "ottla.memory.bytes": BUDGET,
            "ottla.shards": 2,
            "ottla.schema.registry.listener": ",".join(f"127.0.0.1:{p}" for p in self.registries),
            rest_proxy.LISTENER: ",".join(f"127.0.0.1:{p}" for p in self.proxies),
            "remote.log.storage.system.enable": "true",
            "remote.log.manager.task.interval.ms": 100,
            "log.retention.check.interval.ms": 1000,
            "log.segment.delete.delay.ms": 0,
        }
        settings |= store.settings | rest_proxy.QUICK_GROUPS
        self.source = stack.enter_context(Broker())
        self.broker = start(settings) if start else stack.enter_context(mqtt.mqtt_broker(settings))
        self.http = metrics.address(self.broker)[1]
        self.turns = itertools.count()
        self.ends = Counter()

    def fill_logs(self):
        tiered = {"remote_storage_enable": "true", "local_retention_bytes": 1}
        with Client(self.broker.port) as client, Client(self.source.port) as source:
            client.create_topic("plain", 4, retention_bytes=32 * MIB, segment_bytes=16 * MIB)
            client.create_topic("tiered", 4, segment_bytes=16 * MIB, **tiered)
            client.create_topic("posted")
            client.create_topic("text", len(TEXTS))
            source.create_topic("mirrored", 4)
            for n in range(4 * LOG_BATCHES):
                assert client.produce("tiered", n % 4, BATCH)[0] == NONE
            text = batch([json.dumps("x" * 900000).encode()])
            for n in range(2 * len(TEXTS)):
                assert client.produce("text", n // 2, text)[0] == NONE
        wait_for(
            "the removal of local segments",
            lambda: min(self.offsets("tiered", tiering.EARLIEST_LOCAL)) >= 32,
            60,
        )
        Mirror(self.broker).create(self.source)

    def fill_state(self):
        """Schemas, consumer instances, and as many retained messages as MQTT alone may have."""
        schemas = registry.of_broker(self.broker)
        for n in range(self.schemas):
            schema = {"type": "record", "name": f"R{n}", "doc": "x" * 500000, "fields": []}
            schemas.register(f"s{n}", registry.compact(schema))
        proxy = rest_proxy.Proxy(self.proxies[0]).wait()
        count = 200 * self.budget // BUDGET
        self.instances = [rest_proxy.Instance(proxy, f"g{n}") for n in range(count)]
        for instance in self.instances:
            instance.post("/assignments", partitions=TEXTS)
        device = mqtt.connect(self.broker)
        for n in range(self.budget // 8 // 10**6):
            device.publish(f"r/{n}", bytes(10**6), retain=True)
        if self.broker.overrides.get("ottla.memory.bytes") == BUDGET:
            device.publish("r/more", bytes(10**6), retain=True, reason=mqtt.QUOTA)
        self.stalled = [mqtt.subscriber(self.broker, "big", options=0) for _ in range(20)]

    def produce(self, topic, count=1):
        with Client(self.broker.port, 120) as client:
            partition = next(self.turns) % 4
            for _ in range(count):
                assert client.produce(topic, partition, BATCH)[0] == NONE
        return True

    def fetch(self, topic, partition):
        with Client(self.broker.port, 120) as client:
            start = client.list_offset(topic, partition, tiering.EARLIEST)[2]
            offset = start + (next(self.turns) % 32 if topic == "tiered" else 0)
            return bool(client.fetch(topic, partition, offset, max_wait_ms=2000).records)

    def upload(self):
        self.produce("tiered", 8)
        return self.has_grown("tiered", tiering.LATEST_TIERED)

    def mirror(self):
        with Client(self.source.port, 120) as source:
            for n in range(4):
                assert source.produce("mirrored", n, BATCH)[0] == NONE
        return self.has_grown("mirrored", -1)

    def offsets(self, topic, which):
        with Client(self.broker.port, 120) as client:
            return [tiering.list_offset(client, topic, which, n)["offset"] for n in range(4)]

    def has_grown(self, topic, which):
        end = sum(self.offsets(topic, which))
        before, self.ends[topic] = self.ends.get(topic, end), end
        return end > before

    def api_write(self):
        return request(self.http, "POST", "/api/v1/topics/posted/records", self.objects)

    def api_read(self):
        return request(self.http, "GET", "/api/v1/topics/text/records?offset=0")

    def list_schemas(self, port, prefix=""):
        found = request(port, "GET", prefix + "/schemas", media=registry.MEDIA_TYPE)
        assert found is None or len(found) == self.schemas
        return found

    def proxy_write(self, port):
        return request(port, "POST", "/topics/posted", self.objects, rest_proxy.media_type("json"))

    def proxy_read(self, port, number):
        path, media = self.instances[number].path, rest_proxy.media_type
        start = json.dumps({"offsets": [one | {"offset": 0} for one in TEXTS]})
        rest_proxy.Proxy(port).send("POST", path + "/positions", start.encode())
        return request(port, "GET", path + "/records", media=media("json"))

    def publish(self):
        """A large message reaches its subscriber, beside one for the stalled subscribers."""
        topic = f"device/{next(self.turns)}"
        device = mqtt.subscriber(self.broker, topic)
        device.publish("big", bytes(500000))
        device.publish(topic, bytes(500000))
        assert len(device.message().payload) == 500000
        device.drop()
        return True

    def loads(self):
        """{name: the function of each of its clients}"""
        lists = [partial(self.list_schemas, port) for port in self.registries]
        lists.append(partial(self.list_schemas, self.http, "/registry"))
        readers = enumerate(self.proxies * 2)
        return {
            "Produce": [partial(self.produce, "plain")] * 8,
            "Fetch": [partial(self.fetch, "plain", 0)],
            "uploads": [self.upload],
            "remote reads": [partial(self.fetch, "tiered", n) for n in range(4)],
            "mirror": [self.mirror],
            "MQTT": [self.publish] * 4,
            "API writes": [self.api_write],
            "API reads": [self.api_read] * 2,
            "registry": lists * 3,
            "proxy writes": [partial(self.proxy_write, port) for port in self.proxies],
            "proxy reads": [partial(self.proxy_read, port, number) for number, port in readers],
        }


def run_together(node):
    """Runs all loads until each has been served ROUNDS times. Returns the peak use of services."""
    loads, served, peaks, is_over = node.loads(), Counter(), Counter(), threading.Event()

    def repeat(name, function):
        while not is_over.is_set():
            is_served = bool(function())
            served[name] += is_served
            is_over.wait(PAUSE_S)

    clients = [(name, one) for name, functions in loads.items() for one in functions]
    end = time.monotonic() + LOAD_MAX_S
    with ThreadPoolExecutor(len(clients)) as pool:
        running = [pool.submit(repeat, *client) for client in clients]
        try:
            while min(served[name] for name in loads) < ROUNDS:
                assert time.monotonic() < end, f"a load makes no progress: {served}"
                for failed in wait(running, 0.2, FIRST_EXCEPTION).done:
                    failed.result()
                for labels, used in metrics.Scrape(node.broker).select(METRIC):
                    peaks[labels["service"]] = max(peaks[labels["service"]], used)
        finally:
            is_over.set()
    for one in running:
        one.result()
    print("served", dict(served), "MiB", {name: used // MIB for name, used in peaks.items()})
    return peaks


@cases.tag("slow")
def test_every_service_under_load_fits_a_container_of_512_mib():
    with ExitStack() as stack:
        node = Node(stack)
        node.fill_logs()
        node.fill_state()
        print("before the load:", node.broker.memory_bytes() // MIB, "MiB")
        peaks = run_together(node)
        peak = node.broker.memory_bytes()
        assert peak < CONTAINER, f"peak {peak // MIB} MiB"
        for name in ("schema_registry", "rest_proxy", "mqtt", "remote_store"):
            assert peaks[name] > 8 * MIB, peaks
        for name in ("http_api", "schema_registry", "mirror"):  # these keep nothing while idle
            wait_for(name, lambda n=name: metrics.Scrape(node.broker).total(METRIC, service=n) == 0)
        return f"peak {peak // MIB} MiB"


@cases.tag("slow")
def test_twenty_rest_bodies_at_the_limit_fit_the_budget():
    line = json.dumps({"value": "x" * 275}).encode()
    count = 64 * MIB // (len(line) + 1) - 1
    body = (b'{"records":[' + b",".join([line] * count) + b"]}").ljust(64 * MIB)
    settings = {"ottla.memory.bytes": 512 * MIB, "ottla.shards": 2, "compression.type": "lz4"}
    with rest_proxy.in_broker(settings) as (broker, proxy), ThreadPoolExecutor(20) as pool:

        def post(_):
            with closing(proxy.begin("POST", "/topics/t", body, "json")) as connection:
                response = connection.getresponse()
                return response.status, response.read().count(b'"error":null')

        results = Counter(pool.map(post, range(20)))
        peak = broker.memory_bytes()
        assert results[200, count] > 0 and set(results) <= {(200, count), (503, 0)}, results
        with Client(broker.port) as client:
            assert client.list_offset("t", 0)[2] == results[200, count] * count
        assert peak < 512 * MIB, f"peak {peak // MIB} MiB"
        return f"peak {peak // MIB} MiB, {results[200, count]} stored"


if __name__ == "__main__":
    cases.main("limits", globals())
