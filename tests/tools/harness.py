"""Runs a tool of Ottla beside Kafka's Java tool of the same name, and compares the two.

    same("kafka-topics", "--bootstrap-server", broker().bootstrap, "--list")

same() requires equal exit codes and equal stdout. For a command that changes something, write
TWIN into its names: the Java tool gets "java" there, ours gets "ours", and both become "twin" in
the output. ours() and java() run one side. All Java tools of a script share one JVM, and all cases
share broker(), which is Apache Kafka with OTTLA_TEST_REFERENCE=kafka.
"""

import atexit
import base64
import dataclasses
import difflib
import functools
import json
import os
import re
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases  # noqa: E402
import kafka_peer  # noqa: E402
import ottla  # noqa: E402
from client import Client  # noqa: E402
from leash import on_leash  # noqa: E402
from ottla import BINARY

TWIN = "TWIN"
TIMEOUT_S = 90
TOOLS = "org.apache.kafka.tools."
JAVA_CLASSES = {
    "kafka-acls": TOOLS + "AclCommand",
    "kafka-broker-api-versions": TOOLS + "BrokerApiVersionsCommand",
    "kafka-cluster": TOOLS + "ClusterTool",
    "kafka-configs": TOOLS + "ConfigCommand",
    "kafka-console-consumer": TOOLS + "consumer.ConsoleConsumer",
    "kafka-console-producer": TOOLS + "ConsoleProducer",
    "kafka-console-share-consumer": TOOLS + "consumer.ConsoleShareConsumer",
    "kafka-consumer-groups": TOOLS + "consumer.group.ConsumerGroupCommand",
    "kafka-consumer-perf-test": TOOLS + "ConsumerPerformance",
    "kafka-delegation-tokens": TOOLS + "DelegationTokenCommand",
    "kafka-delete-records": TOOLS + "DeleteRecordsCommand",
    "kafka-dump-log": TOOLS + "DumpLogSegments",
    "kafka-features": TOOLS + "FeatureCommand",
    "kafka-get-offsets": TOOLS + "GetOffsetShell",
    "kafka-groups": TOOLS + "GroupsCommand",
    "kafka-leader-election": TOOLS + "LeaderElectionCommand",
    "kafka-log-dirs": TOOLS + "LogDirsCommand",
    "kafka-metadata-quorum": TOOLS + "MetadataQuorumCommand",
    "kafka-producer-perf-test": TOOLS + "ProducerPerformance",
    "kafka-reassign-partitions": TOOLS + "reassign.ReassignPartitionsCommand",
    "kafka-share-groups": TOOLS + "consumer.group.ShareGroupCommand",
    "kafka-storage": "kafka.tools.StorageTool",
    "kafka-streams-groups": TOOLS + "streams.StreamsGroupCommand",
    "kafka-topics": TOOLS + "TopicCommand",
    "kafka-transactions": TOOLS + "TransactionsCommand",
}


@dataclasses.dataclass
class Result:
    """Bytes that are not UTF-8 are kept as surrogates."""

    code: int
    out: str
    err: str

    def __str__(self):
        err = re.sub(r"\n\tat .*", "", self.err)
        return f"exit code {self.code}\nstdout: {self.out[:2000]}\nstderr: {err[:1000]}"


def _text(data):
    return data.decode(errors="surrogateescape")


def ours(tool, *words, stdin=b"", env=None):
    """Runs `ottla TOOL WORDS`. A crash or a sanitizer report fails the case."""
    done = subprocess.run(
        [BINARY, tool, *map(str, words)],
        input=stdin,
        capture_output=True,
        timeout=TIMEOUT_S,
        env={**os.environ, **(env or {})},
        check=False,
    )
    result = Result(done.returncode, _text(done.stdout), _text(done.stderr))
    assert result.code >= 0 and not ottla.SANITIZER.search(result.err), f"{words}: {result}"
    return result


def succeeds(tool, *words, **options):
    """The stdout of our tool, which must exit with 0."""
    result = ours(tool, *words, **options)
    assert result.code == 0, f"{tool} {words}: {result}"
    return result.out


def fails(message, tool, *words, **options):
    """Our tool must exit with 1 and print the message."""
    result = ours(tool, *words, **options)
    assert result.code == 1 and message in result.out + result.err, f"{tool} {words}: {result}"
    return result


@functools.cache
def _jvm():
    command = kafka_peer.java_command(os.path.join(HERE, "ToolServer.java"))
    process = subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=on_leash()
    )
    atexit.register(process.kill)
    return process


def java(tool, *words, stdin=b""):
    """Runs Kafka's tool in the shared JVM."""
    request = {
        "class": JAVA_CLASSES[tool],
        "args": [str(word) for word in words],
        "stdin": base64.b64encode(stdin).decode(),
    }
    _jvm().stdin.write(json.dumps(request).encode() + b"\n")
    _jvm().stdin.flush()
    line = _jvm().stdout.readline()
    assert line, f"the JVM ended in {tool} {words}"
    result = json.loads(line)
    return Result(result["code"], *(_text(base64.b64decode(result[k])) for k in ("out", "err")))


def sorted_lines(text):
    """For `normal`: ignores the order of lines, which Kafka takes from hash tables."""
    return "".join(sorted(text.splitlines(keepends=True)))


def without_ids(text):
    """For `normal`: hides topic ids, which differ between twins."""
    return re.sub(r"TopicId: \S+", "TopicId: ID", text)


def same(tool, *words, code=0, normal=(), stdin=b"", err=None):
    """Runs both tools and returns our result.

    Both must exit with `code`, and print the same stdout after the functions in `normal`. Both must
    have `err` in their stderr. A word may be a function of the twin's name.
    """
    results, outputs = [], []
    for name, run in (("java", java), ("ours", ours)):
        own = [word(name) if callable(word) else str(word).replace(TWIN, name) for word in words]
        result = run(tool, *own, stdin=stdin)
        assert result.code == code, f"{name}: {tool} {own}: expected exit code {code}: {result}"
        assert err is None or err.replace(TWIN, name) in result.err, f"{name}: {own}: {result}"
        is_twin = any(callable(word) or TWIN in str(word) for word in words)
        out = re.sub(name + r"(?!\.)", "twin", result.out) if is_twin else result.out
        out = re.sub(name + r"\.$", "twin.", out, flags=re.M) if is_twin else out
        for function in normal:
            out = function(out)
        results.append(result)
        outputs.append(out.splitlines(keepends=True))
    difference = "".join(difflib.unified_diff(*outputs, "java", "ours"))
    assert not difference, f"{tool} {words}:\n{difference}\nour stderr: {results[1].err}"
    return results[1]


@functools.cache
def sasl_server():
    """The SCRAM listener of broker()."""
    return f"127.0.0.1:{ottla.free_port()}"


@functools.cache
def broker():
    """The script's shared broker, started at the first call."""
    port = ottla.free_port()
    login = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    settings = {
        "group.initial.rebalance.delay.ms": 0,
        "listeners": f"PLAINTEXT://127.0.0.1:{port},SASL://{sasl_server()}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
        "listener.name.sasl.scram-sha-256.sasl.jaas.config": login,
        "listener.name.sasl.scram-sha-512.sasl.jaas.config": login,
    }
    # A member that a case has left in a group stays, however slow the machine is.
    for kind in ("consumer", "share", "streams"):
        settings[f"group.{kind}.session.timeout.ms"] = 1800000
        settings[f"group.{kind}.max.session.timeout.ms"] = 1800000
        settings[f"group.{kind}.assignment.interval.ms"] = 0
    settings["group.streams.initial.rebalance.delay.ms"] = 0
    settings["group.share.record.lock.duration.ms"] = 600000
    settings["group.share.max.record.lock.duration.ms"] = 600000
    if ottla.REFERENCE:
        settings["offsets.topic.num.partitions"] = 2
        settings["share.coordinator.state.topic.num.partitions"] = 2
    else:
        settings["ottla.share.retry.backoff.ms"] = 0
    started = ottla.new_broker(overrides=settings, port=port).start()
    atexit.register(started.__exit__, None, None, None)
    return started


def server():
    """The options that connect a tool to the shared broker."""
    return "--bootstrap-server", broker().bootstrap


class WaitingClient(Client):
    def create_topic(self, name, partitions=1, **configs):
        """Kafka responds before it leads the partitions."""
        super().create_topic(name, partitions, **configs)
        for index in range(partitions):
            self.wait_leader(name, index)


def connect():
    """A protocol client of the shared broker."""
    return WaitingClient(broker().port)


@functools.cache
def scratch():
    """A directory that is removed when the script ends."""
    folder = tempfile.TemporaryDirectory(prefix="ottla-tools-")
    atexit.register(folder.cleanup)
    return folder.name


def file_with(content):
    """The path of a new file with this text, these bytes, or this value as JSON."""
    content = content if isinstance(content, (str, bytes)) else json.dumps(content)
    descriptor, path = tempfile.mkstemp(dir=scratch())
    with open(descriptor, "wb") as out:
        out.write(content.encode() if isinstance(content, str) else content)
    return path


tag = cases.tag


def main(scope):
    cases.main("tools", scope)
