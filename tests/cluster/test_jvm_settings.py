#!/usr/bin/env python3
"""Settings that reach Kafka through an image or its JVM: escaped variables, -D options, JAAS."""

import os
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from certificates import Authority, read
from client import LOST, NONE, Client, wait_log
from ottla import Broker, free_port
from sasl import FAILED, PLAIN_MODULE, SCRAM_MODULE, login_error, sasl_broker

JAAS_KEY = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
JAAS_VARIABLE = "KAFKA_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG"
LOGIN_FILE = "-Djava.security.auth.login.config="
SCRATCH = tempfile.TemporaryDirectory(prefix="ottla-jvm-")


def write(name, text):
    path = Path(SCRATCH.name, name)
    path.write_text(text, encoding="utf-8")
    return str(path)


def plain_broker(env, **settings):
    broker = sasl_broker(settings, env=env)
    del broker.overrides[JAAS_KEY]
    return broker


def file_of(user):
    return write(user, f'KafkaServer {{ {PLAIN_MODULE} user_{user}="{user}-secret"; }};')


def test_jaas_variables_as_compose_files_write_them():
    for options, password in (
        (' \\\n  user_b="x" \\\r\n  user_a="pw";\n', "pw"),
        (' \\ user_a="pw" \\ user_b="x";', "pw"),
        (r" user_a=\"p w\";", "p w"),
        (r' user_a\="p\:w";', "p:w"),
        (r' user_b="x"\nuser_a="pw";', "pw"),
        (r' user_a="p\\"w";', 'p"w'),
        (r' user_a="p\\\\w";', r"p\w"),
        (r' user_a="p\u00e4w";', "p\u00e4w"),
    ):
        with plain_broker({JAAS_VARIABLE: PLAIN_MODULE + options}) as broker:
            assert login_error(broker.sasl_port, "a", password) == NONE, options
            for wrong in ("x", r"p\\w"):  # the second is a password as the variable spells it
                assert login_error(broker.sasl_port, "a", wrong) == FAILED, options


def test_values_are_unescaped_and_a_data_directory_stays_literal():
    port = free_port()
    folder = Path(SCRATCH.name, r"da\ta")
    env = {
        "KAFKA_ADVERTISED_LISTENERS": f"\\\n  PLAINTEXT\\://localhost\\:{port}\n",
        "KAFKA_NUM_PARTITIONS": "1\\\n  2",
        "KAFKA_BROKER_RACK": r"dc\\rack\1",
        "KAFKA_LOG_DIRS": str(folder),
    }
    broker = Broker(env=env, port=port, data_dir=str(folder))
    words = broker.command()
    at = words.index(f"log.dirs={folder}")
    broker.command = lambda: words[: at - 1] + words[at + 1 :]
    with broker, Client(port) as client:
        (node,) = client.call("Metadata", 12, topics=[])["brokers"]
        assert (node["host"], node["port"], node["rack"]) == ("localhost", port, r"dc\rack1")
        assert (folder / "meta.properties").exists()
        wait_log(broker, "properties file: num.partitions, broker.rack, advertised.listeners")
        wait_log(broker, "The variable for broker.rack has a backslash that is dropped")


def test_the_strongest_java_option_names_the_jaas_file():
    weakest_first = (
        "JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS KAFKA_HEAP_OPTS KAFKA_JVM_PERFORMANCE_OPTS "
        "KAFKA_GC_LOG_OPTS KAFKA_JMX_OPTS KAFKA_LOG4J_OPTS KAFKA_OPTS EXTRA_ARGS _JAVA_OPTIONS"
    ).split()
    env = {}
    for name in weakest_first:
        env[name] = f"-Xmx1g {LOGIN_FILE}/absent {LOGIN_FILE}{file_of(name)}"
        with plain_broker(env) as broker:
            assert login_error(broker.sasl_port, name) == NONE, name


def test_quotes_urls_argument_files_and_properties_in_the_jaas_file():
    path = write("a b.conf", f'KafkaServer {{ {PLAIN_MODULE} user_a="${{pw}}-secret"; }};')
    arguments = write("arguments", f'# comment\n-Dpw=a\n"{LOGIN_FILE}{path}"\n')
    for env in (
        {"JAVA_TOOL_OPTIONS": f"{LOGIN_FILE}'{path}'", "KAFKA_OPTS": "-Dpw=a"},
        {"KAFKA_OPTS": f'"-Dpw=a {LOGIN_FILE}=file://{path.replace(" ", "%20")}"'},
        {"JDK_JAVA_OPTIONS": "@" + arguments},
    ):
        with plain_broker(env) as broker:
            assert login_error(broker.sasl_port, "a") == NONE, env
            assert login_error(broker.sasl_port, "a", "${pw}-secret") == FAILED, env
            wait_log(broker, "in a JAAS file: pw")


def test_users_come_from_every_plain_module_and_the_first_wins():
    modules = (
        f'{SCRAM_MODULE} user_eve="eve-secret";'
        f'{PLAIN_MODULE} user_alice="alice-secret";'
        f'{PLAIN_MODULE} user_alice="other" user_bob="bob-secret";'
        "com.example.Ldap optional;"
    )
    path = write("modules", f"KafkaServer {{ {modules} }};")
    with plain_broker({"KAFKA_OPTS": LOGIN_FILE + path}) as broker:
        assert [login_error(broker.sasl_port, user) for user in ("alice", "bob")] == [NONE, NONE]
        assert login_error(broker.sasl_port, "alice", "other") == FAILED
        assert login_error(broker.sasl_port, "eve") == FAILED
        wait_log(broker, "user_eve has no effect")
        wait_log(broker, "com.example.Ldap cannot be run")


def test_a_mechanism_without_its_module_starts_and_lets_nobody_in():
    path = write("scram", f'KafkaServer {{ {SCRAM_MODULE} username="a" password="a-secret"; }};')
    mechanisms = "PLAIN,GSSAPI,OAUTHBEARER"
    settings = {"sasl.enabled.mechanisms": mechanisms, "sasl.kerberos.service.name": "kafka"}
    with plain_broker({"KAFKA_OPTS": LOGIN_FILE + path}, **settings) as broker:
        assert login_error(broker.sasl_port, "a") == FAILED
        with Client(broker.sasl_port) as client:
            response = client.call("SaslHandshake", 1, mechanism="OAUTHBEARER")
            assert response["errorCode"] != NONE and response["mechanisms"] == ["PLAIN"], response
        for mechanism in mechanisms.split(","):
            wait_log(broker, "No client can log in with " + mechanism)


def tls_broker(env):
    broker = Broker(env={"KAFKA_SSL_CLIENT_AUTH": "required", **env})
    broker.tls_port = free_port()
    listeners = f"PLAINTEXT://{broker.bootstrap},SSL://127.0.0.1:{broker.tls_port}"
    broker.overrides["listeners"] = listeners
    return broker


def may_create(broker, context):
    """None if the connection is rejected."""
    try:
        with Client(broker.tls_port, 10.0) as client:
            client.socket = context.wrap_socket(client.socket, server_hostname="localhost")
            topic = {"name": "t", "numPartitions": 1, "replicationFactor": 1}
            response = client.call("CreateTopics", 7, topics=[topic], validateOnly=True)
            return response["topics"][0]["errorCode"] == NONE
    except LOST:
        return None


def test_principal_rules_super_users_and_keys_in_variables():
    ca = Authority(SCRATCH.name)
    own = ca.issue("broker")
    clients = {
        name: ca.client_context(ca.issue(name, subject))
        for name, subject in (("a", "/CN=a.example"), ("b", "/CN=b.example"), ("c", "/CN=Doe, J"))
    }
    common = {
        "KAFKA_SSL_KEYSTORE_KEY": read(own.key).replace("\n", "\\n"),
        "KAFKA_SSL_KEYSTORE_CERTIFICATE_CHAIN": read(own.chain).replace("\n", " \\\n"),
        "KAFKA_SSL_TRUSTSTORE_LOCATION": ca.certificate,
        "KAFKA_AUTHORIZER_CLASS_NAME": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    }
    for rule, doe in (
        (r"RULE:^CN=(?<user>\\w+)\\.example$/${user}/", r"CN\=Doe\\, J"),
        (r"RULE:^CN=(\\w+)\\.example$/$1/", r"CN=Doe\\, J"),
    ):
        env = {"KAFKA_SSL_PRINCIPAL_MAPPING_RULES": rule + ",DEFAULT", **common}
        with tls_broker({**env, "KAFKA_SUPER_USERS": f"User:a;User:{doe}"}) as broker:
            found = {name: may_create(broker, context) for name, context in clients.items()}
            assert found == {"a": True, "b": False, "c": True}, (rule, found)


def test_store_passwords_are_unescaped():
    ca = Authority(SCRATCH.name)
    client = ca.client_context(ca.issue("a"))
    for password, written in ((r"p\w", r"p\\w"), ("p:w\u00e4", r"p\:w\u00e4")):
        env = {
            "KAFKA_SSL_KEYSTORE_LOCATION": ca.issue("broker").pkcs12(password),
            "KAFKA_SSL_KEYSTORE_PASSWORD": written,
            "KAFKA_SSL_KEY_PASSWORD": written,
            "KAFKA_SSL_TRUSTSTORE_LOCATION": ca.certificate,
        }
        with tls_broker(env) as broker:
            assert may_create(broker, client), password


def test_the_jvms_trust_store_is_the_default():
    ca = Authority(SCRATCH.name)
    env = {
        "KAFKA_SSL_KEYSTORE_LOCATION": ca.issue("broker").pem,
        "KAFKA_OPTS": "-Djavax.net.ssl.trustStore=" + ca.certificate,
    }
    with tls_broker(env) as broker:
        assert may_create(broker, ca.client_context(ca.issue("a")))
        foreign = Authority(SCRATCH.name, "foreign").issue("eve")
        assert may_create(broker, ca.client_context(foreign)) is None


if __name__ == "__main__":
    cases.main("cluster", globals())
