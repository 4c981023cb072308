#!/usr/bin/env python3
"""Daily tasks in the commands: quotas, broker settings, tombstones, imports, lists and health."""

import json
import subprocess

from harness import BINARY, broker, main
from test_daily import Shell

import metrics
import registry
import sasl
from cases import tag
from client import wait_for
from cluster import Cluster


def lines(*records):
    return "".join(json.dumps(one) + "\n" for one in records).encode()


def test_quotas_are_set_listed_and_deleted():
    def listed(**values):
        expected = [{"user": "ann", "values": values}] if values else []
        wait_for(f"the quotas {values}", lambda: shell.json("quota list") == expected)

    shell = Shell(broker())
    shell.run("quota set --user ann producer_byte_rate=1MB consumer_byte_rate=5")
    listed(consumer_byte_rate=5, producer_byte_rate=1000000)
    shell.run("quota delete --user ann consumer_byte_rate")
    listed(producer_byte_rate=1000000)
    assert "1000000" in shell.run("quota list")
    shell.rejects(1, "speed", "quota set --user ann speed=1")
    shell.run("quota delete --user ann")
    listed()


def test_a_broker_setting_names_the_topics_that_it_harms():
    with sasl.sasl_broker() as node:
        shell = Shell(node)
        shell.run("topic create heir own")
        shell.run("topic alter own -c retention.ms=-1")
        for topic in ("heir", "own"):
            shell.run(f"produce {topic} --json", stdin=lines({"value": "old", "timestamp": 1}))
        change = "cluster config -c log.retention.ms=6m"
        shell.rejects(1, "heir: deletes up to 1 record older than 6 minutes", change)
        assert len(shell.json(change + " --dry-run")["losses"]) == 1
        assert shell.json("cluster config") == []
        shell.run(change + " --accept-loss")
        wait_for("the setting", lambda: "360000" in shell.run("cluster config"))
        shell.run("cluster config --unset log.retention.ms")


def test_an_import_keeps_partitions_and_a_tombstone_finds_its_key():
    shell = Shell(broker())
    shell.run("topic create placed -p 4")
    records = [{"key": "k", "value": "v", "partition": partition} for partition in (1, 2)]
    shell.run(
        "produce placed --json", stdin=b"\r\n" + lines(records[0]) + b" \n" + lines(records[1])
    )
    shell.run("produce placed --tombstone k")
    found = map(json.loads, shell.run("consume placed -e --json").splitlines())
    assert sorted(one["partition"] for one in found if one["value"] is None) == [1, 2]
    far = lines(records[0] | {"partition": 7}, records[1])
    shell.rejects(1, "The input behind line 1 was not read", "produce placed --json", stdin=far)
    shell.run("produce placed --json --repartition", stdin=far)


def test_lists_take_patterns_and_a_seek_says_that_it_creates_a_group():
    shell = Shell(broker())
    shell.run("topic create list.a list.b")
    for group, topic in (("list.x", "list.a"), ("list.y", "list.b")):
        said = shell.attempt(f"group seek {group} -t {topic} --to first")
        assert said.code == 0 and "does not exist" in said.err, said
    assert shell.run("topic list list.* --names") == "list.a\nlist.b\n"
    assert shell.run("group list list.* --names") == "list.x\nlist.y\n"
    assert shell.run("group list -t list.b --names") == "list.y\n"
    assert b"consume" in subprocess.run([BINARY], capture_output=True).stdout
    script = f"source <({BINARY} completion); complete -p ottla"
    assert subprocess.run(["bash", "-c", script], capture_output=True).returncode == 0


def test_a_time_that_deletes_needs_its_zone():
    shell = Shell(broker())
    shell.run("topic create zoned -c retention.ms=-1")
    hours = ({"value": str(n), "timestamp": 1767225600000 + n * 3600000} for n in range(12))
    shell.run("produce zoned --json", stdin=lines(*hours))
    assert shell.run("consume zoned -n 1 --from", "2026-01-01 10:00") == "10\n"
    assert shell.run("consume zoned -n 1 --from @1767229200000") == "1\n"
    shell.env["TZ"] = "JST-9"
    shell.rejects(2, "+0900", "topic truncate zoned --before", "2026-01-01 11:00")
    shell.run("topic truncate zoned --dry-run")
    shell.run("topic truncate zoned --before", "2026-01-01 11:00 +0900")
    assert shell.run("consume zoned -n 1") == "2\n"


def test_a_profiles_login_reaches_its_registry_and_records_with_a_schema_are_searched():
    with sasl.sasl_broker(metrics.listener()) as node:
        schemas = registry.of_broker(node, "alice")
        schemas.register("strict", '{"type": "object", "required": ["id"]}', schemaType="JSON")
        shell = Shell(None)
        url = f"http://127.0.0.1:{metrics.address(node)[1]}/registry"
        login = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN --user alice"
        profile = f"profile set own -b 127.0.0.1:{node.sasl_port} --registry {url} {login}"
        shell.run(profile, stdin=sasl.password_of("alice").encode())
        shell.run("profile use own")
        assert "strict" in shell.run("schema list")
        shell.rejects(
            1,
            "basic.auth.user.info",
            f"schema list --registry {url.replace('127.0.0.1', 'localhost')}",
        )
        shell.rejects(1, "id", "produce typed --subject strict {}")
        shell.run('produce typed --subject strict {"id":7}')
        assert shell.run("consume typed -e -d --where id=7") == '{"id":7}\n'
        shell.run("produce typed --json", stdin=lines({"value_base64": "AAAAEAAO"}))
        partial = shell.attempt("consume typed -e --where id=7")
        assert partial.code == 1 and '{"id":7}' in partial.out, partial


@tag("slow")
def test_health_includes_the_controllers_and_a_stopped_broker_is_removed():
    def wait_status(code):
        wait_for(f"the status {code}", lambda: shell.attempt("cluster status").code == code, 60)

    cluster = Cluster(4, voters=3)
    controller = cluster.nodes.pop(3)
    listener = controller.overrides["listeners"].split(",")[1]
    controller.overrides |= {"process.roles": "controller", "listeners": listener}
    controller.port = int(listener.rsplit(":", 1)[1])
    with cluster, controller:
        shell = Shell(cluster[1])
        wait_status(0)
        shell.rejects(1, "running", "cluster unregister 4")
        cluster.stop(4)
        wait_status(1)
        wait_for("the removal", lambda: shell.attempt("cluster unregister 4").code == 0, 60)
        wait_status(0)
        controller.kill9()
        wait_status(1)
        assert "Controller 3" in shell.attempt("cluster status").out
        assert shell.problems("quorum") and shell.attempt("doctor").code == 1


if __name__ == "__main__":
    main(globals())
