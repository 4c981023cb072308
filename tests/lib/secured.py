"""A broker with a listener for each kind of security, and the credentials of its user alice.

The first listener is PLAINTEXT, and its anonymous clients are super users. alice may use the topics
and groups whose names start with "open". With OTTLA_TEST_REFERENCE=kafka it is Apache Kafka.
"""

import atexit
import contextlib
import functools
import json
import tempfile

import ottla
from certificates import Authority
from client import wait_for
from commands import run_ottla
from identity_providers import AUDIENCE, CLIENT_SECRET, ISSUER, REALM, Issuer, Kdc, SigningKey

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI")
PASSWORD = "alice-secret"
SESSION_MS = 2000
RENEWAL_S = 5  # a client that runs for so long must re-authenticate twice
PROTOCOLS = {
    "TLS": "SSL",
    "MUTUAL": "SSL",
    "EXPIRED": "SSL",  # its own certificate has
    "LOGIN": "SASL_PLAINTEXT",
    "TLSLOGIN": "SASL_SSL",
    "BRIEF": "SASL_PLAINTEXT",  # sessions last SESSION_MS
}
PACKAGE = "org.apache.kafka.common.security."
MODULES = {
    "PLAIN": PACKAGE + "plain.PlainLoginModule",
    "SCRAM-SHA-256": PACKAGE + "scram.ScramLoginModule",
    "SCRAM-SHA-512": PACKAGE + "scram.ScramLoginModule",
    "OAUTHBEARER": PACKAGE + "oauthbearer.OAuthBearerLoginModule",
    "GSSAPI": "com.sun.security.auth.module.Krb5LoginModule",
}
VALIDATOR = PACKAGE + "oauthbearer.OAuthBearerValidatorCallbackHandler"


def jaas(mechanism, **options):
    text = "".join(f' {name}="{value}"' for name, value in options.items())
    return f"{MODULES[mechanism]} required{text};"


def keytab_login(keytab, principal):
    options = {"useKeyTab": "true", "storeKey": "true", "doNotPrompt": "true"}
    return jaas("GSSAPI", **options, keyTab=keytab, principal=f"{principal}@{REALM}")


class Secured:
    def __init__(self):
        self.scratch = tempfile.TemporaryDirectory(prefix="ottla-secured-")
        self.folder = self.scratch.name
        self.authority = Authority(self.folder)
        self.kdc = Kdc(self.folder)
        self.stale_keytab = self.kdc.keytab("alice", "stale")
        self.keytab = self.kdc.keytab("alice")
        self.issuer = Issuer([SigningKey(self.folder, "first")])
        self.ports = {name: ottla.free_port() for name in PROTOCOLS}
        urls = f"{self.issuer.url}/jwks,{self.issuer.url}/token"
        self.java_options = [
            "-Djava.security.krb5.conf=" + self.kdc.config,
            "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + urls,
        ]
        port = ottla.free_port()
        env = {**self.kdc.env, "JDK_JAVA_OPTIONS": " ".join(self.java_options)}
        self.broker = ottla.new_broker(port=port, overrides=self.settings(port), env=env).start()
        for mechanism in MECHANISMS[1:3]:
            credential = f"{mechanism}=[password={PASSWORD}]"
            self.admin("kafka-configs", "--alter", "--user", "alice", "--add-config", credential)
        names = ("--topic", "open", "--group", "open", "--resource-pattern-type", "prefixed")
        self.admin("kafka-acls", "--add", "--allow-principal", "User:alice", *names)

    def settings(self, port):
        listeners = "".join(f",{name}://{self.server(name)}" for name in PROTOCOLS)
        protocols = "".join(f",{name}:{protocol}" for name, protocol in PROTOCOLS.items())
        expired = self.authority.issue("old", days=-1)
        settings = {
            "listeners": f"PLAINTEXT://127.0.0.1:{port}{listeners}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT" + protocols,
            "group.initial.rebalance.delay.ms": 0,
            "offsets.topic.num.partitions": 1,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS",
            "delegation.token.secret.key": "token-secret",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": self.authority.issue("broker").pem,
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.authority.certificate,
            "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
            "listener.name.expired.ssl.keystore.location": expired.pem,
            "listener.name.mutual.ssl.client.auth": "required",
            "listener.name.brief.connections.max.reauth.ms": SESSION_MS,
            "sasl.enabled.mechanisms": ",".join(MECHANISMS),
            "sasl.kerberos.service.name": "kafka",
            "sasl.oauthbearer.jwks.endpoint.url": self.issuer.url + "/jwks",
            "sasl.oauthbearer.expected.issuer": ISSUER,
            "sasl.oauthbearer.expected.audience": AUDIENCE,
        }
        logins = {mechanism: jaas(mechanism) for mechanism in MECHANISMS} | {
            "PLAIN": jaas("PLAIN", user_alice=PASSWORD),
            "GSSAPI": keytab_login(self.kdc.keytab("kafka/localhost"), "kafka/localhost"),
        }
        for name in ("login", "tlslogin", "brief"):
            prefix = f"listener.name.{name}."
            settings[prefix + "oauthbearer.sasl.server.callback.handler.class"] = VALIDATOR
            for mechanism, text in logins.items():
                settings[f"{prefix}{mechanism.lower()}.sasl.jaas.config"] = text
        return settings

    def server(self, listener):
        return f"localhost:{self.ports[listener]}"

    def admin(self, tool, *words):
        return run_ottla(tool, "--bootstrap-server", self.broker.bootstrap, *words).stdout

    def login(self, mechanism, is_wrong):
        if mechanism == "GSSAPI":
            text = keytab_login(self.stale_keytab if is_wrong else self.keytab, "alice")
            return {"sasl.jaas.config": text, "sasl.kerberos.service.name": "kafka"}
        if mechanism != "OAUTHBEARER":
            password = "wrong" if is_wrong else PASSWORD
            return {"sasl.jaas.config": jaas(mechanism, username="alice", password=password)}
        if is_wrong:
            return {"sasl.jaas.config": jaas(mechanism, unsecuredLoginStringClaim_sub="alice")}
        handler = PACKAGE + "oauthbearer.OAuthBearerLoginCallbackHandler"
        return {
            "sasl.jaas.config": jaas(mechanism, clientId="alice", clientSecret=CLIENT_SECRET),
            "sasl.login.callback.handler.class": handler,
            "sasl.oauthbearer.token.endpoint.url": self.issuer.url + "/token",
        }

    def properties(self, listener, mechanism=None, identity=None, is_wrong=False, **more):
        """The path of a client's properties, for Kafka's Java client and for the tools."""
        settings = {"security.protocol": PROTOCOLS[listener]}
        stores = {"truststore": self.authority.certificate, "keystore": identity and identity.pem}
        for store, path in stores.items():
            if path and PROTOCOLS[listener].endswith("SSL"):
                settings |= {f"ssl.{store}.type": "PEM", f"ssl.{store}.location": path}
        if mechanism is not None:
            settings |= {"sasl.mechanism": mechanism, **self.login(mechanism, is_wrong)}
        descriptor, path = tempfile.mkstemp(dir=self.folder)
        with open(descriptor, "w") as out:
            pairs = (settings | more).items()
            out.writelines(f"{key}={value}\n" for key, value in pairs if value is not None)
        return path

    def audited(self, event, listener):
        """The client addresses of such lines in the audit log."""
        lines = self.broker.log_tail(100000).splitlines()
        found = [json.loads(one) for one in lines if f'"event":"{event}"' in one and one[-1] == "}"]
        return [line["address"] for line in found if line["listener"] == listener]

    @contextlib.contextmanager
    def expecting_renewal(self):
        """A connection to BRIEF must log in again, which shows as a repeated address."""
        before = len(self.audited("login", "BRIEF"))

        def has_renewed():
            addresses = self.audited("login", "BRIEF")[before:]
            return ottla.REFERENCE or len(set(addresses)) < len(addresses)

        yield
        wait_for("a re-authentication", has_renewed)

    def close(self):
        self.kdc.process.kill()
        self.broker.__exit__(None, None, None)
        self.scratch.cleanup()


@functools.cache
def secured():
    """The script's shared broker, started at the first call."""
    made = Secured()
    atexit.register(made.close)
    return made
