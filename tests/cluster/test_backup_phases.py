#!/usr/bin/env python3
"""The test takes the place of a node and sends BackupStep, so that it can act between phases."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import wire
from client import NONE, Client
from format_level import PEER_VERSIONS
from tiering import directory, new_cluster
from transactional import TransactionalProducer

BACKUP_STEP = 1124
COORDINATOR_LOAD_IN_PROGRESS = 14
PREPARE, HOLD, CUT_OFFSETS, CUT_RECORDS, CUT_SCHEMAS, RELEASE = range(6)
SETTINGS = {
    "transaction.state.log.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
}


def enter(link, phase):
    values = {"backup": "20260101T000000.000Z-1", "phase": phase}
    body = wire.encode_fields(values, wire.MESSAGES["BackupStepRequest"].fields, 0, True)
    response = link.call("PeerForward", 0, apiKey=BACKUP_STEP, apiVersion=0, clientId="", body=body)
    assert response["errorCode"] == NONE, response


def test_no_transaction_ends_during_the_cut():
    with directory() as store, new_cluster(2, store.settings | SETTINGS, voters=1) as cluster:
        cluster.stop(2)
        cluster.wait_brokers(1)
        cluster.create_on("t", [1])
        controller_port = int(cluster[1].overrides["listeners"].split(":")[-1])
        with cluster.connect(1) as client, Client(controller_port) as link:
            producer = TransactionalProducer(client, "pay")
            producer.send("t", 0, [b"open"])
            hello = link.call(
                "PeerHello", 2, **PEER_VERSIONS, clusterId=cluster.cluster_id, nodeId=2,
                incarnation=b"x" * 16, shard=0, shardCount=1, wantedId=1, host="", port=0,
            )  # fmt: skip
            assert hello["errorCode"] == NONE, hello
            enter(link, PREPARE)
            for phase in (HOLD, CUT_OFFSETS, CUT_RECORDS, CUT_SCHEMAS):
                enter(link, phase)
                response = client.call(
                    "EndTxn", 3, transactionalId="pay", producerId=producer.id,
                    producerEpoch=producer.epoch, committed=True,
                )  # fmt: skip
                assert response["errorCode"] == COORDINATOR_LOAD_IN_PROGRESS, (phase, response)
            enter(link, RELEASE)
            producer.end(True)


if __name__ == "__main__":
    cases.main("cluster", globals())
