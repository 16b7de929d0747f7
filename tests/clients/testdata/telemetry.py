"""librdkafka logs nothing without a metrics subscription, and pushes metrics once it has one.

The program prints "quiet" after its second GetTelemetrySubscriptions request, and then runs
until it has pushed metrics.
"""
import json
import logging
import sys
import time

from confluent_kafka import Producer

sent, logged = {}, []


class Recorder(logging.Handler):
    def emit(self, record):
        logged.append(record.getMessage())


def count(statistics):
    brokers = json.loads(statistics)["brokers"].values()
    for name in ("GetTelemetrySubscriptions", "PushTelemetry"):
        sent[name] = sum(n for b in brokers for key, n in b["req"].items() if key.startswith(name))


def await_requests(name, n):
    deadline = time.monotonic() + 120
    while sent.get(name, 0) < n:
        assert time.monotonic() < deadline, (sent, logged)
        producer.poll(0.1)


logger = logging.Logger("librdkafka")
logger.addHandler(Recorder())
producer = Producer({"bootstrap.servers": sys.argv[1], "logger": logger, "statistics.interval.ms": 100, "stats_cb": count})
producer.produce("telemetry", b"x")
await_requests("GetTelemetrySubscriptions", 2)
assert not logged, logged
print("quiet", flush=True)
await_requests("PushTelemetry", 2)
