#!/usr/bin/env python3
"""A cluster of the Helm chart scales, upgrades, loses pods, changes protocols and is restored."""

import json
import subprocess
import tempfile
import threading
from contextlib import contextmanager
from pathlib import Path

import engine
import kubernetes
from chart_release import BOOTSTRAP, ON, Release, until

import cases

RELEASE_0_3_0 = "dd67d6515780aa3e8c95dbc045acfc40d37ebe54"
TLS = {"tls": {**ON, "secret": "certificate"}}
SASL = {"sasl": {**ON, "secret": "passwords"}}
ADMIN = ("-Xsasl.mechanism=SCRAM-SHA-512", "-Xsasl.username=admin", "-Xsasl.password=secret")


@contextmanager
def load():
    """Produces through the node ports. Afterwards every record must be there exactly once."""
    kcat = ("kcat", "-b", BOOTSTRAP, "-t", "orders")
    words = (*kcat, "-P", "-E", "-K:", "-X", "enable.idempotence=true")
    sent, stopped = [], threading.Event()

    def feed():
        while not stopped.wait(0.01):
            producer.stdin.write(b"%d:%0500d\n" % (len(sent), 0))
            sent.append(len(sent))
        producer.stdin.close()

    with tempfile.NamedTemporaryFile() as log:
        producer = subprocess.Popen(words, stdin=subprocess.PIPE, stderr=log)
        threading.Thread(target=feed, daemon=True).start()
        try:
            yield
        finally:
            stopped.set()
        assert producer.wait(120) == 0, Path(log.name).read_text()[-3000:]
    keys = subprocess.check_output((*kcat, "-C", "-e", "-q", "-f", "%k\n"), timeout=120).split()
    assert sorted(map(int, keys)) == sent and len(sent) > 1000, (len(keys), len(sent))
    print(len(sent), "records")


def scale_up_and_down(release):
    first = [release.pod(number) for number in range(3)]
    release.apply(replicas=4)
    until("replicas on the new broker", lambda: release.brokers()[3]["size_bytes"] > 0)
    release.apply(replicas=3)
    assert [row["replicas"] for row in release.brokers().values()] == [12] * 3
    assert first == [release.pod(number) for number in range(3)], "scaling restarted a pod"


def lose_a_pod(release):
    until("a disruption is allowed", lambda: release.evict(2) == 201)
    release.pod(1).kill()
    until("the disruption budget", lambda: release.evict(2) == 429)
    release.apply(check=False, podAnnotations={"next": "upgrade"})
    assert "not healthy" in release.latest("ottla-pre-upgrade").log()
    needed = release.pod(2)
    release.api("pods/ottla-2", None, "DELETE")
    needed.join(10)
    assert needed.process.poll() is None, "a pod stopped while the majority needed it"
    engine.run("rm", "-r", release.home + "/data-ottla-1")
    release.api("pods/ottla-1", None, "DELETE")
    until("all pods", lambda: release.pod(2) is not needed and release.ready_count() == 3)


def test_scaling_an_upgrade_and_lost_pods_lose_nothing():
    config = {"ottla.balance.interval.ms": 1000, "ottla.balance.min.bytes": 0}
    config["ottla.balance.disk.percent"] = 100  # however full this machine is
    values = {"external": ON, "topics": [{"name": "orders", "partitions": 12}], "config": config}
    with Release("life", values) as release:
        release.apply()
        assert {row["rack"] for row in release.brokers().values()} == {"a", "b", "c"}
        with load():
            release.min_ready = 3
            scale_up_and_down(release)
            old = {release.pod(number) for number in range(3)}
            release.apply(config=config | {"log.retention.ms": 86400000})
            assert not old & {release.pod(number) for number in range(3)}
            assert release.min_ready == 2
            assert "86400000" in release.ottla("topic", "describe", "orders", "--all")
            lose_a_pod(release)
            scale_up_and_down(release)  # the same number and volume again


def records(*options):
    words = ("kcat", "-b", BOOTSTRAP, "-C", "-t", "orders", "-e", "-q", *options)
    return engine.run(*words, check=False).stdout.split()


def test_an_installation_of_the_last_chart_gets_tls_and_sasl():
    with Release("protocols", {"external": ON, "topics": [{"name": "orders"}]}) as release:
        export = f"git archive {RELEASE_0_3_0}:packaging/helm | tar -x -C {release.home}"
        engine.run("sh", "-c", export, cwd=engine.TOP)
        release.chart = release.home + "/ottla"
        release.apply()
        release.ottla("produce", "orders", "kept")
        release.chart, release.min_ready = kubernetes.CHART, 3
        assert "empty volumes" in release.apply(check=False, fullnameOverride="kafka")
        assert "listeners.internal.protocol" in release.apply(check=False, **TLS, **SASL)
        listeners = dict.fromkeys(("internal", "client"), {"protocol": "PLAINTEXT"})
        release.apply(options=["--reuse-values"], **TLS, **SASL, listeners=listeners)
        trust = "-Xssl.ca.location=" + release.ca
        assert records("-Xsecurity.protocol=sasl_ssl", trust, *ADMIN) == ["kept"]
        assert "kept" not in records()
        plain = ("kcat", "-b", f"{release.pod(0).ip}:9092", "-L")
        assert '"orders"' in engine.run(*plain).stdout
        page = engine.run("curl", "-s", f"http://{release.pod(0).ip}:9404/").stdout
        assert "a Kafka listener uses TLS" in page, page
        changed = {"client": {"protocol": "SASL_SSL"}, "external": {"protocol": "SASL_PLAINTEXT"}}
        release.apply(listeners=listeners | changed)
        assert records("-Xsecurity.protocol=sasl_plaintext", *ADMIN) == ["kept"]
        assert release.status_of("/api/v1/topics") == 401
        assert release.status_of("/api/v1/topics", "-u", "admin:secret") == 200
        assert release.min_ready == 2


def test_a_new_cluster_is_restored_from_a_backup():
    values = {**SASL, "external": ON, "store": {"claim": "store"}, "topics": [{"name": "orders"}]}
    spec = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"metadata": {"name": "store"}, "spec": spec}
    by_certificate = {**TLS, "sasl": SASL["sasl"] | {"superUsers": ["CN=test"]}}
    by_certificate["listeners"] = {"internal": {"protocol": "SSL"}}
    with tempfile.TemporaryDirectory() as saved:
        with Release("lost", values | by_certificate) as release:
            release.api("persistentvolumeclaims", claim)
            release.apply()
            release.ottla("produce", "orders", "saved")
            assert "Created backup" in release.ottla("backup", "create")
            engine.run("cp", "-a", release.home + "/store", saved)
        with Release("restored", values) as release:
            release.api("persistentvolumeclaims", claim)
            engine.run("cp", "-a", saved + "/store", release.home)
            release.apply(restore=ON)
            assert not json.loads(release.ottla("backup", "status", "--json"))["restores"]
            assert records("-Xsecurity.protocol=sasl_plaintext", *ADMIN) == ["saved"]


if __name__ == "__main__":
    if engine.start(kubernetes.install):
        kubernetes.start()
    cases.main(engine.LAYER, globals())
