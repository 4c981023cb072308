#!/usr/bin/env python3
"""Today's build reads a release's data of format level 7, after a clean stop and after kill -9."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import level7
import mqtt
import releases
import sasl
import tiering
from client import until, wait_log
from cluster import Cluster
from histories import SNAPSHOTS
from http_api import Api
from level6 import expect, ottla
from test_level6 import check, new_cluster, scenarios, start_over
from tiering import Log, numbered

TAGS = {
    "*_stopped_*": "slow",
    "three_nodes_*": "slow",
    "mixed_*": "slow",
    "rolling_*": "slow",
    "grants_*": "slow",
    "*_8c2a3f3": "slow",
    "*_7029478": "slow",
    "*_de7c2d9": "slow",
}


def grants(end, release):
    """The cluster upgrades while each of two replicas lacks records that only the other has."""
    with new_cluster(3, release, SNAPSHOTS if end is Cluster.stop else {}) as cluster:
        state = level7.Grants(cluster)
        for node in (3, 1):
            end(cluster, node)
        for node in cluster:
            cluster[node].binary = None
        cluster.start(1, wait=False)
        cluster.start(3)
        cluster[1].wait_ready()
        state.check_alone(3, "unclean")
        end(cluster, 3)
        cluster.start(2)
        state.check_alone(2, "granted")
        state.rejoin(3)
        # A new grant without ottla.two.replicas.failover: the cluster was created at level 7.
        cluster.kill(2)
        state.logs["granted"].append()
        state.logs["granted"].check()


def lineage(end, release):
    """The release has restored a cluster and backed it up again. Today's build takes that backup
    without a name, but asks for one once the release has also run a trial beside a cluster."""
    with tiering.directory() as store:
        with new_cluster(1, release, level7.SETTINGS | store.settings) as cluster:
            kinds = [kind(cluster) for kind in (level7.TopicKeys, level7.TopicGuards, level7.Mqtt)]
            cluster.create_topic("t")
            ottla(cluster, "backup", "create")
            start_over(cluster, end, store, release)
            Log(cluster, "t").fill(10)
            ottla(cluster, "backup", "create")
            start_over(cluster, end, store, None)
            expect(Log(cluster, "t").read(), numbered(0, 10))
            check(kinds)
    with tiering.directory() as store:
        restoring = store.settings | {"ottla.restore.url": store.url}
        with new_cluster(1, release, store.settings) as live:
            live.create_topic("t")
            own = ottla(live, "backup", "create")
            with new_cluster(1, release, restoring) as trial:
                wait_log(trial[1], "The restore is complete")
                other = ottla(trial, "backup", "create")
            (summary,) = store.path.glob(f"v1/*/backups/{own['name']}.json")
            peers = summary.parent.with_name("peers")
            until("the note of the trial", lambda: list(peers.glob("?" * 22)))
            end(live, 1)
        waiting = new_cluster(1, None, restoring)
        try:
            waiting.start(1, wait=False)
            for text in ("Cannot restore the cluster", "name one", own["name"], other["name"]):
                wait_log(waiting[1], text)
        finally:
            waiting.close()


def mqtt_username(end, release):
    """The header mqtt.username still names the publisher, and subscribers do not see it."""
    login = ("alice", sasl.password_of("alice"))
    broker = mqtt.enable(sasl.sasl_broker())
    broker.binary = release
    cluster = Cluster(0)
    cluster.nodes[1] = broker
    with broker:
        mqtt.subscriber(broker, "a", "device", login=login, **mqtt.STORED).disconnect()
        mqtt.connect(broker, login=login).publish("a", "queued", retain=True, pairs=[("k", "v")])
        end(cluster, 1)
        broker.binary = None
        message = mqtt.connect(broker.start(), "device", login=login, **mqtt.STORED).message()
        expect((message.payload, message.more), (b"queued", {"pairs": [("k", "v")]}))
        expect(Api(broker, *login).get("/mqtt/retained/a")["user"], "alice")


if __name__ == "__main__":
    chosen = scenarios(level7, grants=grants, lineage=lineage, mqtt_username=mqtt_username)
    cases.main("upgrade", releases.for_levels(7, **chosen))
