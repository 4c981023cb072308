"""The long-running applications of the layer `restarts`, and how they are installed.

An application is one process, started as COMMAND SERVERS NAME. It produces to the topic NAME, with
idempotence if its client has that, and consumes it in the group NAME with automatic commits. Its
settings differ from the client's defaults in shorter intervals and backoffs, and in more retries.
It does not compress, so that the test can read its batches.

Java, librdkafka, franz-go and sarama use TLS if STEADY_CA names an authority's certificate. The
first three use the group protocol of KIP-848 with STEADY_PROTOCOL=consumer. STEADY_RETRY_EOF sets
franz-go's AlwaysRetryEOF.

Each line of input, `PARTITION VALUE`, is a record to send. The client's log goes to standard error,
and standard output has these lines:

    version RELEASE         of the package that was loaded
    acked VALUE
    failed VALUE TEXT       the producer gave the record up
    received VALUE OFFSET
    error PLACE TEXT        any other error that reached the application, which then continues
"""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

import kafka_peer
import toolchains

FOLDER = Path(toolchains.CLIENTS)
SCRIPT = FOLDER / "python" / "steady.py"


class Steady(NamedTuple):
    package: str  # as in the table of clients
    command: Callable[[], list]  # installs the client
    release: str = ""  # if it is not the one that the layer `clients` pins


def python(client):
    return [toolchains.python(), SCRIPT, client]


def old_confluent(release):
    """The wheel contains librdkafka of the same release."""
    interpreter = toolchains.python_3_11()  # confluent-kafka 2.1 has no wheel for a later one
    with toolchains.cached("confluent-kafka-" + release, []) as (folder, new):
        if new:
            pip = [toolchains.python(), "-m", "pip", "install", "--quiet", "--target", folder]
            wheel = ["--only-binary=:all:", "--python-version", "3.11", "--no-deps"]
            toolchains.run([*pip, *wheel, "confluent-kafka==" + release])
    return ["env", "PYTHONPATH=" + folder, interpreter, SCRIPT, "confluent"]


def go(client):
    return [Path(toolchains.go_build("go-steady", FOLDER / "go", "./steady"), "steady"), client]


def kafkajs():
    return [toolchains.node(), toolchains.node_program("steady.js")]


def java(release, name="Steady"):
    source, option = FOLDER / "steady" / f"{name}.java", "-Dkafka.version=" + release
    classes = toolchains.maven_program("java-steady-" + release, source, option)
    small = ["-Xmx96m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
    return ["java", *small, "-cp", classes, name]


def short(release):
    return release.rpartition(".")[0]


CLIENTS = {
    **{
        "librdkafka-" + short(one): Steady("confluent-kafka", partial(old_confluent, one), one)
        for one in ("2.1.1", "2.3.0", "2.6.1")
    },
    "librdkafka": Steady("confluent-kafka", partial(python, "confluent")),
    **{one: Steady(one, partial(python, one)) for one in ("aiokafka", "kafka-python")},
    "kafkajs": Steady("kafkajs", kafkajs),
    **{one: Steady(one, partial(go, one)) for one in ("sarama", "franz-go", "kafka-go")},
    **{
        "java-" + short(one): Steady("kafka-clients", partial(java, one), one)
        for one in ("2.8.2", "3.9.1", kafka_peer.VERSION)
    },
}
