"""Layer `suites`: other projects' own tests against this broker, held against a control list.

control-*.tsv says what passed on a stock Apache Kafka 4.4. Every PASS row there has to pass here,
unless expected.tsv lists it with the reason why it is not run; such a row is reported as skipped. A
row that fails without being listed is a failure, and so is one that did not run at all.

Rows whose note says "3 nodes", and the suite franz-go-3node, run against three brokers as one
cluster; all others against one broker. The suite librdkafka-3node repeats the rows about
transactions, compaction and share groups on three brokers, and librdkafka-consumer-3node has the
consumer tests with group.protocol=consumer. Each broker also has a SASL listener, and the rows about
ACLs get a broker with an authorizer.

usage: run.py [SUITE | NUMBER..]
SUITE: librdkafka or franz-go, alone or with -3node, or librdkafka-consumer-3node
NUMBER: librdkafka's, e.g. 0030; with a SUITE, only in that one
run.py --list prints the names of the tests.
"""
import csv
import fcntl
import os
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import kafka_peer  # noqa: E402
import tiers  # noqa: E402
import toolchains  # noqa: E402
from cluster import Cluster  # noqa: E402
from ottla import BINARY, REFERENCE, free_port, new_broker  # noqa: E402
from results import add_row  # noqa: E402
from secured import MECHANISMS, jaas  # noqa: E402

LAYER = "suites"
SETTINGS = {"num.partitions": 4, "auto.create.topics.enable": "true",
            "group.initial.rebalance.delay.ms": 3000,
            "group.share.min.record.lock.duration.ms": 1000}
PARALLEL = 4  # the tests mostly wait
SHARE = ("017", "018")  # the numbers of the share consumer's tests, which wait for minutes
SHARE_PARALLEL, SHARE_TIMEOUT_S = 14, "1500"
CONSUMER = "librdkafka-consumer-3node"
NODES = 3
THREE = "3 nodes"  # in the note of a row: what it was run on
RACKS = {node: {"broker.rack": "RACK%d" % node} for node in range(1, NODES + 1)}
CLUSTER_SETTINGS = {
    **SETTINGS, "default.replication.factor": NODES,
    "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}
REPEATED_ON_THREE = ("0061", "0077", "0129", "0137", *SHARE)
NOTHING = "ran nothing in this mode"
USER, PASSWORD = "admin", "admin-secret"
LOGIN = "security.protocol=sasl_plaintext\nsasl.mechanism=PLAIN\nsasl.username=%s\n" \
        "sasl.password=%s" % (USER, PASSWORD)
WITH_AUTHORIZER = ("0081", "0109", "0115", "0119", "0081:Acls",
                   "0081:with authorized operations")
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
              "allow.everyone.if.no.acl.found": "true"}


def add_sasl_listener(broker):
    """Before the start. OAUTHBEARER takes unsigned tokens."""
    broker.sasl_server = "127.0.0.1:%d" % free_port()
    listeners = broker.overrides.get("listeners", "PLAINTEXT://" + broker.bootstrap)
    broker.overrides.update({
        "listeners": "%s,SASL://%s" % (listeners, broker.sasl_server),
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT"
                                          + (",CONTROLLER:PLAINTEXT" if not REFERENCE else ""),
        "sasl.enabled.mechanisms": ",".join(MECHANISMS[:4])})
    options = {"PLAIN": {"user_" + USER: PASSWORD},
               "OAUTHBEARER": {"unsecuredLoginStringClaim_sub": USER}}
    for name in MECHANISMS[:4]:
        key = "listener.name.sasl.%s.sasl.jaas.config" % name.lower()
        broker.overrides[key] = jaas(name, **options.get(name, {}))
    return broker


def franz_logins(broker):
    """Creates the SCRAM user, and returns the variables that enable franz-go's SASL tests."""
    subprocess.run([BINARY, "kafka-configs", "--bootstrap-server", broker.bootstrap, "--alter",
                    "--user", USER, "--add-config", "SCRAM-SHA-256=[password=%s]" % PASSWORD],
                   check=True, stdout=subprocess.DEVNULL)
    return {"KGO_TEST_SCRAM": "%s:%s" % (USER, PASSWORD), "KGO_TEST_SCRAM_SEEDS": broker.sasl_server,
            "KGO_TEST_OAUTH_SEEDS": broker.sasl_server}


def table(name):
    with open(os.path.join(HERE, name), newline="") as lines:
        rows = csv.reader((line for line in lines if not line.startswith("#")), delimiter="\t",
                          quoting=csv.QUOTE_NONE)
        return [row for row in rows if row]


def control(suite):
    """test -> its row (suite, test, result, seconds, note) on Kafka, those that passed."""
    if suite == "librdkafka-3node":
        return {test: [*row[:4], row[4].replace("1 node", THREE)]
                for test, row in control("librdkafka").items()
                if test.startswith(REPEATED_ON_THREE)}
    return {row[1]: row for row in table("control-%s.tsv" % suite) if row[2] == "PASS"}


def listed(suite, test):
    """The reason why a test is not run, or None."""
    suite = suite.replace("librdkafka-3node", "librdkafka")
    for row_suite, name, reason in table("expected.tsv"):
        same = test.startswith(name[:-1]) if name.endswith("*") else test == name
        if row_suite == suite and same:
            return reason
    return None


def logs(*parts):
    path = os.path.join(os.environ.get("OTTLA_LOG_DIR") or "/tmp", "suites", *parts)
    os.makedirs(path, exist_ok=True)
    return path


class Suite:
    """Collects what a suite's script prints and judges it by the control list."""

    def __init__(self, name, env):
        self.name, self.env = name, env
        self.project = "librdkafka" if name.startswith("librdkafka") else "franz-go"
        rows = control(name)
        self.control = {test: row for test, row in rows.items()
                        if tiers.includes("%s:%s" % (name, test))}
        self.left_out = [test for test in rows if test not in self.control]
        self.results = {}
        self.lock = threading.Lock()

    def script(self, *args, **more):
        """Runs the suite's script and takes its rows."""
        path = os.path.join(HERE, "run-%s.sh" % self.project)
        done = subprocess.run([path, *args], env={**self.env, **more}, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, text=True)
        with self.lock:
            for line in done.stdout.splitlines():
                _, test, result, seconds, note = line.split("\t")
                self.results[test] = (result, float(seconds), note)

    def build(self):
        """False, with a failed row, if the suite cannot be had; one run at a time builds."""
        name = self.project + ".lock"
        with open(os.path.join(kafka_peer.cache_dir(), name), "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            script = os.path.join(HERE, "run-%s.sh" % self.project)
            done = subprocess.run([script, "--build-only"],
                                  env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True)
        if done.returncode != 0:
            add_row(LAYER, self.name, "FAIL", 0, "cannot be built: " + done.stdout[-200:])
        return done.returncode == 0

    def wanted(self):
        return [test for test in self.control if not listed(self.name, test)]

    def judge(self, tests):
        """One row for every test of the control list among `tests`, and for every surprise."""
        for test in tests:
            reason = listed(self.name, test)
            result, seconds, note = self.results.pop(test, ("absent", 0, ""))
            title = "%s:%s" % (self.name, test)
            # A quick test may be over at once; one that took Kafka a second cannot.
            idle = note == NOTHING and float(self.control[test][3]) >= 1
            if result == "PASS" and not idle:
                add_row(LAYER, title, "PASS", seconds)
            elif reason:
                add_row(LAYER, title, "SKIP", seconds, reason)
            else:
                add_row(LAYER, title, "FAIL", seconds, "%s here, passes on Kafka: %s"
                        % (result, note))
        for test, (result, seconds, note) in self.results.items():
            if result == "FAIL" and not listed(self.name, test):
                add_row(LAYER, "%s:%s" % (self.name, test), "FAIL", seconds, note)


def spec_of(test):
    """The argument of run-librdkafka.sh for a row: NUMBER, or NUMBER:SUBTESTS."""
    return "%s:%s" % (test[:4], test[test.index("(") + 1:-1]) if "(" in test else test[:4]


def librdkafka_jobs(suite, broker, numbers):
    """(seconds on Kafka, alone, function): one process a test, in the control's mode."""
    tool = "%s %s" % (sys.executable, os.path.join(HERE, "..", "lib", "kafka_tool.py"))
    found = {}
    for test in suite.wanted():
        _, _, _, seconds, note = suite.control[test]
        number = test[:4]
        if (numbers and number not in numbers) or THREE in note or number.startswith(SHARE):
            continue
        spec = spec_of(test)
        flags = "-p1" if note.startswith("full") else "-Q"
        longest = max(float(seconds), found.get(spec, (0,))[0])
        found[spec] = (longest, "alone" in note, flags)

    def run(server, spec, flags):
        suite.script(server, spec, TEST_FLAGS=flags, KAFKA_TOOL=tool, LOG_DIR=logs(suite.name))

    def run_authorized(spec, flags):
        with new_broker(overrides={**SETTINGS, **AUTHORIZER}, name="broker-acls") as own:
            run(own.bootstrap, spec, flags)

    def job(spec, flags):
        return lambda: (run_authorized(spec, flags) if spec in WITH_AUTHORIZER
                        else run(broker.bootstrap, spec, flags))

    return [(seconds, alone, job(spec, flags)) for spec, (seconds, alone, flags) in found.items()]


def run_share_rows(suite, server, numbers):
    specs = [test[:4] for test in suite.wanted()
             if test.startswith(SHARE) and (not numbers or test[:4] in numbers)]
    with ThreadPoolExecutor(SHARE_PARALLEL) as pool:
        list(pool.map(lambda spec: suite.script(server, spec, TEST_FLAGS="-p1",
                                                TEST_TIMEOUT=SHARE_TIMEOUT_S,
                                                LOG_DIR=logs(suite.name)), specs))


def franz_jobs(suite, broker, first_node):
    names = [row[1] for row in table("expected.tsv") if row[0] == suite.name] + suite.left_out
    parents = {test.partition("/")[0] for test in suite.wanted()}  # a subtest needs its parent
    if not parents:
        return []
    skip = "^(%s)$" % "|".join(n.replace("*", ".*") for n in names
                               if "/" not in n and n not in parents)
    more = {"LOG_DIR": logs(suite.name), **franz_logins(first_node)}
    return [(10000, False, lambda: suite.script(broker.bootstrap, skip, **more))]


def librdkafka_on_cluster(suite, cluster, numbers, auto_create, authorizes):
    """Those of the suite's rows that want three brokers with these two properties."""
    tool = "%s %s" % (sys.executable, os.path.join(HERE, "..", "lib", "kafka_tool.py"))
    rows = [suite.control[test] for test in suite.wanted() if THREE in suite.control[test][4]]
    if auto_create and not authorizes and suite.name == "librdkafka-3node":
        run_share_rows(suite, cluster.bootstrap, numbers)
    for scenario in sorted({(spec_of(row[1]), "auto.create.topics.enable=false" in row[4],
                             row[4].startswith("full"), "SASL" in row[4]) for row in rows}):
        spec, no_auto_create, full, logs_in = scenario
        if (no_auto_create == auto_create or (numbers and spec[:4] not in numbers)
                or spec.startswith(SHARE) or (spec in WITH_AUTHORIZER) != authorizes):
            continue
        suite.script(cluster[1].sasl_server if logs_in else cluster.bootstrap, spec,
                     TEST_FLAGS="-p1" if full else "-Q", TEST_CONF=LOGIN if logs_in else "",
                     SCENARIO="noautocreate" if no_auto_create else "default", KAFKA_TOOL=tool,
                     LOG_DIR=logs(suite.name))


def run_on_three(suites, numbers):
    """The rows of three brokers, one suite after the other: three brokers fill two cores."""
    for auto_create, authorizes in ((True, False), (False, False), (True, True)):
        if authorizes and not any(suite.name == CONSUMER for suite in suites):
            continue
        settings = {**CLUSTER_SETTINGS, "auto.create.topics.enable": str(auto_create).lower(),
                    **(AUTHORIZER if authorizes else {})}
        cluster = Cluster(NODES, settings, RACKS)
        for node in cluster:
            add_sasl_listener(cluster[node])
        with cluster:
            for suite in suites:
                if suite.name.startswith("librdkafka"):
                    librdkafka_on_cluster(suite, cluster, numbers, auto_create, authorizes)
                elif suite.name == "franz-go-3node" and auto_create and not authorizes:
                    for _, _, run in franz_jobs(suite, cluster, cluster[1]):
                        run()


def main(words):
    env = {**toolchains.tool_environment(), "PYTHONPATH": os.path.join(HERE, "..", "lib")}
    numbers = [word for word in words if word.isdigit()]
    three = {**env, "KGO_TEST_RF": str(NODES), "KGO_TEST_RECORDS": "20000"}
    envs = {"franz-go": env, "librdkafka": env, "franz-go-3node": three, "librdkafka-3node": env,
            CONSUMER: {**env, "TEST_CONSUMER_GROUP_PROTOCOL": "consumer"}}
    named = [name for name in envs if name in words]
    suites = [Suite(name, envs[name]) for name in named or envs
              if named or not numbers or name.startswith("librdkafka")]
    suites = [suite for suite in suites if suite.control and suite.build()]
    with add_sasl_listener(new_broker(overrides=SETTINGS, name="broker-suites")) as broker:
        jobs = []
        for suite in [suite for suite in suites if not suite.name.endswith("-3node")]:
            jobs += franz_jobs(suite, broker, broker) if suite.name == "franz-go" else \
                librdkafka_jobs(suite, broker, numbers)
        jobs.sort(key=lambda job: -job[0])
        with ThreadPoolExecutor(PARALLEL) as pool:
            list(pool.map(lambda job: job[2](), [job for job in jobs if not job[1]]))
        for _, _, run in [job for job in jobs if job[1]]:  # those that measure time
            run()
        for suite in [suite for suite in suites if suite.name == "librdkafka"]:
            run_share_rows(suite, broker.bootstrap, numbers)
    if not REFERENCE and any(suite.name.endswith("-3node") or THREE in row[4]
                             for suite in suites for row in suite.control.values()):
        run_on_three(suites, numbers)
    for suite in suites:
        suite.judge([test for test in suite.control if (not numbers or test[:4] in numbers) and
                     not (REFERENCE and THREE in suite.control[test][4])])


def list_selected():
    for name in ("franz-go", "librdkafka", "franz-go-3node", "librdkafka-3node", CONSUMER):
        sys.stdout.writelines("%s:%s\n" % (name, test) for test in Suite(name, {}).control)


if __name__ == "__main__":
    if sys.argv[1:] == ["--list"]:
        list_selected()
    else:
        main(sys.argv[1:])
