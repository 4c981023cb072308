"""A single Apache Kafka broker of any release, and Ottla on the same properties and data."""

import hashlib
import subprocess
from pathlib import Path

import cases
import kafka_peer
import toolchains
from client import Client, wait_for
from ottla import BINARY, SANITIZER, Broker, free_port

CLUSTER_ID = "kafka-before-ottla-00A"
JVM_OPTIONS = ["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
SMALL = {
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 4,  # with 2, the sign of a hash would not matter
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "transaction.state.log.num.partitions": 3,
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 3,
    "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.dedupe.buffer.size": 4 << 20,
    "log.initial.task.delay.ms": 1000,
    "log.flush.offset.checkpoint.interval.ms": 1000,
    "log.flush.start.offset.checkpoint.interval.ms": 1000,
    "log.cleaner.backoff.ms": 200,
    "log.index.size.max.bytes": 1 << 16,
}


def java(release):
    """Releases before 4.0 call Subject.getSubject, which throws from Java 24 on."""
    if release == kafka_peer.VERSION:
        return kafka_peer.java_command("", heap="512m", log="broker")[:-1]
    pom = Path(__file__).with_name("older-kafka-pom.xml")
    try:
        with toolchains.cached("older-kafka-" + release, [pom]) as (folder, new):
            if new:
                options = ["-Dkafka.version=" + release, "-DoutputDirectory=" + folder]
                maven = ["mvn", "-q", "-B", "-f", pom]
                toolchains.run([*maven, "dependency:copy-dependencies", *options])
        program = toolchains.java_17() + "/bin/java"
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why
    return [program, *JVM_OPTIONS, "-cp", folder + "/*"]


class Kafka(Broker):
    """With `zookeeper`, a value of zookeeper.connect; else in KRaft mode, from 4.0 on with a
    dynamic quorum. The log directories are below data_dir."""

    start_timeout_s = stop_timeout_s = 180

    def __init__(self, release=kafka_peer.VERSION, zookeeper=None, dirs=1, settings=()):
        super().__init__(name="kafka-" + release)
        self.release, self.starts = release, 0
        self.version = tuple(map(int, release.split(".")))
        self.config = self.own_dir + "/server.properties"
        self.dirs = [Path(self.data_dir, f"disk{number}") for number in range(dirs)]
        self.overrides = {
            **SMALL,
            "listeners": "PLAINTEXT://" + self.bootstrap,
            "log.dirs": ",".join(map(str, self.dirs)),
        }
        if zookeeper:
            self.overrides["zookeeper.connect"] = zookeeper
            self.overrides["zookeeper.connection.timeout.ms"] = 60000
            self.overrides["zookeeper.session.timeout.ms"] = 10000
        else:
            controller = f"127.0.0.1:{free_port()}"
            self.overrides |= {"process.roles": "broker,controller", "node.id": 7}
            self.overrides["controller.listener.names"] = "CONTROLLER"
            self.overrides["listeners"] += ",CONTROLLER://" + controller
            if self.version >= (4,):
                self.overrides["controller.quorum.bootstrap.servers"] = controller
            else:
                self.overrides["controller.quorum.voters"] = "7@" + controller
        self.overrides.update(settings)

    def clean_statuses(self):
        return (0, 143)

    def command(self):
        Path(self.config).write_text("".join(f"{k}={v}\n" for k, v in self.overrides.items()))
        if "process.roles" in self.overrides and not self.dirs[0].exists():
            words = ["kafka.tools.StorageTool", "format", "-c", self.config, "-t", CLUSTER_ID]
            words += ["--standalone"] if self.version >= (4,) else []
            done = subprocess.run([*java(self.release), *words], capture_output=True, text=True)
            assert done.returncode == 0, done.stderr[-2000:]
        return [*java(self.release), "kafka.Kafka", self.config]

    def wait_ready(self, timeout_s=None):
        def has_started():
            assert self.alive(), self.log_tail()
            log = self.log()
            line = "Kafka Server started" if "process.roles" in self.overrides else "] started"
            return log.count(line) > self.starts

        wait_for("Kafka's start", has_started, self.start_timeout_s, 0.2)
        self.starts += 1
        with Client(super().wait_ready(timeout_s).port) as client:
            wait_for("its registration", lambda: client.call("Metadata", 5)["brokers"], 60)
        return self

    def successor(self, settings=()):
        """Ottla, not yet started."""
        same = {key: self.overrides[key] for key in ("listeners", "log.dirs")}
        return Broker(same | dict(settings), port=self.port, properties_file=self.config)

    def ottla(self, *words, prefix=()):
        """Runs a node command: (exit code, output)."""
        command = [*prefix, BINARY, *words, self.config]
        done = subprocess.run(
            command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=180
        )
        assert not SANITIZER.search(done.stdout), done.stdout
        return done.returncode, done.stdout

    def takeover(self, *words, **options):
        code, output = self.ottla("takeover", *words, **options)
        assert code == 0, output
        return output

    def folder(self, name):
        (found,) = Path(self.data_dir).glob("*/" + name)
        return found


def fingerprint(root):
    """Every name below the root, with each file's content, mode, owner and modification time."""

    def describe(path):
        info = path.stat()
        digest = hashlib.sha256(path.read_bytes()).hexdigest()
        return digest, info.st_mode, info.st_uid, info.st_mtime_ns

    paths = Path(root).rglob("*")
    return {str(path.relative_to(root)): path.is_dir() or describe(path) for path in paths}


def assert_same(found, expected):
    keys = [key for key in {**found, **expected} if found.get(key) != expected.get(key)]
    lines = [f"{key}: {found.get(key)!s:.600} is not {expected.get(key)!s:.600}" for key in keys]
    assert not keys, "\n".join(lines[:10])
