"""Runs a recipe of tests/lib/recipes.py on loopback, and tries logins at each of its listeners.

Only addresses, files and the nodes' number follow the test. A part that the recipe leaves to its
reader, such as the key store of a TLS listener, gets a plain value.
"""

import contextlib
import itertools
import os
import re
import shutil
import ssl
import urllib.request
from pathlib import Path

import sasl
from certificates import Authority
from client import NONE, Client, wait_for
from cluster import new_cluster_id
from commands import run_ottla
from identity_providers import REALM, Issuer, Kdc, SigningKey, unsigned_token
from ottla import Broker, free_port
from secured import jaas, keytab_login

DISCOVERY = "/.well-known/openid-configuration"
# Other services would open fixed ports, or ask the recipe's issuer.
LEFT_OUT = re.compile(r"ottla\.(http|mqtt\.listeners|schema|rest|init|shards)|advertised|log\.dirs")
NODE_LOGIN = jaas("SCRAM-SHA-512", username="node", password=sasl.password_of("node"))
REJECTED = None


class World:
    """The authorities that a recipe trusts, and foreign ones with the same names."""

    def __init__(self, folder):
        self.folder, self.other = Path(folder), Path(folder, "foreign")
        self.other.mkdir()
        self.authority = Authority(folder)
        self.own = self.authority.issue("broker")
        self.certificates = {
            "no certificate": None,
            "a certificate": self.authority.issue("admin"),
            "a foreign certificate": Authority(str(self.other)).issue("admin"),
        }
        self.key, self.foreign_key = (
            SigningKey(one, "1", "RS256") for one in (self.folder, self.other)
        )
        self.issuer = Issuer([self.key])
        self.kdcs = {"a ticket": Kdc(folder), "a foreign ticket": Kdc(str(self.other))}
        self.keytab, _ = (kdc.keytab("kafka/localhost") for kdc in self.kdcs.values())
        self.user_keytabs = {name: kdc.keytab("admin") for name, kdc in self.kdcs.items()}
        (self.folder / "token").write_text("of-the-pod")

    def close(self):
        self.issuer.shutdown()
        for kdc in self.kdcs.values():
            kdc.process.kill()
            kdc.process.wait()

    def local_value(self, key, value):
        if value.startswith((str(self.folder), self.issuer.url)):
            return value
        if key.endswith(("keystore.location", "truststore.location")):
            own = self.own.pem if "keystore" in key else self.authority.certificate
            return own if value.startswith("/") else os.path.basename(own)
        if key.endswith("jwks.endpoint.url"):
            return self.issuer.url + (DISCOVERY if DISCOVERY in value else "/jwks")
        if key.endswith("token.endpoint.url"):
            return self.issuer.url + "/token"
        assert not key.endswith(".url"), f"{key} needs a server on loopback"
        if key.endswith("token.file"):
            return str(self.folder / "token")
        if key == "ottla.proxy.protocol.trusted":
            return "127.0.0.1"
        if value.startswith("${dir:"):
            return NODE_LOGIN
        value = re.sub(r'keyTab=".*?"', f'keyTab="{self.keytab}"', value)
        value = re.sub(r'principal=".*?"', f'principal="kafka/localhost@{REALM}"', value)
        return re.sub(r'location=".*?"', f'location="{self.authority.certificate}"', value)


def completed(recipe):
    keys = {key: value for key, value in recipe.items() if not LEFT_OUT.match(key)}
    if "listeners" not in keys:
        named = [key.split(".")[2].upper() for key in keys if key.startswith("listener.name.")]
        name = next((one for one in named if one != keys.get("ottla.mqtt.listener.name")), None)
        keys["listeners"] = f"{name or 'SASL_SSL'}://:9092"
        if name:
            keys.setdefault("listener.security.protocol.map", name + ":SASL_SSL")
            keys.setdefault("sasl.enabled.mechanisms", "PLAIN")
    if "SSL" in keys["listeners"] + keys.get("listener.security.protocol.map", ""):
        keys.setdefault("ssl.keystore.location", "/node.pem")
    if keys.get("ssl.client.auth") and "KAFKA_OPTS" not in keys:
        keys.setdefault("ssl.truststore.location", "/ca.crt")
    if keys.get("sasl.mechanism.inter.broker.protocol", "").startswith("SCRAM"):
        keys.setdefault("sasl.jaas.config", NODE_LOGIN)
    keys.setdefault("sasl.enabled.mechanisms", "SCRAM-SHA-256")
    return keys | {"delegation.token.secret.key": "secret"}  # a token shows its owner's name


class Node(Broker):
    """A key in upper case is a variable."""

    def __init__(self, world, keys, number):
        super().__init__(name=f"node{number}", env=world.kdcs["a ticket"].env)
        self.ports = {name: free_port() for name in re.findall(r"(\w+)://", keys["listeners"])}
        self.http_port = free_port()
        for key, value in keys.items():
            (self.env if key.isupper() else self.overrides)[key] = world.local_value(key, value)
        self.overrides |= {
            "node.id": number,
            "listeners": ",".join(f"{one}://localhost:{port}" for one, port in self.ports.items()),
            "ottla.http.listener": f"127.0.0.1:{self.http_port}",
        }
        for path in (world.own.pem, world.authority.certificate):
            shutil.copy(path, self.own_dir)

    def run(self, command, *words, **options):
        words = (command, *words, *self.command()[2:])
        return run_ottla(*words, cwd=self.own_dir, env=os.environ | self.env, **options)

    def wait_ready(self, timeout_s=60):
        def is_ready():
            assert self.alive(), self.log_tail()
            with contextlib.suppress(OSError):
                url = f"http://127.0.0.1:{self.http_port}/health/ready"
                opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
                return opener.open(url, timeout=10).close() is None
            return False

        wait_for("its start", is_ready, timeout_s, 0.1)
        return self

    def value(self, listener, key, default=""):
        own = f"listener.name.{listener.lower()}.{key}"
        return self.overrides.get(own, self.overrides.get(key, default))

    def protocol(self, listener):
        entries = self.overrides.get("listener.security.protocol.map", "")
        return dict(re.findall(r"(\w+):(\w+)", entries)).get(listener, listener)

    def is_for_controllers(self, listener):
        return listener in self.overrides.get("controller.listener.names", "CONTROLLER").split(",")


def formatted_nodes(world, recipe):
    """A node for each voter and broker of the recipe, with the SCRAM users admin and node."""
    keys, cluster_id = completed(recipe), new_cluster_id()
    count = keys.get("controller.quorum.voters", "").count("@")
    quorum = keys.get("controller.listener.names", "CONTROLLER").split(",")[0]
    quorum = quorum or keys["inter.broker.listener.name"]
    others = {
        "process.roles": "broker",
        "listeners": re.sub(f",{quorum}:.*", "", keys["listeners"]),
    }
    total = max(count, int(keys.get("ottla.internal.topic.min.brokers", 1)))
    nodes = [
        Node(world, keys | others if 0 < count <= number else keys, number + 1)
        for number in range(total)
    ]
    users = [
        f"--add-scram={mechanism}=[name={user},password={sasl.password_of(user)}]"
        for mechanism, user in itertools.product(sasl.HASHES, ("admin", "node"))
    ]
    for node in nodes:
        node.overrides["cluster.id"] = cluster_id
        if count:
            voters = (f"{at + 1}@localhost:{nodes[at].ports[quorum]}" for at in range(count))
            node.overrides["controller.quorum.voters"] = ",".join(voters)
        node.run("format", "-t", cluster_id, *users)
    return nodes


def tokens(world, node, listener):
    """The first has every claim that the listener asks for."""
    required = re.findall(r"(\w+)=([^,]+)", node.value(listener, "ottla.oauth.required.claims"))
    claims = {
        "iss": node.value(listener, "sasl.oauthbearer.expected.issuer", "any"),
        "aud": node.value(listener, "sasl.oauthbearer.expected.audience", "any"),
    }
    name = node.value(listener, "sasl.oauthbearer.sub.claim.name", "sub")
    claims |= {} if name == "sub" else {name: "ann"}
    right = claims | dict(required)
    return {
        "a token": world.key.token("admin", **right),
        "a token without further claims": world.key.token("admin", **claims),
        "an unsigned token": unsigned_token("admin", **right),
        "a token with a foreign key": world.foreign_key.token("admin", **right),
        "a token of a foreign issuer": world.key.token("admin", **right | {"iss": "other"}),
        "a token for another audience": world.key.token("admin", **right | {"aud": "other"}),
    }


def by_token(token):
    def log_in(client):
        if client.call("SaslHandshake", 1, mechanism="OAUTHBEARER")["errorCode"] != NONE:
            return False
        message = f"n,,\1auth=Bearer {token}\1\1".encode()
        response = client.call("SaslAuthenticate", 2, authBytes=message)
        return response["errorCode"] == NONE and not response["authBytes"]

    return log_in


def by_password(*login):
    return lambda client: sasl.log_in(client, *login)["errorCode"] == NONE


def logins(world, node, listener):
    found = {"no login": lambda client: True}
    if node.protocol(listener).startswith("SASL"):
        for mechanism in ("PLAIN", *sasl.HASHES):
            user = "alice" if mechanism == "PLAIN" else "admin"
            found[mechanism] = by_password(user, None, mechanism)
            found[f"a wrong password for {mechanism}"] = by_password(user, "wrong", mechanism)
        found |= {name: by_token(one) for name, one in tokens(world, node, listener).items()}
    return found


def standing(client, is_controller):
    """The client's name and rights."""
    if is_controller:
        topics = [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]
        return {"may describe": client.call("DescribeQuorum", 0, topics=topics)["errorCode"] != 31}
    wanted = {"topics": [], "includeClusterAuthorizedOperations": True}
    rights = client.call("Metadata", 8, **wanted)["clusterAuthorizedOperations"]
    token = client.call("CreateDelegationToken", 2, renewers=[], maxLifetimeMs=-1)
    return {"name": token["errorCode"] or token["principalName"], "rights": rights}


def attempt(node, listener, context, log_in, has_proxy):
    try:
        with Client(node.ports[listener], 60) as client:
            if has_proxy:
                client.socket.sendall(b"PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\n")
            if context is not None:
                client.socket = context.wrap_socket(client.socket, server_hostname="localhost")
            is_controller = node.is_for_controllers(listener)
            return standing(client, is_controller) if log_in(client) else REJECTED
    except (EOFError, ConnectionError, ssl.SSLError):
        return REJECTED


def attempt_with_ticket(world, node, listener, name):
    settings = {
        "security.protocol": node.protocol(listener),
        "ssl.truststore.location": world.authority.certificate,
        "sasl.mechanism": "GSSAPI",
        "sasl.kerberos.service.name": "kafka",
        "sasl.jaas.config": keytab_login(world.user_keytabs[name], "admin"),
    }
    path = world.folder / "ticket.properties"
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    words = ["--bootstrap-server", f"localhost:{node.ports[listener]}", "--command-config", path]
    words += ["--create", "--max-life-time-period", -1]
    env = os.environ | world.kdcs[name].env
    done = run_ottla("kafka-delegation-tokens", *words, env=env, status=None)
    return {"name": re.search(r"User:(\S+)", done.stdout)[1]} if done.returncode == 0 else REJECTED


def who_gets_in(world, node, is_ottla):
    """{(listener, certificate, login): standing} at the node's ports. Kafka is reached without the
    proxy."""
    found = {}
    for listener in node.ports:
        has_proxy = is_ottla and listener in node.value(listener, "ottla.proxy.protocol.listeners")
        contexts = {"no TLS": None}
        if node.protocol(listener).endswith("SSL"):
            pairs = world.certificates.items()
            contexts = {name: world.authority.client_context(one) for name, one in pairs}
        for login, log_in in logins(world, node, listener).items():
            for name, context in contexts.items():
                found[listener, name, login] = attempt(node, listener, context, log_in, has_proxy)
        if "GSSAPI" in node.value(listener, "sasl.enabled.mechanisms"):
            for name in world.kdcs:
                found[listener, "", name] = attempt_with_ticket(world, node, listener, name)
    return found
