#!/usr/bin/env python3
"""`ottla help`, and the suggestions for mistyped commands, options and keys."""

import os
import re
import subprocess
from pathlib import Path

from harness import broker, connect, main, ours, succeeds

from ottla import BINARY, TOP, Broker


def attempt(line):
    result = ours(*line.split(), env={"OTTLA_BOOTSTRAP_SERVER": broker().bootstrap})
    assert result.code != 0, result
    return result.err


def test_the_overview_fits_a_screen_and_each_command_has_its_own_help():
    overview = succeeds("help")
    lines = overview.splitlines()
    assert overview == succeeds("--help") and len(lines) <= 24 and max(map(len, lines)) <= 80
    names = set(re.findall(r"^  ottla ([a-z][a-z-]+)", succeeds("help", "all"), re.M))
    for name in {name for name in names if not name.startswith("container-")} - {"redpanda"}:
        assert re.search(rf"\b{name}\b", overview), name
        text = succeeds("help", name)
        assert f"ottla {name}" in text and text != overview, name
    assert succeeds("server", "--help") == succeeds("help", "server")
    assert "--cluster-id" not in succeeds("help", "server")
    assert succeeds("version") == succeeds("--version")


def test_a_mistyped_word_gets_the_nearest_one():
    for line, hint in {
        "topics list": "Did you mean ottla topic ?",
        "help sevrer": "Did you mean ottla server ?",
        "kafka-topic --list": "Did you mean ottla kafka-topics ?",
        "topic craete a": "Did you mean ottla topic create ?",
        "topic create a --partitons 3": "Did you mean --partitions ?",
        "consume a --from-beginning": "Did you mean --from ?",
        "server --overide a=b": "Did you mean --override ?",
        "topic create a -c retention=1d": "Did you mean retention.ms?",
        "topic create a -c retention.ms=1day": "as in 7d",
        "topic create a -c retention.bytes=1Gig": "as in 2GiB",
    }.items():
        assert hint in attempt(line), line
    for line in ("zebra", "topic zebra", "topic list --zebra", "topic create a -c zebra=1"):
        assert "Did you mean" not in attempt(line), line


def test_only_kafkas_tools_name_a_java_class():
    succeeds("topic", "create", "one", "-p", "1", "-b", broker().bootstrap)
    for line in ("consume one -e -p 5", "produce one x -p 5"):
        assert "no partition 5" in attempt(line) and "java." not in attempt(line)
    tool = f"kafka-console-consumer --bootstrap-server {broker().bootstrap} --topic one"
    assert "java.lang." in attempt(tool + " --partition 5")


def test_a_mistyped_broker_key_is_a_warning():
    with Broker({"num.partition": 1, "my.plugin.setting": "false"}) as node:
        assert re.search(r"WARN.*num.partition .*mean num.partitions\?", node.log())
        assert re.findall(r"(\w+) config.*my.plugin.setting", node.log()) == ["INFO"]


def test_a_mistyped_vital_key_stops_a_first_start():
    intended = {
        "log.retention.hour": "log.retention.hours",
        "retention.ms": "log.retention.ms",
        "cleanup.policy": "log.cleanup.policy",
        "authorizer.class": "authorizer.class.name",
        "ottla.http.api.readonly": "ottla.http.api.read.only",
        "ottla.backup.interval": "ottla.backup.interval.ms",
    }
    with Broker({"log.retention.hour": 1, "log.retention.hours": 1}) as node:
        for key, name in intended.items():
            new = Broker({key: 1})
            done = subprocess.run(new.command(), capture_output=True, text=True, timeout=60)
            assert done.returncode == 1 and f"Rename it to {name}," in done.stderr
            assert not os.path.exists(new.data_dir)
            new.close()
        node.overrides = dict.fromkeys(intended, 1)
        node.restart()  # it has data, and has run with these keys
        assert node.log().count("Did you mean") == 1 + len(intended)


def test_messages_name_only_commands_that_exist():
    advice = rb"\b(?:[Ww]ith|[Rr]un|[Uu]se|[Ss]ee) `?ottla ([a-z][a-z-]+)"
    named = {one.decode() for one in re.findall(advice, Path(BINARY).read_bytes())}
    assert "kafka-dump-log" in named and named <= set(succeeds("help", "all").split())


def test_the_manual_marks_the_keys_that_one_broker_cannot_have():
    row = r"^\| `([\w.]+)` \| [^|]* \| `([^`(]+)` \| cluster-(wide|only) \|"
    rows = re.findall(row, Path(TOP, "docs/reference/configuration.md").read_text(), re.M)
    assert {mark for _, _, mark in rows} == {"wide", "only"}
    for key, default, mark in rows:
        with connect() as client:
            resource = {"resourceType": 4, "resourceName": "1"}
            resource["configs"] = [{"name": key, "configOperation": 0, "value": default}]
            call = {"resources": [resource], "validateOnly": True}
            (result,) = client.call("IncrementalAlterConfigs", 1, **call)["responses"]
        assert ("for one broker" in (result["errorMessage"] or "")) == (mark == "only"), key


if __name__ == "__main__":
    main(globals())
