#!/usr/bin/env python3
"""The binary's mitigations, and the capabilities and seccomp filter of a running broker."""

import ctypes
import os
import re
import runpy
import subprocess
import sys
from contextlib import closing
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from certificates import Authority
from client import Client, batch, wait_for
from cluster import Cluster
from ottla import BINARY, TOP, Broker, free_port

# Used only by tools or before the filter is installed, or libc makes another call or none.
NOT_UNDER_THE_FILTER = set(
    """chmod chown eventfd fchown fork kill setgid setgroups setrlimit setsid setuid
    sigaction signal signalfd sigpending sigprocmask recv send syscall readdir lchown link symlink
    chdir waitpid getpagesize""".split()
)
OTHER_USER = 54321
FILE_CAPABILITIES, NET_BIND_SERVICE = 0b1110, 1 << 10
# Runs a command under a filter of its own, in which seccomp(2) fails as on a kernel without it.
WITHOUT_SECCOMP = """
import ctypes, errno, os, sys
library = ctypes.CDLL("libseccomp.so.2")
library.seccomp_init.restype = ctypes.c_void_p
context = ctypes.c_void_p(library.seccomp_init(0x7FFF0000))
call = library.seccomp_syscall_resolve_name(b"seccomp")
assert library.seccomp_rule_add(context, 0x50000 | errno.ENOSYS, call, 0) == 0
assert library.seccomp_load(context) == 0
os.execv(sys.argv[1], sys.argv[1:])
"""


def status(path):
    return dict(re.findall(r"(\w+):\s*(.*)", Path(path).read_text()))


def threads(broker):
    return [status(path) for path in Path(f"/proc/{broker.pid}/task").glob("*/status")]


def assert_hardened(broker, capabilities=0, filters=1):
    inherited = int(status("/proc/self/status")["Seccomp_filters"])
    found = threads(broker)
    assert len(found) >= 4, found
    for thread in found:
        assert thread["NoNewPrivs"] == "1", thread
        assert int(thread["Seccomp_filters"]) == inherited + filters, thread
        sets = [int(thread[name], 16) for name in ("CapPrm", "CapEff", "CapInh", "CapAmb")]
        assert sets == [capabilities, capabilities, 0, 0], thread


def assert_stores(broker):
    with Client(broker.port) as client:
        client.create_topic("t")
        assert wait_for("the leader", lambda: client.produce("t", 0, batch([b"x"]))[0] == 0)


def need_root():
    if int(status("/proc/self/status")["CapEff"], 16) & FILE_CAPABILITIES != FILE_CAPABILITIES:
        raise cases.Skip("needs root")


def test_the_binary_has_relro_pie_and_stack_protection():
    words = ["readelf", "--wide", "--segments", "--dynamic", "--dyn-syms", BINARY]
    text = subprocess.check_output(words, text=True, env={**os.environ, "LC_ALL": "C"})
    assert "GNU_RELRO" in text
    assert re.search(r"\(FLAGS_1\).* NOW PIE", text)
    assert re.search(r"GNU_STACK .* RW  0x", text)
    assert "__stack_chk_fail" in text
    assert "TEXTREL" not in text


def test_the_allow_list_has_the_calls_that_the_binary_imports():
    """A denied call fails in silence if its caller ignores the result."""
    lists = runpy.run_path(os.path.join(TOP, "server/hardening/generate_filter.py"))
    allowed = {*" ".join(lists["ALLOWED"].values()).split(), *dict(lists["ALLOWED_IF"])}
    symbols = subprocess.check_output(["nm", "--dynamic", "--undefined-only", BINARY], text=True)
    resolve = ctypes.CDLL("libseccomp.so.2").seccomp_syscall_resolve_name
    names = {name.removesuffix("64") for name in re.findall(r" U (\w+)", symbols)}
    calls = {name for name in names if resolve(name.encode()) != -1 and name + "64" not in allowed}
    assert "fdatasync" in calls
    if "event_base_free" not in names:
        calls.discard("epoll_create")  # a static libevent tries it only if epoll_create1 fails
    assert not calls - allowed - NOT_UNDER_THE_FILTER, calls - allowed - NOT_UNDER_THE_FILTER


def test_every_thread_is_hardened():
    with Broker({"ottla.http.listener": f"127.0.0.1:{free_port()}"}) as broker:
        assert_stores(broker)
        assert "http" in [thread["Name"] for thread in threads(broker)]
        assert_hardened(broker)


def test_a_restart_keeps_the_hardening():
    """The only voter restarts itself when the first other broker joins."""
    cluster = Cluster(2, voters=1)
    with closing(cluster):
        broker = cluster.start(1)
        cluster.start(2)
        wait_for("the restart", lambda: broker.log_tail(1000).count("ready after") == 2)
        assert_hardened(broker)


def test_one_key_turns_the_filter_off():
    with Broker({"ottla.seccomp.enable": "false"}) as broker:
        assert_hardened(broker, filters=0)


def test_a_system_without_seccomp_gives_one_warning():
    with Broker(prefix=[sys.executable, "-c", WITHOUT_SECCOMP]) as broker:
        assert_stores(broker)
        assert broker.log_tail(1000).count("Running without the seccomp filter") == 1


def test_root_still_runs_on_the_files_of_another_user():
    need_root()
    with Broker() as broker:
        broker.stop()
        subprocess.check_call(["chown", "-R", str(OTHER_USER), broker.data_dir])
        for owner in (OTHER_USER, 0):  # the directory too, then only its content
            os.chown(broker.data_dir, owner, -1)
            broker.restart()
            assert_hardened(broker, FILE_CAPABILITIES)
        assert_stores(broker)
        assert f"uid 0 cannot use {broker.data_dir} without them" in broker.log_tail(1000)


def test_root_still_creates_its_directory_in_that_of_another_user():
    need_root()
    broker = Broker()
    os.chown(broker.own_dir, OTHER_USER, -1)
    os.chmod(broker.own_dir, 0o755)
    with broker:
        assert_stores(broker)


def test_root_still_reads_the_key_store_of_another_user():
    need_root()
    broker = Broker()
    store = Authority(broker.own_dir, "ca").issue("broker").pem
    os.chown(store, OTHER_USER, -1)
    os.chmod(store, 0o600)
    broker.overrides["listeners"] = f"PLAINTEXT://{broker.bootstrap},SSL://127.0.0.1:{free_port()}"
    broker.overrides["listener.name.ssl.ssl.keystore.location"] = store
    with broker:
        assert f"uid 0 cannot use {store} without them" in broker.log_tail(1000)


def test_a_privileged_port_keeps_only_its_capability():
    """In a network namespace of its own, where port 92 is free and privileged."""
    if subprocess.call(["unshare", "--map-root-user", "--net", "true"]) != 0:
        raise cases.Skip("needs namespaces")
    overrides = {"listeners": "PLAINTEXT://0.0.0.0:92", "advertised.listeners": "PLAINTEXT://a:92"}
    with closing(Broker(overrides, prefix=["unshare", "--map-root-user", "--net"])) as broker:
        broker.spawn()
        wait_for("the start", lambda: "ready after" in broker.log_tail())
        assert_hardened(broker, NET_BIND_SERVICE)
        assert "CAP_NET_BIND_SERVICE for port 92" in broker.log_tail()
        broker.stop()


if __name__ == "__main__":
    cases.main("limits", globals())
