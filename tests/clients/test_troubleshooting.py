#!/usr/bin/env python3
"""Real clients make the mistakes of docs/guide/client-errors.md, and print its messages."""

import re
import shlex
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "lib"))

import cases
import kafka_peer
import toolchains
from ottla import TOP
from terminal import Terminal, matches, steps

PAGE = Path(TOP, "docs/guide/client-errors.md").read_text()
SCRAM = "security.protocol=SASL_PLAINTEXT|sasl.mechanism=SCRAM-SHA-512|{login}"
SLOW = "max.poll.interval.ms=2000|session.timeout.ms=2000|heartbeat.interval.ms=200"
# (action, topic, a port of symptoms/brokers.sh, settings)
MISTAKES = [
    ("produce", "orders", 9101, ""),
    ("produce", "orders", 9101, "request.timeout.ms=2000|delivery.timeout.ms=3000"),
    ("produce", "orders", 9102, ""),
    ("produce", "orders", 9099, ""),
    ("produce", "orders", 9103, ""),
    ("produce", "orders", 9104, ""),
    ("produce", "orders", 9104, "security.protocol=SSL"),
    ("produce", "orders", 9103, SCRAM + "wrong{end}"),
    ("produce", "orders", 9103, SCRAM + "right{end}|enable.idempotence=false"),
    ("produce", "ordres", 9100, "{metadata_wait}=2000"),
    ("produce", "customers", 9100, ""),
    ("produce", "orders", 9110, "{replicas}"),
    ("produce_large", "orders", 9100, ""),
    ("produce_large", "orders", 9100, "{max_size}=3000000"),
    ("fence", "orders", 9100, "transactional.id=billing-1"),
    ("stall", "orders", 9100, "group.id=kitchen|auto.offset.reset=earliest|" + SLOW),
    ("seek", "orders", 9100, "group.id=billing|{reset}"),
    ("abandon", "orders", 9120, "client.id=shop|enable.auto.commit=false"),
]


def check(client, program, **own):
    """own: the settings that differ between the clients."""
    quoted = re.findall(rf"^{client}: +(.*)", PAGE, re.M)
    assert len(quoted) > 10
    arguments = [
        f"{action}|{topic}|bootstrap.servers=127.0.0.1:{port}|{settings.format(**own)}".rstrip("|")
        for action, topic, port, settings in MISTAKES
    ]
    with Terminal() as terminal:

        def has_all():
            for line in terminal.lines():
                quoted[:] = [one for one in quoted if not matches([f"…{one}…"], [line])]
            return not quoted

        terminal.run(shlex.quote(str(HERE / "symptoms/brokers.sh")))
        for command, shown in steps(PAGE):
            assert matches(shown, terminal.run(re.sub(r"\S+:\d+", "127.0.0.1:9102", command), (1,)))
        terminal.start(shlex.join(map(str, program + arguments)))
        try:
            terminal.read_until(has_all)
        except AssertionError as error:
            raise AssertionError(f"Not seen: {quoted}") from error
        finally:
            print(*terminal.lines(), sep="\n")


@cases.tag("ci")
def test_librdkafka():
    check(
        "librdkafka",
        [toolchains.python(), HERE / "symptoms/mistakes.py"],
        login="sasl.username=shop|sasl.password=",
        end="",
        metadata_wait="topic.metadata.propagation.max.ms",
        max_size="message.max.bytes",
        replicas="retries=2",
        reset="",
    )


@cases.tag("slow", "jvm")
def test_java():
    module = "org.apache.kafka.common.security.scram.ScramLoginModule"
    check(
        "Java",
        kafka_peer.java_command(HERE / "symptoms/Mistakes.java"),
        login=f"sasl.jaas.config={module} required username=shop password=",
        end=";",
        metadata_wait="max.block.ms",
        max_size="max.request.size",
        replicas="",
        reset="auto.offset.reset=none",
    )


if __name__ == "__main__":
    cases.main("clients", globals())
