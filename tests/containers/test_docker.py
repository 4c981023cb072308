#!/usr/bin/env python3
"""docker-compose.yml on Docker's own engine, which runs the health checks and sets the limits."""

import json
import os
import re
import socket
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

import docker_engine
import engine  # puts tests/lib on the path
from docker_engine import Project, docker, limits

import cases
from client import Client, wait_for
from kcat import kcat
from metrics import Scrape

MIB = 1 << 20
PRODUCERS = 8
RECORD_BYTES = 16384


def records(project):
    return sorted(kcat(project.bootstrap, "-C", "-t", "t", "-e", "-q"))


def partitions(project):
    (topic,) = json.loads("".join(kcat(project.bootstrap, "-L", "-J", "-t", "t")))["topics"]
    return topic["partitions"]


def wait_health(broker, status):
    wait_for(f"{broker.name} to be {status}", lambda: broker.health() == status, 180, 0.5)


def check_loopback(broker):
    """Some clients try only the first address of localhost."""
    published = docker("port", broker.container).splitlines()
    assert {line.split()[-1].rpartition(":")[0].strip("[]") for line in published} == {
        "127.0.0.1",
        "::1",
    }
    for host in ("127.0.0.1", "::1"):
        with Client(broker.port, host=host) as client:
            assert client.call("Metadata", 1, topics=[])["brokers"], host
    with socket.socket() as outside:
        assert outside.connect_ex((engine.NAME_SERVER, broker.port)) != 0


def check_life_cycle(brokers, inside):
    """Nothing but `up --wait` waits for the brokers."""
    with Project(brokers) as project:
        project.up()
        running = docker("ps", "--all", "--format={{.Names}}").split()
        assert sorted(running) == [one.container for one in project.brokers]
        for broker in project.brokers:
            health = broker.state()["Health"]
            assert health["Status"] == "healthy", health
            assert "The broker is ready" in health["Log"][-1]["Output"], health
            engine.check_console(broker.http_port)
            assert docker("port", broker.container, "9404") == f"127.0.0.1:{broker.http_port}\n"
            check_loopback(broker)
            assert "is on the volume mounted at /data" in broker.log()
        topic = ("--bootstrap-server", inside, "--topic", "t")
        project.tool("kafka-topics", *topic, "--create")
        project.tool("kafka-console-producer", *topic, stdin="inside\n")
        kcat(project.bootstrap, "-P", "-t", "t", lines=["outside"])
        assert [len(one["replicas"]) for one in partitions(project)] == [brokers]
        project.compose("stop")  # it kills a broker that takes over 10 s
        assert [one.state()["ExitCode"] for one in project.brokers] == [0] * brokers
        project.compose("down")
        project.up()
        assert records(project) == ["inside", "outside"]


def test_one_broker_serves_and_keeps_its_records():
    check_life_cycle(1, "ottla:29092")


def test_three_brokers_serve_and_keep_their_records():
    check_life_cycle(3, "ottla-1:9092")


def test_the_first_health_check_comes_within_two_seconds():
    with Project() as project:
        project.up()
        state = project.brokers[0].state()
        first = state["Health"]["Log"][0]
        delay = datetime.fromisoformat(first["Start"]) - datetime.fromisoformat(state["StartedAt"])
        assert delay.total_seconds() < 2, delay


def test_a_hung_broker_turns_unhealthy_and_recovers():
    with Project() as project:
        project.up()
        (broker,) = project.brokers
        docker("kill", "--signal=STOP", broker.container)
        wait_health(broker, "unhealthy")
        health = broker.state()["Health"]
        assert "The broker does not respond" in health["Log"][-1]["Output"], health
        done = project.up(check=False)
        assert done.returncode != 0 and "unhealthy" in done.stdout, done.stdout
        docker("kill", "--signal=CONT", broker.container)
        wait_health(broker, "healthy")


def test_only_the_hung_broker_of_three_turns_unhealthy():
    with Project(3) as project:
        project.up()
        kcat(project.bootstrap, "-P", "-t", "t", lines=["before"])
        others = list(project.brokers)
        leader = others.pop(partitions(project)[0]["leader"] - 1)
        docker("kill", "--signal=STOP", leader.container)
        wait_health(leader, "unhealthy")
        assert [one.health() for one in others] == ["healthy", "healthy"]
        kcat(f"localhost:{others[0].port}", "-P", "-t", "t", lines=["meanwhile"])
        docker("kill", "--signal=CONT", leader.container)
        wait_health(leader, "healthy")
        assert records(project) == ["before", "meanwhile"]


def test_no_broker_is_healthy_before_a_majority_runs():
    with Project(3) as project:
        first, second, _ = project.brokers
        done = project.up("--wait-timeout=12", first.name, check=False)
        health = first.state()["Health"]
        assert done.returncode != 0 and health["Status"] == "starting", (done.stdout, health)
        assert "not ready yet" in health["Log"][-1]["Output"], health
        project.up(first.name, second.name)
        assert [first.health(), second.health()] == ["healthy", "healthy"]


def test_the_kernel_enforces_both_limits():
    """So the other cases would notice a broker that takes too much."""
    with Project(**limits(128, cpus=0.1)) as project:
        project.up()
        (broker,) = project.brokers
        broker.check_survived()
        allocate = ("dd", "if=/dev/zero", "of=/dev/null", "bs=256M", "count=1")
        assert project.compose("exec", "-T", broker.name, *allocate, check=False).returncode == 137
        assert broker.cgroup("memory.oom_control", "oom_kill") >= 1
        before = broker.cgroup("cpu.stat", "nr_throttled")
        docker("exec", "--detach", broker.container, "sh", "-c", "while :; do :; done")
        wait_for("throttling", lambda: broker.cgroup("cpu.stat", "nr_throttled") > before, 120, 0.5)


def check_sizes(broker, memory_mib, cpus, shards):
    assert broker.cgroup("memory.limit_in_bytes") == memory_mib * MIB
    assert broker.cgroup("cpu.cfs_quota_us") == cpus * broker.cgroup("cpu.cfs_period_us")
    assert f"Using {shards} shards and a memory budget of {memory_mib // 4} MiB" in broker.log()
    scrape = Scrape(broker.http_port)
    assert len(scrape.values("ottla_shard_cpu_seconds_total")) == shards
    (total,) = re.findall(r"may take (\d+) MiB together", broker.log())[-1:]
    assert 0.79 * memory_mib <= int(total) + 1 <= 0.81 * memory_mib


def on_each_partition(project, *words):
    """The outputs of one kcat for each partition, which all run at once."""

    def run(partition):
        command = ["kcat", "-b", project.bootstrap, "-t", "t", "-p", str(partition), *words]
        return subprocess.check_output(command, stdin=subprocess.DEVNULL, text=True, timeout=300)

    with ThreadPoolExecutor(PRODUCERS) as pool:
        return list(pool.map(run, range(PRODUCERS)))


def check_records(project, count, *end):
    expected = "".join(f"{key} {RECORD_BYTES}\n" for key in range(count))
    outputs = on_each_partition(project, "-C", "-q", "-o", "beginning", "-f", "%k %S\n", *end)
    assert all(one == expected for one in outputs), [one.count("\n") for one in outputs]


def produce_and_consume(project, count):
    with tempfile.NamedTemporaryFile("w") as file, ThreadPoolExecutor() as pool:
        file.writelines(f"{key}:{'x' * RECORD_BYTES}\n" for key in range(count))
        file.flush()
        consumers = pool.submit(check_records, project, count, "-c", str(count))
        on_each_partition(project, "-P", "-K:", "-Xenable.idempotence=true", "-l", file.name)
        consumers.result()


def check_limits(brokers, memory_mib, cpus, shards):
    """Each broker takes twice its memory in records, and recovers them after a kill."""
    count = 2 * memory_mib * MIB // RECORD_BYTES // PRODUCERS
    with Project(brokers, **limits(memory_mib, cpus)) as project:
        project.up()
        for broker in project.brokers:
            check_sizes(broker, memory_mib, cpus, shards)
        create = ("kafka-topics", "--create", "--topic=t", f"--partitions={PRODUCERS}")
        docker("exec", project.brokers[0].container, *create, "--bootstrap-server=localhost:9092")
        produce_and_consume(project, count)
        for broker in project.brokers:
            broker.check_survived()
            assert broker.health() == "healthy"
            print(broker.name, docker("exec", broker.container, "grep", "VmHWM", "/proc/1/status"))
            assert broker.cgroup("cpu.stat", "nr_periods") > 0  # it has run under the quota
        project.compose("kill")
        docker("wait", *(one.container for one in project.brokers))
        project.up()
        check_records(project, count, "-e")
        for broker in project.brokers:
            broker.check_survived()


def test_one_broker_in_256_mib():
    check_limits(1, 256, cpus=0.25, shards=1)


def test_three_brokers_in_256_mib():
    check_limits(3, 256, cpus=0.25, shards=1)


def test_one_broker_in_1_gib():
    if len(os.sched_getaffinity(0)) < 2:
        raise cases.Skip("a limit of 1.5 CPUs needs two of them")
    check_limits(1, 1024, cpus=1.5, shards=2)


if __name__ == "__main__":
    engine.start(docker_engine.programs)
    cases.main(engine.LAYER, globals())
