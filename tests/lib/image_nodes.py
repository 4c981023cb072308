"""Brokers that run under the image's rules, each with a directory as its container's root."""

import os
import shutil
import subprocess
import tempfile

from client import Client, wait_for
from commands import run_ottla
from leash import on_leash
from ottla import BINARY, SANITIZER, free_port

WAIT_S = 60


class Container:
    """`words` are the arguments of ottla. The data directory is /data."""

    def __init__(self, words=("server",), **env):
        self.root = os.path.realpath(tempfile.mkdtemp(prefix="ottla-root-"))
        os.chmod(self.root, 0o755)
        for path in ("/dev/shm", "/proc/self", "/data"):
            os.makedirs(self.root + path)
        self.write("/proc/self/mountinfo", "1 0 0:1 / / rw - overlay overlay rw\n")
        self.words = words
        self.binary = BINARY
        self.prefix = ()  # a command that runs the broker
        self.env = {"OTTLA_IMAGE_ROOT": self.root, "KAFKA_OTTLA_HTTP_LISTENER": "", **env}
        self.port = free_port()
        self.process = None

    def write(self, path, text):
        os.makedirs(os.path.dirname(self.root + path), exist_ok=True)
        with open(self.root + path, "w") as file:
            file.write(text)
        return self.root + path

    def start(self):
        env = {name: str(value) for name, value in self.env.items()}
        if "redpanda" in self.words:  # its default ports are not free ones
            ports = ("KAFKA_OTTLA_SCHEMA_REGISTRY_LISTENER", "KAFKA_OTTLA_REST_PROXY_LISTENER")
            env = dict.fromkeys(ports, "") | env
        words = [*self.prefix, self.binary, *self.words]
        with open(self.root + "/log", "w") as log:
            self.process = subprocess.Popen(
                words, env=env, stdout=log, stderr=log, preexec_fn=on_leash()
            )
        return self

    def log(self):
        with open(self.root + "/log") as file:
            return file.read()

    def wait_for_line(self, text):
        def has_line():
            has_ended = self.process.poll() is not None
            assert text in self.log() or not has_ended, self.log()
            return text in self.log()

        wait_for(f"the line '{text}'", has_line, WAIT_S)
        return self

    def ready(self):
        return self.wait_for_line("Ready.")

    def stop(self, kill=False):
        """The exit code."""
        if self.process is None:
            return None
        self.process.kill() if kill else self.process.terminate()
        code = self.process.wait(WAIT_S)
        assert not SANITIZER.search(self.log()), self.log()
        return code

    def wipe(self):
        self.stop(kill=True)
        shutil.rmtree(self.root + "/data")
        os.mkdir(self.root + "/data")
        return self

    def run(self, *words, stdin="", **env):
        """As `docker exec`: (exit code, stdout, stderr)."""
        env = {name: str(value) for name, value in {**self.env, **env}.items()}
        done = run_ottla(*words, status=None, stdin=stdin, env=env)
        return done.returncode, done.stdout, done.stderr

    def output(self, *words, **options):
        code, out, err = self.run(*words, **options)
        assert code == 0, (words, out, err)
        return out

    def view(self):
        """(cluster id, broker ids) as a client sees them."""
        with Client(self.port) as client:
            found = client.call("Metadata", 5, topics=[], allowAutoTopicCreation=False)
        return found["clusterId"], sorted(broker["nodeId"] for broker in found["brokers"])

    def voters(self):
        words = ("--bootstrap-server", f"127.0.0.1:{self.port}", "describe", "--replication")
        out = self.run("kafka-metadata-quorum", *words)[1]
        rows = [line.split() for line in out.splitlines()]
        return sorted(int(row[0]) for row in rows if row[-1] in ("Leader", "Follower"))


class Stack:
    """Containers that are removed together. A failure prints their logs."""

    def __init__(self):
        self.containers = []

    def add(self, *words, **env):
        self.containers.append(Container(*words, **env))
        return self.containers[-1]

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for container in self.containers:
            container.stop(kill=True)
            if kind is not None and container.process is not None:
                print(f"---- {container.root}\n{container.log()[-6000:]}")
            shutil.rmtree(container.root)


def one_cluster(nodes, ids):
    """Waits until all nodes are ready, vote, and name the same cluster; returns its id."""
    for node in nodes:
        node.ready()
    cluster_id = nodes[0].view()[0]
    assert {node.view()[0] for node in nodes} == {cluster_id}
    wait_for("the brokers", lambda: all(n.view()[1] == ids for n in nodes), WAIT_S, 0.1)
    wait_for("the voters", lambda: nodes[0].voters() == ids, WAIT_S, 0.1)
    return cluster_id


def keep_record(node, replicas):
    """Creates the topic `kept` with one record."""
    server = ("--bootstrap-server", f"127.0.0.1:{node.port}", "--topic", "kept")
    node.output("kafka-topics", *server, "--create", "--replication-factor", str(replicas))
    node.output("kafka-console-producer", *server, stdin="one\n")


def has_record(node):
    server = ("--bootstrap-server", f"127.0.0.1:{node.port}", "--topic", "kept")
    words = ("--partition", "0", "--offset", "0", "--max-messages", "1", "--timeout-ms", "60000")
    return node.output("kafka-console-consumer", *server, *words) == "one\n"


def isolated_roles(stack, controller_count, **env):
    """(controllers, broker) with the variables of a stack for apache/kafka."""
    nodes = [stack.add() for _ in range(controller_count)] + [stack.add(**env)]
    voters = [f"{number}@127.0.0.1:{node.port}" for number, node in enumerate(nodes[:-1])]
    for number, node in enumerate(nodes):
        role, name = ("broker", "PLAINTEXT") if node is nodes[-1] else ("controller", "CONTROLLER")
        node.env |= {
            "KAFKA_NODE_ID": number,
            "KAFKA_PROCESS_ROLES": role,
            "KAFKA_CONTROLLER_QUORUM_VOTERS": ",".join(voters),
            "KAFKA_LISTENERS": f"{name}://127.0.0.1:{node.port}",
        }
    return nodes[:-1], nodes[-1]
