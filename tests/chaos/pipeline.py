"""Chaos with read-process-write loops on top of its load; pipeline_history.py is their checker.

Two processors, one of each protocol generation, share a consumer group. Every few seconds one is
killed. Its successor either fences it or has a new transactional id, so that only the timeout ends
the open transaction. A stock read_committed consumer follows the output. In the end every replica
is read at read_committed.
"""

import os
import sys
import time
from pathlib import Path

import toolchains
import wire
from chaos import HEAL_S, HERE, Chaos, Worker
from client import wait_for
from pipeline_history import GROUP, INPUT, OUTPUT, PARTITIONS, STATE, PipelineHistory

SETTINGS = {
    "transaction.state.log.num.partitions": 8,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 1000,
    "log.cleaner.backoff.ms": 200,
}
COMPACTED = {
    "cleanup_policy": "compact",
    "segment_ms": 500,
    "min_cleanable_dirty_ratio": 0.01,
    "delete_retention_ms": 5000,
}
READERS = "output-readers"
KILL_EVERY_S = (10, 25)
DRAIN_S = 120
TRANSACTIONAL, CONTROL, ABORT_KEY = 0x10, 0x20, bytes(4)


def fetch(client, topic, partition, offset, max_bytes):
    wanted = {"partition": partition, "fetchOffset": offset, "partitionMaxBytes": max_bytes}
    topics = [{"topic": topic, "partitions": [wanted]}]
    response = client.call("Fetch", 11, isolationLevel=1, topics=topics)
    part = response["responses"][0]["partitions"][0]
    assert part["errorCode"] == 0, f"Fetch of {topic}-{partition} at {offset}: {part['errorCode']}"
    return part


def read_committed(client, topic, partition):
    """The records of a replica as a consumer filters them, with the response's aborted list."""
    records, offset = [], 0
    while True:
        part = fetch(client, topic, partition, offset, 1 << 16)
        aborted = [(one["firstOffset"], one["producerId"]) for one in part["abortedTransactions"]]
        aborting, batches = set(), wire.read_batches(part["records"])
        for batch in batches:
            offset = batch["base_offset"] + batch["last_delta"] + 1
            aborting.update(producer for first, producer in aborted if first < offset)
            aborted = [one for one in aborted if one[0] >= offset]
            if batch["attributes"] & CONTROL:
                if any(record["key"] == ABORT_KEY for record in batch["records"]):
                    aborting.discard(batch["producer_id"])
            elif not (batch["attributes"] & TRANSACTIONAL and batch["producer_id"] in aborting):
                records += batch["records"]
        if not batches:
            return records


class Pipeline(Chaos):
    def __init__(self, seed, network=None, voters_change=False):
        super().__init__(seed, network, SETTINGS, voters_change)
        self.processors, self.transactional_ids, self.histories = {}, {}, []
        self.next_kill, self.summary = float("inf"), ""

    def start_load(self):
        self.cluster.create_topic(OUTPUT, PARTITIONS, 3)
        self.cluster.create_topic(STATE, PARTITIONS, 3, **COMPACTED)
        super().start_load()
        for client in ("librdkafka", "franz"):
            self.start_processor(client)
        self.output_reader = Worker(self, "consumer", "output", READERS, topic=OUTPUT)
        self.workers.append(self.output_reader)

    def start_processor(self, client):
        name = f"{client}{len(self.histories)}"
        if client not in self.transactional_ids or self.chance.random() < 0.5:
            self.transactional_ids[client] = name
        if client == "franz":
            program = [toolchains.go_program("processor")]
        else:
            program = [toolchains.python(), "-B", os.path.join(HERE, "processor.py")]
        command = [*program, self.bootstrap(), name, self.transactional_ids[client]]
        self.processors[client] = Worker(self, "processor", name, command=command)
        self.workers.append(self.processors[client])
        self.histories.append(self.processors[client].path)
        self.next_kill = time.monotonic() + self.chance.uniform(*KILL_EVERY_S)

    def kill_worker(self, worker):
        worker.kill()
        self.workers.remove(worker)

    def check_alive(self):
        super().check_alive()
        if time.monotonic() > self.next_kill:
            client = self.chance.choice(sorted(self.processors))
            self.say(f"processor {self.processors[client].name} is killed")
            self.kill_worker(self.processors[client])
            self.start_processor(client)

    # ---- the end
    def stop_producers(self):
        """The input is complete after this, and the cluster still runs."""
        self.next_kill = float("inf")
        producers = super().stop_producers()
        ends = self.ends()
        wait_for(f"the processors at {ends}", lambda: self.offsets(GROUP, INPUT) == ends, DRAIN_S)
        for processor in self.processors.values():
            self.kill_worker(processor)
        history = PipelineHistory(ends)
        self.read_replicas(history)
        self.check_history(history)
        return producers

    def offsets(self, group, topic):
        """The group's committed offsets; None without a coordinator."""
        super().check_alive()
        with self.cluster.connect(None, 5.0) as client:
            node = client.call("FindCoordinator", 1, key=group, keyType=0)["nodeId"]
        if node not in self.cluster.nodes:
            return None
        parts = [(topic, partition) for partition in range(PARTITIONS)]
        with self.cluster.connect(node, 5.0) as client:
            return [client.committed(group, [part])[part][0] for part in parts]

    def is_stable(self, history):
        """True when all replicas of each partition have the same end and no open transaction."""
        for node in self.members:
            with self.cluster.connect(node) as client:
                for topic in (OUTPUT, STATE):
                    for partition in range(PARTITIONS):
                        part = fetch(client, topic, partition, 0, 1)
                        ends = (part["lastStableOffset"], part["highWatermark"])
                        history.ends[node, topic, partition] = ends
        offsets = {(*key[1:], end) for key, ends in history.ends.items() for end in ends}
        return len(offsets) == 2 * PARTITIONS

    def read_replicas(self, history):
        try:
            wait_for("stable offsets", lambda: self.is_stable(history), HEAL_S, 0.2)
        except AssertionError as error:
            print(error, history.ends, file=sys.stderr)  # the checker names the partitions
        for node in self.members:
            history.outputs[node], history.states[node] = {}, []
            with self.cluster.connect(node) as client:
                for partition in range(PARTITIONS):
                    for record in read_committed(client, OUTPUT, partition):
                        history.outputs[node][partition, record["offset"]] = text(record["value"])
                    updates = read_committed(client, STATE, partition)
                    history.states[node] += [(text(r["key"]), text(r["value"])) for r in updates]

    def check_history(self, history):
        output = history.outputs[self.members[0]]
        ends = [max(o for p, o in output if p == partition) + 1 for partition in range(PARTITIONS)]
        wait_for(
            f"the consumer of the output at {ends}",
            lambda: all(map(int.__ge__, self.offsets(READERS, OUTPUT) or [-1], ends, strict=False)),
            HEAL_S,
        )
        self.kill_worker(self.output_reader)
        for path in filter(os.path.exists, [*self.histories, self.output_reader.path]):
            for line in Path(path).read_text().splitlines():
                history.take_line(line)
        violations = history.check()
        print(*violations[:50], sep="\n")
        assert not violations, f"{len(violations)} violations, such as: {violations[0]}"
        for client in self.processors:
            assert any(name.startswith(client) for name in history.committed), f"{client} idled"
        kept = max(map(len, history.states.values()))
        assert kept < len(history.inputs), f"a replica has not compacted {STATE}"
        self.summary = (
            f"{len(history.inputs)} inputs in {len(history.committed)} transactions, "
            f"{len(history.aborted)} deliberate aborts, at most {kept} updates after compaction"
        )

    def finish(self):
        rest = super().finish()
        return f"{self.summary}; {rest}"


def text(data):
    return None if data is None else data.decode()
