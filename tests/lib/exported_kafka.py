"""Apache Kafka on the directories of `ottla export-kafka`, with the properties that it wrote."""

import re
from contextlib import ExitStack, contextmanager
from pathlib import Path

from exporting import Brokers, targets
from kafka_releases import Kafka, java
from ottla import Broker, free_port

REPAIRS = re.compile("not find offset index|corrupted index|Corruption|Truncating to offset|FATAL")
FOR_TESTS = {
    "log.cleaner.dedupe.buffer.size": 4 << 20,
    "log.initial.task.delay.ms": 1000,
    "log.flush.offset.checkpoint.interval.ms": 1000,
    "log.flush.start.offset.checkpoint.interval.ms": 1000,
    "log.index.size.max.bytes": 1 << 16,
}
# Without a delay, Kafka's cleaner closes a segment that its coordinator is still loading.
DELETE_DELAY = {"log.segment.delete.delay.ms": 60000}


class Exported(Kafka):
    """The export of a stopped node. The listeners that it has added get free ports."""

    def __init__(self, node, is_tuned=True):
        super().__init__()
        self.port, self.login_port = node.port, getattr(node, "login_port", None)
        self.dirs = targets(node)
        text = (self.dirs[0] / "server.properties").read_text()
        for port in (9093, 9094):
            text = re.sub(rf"127\.0\.0\.1:{port}\b", f"127.0.0.1:{free_port()}", text)
        own = dict(line.split("=", 1) for line in text.splitlines()[1:])
        self.java_options = own.pop("# KAFKA_OPTS", "").split()
        self.overrides = FOR_TESTS | own | DELETE_DELAY if is_tuned else own

    def command(self):
        Path(self.config).write_text("".join(f"{k}={v}\n" for k, v in self.overrides.items()))
        return [*java(self.release), *self.java_options, "kafka.Kafka", self.config]

    def wait_ready(self, timeout_s=None):
        if "broker" in self.overrides["process.roles"]:
            return super().wait_ready(timeout_s)
        return Broker.wait_ready(self, timeout_s)


def repairs(log, has_failover):
    """After a failover, a follower may cut records that Kafka itself has appended."""
    loaded = dict(re.findall(r"Completed load of Log\(dir=\S*/([^/,]+),.*logEndOffset=(\d+)", log))

    def cuts_own_records(line):
        cut = re.search(r"partition=(\S+), .* Truncating to offset (\d+)", line)
        return has_failover and cut and cut[1] in loaded and int(cut[2]) >= int(loaded[cut[1]])

    lines = [one for one in log.splitlines() if REPAIRS.search(one)]
    return [one for one in lines if "__cluster_metadata" not in one and not cuts_own_records(one)]


@contextmanager
def running(nodes, has_failover=False):
    """Starts them together, and kills them at the end. None may have rebuilt or cut a segment."""
    with ExitStack() as stack:
        for node in nodes:
            stack.callback(node.close)
            node.failed = True
            node.spawn()
        yield Brokers(
            one for one in nodes if "broker" in one.wait_ready().overrides["process.roles"]
        )
        for node in nodes:
            assert not (lines := repairs(node.log(), has_failover)), lines[:5]
            node.failed = False
