#!/usr/bin/env python3
"""The container image's rules (docs/reference/image.md), without a container.

A temporary directory stands for the container's root, with a mount table of its own.
"""

import glob
import ipaddress
import os
import random
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import Client, wait_for
from ottla import BINARY, TOP, Broker, free_port
from pyyaml import yaml

ANONYMOUS = "/var/lib/docker/volumes/" + "0f" * 32 + "/_data"
DATA = "/var/lib/kafka/data"
VOTERS = "1@a:9093,2@b:9094,3@c:9093"
ZOOKEEPER = {"KAFKA_ZOOKEEPER_CONNECT": "zookeeper:2181"}


class Root:
    """A container's root with these paths mounted, and the image's anonymous volume at /data."""

    def __init__(self, *mounted):
        self.path = os.path.realpath(tempfile.mkdtemp(prefix="ottla root-"))
        os.chmod(self.path, 0o755)
        os.makedirs(self.path + "/dev/shm")
        self.write("/proc/self/mountinfo", "1 0 0:1 / / rw - overlay overlay rw\n")
        self.mount("/data", source=ANONYMOUS)
        for path in mounted:
            self.mount(path)
        self.log = ""

    def write(self, path, content, mode="w"):
        os.makedirs(os.path.dirname(self.path + path), exist_ok=True)
        with open(self.path + path, mode) as file:
            file.write(content)
        return self.path + path

    def mount(self, path, source="/var/lib/docker/volumes/app_data/_data", how="rw", kind="ext4"):
        os.makedirs(self.path + path, exist_ok=True)
        point = (self.path + path).replace(" ", "\\040")
        self.write(
            "/proc/self/mountinfo",
            f"2 1 8:1 {source} {point} {how},relatime master:1 - {kind} /dev/sda rw\n",
            "a",
        )

    def put_data(self, path, cluster_id="stored", node_id=1):
        self.write(path + "/meta.properties", f"cluster.id={cluster_id}\nnode.id={node_id}\n")
        os.makedirs(self.path + path + "/journal")

    def put_kafka_data(self, path):
        self.write(path + "/meta.properties", "version=0\nbroker.id=1\n")
        self.write(path + "/orders-0/00000000000000000000.log", "records")

    def run(self, *words, **env):
        done = subprocess.run(
            [BINARY, *words],
            capture_output=True,
            text=True,
            timeout=30,
            env={
                "PATH": os.environ["PATH"],
                "OTTLA_IMAGE_ROOT": self.path,
                **{name: str(value) for name, value in env.items()},
            },
        )
        self.log = done.stderr.replace(self.path, "")
        return done.returncode, done.stdout.replace(self.path, "")

    def settings(self, *words, **env):
        code, output = self.run("server", "--print-settings", *words, **env)
        assert code == 0, self.log
        return dict(line.split("=", 1) for line in output.splitlines())

    def error(self, *words, **env):
        assert self.run("server", "--print-settings", *words, **env)[0] == 1, self.log
        return self.log

    def __enter__(self):
        return self

    def __exit__(self, *_):
        shutil.rmtree(self.path)


def settings(*words, **env):
    with Root() as root:
        return root.settings(*words, **env)


def listeners(**env):
    found = settings(**env)
    return found["listeners"], found.get("advertised.listeners")


def test_every_stack_of_the_container_tests_is_accepted():
    paths = glob.glob(os.path.join(TOP, "tests", "containers", "stacks", "*.yml"))
    assert paths
    for path in paths:
        with open(path) as file:
            for service in yaml.safe_load(file)["services"].values():
                assert settings(**service.get("environment", {}))["log.dirs"], path


def test_listeners():
    plain = "PLAINTEXT://:9092"
    assert listeners() == (plain, "PLAINTEXT://localhost:9092")
    assert listeners(KAFKA_LISTENERS="", KAFKA_PORT="tcp://10.0.0.1:9092") == listeners()
    assert listeners(KAFKA_LISTENERS=plain) == listeners()
    assert listeners(**ZOOKEEPER) == (plain, plain)  # an empty host is the container's name
    assert (
        listeners(KAFKA_ADVERTISED_LISTENERS="PLAINTEXT://kafka:29092")[0] == "PLAINTEXT://:29092"
    )
    assert listeners(KAFKA_ADVERTISED_HOST_NAME="h", KAFKA_ADVERTISED_PORT=32768) == (
        plain,
        "PLAINTEXT://h:32768",
    )
    assert listeners(ADVERTISED_HOST_NAME="h", KAFKA_PORT=9095) == (
        "PLAINTEXT://:9095",
        "PLAINTEXT://h:9095",
    )
    voter = {"KAFKA_CONTROLLER_QUORUM_VOTERS": VOTERS, "KAFKA_BROKER_ID": 2}
    assert listeners(**voter)[0] == plain + ",CONTROLLER://:9094"
    assert listeners(**voter, KAFKA_LISTENERS="PLAINTEXT://:9094")[0] == "PLAINTEXT://:9094"
    assert listeners(**voter, NODE_ROLE="controller") == ("CONTROLLER://:9094", None)


def test_an_authorizer_is_kept():
    stock = "kafka.security.authorizer.AclAuthorizer"
    with Root() as root:
        settings = root.settings(
            KAFKA_AUTHORIZER_CLASS_NAME=stock, KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND="True"
        )
        assert settings["authorizer.class.name"] == stock
        assert settings["allow.everyone.if.no.acl.found"].lower() == "true"
        assert "authorizer" in root.error(KAFKA_AUTHORIZER_CLASS_NAME="my.Own")


def test_ids():
    assert settings(KAFKA_CONTROLLER_QUORUM_VOTERS=VOTERS)["cluster.id"] == "5L6g3nShT-eMCtK--X86sw"
    for name in ("CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"):
        assert settings(KAFKA_CONTROLLER_QUORUM_VOTERS=VOTERS, **{name: "x"})["cluster.id"] == "x"
    for name in ("NODE_ID", "BROKER_ID", "KAFKA_BROKER_ID", "KAFKA_CFG_NODE_ID"):
        assert settings(**{name: 5})["node.id"] == "5"
    assert settings(KAFKA_BROKER_ID=5, NODE_ID=6)["node.id"] == "5"
    with Root() as root:
        root.put_data("/data", node_id=7)
        assert root.settings()["node.id"] == root.settings(KAFKA_BROKER_ID=-1)["node.id"] == "7"
        assert "cluster.id" not in root.settings(KAFKA_CONTROLLER_QUORUM_VOTERS=VOTERS)
        assert root.settings(CLUSTER_ID="new")["cluster.id"] == "stored" and "Keeping" in root.log
        # A member of a larger cluster must not keep another id in silence: the broker rejects it.
        assert (
            root.settings(CLUSTER_ID="new", KAFKA_CONTROLLER_QUORUM_VOTERS=VOTERS)["cluster.id"]
            == "new"
        )


def test_zookeeper():
    """Printing the settings does not connect; tests/cluster/test_zookeeper.py has the meeting."""
    with Root() as root:
        for env in ({"KAFKA_BROKER_ID": 2}, {"KAFKA_CFG_OFFSETS_TOPIC_REPLICATION_FACTOR": 3}, {}):
            assert root.settings(**ZOOKEEPER, **env)["controller.listener.names"] == ""
            assert "looks for its cluster in ZooKeeper at zookeeper:2181" in root.log
        root.settings(**ZOOKEEPER, KAFKA_BROKER_ID=2, KAFKA_CONTROLLER_QUORUM_VOTERS=VOTERS)
        assert "looks for its cluster" not in root.log
        assert "HOST:PORT" in root.error(KAFKA_ZOOKEEPER_CONNECT="z:port", KAFKA_BROKER_ID=2)
        root.settings(KAFKA_ZOOKEEPER_CONNECT="z:port")
        assert "single node" in root.log
        root.put_data("/data", node_id=2)
        found = root.settings(**ZOOKEEPER, KAFKA_BROKER_ID=2)
        assert not [key for key in found if key.startswith("controller.")], found
        root.write("/data/zookeeper.roster", "{")
        assert "zookeeper.roster" in root.error(**ZOOKEEPER, KAFKA_BROKER_ID=2)


def test_other_images():
    local = "PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:39092"
    assert listeners(KAFKA_ADVERTISED_LISTENERS=local) == (
        "PLAINTEXT://:29092,PLAINTEXT_HOST://:9092",
        local,
    )
    bound = "PLAINTEXT://b:29092,CONTROLLER://b:29093,PLAINTEXT_HOST://0.0.0.0:9092"
    assert listeners(KAFKA_LISTENERS=bound, KAFKA_CONTROLLER_QUORUM_VOTERS="1@b:29093") == (
        bound,
        "PLAINTEXT://localhost:29092,PLAINTEXT_HOST://localhost:9092",
    )
    for debezium in ({"ZOOKEEPER_CONNECT": "z"}, {"NODE_ID": 1}, {"ZOOKEEPER_IP": "z"}):
        host = listeners(**debezium)[1].removeprefix("PLAINTEXT://").removesuffix(":9092")
        with socket.socket() as own:
            own.bind((str(ipaddress.ip_address(host)), 0))
    assert listeners(NODE_ID=1, HOST_NAME="h")[1] == "PLAINTEXT://h:9092"
    found = settings(ADVERTISED_HOST="h", ADVERTISED_PORT=1, NUM_PARTITIONS=4)
    assert (found["advertised.listeners"], found["num.partitions"]) == ("PLAINTEXT://h:1", "4")
    assert "num.partitions" not in settings(NUM_PARTITIONS=4)
    assert listeners(ADV_HOST="h", BROKER_PORT=9) == ("PLAINTEXT://:9", "PLAINTEXT://h:9")
    assert (
        listeners(KRAFT_CONTAINER_HOST_NAME="k")[1] == "INTERNAL://k:9092,EXTERNAL://localhost:9093"
    )
    with Root("/var/lib/redpanda/data") as root:
        root.settings(ZOOKEEPER_HOST="zk", ZOOKEEPER_PORT="tcp://10.0.0.1:2181")
        assert "ZooKeeper at zk:2181." in root.log
        root.write("/var/lib/redpanda/data/redpanda/controller/0_0/0-1-v1.log", "records")
        assert "Redpanda's data" in root.error()


def test_a_folder_with_the_users_files_is_left_alone():
    for point, own, other in (("/data", "/data", DATA), ("/kafka", "/kafka/data", "/data")):
        with Root(point) as root:
            root.write(point + "/.gitkeep", "")
            assert root.settings()["log.dirs"] == own
            root.write(point + "/data/message.json", "{}")
            assert root.settings()["log.dirs"] == other and f"Not using {point}," in root.log
            root.write(own + "/.lock", "")
            assert root.settings()["log.dirs"] == own
    with Root("/kafka") as root:  # a new volume gets the image's files
        root.write("/kafka/config/server.properties", "")
        os.mkdir(root.path + "/kafka/data")
        assert root.settings()["log.dirs"] == "/kafka/data"


def test_the_rendered_file_has_the_variables_and_its_edits_win():
    env = {"KAFKA_NUM_PARTITIONS": 6, "KAFKA_CFG_NUM_PARTITIONS": 7, "KAFKA_BROKER_RACK": "a"}
    with Root("/opt/kafka/config") as root:
        file = Path(root.write("/etc/kafka/kafka.properties", "log.dirs=\n"))
        mounted = Path(root.write("/opt/kafka/config/server.properties", ""))
        chance = random.Random(1)
        for _ in range(30):
            rack = "r" + "".join(chance.choices("\\\n\r\t =:#!u0é€", k=8))
            assert root.run("container-configure", KAFKA_BROKER_RACK=rack)[0] == 0
            assert "broker.rack=r" in file.read_text()
            assert "broker.rack" not in root.settings(str(file)), rack
        root.run("container-configure", **env, KAFKA_HEAP_OPTS="-Xmx1G")
        text = file.read_text()
        assert text.splitlines()[1:] == ["broker.rack=a", "num.partitions=7"]
        assert mounted.read_text() == ""
        file.write_text(text.replace("broker.rack=a", "") + "num.partitions=8\n")
        root.run("container-configure", **env)
        found = root.settings(**env)
        assert found["num.partitions"] == "8" and "broker.rack" not in found
        assert root.settings(**env | {"KAFKA_BROKER_RACK": "later"})["broker.rack"] == "later"


def test_an_upgrade_to_an_exceeded_level_succeeds_in_the_image():
    with Root() as root, Broker() as broker:
        words = ("kafka-features", "--bootstrap-server", broker.bootstrap, "upgrade", "--feature")
        code, out = root.run(*words, "share.version=1")
        assert code == 0 and "already at 2" in out
        assert root.run(*words, "share.version=1", "--feature", "group.version=9")[0] == 1
        assert subprocess.run([BINARY, *words, "share.version=1"], capture_output=True).returncode


def test_a_container_that_waits_for_testcontainers_is_not_healthy():
    with Root() as root:
        for command, code in (("sleep 9", 0), ("sleep 9; /tmp/testcontainers_start.sh", 1)):
            root.write("/proc/1/cmdline", "sh\0-c\0" + command)
            assert root.run("container-health")[0] == code


def test_jvm_keys_take_one_line():
    with Root() as root:
        root.settings(
            JMX_PORT=9997,
            KAFKA_HEAP_OPTS="-Xmx1G",
            KAFKA_ZOOKEEPER_PROTOCOL="SASL",
            KAFKA_LOG4J_LOGGERS="kafka=WARN",
        )
        (line,) = [line for line in root.log.splitlines() if " config: " in line]
        assert set(line.split(": ")[-1].split(", ")) == {
            "jmx.port",
            "heap.opts",
            "zookeeper.protocol",
            "log4j.loggers",
        }


def test_log_levels():
    for env, level in (
        ({"KAFKA_LOG4J_ROOT_LOGLEVEL": "WARN", "LOG_LEVEL": "DEBUG"}, "warn"),
        ({"LOG4J_ROOTLOGGER": "ERROR, stdout"}, "error"),
        ({"LOG_LEVEL": "ALL"}, "trace"),
        ({"LOG_LEVEL": "chatty", "KAFKA_LOG4J_ROOT_LOGLEVEL": ""}, "info"),
    ):
        assert settings(**env).get("ottla.log.level", "info").lower() == level, env


def test_commands():
    found = settings(
        HOSTNAME_COMMAND="echo h | tr h H",
        PORT_COMMAND="echo 7",
        RACK_COMMAND="echo r",
        BROKER_ID_COMMAND="echo 4",
        KAFKA_LISTENER_SECURITY_PROTOCOL_MAP="B:PLAINTEXT",
        KAFKA_ADVERTISED_LISTENERS="PLAINTEXT://_{HOSTNAME_COMMAND}:1,"
        "B://_{HOSTNAME_COMMAND}:_{PORT_COMMAND}",
    )
    assert found["advertised.listeners"] == "PLAINTEXT://H:1,B://H:7"
    assert (found["broker.rack"], found["node.id"]) == ("r", "4")
    assert listeners(HOSTNAME_COMMAND="echo h")[1] == "PLAINTEXT://h:9092"
    assert settings(KAFKA_NODE_ID=1, KAFKA_NODE_ID_COMMAND="echo 3")["node.id"] == "3"
    assert settings(KAFKA_BROKER_RACK="a", RACK_COMMAND="false")["broker.rack"] == "a"
    with Root() as root:
        for command in ("true", "echo h; exit 3", "yes"):
            assert "HOSTNAME_COMMAND" in root.error(HOSTNAME_COMMAND=command)


def test_values_in_files():
    with Root() as root:
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            path = root.write("/run/secrets/id", "secret-id\r\n".encode(encoding), "wb")
            assert root.settings(KAFKA_KRAFT_CLUSTER_ID_FILE=path)["cluster.id"] == "secret-id"
        assert "/nowhere" in root.error(KAFKA_CFG_LISTENERS_FILE="/nowhere")
        root.write("/etc/kafka/secrets/creds", "hunter2\n")
        found = root.settings(
            KAFKA_CONF_FILE="/nowhere",
            KAFKA_SSL_KEY_CREDENTIALS="creds",
            KAFKA_SSL_KEYSTORE_FILENAME="k.jks",
        )
        assert found["ssl.keystore.location"] == "/etc/kafka/secrets/k.jks"
        assert found["ssl.key.password"] == "[hidden]" and "hunter2" not in root.log


def test_properties_files():
    with open(os.path.join(TOP, "packaging", "image", "server.properties")) as file:
        shipped = file.read()
    for path in ("/mnt/shared/config", "/bitnami/kafka/config", "/etc/kafka"):
        with Root() as root:
            blank = root.write("/opt/kafka/config/server.properties", shipped)
            assert root.settings(blank) == settings()
            root.write(path + "/server.properties", "num.partitions=3\nbroker.rack=file\n")
            found = root.settings(blank, KAFKA_BROKER_RACK="env")
            assert (found["num.partitions"], found["broker.rack"]) == ("3", "env")
            named = root.write("/mine", "num.partitions=5")
            assert root.settings(named)["num.partitions"] == "5"
            assert "/missing" in root.error("/missing")


def test_the_data_goes_to_the_mounted_path():
    for mounted, below in (
        (DATA, ""),
        ("/var/lib/kafka", "/data"),
        ("/bitnami", "/kafka/data"),
        ("/bitnami/kafka", "/data"),
        ("/kafka", "/data"),
        ("/kafka/data", ""),
        ("/kafka/kafka-logs-a", ""),
        ("/tmp/kafka-logs", ""),
        ("/data", ""),
        ("/tmp/kraft-combined-logs", ""),
        ("/data/kafka", ""),
        ("/var/lib/kafka/log", ""),
        ("/opt/kafka/logs", ""),
    ):
        with Root("/tmp", "/etc/kafka/secrets", mounted) as root:
            os.mkdir(root.path + mounted + "/lost+found")
            assert root.settings()["log.dirs"] == mounted + below
            assert f"is on the volume mounted at {mounted}." in root.log and "WARN" not in root.log


def test_mounts_that_are_not_for_data():
    with Root("/tmp", "/data/scripts") as root:
        root.write("/data/scripts/init.sh", "")
        assert root.settings()["log.dirs"] == "/data" and "No volume is mounted" in root.log
        root.mount("/data", how="ro")
        assert root.settings()["log.dirs"] == DATA and "No volume is mounted" in root.log
        root.mount(DATA, kind="tmpfs")
        assert root.settings()["log.dirs"] == DATA and "in memory" in root.log


def test_a_directory_with_data_wins():
    with Root(DATA, "/bitnami") as root:
        root.put_data("/data")
        assert root.settings()["log.dirs"] == "/data"
        assert f"NOT on the volume mounted at {DATA}" in root.log
        root.put_data("/bitnami")  # as a volume that was at /data before
        assert root.settings()["log.dirs"] == "/bitnami"
        root.put_data(DATA)
        assert "both hold" in root.error()
        assert root.settings(KAFKA_LOG_DIRS=root.path + DATA)["log.dirs"] == DATA


def test_a_given_directory_is_honoured():
    with Root(DATA) as root:
        beside = {"KAFKA_LOG_DIRS": root.path + "/tmp/logs"}
        assert root.settings(**beside)["log.dirs"] == DATA  # at a first start, the volume wins
        assert f"WARN container: Using {DATA} instead of the configured /tmp/logs" in root.log
        root.put_data(DATA)
        assert root.settings(**beside)["log.dirs"] == DATA
        root.put_data("/tmp/logs")
        assert root.settings(**beside)["log.dirs"] == "/tmp/logs"
        assert (
            f"WARN container: Data directory /tmp/logs is NOT on the volume mounted at {DATA}"
            in root.log
        )
        file = root.write("/mine", f"log.dirs={root.path}{DATA}/sub")
        assert root.settings(file)["log.dirs"] == DATA + "/sub" and "WARN" not in root.log
        root.put_data("/data")  # where the released image put it, whatever the file said
        assert root.settings(file)["log.dirs"] == "/data"


def test_a_partial_kafka_volume_is_rejected():
    for mounted, below in (
        (DATA, ""),
        ("/bitnami", "/kafka/data"),
        ("/kafka", "/kafka-logs-1a2b"),
        ("/kafka/data", "/1"),
    ):
        with Root(mounted) as root:
            root.put_kafka_data(mounted + below)
            assert "docs/guide/migrate.md" in root.error() and mounted + below in root.log
            root.settings(KAFKA_LOG_DIRS=root.path + "/data")
    assert os.path.exists(os.path.join(TOP, "docs", "guide", "migrate.md"))


class Served(Broker):
    def __init__(self, root, **env):
        super().__init__(env={"OTTLA_IMAGE_ROOT": root.path, **env})

    def command(self):
        return [
            BINARY,
            "server",
            "--override",
            "listeners=PLAINTEXT://" + self.bootstrap + self.env.get("MORE_LISTENERS", ""),
        ]

    def wait_ready(self, timeout_s=None):
        wait_for("the ready line", lambda: "Kafka Server started" in self.log())
        return self


def topics_of(broker):
    with Client(broker.port) as client:
        topics = client.call("Metadata", 1, topics=None)["topics"]
    return {topic["name"]: len(topic["partitions"]) for topic in topics}


def test_topics_exist_when_the_broker_is_announced():
    with Root() as root:
        with Served(
            root,
            KAFKA_CREATE_TOPICS="a:3:1, b:1:1:compact,c,a:9:1,d:x:1,e:1:3,",
            KAFKA_NUM_PARTITIONS="2",
        ) as broker:
            assert topics_of(broker) == {"a": 3, "b": 1, "c": 2}
            assert root.run("container-health")[0] == 0
            log = broker.log()
            assert 'skipping "d:x:1"' in log and "cannot create topic e: " in log
        assert root.run("container-health")[0] == 1
        with Served(
            root,
            KAFKA_CREATE_TOPICS="a:1:1\nf:1:1:compact,delete\n",
            KAFKA_CREATE_TOPICS_SEPARATOR="$'\n'",
        ) as broker:
            assert topics_of(broker) == {"a": 3, "b": 1, "c": 2, "f": 1}
            described = root.run(
                "kafka-topics", "--bootstrap-server", broker.bootstrap, "--describe", "--topic", "f"
            )[1]
            assert "cleanup.policy=compact,delete" in described and "ERROR" not in broker.log()


def test_declared_topics_are_not_auto_created_with_defaults():
    def requested(broker):
        response = Client(broker.port).call("Metadata", 5, topics=[{"name": one} for one in "abc"])
        counts = [len(topic["partitions"]) for topic in response["topics"]]
        return all(counts) and counts

    with Root() as root:
        root.write("/docker-entrypoint-initdb.d/topics.yml", "topics: [{name: a, partitions: 4}]")
        root.write("/docker-entrypoint-initdb.d/.hidden.yaml", "[")
        # The broker cannot create c, so its clients still get it with the defaults.
        with Served(root, KAFKA_CREATE_TOPICS="a:2:1,b:6:1,c:2:3") as broker:
            assert requested(broker) == [4, 6, 1]
            Client(broker.port).delete_topics("ab")
            assert wait_for("the topics", lambda: requested(broker)) == [4, 6, 1]
        os.mkdir(root.path + "/docker-entrypoint-initdb.d/missing.yaml")
        listener = f"PLAINTEXT://127.0.0.1:{free_port()}"
        assert root.run("server", KAFKA_LISTENERS=listener)[0] == 1
        assert "missing.yaml: it is a directory. Docker" in root.log
        with Served(root, KAFKA_OTTLA_INIT_FILE="") as broker:
            assert requested(broker) == [4, 6, 1]


def test_the_health_check_and_the_topics_outlast_a_restart_within_the_process():
    """The only voter restarts when a second broker joins."""
    port = free_port()
    voters = f"1@127.0.0.1:{port}"
    second = {"node.id": 2, "process.roles": "broker", "controller.quorum.voters": voters}
    with (
        Root() as root,
        Served(
            root,
            MORE_LISTENERS=f",CONTROLLER://127.0.0.1:{port}",
            KAFKA_NODE_ID="1",
            KAFKA_CONTROLLER_QUORUM_VOTERS=voters,
            KAFKA_CREATE_TOPICS="a:1:1",
        ) as first,
    ):
        with Broker(second):
            wait_for("the restart", lambda: first.log().count("Kafka Server started") == 2)
            assert root.run("container-health")[0] == 0
            assert topics_of(first) == {"a": 1}


def test_a_dynamic_quorum_of_one_is_formatted():
    port = free_port()
    with (
        Root() as root,
        Served(
            root,
            MORE_LISTENERS=f",CONTROLLER://127.0.0.2:{port}",
            KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=f"127.0.0.2:{port}",
        ) as broker,
    ):
        assert "Formatting metadata directory" in broker.log() and topics_of(broker) == {}


def test_format_with_a_new_random_id_at_every_start():
    with Root(DATA) as root:
        for cluster_id in ("first", "second"):
            assert root.run("format", "--ignore-formatted", "-t", cluster_id)[0] == 0, root.log
        with open(root.path + DATA + "/meta.properties") as file:
            assert "cluster.id=first\n" in file.read()


if __name__ == "__main__":
    cases.main("smoke", globals())
