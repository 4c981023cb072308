"""The records of the read-process-write loops, and the checker of their history.

For the input record at (partition, offset), a transaction writes "TRANSACTION/PARTITION/OFFSET" to
OUTPUT and one update to the compacted topic STATE, and commits the input offset. The final STATE
therefore follows from the input's end offsets. A processor's history has these lines:

    committing TRANSACTION COUNT     written before EndTxn, for a transaction of COUNT inputs
    committed TRANSACTION            the commit was acknowledged
    aborted TRANSACTION              a deliberate abort was acknowledged
"""

from collections import Counter

INPUT, OUTPUT, STATE, GROUP, PARTITIONS = "chaos", "output", "state", "processors", 6
UPDATES_PER_KEY = 10


def state_update(partition, offset):
    """(key, value). The last update of every second key is a tombstone."""
    key, update = divmod(offset, UPDATES_PER_KEY)
    deletes = key % 2 == 0 and update == UPDATES_PER_KEY - 1
    return f"{partition}/{key}", None if deletes else str(offset)


def poison_update(partition, offset):
    """The update of a transaction that will abort: it deletes or revives an old key."""
    key = offset // UPDATES_PER_KEY // 2
    return f"{partition}/{key}", None if key % 2 == 1 else "aborted"


class PipelineHistory:
    def __init__(self, input_ends):
        self.inputs = [(p, offset) for p, end in enumerate(input_ends) for offset in range(end)]
        self.sizes, self.committed, self.aborted = {}, set(), set()
        self.live_reads = []  # (partition, offset, value) of a read_committed consumer of OUTPUT
        # The final read_committed view of each replica:
        self.outputs = {}  # node: {(partition, offset): value}
        self.states = {}  # node: [(key, value)], each key's updates in order
        self.ends = {}  # (node, topic, partition): (last stable offset, high watermark)

    def take_line(self, line):
        match line.split():
            case ["committing", name, count]:
                self.sizes[name] = int(count)
            case ["committed", name]:
                self.committed.add(name)
            case ["aborted", name]:
                self.aborted.add(name)
            case ["read", partition, offset, value]:
                self.live_reads.append((int(partition), int(offset), value))

    def check(self):
        """The violations, one line each."""
        found = []
        for (node, topic, partition), (stable, end) in self.ends.items():
            if stable != end:
                found.append(f"node {node}: a transaction hangs in {topic}-{partition} at {stable}")
        for node, output in self.outputs.items():
            lines = [*self.check_output(output), *self.check_state(self.states[node])]
            found += [f"node {node}: {line}" for line in lines]
        return found

    def check_output(self, output):
        records = [value.split("/") for value in output.values()]
        copies = Counter((int(partition), int(offset)) for _, partition, offset in records)
        for one in self.inputs:
            if copies[one] != 1:
                yield f"input {one} appears {copies[one]} times"
        visible = Counter(name for name, _, _ in records)
        for name in sorted({*visible, *self.committed}):
            if name not in self.sizes:
                yield f"aborted transaction {name} is visible"
            elif visible[name] == 0:
                yield f"committed transaction {name} is lost"
            elif visible[name] != self.sizes[name]:
                yield f"transaction {name} is torn: {visible[name]} of {self.sizes[name]} records"
        for partition, offset, value in self.live_reads:
            if output.get((partition, offset)) != value:
                yield f"a consumer read the uncommitted record {value} at {partition}:{offset}"
        for place in output.keys() - {(p, offset) for p, offset, _ in self.live_reads}:
            yield f"a consumer skipped the committed record {output[place]} at {place}"

    def check_state(self, updates):
        expected, state = dict(state_update(*one) for one in self.inputs), dict(updates)
        for key in {**expected, **state}:
            if expected.get(key) is None and state.get(key) is not None:
                yield f"deleted key {key} is back with {state[key]}"
            elif expected.get(key) != state.get(key):
                yield f"key {key} has {state.get(key)}, not its latest value {expected[key]}"
