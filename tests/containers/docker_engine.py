"""Docker's own engine, from Debian's packages, and the project's compose file on it.

A script calls engine.start(docker_engine.programs), which builds the image with Podman and enters
the test's namespaces. The first Project then starts a private dockerd there, with an empty data
root, and loads that image. No other engine of the machine is used.
"""

import atexit
import functools
import json
import os
import shutil
import subprocess
from pathlib import Path

import cgroups
import engine

import cases
import debian_packages
import toolchains
from client import wait_for
from ottla import TOP
from pyyaml import yaml

HOME = Path("/run/dockerd")
HOST = f"unix://{HOME}/docker.sock"
DATA = Path(engine.STORE, "docker")
CGROUP = "docker"
PROJECT = "test"
COMPOSE_FILE = Path(TOP, "docker-compose.yml")
# From Debian 13 on, the client has its own package.
PACKAGES = (["docker.io"], ["docker-cli", "docker.io"], ["containerd"])
DAEMON = {
    "hosts": [HOST],
    "group": "root",
    "data-root": f"{DATA}/root",
    "exec-root": f"{HOME}/exec",
    "pidfile": f"{HOME}/pid",
    "containerd": f"{HOME}/containerd.sock",
    "exec-opts": ["native.cgroupdriver=cgroupfs"],
    "dns": [engine.NAME_SERVER],
}
CONTAINERD = f"""
version = 2
root = "{DATA}/containerd"
state = "{HOME}/containerd"
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]
[grpc]
address = "{HOME}/containerd.sock"
"""


@functools.cache
def programs():
    """The variables with which they run. An installation would start the machine's own daemon."""
    with toolchains.cached("unpacked-docker", ["/etc/os-release"]) as (name, is_new):
        if is_new:
            debian_packages.unpack(Path(name), *PACKAGES)
    return {
        "PATH": f"{name}/usr/bin:{name}/usr/sbin:/usr/sbin:/usr/bin:/sbin:/bin",
        "LD_LIBRARY_PATH": debian_packages.libraries(Path(name)),
        "DOCKER_HOST": HOST,
        "DOCKER_CONFIG": f"{HOME}/client",
        "HOME": str(HOME),
    }


def run(*words, **options):
    """Without the caller's variables, which could name another engine or profile."""
    return engine.run(*words, env=programs(), **options)


def docker(*words, **options):
    return run("docker", *words, **options).stdout


def services():
    return list(yaml.safe_load(COMPOSE_FILE.read_text())["services"])


def load_image():
    """It also gets the names that `docker compose build` would give it."""
    archive = f"{DATA}/image.tar"
    engine.podman("save", "--output", archive, engine.IMAGE, timeout_s=600)
    docker("load", "--input", archive, timeout_s=600)
    for service in services():
        docker("tag", engine.IMAGE, f"{PROJECT}-{service}")


def stop(daemon):
    daemon.kill()
    daemon.wait()
    cgroups.remove(CGROUP)
    shutil.rmtree(DATA)
    shutil.rmtree(HOME)


@functools.cache
def start():
    """The first case that needs the engine starts it, and all others share it."""
    assert os.environ.get(engine.INSIDE), "engine.start() comes first"
    cgroups.require("Docker's containers")
    shutil.rmtree(DATA, ignore_errors=True)
    DATA.mkdir()
    engine.write(HOME / "daemon.json", json.dumps(DAEMON))
    engine.write(HOME / "containerd.toml", CONTAINERD)
    words = [*cgroups.isolated(CGROUP), "bash", Path(engine.HERE, "dockerd.sh")]
    with open(HOME / "log", "w") as log:
        daemon = subprocess.Popen(
            words, cwd=HOME, env=programs(), stdin=subprocess.DEVNULL, stdout=log, stderr=log
        )

    def responds():
        if daemon.poll() is not None:
            raise toolchains.missing("dockerd cannot run: " + (HOME / "log").read_text()[-600:])
        return run("docker", "version", check=False).returncode == 0

    try:
        wait_for("Docker's engine", responds, 120, 0.2)
        load_image()
    except BaseException as error:
        print((HOME / "log").read_text())
        stop(daemon)
        if isinstance(error, toolchains.Unavailable):
            raise cases.Skip(error) from error
        raise
    atexit.register(stop, daemon)
    print(docker("info", "--format", "Docker {{.ServerVersion}}, cgroup v{{.CgroupVersion}}"))


def limits(memory_mib, cpus):
    """The keys of a service with these limits, and without swap."""
    cgroups.require_controllers("limits on memory and CPU")
    return {"mem_limit": f"{memory_mib}m", "memswap_limit": f"{memory_mib}m", "cpus": cpus}


class Service:
    """The container of a compose service, with the broker's ports on the test's host."""

    def __init__(self, name, port, http_port):
        self.name, self.port, self.http_port = name, port, http_port
        self.container = f"{PROJECT}-{name}-1"

    def inspect(self):
        return json.loads(docker("container", "inspect", self.container))[0]

    def state(self):
        return self.inspect()["State"]

    def health(self):
        return self.state()["Health"]["Status"]

    def log(self):
        return docker("logs", self.container)

    def cgroup(self, file, key=None):
        """A number from the kernel's files of the container: the only one, or that of a key."""
        below = f"{cgroups.NAME}-{CGROUP}/docker/{self.inspect()['Id']}/{file}"
        controller = file.split(".")[0]
        (parent,) = [one for one in cgroups.own() if controller in one.parts[4].split(",")]
        words = (parent / below).read_text().split()
        return int(words[words.index(key) + 1 if key else 0])

    def check_survived(self):
        """The OOM killer has taken neither the broker nor a health check."""
        state = self.state()
        assert state["Running"] and not state["OOMKilled"], (self.name, state)
        assert self.cgroup("memory.oom_control", "oom_kill") == 0, self.name


class Project:
    """docker-compose.yml with one broker or three, removed at the end of a `with` block.
    An override file adds `keys`, such as those of limits(), to each service."""

    def __init__(self, brokers=1, **keys):
        start()
        self.words = [engine.compose_program(), "-p", PROJECT, "-f", str(COMPOSE_FILE)]
        if keys:
            override = {"services": dict.fromkeys(services(), keys)}
            engine.write(HOME / "override.yml", json.dumps(override))
            self.words += ["-f", f"{HOME}/override.yml"]
        if brokers == 1:  # .env names this profile
            self.brokers = [Service("ottla", 9092, 9404)]
        else:
            assert brokers == 3
            self.words += ["--profile", "cluster"]
            self.brokers = [Service(f"ottla-{n}", n * 10000 + 9092, 9403 + n) for n in (1, 2, 3)]
        self.bootstrap = ",".join(f"localhost:{one.port}" for one in self.brokers)

    def compose(self, *words, **options):
        return run(*self.words, *words, timeout_s=300, **options)

    def up(self, *words, **options):
        return self.compose("up", "--wait", "--no-build", "--pull=never", *words, **options)

    def tool(self, *words, **options):
        """The output of a command of the image, in another container of the project's network."""
        network = f"--network={PROJECT}_default"
        return docker("run", "-i", "--rm", "--pull=never", network, engine.IMAGE, *words, **options)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            print(self.compose("logs", "--tail=200", check=False).stdout)
            print(docker("ps", "--all", check=False))
        self.compose("down", "--volumes", "--timeout=0")
