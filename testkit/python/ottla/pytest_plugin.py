"""The pytest fixtures, and the marker `ottla`."""

from collections.abc import Generator, Iterator
from contextlib import suppress
from typing import Any

import pytest

from ._cluster import Cluster
from ._program import OttlaError

LOG_LINES = 20


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "ottla(**options): the options of the ottla_cluster fixture")


@pytest.fixture(scope="session")
def ottla_options() -> dict[str, Any]:
    """The arguments of ottla.Cluster for both fixtures. Override it in conftest.py."""
    return {}


@pytest.fixture
def ottla_cluster(
    request: pytest.FixtureRequest, ottla_options: dict[str, Any]
) -> Iterator[Cluster]:
    """A new cluster for this test."""
    options = dict(ottla_options)
    for marker in reversed(list(request.node.iter_markers("ottla"))):
        if marker.args:
            raise TypeError("the marker ottla takes only keyword arguments")
        options.update(marker.kwargs)
    with Cluster(**options) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def ottla_session_cluster(ottla_options: dict[str, Any]) -> Iterator[Cluster]:
    """One cluster for all tests of this process."""
    with Cluster(**ottla_options) as cluster:
        yield cluster


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Adds the ends of the brokers' logs to the report of a failed test."""
    report = (yield).get_result()
    values = (getattr(item, "funcargs", None) or {}).values() if report.failed else ()
    for cluster in {value for value in values if isinstance(value, Cluster)}:
        with suppress(OttlaError, OSError):  # the test may have stopped it
            for node in cluster.nodes:
                tail = node.log().splitlines()[-LOG_LINES:]
                report.sections.append((f"Ottla node {node.id}", "\n".join(tail)))
