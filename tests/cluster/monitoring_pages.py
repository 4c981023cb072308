"""Generates docs/reference/metrics.md from a scrape.

`test_metrics.py --write` writes it. The tables below have the facts that a scrape of one broker
lacks. Their patterns are searched for in a metric's name, and the first match counts.
"""

import difflib
import re
from pathlib import Path

from ottla import TOP

COMMAND = "tests/cluster/test_metrics.py --write"
SECTIONS = {
    "^process_|_build_info|_ready$|_finding_|_shard_|_longest_job|avgidle": "Process and threads",
    "^kafka_(broker|controller)|_raftmetrics_|_format_level|_relayed_": "Cluster and controller",
    "_replicamanager_|^ottla_(raft|catch_ups)_": "Replicas",
    "^kafka_(topic|cluster|log_log)_|_brokertopicmetrics_|_retention_": "Topics and partitions",
    "consumer_?group|_consumption_": "Consumer groups",
    "^ottla_share_": "Share groups",
    "_producer_|_transaction": "Producers and transactions",
    "_requestmetrics_|_socket_|^ottla_(request|application|quota)_": "Requests and clients",
    "_memory": "Memory",
    "_disk_|_journal_|_log_(dir|run)|_logmanager_": "Disks and journal",
    "cleaner": "Compaction",
    "^ottla_(corrupt|log|diverged|scrub)_": "Corruption and scrubbing",
    "^ottla_(remote|backup)_": "Remote store and backups",
    "^ottla_(certificate|audit|authorization)_": "Security",
    "^ottla_delayed_": "Delayed delivery",
    "^ottla_mirror_": "Mirrors",
    "^ottla_registry_": "Schema Registry",
    "^ottla_mqtt_": "MQTT",
    "": "Others",
}
SOURCES = {
    "^kafka_(broker|topic_partitions$)|_kafkacontroller_|^ottla_backup_": "controller",
    "^kafka_(topic|cluster)_partition_|_uncleanleader|_remote_(size|backlog)_": "leader",
    "^ottla_share_group_": "coordinator",
    "^ottla_(partition_transactions|retention_held|delayed|mirror_lag|share)_": "leader",
    "^kafka_consumergroup_|^ottla_(consumer_groups|transaction)": "coordinator",
    "^ottla_mqtt_(wills|sessions|retained|state)": "coordinator",
    "": "node",
}
# Of the metrics that may have no series on the scraped broker.
LABELS = {
    "ottla_finding_start_timestamp_seconds": "check kind level subject",
    "ottla_certificate_expiry_timestamp_seconds": "listener",
    "ottla_retention_disk_deleted_bytes_total": "topic",
    "ottla_mirror_lag_offsets": "mirror topic",
    "ottla_client_memory_top_bytes": "kind client user host",
    "ottla_longest_job_cpu_seconds": "thread work",
    "ottla_share_group_records_total": "group outcome topic partition",
    "^ottla_application_": "application user software version",
    "_group_lag_seconds": "cluster_name group topic partition",
    "_group_max_lag_seconds": "cluster_name group",
}
NOTES = {
    "^kafka_topic_partition_(leader|replicas|in_sync|under_)": (
        "Without a leader, the active controller reports it."
    ),
    "_group_lag_seconds": "This [lag](monitoring.md#lag-in-seconds) has kafka-lag-exporter's name.",
    "_group_max_lag_seconds": "`cluster_name` is the cluster id.",
    "_request_phase_": "See the [phases](monitoring.md#why-was-it-slow).",
    "_finding_start_": "Each [live finding](findings.md) has a series.",
    "_application_received_": "A broker reports its [20 busiest](monitoring.md#application-rates).",
    "_log_runs_": "Runs of batches go straight to their log, and are written only once.",
    "_log_dir_stalled_": "See [A hung disk](failures.md#a-hung-disk).",
    "_diverged_copies": "See [Volume snapshots](failures.md#volume-snapshots).",
    "_client_memory_bytes": "See the [kinds](failures.md#memory-shares-for-clients).",
    "_catch_ups_waiting": "See [catch-up](findings.md#catch-up).",
    "_longest_job_": "It covers the last ten minutes.",
    "_service_memory_": "See [the sizing of memory](../guide/checklist.md).",
}
METRICS_HEAD = f"""# Metrics

<!-- Generated from a scrape by {COMMAND}. -->

These are all metrics of `/metrics`, with their labels in braces. Those of an optional feature may
be absent on a node that does not use it. [Monitoring](../guide/monitor.md) sets up
Prometheus, and says [how to read them](monitoring.md#how-to-read-the-metrics).

The column *from* says who reports a series: each *node*, the active *controller*, the partition's
*leader*, or the *coordinator* of the group, transaction or MQTT session.
"""


def look_up(table, name):
    return next((value for pattern, value in table.items() if re.search(pattern, name)), "")


def labels_of(scrape, name):
    series = scrape.select(name) or scrape.select(name + "_count")
    seen = list(dict.fromkeys(label for labels, _ in series for label in labels))
    listed = look_up(LABELS, name).split()
    assert series or listed, f"{name} has no series, so add it to LABELS"
    assert not (series and listed) or seen == listed, f"{name} has the labels {seen}"
    return listed or seen


def metrics(scrape):
    families = re.findall(r"^# HELP (\S+) (.+)\n# TYPE \1 (\w+)$", scrape.text, re.M)
    assert len(families) == scrape.text.count("\n# TYPE "), "a metric has no HELP text"
    for pattern in (*SECTIONS, *SOURCES, *LABELS, *NOTES):
        assert any(re.search(pattern, one[0]) for one in families), f"no metric has {pattern}"
    rows = dict.fromkeys(SECTIONS.values(), "")
    for name, meaning, kind in families:
        labels = ", ".join(labels_of(scrape, name))
        cells = [f"`{name}`" + (labels and f" {{{labels}}}"), kind, look_up(SOURCES, name)]
        cells.append(f"{meaning} {look_up(NOTES, name)}".strip())
        rows[look_up(SECTIONS, name)] += f"| {' | '.join(cells)} |\n"
    head = "| metric | type | from | meaning |\n|---|---|---|---|\n"
    return METRICS_HEAD + "".join(f"\n## {key}\n\n{head}{rows[key]}" for key in rows if rows[key])


def check(page, text):
    stored = Path(TOP, "docs", page).read_text()
    changes = list(difflib.unified_diff(stored.splitlines(), text.splitlines(), n=0))
    assert not changes, f"docs/{page} is out of date: run {COMMAND}\n" + "\n".join(changes)
