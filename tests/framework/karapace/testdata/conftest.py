"""Runs Karapace's unmodified integration tests against Moldau's registry. This file replaces Karapace's conftest.py, which
starts Karapace. Each test gets its own registry on an already running node."""

import os
import subprocess
import sys
import types
import uuid
from pathlib import Path

import pytest


def stand_in(name, **content):
    sys.modules[name] = types.ModuleType(name)
    sys.modules[name].__dict__.update(content)


# Stubs for modules that Karapace's tests import but do not use: the native Protobuf parser, trace exporters and the build version.
class Proto:
    def __init__(self, name, schema, dependencies=()):
        self.name, self.schema, self.dependencies = name, schema, dependencies


protopace = {"Proto": Proto, "IncompatibleError": Exception, "format_proto": lambda proto: proto.schema, "check_compatibility": lambda *_: None}
stand_in("karapace.core.protobuf.protopace", __path__=[], **protopace)
stand_in("karapace.core.protobuf.protopace.protopace", **protopace)
stand_in("karapace.version", __version__="none")
for package in "exporter", "exporter.otlp", "exporter.otlp.proto", "exporter.otlp.proto.grpc":
    stand_in(f"opentelemetry.{package}", __path__=[])
stand_in("opentelemetry.exporter.otlp.proto.grpc.trace_exporter", OTLPSpanExporter=object)
stand_in("opentelemetry.exporter.otlp.proto.grpc.metric_exporter", OTLPMetricExporter=object)

from karapace.core.client import Client  # noqa: E402
from tests.integration.utils.cluster import RegistryDescription, RegistryEndpoint  # noqa: E402
from tests.integration.utils.kafka_server import KafkaServers  # noqa: E402

pytest_plugins = "aiohttp.pytest_plugin"


def pytest_collection_modifyitems(items):
    """Marks excluded tests as expected failures. An exclusion that passes or matches no test is an error."""
    # Run cases that differ only in a Karapace setting once.
    items[:] = [item for item in items if "use_protobuf_formatter" not in str(getattr(getattr(item, "callspec", None), "params", ""))]
    reasons, reason = {}, None
    for line in Path(os.environ["EXCLUSIONS"]).read_text().splitlines():
        if line.startswith("test_"):
            reasons[line] = reason
        elif line[:1] not in ("", "#"):
            reason = line
    unused = set(reasons)
    for item in items:
        name, _, case = item.nodeid.removeprefix("tests/integration/").removeprefix("kafka_rest_apis/").rstrip("]").partition("[")
        for pattern, reason in reasons.items():
            test, _, ending = pattern.rstrip("]").partition("[")
            if name == test and case.endswith(ending):
                item.add_marker(pytest.mark.xfail(reason=reason, strict=not reason.startswith("Nondeterministic")))
                unused.discard(pattern)
    if unused and not os.environ.get("ONLY"):
        raise pytest.UsageError(f"exclusions that match no test: {', '.join(sorted(unused))}")


@pytest.fixture(name="kafka_servers")
def fixture_kafka_servers():
    return KafkaServers([os.environ["KAFKA"]])


@pytest.fixture(name="registry_cluster")
def fixture_registry_cluster():
    """A Moldau registry with its own topic and group."""
    topic = f"_schemas-{uuid.uuid4().hex[:8]}"
    settings = ["--set", f"kafkastore.topic={topic}", "--set", f"schema.registry.group.id={topic}"]
    command = [os.environ["MOLDAU"], "registry", "-b", os.environ["KAFKA"], "--listen", "127.0.0.1:0", *settings]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
        protocol, address = process.stdout.readline().strip().removeprefix("ready registry=").split("://")
        host, port = address.split(":")
        yield RegistryDescription(RegistryEndpoint(protocol, host, int(port)), topic)
        process.kill()


@pytest.fixture(name="registry_async_client")
async def fixture_registry_async_client(registry_cluster, loop):
    client = Client(server_uri=registry_cluster.endpoint.to_url())
    yield client
    await client.close()
