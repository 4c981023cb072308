#!/usr/bin/env python3
"""The Dockerfile, built from source as a user builds it."""
import engine  # puts tests/lib on the path
from engine import Container, inspect

import cases
from kcat import kcat
from ottla import TOP

IMAGE = "localhost/ottla:source"
# The build may reach npm's registry through a mirror that only this machine trusts.
LOCAL_CAS = "/usr/local/share/ca-certificates"
BUILD_LOG = []


def test_it_serves_the_host():
    with Container("-p", "9092:9092", image=IMAGE).ready():
        kcat("localhost:9092", "-P", "-t", "t", lines=["a"])
        assert kcat("localhost:9092", "-C", "-t", "t", "-e", "-q") == ["a"]


def test_it_serves_the_console():
    with Container("-p", "9092:9092", "-p", "9404:9404", image=IMAGE).ready():
        engine.check_console()


def test_it_sets_no_kafka_variable():
    names = [one.split("=")[0] for one in inspect(IMAGE)["Config"]["Env"]]
    assert "PATH" in names and not [one for one in names if one.startswith(("KAFKA_", "CLUSTER_"))]


def test_the_packages_come_before_the_sources():
    """So their layer stays in the cache when the sources change."""
    steps = BUILD_LOG[0].split("STEP ")
    (sources,) = [number for number, step in enumerate(steps) if ": COPY . ." in step]
    assert any("install_build_packages" in step for step in steps[:sources])
    assert "== installing" not in steps[sources + 1], steps[sources + 1]


def test_it_adds_at_most_25_mb():
    added = inspect(IMAGE)["Size"] - inspect(engine.BASE)["Size"]
    print(f"{added / 1e6:.1f} MB over the base image")
    assert added <= 25_000_000, added


if __name__ == "__main__":
    MOUNT = ("--volume", f"{LOCAL_CAS}:{LOCAL_CAS}:ro")
    engine.start(lambda: BUILD_LOG.append(engine.build(IMAGE, TOP, *MOUNT)))
    cases.main(engine.LAYER, globals())
