#!/usr/bin/env python3
"""The image under `docker run`: volumes, users, commands, start scripts and the health check."""
import os
import subprocess
import sys
import tempfile

import engine  # puts tests/lib on the path
from engine import Container, podman, run

import cases
from client import wait_for
from kcat import kcat
from ottla import TOP

sys.path.insert(0, os.path.join(TOP, "tests", "upgrade"))
import releases

RELEASED = "localhost/ottla:released"
PORT = ("-p", "9092:9092")
HOST = "localhost:9092"
ADVERTISED = {"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://" + HOST}


def append_and_read(record):
    kcat(HOST, "-P", "-t", "t", lines=[record])
    return kcat(HOST, "-C", "-t", "t", "-e", "-q")


def broker_uid(container):
    """The real, effective, saved and file system uid of the container's first process."""
    (uid,) = set(container.shell("grep ^Uid: /proc/1/status").split()[1:])
    return int(uid)


def once(*words, **options):
    return run("podman", "run", "--rm", *words, **options)


def folder_of(uid):
    folder = tempfile.mkdtemp(dir="/run")
    os.chown(folder, uid, uid)
    return folder


@cases.tag("ci")
def test_an_entry_point_for_redpanda_writes_its_file():
    script = ("echo 'redpanda: {node_id: 4}' >/etc/redpanda/redpanda.yaml; "
              "rpk redpanda config set redpanda.default_topic_partitions 3; "
              "exec /entrypoint.sh redpanda start")
    for user in ("0", "101:101", "redpanda"):
        with Container(*PORT, "--user", user, command=("sh", "-ec", script)).ready():
            append_and_read("one")
            listing = "".join(kcat(HOST, "-L", "-t", "t"))
            assert "broker 4 " in listing and "with 3 partitions" in listing, listing


@cases.tag("ci")
def test_scripts_edit_the_rendered_file_and_java_programs_explain_themselves():
    script = ("cd /etc/confluent/docker; ./configure; "
              "sed -i s/partitions=7/partitions=3/ /etc/kafka/kafka.properties; exec ./launch")
    env = ADVERTISED | {"KAFKA_NUM_PARTITIONS": 7}
    with Container(*PORT, env=env, command=("sh", "-ec", script)).ready() as container:
        append_and_read("one")
        assert any("with 3 partitions" in line for line in kcat(HOST, "-L", "-t", "t"))
        assert container.shell("pgrep -x ottla").split()[0] == "1"
    with Container(env=env).ready() as container:
        container.shell("grep -x num.partitions=7 /opt/kafka/config/server.properties")
    for program in ("/opt/kafka/bin/connect-distributed.sh", "connect-mirror-maker", "keytool"):
        done = once(engine.IMAGE, program, check=False)
        assert done.returncode == 127 and "Keep the original image" in done.stdout


def test_bare_run_serves_the_host():
    with Container(*PORT).ready() as container:
        assert append_and_read("a") == ["a"]
        assert broker_uid(container) == 999
        assert "No volume is mounted" in container.log()
        podman("stop", container.id)
        assert container.exit_code() == 0


def test_a_volume_of_the_released_image_opens():
    """With its generated cluster id and its node id, and arguments as that image took them."""
    settings = folder_of(0)
    os.chmod(settings, 0o755)
    engine.write(settings + "/broker.conf", "num.partitions=3\nlog.dirs=/tmp/elsewhere\n")
    options = (*PORT, "-v", "old:/data", "-v", settings + ":/settings:ro")
    command = ("/settings/broker.conf", "--override", "auto.create.topics.enable=true")
    with Container(*options, image=RELEASED, command=command, env={"KAFKA_NODE_ID": 7}) as old:
        wait_for("the released broker", lambda: "ready after" in old.log())
        assert append_and_read("old") == ["old"]
    with Container(*options, command=command).ready() as container:
        assert sorted(append_and_read("new")) == ["new", "old"]
        assert "with 3 partitions" in "".join(kcat(HOST, "-L", "-t", "fresh") + kcat(HOST, "-L"))
        assert broker_uid(container) == 999
    quorum = {"KAFKA_NODE_ID": 7, "KAFKA_CONTROLLER_QUORUM_VOTERS": "7@localhost:9093"}
    with Container(*options, "--entrypoint=ottla", command=["server"],
                   env={**quorum, **ADVERTISED}).ready():
        assert len(append_and_read("third")) == 3


def test_the_broker_runs_as_the_owner_of_the_volume():
    for owner, expected in ((0, 999), (1000, 1000), (4242, 4242)):
        for path in ("/var/lib/kafka/data", "/bitnami"):
            folder = folder_of(owner)
            os.chmod(folder, 0o755)
            os.mkdir(folder + "/lost+found", 0o700)
            with Container("-v", f"{folder}:{path}").ready() as container:
                assert broker_uid(container) == expected, (owner, path)
                files = container.shell(f"find {path} -type f -printf '%U\\n'").split()
                assert set(files) == {str(expected)}


def test_any_uid_with_a_read_only_root():
    locked = ("--read-only", "--read-only-tmpfs=false", "--cap-drop=ALL", "--user=12345", *PORT)
    with Container(*locked).ready():
        assert append_and_read("a") == ["a"]
    for number, path in enumerate(("/var/lib/kafka/data", "/bitnami/kafka", "/kafka")):
        for expected in (["a"], ["a", "a"]):
            with Container(*locked, "-v", f"any-{number}:{path}").ready() as container:
                assert append_and_read("a") == expected
                assert broker_uid(container) == 12345


def test_root_without_capabilities_says_that_it_stays_root():
    with Container("--cap-drop=ALL").ready() as container:
        assert "Running as root" in container.log()


def test_an_unwritable_volume_is_explained():
    folder = folder_of(1000)
    os.chmod(folder, 0o755)
    done = once("--user=1001", "-v", folder + ":/data", engine.IMAGE, check=False)
    assert done.returncode == 1 and "Its owner is uid 1000" in done.stdout, done.stdout


def test_a_partial_kafka_volume_stays_untouched():
    folder = folder_of(0)
    engine.write(folder + "/kafka-logs-1a2b/meta.properties", "version=0\nbroker.id=1001\n")
    engine.write(folder + "/kafka-logs-1a2b/orders-0/00000000000000000000.log", "records")
    listing = ("find", folder, "-printf", "%p %U %m %C@\n")
    before = run(*listing).stdout
    done = once("-v", folder + ":/kafka", engine.IMAGE, check=False)
    assert done.returncode == 1 and "docs/guide/migrate.md" in done.stdout, done.stdout
    assert run(*listing).stdout == before


@cases.tag("ci")
def test_every_tool_is_on_every_path():
    script = """for tool in $(ottla --list-tools); do
        for path in '' /usr/bin/ /opt/kafka/bin/ /opt/bitnami/kafka/bin/ /kafka/bin/ bin/ \\
            ./opt/kafka/bin/ "$KAFKA_HOME/bin/"; do
          for name in $tool $tool.sh; do [ "$(type -P $path$name)" -ef /usr/bin/ottla ]; done
        done; echo $tool
      done"""
    assert "kafka-topics" in once(engine.IMAGE, "sh", "-ec", script).stdout.split()


GO_MODULE = """source /etc/confluent/docker/bash-config
    sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' /etc/confluent/docker/configure
    echo 'kafka-storage format --ignore-formatted -t "$(kafka-storage random-uuid)" \\
      -c /etc/kafka/kafka.properties' >> /etc/confluent/docker/configure
    echo '' > /etc/confluent/docker/ensure
    /etc/confluent/docker/configure
    exec /etc/confluent/docker/launch"""
BY_HAND = """cd /opt/kafka
    sed -i 's/^#*num.partitions=.*/num.partitions=2/' config/kraft/server.properties
    bin/kafka-storage.sh format -t "$CLUSTER_ID" -c config/kraft/server.properties
    exec bin/kafka-server-start.sh config/kraft/server.properties"""
BITNAMI = """. /opt/bitnami/scripts/libkafka.sh; . /opt/bitnami/scripts/kafka-env.sh
    /opt/bitnami/scripts/kafka/setup.sh
    echo num.partitions=2 >> "$KAFKA_CONF_FILE"
    exec /opt/bitnami/scripts/kafka/entrypoint.sh /opt/bitnami/scripts/kafka/run.sh"""
STARTS = (["/etc/kafka/docker/run"], ["/etc/confluent/docker/run", "KAFKA_NUM_PARTITIONS=2"],
          ["/entrypoint.sh", "/run.sh"], ["start-kafka.sh"], ["/docker-entrypoint.sh", "start"],
          ["kafka-server-start.sh", "config/server.properties", "--override", "num.partitions=2"],
          ["bash", "-ec", GO_MODULE], ["sh", "-ec", BY_HAND], ["bash", "-ec", BITNAMI])


def test_the_start_scripts_of_other_images():
    env = {**ADVERTISED, "CLUSTER_ID": "from-the-stack"}
    for number, command in enumerate(STARTS):
        with Container(*PORT, "-v", f"start-{number}:/var/lib/kafka/data", env=env,
                       command=command).ready() as container:
            assert append_and_read("a") == ["a"], command
            assert broker_uid(container) == 999, command
            partitions = 2 if "partitions=2" in " ".join(command).lower() else 1
            assert f"with {partitions} partitions" in "".join(kcat(HOST, "-L", "-t", "t")), command


def test_init_scripts():
    scripts = folder_of(0)
    engine.write(scripts + "/rack.sh", "export KAFKA_CFG_BROKER_RACK=sourced\n")
    env = {"CUSTOM_INIT_SCRIPT": "echo num.partitions=4 >> $KAFKA_HOME/config/server.properties"}
    words = ("-v", scripts + ":/docker-entrypoint-initdb.d", "-v", "init:/bitnami",
             *(f"--env={name}={value}" for name, value in env.items()), engine.IMAGE,
             "--print-settings")
    first, second = (once(*words).stdout.splitlines() for _ in range(2))
    assert "broker.rack=sourced" in first and "broker.rack=sourced" not in second
    assert "num.partitions=4" in first and "num.partitions=4" in second


def test_tools_as_commands():
    with Container("--network=host").ready():
        def tool(*words, **options):
            return once("--network=host", engine.IMAGE, *words, **options)

        tool("cub", "kafka-ready", "-b", HOST, "1", "10")
        tool("ub", "kafka-ready", "1", "10", "--bootstrap-servers=" + HOST)
        tool("cub", "zk-ready", HOST + "/chroot", "10")
        tool("dub", "wait", "localhost", "9092", "10")
        tool("create-topic", "-p", "2", "made")
        listing = tool("list-topics").stdout
        assert listing == "made\n", listing
        assert tool("kafka-topics.sh", "--zookeeper", "zk:2181", "--list").stdout.endswith("made\n")
        for words in (["kafka-ready", "-b", HOST, "2", "1"], ["zk-ready", "localhost:2181", "1"],
                      ["ensure", "NOT_SET"], ["path", "/nowhere", "writable"]):
            assert tool("cub", *words, check=False).returncode == 1, words
        assert tool("cub", "kafka-ready", "-b", check=False).returncode == 2


@cases.tag("ci")
def test_the_health_check_follows_the_broker():
    """The listener is known only to the start script, and the container outlives its broker."""
    script = "/etc/confluent/docker/run KAFKA_LISTENERS=PLAINTEXT://:7001 & echo $! >/tmp/pid; "
    with Container(command=["bash", "-c", script + "trap exit TERM; sleep 600 & wait"]) as one:
        one.ready().shell("kill $(</tmp/pid)")
        wait_for("a failing check", lambda: not one.is_healthy())
    waiting = {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093,2@localhost:9094"}
    with Container(env=waiting) as one:
        wait_for("the start", lambda: "Starting Ottla" in one.log())
        assert not one.is_healthy() and "Kafka Server started" not in one.log()
    with Container(command=["bash", "-c", "trap exit TERM; sleep 600 & wait"]) as one:
        assert one.is_healthy()


def prepare():
    """Builds the image of the first release."""
    commit, binary = releases.ALL[0].commit, releases.ALL[0].binary()
    with tempfile.TemporaryDirectory() as context:
        engine.write(context + "/Dockerfile", subprocess.check_output(
            ["git", "-C", TOP, "show", commit + ":Dockerfile"], text=True))
        engine.build_with_binary(RELEASED, context, binary)


if __name__ == "__main__":
    engine.start(prepare)
    cases.main(engine.LAYER, globals())
