"""What the stock clients are made with, brought by package name from the registries into the cache.

python() is the interpreter of a virtual environment with the Python clients, and program() that of
Go, Node.js or Java; go_program(), node_program(), java_classes() and
c_program() build the client programs in tests/clients, linear() the judge of tests/chaos. Everything is pinned, built once and kept in
OTTLA_CACHE under a name made of its inputs' hash; a lock keeps two runs from building the same.

Failure modes: Unavailable, with the end of what the tool said, when something cannot be had. With
CI=true its base class Missing is raised instead, which tests do not catch: they fail, not skip.
"""
import fcntl
import functools
import hashlib
import os
import shutil
import subprocess
import sys
from contextlib import contextmanager

import cases
import kafka_peer
from ottla import TOP
from results import in_ci

CLIENTS = os.path.join(TOP, "tests", "clients")


class Missing(Exception):
    """A toolchain or a client that cannot be had on this machine."""


class Unavailable(Missing):
    """The same, where the test may be skipped."""


def missing(why):
    """The exception to raise for a missing toolchain."""
    return Missing(why) if in_ci() else Unavailable(why)


def run(argv, **options):
    """Run a build step; Unavailable with its last words if it fails."""
    try:
        done = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, **options)
    except OSError as error:
        raise missing(str(error))
    if done.returncode != 0:
        raise missing("%s, status %d: %s" % (argv[0], done.returncode,
                                             done.stdout.decode(errors="replace")[-600:]))


@functools.cache
def ask(*words):
    """What a function of scripts/parts/toolchains.sh prints."""
    script = 'set -euo pipefail; . "$1/common.sh"; . "$1/toolchains.sh"; shift; "$@"'
    command = ["bash", "-c", script, "test", os.path.join(TOP, "scripts", "parts"), *words]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          env=os.environ | {"OTTLA_CACHE": kafka_peer.cache_dir()})
    if done.returncode != 0:
        raise missing(done.stderr[-600:])
    return done.stdout.strip()


def inputs_hash(paths):
    total = hashlib.sha256(sys.version.encode())
    for path in sorted(paths):
        total.update(os.path.basename(path).encode())
        with open(path, "rb") as data:
            total.update(data.read())
    return total.hexdigest()[:12]


def files_in(folder, *suffixes):
    found = []
    for base, _, names in os.walk(folder):
        found += [os.path.join(base, name) for name in names if name.endswith(suffixes)]
    return found


@contextmanager
def cached(kind, paths):
    """(folder, is new) for what is made of these files; complete only if the body succeeds."""
    folder = os.path.join(kafka_peer.cache_dir(), "%s-%s" % (kind, inputs_hash(paths)))
    os.makedirs(os.path.dirname(folder), exist_ok=True)
    with open(folder + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        done = os.path.join(folder, ".complete")
        new = not os.path.exists(done)
        if new:
            shutil.rmtree(folder, ignore_errors=True)
            os.makedirs(folder)
        yield folder, new
        open(done, "w").close()


def venv(wanted=os.path.join(CLIENTS, "requirements.txt"), interpreter=sys.executable):
    """The folder of the virtual environment with these requirements."""
    with cached("venv", [wanted]) as (folder, new):
        if new:
            run([interpreter, "-m", "venv", folder])
            run([os.path.join(folder, "bin", "pip"), "install", "--quiet",
                 "--disable-pip-version-check", "--no-deps", "-r", wanted])
    return folder


def enter_venv(layer, folder=CLIENTS):
    """Runs the script again with the folder's requirements.txt, or skips all its cases."""
    try:
        home = venv(os.path.join(folder, "requirements.txt"))
    except Unavailable as why:
        cases.skip_all(layer, str(why))
    if os.path.realpath(sys.prefix) != os.path.realpath(home):
        program = os.path.join(home, "bin", "python")
        os.execv(program, [program, "-B", *sys.argv])


def program(name):
    """The path of go, node, java or mvn, in the version that the project requires."""
    assert not os.environ.get("OTTLA_NO_RUNTIMES"), "the case needs the tag go, node or jvm"
    return os.path.realpath(ask("toolchain", name))


def use(*names):
    """Makes this process and its children find these programs on PATH."""
    for name in names:
        path = program(name)
        if os.path.realpath(shutil.which(name) or "/") != path:
            os.environ["PATH"] = os.path.dirname(path) + os.pathsep + os.environ["PATH"]
        if name == "java":
            os.environ["JAVA_HOME"] = os.path.dirname(os.path.dirname(path))


def python_3_11():
    """The interpreter for old clients that do not work on a later Python."""
    return os.path.join(ask("conda_programs", "python==3.11.14"), "python3")


def java_17():
    """The JAVA_HOME for programs that cannot run on a later Java."""
    return os.path.join(ask("conda_programs", "openjdk==17.0.18"), "..", "lib", "jvm")


def prepare():
    """Fetches what the chaos tests need in namespaces that reach no registry, if it can be had;
    whoever needs it hears why not."""
    try:
        venv()
        linear()
        go_program("processor")
    except Unavailable:
        return


def environment():
    """Variables with which Go and Node.js are found and keep their downloads in the cache."""
    cache = kafka_peer.cache_dir()
    folders = [os.path.dirname(path) for path in (program("go"), node())]
    return {
        "PATH": os.pathsep.join([*folders, os.environ["PATH"]]),
        "GOTOOLCHAIN": "auto", "GOFLAGS": "-mod=readonly", "GOROOT": "", "GO111MODULE": "on",
        "GOPATH": os.path.join(cache, "go"), "GOCACHE": os.path.join(cache, "go-build"),
        "npm_config_cache": os.path.join(cache, "npm"), "npm_config_update_notifier": "false",
    }


def tool_environment():
    env = {**os.environ, **environment()}
    del env["GOROOT"]
    return env


def python():
    return os.path.join(venv(), "bin", "python")


def node():
    return program("node")


def go_build(kind, source, *packages):
    """The folder with the programs of a Go module; its modules come from the proxy, checked by its
    go.sum."""
    env = tool_environment()
    with cached(kind, files_in(source, ".go", "go.mod", "go.sum")) as (folder, new):
        if new:
            run(["go", "build", "-o", folder + "/", *packages], cwd=source, env=env)
    return folder


def go_program(name):
    folder = go_build("go-clients", os.path.join(CLIENTS, "go"), "./franz", "./sarama", "./kafkago",
                      "./processor", "./secure", "./members")
    return os.path.join(folder, name)


def linear():
    """The judge of registers, tests/chaos/linear."""
    source = os.path.join(TOP, "tests", "chaos", "linear")
    return os.path.join(go_build("go-linear", source, "."), "linear")


def node_program(name, kind="node-clients", source=None):
    """The path of a program beside which its packages are installed."""
    source = source or os.path.join(CLIENTS, "node")
    env = tool_environment()
    with cached(kind, files_in(source, ".js", ".json")) as (folder, new):
        if new:
            for path in files_in(source, ".js", ".json"):
                shutil.copy(path, folder)
            run(["npm", "ci", "--no-audit", "--no-fund"], cwd=folder, env=env)
    return os.path.join(folder, name)


def java_classes():
    sources = files_in(os.path.join(CLIENTS, "java"), ".java")
    try:
        jars = os.path.join(kafka_peer.jars(), "lib", "*")
    except (OSError, subprocess.CalledProcessError) as error:
        raise missing("Kafka's jars: %s" % error)
    with cached("java-clients", sources) as (folder, new):
        if new:
            run(["javac", "-d", folder, "-cp", jars, *sources])
    return folder


def maven_program(kind, source, *options):
    """The class path of a Java file, with the dependencies of the pom.xml beside it."""
    pom = os.path.join(os.path.dirname(source), "pom.xml")
    with cached(kind, [pom, str(source)]) as (folder, new):
        if new:
            run(["mvn", "-q", "-B", "-f", shutil.copy(pom, folder), "dependency:copy-dependencies",
                 "-DoutputDirectory=" + folder, *options])
            run(["javac", "-d", folder, "-cp", folder + "/*", source])
    return f"{folder}:{folder}/*"


def c_program():
    source = os.path.join(CLIENTS, "c", "client.c")
    with cached("c-client", [source]) as (folder, new):
        if new:
            run(["gcc", "-std=c2x", "-O1", "-Wall", "-Wextra", "-Werror", source, "-lrdkafka", "-o",
                 os.path.join(folder, "client")])
    return os.path.join(folder, "client")
