"""The headers of dead letters as their writers make them. tests/apps checks the real writers."""

import struct
from typing import NamedTuple


class Dialect(NamedTuple):
    prefix: str
    is_binary: bool
    reason: str
    others: tuple = ()


SPRING_GROUP = "kafka_dlt-original-consumer-group"
FRAMEWORKS = {
    "spring": Dialect("kafka_dlt-original-", True, "kafka_dlt-exception-message", (SPRING_GROUP,)),
    "retries": Dialect(
        "kafka_original-",
        True,
        "kafka_exception-message",
        (SPRING_GROUP, "retry_topic-attempts", "kafka_key-exception-fqcn"),
    ),
    "binder": Dialect("x-original-", True, "x-exception-message"),
    "connect": Dialect("__connect.errors.", False, "__connect.errors.exception.message"),
    "streams": Dialect("__streams.errors.", False, "__streams.errors.message"),
    "quarkus": Dialect("dead-letter-", False, "dead-letter-reason"),
    "quarkus-retries": Dialect("delayed-retry-", False, "delayed-retry-reason"),
}
DIALECTS = FRAMEWORKS | {"share": Dialect("__dlq.errors.", False, "__dlq.errors.message")}


def headers(name, topic, partition, offset, timestamp=0, reason=b"failed"):
    """A number that is None gets an empty header."""
    dialect = DIALECTS[name]

    def number(value, layout):
        if value is None:
            return b""
        return struct.pack(layout, value) if dialect.is_binary else b"%d" % value

    origin = {
        "topic": topic.encode(),
        "partition": number(partition, ">i"),
        "offset": number(offset, ">q"),
    }
    if dialect.is_binary:
        origin["timestamp"] = number(timestamp, ">q")
    found = [(dialect.prefix + key, value) for key, value in origin.items()]
    return [*found, (dialect.reason, reason), *((key, b"billing") for key in dialect.others)]


def malformed(draw):
    """The headers of one to three origins in the topic "orders", shuffled and partly spoiled."""
    values = [None, b"", b"\0", b"-1", b"1234", b"9" * 19, b"t" * 250, b"\x80" * 300, b"orders\0"]
    values += [b"\xff" * 4, b"\xff" * 8, b"\x7f" + b"\xff" * 3, b"\x7f" + b"\xff" * 7]
    values += [b"9223372036854775807", b"__consumer_offsets", draw.randbytes(8)]
    names = draw.choices(list(DIALECTS), k=draw.randint(1, 3))
    found = [one for name in names for one in headers(name, "orders", 0, draw.randrange(9))]
    draw.shuffle(found)
    return [(key, draw.choice(values) if draw.random() < 0.4 else value) for key, value in found]
