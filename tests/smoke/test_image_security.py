#!/usr/bin/env python3
"""The image's rules for TLS and SASL, with a running broker and without a container."""

import contextlib
import os
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path

from test_image_rules import BINARY, Root  # puts tests/lib on the path

# isort: split
import cases
from certificates import PASSWORD, Authority, read
from client import NONE, wait_for
from leash import on_leash
from ottla import SANITIZER, free_port
from sasl import FAILED, PLAIN_MODULE, login_error

CONFIG = "/opt/bitnami/kafka/config/"
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")


class ImageRoot(Root):
    """Its path has no blank, which KAFKA_OPTS could not express."""

    def __init__(self):
        super().__init__()
        old, self.path = self.path, self.path.replace("ottla root", "ottla-root")
        os.rename(old, self.path)
        table = "/proc/self/mountinfo"
        self.write(table, read(self.path + table).replace("ottla\\040root", "ottla-root"))
        for name in ("producer", "consumer"):
            self.write(f"{CONFIG}{name}.properties", "")

    @contextlib.contextmanager
    def serving(self, **env):
        env = {"OTTLA_IMAGE_ROOT": self.path, "KAFKA_OTTLA_HTTP_LISTENER": "", **env}
        with tempfile.NamedTemporaryFile() as log:
            process = subprocess.Popen(
                [BINARY, "server"], env=env, stdout=log, stderr=log, preexec_fn=on_leash()
            )
            try:
                wait_for("the start", lambda: process.poll() or "Ready." in read(log.name))
                assert process.poll() is None, read(log.name)
                assert self.run("container-health")[0] == 0
                yield
            finally:
                process.terminate()
                process.wait(30)
                self.broker_log = read(log.name)
        assert process.returncode == 0 and not SANITIZER.search(self.broker_log), self.broker_log

    def doctor(self, port):
        words = ("--command-config", f"{self.path}{CONFIG}producer.properties", "--json")
        return self.run("doctor", "--bootstrap-server", f"localhost:{port}", *words)[1]

    def topics(self, port):
        """As a health check lists them, with the properties that the image wrote."""
        words = ("--command-config", f"{self.path}{CONFIG}producer.properties", "--list")
        code, output = self.run("kafka-topics", "--bootstrap-server", f"localhost:{port}", *words)
        assert code == 0, self.log
        return output.split()


def bitnami(**protocols):
    """The variables of a node with these listeners, and their ports."""
    ports = {name: free_port() for name in protocols}
    env = {
        "KAFKA_CFG_LISTENERS": ",".join(f"{n}://localhost:{port}" for n, port in ports.items()),
        "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": ",".join(map(":".join, protocols.items())),
        "KAFKA_CFG_INTER_BROKER_LISTENER_NAME": next(iter(protocols)),
        "KAFKA_CFG_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS": "0",
    }
    if "CONTROLLER" in ports:
        env |= {
            "KAFKA_CFG_NODE_ID": "0",
            "KAFKA_CFG_PROCESS_ROLES": "controller,broker",
            "KAFKA_CFG_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
            "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS": f"0@localhost:{ports['CONTROLLER']}",
        }
    return env, ports


def test_bitnami_users():
    sasl = "SASL_PLAINTEXT"
    env, ports = bitnami(INTERNAL=sasl, OUTSIDE=sasl, CONTROLLER=sasl)
    odd = 'p"\\=]'
    with ImageRoot() as root:
        env |= {
            "KAFKA_CLIENT_USERS": "alice,bob",
            "KAFKA_CLIENT_PASSWORDS_FILE": root.write("/run/secrets/passwords", odd + ", b\r\n"),
            "KAFKA_CLIENT_LISTENER_NAME": "OUTSIDE",
            "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "SCRAM-SHA-256",
            "KAFKA_INTER_BROKER_USER": "node",
            "KAFKA_INTER_BROKER_PASSWORD": "n,1",
            "KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL": "PLAIN",
            "KAFKA_CONTROLLER_PASSWORD": "c",
            "KAFKA_CREATE_TOPICS": "orders:1:1",
        }
        for _ in ("new", "formatted"):
            with root.serving(**env):
                for mechanism in MECHANISMS:
                    assert login_error(ports["OUTSIDE"], "alice", odd, mechanism) == NONE
                    assert login_error(ports["OUTSIDE"], "bob", "b", mechanism) == NONE
                    assert login_error(ports["OUTSIDE"], "user", "bitnami", mechanism) == FAILED
                assert login_error(ports["INTERNAL"], "node", "n,1", "SCRAM-SHA-256") == NONE
                assert login_error(ports["CONTROLLER"], "controller_user", "c") == NONE
                assert login_error(ports["CONTROLLER"], "bob", "b") == FAILED
                wait_for("the topic", lambda: root.topics(ports["OUTSIDE"]) == ["orders"])
            for text in ("Unknown keys", "Ignored keys", "default password", "n,1"):
                assert text not in root.broker_log, root.broker_log
        assert "one password for each" in root.error(**env | {"KAFKA_CLIENT_USERS": "alice"})


def test_bitnami_defaults_only_without_jaas():
    env, ports = bitnami(INTERNAL="PLAINTEXT", CLIENT="SASL_PLAINTEXT")
    with ImageRoot() as root:
        with root.serving(**env):
            assert all(
                login_error(ports["CLIENT"], "user", "bitnami", m) == NONE for m in MECHANISMS
            )
        assert "well-known default password" in root.broker_log
    with ImageRoot() as root:
        root.write(CONFIG + "kafka_jaas.conf", f'KafkaServer {{ {PLAIN_MODULE} user_a="b"; }};')
        with root.serving(**env):
            assert login_error(ports["CLIENT"], "a", "b") == NONE
            assert all(login_error(ports["CLIENT"], "user", "bitnami", m) for m in MECHANISMS)
        assert "Ignored keys" not in root.broker_log


def test_bitnamis_default_does_not_work_beside_a_password_of_the_stack():
    sasl = "SASL_PLAINTEXT"
    env, ports = bitnami(CLIENT=sasl, CONTROLLER=sasl)
    env |= {"KAFKA_CLIENT_USERS": "shop", "KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL": "PLAIN"}
    finding = "log in with Bitnami's well-known password"

    def takes_default(mechanism):
        errors = {
            login_error(ports["CLIENT"], "user", "bitnami", mechanism),
            login_error(ports["CONTROLLER"], "controller_user", "bitnami"),
        }
        return errors != {FAILED}

    chosen = set()
    for mechanism in MECHANISMS[:2]:
        env["KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL"] = mechanism
        with ImageRoot() as root:
            for password in ("first", "second"):
                with root.serving(**env, KAFKA_CLIENT_PASSWORDS=password):
                    assert not takes_default(mechanism)
                    (path,) = Path(root.path).rglob(".node-password")
                    chosen.add(path.read_text())
                    assert login_error(ports["CLIENT"], "user", path.read_text(), mechanism) == NONE
                assert finding not in root.broker_log
            path.unlink()  # as a volume of 0.7.0
            with root.serving(**env, KAFKA_CLIENT_PASSWORDS="first"):
                assert takes_default(mechanism)
                wait_for("the finding", lambda: finding in root.doctor(ports["CLIENT"]))
    assert len(chosen) == 1


def test_bitnami_certificates():
    for kind in ("JKS", "PEM"):
        env, ports = bitnami(CLIENT="SASL_SSL", OTHER="SSL")
        env |= {"KAFKA_TLS_TYPE": kind, "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN"}
        with ImageRoot() as root:
            authority = Authority(root.path)
            own, certs = authority.issue("broker"), root.path + "/bitnami/kafka/config/certs/"
            files = {"keystore.jks": own.pkcs12(), "truststore.jks": authority.certificate}
            if kind == "PEM":
                files = {"keystore.key": own.encrypted_key(PASSWORD), "keystore.pem": own.chain}
                files["truststore.pem"] = authority.certificate
            os.makedirs(certs)
            for name, path in files.items():
                os.chmod(shutil.copy(path, certs + "kafka." + name), 0o644)
            trust = (
                "-X",
                "security.protocol=SSL",
                "-X",
                "ssl.truststore.location=" + authority.certificate,
            )
            anonymous = ("topic", "list", "-b", f"localhost:{ports['OTHER']}", *trust)
            with root.serving(**env, KAFKA_CERTIFICATE_PASSWORD=PASSWORD):
                assert root.topics(ports["CLIENT"]) == []
                assert root.run(*anonymous)[0] == 1
            env["KAFKA_TLS_OTHER_CLIENT_AUTH"] = "none"
            with root.serving(**env, KAFKA_CERTIFICATE_PASSWORD=PASSWORD):
                assert root.run(*anonymous)[0] == 0, root.log
            os.remove(f"{certs}kafka.truststore.{kind.lower()}")
            assert "KAFKA_TLS_TRUSTSTORE_FILE" in root.error(**env)


def test_private_secrets_stay_readable():
    """Those of one user make it the broker's; those of root, or of a second user, are copied."""
    if os.geteuid() != 0:
        raise cases.Skip("needs root, to change users")
    for owner, has_data in ((1000, False), (0, False), (1000, True)):
        with ImageRoot() as root:
            port, folder = free_port(), root.path + "/etc/kafka/secrets"
            os.makedirs(folder, 0o700)
            authority = Authority(folder)
            jaas = f'KafkaServer {{ {PLAIN_MODULE} user_ann="a"; }};'
            env = {
                "KAFKA_LISTENERS": f"SASL_SSL://localhost:{port}",
                "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN",
                "KAFKA_SSL_KEYSTORE_LOCATION": authority.issue("broker").pkcs12(),
                "KAFKA_SSL_KEYSTORE_PASSWORD": PASSWORD,
                "KAFKA_OPTS": "-Djava.security.auth.login.config="
                + root.write("/etc/kafka/secrets/jaas.conf", jaas),
            }
            for name in ["", *os.listdir(folder)]:
                os.chown(f"{folder}/{name}", owner, owner)
                os.chmod(f"{folder}/{name}", 0o700)
            if has_data:
                with root.serving(KAFKA_LISTENERS=f"PLAINTEXT://localhost:{port}"):
                    pass
            with root.serving(**env), socket.create_connection(("localhost", port)) as link:
                authority.client_context().wrap_socket(link, server_hostname="localhost").close()
            is_copied = owner == 0 or has_data
            assert os.stat(root.path + "/data/journal").st_uid == (999 if is_copied else 1000)
            assert root.broker_log.count("read once as root") == (2 if is_copied else 0)


def test_users_created_through_zookeeper():
    env, ports = bitnami(PLAINTEXT="PLAINTEXT", CLIENT="SASL_PLAINTEXT")
    env["OTTLA_BOOTSTRAP_SERVER"] = f"localhost:{ports['PLAINTEXT']}"
    both = "SCRAM-SHA-256=[iterations=8192,password=a,b],SCRAM-SHA-512=[password=a,b]"
    words = ("kafka-configs", "--zookeeper", "zookeeper:2181", "--alter", "--add-config", both)
    with ImageRoot() as root:
        assert root.run(*words, "--user", "early", **env)[0] == 0, root.log
        with root.serving(**env):
            assert root.run(*words, "--user", "late", **env)[0] == 0, root.log
            for user in ("early", "late"):
                assert all(
                    login_error(ports["CLIENT"], user, "a,b", m) == NONE for m in MECHANISMS[1:]
                )
        assert not [name for name in os.listdir(root.path + "/dev/shm") if "users" in name]


if __name__ == "__main__":
    cases.main("smoke", globals())
