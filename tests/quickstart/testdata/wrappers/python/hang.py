import threading

import pytest

import moldau


@pytest.mark.moldau(registry=True)
def test_hang(moldau_broker: moldau.Broker, moldau_simulation: moldau.Simulation) -> None:
    print("\nstarted", flush=True)
    threading.Event().wait()
