"""The fixture `kafka_cluster`. pytest loads this module through the package's entry point."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from kavka import Cluster


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "kavka(brokers, topics, registry, config): options of the kafka_cluster fixture"
    )


@pytest.fixture
def kafka_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new Kafka cluster for this test, with the options of its `kavka` markers."""
    options: dict[str, Any] = {}
    # A test's marker overrides that of its class or module, option by option.
    for marker in request.node.iter_markers("kavka"):
        if marker.args:
            raise TypeError("the kavka marker takes only keyword arguments")
        options = {**marker.kwargs, **options}
    with Cluster(**options) as cluster:
        yield cluster
