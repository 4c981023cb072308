#!/usr/bin/env python3
"""With default settings, a broker survives all floods at once under Docker's limit on memory."""

import contextlib
import os
import re
import sys
import tempfile
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import docker_engine
import engine  # puts tests/lib on the path
from docker_engine import Service, docker

sys.path.insert(0, os.path.join(engine.HERE, "..", "limits"))

import floods
import test_service_memory as services
from test_client_memory import SETTINGS, Ordinary

import bulk
import cases
import metrics
import mqtt
from certificates import Authority
from client import wait_equal
from cluster import Cluster
from ottla import Broker, free_port

MIB = 1 << 20


class Contained(Broker):
    """With `limit_mib`, it runs in a container on the test's network, and sees its files."""

    limit_mib = None
    start_timeout_s = stop_timeout_s = 120
    service = Service("limited", 0, 0)

    def command(self):
        words = super().command()
        if self.limit_mib is None:
            return words
        limits = docker_engine.limits(self.limit_mib, 1)
        folder = tempfile.gettempdir()
        docker("rm", "--force", self.service.container, check=False)
        return [
            *("env", *(f"{key}={value}" for key, value in docker_engine.programs().items())),
            *("docker", "run", "--pull=never", "--network=host", "--user=0", "--no-healthcheck"),
            *(f"--name={self.service.container}", f"--volume={folder}:{folder}"),
            *(f"--memory={limits['mem_limit']}", f"--memory-swap={limits['memswap_limit']}"),
            *("--ulimit=nofile=20000", "--entrypoint=/usr/bin/ottla", engine.IMAGE, *words[1:]),
        ]

    def kill9(self):
        docker("kill", self.service.container)
        self.process.wait()
        self.process = None

    def memory_bytes(self, field="VmHWM"):
        status = docker("exec", self.service.container, "cat", "/proc/1/status")
        return int(re.search(rf"{field}:\s*(\d+)", status)[1]) << 10


def start(stack, limit_mib, settings):
    """Node 1 has the limit, and leads all coordinators. Also returns its TLS listener."""
    docker_engine.start()
    stack.callback(docker, "rm", "--force", Contained.service.container, check=False)
    authority, port = Authority(stack.enter_context(tempfile.TemporaryDirectory())), free_port()
    single = {"offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1}
    common = SETTINGS | single | {"transaction.state.log.min.isr": 1}
    cluster = Cluster(2, common, {1: settings, 2: metrics.listener()}, voters=1, kind=Contained)
    first = mqtt.enable(cluster[1])
    first.limit_mib = limit_mib
    first.overrides["listeners"] += f",SSL://127.0.0.1:{port}"
    first.overrides["ssl.keystore.type"] = "PEM"
    first.overrides["ssl.keystore.location"] = authority.issue("broker").pem
    for node in cluster:
        stack.callback(cluster[node].close)
    cluster.start(1)
    with cluster.connect(1) as client:
        client.wait_coordinator("g")
        client.wait_coordinator("t", floods.TRANSACTION_KEY)
    return cluster, (port, authority.client_context())


def keep_loading(node, is_over, served):
    """A flood may make a service reject its load, but the load goes on."""

    def repeat(name, function):
        while not is_over.wait(services.PAUSE_S):
            with contextlib.suppress(AssertionError, OSError):
                served[name] += bool(function())

    loads = [(name, one) for name, functions in node.loads().items() for one in functions]
    threads = [threading.Thread(target=repeat, args=load) for load in loads]
    for thread in threads:
        thread.start()
    return threads


def flood_all(cluster, stack, amount, tls):
    """The broker closes connections that read nothing, which may end a flood early."""
    cluster.create_on("unread", *[[1]] * 8)

    def run(make):
        with contextlib.suppress(ConnectionError):
            make(stack.enter_context(floods.Flood(cluster, amount, tls)))

    with ThreadPoolExecutor(len(floods.KINDS)) as pool:
        list(pool.map(run, floods.KINDS))


def check_limit(limit_mib):
    budget = limit_mib * MIB // 4
    with contextlib.ExitStack() as stack:
        found = []

        def start_first(settings):
            del settings["ottla.memory.bytes"]
            found.extend(start(stack, limit_mib, settings))
            return found[0][1]

        node = services.Node(stack, start_first, budget)
        (cluster, tls), first = found, node.broker
        assert f"memory budget of {budget // MIB} MiB" in first.log()
        node.fill_logs()
        cluster.start(2)  # node 1 leaves single-node mode, which ends consumer instances
        cluster.wait_brokers(2)
        node.fill_state()
        cluster.create_on("orders", [1])
        cluster.create_on(floods.WIDE, *[[1]] * floods.WIDE_PARTITIONS)
        cluster.create_on("copied", *[[2]] * 4)
        for partition in range(4):
            bulk.write_all(cluster, "copied", partition, [services.BATCH] * (limit_mib // 4))
        ordinary, is_over, served = Ordinary(cluster), threading.Event(), Counter()
        threads = keep_loading(node, is_over, served)
        try:
            with contextlib.ExitStack() as flooding:
                bulk.start_moves(cluster, "copied", 4, [2, 1])
                flood_all(cluster, flooding, 2 * budget, tls)
                seen = metrics.Scrape(first).select("ottla_client_memory_rejections_total")
                full = {labels["kind"] for labels, count in seen if count > 0}
                assert {"waiting", "groups", "producers", "transactions"} <= full, full
            wait_equal("unserved loads", lambda: [n for n in node.loads() if not served[n]], [])
        finally:
            is_over.set()
            for thread in threads:
                thread.join()
        bulk.wait_moves(cluster)
        first.service.check_survived()
        peak = first.memory_bytes()
        ordinary.check()
        cluster.kill(1)
        cluster.start(1)
        ordinary.check()
        first.service.check_survived()
        return f"peak {peak // MIB} MiB, and {first.memory_bytes() // MIB} MiB after a kill"


def test_all_floods_fit_256_mib():
    return check_limit(256)


def test_all_floods_fit_1_gib():
    return check_limit(1024)


if __name__ == "__main__":
    engine.start(docker_engine.programs)
    cases.main(engine.LAYER, globals())
