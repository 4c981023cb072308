#!/usr/bin/env python3
"""Today's build reads a release's data of format level 8, after a clean stop and after kill -9."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import level8
import releases
import token_users
from client import NONE, batch, until
from cluster import Cluster
from commands import run_ottla
from deployment import Deployment
from faulty import HeldClock
from format_level import FORMAT_LEVEL
from histories import SNAPSHOTS
from identity_providers import unsigned_token
from level6 import expect, files, ottla
from test_data import restart_all
from test_held_level import DAY_MS, HELD, UNSIGNED_TOKENS, expect_level, reminders, upgrade_command
from test_level6 import new_cluster, scenarios

TAGS = {
    "*_stopped_*": "slow",
    "three_nodes_*": "slow",
    "mixed_*": "slow",
    "rolling_*": "slow",
    "late_voter_*": "slow",
    "*_7029478": "slow",
    "*_de7c2d9": "slow",
}


def snapshots_if(end):
    return SNAPSHOTS if end is Cluster.stop else {}


def journal_device(end, release):
    """Today's build rejects the release's older copy of the device, and replays the current one."""
    with new_cluster(1, release, level8.SETTINGS) as cluster:
        broker, journals = cluster[1], level8.JournalDevice(cluster)
        root = journals.root(broker)
        cluster.stop(1)
        older = shutil.copytree(root, root.with_name("older"))
        cluster.start_all()
        journals.write()
        restart_all(cluster, Cluster.stop, release)  # a kill could come before the next stamp
        cluster.create_topic("unsynced")
        log = level8.Written(cluster, "unsynced")
        log.append()
        end(cluster, 1)
        for folder in files(broker, "unsynced-0") if end is Cluster.kill else ():
            shutil.rmtree(folder)
        current = root.rename(root.with_name("current"))
        older.rename(root)
        broker.binary = None
        done = run_ottla("server", *broker.command()[2:], status=1)
        assert "is older than the data directory" in done.stdout + done.stderr, done
        shutil.rmtree(root)
        current.rename(root)
        cluster.start_all()
        log.check()
        journals.check()


def running_mirror(end, release):
    """Today's build continues and promotes the release's mirror that keeps the identity."""
    with new_cluster(1, release, snapshots_if(end)) as cluster, level8.twin_of(cluster) as source:
        topic = level8.SwitchedTopic(cluster, source)
        restart_all(cluster, end, None)
        assert ottla(cluster, "mirror", "status", "twin")["keep_identity"]
        topic.log.append()
        topic.wait_copy()
        topic.promote().check()


def held_level(end, release):
    """The release has held level 7 for six days. The week of the reminder does not start again,
    and one step finalizes both upgrades."""
    (previous,) = (commit for commit, level in releases.levels().items() if level == 7)
    with new_cluster(1, releases.binary(previous), HELD | snapshots_if(end)) as cluster:
        clock, env = HeldClock(), cluster[1].env
        clock.set_wall(-6 * DAY_MS)
        cluster[1].env = env | clock.env
        restart_all(cluster, Cluster.stop, release)
        until("the record of the held level", lambda: reminders(cluster, 2))
        cluster.create_topic("t")
        cluster[1].env = env
        restart_all(cluster, end, None)
        expect_level(cluster, 7)
        assert reminders(cluster, 2) and not reminders(cluster, 0)
        assert f"now {FORMAT_LEVEL}" in upgrade_command(cluster[1], "--finalize")
        expect_level(cluster, FORMAT_LEVEL)


def late_voter(end, release):
    """Node 3 is down from before the release's recovery until after the upgrade."""
    with new_cluster(3, release, snapshots_if(end)) as cluster:
        recovered = level8.RecoveredQuorum(cluster, joining=[2])
        for node in (2, 1):
            end(cluster, node)
        for node in cluster:
            cluster[node].binary = None
            cluster.start(node, wait=False)
        recovered.check()


def group_acls(end, release):
    """An ACL that allows a group, and one that denies another."""
    cluster = Deployment(True, UNSIGNED_TOKENS | snapshots_if(end), 1)
    cluster[1].binary = release

    def produce(*groups):
        user = token_users.TokenUser(cluster[1], unsigned_token("ann", groups=groups))
        cluster.produce("t", 0, batch([b"waits for the leader"]))
        with user.kafka() as client:
            return client.produce("t", 0, batch([b"v"]))[0]

    with cluster:
        cluster.create_topic("t")
        allow = token_users.of_group("dev", acls.WRITE, acls.TOPIC, "t")
        token_users.grant(
            cluster, allow, allow | {"principal": "Group:guests", "permissionType": acls.DENY}
        )
        restart_all(cluster, end, None)
        errors = [produce("dev"), produce("dev", "guests"), produce("other")]
        expect(errors, [NONE, acls.TOPIC_DENIED, acls.TOPIC_DENIED])


if __name__ == "__main__":
    own = (journal_device, running_mirror, held_level, late_voter, group_acls)
    chosen = scenarios(level8, **{one.__name__: one for one in own})
    cases.main("upgrade", releases.for_levels(8, **chosen))
