#!/usr/bin/env python3
"""TLS and SASL in the image: other images' conventions, and the libraries loaded at run time."""

import tempfile

import engine  # puts tests/lib on the path
from engine import Container, run

# isort: split
import cases
from certificates import JAVA_KEY_PASSWORD, JAVA_PASSWORD, Authority
from identity_providers import AUDIENCE, CLIENT_SECRET, ISSUER, Issuer, Kdc, SigningKey
from kcat import kcat
from secured import jaas, keytab_login

SECRETS = "/etc/kafka/secrets"


def mount(folder, path):
    run("chmod", "-R", "a+rX", folder)
    return "-v", f"{folder}:{path}:ro"


def exchanges_records(server, topic, **settings):
    words = [f"-X{name.replace('_', '.')}={value}" for name, value in settings.items()]
    kcat(server, *words, "-P", "-t", topic, lines=["a"])
    assert kcat(server, *words, "-C", "-t", topic, "-e", "-q") == ["a"]


def test_apache_mutual_tls():
    env = {
        "KAFKA_NODE_ID": 1,
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:29092",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "SSL:SSL,CONTROLLER:PLAINTEXT",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "SSL",
        "KAFKA_ADVERTISED_LISTENERS": "SSL://localhost:9093",
        "KAFKA_SSL_CLIENT_AUTH": "required",
        "KAFKA_SSL_KEYSTORE_FILENAME": "broker.jks",
        "KAFKA_SSL_TRUSTSTORE_FILENAME": "ca.trust.jks",
        "KAFKA_SSL_KEYSTORE_CREDENTIALS": "store",
        "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "store",
        "KAFKA_SSL_KEY_CREDENTIALS": "key",
    }
    with tempfile.TemporaryDirectory() as folder:
        authority = Authority(folder)
        authority.issue("broker").jks()
        authority.trust_store("JKS")
        own = authority.issue("alice").pem
        engine.write(folder + "/store", JAVA_PASSWORD + "\n")
        engine.write(folder + "/key", JAVA_KEY_PASSWORD)
        with Container("-p", "9093:9093", *mount(folder, SECRETS), env=env).ready():
            stores = {"ssl_ca_location": authority.certificate, "ssl_key_location": own}
            stores["ssl_certificate_location"] = own
            exchanges_records("localhost:9093", "t", security_protocol="ssl", **stores)


def test_bitnami_users_from_an_entrypoint():
    file = "/opt/bitnami/kafka/config/kafka_jaas.conf"
    env = {
        "KAFKA_CFG_ZOOKEEPER_CONNECT": "zookeeper:2181",
        "KAFKA_CFG_LISTENERS": "PLAINTEXT://:9092,SASL_PLAINTEXT://:9093",
        "KAFKA_CFG_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9093",
        "KAFKA_OPTS": "-Djava.security.auth.login.config=" + file,
    }
    script = f"""echo 'KafkaServer {{ {jaas("PLAIN", user_alice="secret")} }};' > {file}
        kafka-configs.sh --zookeeper zookeeper:2181 --alter --user alice \\
            --add-config 'SCRAM-SHA-256=[password=secret],SCRAM-SHA-512=[password=secret]'
        exec /entrypoint.sh /run.sh"""
    options = ("-p", "9093:9093", "--entrypoint", "bash")
    with Container(*options, command=("-ec", script), env=env).ready():
        login = {"sasl_username": "alice", "sasl_password": "secret"}
        for name in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
            login |= {"security_protocol": "sasl_plaintext", "sasl_mechanism": name}
            exchanges_records("localhost:9093", name, **login)


def test_oauth_and_kerberos():
    with tempfile.TemporaryDirectory() as folder:
        kdc, issuer = Kdc(folder), Issuer([SigningKey(folder, "key")])
        keytab = kdc.keytab("kafka/localhost")
        env = {
            "KAFKA_LISTENERS": "PLAINTEXT://localhost:9092,SASL://localhost:9093",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT",
            "KAFKA_SASL_ENABLED_MECHANISMS": "GSSAPI,OAUTHBEARER",
            "KAFKA_LISTENER_NAME_SASL_GSSAPI_SASL_JAAS_CONFIG": keytab_login(
                keytab, "kafka/localhost"
            ),
            "KAFKA_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL": issuer.url + "/jwks",
            "KAFKA_SASL_OAUTHBEARER_EXPECTED_ISSUER": ISSUER,
            "KAFKA_SASL_OAUTHBEARER_EXPECTED_AUDIENCE": AUDIENCE,
            "KAFKA_OPTS": "-Djava.security.krb5.conf=" + kdc.config,
        }
        logins = (
            ("GSSAPI", "sasl.kerberos.service.name=kafka", keytab_login(kdc.keytab("a"), "a")),
            (
                "OAUTHBEARER",
                f"sasl.oauthbearer.token.endpoint.url={issuer.url}/token",
                jaas("OAUTHBEARER", clientId="a", clientSecret=CLIENT_SECRET),
            ),
        )
        with Container(
            "--network=host",
            "--read-only",
            "--read-only-tmpfs=false",
            *mount(folder, folder),
            env=env,
        ).ready() as broker:
            for mechanism, source, module in logins:
                broker.shell(
                    "ottla topic list -b localhost:9093 -X security.protocol=SASL_PLAINTEXT "
                    f"-X sasl.mechanism={mechanism} -X {source} -X 'sasl.jaas.config={module}'"
                )
            broker.shell("test -s /etc/ssl/certs/ca-certificates.crt")


if __name__ == "__main__":
    engine.start()
    cases.main(engine.LAYER, globals())
