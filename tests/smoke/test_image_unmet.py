#!/usr/bin/env python3
"""Settings of other images that decide on access or retention, and do nothing in this one."""

from test_image_rules import Root  # puts tests/lib on the path
from test_image_security import ImageRoot, bitnami

# isort: split
import cases
from client import NONE
from sasl import FAILED, login_error

DEFAULT_FACTORY = "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"
UNMET = {
    "KAFKA_SSL_ENGINE_FACTORY_CLASS": "com.example.Factory",
    "KAFKA_CFG_SSL_TRUSTMANAGER_ALGORITHM": "Spiffe",
    "KAFKA_LISTENER_NAME_OUT_SSL_ENGINE_FACTORY_CLASS": "com.example.Factory",
    "KAFKA_LDAP_GROUP_SEARCH_BASE": "ou=groups",
    "KAFKA_CONFLUENT_AUTHORIZER_GROUP_PROVIDER": "LDAP",
    "KAFKA_CONFLUENT_FUTURE_RETENTION_MS": "1",
    "LOG_RETENTION_HOURS": "9000",
    "LOG_RETENTION_BYTES": "9000",
    "ENABLE_SSL": "1",
}
HARMLESS = {
    "KAFKA_SSL_ENGINE_FACTORY_CLASS": DEFAULT_FACTORY,
    "KAFKA_SSL_TRUSTMANAGER_ALGORITHM": "PKIX",
    "KAFKA_SECURITY_PROTOCOL": "SSL",
    "KAFKA_SASL_OAUTHBEARER_EXPECTED_SCOPE": "test",
    "KAFKA_CONFLUENT_AUTHORIZER_ACCESS_RULE_PROVIDERS": "KRAFT_ACL",
    "KAFKA_CONFLUENT_METRICS_REPORTER_SASL_MECHANISM": "PLAIN",
    "KAFKA_CONFLUENT_SECURITY_EVENT_LOGGER_EXPORTER_KAFKA_TOPIC_REPLICAS": "1",
    "KAFKA_CONFLUENT_FUTURE_AUTH_ENABLE": "false",
    "ENABLE_SSL": "0",
}


def test_they_stop_only_a_first_start():
    with Root() as new, Root() as used:
        used.put_data("/data")
        for name, value in UNMET.items():
            key = name.removeprefix("KAFKA_").removeprefix("CFG_").lower().replace("_", ".")
            text = "retention: " + (key if name.startswith("KAFKA_") else name)
            assert text in new.error(**{name: value}), name
            assert used.settings(**{name: value}) and text in used.log, name


def test_harmless_and_translated_ones_pass():
    with Root() as root:
        assert root.settings(**HARMLESS) and "cannot honour" not in root.log
        assert "security.protocol" in root.log and "reporter.sasl.mechanism" in root.log
        found = root.settings(ADVERTISED_HOST="h", LOG_RETENTION_HOURS=9000)
        assert found["log.retention.hours"] == "9000"
        assert root.settings(KAFKA_LISTENERS="PLAINTEXT://:1", LOG_RETENTION_HOURS=1, ENABLE_SSL=1)


def test_an_older_name_of_bitnamis_password_leaves_no_default_one():
    env, ports = bitnami(INTERNAL="PLAINTEXT", CLIENT="SASL_PLAINTEXT")
    env["KAFKA_CFG_SASL_ENABLED_MECHANISMS"] = "PLAIN"
    with ImageRoot() as root:
        for name in ("KAFKA_BROKER_PASSWORD", "KAFKA_CLIENT_PASSWORD"):
            assert name + " has no effect" in root.error(**env, **{name: "secret"})
            assert root.settings(**env, **{name: "secret", "KAFKA_CLIENT_PASSWORDS": "secret"})
        with root.serving(**env):
            assert login_error(ports["CLIENT"], "user", "bitnami") == NONE
        with root.serving(**env, KAFKA_BROKER_PASSWORD="secret"):
            assert login_error(ports["CLIENT"], "user", "bitnami") == FAILED
        assert "KAFKA_BROKER_PASSWORD has no effect" in root.broker_log


if __name__ == "__main__":
    cases.main("smoke", globals())
