#!/usr/bin/env python3
"""/metrics: its values on one node and in a cluster, its format, and the shipped monitoring."""

import json
import os
import random
import re
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import monitoring_pages
import tiering
import toolchains
from acls import AUTHORIZER
from client import Client, batch, wait_for
from cluster import Cluster
from metrics import Scrape, get, listener, promtool
from mirroring import Mirror
from ottla import TOP, Broker
from pyyaml import yaml
from transactional import TransactionalProducer

MONITORING = Path(TOP, "packaging", "monitoring")
METRIC_NAME = r"\b(?:kafka|ottla|process)_[a-z_]+"
TRAFFIC = "kafka_server_brokertopicmetrics_"
REPLICAS = "kafka_server_replicamanager_"
CONTROLLER = "kafka_controller_kafkacontroller_"
SMALL = {"offsets.topic.num.partitions": 3, "group.initial.rebalance.delay.ms": 0}


def used_broker_scrape():
    settings = {**SMALL, **listener(), **AUTHORIZER, "super.users": "User:ANONYMOUS"}
    settings["ottla.mqtt.listeners"] = "tcp://127.0.0.1:0"
    settings["remote.log.storage.system.enable"] = "true"
    with (
        tiering.directory() as store,
        Broker(settings | store.settings) as broker,
        Client(broker.port) as client,
    ):
        client.create_topic("t", 2, ottla_delayed_delivery_enable="true", **tiering.TIERED)
        tiering.ottla(broker, "backup", "create")
        client.produce("t", 0, batch([b"x"]))
        client.fetch("t", 0, 0)
        client.fetch("t", 0, 99)
        client.create_topic("waiting", ottla_retention_groups="g")
        client.wait_commit("g", {("t", 0): 1})
        client.wait_commit(b'a\xff"\\\n\x00', {("t", 0): 0})
        Mirror(broker).create(broker, "--topics", "none")
        assert get(broker, "/registry/subjects")[0] == 200
        return Scrape(broker)


def dashboard_queries():
    dashboard = json.loads((MONITORING / "grafana-dashboard.json").read_text())
    panels = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
    return panels, [variable["query"] for variable in dashboard["templating"]["list"]]


def test_lag_grows_with_produce_and_shrinks_with_commits():
    with Broker({**SMALL, **listener()}) as broker, Client(broker.port) as client:
        client.create_topic("t", 2)
        client.wait_commit("g", {("t", 0): 0, ("t", 1): 0})
        for count in range(1, 4):
            client.produce("t", 1, batch([b"x"] * 5))
            scrape = Scrape(broker)
            assert scrape.values("kafka_consumergroup_lag", consumergroup="g") == [0, 5 * count]
        client.wait_commit("g", {("t", 0): 99, ("t", 1): 11})
        scrape = Scrape(broker)
        assert scrape.values("kafka_consumergroup_lag", topic="t") == [0, 4]
        assert scrape.values("kafka_consumergroup_lag_sum", topic="t") == [4]
        assert scrape.values("kafka_consumergroup_current_offset", partition=1) == [11]
        assert scrape.values("kafka_consumergroup_members") == [0]
        _, generation, member = client.join("g")
        assert client.sync("g", generation, member) == 0
        assert Scrape(broker).values("kafka_consumergroup_members") == [1]


def test_open_transactions_and_last_stable_offset_lag():
    def figures():
        scrape = Scrape(broker)
        return [
            scrape.values("kafka_cluster_partition_laststableoffsetlag", topic="t"),
            *(
                scrape.values("ottla_" + name)[0]
                for name in (
                    "transactional_ids",
                    "transactions_open",
                    "partition_transactions_open",
                )
            ),
        ]

    with Broker({"ottla.shards": 2, **listener()}) as broker, Client(broker.port) as client:
        client.create_topic("t", 2)
        assert figures() == [[0, 0], 0, 0, 0]
        first, second, _ = (TransactionalProducer(client, name) for name in "abc")
        first.send("t", 0, [b"x"] * 3)
        first.send("t", 1, [b"x"])
        second.send("t", 0, [b"x"] * 2)
        assert figures() == [[5, 1], 3, 2, 3]
        first.end(commit=True)
        assert figures() == [[3, 0], 3, 1, 1]
        second.end(commit=False)
        assert figures() == [[0, 0], 3, 0, 0]


@cases.tag("uninstrumented")
def test_traffic_requests_and_logs_are_counted():
    data = batch([b"value"] * 7)
    with Broker({"ottla.shards": 3, **listener()}) as broker, Client(broker.port) as client:
        client.create_topic("t", 3)
        for partition in range(3):
            with Client(broker.port) as other:  # connections go to the shards in turn
                other.produce("t", partition, data)
        assert client.produce("t", 0, data[:-1] + b"!")[0] != 0
        client.fetch("t", 0, 0)
        client.fetch("t", 0, 99)
        client.delete_records("t", 2, 3)
        scrape = Scrape(broker)
        expected = {
            TRAFFIC + "messagesin_total": [21],
            TRAFFIC + "bytesin_total": [3 * len(data)],
            TRAFFIC + "bytesout_total": [len(data)],
            TRAFFIC + "totalproducerequests_total": [4],
            TRAFFIC + "failedproducerequests_total": [1],
            TRAFFIC + "totalfetchrequests_total": [2],
            TRAFFIC + "failedfetchrequests_total": [1],
            "kafka_topic_partitions": [3],
            "kafka_topic_partition_current_offset": [7, 7, 7],
            "kafka_topic_partition_oldest_offset": [0, 0, 3],
            "kafka_log_log_size": [len(data)] * 3,
        }
        assert {name: scrape.values(name, topic="t") for name in expected} == expected
        assert scrape.total("kafka_network_requestmetrics_requests_total", request="Produce") == 4
        buckets = scrape.values("ottla_request_duration_seconds_bucket", request="Produce")
        assert buckets == sorted(buckets) and buckets[-1] == 4, buckets
        assert scrape.total("kafka_network_requestmetrics_totaltimems", request="Produce") > 0
        assert scrape.total("ottla_journal_written_bytes_total") > 3 * len(data)
        resident = broker.memory_bytes("VmRSS")
        assert 0.5 < scrape.total("process_resident_memory_bytes") / resident < 2
        client.delete_topics(["t"])
        assert 'topic="t"' not in Scrape(broker).text
        client.create_topic("t")
        assert Scrape(broker).values(TRAFFIC + "messagesin_total") == [0]


def original(label):
    """The bytes of a group id, from its label."""
    escape = "\ufffd".encode() + b"([0-9A-F]{2})"
    return re.sub(escape, lambda found: bytes.fromhex(found[1].decode()), label.encode())


def test_any_group_id_keeps_a_series_of_its_own():
    rng = random.Random(globals()["OPTIONS"].seed)
    pieces = [*(bytes([byte]) for byte in b'a"\\\n\r\x00\xff\xc3\xed\xa0\x80},'), b"FF"]
    pieces += [text.encode() for text in "é😀\ufffd"]
    groups = {b"".join(rng.choices(pieces, k=rng.randint(1, 5))) for _ in range(700)}
    groups |= {b"\xff", "\ufffdFF".encode(), "é😀".encode()}
    with Broker({**SMALL, **listener()}) as broker, Client(broker.port) as client:
        client.create_topic("t")
        for group in groups:
            client.wait_commit(group, {("t", 0): 0})
        found = Scrape(broker).select("kafka_consumergroup_lag")
        labels = [labels["consumergroup"] for labels, _ in found]
        assert sorted(map(original, labels)) == sorted(groups) and "é😀" in labels


def test_a_group_beyond_the_size_limit_is_left_out_and_counted():
    offsets = {("t", partition): 0 for partition in range(2500)}
    with Broker({**SMALL, **listener()}) as broker, Client(broker.port) as client:
        client.create_topic("t", len(offsets))
        for start in range(0, 500, 20):  # each escaped byte takes five
            client.wait_commit(b"\x01" * 30000, dict(list(offsets.items())[start : start + 20]))
        client.wait_commit("g", offsets)
        scrape = Scrape(broker)
        assert scrape.values("ottla_scrape_omitted_consumer_groups") == [1]
        assert len(scrape.values("kafka_consumergroup_lag")) == len(offsets)


def scrape_all(cluster):
    return Scrape(*(cluster[node] for node in cluster.running()))


def wait_totals(cluster, expected):
    seen = {}

    def reached():
        scrape = scrape_all(cluster)
        seen.update({name: sum(scrape.values(name)) for name in expected})
        return seen == expected and scrape

    try:
        return wait_for("the totals", reached, every_s=0.1)
    except AssertionError as error:
        raise AssertionError(seen) from error


def commit_at_coordinator(cluster, group, offsets):
    def committed():
        for node in cluster.running():
            with cluster.connect(node) as client:
                client.find_coordinator(group)
                if not any(client.commit(group, offsets).values()):
                    return True
        return False

    wait_for("a commit", committed)


def test_a_cluster_reports_each_series_once():
    with Cluster(3, SMALL, each={node: listener() for node in (1, 2, 3)}) as cluster:
        cluster.create_on("spread", [1], [2], [3])  # two of them are not on the coordinator
        cluster.create_topic("wide", 1200, 3)  # several requests to a leader
        offsets = {("spread", partition): 1 for partition in range(3)}
        offsets.update({("wide", partition): 0 for partition in range(1200)})
        commit_at_coordinator(cluster, "g", offsets)
        for partition in range(3):
            cluster.produce("spread", partition, batch([b"x"] * (partition + 2)))
        cluster.produce("wide", 1199, batch([b"x"] * 10))
        scrape = wait_totals(
            cluster,
            {
                "kafka_brokers": 3,
                "kafka_broker_info": 3,
                "kafka_topic_partitions": 1206,
                "kafka_topic_partition_in_sync_replica": 3 + 3 * 1203,
                "kafka_consumergroup_lag": 16,
                "kafka_consumergroup_lag_sum": 16,
                TRAFFIC + "messagesin_total": 19,
                CONTROLLER + "activecontrollercount": 1,
                CONTROLLER + "offlinepartitionscount": 0,
                REPLICAS + "leadercount": 1206,
                REPLICAS + "partitioncount": 3 + 3 * 1203,
                REPLICAS + "underreplicatedpartitions": 0,
            },
        )
        assert scrape.values("kafka_consumergroup_lag", topic="spread") == [1, 2, 3]
        assert len(scrape.values("kafka_consumergroup_lag", topic="wide")) == 1200
        assert scrape.total("kafka_topic_partition_current_offset", topic="spread") == 9
        cluster.kill(3)
        scrape = wait_totals(
            cluster,
            {
                "kafka_consumergroup_lag": 13,
                "kafka_consumergroup_lag_sum": 10,  # that of spread is unknown
                "kafka_topic_partition_under_replicated_partition": 1204,
                CONTROLLER + "offlinepartitionscount": 1,
                REPLICAS + "underreplicatedpartitions": 1203,
            },
        )
        assert scrape.values("kafka_topic_partition_leader", topic="spread", partition=2) == [-1]
        assert scrape.total(REPLICAS + "isrshrinks_total") > 0


def test_a_controller_only_node_reports_the_cluster():
    each = {node: listener() for node in (1, 2)}
    cluster = Cluster(2, SMALL, each=each, voters=1)
    settings = cluster[1].overrides
    settings["process.roles"] = "controller"
    settings["listeners"] = settings["listeners"].split(",")[1]
    try:
        cluster[1].spawn()
        cluster.start(2)
        with cluster.connect(2) as client:
            client.create_topic("t", 4)
        expected = {"kafka_brokers": 1, "kafka_topic_partitions": 4, "ottla_ready": 2}
        wait_totals(cluster, {**expected, CONTROLLER + "offlinepartitionscount": 0})
        assert get(cluster[1], "/health/ready") == (200, "ready\n")
        cluster.kill(2)
        wait_totals(cluster, {CONTROLLER + "offlinepartitionscount": 4, "ottla_ready": 1})
        cluster.stop(1)
    finally:
        cluster.close()


def run_promtool(*words, text=None):
    try:
        tool = promtool()
    except toolchains.Unavailable as why:
        raise cases.Skip(str(why)) from why
    done = subprocess.run([tool, *words], input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_promtool_accepts_the_metrics_the_alerts_and_the_dashboard():
    run_promtool("check", "metrics", text=used_broker_scrape().text)
    run_promtool("check", "rules", MONITORING / "alerts.yml")
    rules = [
        {"record": f"panel{number}", "expr": query.replace("$__rate_interval", "1m")}
        for number, query in enumerate(dashboard_queries()[0])
    ]
    with tempfile.NamedTemporaryFile("w") as file:
        yaml.safe_dump({"groups": [{"name": "dashboard", "rules": rules}]}, file)
        file.flush()
        run_promtool("check", "rules", file.name)


def test_the_alert_on_lag_in_time_spares_stopped_consumer_groups():
    jobs = 'kafka_consumergroup_group_max_lag_seconds{group="jobs"}'
    series = [{"series": jobs, "values": "3600+0x10"}]
    for group, seconds, members in (("late", 3600, 1), ("stopped", 3600, 0), ("prompt", 5, 1)):
        for name, value in (
            (f'group_max_lag_seconds{{group="{group}"}}', seconds),
            (f'members{{consumergroup="{group}"}}', members),
        ):
            series.append({"series": "kafka_consumergroup_" + name, "values": f"{value}+0x10"})
    crashing = {'group_max_lag_seconds{group="crashing"}': "3600+0x10"}
    crashing['members{consumergroup="crashing"}'] = "1 0 0 0 0 1 0 0 0 0 1"
    series += [{"series": "kafka_consumergroup_" + k, "values": v} for k, v in crashing.items()]
    late = ("crashing", "jobs", "late")
    check_firing("OttlaConsumerGroupLate", series, "7m", "group", late)


def check_firing(alert, series, time, label, values):
    firing = {
        "expr": f'count by ({label}) (ALERTS{{alertname="{alert}",alertstate="firing"}})',
        "eval_time": time,
        "exp_samples": [{"labels": f'{{{label}="{one}"}}', "value": 1} for one in values],
    }
    test = {"interval": "1m", "input_series": series, "promql_expr_test": [firing]}
    with tempfile.NamedTemporaryFile("w") as file:
        yaml.safe_dump({"rule_files": [str(MONITORING / "alerts.yml")], "tests": [test]}, file)
        file.flush()
        run_promtool("test", "rules", file.name)


def test_the_alert_on_growing_lag_spares_a_nightly_consumer():
    series = [
        {"series": f'kafka_consumergroup_{name}{{consumergroup="{group}"}}', "values": values}
        for group, members in (("slow", 1), ("nightly", 0))
        for name, values in (("lag", "5000+100x30"), ("members", f"{members}+0x30"))
    ]
    check_firing("OttlaConsumerLagGrowing", series, "25m", "consumergroup", ["slow"])


def test_a_scrape_of_totals_raises_an_alert():
    series = [
        {"series": f'ottla_metrics_totals_only{{instance="{node}"}}', "values": f"{value}+0x20"}
        for node, value in (("anonymous", 1), ("known", 0))
    ]
    check_firing("OttlaScrapeLacksLogin", series, "15m", "instance", ["anonymous"])


def test_the_alerts_tell_a_recent_crash_and_repeated_starts():
    """The clock of promtool starts at 0."""
    nodes = {"sound": (0, "0+0x90"), "crashed": (4000, "0+0x70 4200+0x20")}
    nodes["looping"] = (60, "0+60x90")
    series = [
        {"series": f'{name}{{instance="{node}"}}', "values": values}
        for node, (crash, starts) in nodes.items()
        for name, values in (
            ("ottla_last_crash_timestamp_seconds", f"{crash}+0x90"),
            ("process_start_time_seconds", starts),
            ("ottla_build_info", "1+0x90"),
        )
    ]
    check_firing("OttlaCrashed", series, "80m", "instance", ["crashed"])
    check_firing("OttlaNodeRestarting", series, "80m", "instance", ["looping"])


def test_the_dashboard_and_the_alerts_name_real_metrics():
    scrape = used_broker_scrape()
    real = {name for name, _, _ in scrape.samples}
    real |= set(re.findall(r"^# TYPE (ottla_(?:finding|certificate)_\S+)", scrape.text, re.M))
    panels, variables = dashboard_queries()
    (group,) = yaml.safe_load((MONITORING / "alerts.yml").read_text())["groups"]
    queries = [*panels, *variables, *(rule["expr"] for rule in group["rules"])]
    named = set(re.findall(METRIC_NAME, " ".join(queries)))
    assert len(named) > 25 and named <= real, named - real


def test_the_page_of_metrics_is_current():
    monitoring_pages.check("reference/metrics.md", monitoring_pages.metrics(used_broker_scrape()))


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        page = monitoring_pages.metrics(used_broker_scrape())
        Path(TOP, "docs/reference/metrics.md").write_text(page)
    else:
        cases.main("cluster", globals())
