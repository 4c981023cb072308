#!/usr/bin/env python3
"""The rpk commands of Redpanda's quick starts and set-up scripts."""

import json
import os
import random
import re
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
from commands import run_ottla
from ottla import Broker
from registry import one_node, record


def runner(broker, **env):
    def rpk(words, *more, stdin="", code=0):
        variables = os.environ | (env or {"RPK_BROKERS": broker.bootstrap})
        done = run_ottla("rpk", *words.split(), *more, status=code, stdin=stdin, env=variables)
        return done.stdout + (done.stderr if code else "")

    return rpk


def rows(table):
    return [line.split() for line in table.splitlines()[1:]]


def test_records_are_produced_and_consumed():
    with Broker() as broker:
        rpk = runner(broker)
        rpk("topic create t -p 2")
        told = rpk("topic produce t -p 1 -k k -H a:b:c -z zstd", stdin="é\nsecond\n")
        assert re.findall(
            r"Produced to partition 1 at offset (\d) with timestamp \d{13}\.", told
        ) == ["0", "1"]
        assert json.loads(rpk("topic consume t -n 1")) | {"timestamp": 0} == {
            "topic": "t",
            "key": "k",
            "value": "é",
            "headers": [{"key": "a", "value": "b:c"}],
            "timestamp": 0,
            "partition": 1,
            "offset": 0,
        }
        assert (
            rpk(r"topic consume -r t.* -n1 -f %t/%p/%o%%%V\x21%v{hex}\t%k{base64}%h{<%k=%v>}")
            == "t/1/0%2!c3a9\taw==<a=b:c>"
        )
        rpk("topic produce t -Z -f", r"%p %k:%v\n", stdin="0 a:b:c\n0 gone:\n")
        rpk("topic produce t -p0 -f %v", stdin="two\nlines")
        found = map(
            json.loads, rpk("topic consume t -p 0 -o :end --pretty-print=false").splitlines()
        )
        assert [(one.get("key"), one.get("value")) for one in found] == [
            ("a", "b:c"),
            ("gone", None),
            (None, "two\nlines"),
        ]
        for words, cause in (
            (r"produce t -f %k:%v\n", "does not match"),
            ("produce t -f %v{json}", "JSON"),
            ("consume t -f %v{x}", "not supported"),
            ("consume t -o soon", "--offset"),
            ("consume t -p 2", "no partition 2"),
            ("consume absent", "unable to consume"),
        ):
            assert cause in rpk("topic " + words, stdin="x\n", code=1)


def test_offset_ranges_are_slices_of_the_log():
    source = random.Random(1)
    with Broker() as broker:
        rpk = runner(broker)
        rpk("topic create t")
        rpk("topic produce t", stdin="x\n" * 20)
        assert "Nothing was changed" in rpk("topic trim-prefix t -o 9", code=1)
        rpk("topic trim-prefix t -o 3 --no-confirm")
        wanted = {
            "@-1h:end": (3, 20),
            "@2020-01-01:2020-01-02T00:00:00Z": (0, 0),
            "5-7": (5, 7),
            "99:end": (0, 0),
        }
        for _ in range(12):
            n, end = source.randrange(25), source.randrange(21)
            text, start = source.choice([(n, n), (f"+{n}", 3 + n), (f"-{n}", 20 - n)])
            wanted[f"{text}:{end}"] = max(start, 3), end
        for text, bounds in wanted.items():
            assert rpk("topic consume t -f %o, -o", text) == "".join(
                f"{i}," for i in range(*bounds)
            ), text


def test_topics_and_groups_are_managed():
    with Broker(
        {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}
    ) as broker:
        rpk = runner(broker)
        rpk("topic create t a1 a2")
        rpk("topic add-partitions a1 -n 2")
        assert rows(rpk("topic ls -r a.")) == [["a1", "3", "1"], ["a2", "1", "1"]]
        rpk("topic delete -r a.")
        assert rows(rpk("topic ls -r a.")) == []
        rpk("topic produce t", stdin="a\nb\nc\n")
        assert [rpk("topic consume t -g g -n 1 -f %v") for _ in range(2)] == ["a", "b"]
        assert rows(rpk("group list"))[0][1:] == ["g", "Empty"]
        assert rows(rpk("group describe g"))[-1] == ["t", "0", "2", "0", "3", "1"]
        assert rows(rpk("group seek g --to start")) == [["t", "0", "2", "0"]]
        assert ["TOTAL-LAG", "3"] in rows(rpk("group describe g -s"))
        assert "--allow-new-topics" in rpk("group seek h --to end --topics t", code=1)
        assert rows(rpk("group delete g absent", code=1))[0] == ["g", "OK"]
        assert rows(rpk("group list")) == []


def test_the_admin_port_leads_to_its_broker():
    with one_node({"num.partitions": 7}) as (broker, _):
        rpk = runner(broker, RPK_ADMIN_HOSTS=broker.overrides[metrics.KEY])
        assert rows(rpk("security user list")) == []
        rpk("acl user create ann -p a")
        rpk("security user update ann --new-password b --mechanism scram-sha-512")
        assert rows(rpk("security user list")) == [["ann"]]
        rpk("security user delete ann")
        assert "no user ann" in rpk("security user delete ann", code=1)
        assert rpk("cluster config get default_topic_partitions") == "7\n"
        assert "admin port" in rpk("acl user list --api-urls 127.0.0.1:x", code=1)


def test_acl_flags_multiply():
    with Broker(acls.AUTHORIZER) as broker:
        rpk = runner(broker)
        made = rpk(
            "acl create --allow-principal ann,User:bob --operation read,describe-configs "
            "--topic t --group g"
        )
        assert len(rows(made)) == 8 and rpk("security acl list") == made
        assert "an operation" in rpk("acl create --allow-principal ann --cluster", code=1)
        assert "Nothing was changed" in rpk("acl delete", code=1)
        assert "is empty" in rpk("acl delete --no-confirm --topic=", code=1)
        rpk("security acl delete --allow-principal bob --no-confirm")
        rpk("acl delete --group g", stdin="y\n")
        assert rows(rpk("acl list --operation read")) == [
            ["User:ann", "*", "TOPIC", "t", "LITERAL", "READ", "ALLOW"]
        ]


def test_schemas_are_registered_and_used():
    with one_node() as (broker, api):
        rpk = runner(broker, RPK_BROKERS=broker.bootstrap, RPK_REGISTRY_HOSTS=api.url)
        path = Path(broker.own_dir, "r.avro")
        path.write_text(record(a="int"))
        assert rows(rpk("registry schema create t-value --schema", path)) == [
            ["t-value", "1", "1", "AVRO"]
        ]
        assert rpk("registry schema get t-value --print-schema") == record(a="int") + "\n"
        assert rpk("registry subject list") == "t-value\n"
        rpk("topic produce t --schema-id=topic", stdin='{"a": 1}\n')
        assert rpk("topic consume t -n 1 -f %v{hex}") == "000000000102"
        assert rpk("topic consume t -n 1 -f %v --use-schema-registry=value") == '{"a":1}'
        rpk("topic delete -r .*")
        assert rows(rpk("topic list")) == []
        assert rows(rpk("topic list _schemas")) == [["_schemas", "1", "1"]]
        rpk("registry subject delete t-value")
        assert api.get("/subjects") == []


if __name__ == "__main__":
    cases.main("tools", globals())
