"""Workloads that keep one topic for all their runs, for bench/compare and bench/shards."""

import json
import os
import subprocess
from abc import ABC, abstractmethod
from contextlib import ExitStack

from bench_wire import Wire, create
from brokers import Broker, BrokerError, running
from data_disk import DataDisk
from event_batches import write_batches
from setting import HERE, SHAPES, Setting, kafka_jars, measured
from thread_times import thread_shares, thread_times

VALUE_BYTES = 1000

Figures = dict[str, float]


class Workload(ABC):
    @abstractmethod
    def prepare(self, setting: Setting, broker: Broker) -> None:
        """Creates the topic and warms the broker; called once for each broker."""

    @abstractmethod
    def run(self, setting: Setting, broker: Broker, pair: int) -> Figures:
        """One measured run."""


def create_topic(broker: Broker, topic: str, partitions: int) -> None:
    with Wire(broker.port) as wire:
        create(wire, {topic: partitions})


def fill(setting: Setting, broker: Broker, topic: str, partitions: int, records: int) -> None:
    """Creates a topic with records of 1 kB in 256 kB batches."""
    create_topic(broker, topic, partitions)
    batching = SHAPES["big"]["load"]
    assert isinstance(batching, dict)
    setting.load(
        "produce", broker, topic, records=records, size=VALUE_BYTES, partitions=partitions,
        **batching,
    )


class TimedProducer(Workload):
    """A producer that prints "begin" and "end" around its counted time, then a line of JSON."""

    topic: str
    partitions: int
    kafka_warm_s = 12

    @abstractmethod
    def command(self, setting: Setting, broker: Broker, seconds: int) -> list[str]:
        """The command line for a counted time of `seconds`."""

    def prepare(self, setting: Setting, broker: Broker) -> None:
        create_topic(broker, self.topic, self.partitions)
        is_long = broker.name == "kafka" and not setting.options.quick
        self.produce(setting, broker, self.kafka_warm_s if is_long else 1)

    def produce(self, setting: Setting, broker: Broker, seconds: int) -> Figures:
        seen: Figures = {}
        cpu_s: Figures = {}
        command = self.command(setting, broker, seconds)
        with running(command, stdout=subprocess.PIPE, text=True) as load:
            for line in load.stdout:
                if line.startswith("{"):
                    seen = json.loads(line)
                else:
                    cpu_s[line.strip()] = broker.usage()[0]
        if load.returncode != 0:
            raise BrokerError(f"{broker.name}: the producer failed")
        return {**seen, "cpu_s": cpu_s["end"] - cpu_s["begin"]}

    def run(self, setting: Setting, broker: Broker, pair: int) -> Figures:
        disk = DataDisk(setting.home)
        before, threads = disk.settle(), thread_times(broker.pid)
        seen = self.produce(setting, broker, 2 if setting.options.quick else 3)
        return {
            "produce_records_per_s": seen["records"] / seen["seconds"],
            "produce_mb_per_s": seen["bytes"] / seen["seconds"] / 1e6,
            "produce_cpu_s_per_gb": seen["cpu_s"] / seen["bytes"] * 1e9,
            "records_per_cpu_s": seen["records"] / seen["cpu_s"],
            "broker_cores": seen["cpu_s"] / seen["seconds"],
            "client_cores": seen["client_cpu_s"] / seen["seconds"],
            **thread_shares(threads, thread_times(broker.pid)),
            **disk.amplification(before, seen["all_bytes"]),
        }


class PrebuiltRequests(TimedProducer):
    """sync_load.c with one record of 1 kB in a request."""

    def __init__(self, topic: str, partitions: int, connections: int, in_flight: int) -> None:
        self.topic, self.partitions = topic, partitions
        self.connections, self.in_flight = connections, in_flight

    def command(self, setting: Setting, broker: Broker, seconds: int) -> list[str]:
        numbers = (self.connections, self.partitions, VALUE_BYTES, 0.5, seconds, self.in_flight)
        return [setting.program("sync_load"), str(broker.port), self.topic, *map(str, numbers)]


class CompressedBatches(PrebuiltRequests):
    """sync_load.c with a different compressed batch of 100 events on each connection."""

    def __init__(self, codec: str) -> None:
        super().__init__(codec, partitions=12, connections=48, in_flight=5)
        self.codec = codec

    def command(self, setting: Setting, broker: Broker, seconds: int) -> list[str]:
        path = os.path.join(setting.home, self.codec + ".batches")
        if not os.path.exists(path):
            write_batches(path, self.codec, self.connections)
        return [*super().command(setting, broker, seconds), path]


class KeyedJava(TimedProducer):
    """Keyed.java: Kafka's Java producer with default settings."""

    topic = "keyed"

    def __init__(self, partitions: int) -> None:
        self.partitions = partitions

    def command(self, setting: Setting, broker: Broker, seconds: int) -> list[str]:
        jars = kafka_jars()
        if not os.path.exists(os.path.join(setting.home, "Keyed.class")):
            compiler = ["javac", "-proc:none", "-d", setting.home, "-cp", jars]
            subprocess.run([*compiler, os.path.join(HERE, "Keyed.java")], check=True)
        # Without the optimizing compiler, the client is warm in time and leaves the cores alone.
        java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xms512m"]
        java += ["-cp", f"{setting.home}:{jars}", "Keyed"]
        return [*java, broker.address, self.topic, "2", str(seconds)]


class Readers(Workload):
    """Several librdkafka consumers that read the same cached records at the same time."""

    TOPIC, PARTITIONS, RECORDS = "readers", 12, 300_000

    def __init__(self, count: int) -> None:
        self.count = count

    def records(self, setting: Setting) -> int:
        return self.RECORDS // (4 if setting.options.quick else 1)

    def prepare(self, setting: Setting, broker: Broker) -> None:
        fill(setting, broker, self.TOPIC, self.PARTITIONS, self.records(setting))
        self.read(setting, broker)

    def read(self, setting: Setting, broker: Broker) -> list[Figures]:
        command = [setting.program("load"), "consume", broker.address, self.TOPIC]
        command += [f"records={self.records(setting)}", f"partitions={self.PARTITIONS}"]
        with ExitStack() as stack:
            readers = [
                stack.enter_context(running(command, stdout=subprocess.PIPE))
                for _ in range(self.count)
            ]
            outputs = [reader.stdout.read() for reader in readers]
        if any(reader.returncode != 0 for reader in readers):
            raise BrokerError(f"{broker.name}: a consumer failed")
        return [json.loads(output) for output in outputs]

    def run(self, setting: Setting, broker: Broker, pair: int) -> Figures:
        seen, cpu_s, user_s = measured(broker, lambda: self.read(setting, broker))
        gb = sum(one["bytes"] for one in seen) / 1e9
        seconds = max(one["seconds"] for one in seen)
        return {
            "consume_cpu_s_per_gb": cpu_s / gb,
            "consume_user_cpu_s_per_gb": user_s / gb,
            "consume_records_per_s": sum(one["records"] for one in seen) / seconds,
            "client_cores": sum(one["client_cpu_s"] for one in seen) / seconds,
        }
