#!/usr/bin/env python3
"""With ottla.format.level.auto=false, the last release reads all that today's build writes."""

import json
import os
import subprocess
import sys
from functools import partial

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import features
import level6
import level7
import level8
import level9
import level10
import mirroring
import releases
import share
import state
import tiering
import token_users
from client import NONE, until, wait_equal, wait_log
from cluster import Cluster
from commands import run_ottla
from deployment import Deployment
from faulty import HeldClock
from format_level import FORMAT_LEVEL, level_of, stored_level
from histories import SNAPSHOTS
from identity_providers import unsigned_token
from level6 import expect, ottla
from secured import jaas
from test_data import SingleNode, restart_all
from test_level6 import check, new_cluster, start_over
from test_rolling import under_load, upgrade_node, wait_in_sync
from tiering import Log, numbered

TAGS = {"*_under_load_*": "slow", "killed_level[6789]_*": "slow", "finalize_*_8c2a3f3": "slow"}

HELD = {"ottla.format.level.auto": "false"}
UNSIGNED_TOKENS = {
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": jaas(
        "OAUTHBEARER", unsecuredLoginStringClaim_sub="node"
    ),
    token_users.CLAIM: "groups",
}
DAY_MS = 86400000
INVALID_UPDATE_VERSION = 95


def expect_level(cluster, level):
    for node in cluster:
        wait_equal("the format level", partial(level_of, cluster, node), level)
        expect(stored_level(cluster[node]), level)


def replace(cluster, node, binary):
    cluster[node].binary = binary
    cluster.restart(node)
    cluster.wait_brokers(len(cluster))
    wait_in_sync(cluster)


def recreate_a_topic(cluster):
    """Its name and its inherited producer ids are fields of snapshots that the release lacks."""
    cluster.create_topic("again")
    with cluster.connect() as client:
        until("a producer id", lambda: client.init_producer_id()[0] == NONE)
        expect(client.delete_topics(["again"]), {"again": NONE})
    cluster.create_topic("again")


def go_back_under_load(cluster, release, write):
    """`write` uses features on today's build, and returns what to check."""
    for node in cluster:
        replace(cluster, node, None)
    recreate_a_topic(cluster)
    kinds = write()
    expect_level(cluster, release.level)
    with under_load(cluster):
        for node in cluster:
            upgrade_node(cluster, node, release)
    check(kinds)


def older_features(release):
    cluster = Cluster(3, state.SETTINGS | HELD | SNAPSHOTS)
    new_state = features.install(cluster, release)
    with cluster:
        go_back_under_load(cluster, release, lambda: [new_state(cluster, 0).write()])


def newer_features(level, nodes, release):
    """A single node is killed, so the release also replays today's journal."""
    with (
        tiering.directory() as store,
        SingleNode(mirroring.SMALL | {"log.cleaner.backoff.ms": 100}) as source,
        new_cluster(nodes, release, level.SETTINGS | store.settings | HELD | SNAPSHOTS) as cluster,
    ):
        write = partial(level.write_kinds, cluster, store, source)
        if nodes == 3:
            go_back_under_load(cluster, release, write)
            return
        restart_all(cluster, Cluster.stop, None)
        recreate_a_topic(cluster)
        kinds = write()
        restart_all(cluster, Cluster.kill, release)
        check(kinds)
        expect_level(cluster, release.level)


def backup(release):
    """The release restores a cluster from nothing but a backup of today's build."""
    with (
        tiering.directory() as store,
        new_cluster(1, release, level7.SETTINGS | store.settings | HELD) as cluster,
    ):
        restart_all(cluster, Cluster.stop, None)
        recreate_a_topic(cluster)
        kinds = [kind(cluster) for kind in (level6.Schemas, level7.TopicGuards, level7.Mqtt)]
        Log(cluster, "again").fill(10)
        ottla(cluster, "backup", "create")
        start_over(cluster, Cluster.stop, store, release)
        expect(Log(cluster, "again").read(), numbered(0, 10))
        check(kinds)


def upgrade_command(broker, *words, status=0):
    done = run_ottla("cluster", "upgrade", *words, "-b", broker.bootstrap, status=status)
    return done.stdout + done.stderr


def reminders(cluster, days):
    """The findings of a doctor who runs so many days from now."""
    clock = HeldClock()
    clock.set_wall(days * DAY_MS)
    words = ("doctor", "--json", "-b", cluster.bootstrap)
    done = run_ottla(*words, status=None, env=os.environ | clock.env)
    return [one["remedy"] for one in json.loads(done.stdout) if one["check"] == "upgrade"]


def update_level(cluster, node, level):
    update = {"feature": "ottla.format.level", "maxVersionLevel": level, "upgradeType": 1}
    with cluster.connect(node) as client:
        return client.call("UpdateFeatures", 1, timeoutMs=30000, featureUpdates=[update])


def finalize(release):
    """Node 1 is the only voter, and node 2 forwards to it."""
    cluster = Cluster(3, HELD | SNAPSHOTS, voters=1)
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        assert f"already {release.level}" in upgrade_command(cluster[1], "--finalize")
        controller = "the active controller" if release.level < 8 else "node 1"
        for node, obstacle in ((2, f"{controller} reads no higher"), (1, "node 3 reads")):
            replace(cluster, node, None)
            until("the obstacle", lambda text=obstacle: text in upgrade_command(cluster[2]))
            assert obstacle in upgrade_command(cluster[2], "--finalize", status=1)
        assert not reminders(cluster, 8)
        wait_log(cluster[1], "newer features stay off: node")
        replace(cluster, 3, None)
        wait_log(cluster[1], "until you run `ottla cluster upgrade --finalize`")
        shown = json.loads(upgrade_command(cluster[2], "--json"))
        assert "--finalize" in shown["next_step"] and shown["max_level"] == FORMAT_LEVEL, shown
        waiting = {one["level"]: one["waiting_features"] for one in shown["waiting"]}
        expect(list(waiting), list(range(release.level + 1, FORMAT_LEVEL + 1)))
        if release.level < 8:
            assert "--keep-identity" in waiting[8], shown
            words = ("create", "--from", "127.0.0.1:1", "--keep-identity")
            assert "format level 8" in mirroring.Mirror(cluster).run(*words, code=1)
        expect(update_level(cluster, 2, FORMAT_LEVEL + 1)["errorCode"], INVALID_UPDATE_VERSION)
        del cluster[1].overrides["ottla.format.level.auto"]  # the recorded hold is enough
        restart_all(cluster, Cluster.stop, None)
        assert "--finalize" in reminders(cluster, 8)[0] and not reminders(cluster, 6)
        replace(cluster, 3, release)
        until("the end of the reminder", lambda: not reminders(cluster, 8))
        replace(cluster, 3, None)
        cluster.kill(2)
        cluster.restart(1)
        assert "node 2 has not connected" in upgrade_command(cluster[1], "--finalize", status=1)
        cluster.start(2)
        until("all nodes", lambda: "--finalize" in upgrade_command(cluster[2]))
        expect_level(cluster, release.level)
        assert f"now {FORMAT_LEVEL}" in upgrade_command(cluster[2], "--finalize")
        expect_level(cluster, FORMAT_LEVEL)
        assert not reminders(cluster, 8)
        expect(update_level(cluster, 2, release.level)["errorCode"], INVALID_UPDATE_VERSION)


def single_node(release):
    cluster = SingleNode(HELD)
    cluster[1].binary = release
    with cluster:
        restart_all(cluster, Cluster.stop, None)
        expect_level(cluster, release.level)
        (result,) = update_level(cluster, 1, FORMAT_LEVEL)["results"]
        expect(result["errorCode"], NONE)
        expect_level(cluster, FORMAT_LEVEL)
        cluster.stop(1)
        cluster[1].binary = release
        done = subprocess.run(cluster[1].command(), capture_output=True, text=True, timeout=30)
        assert f"has format level {FORMAT_LEVEL}" in done.stdout + done.stderr, done


def groups(release):
    """The older controller could not take them, so no node applies them yet."""
    cluster = Deployment(True, HELD | UNSIGNED_TOKENS, 2, voters=1)
    for node in cluster:
        cluster[node].binary = release
    user = token_users.TokenUser(cluster[2], unsigned_token("ann", groups=["dev"]))
    topic = {"name": "made", "numPartitions": 1, "replicationFactor": 1}

    def create(client):
        response = client.call("CreateTopics", 5, topics=[topic], timeoutMs=30000)
        return response["topics"][0]["errorCode"]

    with cluster:
        replace(cluster, 2, None)
        words = ("acl", "allow", "Group:dev", "-t", "made", "--producer")
        assert "format level 8" in run_ottla(*words, "-b", cluster[2].bootstrap).stderr
        with user.kafka() as client:
            expect(create(client), acls.TOPIC_DENIED)
            expect(user.api.get("/session")["groups"], [])
            replace(cluster, 1, None)
            until("all nodes", lambda: "--finalize" in upgrade_command(cluster[2]))
            upgrade_command(cluster[2], "--finalize")
            expect_level(cluster, FORMAT_LEVEL)
            expect(create(client), NONE)


def queue_rules(release):
    """The release would ignore them, so they wait until a rollback is impossible."""
    rules = {"ottla.share.order": "key", "ottla.share.filter": "key exists"}
    cluster = SingleNode(HELD)
    cluster[1].binary = release
    with cluster:
        restart_all(cluster, Cluster.stop, None)
        with cluster.connect() as client:
            for key, value in rules.items():
                result = client.alter_configs(share.GROUP_RESOURCE, "g", {key: value})
                assert f"{key} needs cluster format level 9" in str(result["errorMessage"]), result
        restart_all(cluster, Cluster.stop, release)
        restart_all(cluster, Cluster.stop, None)
        upgrade_command(cluster[1], "--finalize")
        share.configure(cluster, "g", rules)


def test_a_new_cluster_has_the_latest_level():
    for cluster in (SingleNode(HELD), Cluster(3, HELD)):
        with cluster:
            expect_level(cluster, FORMAT_LEVEL)
            assert "No broker reads a higher level" in upgrade_command(cluster[1])


if __name__ == "__main__":
    scenarios = {"backup": backup, "level5_under_load": older_features}
    for one in (level6, level7, level8, level9, level10):
        scenarios[f"killed_{one.__name__}"] = partial(newer_features, one, 1)
        scenarios[f"{one.__name__}_under_load"] = partial(newer_features, one, 3)
    chosen = releases.cases_for(releases.commits()[-1:], scenarios)
    # The last release has a level to finalize only once this build has a new format.
    lower = [commit for commit, level in releases.levels().items() if 7 <= level < FORMAT_LEVEL]
    chosen |= releases.cases_for(lower, {"finalize": finalize})
    chosen |= releases.cases_for(lower[-1:], {"single_node": single_node})
    chosen |= releases.for_levels(7, 7, groups=groups)
    chosen |= releases.for_levels(8, 8, queue_rules=queue_rules)
    cases.main("upgrade", globals() | chosen)
