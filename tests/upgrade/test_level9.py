#!/usr/bin/env python3
"""Today's build reads a release's data of format level 9, after a clean stop and after kill -9."""

import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import level9
import releases
import share
import token_users
from client import NONE, SHARE_KEY, batch, until, wait_equal, wait_log
from cluster import Cluster
from commands import run_ottla
from deployment import Deployment
from histories import SNAPSHOTS
from identity_providers import unsigned_token
from level6 import commit, committed, expect, files, ottla
from level7 import content
from state import BROKER
from test_data import restart_all
from test_held_level import HELD, UNSIGNED_TOKENS
from test_level6 import new_cluster, scenarios
from test_level8 import snapshots_if
from tiering import EARLIEST, Log

TAGS = {
    "*_stopped_*": "slow",
    "three_nodes_*": "slow",
    "mixed_*": "slow",
    "rolling_*": "slow",
    "*_killed_*_de7c2d9": "slow",
    "login_terms_*_de7c2d9": "slow",
}

LAST_PART_KEY = b"snapshot-last"


def snapshot_parts(end, release):
    """Each build reads the other's metadata snapshot of several batches."""
    rules = []

    def add_rules():
        new = [acls.acl("ann", acls.READ, acls.GROUP, os.urandom(500).hex()) for _ in range(300)]
        with cluster.connect() as client:
            acls.revoke(client, principalFilter="User:ann")
            acls.grant(client, *new)
        rules[:] = new

    def snapshots():
        return cluster[1].log().count("Wrote a metadata snapshot")

    def has_last_part():
        return LAST_PART_KEY in content(files(cluster[1], "__cluster_metadata-0/*.log"))

    settings = HELD | SNAPSHOTS | acls.AUTHORIZER | {"super.users": "User:ANONYMOUS"}
    with new_cluster(1, release, settings) as cluster:
        for reader in (None, release):
            add_rules()
            before = snapshots()
            until("a snapshot", lambda before=before: add_rules() or snapshots() > before)
            restart_all(cluster, end, reader)
            with cluster.connect() as client:
                assert acls.described(client) == acls.as_set(rules)
            until("the last part in a segment", has_last_part)  # at first only in the journal


def demoted_broker(end, release):
    with new_cluster(3, release, snapshots_if(end)) as cluster:
        ottla(cluster, "cluster", "demote", 2)
        restart_all(cluster, end, None)
        cluster.create_on("t", [2, 3])
        wait_equal("the leader", lambda: cluster.leader("t"), 3)
        ottla(cluster, "cluster", "promote", 2)
        cluster.give_lead("t", 0, 2)


def login_terms(release):
    """Node 2 forwards to node 1, which runs the other build. The token ends with the login."""
    settings = UNSIGNED_TOKENS | HELD | {"delegation.token.secret.key": "secret"}
    for old in (1, 2):
        cluster = Deployment(True, settings, 2, voters=1)
        for node in cluster:
            cluster[node].binary = release
        with cluster:
            cluster[3 - old].binary = None
            cluster.restart(3 - old)
            cluster.wait_brokers(2)
            end_s = int(time.time()) + 600
            user = token_users.TokenUser(cluster[2], unsigned_token("ann", exp=end_s))
            with user.kafka() as client:
                token = client.call("CreateDelegationToken", 2, renewers=[], maxLifetimeMs=-1)
            expect((token["errorCode"], token["maxTimestampMs"]), (NONE, end_s * 1000))


def offsets_without_compaction(release):
    """The release let a client create the topic so that retention applied to it."""
    settings = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50}
    with new_cluster(1, release, settings) as cluster:
        for topic in ("__consumer_offsets", "t"):
            cluster.create_topic(topic)
        commit(cluster, "g", "t", 1)
        restart_all(cluster, Cluster.stop, None)
        cluster.alter_configs(BROKER, "", {"log.retention.ms": "1"})
        for count in (1, 2):
            cluster.produce("t", 0, batch([b"expires"]))
            wait_equal("retention", lambda: Log(cluster, "t").offset(EARLIEST), count)
        cluster.restart(1)
        expect(committed(cluster, "g", "t"), 1)


def older_filters(release):
    """The release accepted a filter that matched nothing, and cannot load today's syntax."""

    def has_finding():
        report = run_ottla("doctor", "--json", "-b", cluster.bootstrap, status=None).stdout
        return "has an invalid filter" in report

    key = "ottla.share.filter"
    with new_cluster(1, release, HELD | share.SETTINGS) as cluster:
        with cluster.connect() as client:
            client.wait_coordinator(share.ANY_KEY, SHARE_KEY)
        invalid = share.Queue.create(cluster, "invalid", configs={key: "key = a|b"})
        quoted = share.Queue.create(cluster, "quoted", configs={key: "key = 'a'"})
        for queue in (invalid, quoted):
            queue.produce(2, key=b"a")
        restart_all(cluster, Cluster.stop, None)
        with quoted.member() as member:
            expect(member.take(), [(0, 1, 1)])
        with invalid.member() as member:
            expect(share.ranges_of(member.fetch(maxWaitMs=2000)), [])
            expect(invalid.summary()["startOffset"], 0)
            wait_log(cluster[1], "invalid-workers has an invalid filter")
            until("the finding", has_finding)
            for text in ("key in (a, b)", "not key = c", "key = 'a'", "key <> c"):
                result = member.client.alter_configs(
                    share.GROUP_RESOURCE, invalid.group, {key: text}
                )
                assert "needs cluster format level 10" in result["errorMessage"], result
            share.configure(cluster, invalid.group, {"ottla.share.order": "none"})
            share.configure(cluster, invalid.group, {key: "key = a or key = b"})
            expect(member.take(), [(0, 1, 1)])
            until("the end of the finding", lambda: not has_finding())


if __name__ == "__main__":
    own = {one.__name__: one for one in (snapshot_parts, demoted_broker)}
    chosen = releases.for_levels(9, login_terms=login_terms, **scenarios(level9, **own))
    chosen |= releases.for_levels(9, 9, offsets_without_compaction=offsets_without_compaction)
    chosen |= releases.for_levels(9, 9, older_filters=older_filters)
    cases.main("upgrade", chosen)
