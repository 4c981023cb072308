"""Fresh brokers with one topic: one or three, of Ottla, another build of it, or Kafka."""

import os
import shutil
import tempfile
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

import profiles
from brokers import Ottla, free_port, remove_journals
from certificate import Store
from cluster import Cluster
from failover_kafka import KafkaCluster
from setting import Setting
from workloads import create_topic

TOPIC = "sustained"
SYNCED_KAFKA = "kafka_synced"
KAFKAS = ("kafka", SYNCED_KAFKA)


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
    client_port: int  # of one broker, with TLS if they have it


def tls_settings(store: Store | None, listeners: str, port: int) -> list[str]:
    """Adds an SSL listener on `port`, which the brokers use among themselves too."""
    if store is None:
        return []
    listeners += f",SSL://127.0.0.1:{port}"
    return [
        "listeners=" + listeners,
        "advertised.listeners=" + listeners,
        "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL",
        "inter.broker.listener.name=SSL",
        "ssl.keystore.type=PEM",
        "ssl.keystore.location=" + store.keys,
        "ssl.truststore.type=PEM",
        "ssl.truststore.location=" + store.certificate,
    ]


def kafka_listeners(port: int) -> str:
    """Those of setup-kafka.sh."""
    return f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 10000}"


def kafka_env(name: str, settings: Sequence[str]) -> dict[str, str]:
    syncs = ["log.flush.interval.messages=1"] if name == SYNCED_KAFKA else []
    return {"KAFKA_EXTRA": ";".join([os.environ.get("KAFKA_EXTRA", ""), *syncs, *settings])}


def binary(setting: Setting, name: str) -> str:
    return str(setting.options.baseline if name == "baseline" else setting.binary())


@contextmanager
def one_broker(
    setting: Setting,
    name: str,
    partitions: int,
    settings: Sequence[str] = (),
    store: Store | None = None,
) -> Iterator[Started]:
    tls_port = free_port()
    if name in KAFKAS:
        broker = setting.kafka()
        tls = tls_settings(store, kafka_listeners(broker.port), tls_port)
        broker.env |= kafka_env(name, [*settings, *tls])
    else:
        broker = setting.own(Ottla(os.path.join(setting.home, name), binary(setting, name)))
        tls = tls_settings(store, "PLAINTEXT://" + broker.address, tls_port)
        broker.overrides = [*settings, *tls, *setting.overrides()]
    broker.start()
    create_topic(broker, TOPIC, partitions)
    yield Started([broker.pid], [broker.port] * partitions, tls_port if store else broker.port)
    broker.wipe()


@contextmanager
def three_brokers(
    setting: Setting,
    name: str,
    partitions: int,
    settings: Sequence[str] = (),
    store: Store | None = None,
) -> Iterator[Started]:
    home = tempfile.tempdir = tempfile.mkdtemp(dir=setting.home)
    os.environ.update(OTTLA_BIN=binary(setting, name), OTTLA_LOG_DIR=home)
    own = setting.overrides()
    cluster = KafkaCluster(home) if name in KAFKAS else Cluster(3)
    tls_ports = {node: free_port() for node in cluster}
    ports = [*(cluster[node].port for node in cluster), *tls_ports.values()]
    with ExitStack() as stack:
        relay = setting.program("delay_relay")
        routes = stack.enter_context(profiles.network(relay, ports, setting.options.network_ms))
        for node in cluster:
            broker = cluster[node]
            broker.env = {**broker.env, **setting.broker_env(), **routes}
            if name in KAFKAS:
                tls = tls_settings(store, kafka_listeners(broker.port), tls_ports[node])
                broker.env |= kafka_env(name, [*settings, *tls])
            else:
                tls = tls_settings(store, broker.overrides["listeners"], tls_ports[node])
                broker.overrides.update(one.split("=", 1) for one in (*settings, *tls, *own))
        stack.enter_context(cluster)
        cluster.create_topic(TOPIC, partitions, 3, min_insync_replicas=2)
        leaders = [cluster.wait_leader(TOPIC, number) for number in range(partitions)]
        yield Started(
            [cluster[node].pid for node in cluster],
            [cluster[node].port for node in leaders],
            tls_ports[1] if store else cluster[1].port,
        )
    shutil.rmtree(home)
    remove_journals(own)
