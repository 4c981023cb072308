"""A container engine of the test's own: Podman and Docker Compose, without an image registry.

start() runs the script again in new mount and PID namespaces, so that no container outlives it.
It builds the image there while the package mirror is reachable, and then moves to a network
namespace that reaches nothing else. The base image is made by debootstrap; it and the layers are
kept in OTTLA_CACHE. The image gets the binary of OTTLA_BIN, unless a test builds it from source.
"""
import atexit
import ctypes
import fcntl
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import kafka_peer
import conda
import debian_packages
import pytest_setup
import toolchains
from client import wait_for
from ottla import TOP

LAYER = "containers"
BASE = "docker.io/library/debian:12-slim"
IMAGE = "localhost/ottla:test"
COMPOSE_VERSION = "5.5.1"
SOCKET = "/run/podman.sock"
STORE = os.path.join(kafka_peer.cache_dir(), "containers")
INSIDE = "OTTLA_TEST_CONTAINERS"
NAME_SERVER = "10.87.0.53"  # an address of the test's own namespace, on which nothing listens
CLONE_NEWNET = 0x40000000
# crun rejects hybrid cgroups, and Podman's default limits may exceed the hard ones.
CONTAINERS_CONF = """
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
compat_api_enforce_docker_hub = false
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
[containers]
log_driver = "k8s-file"
base_hosts_file = "none"
default_ulimits = ["nofile=20000:20000", "nproc=4096:4096"]
"""
STORAGE_CONF = f"""
[storage]
driver = "overlay"
graphroot = "{STORE}/storage"
runroot = "/run/containers/storage"
"""
# As in Debian's slim images.
DPKG_EXCLUDES = "".join(f"path-exclude /usr/share/{name}/*\n"
                        for name in ("doc", "info", "locale", "man"))
APT_NO_CACHE = ('Dir::Cache::pkgcache ""; Dir::Cache::srcpkgcache "";\n'
                'DPkg::Post-Invoke { "rm -f /var/cache/apt/archives/*.deb"; };\n')


def run(*words, check=True, timeout_s=120, stdin="", **options):
    """The finished process, with standard error in `stdout`."""
    done = subprocess.run(words, input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", timeout=timeout_s, **options)
    assert done.returncode == 0 or not check, f"{' '.join(words)}: {done.stdout[-3000:]}"
    return done


def podman(*words, **options):
    return run("podman", *words, **options).stdout


def inspect(name):
    return json.loads(podman("inspect", name))[0]


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as file:
        file.write(text)


def check_console(port=9404):
    """The console's page and its API respond on this port of the host."""
    for path, text in (("/", b"console/app.js"), ("/api/v1/cluster", b'"brokers"')):
        request = urllib.request.Request(
            f"http://localhost:{port}{path}", headers={"Accept": "text/html"}
        )
        with urllib.request.urlopen(request, timeout=30) as response:
            assert text in response.read(), path


def compose_program():
    return conda.programs("docker-compose==" + COMPOSE_VERSION) + "/docker-compose"


def import_base():
    if run("podman", "image", "exists", BASE, check=False).returncode == 0:
        return
    with tempfile.TemporaryDirectory() as folder:
        root = folder + "/base"
        debian_packages.bootstrap("bookworm", root)
        write(root + "/etc/apt/apt.conf.d/90test", APT_NO_CACHE)
        write(root + "/etc/dpkg/dpkg.cfg.d/slim", DPKG_EXCLUDES)
        run("sh", "-c", "rm -rf var/cache/apt/archives/*.deb var/cache/apt/*.bin "
            "var/lib/apt/lists/* dev/* usr/share/doc/* usr/share/info/* usr/share/locale/* "
            "usr/share/man/* && tar -cf ../base.tar .", cwd=root)
        podman("import", "--change", "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:"
               "/sbin:/bin", folder + "/base.tar", BASE)


def build(tag, context, *words):
    """Builds an image, and returns the log; only before start() has left the machine's network."""
    return podman("build", "--pull-never", "--network=host", "--format=docker", "--layers", "-t",
                  tag, *words, context, timeout_s=850)


def build_with_binary(tag=IMAGE, context=TOP, binary=None):
    """Builds the Dockerfile with its build stage replaced by a finished binary."""
    with tempfile.TemporaryDirectory() as stage:
        os.mkdir(stage + "/build")
        shutil.copy(binary or os.environ.get("OTTLA_BIN") or os.path.join(TOP, "build", "ottla"),
                    stage + "/build/ottla")
        write(stage + "/build/NOTICES.txt", run(TOP + "/packaging/notices", stage).stdout)
        build(tag, context, "--build-context", "build=" + stage)


def run_health_checks(stopped):
    """Podman leaves the timer of health checks to systemd, which does not run here."""
    while not stopped.wait(0.3):
        for name in podman("ps", "-q", "--filter", "health=starting", check=False).split():
            run("podman", "healthcheck", "run", name, check=False)


def remove_everything():
    podman("rm", "--all", "--force", "--time", "0", "--volumes")
    podman("volume", "prune", "--force")


def enter_namespaces():
    """The shell is the namespace's init, which reaps the engine's processes."""
    words = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if os.geteuid() != 0 or not shutil.which("podman"):
        raise toolchains.missing("the container tests need root and podman")
    toolchains.run([*words, "true"])
    os.environ[INSIDE] = "yes"
    os.execvp(words[0], [*words, "bash", "-c", '"$@"; exit', "init", sys.executable, "-B",
                         *sys.argv])


def configure():
    with open("/etc/resolv.conf") as file:
        resolver = file.read()
    run("mount", "-t", "tmpfs", "none", "/run")
    if not os.path.exists("/etc/resolv.conf"):  # it was a link into /run
        write(os.path.realpath("/etc/resolv.conf"), resolver)
    write("/run/containers.conf", CONTAINERS_CONF)
    write("/run/docker/config.json", "{}")
    write("/run/storage.conf", STORAGE_CONF)
    os.environ.update(CONTAINERS_CONF="/run/containers.conf", DOCKER_HOST="unix://" + SOCKET,
                      CONTAINERS_STORAGE_CONF="/run/storage.conf", DOCKER_CONFIG="/run/docker",
                      DISABLE_HC_SYSTEMD="true")


def start(prepare=lambda: None):
    """Makes the engine and IMAGE ready. prepare() runs while registries are still reachable.
    False when the script only lists its cases."""
    if "--list" in sys.argv:
        return False
    try:
        if not os.environ.get(INSIDE):
            enter_namespaces()
        os.makedirs(STORE, exist_ok=True)
        fcntl.flock(os.open(STORE + "/lock", os.O_CREAT | os.O_RDWR), fcntl.LOCK_EX)
        configure()
        remove_everything()
        compose_program()
        import_base()
        build_with_binary()
        pytest_setup.install()
        prepare()
    except toolchains.Unavailable as why:
        cases.skip_all(LAYER, why)
    podman("image", "prune", "--force", "--filter", "until=24h")
    assert ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0
    run("ip", "link", "set", "lo", "up")
    # A bridge takes the lowest MAC address of its ports, so a new container can change it. Without
    # a gratuitous ARP the others lose their gateway, and with it DNS, for up to a minute.
    write("/proc/sys/net/ipv4/conf/all/arp_notify", "1")
    # Unknown names must fail at once. Podman replaces a loopback name server with public ones, and
    # a lookup waits 5 s whenever the kernel's rate limit drops the ICMP error.
    run("ip", "address", "add", NAME_SERVER, "dev", "lo")
    write("/proc/sys/net/ipv4/icmp_ratemask", "0")
    write("/run/resolv.conf", f"nameserver {NAME_SERVER}\n")
    run("mount", "--bind", "/run/resolv.conf", "/etc/resolv.conf")
    subprocess.Popen(["podman", "system", "service", "--time=0", "unix://" + SOCKET],
                     stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_for("the engine's socket", lambda: os.path.exists(SOCKET))
    atexit.register(remove_everything)
    return True


class HealthTimer:
    """Runs the health checks of starting containers while the `with` block lasts."""

    def __enter__(self):
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=run_health_checks, args=(self.stopped,))
        self.thread.start()

    def __exit__(self, *_):
        self.stopped.set()
        self.thread.join()


class Container:
    """`podman run --detach` of IMAGE with these options, removed at the end of a `with` block."""

    def __init__(self, *options, command=(), env=None, image=IMAGE):
        variables = [f"--env={name}={value}" for name, value in (env or {}).items()]
        self.id = podman("run", "--detach", *options, *variables, image, *command).split()[-1]

    def log(self):
        return podman("logs", self.id)

    def ready(self):
        """Waits for the ready line, and then requires the image's own health check to pass."""
        def is_ready():
            running = inspect(self.id)["State"]["Running"]
            log = self.log()
            assert running, log
            return "Kafka Server started" in log

        try:
            wait_for("the ready line", is_ready)
            assert self.is_healthy(), self.log()
        except AssertionError:
            print(self.log())
            podman("rm", "--force", "--time", "0", "--volumes", self.id)
            raise
        return self

    def is_healthy(self):
        return run("podman", "healthcheck", "run", self.id, check=False).returncode == 0

    def exit_code(self):
        return int(podman("wait", self.id))

    def shell(self, script, **options):
        return podman("exec", "-i", self.id, "bash", "-ec", script, **options)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            print(podman("logs", self.id, check=False))
        podman("rm", "--force", "--ignore", "--time", "5", "--volumes", self.id)
