"""Layer `systems`: Ottla builds and runs on each system that docs/reference/systems.md names.

usage: run.py [SYSTEM:CASE..]
       run.py --list             the names of the cases
"""

import contextlib
import functools
import os
import platform
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.request
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[1:1] = [str(HERE.parent / name) for name in ("lib", "tidy")]

import cases
import roots
import tiers
import toolchains
from client import wait_for
from kafka_peer import cache_dir
from leash import on_leash
from ottla import PORT_LOCKS, TOP, Broker, free_ports
from root_commands import Root
from tree import tracked

LAYER = "systems"
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
BUILD_TIMEOUT_S = 1800
VERSIONS = r"""
echo GCC $(cc -dumpversion | cut -d. -f1)
printf '#include <features.h>\nglibc __GLIBC__,__GLIBC_MINOR__\n' | cc -E -P - | tr , . | grep glibc
python3 -V | cut -d. -f1,2
echo Meson $(meson --version | cut -d. -f1,2)
echo libcurl $(pkg-config --modversion libcurl | cut -d. -f1,2)
echo OpenSSL $(pkg-config --modversion libssl | cut -d. -f1,2)
"""
# The scripts whose brokers load OpenSSL, libcurl and expat.
WITH_LIBRARIES = ("tests/cluster/test_outgoing_http.py",)


@contextlib.contextmanager
def checkout_in(system):
    with tempfile.TemporaryDirectory(prefix="ottla-build-") as build:
        yield roots.with_checkout(roots.installed(system), build)


def versions(system, root):
    """They must be those of the manual, except for a system that changes every day."""
    found = [" ".join(line.split()) for line in root.run("sh", "-ec", VERSIONS).splitlines()]
    page = Path(TOP, "docs/reference/systems.md").read_text()
    row = re.search(rf"^\| `{system}` .*", page, re.M)[0]
    assert system == "debian-testing" or ", ".join(found) in row, f"{found} are not in {row}"
    return ", ".join(found)


def headers(system):
    """Each source compiles with the system's own compiler, and its Python runs the generators."""
    options = ("--buildtype=release", "-Dwerror=true", "-Dconsole=false", "-Dtests=true")
    stamps = os.path.realpath(f"{cache_dir()}/syntax-passed")
    with checkout_in(system) as root:
        root.run("meson", "setup", *options, "/build")
        root.run("python3", "-c", "import embed", PYTHONPATH="console")
        usage = root.run("sh", "-c", "scripts/test --no-such-option 2>&1; true")
        assert "see --help" in usage, usage  # the tests have found or installed their Python
        output = root.run("python3", "tests/systems/syntax.py", "/build", stamps)
        return f"{versions(system, root)}; {output.splitlines()[-1]}"


@contextlib.contextmanager
def running(root, port, *words):
    """scripts/run, from its banner until Ctrl-C. Yields its output."""
    ports = {"OTTLA_PORT": port, "OTTLA_HTTP_PORT": free_ports(3, 1)}
    script = 'mkdir -p "${OTTLA_BUILD:-build}" && cd "$_" && exec /src/scripts/run "$@"'
    with tempfile.NamedTemporaryFile("a") as log:
        process = subprocess.Popen(
            root.command("bash", "-c", script, "run", *words, **ports),
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
            preexec_fn=on_leash(lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)),
        )

        def banner():
            output = Path(log.name).read_text(errors="replace")
            assert process.poll() is None, output
            return "--bootstrap-server" in output and output

        try:
            yield wait_for("the banner", banner, BUILD_TIMEOUT_S, 0.2)
            os.killpg(process.pid, signal.SIGINT)
            assert process.wait(60) == 0, Path(log.name).read_text(errors="replace")
        finally:
            process.kill()
            process.wait()


def kcat(root, port, *words, lines=()):
    text = "".join(line + "\n" for line in lines)
    return root.run("kcat", "-b", f"127.0.0.1:{port}", *words, stdin=text, timeout_s=120).split()


def produce(root, port, turn):
    """Writes batches with each codec, and returns their records."""
    sent = []
    for codec in CODECS:
        lines = [f"{turn}-{codec}-{'x' * number}" for number in range(100)]
        kcat(root, port, "-P", "-t", "t", f"-Xcompression.codec={codec}", lines=lines)
        sent += lines
    return sent


def expect_next(root, port, records):
    """They follow the offset that the group has committed. kcat 1.6 ignores -e in a group. It needs
    -E, because it can take its own closing of the coordinator's connection for all brokers down."""
    settings = ("-E", "-Xauto.offset.reset=earliest", "-Xcheck.crcs=true")
    assert kcat(root, port, "-G", "g", "-c", len(records), "-q", *settings, "t") == records


def check_console(output):
    url = re.search(r"http://localhost:\d+/", output)[0]
    request = urllib.request.Request(url, headers={"Accept": "text/html"})
    with urllib.request.urlopen(request, timeout=30) as response:
        assert b"console/app.js" in response.read(), url


def main_job(system):
    """scripts/run builds without a warning. Three brokers keep the records and the offsets of the
    system's kcat through a restart."""
    port, unread = free_ports(6, 2), []
    with checkout_in(system) as root:
        for turn in ("first", "second"):
            with running(root, port, "--cluster", "3") as output:
                unread += produce(root, port, turn)
                expect_next(root, port, unread)
                unread = produce(root, port, "after-" + turn)
                check_console(output)
        log = Path(root.mounts["/build"][0], "setup.log").read_text(errors="replace")
        assert not (found := re.findall(r".*(?:\[-W[\w=-]+\]|Traceback).*", log)), found
        return versions(system, root)


def released_program(system):
    """The program of scripts/release, with no library but those of the system."""
    loader, libraries = roots.old_libraries(roots.installed(system))
    with tempfile.TemporaryDirectory() as home:
        release = [f"{TOP}/scripts/release", "--arch", "amd64", "--output", home, "archive"]
        subprocess.run(release, check=True)
        (archive,) = Path(home).glob("*.tar.gz")
        with tarfile.open(archive) as files:
            (name,) = [one for one in files.getnames() if one.endswith("/bin/ottla")]
            Path(home, "released").write_bytes(files.extractfile(name).read())
        words = [str(loader), "--inhibit-cache", "--library-path", libraries, "--argv0", "ottla"]
        program = Path(home, "ottla")
        program.write_text(f'#!/bin/sh\nexec {shlex.join(words)} {home}/released "$@"\n')
        program.chmod(0o755)
        broker = Broker()
        broker.binary = str(program)
        with broker, checkout_in(system) as root:
            sent = produce(root, broker.port, "first")
            expect_next(root, broker.port, sent)
        env = {key: text for key, text in os.environ.items() if key != "OTTLA_RESULTS_TSV"}
        for script in WITH_LIBRARIES:
            command = [sys.executable, Path(TOP, script)]
            subprocess.run(command, env=env | {"OTTLA_BIN": str(program)}, check=True)


def copy_checkout(folder):
    """A clone that also has the uncommitted changes."""
    subprocess.run(["git", "clone", "--quiet", "--no-checkout", TOP, folder], check=True)
    for name in tracked(TOP):
        if os.path.lexists(Path(TOP, name)):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(Path(TOP, name), folder / name, follow_symlinks=False)
    subprocess.run(["git", "add", "--all"], cwd=folder, check=True)


def readme(system):
    """The README's two commands in a new system with empty caches. With CI=true, a test whose
    toolchain is missing there fails."""
    with tempfile.TemporaryDirectory(prefix="fresh-", dir=cache_dir()) as folder:
        os.chmod(folder, 0o755)  # it becomes /, and some tests run as another user
        roots.bootstrap(system, folder)
        copy_checkout(Path(folder, "src"))
        port, started = free_ports(1, 1), time.monotonic()
        root = Root(folder, {f"/tmp/{Path(PORT_LOCKS).name}": (PORT_LOCKS, "rw")})
        with running(root, port) as output:
            run_s = time.monotonic() - started
            sent = produce(root, port, "first")
            expect_next(root, port, sent)
            check_console(output)
        started = time.monotonic()
        done = subprocess.run(
            root.command("scripts/test", CI="true"),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            preexec_fn=on_leash(),
        )
        print(done.stdout)
        test_s, last = time.monotonic() - started, done.stdout.splitlines()[-1]
        assert done.returncode == 0, last
        return f"scripts/run: {run_s:.0f} s; scripts/test: {test_s:.0f} s; {last}"


SYSTEMS_OF = {
    headers: ("debian-12", "debian-testing"),
    main_job: ("debian-12", "debian-13", "debian-testing"),
    released_program: ("oldest",),
    readme: ("debian-12", "debian-13", "debian-testing"),
}
CASES = {
    f"{system}:{case.__name__}": functools.partial(case, system)
    for case, systems in SYSTEMS_OF.items()
    for system in systems
}


def run_case(name):
    if os.geteuid() != 0 or platform.machine() != "x86_64":
        raise cases.Skip("the layer needs root on amd64")
    try:
        return CASES[name]()
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why


def main(names):
    sys.stdout.reconfigure(line_buffering=True)
    if unknown := set(names) - set(CASES):
        sys.exit(f"no case {', '.join(unknown)}; there are: {', '.join(CASES)}")
    names = names or filter(tiers.includes, CASES)
    cases.run(LAYER, [(one, lambda one=one: run_case(one)) for one in names], 1)


if __name__ == "__main__":
    if sys.argv[1:] == ["--list"]:
        print("\n".join(CASES))
    else:
        main(sys.argv[1:])
