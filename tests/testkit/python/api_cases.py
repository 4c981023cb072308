"""Tests of a user's project, for the parts of the package that the manual's example leaves out."""

import subprocess

import pytest
from confluent_kafka import KafkaError, Producer
from ottla import Cluster, OttlaError


@pytest.fixture(scope="session")
def ottla_options():
    return {"init": "ottla.yaml"}


def send(cluster, **settings):
    """The offset of a record, or its error code."""
    reports = []
    producer = Producer({"bootstrap.servers": cluster.get_bootstrap_server(), **settings})
    producer.produce("orders", b"x", partition=1, on_delivery=lambda *both: reports.append(both))
    producer.flush(60)
    ((error, record),) = reports
    return error.code() if error else record.offset()


@pytest.mark.parametrize("idempotent, copies", [(True, 1), (False, 2)])
def test_a_lost_response(ottla_cluster, idempotent, copies):
    ottla_cluster.inject("Produce", disconnect="after")
    send(ottla_cluster, **{"enable.idempotence": idempotent})
    assert send(ottla_cluster) == copies


def test_faults_end(ottla_cluster):
    with ottla_cluster.inject("Produce", error="POLICY_VIOLATION", count=-1, node=1) as fault:
        assert [send(ottla_cluster) for _ in "ab"] == [KafkaError.POLICY_VIOLATION] * 2
    assert fault.hits == 2 and send(ottla_cluster) == 0
    ottla_cluster.inject("Produce", error="POLICY_VIOLATION")
    ottla_cluster.clear_faults()
    assert send(ottla_cluster) == 1
    with pytest.raises(OttlaError, match="must be one of"):
        ottla_cluster.inject("Metadata", delay_ms=1)


def test_node_control(ottla_cluster):
    (node,) = ottla_cluster.nodes
    for action in node.freeze, node.resume, node.stop, node.start, node.restart:
        action()
    assert node.log().count("ready after") == 3 and ottla_cluster.leader("orders", 1) == node


def test_the_command(ottla_session_cluster):
    cluster = ottla_session_cluster
    target = ["-b", cluster.bootstrap_servers, "--registry", cluster.schema_registry_url]
    assert b"subject: orders-value" in subprocess.check_output(["ottla", "export", *target])


def test_a_failed_start():
    with pytest.raises(OttlaError, match="(?s)log of node 1.*Mine"):
        Cluster(config={"authorizer.class.name": "Mine"}).start()


def test_another_program(monkeypatch):
    monkeypatch.setenv("OTTLA_BINARY", "./missing")
    with pytest.raises(OttlaError, match="Cannot run ./missing"):
        Cluster().start()
