"""Tests of the installed wheel."""

import json
import os
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from confluent_kafka import Producer

import moldau

pytestmark = pytest.mark.moldau(topics={"orders": 2}, registry=True)


def topics(cluster: moldau.Broker) -> set[str]:
    metadata = Producer({"bootstrap.servers": cluster.bootstrap_servers}).list_topics(timeout=60)
    return {name for name in metadata.topics if not name.startswith("_")}


@pytest.mark.moldau(topics={"own": 1}, nodes=3, properties={"auto.create.topics.enable": False})
def test_marks_are_merged(moldau_broker: moldau.Broker) -> None:
    assert topics(moldau_broker) == {"own"}
    assert len(moldau_broker.bootstrap_servers.split(",")) == 3
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(moldau_broker.registry_url + "/subjects") as response:
        assert json.load(response) == []


def test_fifty_brokers() -> None:
    with ExitStack() as stack, ThreadPoolExecutor(50) as pool:
        brokers = list(pool.map(lambda i: stack.enter_context(moldau.Broker(topics={f"t{i}": 1})), range(50)))
        assert [topics(b) for b in brokers] == [{f"t{i}"} for i in range(50)]


def test_failed_start_names_the_cause(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(moldau.MoldauError, match=r"unknown broker property no\.such"):
        moldau.Broker(properties={"no.such": 1})
    monkeypatch.setenv("MOLDAU_BINARY", "missing/moldau")
    with pytest.raises(moldau.MoldauError, match="missing/moldau"):
        moldau.Broker()


@pytest.mark.filterwarnings("ignore:.*fork")
def test_forked_child_does_not_delay_close() -> None:
    broker = moldau.Broker()
    read, write = os.pipe()
    if (child := os.fork()) == 0:
        os.close(write)
        os.read(read, 1)
        os._exit(0)
    broker.close()
    os.close(write)
    assert os.waitpid(child, 0)[1] == 0


@pytest.mark.moldau(settle=0.01)
def test_verdict_fails_for_a_missed_client(moldau_simulation: moldau.Simulation) -> None:
    moldau_simulation.inject("lost-ack", client_id="shop")
    moldau_simulation.expect('"ü"', "1")
    for _ in range(2):
        moldau_simulation.report('"ü"', "1")
    moldau_simulation.pause_point("shop")
    with pytest.raises(AssertionError, match=r'1 duplicated \("ü"/1\).*never reached client "shop"'):
        moldau_simulation.verify(timeout=0)
    with pytest.raises(AssertionError, match="expected: inconclusive"):
        moldau_simulation.verify(allow="duplicated", timeout=0)
    with pytest.raises(moldau.MoldauError, match="must be one of lost-ack"):
        moldau_simulation.inject("typo")


def test_close_fails_for_an_unchecked_incident() -> None:
    with pytest.raises(moldau.MoldauError, match="lost-ack never started"), moldau.Simulation() as simulation:
        simulation.inject("lost-ack")
