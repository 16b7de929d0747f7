"""The pytest fixtures. Each test gets its own cluster, with the keyword arguments of its ``moldau`` marks."""

from collections.abc import Iterator
from typing import Any

import pytest

from moldau import Broker, Simulation


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "moldau(**options): the arguments of moldau.Broker or moldau.Simulation")


def _options(request: pytest.FixtureRequest) -> dict[str, Any]:
    options: dict[str, Any] = {}
    for mark in request.node.iter_markers("moldau"):  # the closest mark comes first, and takes precedence
        if mark.args:
            raise TypeError("pytest.mark.moldau takes only keyword arguments, such as topics={'orders': 3}")
        options = {**mark.kwargs, **options}
    return options


@pytest.fixture
def moldau_broker(request: pytest.FixtureRequest) -> Iterator[Broker]:
    """A Kafka-compatible broker in memory."""
    with Broker(**_options(request)) as broker:
        yield broker


@pytest.fixture
def moldau_simulation(request: pytest.FixtureRequest) -> Iterator[Simulation]:
    """Three Kafka-compatible brokers in memory that suffer incidents."""
    with Simulation(**_options(request)) as simulation:
        yield simulation
