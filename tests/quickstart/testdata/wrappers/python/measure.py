"""Times one write and one read through a group, with a new broker and with a running one."""

import statistics
import time

from confluent_kafka import Consumer, Producer

import moldau


def round_trip(broker: moldau.Broker, topic: str) -> float:
    """Return the time at which the record has arrived."""
    servers = {"bootstrap.servers": broker.bootstrap_servers}
    producer = Producer(servers)
    producer.produce(topic, b"tea")
    producer.flush()
    with Consumer({**servers, "group.id": topic, "auto.offset.reset": "earliest"}) as consumer:
        consumer.subscribe([topic])
        assert consumer.poll(60).value() == b"tea"
        return time.perf_counter()


names = [f"t{i}" for i in range(11)]
times: dict[str, list[float]] = {"start": [], "start and client": [], "client alone": []}
with moldau.Broker(topics=dict.fromkeys(names, 3)) as running:
    for name in names:
        began = time.perf_counter()
        with moldau.Broker(topics={name: 3}) as new:
            times["start"].append(time.perf_counter() - began)
            times["start and client"].append(round_trip(new, name) - began)
        began = time.perf_counter()
        times["client alone"].append(round_trip(running, name) - began)
for what, seconds in times.items():
    print(f"{what}: {statistics.median(seconds) * 1000:.0f} ms")
