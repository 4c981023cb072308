#!/usr/bin/env python3
"""A crash explains itself, a stuck event loop is noticed, and a stalled log stops nothing."""

import json
import os
import re
import resource
import signal
import socket
import subprocess
import sys
import threading
import time
from contextlib import contextmanager, suppress
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import crashes
import metrics
from client import Client, batch, until, wait_equal, wait_for, wait_log
from ottla import BINARY, Broker, all_descriptors, on_leash

TAGS = {"*": "uninstrumented"}
SETTINGS = {"ottla.shards": 2, "journal.file.bytes": 1 << 20}
# A released program has its function names in a file of their own.
SYMBOLS = os.environ.get("OTTLA_SYMBOLS", BINARY)
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


@contextmanager
def doomed(settings=None):
    broker = Broker(SETTINGS | metrics.listener() | (settings or {}))
    try:
        yield broker
    finally:
        broker.close()


def write(broker, topic):
    with Client(broker.port) as client:
        client.create_topic(topic, 4)
        for partition in range(4):
            assert client.produce(topic, partition, batch([b"a private record"])) == (0, 0)


def last_crash(broker):
    return metrics.Scrape(broker).total("ottla_last_crash_timestamp_seconds")


def findings(broker, subject):
    name = "ottla_finding_start_timestamp_seconds"
    return metrics.Scrape(broker).select(name, check="system", subject=subject)


def test_a_fatal_signal_is_logged_and_the_next_start_reports_it():
    with doomed() as broker:
        assert last_crash(broker.start()) == 0
        for thread, function, number in (
            ("shard-1", "shard_main", signal.SIGSEGV),
            ("http", "thread_main", signal.SIGBUS),
            ("shard-0", "shard_main", signal.SIGABRT),
        ):
            write(broker, "t" + number.name)
            crashes.crash(broker, thread, number)
            cause, stack = broker.log().splitlines()[-2:]
            version = re.search(r"Starting (Ottla \S+)\.", broker.log())[1]
            assert cause.endswith(
                f"ERROR crash: {version} (build id {crashes.build_id(BINARY)}) crashed with "
                f"{number.name} in the thread {thread}. Process {os.getpid()} sent the signal."
            )
            assert function in crashes.functions(SYMBOLS, stack)
            wait_log(broker.start(), "Earlier: " + stack.partition("crash: ")[2])
            report = Path(broker.data_dir, "crash.report.old").read_text()
            assert report.splitlines() == [one.partition("crash: ")[2] for one in (cause, stack)]
            assert until("the finding", lambda: findings(broker, "crash"))
        broker.restart()
        assert 0 <= time.time() - until("the last crash", lambda: last_crash(broker)) < 600
        assert broker.log().count("This node crashed at") == 3
        events = re.findall("This node crashed at|ready after", broker.log())
        assert events[1:7] == ["This node crashed at", "ready after"] * 3


def blocking(broker, number):
    names = []
    for status in Path(f"/proc/{broker.pid}/task").glob("*/status"):
        with suppress(OSError):  # a thread may end meanwhile
            fields = dict(line.split(":", 1) for line in status.read_text().splitlines())
            if int(fields["SigBlk"], 16) >> (number - 1) & 1:
                names.append(fields["Name"].strip())
    return names


def test_every_thread_and_every_fatal_signal_leave_a_report():
    """A fault in a thread that blocks its signal would end the process without the handler."""
    sent = (signal.SIGQUIT, signal.SIGUSR1, signal.SIGUSR2, signal.SIGXCPU, signal.SIGXFSZ)
    for number in sent:
        signal.signal(number, signal.SIG_DFL)  # a broker inherits what is ignored
    with doomed({"ottla.audit.log": "stderr"}) as broker:
        write(broker.start(), "t")
        # The C library blocks all signals while it creates a thread.
        wait_equal("threads that block SIGSEGV", lambda: blocking(broker, signal.SIGSEGV), [])
        deaths = [(thread, signal.SIGSEGV) for thread in ("log", "audit", "journal")]
        for thread, number in deaths + [("shard-0", number) for number in sent]:
            crashes.crash(broker, thread, number)
            report = Path(broker.data_dir, "crash.report").read_text()
            assert f"with {number.name} in the thread {thread}." in report
            assert "\nStack: 0x" in report
            wait_log(broker.start(), f"crashed with {number.name} in the thread {thread}.")


def test_a_report_is_json_and_is_written_with_the_log_off():
    with doomed({"ottla.log.format": "json", "ottla.log.level": "FATAL"}) as broker:
        crashes.crash(broker.start(), "shard-0")
        lines = [json.loads(line) for line in broker.log().splitlines()]
        assert [line["component"] for line in lines] == ["crash", "crash"]


def readiness(broker):
    status, body = metrics.get(broker, "/health/ready")
    return status, body.partition(":")[0].strip()


@cases.tag("ci")
def test_a_stuck_loop_fails_the_health_check_and_does_not_hold_up_a_shutdown():
    with doomed() as broker:
        write(broker.start(), "t")
        with crashes.stalled(broker, "shard-1"):
            wait_for("not ready", lambda: readiness(broker) == (503, "stuck"), 60, every_s=0.2)
        until("ready", lambda: readiness(broker)[0] == 200)
        with crashes.stalled(broker, "shard-1"):
            wait_for("not ready", lambda: readiness(broker) == (503, "stuck"), 60, every_s=0.2)
            broker.process.terminate()
            wait_log(broker, "because shard 1 has been stuck")
        assert crashes.await_end(broker) == -signal.SIGABRT
        assert "crashed with SIGABRT in the thread shard-1" in broker.log()


@cases.tag("slow")
def test_a_loop_that_stays_stuck_ends_the_process():
    with doomed() as broker:
        write(broker.start(), "t")
        with crashes.stalled(broker, "shard-0"):
            wait_for("the end", lambda: "been stuck for 300 s" in broker.log(), 400, every_s=0.2)
        assert crashes.await_end(broker) == -signal.SIGABRT


@contextmanager
def unread_log(make_ends, settings=None):
    """A broker whose standard error is full, and the reader's end."""
    reader, writer = make_ends()
    with doomed(settings) as broker, open(reader, "rb") as output:
        broker.process = subprocess.Popen(
            broker.command(), stderr=writer, preexec_fn=on_leash(all_descriptors)
        )
        while b"ready after" not in output.readline():
            assert broker.alive()
        os.set_blocking(writer, False)
        with suppress(BlockingIOError):
            while True:
                os.write(writer, b"filler\n")
        os.set_blocking(writer, make_ends is not non_blocking_pipe)
        os.close(writer)
        yield broker, output


def socket_pair():
    return [end.detach() for end in socket.socketpair()]


def non_blocking_pipe():
    return os.pipe()


def test_a_stalled_log_stops_neither_clients_nor_a_shutdown_nor_a_crash():
    for make_ends in (os.pipe, socket_pair):
        with unread_log(make_ends) as (broker, _):
            write(broker, "t")
            assert readiness(broker)[0] == 200
            if make_ends is os.pipe:
                broker.process.terminate()
                assert crashes.await_end(broker) == 0
            else:
                crashes.crash(broker, "shard-0")
                assert "Stack:" in Path(broker.data_dir, "crash.report").read_text()


def test_a_log_file_that_hangs_stops_no_client_and_gets_its_lines_later():
    with doomed() as broker:
        wait_log(broker.start(), "ready after")
        with crashes.stalled(broker, "log"):
            write(broker, "delayed")
            assert "delayed" not in broker.log()
        wait_log(broker, "delayed")


def test_the_oldest_lines_are_dropped_and_counted_and_no_audit_line_is():
    settings = {"ottla.log.level": "DEBUG", "ottla.audit.log": "stderr"}
    for make_ends in (os.pipe, non_blocking_pipe):
        with unread_log(make_ends, settings) as (broker, output), Client(broker.port) as client:

            def dropped():
                return metrics.Scrape(broker).total("ottla_log_dropped_lines_total")

            names = []
            while not dropped():
                assert len(names) < 3000
                added = [f"{len(names) + i:0240}" for i in range(100)]
                client.create_topics([(name, 1, {}) for name in added])
                names += added
            until("the finding", lambda: findings(broker, "log"))
            at_least, lines = dropped(), []
            reading = threading.Thread(target=lines.extend, args=(output,))
            reading.start()
            broker.process.terminate()
            assert crashes.await_end(broker) == 0
            reading.join()
            text = b"".join(line for line in lines if line != b"filler\n").decode()
            assert sum(map(int, re.findall(r"Dropped (\d+) log lines", text))) >= at_least
            assert "Shutdown complete." in text
            assert all(re.match(r'\d{4}-\S+ [A-Z]+ \w|{".*}$', one) for one in text.splitlines())
            assert text.count('"event":"change"') == len(names)


if __name__ == "__main__":
    cases.main("crash", globals())
