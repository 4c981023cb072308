"""The headline figures of the manual, selected from the figures file."""

import csv
import math
from dataclasses import dataclass
from typing import Any

Row = dict[str, Any]
NUMBERS = ("ottla", "kafka", "ratio_median", "ratio_min", "ratio_max")
REFERENCES = {"disk": "disk", "null": "null server"}


@dataclass(frozen=True)
class Headline:
    label: str
    scenario: str
    metric: str
    unit: str
    limits: tuple[str, ...] = ()  # metrics of the same run that compare Ottla with a limit


BIG, SMALL, KEYED = "256 kB batches", "16 kB batches", "keyed, Java, 200 partitions"
LZ4, REPLICATED = "LZ4 batches of 100", "3 replicas, 256 kB batches"
ONE, FIVE = "400 connections, 1 in flight", "400 connections, 5 in flight"
READER, READERS = "consume, 1 reader", "consume, 10 readers"
RATE, COST = "records/s", "CPU s/GB"
DISK = ("produce_mb_per_s_vs_disk",)
NULL_RATE, NULL_CPU = ("records_per_s_vs_null", *DISK), ("cpu_s_per_million_vs_null",)

SUSTAINED = {
    "sustained-16k-12": "16 producers, 16 kB batches",
    "sustained-16k-12-sync-both": "16 producers, both sync",
    "sustained-16k-12-sync-neither": "16 producers, neither syncs",
    "sustained-three-12": "16 producers, 3 replicas",
}
ONE_PRODUCER = {
    "first-one": "ProducerPerformance",
    "first-one-sync-neither": "ProducerPerformance, write caching",
    "first-one-simulated-cloud": "ProducerPerformance, simulated cloud",
    "first-one-sync-neither-simulated-cloud": "simulated cloud, write caching",
    "first-one-simulated-laptop": "ProducerPerformance, simulated laptop",
    "first-one-sync-neither-simulated-laptop": "simulated laptop, write caching",
    "16k-12-sync-both": SMALL + ", both sync",
    "16k-12-sync-neither": SMALL + ", neither syncs",
}

RATES = [
    *(Headline(label, name, "produce_mb_per_s", "MB/s", DISK) for name, label in SUSTAINED.items()),
    *(Headline(text, name, "produce_records_per_s", RATE) for name, text in ONE_PRODUCER.items()),
    Headline(BIG, "big-12", "produce_records_per_s", RATE, DISK),
    Headline(SMALL, "16k-12", "produce_records_per_s", RATE, DISK),
    Headline(KEYED, "keyed-200", "produce_records_per_s", RATE, DISK),
    Headline(LZ4, "lz4-100", "produce_records_per_s", RATE, DISK),
    Headline(ONE, "joyqueue", "records_per_s", RATE, NULL_RATE),
    Headline(FIVE, "joyqueue-5", "records_per_s", RATE, NULL_RATE),
    Headline(REPLICATED, "cluster-cpu-big", "rf3_records_per_s", RATE, ("rf3_mb_per_s_vs_disk",)),
    Headline(READER, "big-12", "consume_records_per_s", RATE),
    Headline(READERS, "readers-10", "consume_records_per_s", RATE),
]
COSTS = [
    *(Headline(label, name, "cpu_s_per_gb", COST) for name, label in SUSTAINED.items()),
    *(Headline(text, name, "produce_cpu_s_per_gb", COST) for name, text in ONE_PRODUCER.items()),
    Headline(BIG, "big-12", "produce_cpu_s_per_gb", COST),
    Headline(SMALL, "16k-12", "produce_cpu_s_per_gb", COST),
    Headline(KEYED, "keyed-200", "produce_cpu_s_per_gb", COST),
    Headline(LZ4, "lz4-100", "produce_cpu_s_per_gb", COST),
    Headline(ONE, "joyqueue", "cpu_s_per_million", "CPU µs/record", NULL_CPU),
    Headline(FIVE, "joyqueue-5", "cpu_s_per_million", "CPU µs/record", NULL_CPU),
    Headline(REPLICATED, "cluster-cpu-big", "rf3_cpu_s_per_gb", COST),
    Headline(READER, "big-12", "consume_cpu_s_per_gb", COST),
    Headline(READERS, "readers-10", "consume_cpu_s_per_gb", COST),
]
PRODUCTION = [
    *(
        Headline(f"one broker, {rate:,} records/s", f"production-one-{rate}", metric, unit)
        for rate in (250, 1000, 5000, 20000)
        for metric, unit in (
            ("publish_p50_ms", "publish p50, ms"),
            ("publish_p99_ms", "publish p99, ms"),
            ("end_to_end_p99_ms", "end-to-end p99, ms"),
            ("broker_cores", "cores"),
        )
    ),
    Headline("one broker, p99 of 100 ms", "production-one-max", "records_per_s", RATE),
]
PRODUCTION += [
    Headline(
        one.label + ", Kafka starved", one.scenario, one.metric + "_vs_starved_kafka", one.unit
    )
    for one in PRODUCTION
]
LATENCY = [
    Headline("single records", "latency-1000", f"ack_{part}_ms", f"acknowledgement {part}, ms")
    for part in ("p50", "p99", "max")
] + [
    Headline("production load", "production-one-1000", f"publish_{part}_ms", f"publish {part}, ms")
    for part in ("p50", "p99", "max")
]
# The same beside a bare loop of synced writes.
BARE_DISK = [
    Headline(one.label, one.scenario, one.metric + "_vs_disk", one.unit) for one in LATENCY
]
WRITTEN = "bytes written a byte"
OTHERS = [
    *(Headline(label, name, "disk_bytes_per_byte", WRITTEN) for name, label in SUSTAINED.items()),
    Headline(BIG, "big-12", "disk_bytes_per_byte", WRITTEN),
    Headline(SMALL, "16k-12", "disk_bytes_per_byte", WRITTEN),
    Headline(KEYED, "keyed-200", "disk_bytes_per_byte", WRITTEN),
    Headline(LZ4, "lz4-100", "disk_bytes_per_byte", WRITTEN),
    Headline(REPLICATED, "cluster-cpu-big", "rf3_disk_bytes_per_byte", WRITTEN),
    Headline(LZ4, "lz4-100", "records_per_cpu_s", "records/CPU s"),
    Headline("100 topics", "operations-100", "disk_operations_per_s", "disk operations/s"),
    Headline("2,000 topics", "operations-2000", "disk_operations_per_s", "disk operations/s"),
    Headline("2,000 topics", "operations-2000", "flushes_per_s", "cache flushes/s"),
    Headline("full links", "links-100mbit-10ms", "produce_mb_per_s", "MB/s"),
    Headline("full links", "links-100mbit-10ms", "quiet_p99_ms", "a quiet topic's p99, ms"),
    Headline("full links", "links-100mbit-10ms", "elections", "elections"),
    Headline("live traffic alone", "cold-reader", "alone_ack_p99_ms", "acknowledgement p99, ms"),
    Headline("beside a cold reader", "cold-reader", "ack_p99_ms", "acknowledgement p99, ms"),
    Headline("the cold reader", "cold-reader", "cold_mb_per_s", "MB/s"),
]
# Ottla against itself.
COLD = "beside a cold reader; alone"
SHARDS = "produce_records_per_s_vs_1_shard"
PACED = "ack_p99_ms_vs_unpaced"
OWN = [
    Headline(COLD, "cold-reader", "ack_p99_ms_vs_alone", "acknowledgement p99, ms"),
    Headline(COLD, "cold-reader", "end_to_end_p99_ms_vs_alone", "end-to-end p99, ms"),
    Headline("2 shards; 1 shard: gzip batches", "shards-gzip", SHARDS, RATE, DISK),
    Headline("2 shards; 1 shard: 5 in flight", "shards-small", SHARDS, RATE, DISK),
    Headline("paced; unpaced: log flushes", "background-flush", PACED, "acknowledgement p99, ms"),
    Headline(
        "paced; unpaced: compaction", "background-compaction", PACED, "acknowledgement p99, ms"
    ),
]
RETENTION = [
    Headline("retention", "retention", metric, unit)
    for metric, unit in (
        ("min_records_per_s", "records/s, slowest 10 s"),
        ("ack_p99_ms", "acknowledgement p99, median 10 s, ms"),
        ("max_ack_p99_ms", "acknowledgement p99, worst 10 s, ms"),
        ("max_rss_mb", "max RSS, MB"),
        ("max_disk_mb", "max disk use, MB"),
        ("deleted_percent", "records deleted, %"),
    )
]


class History:
    """The rows of a figures file that were measured with Ottla's default settings."""

    def __init__(self, path: str, commit: str = "") -> None:
        with open(path, newline="") as file:
            rows: list[Row] = [row for row in csv.DictReader(file) if not row["settings"]]
        rows = [row for row in rows if row["commit"].startswith(commit)]
        for row in rows:
            row.update({name: float(row[name]) for name in NUMBERS})
        self.rows = sorted(rows, key=lambda row: row["date"])

    def newest(self, headline: Headline) -> Row | None:
        """The headline's newest row. Only the retention run may be one without Kafka."""
        for row in reversed(self.rows):
            if (row["scenario"], row["metric"]) == (headline.scenario, headline.metric):
                if headline in RETENTION or not math.isnan(row["kafka"]):
                    return row
        return None

    def measured(self, headlines: list[Headline]) -> list[tuple[Headline, Row]]:
        return [(headline, row) for headline in headlines if (row := self.newest(headline))]

    def same_run(self, row: Row) -> list[Row]:
        run = row["date"], row["scenario"]
        return [other for other in self.rows if (other["date"], other["scenario"]) == run]

    def limits(self, headline: Headline, row: Row) -> list[tuple[str, Row]]:
        """The name and row of each limit that was measured in the same run as `row`."""
        return [
            (REFERENCES[other["metric"].rpartition("_vs_")[2]], other)
            for other in self.same_run(row)
            if other["metric"] in headline.limits
        ]
