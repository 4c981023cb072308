"""Fresh brokers with one topic: one or three, of Ottla, another build of it, or Kafka."""

import os
import shutil
import tempfile
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

import profiles
from brokers import Ottla, remove_journals
from cluster import Cluster
from failover_kafka import KafkaCluster
from setting import Setting
from workloads import create_topic

TOPIC = "sustained"


def add_options(arguments: ArgumentParser) -> None:
    arguments.add_argument("--baseline", metavar="PATH", help="another build of Ottla to compare")
    arguments.add_argument("--alone", action="store_true", help="do not run Kafka")
    arguments.add_argument(
        "--network-ms", type=float, default=0, help="a simulated round trip between three brokers"
    )


def names_of(options: Namespace) -> list[str]:
    return [
        "ottla",
        *([] if options.alone else ["kafka"]),
        *(["baseline"] if options.baseline else []),
    ]


@dataclass(frozen=True)
class Started:
    pids: list[int]
    leader_ports: list[int]


def binary(setting: Setting, name: str) -> str:
    return str(setting.options.baseline if name == "baseline" else setting.binary())


@contextmanager
def one_broker(setting: Setting, name: str, partitions: int) -> Iterator[Started]:
    home = os.path.join(setting.home, name)
    broker = (
        setting.kafka()
        if name == "kafka"
        else setting.own(Ottla(home, binary(setting, name), setting.overrides()))
    )
    broker.start()
    create_topic(broker, TOPIC, partitions)
    yield Started([broker.pid], [broker.port] * partitions)
    broker.wipe()


@contextmanager
def three_brokers(setting: Setting, name: str, partitions: int) -> Iterator[Started]:
    home = tempfile.tempdir = tempfile.mkdtemp(dir=setting.home)
    os.environ.update(OTTLA_BIN=binary(setting, name), OTTLA_LOG_DIR=home)
    own = setting.overrides()
    overrides = dict(one.split("=", 1) for one in own)
    cluster = KafkaCluster(home) if name == "kafka" else Cluster(3, overrides)
    ports = [cluster[node].port for node in cluster]
    with ExitStack() as stack:
        relay = setting.program("delay_relay")
        routes = stack.enter_context(profiles.network(relay, ports, setting.options.network_ms))
        for node in cluster:
            cluster[node].env = {**cluster[node].env, **setting.broker_env(), **routes}
        stack.enter_context(cluster)
        cluster.create_topic(TOPIC, partitions, 3, min_insync_replicas=2)
        leaders = [cluster.wait_leader(TOPIC, number) for number in range(partitions)]
        yield Started([cluster[n].pid for n in cluster], [cluster[n].port for n in leaders])
    shutil.rmtree(home)
    remove_journals(own)
