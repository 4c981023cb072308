"""What the benchmarks do with figures: pair them, print ratios with their spread, and save them.

A figure of a noisy machine means nothing alone. Each pair is one run of either broker, one right
after the other; the ratio Ottla / Kafka is taken inside the pair, and median, smallest and largest
ratio over the pairs are what is reported.

Other references, such as the null server or the disk, are paired with Ottla in the same way. Their
rows have the metric METRIC_vs_REFERENCE, and the reference's figure in the column `kafka`.
"""
import csv
import datetime
import math
import os
import platform
import statistics
import subprocess
import sys

import profiles

HERE = os.path.dirname(os.path.abspath(__file__))
HISTORY = os.path.join(HERE, "figures.csv")
SERIES = "retention.csv"   # the time series of bench/retention, next to that file
CURVES = "production.csv"  # the points of bench/production, likewise
STARVED_BUSY = 0.9         # from this share of busy CPU time on, a broker lacks some
COLUMNS = ["date", "commit", "machine", "settings", "scenario", "metric", "pairs", "ottla", "kafka",
           "ratio_median", "ratio_min", "ratio_max"]

# The scenarios of bench/links: (Mbit/s of each card, ms of a round trip between two brokers).
LINKS = [(mbit, ms) for mbit in (30, 100, 1000) for ms in (1, 10, 80)]

# The performance targets: (scenario, metric) -> ("ratio" or "value", bound). The bound is a
# maximum, unless AT_LEAST follows it.
AT_LEAST = "at least"
TARGETS = {
    ("start", "first_metadata_ms"): ("value", 30),
    ("start", "idle_memory_mb"): ("value", 12),
    ("one-1", "produce_cpu_s_per_million"): ("ratio", 0.2),
    ("big-1", "produce_cpu_s_per_gb"): ("ratio", 0.7),
    ("big-1", "consume_cpu_s_per_gb"): ("ratio", 1.0),
    ("partitions-10000", "create_to_usable_s"): ("ratio", 0.05),
    ("partitions-10000", "memory_mb"): ("ratio", 0.05),
    ("partitions-10000", "ready_after_kill_s"): ("ratio", 0.05),
    ("fixture-one", "first_record_ms"): ("ratio", 1 / 25),
    ("fixture-one", "memory_mb"): ("value", 12),
    ("fixture-one", "disk_mb"): ("value", 2),
    ("fixture-three", "ready_ms"): ("value", 300),
    ("fixture-many", "brokers"): ("value", 50, AT_LEAST),
    ("scrub", "ack_p99_ms_vs_paused"): ("ratio", 1.1),
    ("mirror-plain", "mb_per_s"): ("ratio", 1.0, AT_LEAST),
    ("mirror-plain", "cpu_s_per_gb"): ("ratio", 0.2),
    ("mirror-plain", "peak_rss_mb"): ("ratio", 0.2),
    ("compaction", "cpu_s"): ("ratio", 0.5),
    ("compaction", "peak_rss_mb"): ("value", 64),
    ("transactions-many", "cpu_s_per_million"): ("ratio", 1 / 3),
    ("transactions-one", "commit_p50_ms"): ("ratio", 1.0),
    ("cluster-transactions-many", "cpu_s_per_million"): ("ratio", 1 / 3),
    ("cluster-transactions-one", "commit_p50_ms"): ("ratio", 1.0),
    ("rebalance-1000", "stable_s"): ("ratio", 0.5),
    ("share-batches", "records_per_cpu_s"): ("ratio", 3.0, AT_LEAST),
    ("share-small", "records_per_cpu_s"): ("ratio", 3.0, AT_LEAST),
    ("cluster-produce", "mean_ms"): ("ratio", 1.0),
    ("cluster-produce", "p99_ms"): ("ratio", 0.5),
    ("cluster-produce-synced", "mean_ms"): ("ratio", 1.0),
    ("cluster-produce-synced", "p99_ms"): ("ratio", 0.5),
    ("cluster-cpu-big", "rf3_to_rf1"): ("value", 2.5),
    ("cluster-cpu-16k", "rf3_to_rf1"): ("value", 2.5),
    ("cluster-slow-follower", "slow_to_healthy_p99"): ("value", 1.2),
    ("cluster-slow-metadata", "slow_to_healthy_p99"): ("value", 1.2),
    ("sustained-16k-12", "produce_mb_per_s_vs_disk"): ("ratio", 0.8, AT_LEAST),
    ("sustained-16k-12", "cpu_s_per_gb"): ("ratio", 0.3),
    **{("sustained-%s-%d" % (load, partitions), "disk_bytes_per_byte"): ("value", 1.25)
       for load in ("16k", "single", "three") for partitions in (12, 48)},
    ("big-12", "disk_bytes_per_byte"): ("value", 1.15),
    ("big-12", "produce_records_per_s"): ("ratio", 0.9, AT_LEAST),
    ("big-12", "produce_mb_per_s_vs_disk"): ("ratio", 0.9, AT_LEAST),
    ("big-12", "produce_cpu_s_per_gb"): ("ratio", 0.9),
    ("big-12", "consume_cpu_s_per_gb"): ("ratio", 0.5),
    ("16k-12", "produce_records_per_s"): ("ratio", 1.0, AT_LEAST),
    ("16k-12", "produce_cpu_s_per_gb"): ("ratio", 0.6),
    ("keyed-200", "produce_records_per_s"): ("ratio", 1.0, AT_LEAST),
    ("keyed-200", "produce_cpu_s_per_gb"): ("ratio", 0.7),
    ("latency-1000", "ack_p50_ms"): ("ratio", 1.2),
    ("latency-1000", "ack_p99_ms"): ("ratio", 0.6),
    ("production-one-5000", "publish_p99_ms"): ("ratio", 1.0),
    ("production-one-5000", "broker_cores"): ("ratio", 0.5),
    ("production-one-max", "records_per_s"): ("ratio", 1.5, AT_LEAST),
    ("production-three-1000", "broker_cores_vs_baseline"): ("ratio", 0.5),
    ("production-three-max", "records_per_s_vs_baseline"): ("ratio", 1.5, AT_LEAST),
    ("joyqueue", "records_per_s"): ("ratio", 3.0, AT_LEAST),
    ("joyqueue", "cpu_s_per_million_vs_null"): ("ratio", 1.5),
    ("joyqueue", "records_per_s_vs_null"): ("ratio", 0.75, AT_LEAST),
    ("joyqueue-5", "records_per_s_vs_null"): ("ratio", 0.45, AT_LEAST),
    ("joyqueue-5", "records_per_s"): ("ratio", 5.0, AT_LEAST),
    ("lz4-100", "records_per_cpu_s"): ("ratio", 3.0, AT_LEAST),
    ("cluster-cpu-big", "rf3_records_per_s"): ("ratio", 1.0, AT_LEAST),
    ("cluster-cpu-big", "rf3_cpu_s_per_gb"): ("ratio", 0.4),
    ("readers-10", "consume_cpu_s_per_gb"): ("ratio", 0.5),
    ("cold-reader", "ack_p99_ms_vs_alone"): ("ratio", 1.5),
    ("cold-reader", "end_to_end_p99_ms_vs_alone"): ("ratio", 1.5),
    **{("links-%dmbit-%dms" % link, metric): target for link in LINKS for metric, target in (
        ("produce_mb_per_s", ("ratio", 1.0, AT_LEAST)), ("link_share", ("value", 0.9, AT_LEAST)),
        ("peer_bytes_per_byte", ("value", 2.2)), ("elections", ("value", 0)),
        ("quiet_p99_ms", ("ratio", 1.0)))},
    ("shards-gzip", "produce_records_per_s_vs_1_shard"): ("ratio", 1.0, AT_LEAST),
    ("shards-lz4", "produce_records_per_s_vs_1_shard"): ("ratio", 1.0, AT_LEAST),
    ("shards-small", "produce_records_per_s_vs_1_shard"): ("ratio", 1.0, AT_LEAST),
}
# Two targets of which one is enough: the rate of Kafka, or that of the disk where it is lower.
EITHER = {("big-12", "produce_records_per_s"), ("big-12", "produce_mb_per_s_vs_disk")}


def git(*words):
    done = subprocess.run(("git", "-C", HERE) + words, capture_output=True, text=True)
    return done.stdout.strip()


def commit():
    """The commit measured; a plus sign where the tree had changes outside the result files."""
    results = (":(exclude)" + name for name in (HISTORY, SERIES, CURVES))
    dirty = git("status", "--porcelain", "--untracked-files=no", ":/", *results)
    return git("rev-parse", "--short=10", "HEAD") + ("+" if dirty else "")


def machine():
    pages = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return "%s %d cores %d GiB Linux %s" % (platform.machine(), os.cpu_count(),
                                            round(pages / 2**30), platform.release())


class Pairs:
    """The figures of one scenario: add(broker, {metric: value}) after each run."""

    def __init__(self, scenario):
        self.scenario, self.runs = scenario, {"ottla": [], "kafka": []}

    def add(self, broker, figures):
        self.runs.setdefault(broker, []).append(figures)

    def rows(self, alone=False):
        """One dict per metric and reference, for every pair that both sides finished. With
        `alone`, Kafka did not run and its figures are NaN."""
        references = {name: runs for name, runs in self.runs.items() if name != "ottla"}
        if alone:
            references["kafka"] = [dict.fromkeys(run, math.nan) for run in self.runs["ottla"]]
        return [row for name, runs in references.items()
                for row in self.rows_against(runs, "" if name == "kafka" else "_vs_" + name)]

    def rows_against(self, reference, suffix):
        rows = []
        both = list(zip(self.runs["ottla"], reference))
        for metric in both[0][0] if both else ():
            values = [(o[metric], k[metric]) for o, k in both if metric in k]
            if not values:
                continue
            ratios = [o / k for o, k in values if k] or [float("nan")]
            # The median of the runs' maxima would hide a stall that only one run had.
            of_runs = max if metric.endswith("_max_ms") else statistics.median
            rows.append({
                "scenario": self.scenario, "metric": metric + suffix, "pairs": len(values),
                "ottla": of_runs(o for o, _ in values),
                "kafka": of_runs(k for _, k in values),
                "ottla_min": min(o for o, _ in values), "ottla_max": max(o for o, _ in values),
                "ratio_median": statistics.median(ratios),
                "ratio_min": min(ratios), "ratio_max": max(ratios)})
        return rows


def figure(value):
    return "%.4g" % value if abs(value) < 1e5 else "%.0f" % value


def print_run(scenario, name, figures):
    """The progress line of one run."""
    print("# %s %s %s" % (scenario, name, " ".join("%s=%.4g" % item for item in figures.items())),
          file=sys.stderr, flush=True)


def key_of(row):
    return row["scenario"], row["metric"]


def reached(row):
    """Whether the row meets its target; None without a target or a figure."""
    if key_of(row) not in TARGETS:
        return None
    kind, limit, *at_least = TARGETS[key_of(row)]
    value = row["ratio_median"] if kind == "ratio" else row["ottla"]
    if math.isnan(value):
        return None
    return value >= limit if at_least else value <= limit


def outcome(row, rows):
    """'reached', 'missed', 'waived' if another of `rows` meets the alternative target, or ''."""
    if reached(row) is None:
        return ""
    if reached(row):
        return "reached"
    waived = key_of(row) in EITHER and any(key_of(r) in EITHER and reached(r) for r in rows)
    return "waived" if waived else "missed"


def verdict(row, rows=()):
    """The outcome with its target, or '' where no target is set."""
    if reached(row) is None:
        return ""
    kind, limit, *at_least = TARGETS[key_of(row)]
    spread = "" if kind == "ratio" else "; ottla %s..%s" % (
        figure(row["ottla_min"]), figure(row["ottla_max"]))
    return "%s (target %s %s%g%s)" % (outcome(row, rows), ">=" if at_least else "<=",
                                      "x" if kind == "ratio" else "", limit, spread)


def print_rows(rows):
    form = "%-22s %-36s %10s %10s   %7s [%s..%s] %s"
    print(form % ("scenario", "metric", "ottla", "kafka", "ratio", "min", "max", ""))
    for row in rows:
        print(form % (row["scenario"], row["metric"], figure(row["ottla"]), figure(row["kafka"]),
                      figure(row["ratio_median"]), figure(row["ratio_min"]),
                      figure(row["ratio_max"]), verdict(row, rows)))


def history_path(options):
    return getattr(options, "history", None) or HISTORY


def suffix_of(options):
    """Tells a scenario with these options from the plain one."""
    sync = getattr(options, "sync", None)
    return ("-sync-" + sync if sync else "") + profiles.label(options)


def append_history(rows, options):
    """Adds rows to the figures file, with Ottla's further settings; a new file gets its heading."""
    stamp = {"date": datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ"),
             "commit": options.commit or commit(), "machine": machine(),
             "settings": " ".join(options.override)}
    path = history_path(options)
    new = not os.path.exists(path)
    with open(path, "a", newline="") as f:
        writer = csv.DictWriter(f, COLUMNS, lineterminator="\n", extrasaction="ignore")
        if new:
            writer.writeheader()
        for row in rows:
            shown = {k: figure(v) if isinstance(v, float) else v for k, v in row.items()}
            shown["scenario"] += suffix_of(options)
            writer.writerow({**stamp, **shown})
