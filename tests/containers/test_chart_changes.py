#!/usr/bin/env python3
"""A cluster of the Helm chart scales, upgrades and loses pods while a producer runs."""

import subprocess
import tempfile
import threading
from contextlib import contextmanager
from pathlib import Path

import engine
import kubernetes
from chart_release import BOOTSTRAP, ON, Release, until

import cases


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


OPTIONS = None
if __name__ == "__main__":
    if engine.start(kubernetes.install):
        kubernetes.start()
    cases.main(engine.LAYER, globals())
