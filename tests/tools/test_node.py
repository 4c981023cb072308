#!/usr/bin/env python3
"""Dispatch by name, kafka-storage, kafka-server-start, kafka-server-stop and kafka-run-class."""

import ctypes
import os
import re
import shutil
import signal
import subprocess
import tempfile

from harness import BINARY, fails, file_with, main, ours, same, scratch, server, succeeds, tag

import ottla
from client import wait_for
from leash import on_leash

# A Python that was built with old kernel headers has no functions for these system calls.
PIDFD_SEND_SIGNAL, PIDFD_OPEN = 424, 434
syscall = ctypes.CDLL(None).syscall


def install():
    """A private copy of the program with its links: kafka-server-stop sees only its brokers."""
    folder = tempfile.mkdtemp(dir=scratch())
    shutil.copy(BINARY, os.path.join(folder, "ottla"))
    for name in succeeds("--list-tools").split():
        for suffix in ("", ".sh"):
            os.symlink("ottla", os.path.join(folder, name + suffix))
    return folder


def run(folder, name, *words):
    command = [os.path.join(folder, name), *map(str, words)]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=60)


def node_properties(data, node=1, port=9092, controller_port=9093):
    return (
        f"process.roles=broker,controller\nnode.id={node}\nlog.dirs={data}\n"
        f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller_port}\n"
        "controller.listener.names=CONTROLLER\n"
        f"controller.quorum.bootstrap.servers=127.0.0.1:{controller_port}\n"
    )


def test_every_name_runs_its_tool():
    folder = install()
    names = succeeds("--list-tools").split()
    assert names == sorted(names) and {"kafka-topics", "kafka-run-class"} <= set(names)
    for name in names:
        assert name in succeeds("help", "all").split()
        for link in (name, name + ".sh"):
            done = run(folder, link, "--help")
            assert re.search(f"usage: {name} ", done.stdout + done.stderr, re.I), done
            assert max(map(len, (done.stdout + done.stderr).splitlines())) <= 100, done
    assert ours("kafka-topics.bat").code == 2


@tag("jvm")
def test_storage():
    cluster_id = succeeds("kafka-storage", "random-uuid").strip()
    assert re.fullmatch(r"[\w-]{22}", cluster_id)
    data = os.path.join(scratch(), "formatted")
    config = ("-c", file_with(node_properties(data)))
    assert "does not exist" in same("kafka-storage", "info", *config, code=1).out
    os.mkdir(data)
    assert "is not formatted" in same("kafka-storage", "info", *config, code=1).out
    words = ("kafka-storage", "format", "-t", cluster_id, *config, "--standalone")
    fails("Nothing was formatted", *words, "--add-scram", "SCRAM-SHA-256=[name=a]")
    fails("only one of", *words, "--no-initial-controllers")
    assert os.listdir(data) == []
    assert succeeds(*words).startswith(f"Formatting metadata directory {data} with ")
    assert f"cluster.id={cluster_id}" in same("kafka-storage", "info", *config).out
    same(*words, code=1, err="is already formatted")
    same(*words, "--ignore-formatted", normal=[lambda text: text.splitlines()[-1]])
    add = ("--command-config", config[1], "add-controller", "--dry-run")
    assert "CONTROLLER://127.0.0.1:9093" in same("kafka-metadata-quorum", *server(), *add).out


def test_start_and_stop():
    folder, other = install(), install()
    ports = {node: ottla.free_port() for node in (1, 2, 3)}
    for node, port in ports.items():
        with open(os.path.join(folder, f"{node}.properties"), "w") as out:
            out.write(f"listeners=PLAINTEXT://127.0.0.1:{port}\nlog.dirs=data-{node}\nnode.id=1\n")
    start = os.path.join(folder, "kafka-server-start.sh")
    run_class = os.path.join(folder, "kafka-run-class")
    commands = {
        1: [start, "1.properties"],
        2: [run_class, "kafka.Kafka", "2.properties", "--override", "node.id=2"],
    }
    brokers = {
        node: subprocess.Popen(command, cwd=folder, preexec_fn=on_leash())
        for node, command in commands.items()
    }
    started = run(folder, "kafka-server-start", "-daemon", "3.properties", "--override=node.id=3")
    daemon = syscall(PIDFD_OPEN, int(re.search(r"process (\d+)", started.stderr)[1]), 0)
    try:
        assert daemon >= 0
        assert started.returncode == 0
        for port in ports.values():
            wait_for("a broker", lambda port=port: ottla.answers(port))
        stop = "kafka-server-stop.sh"
        assert run(other, stop).stdout == "No kafka server to stop\n"
        for words in (["--node-id=7"], ["--process-role=controller"], ["2"]):
            assert run(folder, stop, *words).returncode == 1
        assert run(folder, stop, "--node-id=2").returncode == 0
        assert brokers[2].wait(30) == 0
        assert ottla.answers(ports[1]) and ottla.answers(ports[3])
        assert run(folder, stop, "--process-role=controller,broker").returncode == 0
        assert brokers[1].wait(30) == 0
        wait_for("the daemon's end", lambda: "to stop" in run(folder, stop, "--node-id=7").stdout)
        with open(os.path.join(folder, "logs", "kafkaServer.out")) as log:
            assert "ready after" in log.read()
    finally:
        for broker in brokers.values():
            broker.kill()
        syscall(PIDFD_SEND_SIGNAL, daemon, signal.SIGKILL, None, 0)  # fails if it has ended
    fails("No such file", "kafka-server-start", "-daemon", os.path.join(folder, "missing"))
    fails("USAGE", "kafka-server-start", "--override", "a=b")


def test_run_class():
    succeeds("kafka-topics", *server(), "--create", "--topic", "old")
    words = ("--broker-list", server()[1], "--topic", "old", "--time", -1)
    for name in ("kafka.tools.GetOffsetShell", "org.apache.kafka.tools.GetOffsetShell"):
        assert succeeds("kafka-run-class", name, *words) == "old:0:0\n"
    fails("Could not find or load main class", "kafka-run-class", "kafka.tools.JmxTool")
    fails("Could not find or load main class", "kafka-run-class", "com.example.TopicCommand")


if __name__ == "__main__":
    main(globals())
