#!/usr/bin/env python3
"""ottla acl, user, profile and doctor, and the conveniences of topic, produce and consume."""

import json
import os
import random
import socket
import tempfile
from pathlib import Path

from harness import broker, connect, main, ottla, ours, scratch, succeeds, tag

import acls
import cases
import metrics
import sasl
import tiering
from certificates import Authority
from client import wait_for
from cluster import NO_PAIR_FAILOVER, Cluster
from http_api import Api
from transactional import TransactionalProducer


class Shell:
    """Runs commands with profiles of its own, and against `node` unless that is None."""

    def __init__(self, node):
        self.home = tempfile.mkdtemp(dir=scratch())
        self.env = {"XDG_CONFIG_HOME": self.home, "OTTLA_PROFILE": ""}
        self.env["OTTLA_BOOTSTRAP_SERVER"] = node.bootstrap if node else ""

    def attempt(self, line, *words, stdin=b""):
        return ours(*line.split(), *words, stdin=stdin, env=self.env)

    def run(self, line, *words, stdin=b""):
        return succeeds(*line.split(), *words, stdin=stdin, env=self.env)

    def json(self, line, *words):
        return json.loads(self.attempt(line, *words, "--json").out)

    def rejects(self, code, message, line, *words, stdin=b""):
        result = self.attempt(line, *words, stdin=stdin)
        assert result.code == code and message in result.err, result

    def problems(self, check):
        return [one["problem"] for one in self.json("doctor") if one["check"] == check]


def test_a_user_gets_a_password_acls_and_a_profile():
    password = ' p"a\\ss wörd=#'
    with sasl.sasl_broker(acls.AUTHORIZER) as node:
        admin, user = Shell(node), Shell(None)
        admin.rejects(1, "No password", "user create carol")
        admin.rejects(1, "does not exist", "user password carol", stdin=b"x")
        admin.run("user create carol", stdin=b"first\n")
        wait_for("both", lambda: len(admin.json("user list")[0]["mechanisms"]) == 2, 60)
        admin.rejects(1, "exists", "user create carol", stdin=b"other\n")
        admin.run("user password carol", stdin=f"\ufeff{password}\r\n".encode())
        admin.run("topic create shop.orders")
        admin.run("acl allow carol --producer --topic shop. --prefix")
        admin.run("acl allow carol --consumer -t shop.orders -g billing")
        admin.run("acl deny * -o alter-configs,delete -t * --host 127.0.0.1")
        wait_for("the ACLs", lambda: len(admin.json("acl list")) == 8, 60)
        assert sasl.login_error(node.sasl_port, "carol", "first", "SCRAM-SHA-256") != 0

        login = f"-b 127.0.0.1:{node.sasl_port} -X security.protocol=SASL_PLAINTEXT -u carol"
        user.run(f"profile set shop {login}", stdin=password.encode())
        user.run("produce shop.orders one --profile shop")
        user.run("profile use shop")
        assert user.run("consume shop.orders -e") == "one\n"
        assert [row["size_bytes"] for row in user.json("topic list")] == [None]
        assert "DescribeConfigs" in user.json("doctor")[-1]["problem"]
        user.rejects(1, "Cannot list the ACLs", "acl list")
        assert len(user.json("acl list -b", node.bootstrap)) == 8, "no login goes to other brokers"
        assert "wörd" not in user.run("profile show shop")
        assert Path(user.home, "ottla/profiles/shop.properties").stat().st_mode & 0o777 == 0o600

        assert len(admin.json("acl list -t shop.orders")) == 7
        assert len(admin.json("acl delete carol --dry-run")) == 6
        deleted = admin.json("acl delete carol -t shop.orders")
        assert {row["operation"] for row in deleted} == {"READ", "DESCRIBE"}
        assert len(admin.json("acl delete carol --producer -t shop. --prefix")) == 3
        admin.run("user delete carol")
        wait_for("the deletion", lambda: admin.json("user list") == [], 60)
        assert [row["name"] for row in admin.json("acl list carol")] == ["billing"]
        admin.rejects(1, "No ACL matches", "acl delete dave")


def test_mistakes_are_named():
    shell = Shell(broker())
    for line, message in {
        "acl allow a -t x": "--operation",
        "acl allow a -o read": "Name a resource",
        "acl delete a -o read": "Name a resource",
        "acl allow a -t x -o ,": "empty",
        "acl allow a -g x -o write": "only supports",
        "acl allow a -t x --consumer": "--group",
        "acl allow a -t x -g y --producer": "only to topics",
        "acl allow a -t x* --producer": "--prefix",
        "user create a -m md5": "--mechanism",
        "user create a --iterations 0": "4096",
        "profile set p": "needs brokers",
        "profile set p -b nowhere": "HOST:PORT",
        "consume t --last 1 -g g": "group",
        "consume t --last 1 --from first": "combined",
        "consume t -F %q": "'%q'",
        "consume t -F a\\": "--format has no",
        "doctor --ignore rack": "choose from",
        "topics list -b x": "unknown command: topics",
        "server topic list": "not a command",
    }.items():
        shell.rejects(2, message, line)
    shell.rejects(1, "profile's name", "profile set ../p -b 127.0.0.1:1")
    shell.rejects(1, "Profile p does not exist", "topic list --profile p")
    assert "Topic ordres does not exist" in shell.attempt("produce ordres x").err
    assert shell.attempt("produce ordres x").err == ""
    text = shell.run("help all")
    assert text.index("ottla topic") < text.index("ottla format")


def test_a_profile_is_changed_chosen_and_deleted():
    shell = Shell(None)
    shell.run("profile set a -b 127.0.0.1:1 -X ssl.truststore.location=ca.pem")
    assert shell.json("profile show a")[0]["value"] == os.path.abspath("ca.pem")
    shell.run("profile set a --unset ssl.truststore.location -b", broker().bootstrap)
    shell.run("profile use a")
    assert [(row["profile"], row["in_use"]) for row in shell.json("profile list")] == [("a", True)]
    shell.run("profile use --none")
    shell.env["OTTLA_PROFILE"] = "a"
    assert shell.attempt("topic list").err == ""
    shell.run("profile use a")
    shell.run("profile delete a")
    assert os.listdir(Path(shell.home, "ottla/profiles")) == []


def test_formats_units_and_sizes():
    shell = Shell(broker())
    shell.run("topic create sized -c retention.ms=3d -c segment.bytes=1.5MiB")
    values = [row["value"] for row in shell.json("topic describe sized")["settings"]]
    assert values == [str(3 * 86400000), str(3 << 19)]
    shell.run("topic alter sized -c retention.ms=-1")
    line = json.dumps({"value": "%n" * 1000, "timestamp": 1500})
    shell.run("produce sized --json -H a=1 -H b=2", stdin=line.encode())
    printed = shell.run("consume sized -e -f first -F", r"%t/%p/%o %T %d %k %K %S %h\t%%\0%s\n")
    start = "sized/0/0 1500 1970-01-01T00:00:01.500Z null -1 2000 a=1,b=2\t%\0"
    assert printed == start + "%n" * 1000 + "\n", printed[:100]

    def size():
        return {row["topic"]: row["size_bytes"] for row in shell.json("topic list")}["sized"]

    assert 2000 < wait_for("the size", size, 60) < 2200


def test_the_last_records_are_counted_without_markers_and_aborted_ones():
    shell, chance, kept = Shell(broker()), random.Random(1), [[], [], []]
    shell.run("topic create tail -p 3")
    shell.run("consume tail -e")  # returns once all partitions have a leader
    with connect() as client:
        producer = TransactionalProducer(client, "tail")
        for turn in range(12):
            commits, partition = turn < 9 and chance.random() < 0.7, turn % 2
            values = [f"{partition}:{turn}.{index}" for index in range(chance.randint(1, 6))]
            producer.send("tail", partition, [value.encode() for value in values])
            producer.end(commits)
            kept[partition] += values * commits
    consume = "consume tail -e -X isolation.level=read_committed --last"
    for count in (0, 1, 2, 5, 25, 1000):
        wanted = [value for values in kept for value in values[max(len(values) - count, 0) :]]
        assert sorted(shell.run(consume, count).split()) == wanted, count
    assert shell.run(consume, 3, "-p", 1, "-n", 2).split() == kept[1][-3:-1]


def test_the_doctor_on_one_broker():
    authority = Authority(tempfile.mkdtemp(dir=scratch()))
    port, tls_port, other_port = (ottla.free_port() for _ in range(3))
    with tiering.directory() as store, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        lost = f"127.0.0.1:{closed.getsockname()[1]}"
        plain = f"PLAINTEXT://127.0.0.1:{port}"
        settings = {
            "listeners": f"{plain},SSL://0.0.0.0:{tls_port},OTHER://127.0.0.1:{other_port}",
            "advertised.listeners": f"{plain},SSL://localhost:{tls_port},OTHER://{lost}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,OTHER:PLAINTEXT",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": authority.issue("broker", days=-1).pem,
        }
        with ottla.Broker(settings | store.settings | metrics.listener(), port=port) as node:
            shell = Shell(node)
            result = shell.attempt("doctor")
            assert result.code == 1 and "Remedy: Renew it" in result.out, result
            assert shell.problems("certificate") == ["A certificate of listener SSL has expired."]
            (opened,), (advertised,) = shell.problems("listener"), shell.problems("address")
            assert "SSL" in opened and "without a login." in opened and "loopback" in advertised
            assert shell.problems("backup") == ["The store has no backup of this cluster."]

            def steady(findings):
                return [one for one in findings if one["check"] not in ("disk", "sync")]

            served = json.loads(Api(node).send("GET", "/doctor").text)["items"]
            assert steady(served) == steady(shell.json("doctor"))

            authority.issue("broker", days=400)
            shell.run("backup create")
            assert shell.problems("backup") == []
            wait_for("the authority", lambda: "48 hours" in shell.problems("certificate")[0], 60)
            assert "A sync on broker" in shell.run("doctor --ignore disk")
            assert shell.attempt("doctor --ignore disk --strict").code == 1
            first = shell.json(f"doctor -b 127.0.0.1:{other_port}")[0]
            assert first["severity"] == "error" and f"{lost} cannot be reached" in first["problem"]

            http = node.overrides[metrics.KEY]
            shell.rejects(1, "check the port", "topic list -b", http)
            assert f"the HTTP API on http://{http}" in node.log_tail(1000)


@tag("slow")
def test_the_doctor_on_a_cluster():
    racks = {node: {"broker.rack": rack} for node, rack in enumerate("aab", 1)}
    with Cluster(3, NO_PAIR_FAILOVER, each=racks) as cluster:
        shell = Shell(cluster[1])
        cluster.create_on("pair", [1, 3])
        cluster.create_on("triple", [1, 2, 3])
        wait_for("the topics", lambda: len(shell.json("topic list")) == 2, 60)
        assert [one.split(": ")[1] for one in shell.problems("replicas")] == ["pair."]
        assert [one.split(": ")[1] for one in shell.problems("racks")] == ["triple."]
        assert shell.problems("quorum") == shell.problems("listener") == []
        cluster.kill(3)
        wait_for("the fence", lambda: "fenced" in "".join(shell.problems("broker")), 60)
        wait_for("no leader", lambda: "no leader: pair" in shell.problems("partitions")[0], 60)
        assert shell.json("topic list")[0]["size_bytes"] is None


@cases.tag("slow")
def test_the_doctor_names_a_lost_quorum():
    with Cluster(3) as cluster:
        shell = Shell(cluster[1])
        cluster.kill(2)
        cluster.kill(3)
        lost = "No active controller responds."
        wait_for("the finding", lambda: lost in "".join(shell.problems("quorum")), 60)


if __name__ == "__main__":
    main(globals())
