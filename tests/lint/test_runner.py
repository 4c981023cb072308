#!/usr/bin/env python3
"""scripts/test and .ci/run select, schedule, resume and report, in a small tree with made-up cases.

The tree has the real runner. Its layer `crash` has the cases, and its build steps do nothing.
"""

import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / name) for name in ("lib", "runner")]

import cases
import plan
import pytest_setup
import scheduler
from client import wait_for
from ottla import TOP

BINARY = os.environ.get("OTTLA_BIN") or os.path.join(TOP, "build", "ottla")
NO_BUILD = "".join(
    f"{name}() {{ :; }}\n"
    for name in ("install_packages", "build_product", "build_broker", "logged")
)
SCRIPT = """
import os, random, subprocess, sys, time
sys.path.insert(0, "tests/lib")
import cases, client, ottla, toolchains
{}
cases.main("crash", globals(), [("--count", int, 9, "")])
"""
TAGGED = """
TAGS = {"java*": "jvm"}
def test_new(): return OPTIONS.count
def test_java(): pass
def test_listed(): pass
@cases.tag("slow")
def test_slow(): pass
@cases.tag("realtime")
def test_timed(): pass
"""


class Tree:
    def __init__(self, home):
        self.home = Path(home)
        for folder in ("tests/lib", "tests/runner", "tests/tidy", "scripts", ".ci", "io"):
            ignored = shutil.ignore_patterns("__pycache__")
            shutil.copytree(Path(TOP, folder), self.home / folder, ignore=ignored)
        for name in ("pyproject.toml", "tests/conftest.py"):
            shutil.copy(Path(TOP, name), self.home / name)
        cache, installed = self.home / ".cache/ottla-test", pytest_setup.install()
        cache.mkdir(parents=True)
        for shared in (installed, installed.with_name("asserts")):
            (cache / shared.name).symlink_to(shared)
        (self.home / "protocol").symlink_to(Path(TOP, "protocol"))
        self.append("scripts/parts/common.sh", NO_BUILD)
        self.append("tests/runner/layer_table.py", 'LAYERS = {"crash": LAYERS["crash"]}\n')
        self.append("tests/tiers.txt", "slow crash a:listed\nargs crash a --count 2\n")
        for name in ("tests", "targets"):
            self.append(f"build/meson-info/intro-{name}.json", "[]")
        self.append("tests/warnings.txt", "crash a:listed\n  disk is gone\n")
        self.append("build-sanitize/ottla", "")
        shutil.copy(BINARY, self.home / "build/ottla")
        self.env = {"PATH": os.environ["PATH"], "HOME": home, "OTTLA_RESULTS": "build/results"}

    def append(self, name, text):
        (self.home / name).parent.mkdir(parents=True, exist_ok=True)
        with open(self.home / name, "a") as file:
            file.write(text)

    def start(self, command, **env):
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        return subprocess.Popen(command.split(), cwd=self.home, env=self.env | env, **pipes)

    def run(self, words="", status=0, program="./scripts/test", **env):
        """[(test, verdict, note)] in the order of their ends."""
        process = self.start(f"{program} {words}", **env)
        self.output = process.communicate(timeout=300)[0]
        assert process.returncode == status, self.output
        path = self.home / "build/results/results.tsv"
        rows = [line.split("\t") for line in path.read_text().splitlines()] if path.exists() else []
        return [(test, verdict, note) for _, test, verdict, _, note in rows]

    def pytest(self, words, status=0):
        """{LAYER/SCRIPT::CASE: outcome}"""
        self.run(f"-v {words}", status, pytest_setup.install() / "bin/pytest")
        return dict(re.findall(r"^tests/(\S+::\w+) ([A-Z]+)", self.output, re.M))


@contextlib.contextmanager
def tree_with(**scripts):
    with tempfile.TemporaryDirectory() as home:
        tree = Tree(home)
        for stem, body in scripts.items():
            tree.append(f"tests/crash/test_{stem}.py", SCRIPT.format(body))
        yield tree


def test_the_default_tier_has_every_case_without_a_tag():
    with tree_with(a=TAGGED) as tree:
        assert tree.run() == [("a:new", "PASS", "2")]
        assert re.search(r"\nTime: \d+:\d\d.*\n1 passed, 0 failed, 0 skipped\n$", tree.output)


def test_a_layer_runs_each_case_once_and_realtime_ones_last():
    with tree_with(a=TAGGED) as tree:
        rest = [(f"a:{name}", "PASS", "") for name in ("java", "listed", "slow", "timed")]
        assert tree.run("crash") == [("a:new", "PASS", "9"), *rest]
        assert tree.run("full --fresh") == [("a:new", "PASS", "9"), *rest[:-1]]


def test_the_ecosystem_tier_resumes_and_has_a_verdict_for_each_layer():
    with tree_with(a=TAGGED) as tree:
        tree.append("tests/runner/layer_table.py", 'LAYERS["apps"] = Layer("ecosystem")\n')
        foreign = SCRIPT.format("def test_x(): assert 0").replace('"crash"', '"apps"')
        tree.append("tests/apps/test_b.py", foreign)
        for resumes in (False, True):
            assert sorted(row[0] for row in tree.run("ecosystem", 1)) == ["a:timed", "b:x"]
            verdicts = re.findall(r"(?m)^(\w+)[ \d]+ (ok|FAIL)$", tree.output)
            assert verdicts == [("apps", "FAIL"), ("crash", "ok")]
            assert ("1 programs passed before" in tree.output) == resumes
        assert "b:x" not in [row[0] for row in tree.run("full")]


def test_idle_cores_get_more_slow_programs_and_busy_ones_fewer():
    ticks = [0, 0]  # idle and all
    slow = plan.Task([], [], slots=plan.CORE)

    def admitted_after(seconds, idle_share):
        for _ in range(seconds):
            ticks[:] = ticks[0] + 100 * idle_share, ticks[1] + 100
            capacity.adjust(tuple(ticks))
        running = []
        while capacity.admits(slow, running):
            running.append(slow)
        return len(running)

    capacity = scheduler.Capacity(6, tuple(ticks))
    steps = (0, 0), (3, 0.5), (60, 0.5), (6, 0), (60, 0.05)
    assert [admitted_after(*step) for step in steps] == [2, 3, 6, 4, 2]


def test_only_the_first_start_in_an_ordinary_case_is_patient():
    body = """
from cluster import Cluster
KEY, TAGS = "ottla.node.silent.ms", {"by_pattern": "impatient"}
def timeouts(settings=None):
    with Cluster(1, settings) as cluster:
        first = cluster.configs(4, "1", [KEY])[KEY]
        cluster.restart(1)
        return first + " " + cluster.configs(4, "1", [KEY])[KEY]
def test_ordinary(): return timeouts()
def test_own(): return timeouts({KEY: 700})
def test_by_pattern(): return timeouts()
def test_by_rule(): return timeouts()
@cases.tag("realtime")
def test_timed(): return timeouts()
def test_pause():
    with Cluster(1) as cluster: cluster.pause(1)
"""
    with tree_with(a=body) as tree:
        tree.append("tests/tiers.txt", "impatient crash a:by_rule\n")
        notes = {name[2:]: note for name, _, note in tree.run("crash", 1)}
        assert "needs the tag impatient" in notes.pop("pause")
        defaults = dict.fromkeys(("by_pattern", "by_rule", "timed"), "500 500")
        assert notes == {"ordinary": "10000 500", "own": "700 700"} | defaults


def test_scripts_run_side_by_side_but_realtime_cases_do_not():
    meet = (
        "def test_meet():\n"
        " open('{}', 'w'); client.wait_for('', lambda: os.path.exists('{}'), 60)\n"
        "@cases.tag('realtime')\n"
        "def test_alone():\n os.mkdir('taken'); time.sleep(1); os.rmdir('taken')"
    )
    with tree_with(a=meet.format("a", "b"), b=meet.format("b", "a")) as tree:
        assert len(tree.run("crash")) == 4


def test_the_filter_selects_by_name():
    with tree_with(a=TAGGED) as tree:
        assert tree.run("crash time") == [("a:timed", "PASS", "")]


def test_the_filter_ignores_case_and_starts_no_other_script():
    with tree_with(a=TAGGED, b="def test_never(): pass\nsys.exit(3)") as tree:
        assert tree.run("full --only A:Slow") == [("a:slow", "PASS", "")]


def test_a_wrong_tag_is_an_error():
    for body, message in (
        ("@cases.tag('sloow')\ndef test_x(): pass", "no tag 'sloow'"),
        ("TAGS = {'y': 'slow'}\ndef test_x(): pass", "no case matches 'y'"),
    ):
        with tree_with(a=body) as tree:
            assert not tree.run(status=1) and message in tree.output, tree.output


def test_a_missing_toolchain_fails_only_in_ci():
    body = (
        "def test_tool():\n try: toolchains.run(['/no/such/tool'])\n"
        " except toolchains.Unavailable as why: raise cases.Skip(why)"
    )
    with tree_with(a=body) as tree:
        assert tree.run()[0][1] == "SKIP" and "SKIP crash a:tool: " in tree.output
        assert tree.run(status=1, CI="true")[0][1] == "FAIL"


def test_a_case_without_a_tag_cannot_start_java_or_go():
    body = "def test_a(): toolchains.run(['java', '-version'])\ndef test_b(): toolchains.linear()"
    with tree_with(a=body) as tree:
        assert ["needs the tag" in row[2] for row in tree.run(status=1)] == [True, True]


def test_only_tagged_cases_get_the_asan_broker():
    case = "def test_{}(): return os.environ['OTTLA_BIN'].split('/')[-2]\n"
    with tree_with(a=case.format("a") + "@cases.tag('asan')\n" + case.format("b")) as tree:
        assert [row[2] for row in sorted(tree.run("ci"))] == ["build", "build-sanitize"]


def test_options_choose_the_sanitizer_and_the_shards():
    body = """
def test_a():
    words = ottla.Broker().command()
    assert False, words[0].split("/")[-2] + " " + words[-1]
@cases.tag("uninstrumented")
def test_b(): pass
"""
    with tree_with(a=body) as tree:
        first = tree.run("--sanitizer thread --shards 5", status=1)
        ((_, _, note),) = first
        assert "build-threads ottla.shards=5" in note and "FAIL crash-tsan a:a" in tree.output
        assert note.startswith("seed 1: test_a.py:")
        assert tree.run(status=1, program=re.search(r"repeat: (.*)", tree.output)[1]) == first


def test_delays_are_preloaded_beside_other_libraries_and_have_their_own_rows():
    body = """
import faulty
def test_a():
    with faulty.Faulty() as broker:
        maps, env = (open(f"/proc/{broker.pid}/{name}").read() for name in ("maps", "environ"))
    libraries = {line.split()[-1] for line in maps.splitlines() if "shim.so" in line}
    assert False, (len(libraries), "DELAY_SEED=7" in env)
"""
    with tree_with(a=body) as tree:
        for name in ("disk/shim.c", "chaos/delay_shim.c"):
            tree.append("tests/" + name, Path(TOP, "tests", name).read_text())
        first = tree.run("--delays --seed 7", 1)
        assert "(2, True)" in first[0][2] and "FAIL crash-delays a:a" in tree.output
        assert tree.run(status=1, program=re.search(r"repeat: (.*)", tree.output)[1]) == first


def test_a_sanitizers_report_fails_a_test_that_does_not_look():
    body = "def test_a(): print('ERROR: AddressSanitizer', file=open(ottla.Broker().log_path, 'w'))"
    with tree_with(a=body) as tree:
        assert [row[1] for row in tree.run("--sanitizer address", status=1)] == ["PASS", "FAIL"]


def test_an_error_or_a_repeated_warning_fails_a_case_and_one_warning_does_not():
    body = """
import log_check
def logs(level, count=1, then=lambda broker: None):
    with ottla.Broker() as broker:
        with open(broker.log_path, "a") as log:
            log.write(count * f"2027 {level} storage: The disk is gone.\\n")
        then(broker)
def test_awaited(): logs("ERROR", then=lambda broker: client.wait_log(broker, "is gone"))
def test_killed(): logs("ERROR", then=ottla.Broker.kill9)
def test_listed(): logs("ERROR")
def test_error(): logs("ERROR")
def test_forbidden(): log_check.forbid_warnings(); logs("WARN")
def test_warning(): logs("WARN")
def test_repeated(): logs("WARN", 5)
"""
    with tree_with(a=body) as tree:
        failed = {name: note for name, verdict, note in tree.run("full", 1) if verdict != "PASS"}
        assert list(failed) == ["a:error", "a:forbidden", "a:repeated"]
        assert all("The disk is gone" in note for note in failed.values())


def test_a_script_that_dies_or_leaves_out_a_case_is_a_failure():
    scripts = {
        "a": "def test_x(): pass\nsys.exit(3)",
        "b": "def test_x(): pass\ndef test_y(): os._exit(0)",
        "c": "def test_x(): pass\ntest_hidden = test_x",
    }
    with tree_with(**scripts) as tree:
        failed = {name: note for name, verdict, note in tree.run(status=1) if verdict == "FAIL"}
        assert "status 3" in failed["a"] and "b:y" in failed["b"] and "1 of 2" in failed["c"]


def test_a_failure_prints_the_brokers_log_and_a_command_that_repeats_it():
    body = "def test_ok(): pass\n"
    body += "def test_x():\n ottla.Broker().start().close(); assert 0, random.random()"
    with tree_with(a=body) as tree:
        first = tree.run("--seed 7", 1)
        assert "Starting Ottla" in tree.output and "Traceback" in tree.output, tree.output
        command = re.search(r"repeat: (.*)", tree.output)[1]
        assert tree.run(status=1, program=command) == first[1:]


def test_a_failed_assert_shows_its_values():
    body = (
        "import helper\n"
        "def test_own(): found = 6 * 7; assert found == 41\n"
        "def test_closure(): helper.is_five(2 + 2)\n"
        "def test_message(): assert not OPTIONS, list(range(20))\n"
        "def test_long(): assert list(range(50000)) == list(range(0, 100000, 2))"
    )
    helper = "def equals(a):\n def check(b): assert a == b\n return check\nis_five = equals(5)"
    texts = "assert 42 == 41", "assert 5 == 4", str(list(range(20))), "index 1 diff: 1 != 2"
    for in_ci in ("", "true"):  # the second tree finds the code of the first in the cache
        with tree_with(a=body) as tree:
            tree.append("tests/lib/helper.py", helper)
            for row, text in zip(tree.run(status=1, CI=in_ci), texts, strict=True):
                assert text in row[2] and "Full diff" not in row[2]
            assert "def check(b): assert a == b" in tree.output


def test_an_assert_evaluates_its_operands_once():
    body = "def test_x():\n a = [1, 2]\n assert (b := a.pop()) == 2\n assert b == 2\n return a"
    with tree_with(a=body) as tree:
        assert tree.run() == [("a:x", "PASS", "[1]")]


def test_pytest_selects_by_name_id_and_tag():
    with tree_with(a=TAGGED + "def test_never(): open('ran', 'w')") as tree:
        for words, names in (
            ("tests/crash/test_a.py -k new", ["new"]),
            ("tests/crash/test_a.py::test_java tests/crash/test_a.py::test_new", ["java", "new"]),
            ("-m slow", ["listed", "slow"]),
        ):
            assert tree.pytest(words) == {f"crash/test_a.py::test_{one}": "PASSED" for one in names}
        assert not (tree.home / "ran").exists()


def test_pytest_reports_each_outcome_of_scripts_with_the_same_name():
    scripts = {
        "a": "def test_x(): assert OPTIONS.count == 8\ndef test_y(): raise cases.Skip('no')",
        "b": "def test_x(): pass\ndef test_y(): os._exit(0)",
        "c": "def test_x(): pass\ncases.skip_all('crash', 'no')",
        "d": "def test_x(): import atexit; atexit.register(os._exit, 3)",
    }
    again = "if not sys.flags.no_site: os.execv(sys.executable, [sys.executable, '-S', *sys.argv])"
    with tree_with(**scripts) as tree:
        tree.append("tests/runner/layer_table.py", 'LAYERS["disk"] = LAYERS["crash"]\n')
        tree.append("tests/disk/test_a.py", SCRIPT.format(again + "\ndef test_x(): pass"))
        outcomes = " ".join(tree.pytest("tests/crash tests/disk", 1).values())
        assert outcomes == "FAILED SKIPPED PASSED FAILED SKIPPED FAILED PASSED"
        assert "assert 9 == 8" in tree.output


def test_pytest_ends_a_script_after_the_first_failure_if_asked():
    body = "def test_x(): print(os.getpid(), file=open('pid', 'w'), flush=True); assert 0\n"
    with tree_with(a=body + "def test_y(): time.sleep(600)") as tree:
        assert tree.pytest("-x", 1) == {"crash/test_a.py::test_x": "FAILED"}
        assert not Path("/proc", (tree.home / "pid").read_text().strip()).exists()


def test_only_nightly_has_new_seeds():
    with tree_with(a="def test_x(): return OPTIONS.seed, random.random()") as tree:
        assert tree.run() == tree.run() != tree.run("nightly") != tree.run("nightly")


def test_repeats_run_beside_busy_processes():
    body = "def test_x(): return subprocess.getoutput(f'pgrep -c -P {os.getppid()} -f while')"
    with tree_with(a=body) as tree:
        assert tree.run() == [("a:x", "PASS", "0")]
        busy = str(len(os.sched_getaffinity(0)))
        assert tree.run("--repeat 3 --stress") == 3 * [("a:x", "PASS", busy)]


def test_the_full_tier_resumes_until_the_test_or_the_binary_changes():
    body = "def test_x(): assert not os.path.exists('{}')"
    with tree_with(a=body.format("a"), b=body.format("b")) as tree:

        def ran(words="full", status=0):
            assert len(tree.run(words, status)) == 2
            return "".join(sorted(re.findall(r"\] \w+ +crash (\w) ", tree.output)))

        assert (ran(), ran(), ran("crash")) == ("ab", "", "ab")
        tree.append("b", "")
        assert (ran("full --fresh", 1), ran(status=1)) == ("ab", "b")
        (tree.home / "b").unlink()
        assert (ran(), ran()) == ("b", "")
        for path, again in (("crash/test_a.py", "a"), ("lib/wire.py", "ab"), ("lib/mqtt.py", "")):
            tree.append("tests/" + path, "\n")
            assert ran() == again, path
        binary = tree.home / "build/ottla"
        for commit in re.findall(rb"commit (\w+)", subprocess.check_output([binary, "--version"])):
            binary.write_bytes(binary.read_bytes().replace(commit, b"c0ffee42"))
        assert ran() == ""
        tree.append("build/ottla", "\0")
        assert ran() == "ab"


def test_ci_runs_each_case_once_and_counts_both_runs():
    with tree_with(a=TAGGED, b="def test_x(): assert not os.path.exists('b')") as tree:
        assert sorted(row[0] for row in tree.run(program=".ci/run")) == ["a:java", "a:new", "b:x"]
        tree.append("b", "")
        tree.run(status=1, program=".ci/run")
        assert tree.output.endswith("\n2 passed, 1 failed, 0 skipped\n"), tree.output


def test_an_interrupted_run_fails_and_leaves_no_process():
    body = "def test_x(): os.system('echo $$ > new; mv new pid; exec sleep 600')"
    with tree_with(a=body) as tree, tree.start("./scripts/test") as process:
        pid = wait_for("the case", (tree.home / "pid").read_text, 120).strip()
        process.terminate()
        assert process.wait(60) == 130
        wait_for("the end of its child", lambda: not Path("/proc", pid, "exe").exists())


if __name__ == "__main__":
    cases.main("lint", globals())
