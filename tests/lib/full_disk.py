"""A broker whose disk is full, with default settings: what must work there, and the ways out."""

import metrics
from client import NONE, STORAGE_ERROR, Client, Tail, batch, wait_for

SMALL, LARGE = 20000, 500000
TAILS = {size: Tail(bytes(size + 1)) for size in (SMALL, LARGE)}


def create_topics(client):
    client.create_topic("junk")
    client.create_topic("keep")
    assert client.produce("keep", 0, batch([b"kept"])) == (NONE, 0)


def fill(client, size, limit=100000):
    """Produces until that fails or `limit` batches are in; returns the error."""
    data = batch([b"j"], tail=TAILS[size])
    for _ in range(limit):
        error, _ = client.produce("junk", 0, data)
        if error != NONE:
            return error
    return NONE


def is_full(broker):
    return metrics.Scrape(broker).total("ottla_disk_full") == 1


def check_service(broker, client):
    """Producers are rejected, and consumers work, also in a new group."""
    wait_for("the metric of the full disk", lambda: is_full(broker))
    assert client.produce("keep", 0, batch([b"rejected"]))[0] == STORAGE_ERROR
    check_consumers(broker, client)


def check_consumers(broker, client):
    assert b"kept" in client.fetch("keep", 0, 0).records
    assert metrics.get(broker, "/health/ready")[0] == 200
    client.wait_coordinator("g")
    client.wait_commit("g", {("keep", 0): 0})
    for _ in range(50):
        assert client.commit("g", {("keep", 0): 1}) == {("keep", 0): NONE}


def delete_topic(client):
    assert client.delete_topics(["junk"]) == {"junk": NONE}


def delete_records(client):
    assert client.delete_records("junk", 0, -1)[1] == NONE


def lower_retention(client):
    result = client.alter_configs(2, "junk", {"retention.ms": "1"}, version=0)
    assert result["errorCode"] == NONE, result


def wait_accepted(client):
    wait_for("space", lambda: client.produce("keep", 0, batch([b"after"]))[0] == NONE, 30, 0.1)


def get_out(broker, way_out):
    with Client(broker.port) as client:
        check_service(broker, client)
        way_out(client)
        wait_accepted(client)
    check_recovered(broker)


def check_recovered(broker):
    """The broker's log must be of this process alone."""
    log = broker.log_tail(10000)
    errors = [line for line in log.splitlines() if " ERROR " in line]
    assert log.count("Starting Ottla") == 1, log
    assert len(errors) == 1 and "is full" in errors[0], errors
    assert not is_full(broker)
    broker.kill9()
    broker.start()
    with Client(broker.port) as client:
        assert client.list_offset("keep", 0)[2] == 2
        assert b"kept" in client.fetch("keep", 0, 0).records
        assert b"after" in client.fetch("keep", 0, 1).records
        committed = {("keep", 0): (1, NONE)}
        wait_for("the offsets", lambda: client.committed("g", [("keep", 0)]) == committed)
