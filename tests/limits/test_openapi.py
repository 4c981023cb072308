#!/usr/bin/env python3
"""schemathesis sends valid and invalid requests to every operation of the OpenAPI document."""

import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import acls
import cases
import metrics
import toolchains
from client import Client
from http_api import Api
from sasl import password_of, sasl_broker
from transactional import TransactionalProducer

TAGS = {"*": "asan"}

# A request that fits the schema may still name no topic, so it need not be accepted.
CHECKS = (
    "not_a_server_error,status_code_conformance,content_type_conformance,"
    "response_headers_conformance,response_schema_conformance,negative_data_rejection,"
    "unsupported_method,allow_header_conformance"
)
# Schemathesis's own list lacks 413, which an array with too many items can get.
REJECTIONS = """[checks.negative_data_rejection]
expected-statuses = [400, 401, 403, 404, 405, 406, 409, 413, 415, 422, 428, 429, "5xx"]
"""
EXISTING = """[parameters]
"path.topic" = "orders"
"path.group" = "billing"
"path.transaction" = "pay"
"path.broker" = "1"
"path.mirror" = "old"
"path.user" = "dave"
"""
SETTINGS = acls.AUTHORIZER | {
    "super.users": "User:ANONYMOUS;User:alice",
    "delegation.token.secret.key": "secret",
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "ottla.audit.log": "off",
}


def generate(config, *words):
    folder = toolchains.venv(os.path.join(HERE, "openapi-requirements.txt"))
    with sasl_broker(metrics.listener() | SETTINGS) as broker, Client(broker.port) as client:
        api = Api(broker, "alice")
        api.post("/topics", name="orders", partitions=2)
        api.post("/topics/orders/records", records=[{"key": "k", "value_base64": "/w=="}, {}])
        api.post("/groups/billing/reset", to="earliest", topics=["orders"])
        api.post("/mirrors", name="old", source=broker.bootstrap)
        TransactionalProducer(client, "pay").send("orders", 0, [b"open"])
        with open(os.path.join(broker.own_dir, "schemathesis.toml"), "w") as out:
            out.write(REJECTIONS + config)
        url = "http://{}:{}/api/v1/openapi.json".format(*api.address)
        command = [os.path.join(folder, "bin", "schemathesis"), "run", url, "--checks", CHECKS]
        command += ["--auth", "alice:" + password_of("alice"), "--phases", "coverage,fuzzing"]
        command += ["--seed", str(OPTIONS.seed), "--max-examples", str(OPTIONS.examples)]
        command += ["--suppress-health-check", "all", "--request-timeout", "60", *words]
        environment = os.environ | {"NO_PROXY": "*", "no_proxy": "*"}
        environment["SCHEMATHESIS_HOOKS"] = os.path.join(HERE, "openapi_hooks.py")
        environment["MIRROR_SOURCE"] = broker.bootstrap
        status = subprocess.run(command, cwd=broker.own_dir, env=environment, check=False)
        assert status.returncode == 0, "schemathesis found failures"
        assert api.get("/cluster")["healthy"]


@cases.tag("slow")
def test_with_generated_names():
    generate("")


def test_with_names_that_exist():
    generate(EXISTING, "--exclude-operation-id-regex", "^delete_(topics_topic|groups_group)$")


OPTIONS = None
if __name__ == "__main__":
    cases.main("limits", globals(), [("--examples", int, 200, "generated requests an operation")])
