#!/usr/bin/env python3
"""The archives of a release on glibc 2.34 and under qemu-user, and the files that describe them."""

import fnmatch
import functools
import json
import os
import re
import subprocess
import tarfile
import tempfile
import zipfile
from pathlib import Path

import dist  # puts the modules below on the path
from dist import artifact

import cases
import crashes
import metrics
import seccomp_program
from client import wait_for
from cluster import Cluster, log_bytes
from context import MACHINES
from cross_toolchain import sysroot
from kcat import kcat
from ottla import Broker

HOME = tempfile.TemporaryDirectory()
LIBRARIES = "event isal jansson lz4 pcre2 snappy utf8proc uthash xxhash zlib zstd libgcc preact"
LIBRARIES = LIBRARIES.split()


@functools.cache
def unpacked(architecture):
    archive = artifact(f"ottla-*-linux-{architecture}.tar.gz")
    subprocess.run(["tar", "-xf", archive], cwd=HOME.name, check=True)
    return Path(HOME.name, archive.name.removesuffix(".tar.gz"))


def old_loader():
    """It finds no library of this machine."""
    folder = sysroot("amd64") / "lib64"
    return [f"{folder}/ld-linux-x86-64.so.2", "--inhibit-cache", "--library-path", str(folder)]


def emulator(*options):
    return ["qemu-aarch64-static", "-L", str(sysroot("arm64")), *options]


def released(broker, architecture, prefix):
    broker.binary, broker.prefix = f"{unpacked(architecture)}/bin/ottla", prefix
    broker.start_timeout_s = 300  # an emulator that logs each instruction is slow
    return broker


def test_the_archive_runs_on_glibc_2_34():
    with released(Broker(), "amd64", old_loader()) as broker:
        dist.round_trip(broker.bootstrap)
        loaded = re.findall(r"/\S+\.so\b\S*", Path(f"/proc/{broker.pid}/maps").read_text())
        assert loaded and all("sysroot" in path for path in loaded), loaded
        assert "Seccomp:\t2" in Path(f"/proc/{broker.pid}/status").read_text()
        tool = [unpacked("amd64") / "bin/kafka-topics.sh", "--bootstrap-server", broker.bootstrap]
        assert subprocess.check_output([*old_loader(), *tool, "--list"]) == b"t\n"


def test_both_programs_serve_http_without_a_login():
    for architecture, prefix in (("amd64", []), ("arm64", emulator())):
        with released(Broker(metrics.listener()), architecture, prefix) as broker:
            assert metrics.Scrape(broker).samples, architecture


def test_the_symbol_file_turns_a_crash_report_into_function_names():
    symbols = artifact("ottla-*-linux-amd64.debug")
    broker = released(Broker(), "amd64", []).start()
    try:
        crashes.crash(broker, "shard-0")
        assert crashes.build_id(symbols) in broker.log()
        assert "shard_main" in crashes.functions(symbols, broker.log())
    finally:
        broker.close()


def test_a_missing_library_names_its_package():
    sasl = {"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "SCRAM-SHA-256"}
    words = [*old_loader(), unpacked("amd64") / "bin/ottla", "server"]
    words += [f"--override={key}={value}" for key, value in sasl.items()]
    done = subprocess.run(words, cwd=HOME.name, capture_output=True, text=True, timeout=60)
    assert done.returncode == 1 and "libssl3 or openssl-libs" in done.stderr, done


def test_it_runs_on_the_oldest_processors_and_with_large_pages():
    for architecture, prefix in (
        ("amd64", ["qemu-x86_64-static", "-cpu", "qemu64"]),
        # With -p, qemu crashes every program on the old glibc, so this one gets Debian's.
        ("arm64", emulator("-cpu", "cortex-a53", "-p", "65536", "-L", "/usr/aarch64-linux-gnu")),
    ):
        with released(Broker(), architecture, prefix) as broker:
            dist.round_trip(broker.bootstrap)


def test_crc32c_uses_the_processors_instructions():
    for architecture, prefix, instruction in (
        ("amd64", ["qemu-x86_64-static", "-cpu", "max"], r"crc32q|pclmul"),
        ("arm64", emulator("-cpu", "neoverse-n1"), r"crc32cx|pmull"),
    ):
        log = Path(HOME.name, "instructions")
        with released(Broker(), architecture, [*prefix, "-d", "in_asm", "-D", log]) as broker:
            kcat(broker.bootstrap, "-P", "-t", "t", lines=["x" * 10000])
        assert re.search(instruction, log.read_text()), architecture


def test_a_mixed_cluster_makes_only_allowed_system_calls():
    trace = Path(HOME.name, "calls")
    cluster = Cluster(3, {"group.initial.rebalance.delay.ms": 0})
    released(cluster[1], "arm64", emulator("-strace", "-D", trace))
    released(cluster[2], "arm64", emulator())
    released(cluster[3], "amd64", [])
    with cluster:
        cluster.create_topic("t", partitions=1, replication=3)
        sent = dist.round_trip(cluster.bootstrap)
        cluster.kill(3)
        cluster.wait_leader("t", 0, other_than=3)
        sent += dist.produce(cluster[1].bootstrap)
        # Each architecture opens the other's files.
        released(cluster[3], "arm64", emulator())
        cluster.start(3)
        released(cluster[2], "amd64", [])
        cluster.restart(2)
        group = ("-G", "g", "-o", "beginning", "-q", "-c", str(len(sent)), "t")
        assert kcat(cluster.bootstrap, *group) == sent
        folders = [cluster[node].data_dir for node in cluster]
        wait_for("equal logs", lambda: len({log_bytes(one, "t", 0) for one in folders}) == 1)
    filtered = re.split(r"seccomp\(|Unknown syscall 277", trace.read_text(errors="replace"))[-1]
    names = {number: name for name, number in seccomp_program.numbers().items()}
    called = set(re.findall(r"\d (\w+)\(", filtered))
    called |= {names[int(number)] for number in re.findall(r"Unknown syscall (\d+)", filtered)}
    # glibc does without clone3, and the others are allowed for certain arguments.
    called -= {"clone3", *(name for name, _ in seccomp_program.generate_filter.ALLOWED_IF)}
    assert "epoll_pwait" in called, called
    assert not (denied := [name for name in called if not seccomp_program.allows(name)]), denied


def test_the_archive_has_the_examples_that_its_tutorial_links_to():
    manual = unpacked("amd64") / "share/doc/ottla"
    assert "](../examples/README.md)" in (manual / "guide/tutorial.md").read_text()
    assert "](../guide/tutorial.md#" in (manual / "examples/README.md").read_text()
    assert (manual / "examples/python/produce.py").is_file()


def test_the_manual_is_a_site():
    with tarfile.open(artifact("*-manual.tar.gz")) as archive:
        names = {name.partition("/")[2] for name in archive.getnames()}
    assert {"index.html", "guide/tutorial.html", "reference/tools.html", "console.png"} <= names


def test_checksums_notices_and_sboms_cover_everything():
    command = ["sha256sum", "--check", "--strict", artifact("SHA256SUMS")]
    checked = subprocess.check_output(command, cwd=dist.FOLDER, text=True)
    assert {*re.findall("(.*): OK", checked), "SHA256SUMS"} == set(os.listdir(dist.FOLDER))
    for architecture in MACHINES:
        notices = (unpacked(architecture) / "share/doc/ottla/NOTICES.txt").read_text()
        assert notices == artifact(f"*-{architecture}.NOTICES.txt").read_text()
        titles = " ".join(re.findall(r"(?m)^==+ .*", notices))
        sbom = json.loads(artifact(f"*-{architecture}.cdx.json").read_text())
        names = " ".join(one["name"] for one in sbom["components"])
        assert not [name for name in LIBRARIES if name not in titles or name not in names], names
        assert "eslint" not in names


def test_the_packages_for_tests_have_the_portable_programs():
    with (
        tarfile.open(artifact("*-maven.tar.gz")) as maven,
        tarfile.open(artifact("*-npm.tgz")) as npm,
    ):
        (name,) = fnmatch.filter(maven.getnames(), "*/ottla-junit-*.jar")
        jar = zipfile.ZipFile(maven.extractfile(name))
        for architecture, machine in MACHINES.items():
            wheel = zipfile.ZipFile(artifact(f"*_{machine}.whl"))
            program = (unpacked(architecture) / "bin/ottla").read_bytes()
            assert wheel.read("ottla/bin/ottla") == program
            assert jar.read(f"ottla/linux-{architecture}") == program
            assert npm.extractfile(f"package/bin/linux-{architecture}/ottla").read() == program
            for names in wheel.namelist(), jar.namelist(), npm.getnames():
                assert fnmatch.filter(names, f"*/NOTICES-{architecture}.txt"), names


def test_a_build_in_another_place_gives_the_same_bytes():
    """The other path to the sources also keeps ccache from reusing the first build."""
    first = artifact("SHA256SUMS").read_text().splitlines()
    with tempfile.TemporaryDirectory() as home:
        env = os.environ | {"OTTLA_BUILD": home + "/build", "TZ": "JST-9"}
        command = [dist.TOP / "scripts/release", "--output", home]
        subprocess.run(command, env=env, umask=0o077, check=True)
        second = Path(home, "SHA256SUMS").read_text().splitlines()
    assert first == second, set(first) ^ set(second)


if __name__ == "__main__":
    cases.main("release", globals())
