"""Layer `clients`: stock clients, each through every scenario it can do; one row a scenario.

A broker is started with room for big messages; every scenario is a process of its own (see
tests/lib/jobs.py). At the end the broker is killed and started again, and every client has to find
the offset it committed before and the records behind it.

The last row compares the results with the table of clients in docs/reference/compatibility.md.

usage: run.py [--write] [CLIENT..]     e.g. run.py kcat sarama-2.8.0; --write updates the table
       run.py --list                   the names of the scenarios
"""
import os
import sys
import tempfile
import uuid

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), HERE]

import client_table  # noqa: E402
import kafka_peer  # noqa: E402
import legacy_clients  # noqa: E402
import log_check  # noqa: E402
import tiers  # noqa: E402
import toolchains  # noqa: E402
from jobs import Job, run_jobs  # noqa: E402
from ottla import REFERENCE, new_broker  # noqa: E402
from results import add_unavailable  # noqa: E402

LAYER = "clients"
SETTINGS = {
    "message.max.bytes": 20000000, "replica.fetch.max.bytes": 20000000,
    "num.partitions": 4, "auto.create.topics.enable": "true",
    "group.initial.rebalance.delay.ms": 0,
    "log.retention.hours": -1,  # offsets_by_time produces records of 2020
}
CODECS = ["compression_of_" + codec for codec in ("none", "gzip", "snappy", "lz4", "zstd")]
BASIC_SCENARIOS = ["produce_consume", *CODECS, "sizes", "headers", "nulls", "offsets_by_time",
                   "rebalance"]
SCENARIOS = [*BASIC_SCENARIOS, "transactions"]
TOOL_SCENARIOS = [
    "topics", "topics_describe_unknown", "topics_configs", "console", "console_headers_nulls",
    *CODECS, "groups", "perf", "end_to_end_latency", "offsets_by_time", "delete_records", "configs",
    "cluster", "verifiable"]
SARAMA_VERSIONS = ("1.0.0", "2.1.0", "2.8.0", "3.6.0", "4.0.0")


def script(name):
    return os.path.join(HERE, "python", name)


def java():
    return kafka_peer.java_command("Client", classpath=[toolchains.java_classes()])


def sarama(version):
    return ["env", "SARAMA_VERSION=" + version, toolchains.go_program("sarama")]


# client -> (its command, made when it is needed; its scenarios)
CLIENTS = {
    "kcat": (lambda: [sys.executable, script("client_kcat.py")], SCENARIOS),
    "librdkafka-c": (lambda: [toolchains.c_program()], SCENARIOS),
    "confluent-kafka": (lambda: [toolchains.python(), script("client_confluent.py")], SCENARIOS),
    "aiokafka": (lambda: [toolchains.python(), script("client_aiokafka.py")], SCENARIOS),
    "kafka-python": (lambda: [toolchains.python(), script("client_kafka_python.py")], SCENARIOS),
    "franz-go": (lambda: [toolchains.go_program("franz")], SCENARIOS),
    "kafka-go": (lambda: [toolchains.go_program("kafkago")], BASIC_SCENARIOS),
    "sarama": (lambda: [toolchains.go_program("sarama")], SCENARIOS + ["idempotent", "admin"]),
    **{"sarama-" + v: (lambda v=v: sarama(v), SCENARIOS + ["idempotent", "admin"])
       for v in SARAMA_VERSIONS},
    "kafkajs": (lambda: [toolchains.node(), toolchains.node_program("kafkajs.js")],
                SCENARIOS + ["idempotent", "describe_unknown"]),
    "platformatic": (lambda: [toolchains.node(), toolchains.node_program("platformatic.js")],
                     SCENARIOS + ["many_partitions"]),
    "java": (java, SCENARIOS + ["rebalance_cooperative"]),
    "kafka-tools": (lambda: [sys.executable, script("client_kafka_tools.py")], TOOL_SCENARIOS),
}
if not REFERENCE:  # Kafka 4 does not serve them
    CLIENTS.update(legacy_clients.CLIENTS)


def commands(names):
    """client -> command; a client that cannot be had is a skipped row (failed in CI)."""
    found = {}
    for name in names:
        try:
            found[name] = CLIENTS[name][0]()
        except toolchains.Missing as why:
            add_unavailable(LAYER, name, why)
    return found


def job(client, command, broker, scenario, tag):
    name, _, argument = scenario.partition("_of_")
    argv = [*command, broker.bootstrap, name, tag, *([argument] if argument else [])]
    # A scenario of Kafka's tools starts a dozen JVMs, and each can take 15 s on a busy machine.
    timeout_s = 400 if client == "kafka-tools" else 120
    return Job("%s:%s" % (client, scenario), argv, timeout_s=timeout_s,
               env={"PYTHONPATH": os.path.join(HERE, "..", "lib")})


def selected(client):
    """The client's rows in this run. The two halves of the restart scenario run together."""
    tests = ["%s:%s" % (client, scenario) for scenario in CLIENTS[client][1]]
    tests = [test for test in tests if tiers.includes(test)]
    halves = [client + ":committed_write", client + ":committed_read"]
    if client != "kafka-tools" and any(tiers.includes(test) for test in halves):
        tests += halves
    return tests


def in_tier(jobs):
    return [one for one in jobs if one.test in selected(one.test.partition(":")[0])]


def run(names):
    found = commands(name for name in names if selected(name))
    if not found:
        return
    run_id = uuid.uuid4().hex[:8]
    with new_broker(overrides=SETTINGS, name="broker-clients") as broker:
        jobs = [job(client, command, broker, scenario, "-".join((run_id, client, scenario)))
                for client, command in found.items() for scenario in CLIENTS[client][1]]
        savers = {client: command for client, command in found.items() if client != "kafka-tools"}
        jobs += [job(client, command, broker, "committed_write", "-".join((run_id, client)))
                 for client, command in savers.items()]
        run_jobs(LAYER, in_tier(jobs), parallel=3)
        with log_check.checked(LAYER, "run"):  # the start may report the crash
            broker.kill9()
            broker.start()
        jobs = [job(client, command, broker, "committed_read", "-".join((run_id, client)))
                for client, command in savers.items()]
        run_jobs(LAYER, in_tier(jobs), parallel=3)


def main(words):
    with tempfile.NamedTemporaryFile(prefix="ottla-rows-") as own:
        results = os.environ.setdefault("OTTLA_RESULTS_TSV", own.name)
        run([word for word in words if word != "--write"] or list(CLIENTS))
        # The table needs a client's every scenario.
        whole = [len(selected(name)) == len(CLIENTS[name][1]) + 2 for name in CLIENTS
                 if selected(name) and name != "kafka-tools"]
        if not REFERENCE and whole and all(whole):
            client_table.check(results, write="--write" in words)


if __name__ == "__main__":
    if sys.argv[1:] == ["--list"]:
        sys.stdout.writelines(test + "\n" for client in CLIENTS for test in selected(client))
    else:
        main(sys.argv[1:])
