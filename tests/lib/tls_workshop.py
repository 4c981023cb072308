"""Makes stores with openssl and keytool, and tries them with Kafka's SslFactory and with Ottla.

A case is a server's settings and a client's. It runs three times: Java against Java, a Java client
against Ottla's listener, and an Ottla tool against a Java server.
"""

import contextlib
import os
import re
import select
import shlex
import socket
import subprocess
import tempfile
from pathlib import Path

import cases
import kafka_peer
import toolchains
from certificates import expired_validity
from leash import on_leash
from ottla import BINARY, TOP, Broker, BrokerError, free_port

REJECTED = "rejected"
SECRET = "changeit"
KEYS = {
    "ec": "ec -pkeyopt ec_paramgen_curve:P-256",
    "pss": "rsa-pss -pkeyopt rsa_keygen_bits:2048",
}
AUTHORITY = "basicConstraints=critical,CA:TRUE"
NO_IDS = "subjectKeyIdentifier=none\nauthorityKeyIdentifier=none"


def store(path, kind="JKS", password=SECRET, key_password=None):
    settings = {"ssl.keystore.location": path, "ssl.keystore.type": kind}
    settings |= {"ssl.keystore.password": password} if kind != "PEM" else {}
    return settings | ({"ssl.key.password": key_password} if key_password else {})


def trust(path, kind="PEM", password=SECRET):
    settings = {"ssl.truststore.location": path, "ssl.truststore.type": kind}
    return settings | ({"ssl.truststore.password": password} if password and kind != "PEM" else {})


def secured(settings):
    """A broker with a plain listener, and an SSL one at its `tls_port`."""
    broker = Broker(settings)
    broker.tls_port = free_port()
    broker.overrides["listeners"] = (
        f"PLAINTEXT://{broker.bootstrap},SSL://127.0.0.1:{broker.tls_port}"
    )
    return broker


class Workshop:
    """A folder, which is the working directory of all programs, and one JVM."""

    def __init__(self, folder):
        self.folder = Path(folder)
        self.count, self.differences = 0, []
        command = kafka_peer.java_command(os.path.join(TOP, "tests", "cluster", "TlsPeer.java"))
        # Ottla's rules are Java 17's. Java 25 rejects more suites and wildcard names.
        command[0] = toolchains.java_17() + "/bin/java"
        # Its later updates disable TLS_RSA_*, which a user's peer may still have.
        policy = Path(toolchains.java_17(), "conf/security/java.security").read_text()
        (self.folder / "java.security").write_text(policy.replace(" TLS_RSA_*,", ""))
        command.insert(1, f"-Djava.security.properties=={self.folder}/java.security")
        command.insert(1, "--add-exports=java.base/sun.security.tools.keytool=ALL-UNNAMED")
        self.java = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            encoding="utf-8",
            cwd=folder,
            preexec_fn=on_leash(),
        )

    def send(self, *fields):
        print(*fields, sep="\t", file=self.java.stdin, flush=True)

    def receive(self):
        line = self.java.stdout.readline()
        assert line, "the JVM has ended"
        return line.rstrip("\n")

    def ask(self, *fields):
        self.send(*fields)
        return self.receive()

    def keytool(self, words, password=SECRET):
        self.ask("keytool", *shlex.split(words), "-noprompt", "-storepass", password)

    def openssl(self, words):
        done = subprocess.run(
            ["openssl", *shlex.split(words)],
            cwd=self.folder,
            stdin=subprocess.DEVNULL,
            capture_output=True,
        )
        assert done.returncode == 0, (words, done.stderr)

    def require_suite(self, name):
        """A machine's policy may turn a suite off, in Java or in OpenSSL."""
        listed = subprocess.check_output(["openssl", "ciphers", "-stdname", "ALL"], text=True)
        if name not in self.ask("suites").split(",") or name not in listed.split():
            raise cases.Skip(f"this machine's Java or OpenSSL has {name} turned off")

    def read(self, *names):
        return "".join((self.folder / name).read_text() for name in names)

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return name

    def issue(self, name, by=None, subject=None, extensions="", key="ec", options="-days 2"):
        """Writes NAME.key and NAME.crt. Without extensions the certificate has version 1. `key` is
        an algorithm, or the file of an existing key."""
        source = f"-key {key}" if key.endswith(".key") else f"-newkey {KEYS.get(key, key)} -nodes"
        naming = f"-subj '{subject or '/CN=' + name}' -keyout {name}.key -nodes"
        self.openssl(f"req -new {source} {naming} -out {name}.csr")
        signer = f"-CA {by}.crt -CAkey {by}.key -CAcreateserial" if by else f"-key {name}.key"
        signer += f" -extfile {self.write('extensions', extensions)}" if extensions else ""
        options = options.replace("-days -1", " ".join(expired_validity()))
        self.openssl(f"x509 -req -in {name}.csr {signer} {options} -out {name}.crt")
        return name

    def pem(self, name, *issuers):
        """The settings of a PEM key store."""
        parts = [name + ".key"] + [each + ".crt" for each in (name, *issuers)]
        return store(self.write(name + ".pem", self.read(*parts)), "PEM")

    def trusting(self, *names):
        """The settings of a PEM trust store."""
        text = self.read(*(name + ".crt" for name in names))
        return trust(self.write("+".join(names) + ".trust", text))

    def pkcs12(self, name, *issuers, options="", password=SECRET):
        chain = self.write("chain", self.read(*(each + ".crt" for each in (name, *issuers))))
        files = f"-inkey {name}.key -in {chain} -out {name}.p12"
        self.openssl(f"pkcs12 -export {files} -passout 'pass:{password}' {options}")
        return store(name + ".p12", "PKCS12", password)

    def properties(self, name, settings):
        lines = (f"{key}={value}".replace("\n", "\\n") for key, value in settings.items())
        return self.write(name, "\n".join(lines) + "\n")

    def broker(self, settings):
        paths = {k: str(self.folder / v) for k, v in settings.items() if k.endswith(".location")}
        return secured({**settings, **paths, "ottla.shards": 1, "journal.size.bytes": 1 << 26})

    def with_java(self, host):
        port = self.ask("listen", "server.properties")
        if port == REJECTED:
            return REJECTED
        client, server = self.ask("connect", "client.properties", host, port), self.ask("result")
        assert client == server, (client, server)
        return server

    def with_listener(self, server, host):
        broker = self.broker(server)
        try:
            broker.start()
        except BrokerError as error:
            if not re.search(
                "exited with status 1 .*Cannot secure listener", str(error), re.DOTALL
            ):
                raise
            print(broker.log_tail(1))
            broker.failed = False
            broker.close()
            return REJECTED
        with contextlib.closing(broker):
            outcome = self.ask("connect", "client.properties", host, broker.tls_port)
            user = re.findall(r" is User:(.*) on listener SSL", broker.log_tail(1000))
            broker.stop()
        if " to " not in outcome:
            return outcome
        return f"{user[0] if user else 'ANONYMOUS'} to {outcome.partition(' to ')[2]}"

    def with_host(self, host):
        """Words before a command, with which the name resolves to loopback."""
        if host in ("localhost", "127.0.0.1"):
            return []
        words = ["unshare", "--mount"] + ([] if os.geteuid() == 0 else ["--map-root-user"])
        if subprocess.call([*words, "true"]) != 0:
            raise cases.Skip("no mount namespace for a private /etc/hosts")
        self.write("hosts", f"127.0.0.1 {host}\n")
        return [*words, "sh", "-c", 'mount --bind hosts /etc/hosts && exec "$@"', "sh"]

    def with_tool(self, host):
        port = self.ask("listen", "server.properties")
        if port == REJECTED:
            return REJECTED
        words = ["kafka-topics", "--bootstrap-server", f"{host}:{port}", "--list"]
        command = [*self.with_host(host), BINARY, *words, "--command-config", "client.properties"]
        with subprocess.Popen(command, cwd=self.folder, preexec_fn=on_leash()) as tool:
            self.send("result")
            while not select.select([self.java.stdout], [], [], 0.02)[0] and tool.poll() is None:
                pass
            assert tool.poll() in (None, 1), f"the tool ended with {tool.returncode}"
            tool.kill()
        with contextlib.suppress(OSError):  # ends a server to which the tool never connected
            socket.create_connection(("127.0.0.1", int(port)), 10).close()
        return self.receive()

    def check(self, name, server, client, java, host="localhost", listener=None, tool=None):
        """`java` is the outcome between Java's sides. Ottla must have the same, unless `listener`
        or `tool` states a difference that the manual lists. `java` is None where the updates of
        Java 17 disagree; both of Ottla's outcomes are then stated."""
        print("----", name, flush=True)
        self.properties("server.properties", server)
        self.properties("client.properties", {"security.protocol": "SSL", **client})
        found = (self.with_java(host), self.with_listener(server, host), self.with_tool(host))
        self.count += 1
        if found != (java or found[0], listener or java, tool or java):
            self.differences.append(f"{name}: expected {java}; Java, listener, tool: {found}")


@contextlib.contextmanager
def workshop():
    with tempfile.TemporaryDirectory(prefix="ottla-tls-") as folder:
        shop = Workshop(folder)
        with shop.java:
            try:
                yield shop
            finally:
                shop.java.kill()
    assert not shop.differences, "\n" + "\n".join(shop.differences)
