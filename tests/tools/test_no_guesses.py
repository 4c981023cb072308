#!/usr/bin/env python3
"""The commands for people reject what they would have to guess, and take Unix's short options."""

import json
import os
import shutil
import subprocess
from pathlib import Path

from harness import BINARY, broker, main, ottla, ours, scratch

import debian_packages
from cases import tag
from client import Client, until
from terminal import Terminal
from transactional import TransactionalProducer

COMPLETION = Path(ottla.TOP, "packaging", "completion")


def run(*words, code=0, stdin=b"", **env):
    env = {"OTTLA_BOOTSTRAP_SERVER": broker().bootstrap, "XDG_CONFIG_HOME": scratch()} | env
    result = ours(*words, stdin=stdin, env=env)
    assert result.code == code, result
    return result


def filled(topic):
    """Ten records, with the keys k0 and k1, one hour apart on 1 January 2026."""
    records = [
        {
            "key": f"k{i % 2}",
            "value": json.dumps({"n": i}),
            "timestamp": 1767225600000 + i * 3600000,
        }
        for i in range(10)
    ]
    run("topic", "create", topic, "-c", "retention.ms=-1")
    run("produce", topic, "--json", stdin="\n".join(map(json.dumps, records)).encode())


def numbers(topic, *words):
    return [json.loads(line)["n"] for line in run("consume", topic, *words).out.splitlines()]


def test_an_offset_beyond_the_end_is_rejected():
    filled("far")
    for words in (
        ("topic", "truncate", "far", "--before"),
        ("group", "seek", "far", "-t", "far", "--to"),
        ("consume", "far", "-e", "--from"),
        ("consume", "far", "--until"),
    ):
        error = run(*words, 11, code=1).err
        assert (
            "Offset 11 is beyond the end of far-0, which is 10" in error and "2026-01-31" in error
        )
    assert numbers("far", "-e") == list(range(10)) and "far" not in run("group", "list").out
    run("topic", "truncate", "far", "--before", 4)
    moved = run("group", "seek", "far", "-t", "far", "--to", 1, "--json")
    assert json.loads(moved.out)[0]["new_offset"] == 4 and "starts at offset 4" in moved.err
    run("topic", "truncate", "far", "--before", 10)
    assert numbers("far", "-e") == []


def test_a_position_with_a_sign_is_rejected():
    filled("signed")
    run("group", "seek", "signed", "-t", "signed", "--to", 6)
    for position in ("+1", "-1", "-0", "+5m", " +1"):
        for words in (
            ("topic", "truncate", "signed", f"--before={position}"),
            ("group", "seek", "signed", f"--to={position}"),
            ("consume", "signed", "-e", f"--from={position}"),
        ):
            assert "position" in run(*words, code=2).err
    assert "--shift-by" in run("group", "seek", "signed", "--to", "+1", code=2).err
    run("rpk", "group", "seek", "signed", "--to", "+1", "--brokers", broker().bootstrap, code=1)
    assert numbers("signed", "-e", "-g", "signed") == [6, 7, 8, 9]
    assert len(numbers("signed", "-e")) == 10


def test_only_an_empty_partition_may_lack_the_offset():
    run("topic", "create", "uneven", "-p3")
    run("produce", "uneven", "-p1", *"abcd")
    run("produce", "uneven", "-p2", *"ef")
    assert "end of uneven-2" in run("topic", "truncate", "uneven", "--before", 3, code=1).err
    run("topic", "truncate", "uneven", "--before", 2)
    assert run("consume", "uneven", "-e").out == "c\nd\n"
    run("topic", "truncate", "uneven")
    run("topic", "truncate", "uneven", "--before", 5, code=1)


def test_a_question_shows_the_cluster_and_the_number_of_records():
    filled("asked")
    cluster = json.loads(run("cluster", "status", "--json").out)["cluster"]
    questions = {
        "truncate asked --before 4": "Delete up to 4 records of asked, and keep up to 6 records?",
        "truncate asked": "Delete up to 10 records of asked, and keep none?",
        "delete asked": "Delete asked (up to 10 records) with all records?",
    }
    with Terminal(["bash", "--norc", "--noediting", "-i"]) as terminal:
        for words, question in questions.items():
            terminal.start(f"ottla topic {words} -b {broker().bootstrap}")
            terminal.read_until(lambda: b"[y/N]" in terminal.output)
            os.write(terminal.fd, b"n\n")
            shown = "\n".join(terminal.finish((1,)))
            assert f"cluster {cluster} at {broker().bootstrap}" in shown and question in shown
    assert len(numbers("asked", "-e")) == 10


def test_consume_selects_by_end_key_and_condition():
    filled("some")
    assert numbers("some", "--from", 2, "--until", 5) == [2, 3, 4]
    assert numbers("some", "--until", "2026-01-01T02:00:00") == [0, 1]
    assert numbers("some", "--until", "first") == []
    assert numbers("some", "--until", 3, "-g", "part") == [0, 1, 2]
    assert numbers("some", "-e", "-g", "part") == list(range(3, 10))
    assert numbers("some", "-e", "--key", "k1", "--where", "n > 3") == [5, 7, 9]
    assert numbers("some", "-n2", "-kk0") == [0, 2]
    assert '"where" needs' in run("consume", "some", "--where", "n >", code=2).err


def test_consume_gives_the_latest_value_of_a_key():
    def produce(partition, *records):
        lines = [json.dumps({"key": k, "value": v, "timestamp": ms}) for k, v, ms in records]
        run("produce", "state", "--json", "-p", partition, stdin="\n".join(lines).encode())

    def latest(key, *words):
        return run("consume", "state", "--key", key, "--latest", *words).out

    run("topic", "create", "state", "-p3", "-c", "retention.ms=-1")
    produce(0, ("a", "old", 9), ("a", "new", 2), ("moved", "second", 5), ("gone", "v", 1))
    produce(0, ("gone", None, 2), *[("b", str(i), 3) for i in range(100)])
    produce(1, ("moved", "first", 4), ("only", "one", 1))
    assert [latest(key) for key in ("a", "b", "gone")] == ["new\n", "99\n", "null\n"]
    assert latest("moved") == "second\n" and latest("moved", "-p1") == "first\n"
    assert latest("only", "-F%p:%o") == "1:1"
    assert "No record" in run("consume", "state", "-kabsent", "--latest", code=1).err
    for words in ([], ["-ka", "--last", 1], ["-ka", "-gg"], ["-ka", "--from", 1]):
        assert "--latest" in run("consume", "state", "--latest", *words, code=2).err
    last = run("consume", "state", "--key", "a", "--last", 1, "-e")
    assert last.out == "" and "--latest" in last.err


def test_consume_prints_committed_records_or_says_what_is_hidden():
    run("topic", "create", "paid")
    with Client(broker().port) as client:
        producer = TransactionalProducer(client, "paid")
        producer.send("paid", 0, [b"good"])
        producer.end(True)
        until("the marker", lambda: client.list_offset("paid", 0)[2] == 2)
        quiet = run("consume", "paid", "-e")
        assert (quiet.out, quiet.err) == ("good\n", "")
        producer.send("paid", 0, [b"bad"])
        partial = run("consume", "paid", "-e", code=1)
        assert partial.out == "good\n" and "an open transaction hides 1" in partial.err
        producer.end(False)
        until("the marker", lambda: client.list_offset("paid", 0)[2] == 4)
    for words, out in (
        ([], "good\n"),
        (["--read-committed"], "good\n"),
        (["--read-uncommitted"], "good\nbad\n"),
        (["-X", "isolation.level=read_uncommitted"], "good\nbad\n"),
    ):
        result = run("consume", "paid", "-e", *words)
        assert (result.out, result.err) == (out, "")


def test_short_options_are_joined_and_long_ones_still_abbreviated():
    run("topic", "create", "joined", "-p3", "-cretention.ms=3d")
    run("produce", "joined", "-K:", "-p2", "k:v")
    assert run("consume", "joined", "-ev").out.split("\t")[1:] == ["joined-2", "0", "k", "v\n"]
    assert run("consume", "joined", "-ep", 2, "-F%k").out == "k"
    assert run("consume", "joined", "-ex", "--r", "http://127.0.0.1:1").out == "v\n"
    assert "not a recognized option" in run("consume", "joined", "-eq", code=2).err
    assert "--key-separator" in run("produce", "joined", "-key-seperator", ":", code=2).err


def test_produce_reads_a_file_and_topic_list_takes_patterns():
    path = Path(scratch(), "lines")
    path.write_bytes(b"\xef\xbb\xbfa\r\nb")
    run("produce", "shop.filed", "--file", path)
    assert run("consume", "shop.filed", "-e").out == "a\nb\n"
    assert "Cannot read" in run("produce", "shop.filed", "-f", path / "none", code=1).err
    run("topic", "create", "shopping")
    listed = json.loads(run("topic", "list", "shop.*", "--json").out)
    assert [one["topic"] for one in listed] == ["shop.filed"]


def test_kafkas_tools_take_a_profile():
    run("profile", "set", "dev", "-b", broker().bootstrap, "--registry", "http://127.0.0.1:1")
    run("produce", "profiled", "v")
    listed = run("kafka-topics", "--profile", "dev", "--list")
    assert "profiled" in listed.out and listed.err == ""
    words = ("--topic", "profiled", "--from-beginning", "--max-messages", 1)
    assert run("kafka-console-consumer", "--profile", "dev", *words).out == "v\n"
    run("kafka-transactions", "--profile", "dev", "list")
    assert "does not exist" in run("kafka-topics", "--profile", "none", "--list", code=1).err
    assert "--bootstrap-server" in run("kafka-topics", "--list", code=1, OTTLA_PROFILE="dev").err


def test_the_default_registry_serves_only_its_own_cluster():
    """The terminal has a network of its own, so its first broker takes the default ports."""
    with Terminal() as terminal:
        terminal.run("""echo '"long"' >s.avsc; export XDG_CONFIG_HOME=$PWD/config""")
        terminal.run("ottla dev </dev/null >local.log 2>&1 &")
        terminal.run("ottla dev --port 9192 --http-port 9504 </dev/null >far.log 2>&1 &")
        terminal.run("ottla profile set far -b 127.0.0.1:9192")
        terminal.run("ottla topic list && ottla topic list --profile far")
        terminal.run("ottla schema register t-value s.avsc")
        terminal.run("ottla produce t --subject t-value 7 -b localhost:9092,localhost:9093")
        for words in ("produce t --subject t-value 7", "schema delete t-value -y", "schema list"):
            (error,) = terminal.run(f"ottla {words} --profile far", (1,))
            assert "cluster at 127.0.0.1:9192 is unknown" in error and "--registry" in error
        assert terminal.run("ottla consume t -ed") == ["7"]


def test_shell_syntax_in_a_data_directory_gets_a_warning():
    with ottla.Broker({"log.dirs": f"{scratch()}/data # the big disk"}) as node:
        assert "data # the big disk': in log.dirs, ~ is not expanded" in node.log()


def installed_completion():
    """Returns the folder `share`, and an environment that has `ottla` and a profile."""
    root = Path(scratch(), "prefix")
    for source, target in {
        COMPLETION / "ottla.bash": "share/bash-completion/completions/ottla",
        COMPLETION / "ottla.zsh": "share/zsh/site-functions/_ottla",
        COMPLETION / "ottla.fish": "share/fish/vendor_completions.d/ottla.fish",
        BINARY: "bin/ottla",
    }.items():
        (root / target).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, root / target)
    run("profile", "set", "far", "-b", broker().bootstrap)
    run("produce", "completed", "v")
    path = f"{root}/bin:{os.environ['PATH']}"
    return root / "share", {"PATH": path, "XDG_CONFIG_HOME": scratch(), "HOME": scratch()}


def output(command, env):
    return subprocess.run(command, env=env, capture_output=True, text=True, check=True).stdout


def test_completion_follows_the_profile():
    share, env = installed_completion()
    script = share / "bash-completion/completions/ottla"
    words = ["bash", "-c", '. "$0"; _ottla_print "$@"', script, "ottla", "consume"]
    assert output([*words, "--profile", "far", "--topic", "compl"], env) == "completed\n"
    assert output([*words, "--profile", "f"], env) == "far\n"
    run("profile", "use", "far")
    assert output([*words, "compl"], env) == "completed\n"
    run("profile", "use", "--none")


@tag("slow")
def test_completion_in_zsh_and_fish():
    share, env = installed_completion()
    fish = debian_packages.program("usr/bin/fish", "fish")
    line = f"source {share}/fish/vendor_completions.d/ottla.fish; complete -C 'ottla topic desc'"
    assert output([fish, "--no-config", "-c", line], env) == "describe\n"
    zsh = debian_packages.program("bin/zsh-static", "zsh-static")
    line = f"fpath=({share}/zsh/site-functions); autoload _ottla; compadd() {{ print -l $found }}"
    line += "; words=(ottla topic desc); CURRENT=3; _ottla"
    assert output([zsh, "-fc", line], env) == "describe\n"


if __name__ == "__main__":
    main(globals())
