"""Layer `oracle`: Apache Kafka and Ottla get the same requests, and must give the same answers.

A scene is a few requests that belong together, drawn from the seed that is printed; one row a
scene. What differs is told with the request and both values, unless known.py has a reason for it.
A difference may lead to others: the first one counts. The last scenes are not random: they
enumerate limits, edge values of topic settings, mutations of valid requests and malformed batches.

usage: run.py [--seed N] [SCENE..]
       run.py --list      the scenes that the filter selects, by their module or name
"""
import argparse
import os
import random
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, "..", "lib")]

import fetch_limits  # noqa: E402
import group_settings  # noqa: E402
import group_types  # noqa: E402
import groups  # noqa: E402
import known  # noqa: E402
import malformed  # noqa: E402
import mutations  # noqa: E402
import quotas  # noqa: E402
import records  # noqa: E402
import tiers  # noqa: E402
import topic_changes  # noqa: E402
import topic_partitions  # noqa: E402
import topic_settings  # noqa: E402
import topics  # noqa: E402
import transactions  # noqa: E402
from kafka_peer import KafkaBroker  # noqa: E402
from ottla import new_broker  # noqa: E402
from pair import Pair  # noqa: E402
from results import add_row  # noqa: E402
from world import World  # noqa: E402

LAYER = "oracle"
SETTINGS = {"num.partitions": 2, "group.initial.rebalance.delay.ms": 0, "node.id": 1,
            "offsets.topic.num.partitions": 4, "offsets.topic.replication.factor": 1,
            "auto.create.topics.enable": "true", "fetch.max.bytes": fetch_limits.BROKER_MAX_BYTES,
            "log.retention.check.interval.ms": 300, "log.initial.task.delay.ms": 300,
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
            "transaction.state.log.num.partitions": 4,
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": 300,
            "share.coordinator.state.topic.replication.factor": 1,
            "share.coordinator.state.topic.min.isr": 1, "inter.broker.listener.name": "PLAINTEXT",
            "share.coordinator.state.topic.num.partitions": 4, **group_types.SETTINGS,
            "max.request.partition.size.limit": topic_partitions.BROKER_LIMIT,
            # The scenes leave about 1,000 sessions open, and Kafka declines more in a full cache.
            "max.incremental.fetch.session.cache.slots": 100000,
            "log.retention.ms": 9000000000000}  # records of 1970 stay
SHARDS = {"ottla.shards": 3}  # a limit on a response must hold across shards
KAFKA_4 = {  # the values that restore Kafka's defaults
    "ottla.legacy.versions.enable": "false",
    "ottla.group.read.added.partitions": "false",
    "ottla.share.isolation.level": "read_uncommitted",
    "ottla.share.retry.backoff.ms": 0,
}
# Scenes in their order, and how often each is played.
SCENES = {
    records.every_batch: 1, records.produce: 60, records.unanswered: 40, records.idempotent: 40,
    records.init_producer_id: 10, records.fetch: 150, records.fetch_session: 60,
    records.list_offsets: 100, records.epochs: 40, records.delete_records: 30,
    topics.metadata: 60, topics.auto_create: 20, topics.create_topics: 60,
    topics.create_partitions: 40, topics.delete_topics: 40, topics.describe_configs: 40,
    topics.alter_configs: 60, topics.admin: 100, topics.odd_versions: 60,
    groups.list_groups: 30, groups.offsets: 60, groups.group: 25,
    topic_partitions.topic_pages: 1, quotas.client_quotas: 100,
    # These enumerate their cases. They come last because a difference can leave a topic on one
    # broker only, which the scenes above would report again and again.
    transactions.list_transactions: 1, transactions.transactional_ids: 1,
    transactions.transaction_versions: 1, transactions.transaction_partitions: 1,
    transactions.transactional_produce: 1, transactions.read_committed: 1,
    transactions.transactional_offsets: 1, transactions.transactional_members: 1,
    transactions.transaction_markers: 1, transactions.transaction_states: 1,
    transactions.epoch_overflow: 1, transactions.mutated_transactions: 1,
    fetch_limits.fetch_min_bytes: 1, fetch_limits.fetch_max_bytes: 1,
    topic_settings.setting_values: 1, topic_settings.setting_effects: 1,
    topic_settings.size_limits: 1, topic_settings.compression_levels: 1,
    topic_settings.rolling_and_retention: 1, topics.deleted_topic: 1, mutations.mutated_requests: 1,
    malformed.batch_timestamps: 1, malformed.compressed_batches: 1,
    group_settings.group_config_values: 1, group_settings.mutated_group_configs: 1,
    group_types.consumer_group: 1, group_types.share_group: 1, group_types.share_records: 1,
    group_types.streams_group: 1, group_types.other_group_types: 1,
    topic_changes.classic_topic_changes: 1, topic_changes.consumer_topic_changes: 1,
    topic_changes.share_topic_changes: 1, topic_changes.streams_topic_changes: 1,
    topic_changes.streams_shared_topics: 1, topic_changes.group_intervals: 1,
    group_types.mutated_consumer_requests: 1, group_types.mutated_share_requests: 1,
    group_types.mutated_share_state_requests: 1, group_types.mutated_streams_requests: 1}


def short(value, most):
    text = repr(value)
    return text if len(text) <= most else text[:most] + "..."


def play(scene, world, rounds, seed):
    """One row: PASS when nothing differed that is not known."""
    pair, started, told = world.pair, time.monotonic(), []
    world.rng = random.Random("%s %s" % (seed, scene.__name__))
    for _ in range(rounds):
        pair.note, pair.as_maps = "", False
        try:
            scene(world)
        except (AssertionError, OSError) as error:  # a broker has ended, or a wait timed out
            pair.differences.append(("the scene", "", error, pair.asked["main"], pair.note))
        for where, kafka, ottla, (_, version, values), note in pair.differences:
            told.append("%s (%s): %s, %s" % (where, note, short(kafka, 40), short(ottla, 40)))
            print("%s\n  kafka  %s\n  ottla  %s\n  asked  v%d %s\n  note   %s" % (
                where, short(kafka, 500), short(ottla, 500), version, short(values, 1200),
                note))
        pair.differences = []
    add_row(LAYER, scene.__name__, "FAIL" if told else "PASS", time.monotonic() - started,
            "%d differences, seed %s: %s" % (len(told), seed, "; ".join(told)) if told else "")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--seed", type=int, default=tiers.seed())
    parser.add_argument("scene", nargs="*")
    parser.add_argument("--list", action="store_true")
    words = parser.parse_args()
    words.scene = words.scene or [scene.__name__ for scene in SCENES
                                  if tiers.includes(scene.__name__)]
    if words.list:
        sys.stdout.writelines("%s\t%s\n" % (scene.__name__, scene.__module__) for scene in SCENES)
        return
    print("seed %d" % words.seed)
    with KafkaBroker(overrides=SETTINGS, name="kafka-oracle") as kafka, \
            new_broker(overrides={**SETTINGS, **SHARDS, **KAFKA_4}, name="broker-oracle") as ottla:
        world = World(Pair(kafka, ottla, known.is_known))
        world.begin()
        for scene, rounds in SCENES.items():
            if scene.__name__ in words.scene:
                play(scene, world, rounds, words.seed)
        world.pair.close()


if __name__ == "__main__":
    main()
