"""The fixtures that Karapace's REST tests need, with Moldau's proxy instead of Karapace's."""

import contextlib
import os
import subprocess

import pytest
from karapace.core.client import Client
from karapace.core.kafka.admin import KafkaAdminClient
from karapace.core.kafka.producer import KafkaProducer

REST_PRODUCER_MAX_REQUEST_BYTES = 10240


@contextlib.asynccontextmanager
async def proxy(registry, *settings):
    """A client of a new proxy that has the size limits of Karapace's fixture."""
    command = [os.environ["MOLDAU"], "rest", "-b", os.environ["KAFKA"], "--listen", "127.0.0.1:0"]
    limits = f"producer.max.request.size={REST_PRODUCER_MAX_REQUEST_BYTES}", "moldau.rest.request.max.bytes=1048576"
    command += ["--set", "consumer.isolation.level=read_uncommitted"]  # Confluent's default
    for setting in f"schema.registry.url={registry.endpoint.to_url()}", *limits, *settings:
        command += ["--set", setting]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            client = Client(server_uri=process.stdout.readline().strip().removeprefix("ready rest="))
            yield client
            await client.close()
        finally:
            process.terminate()


@pytest.fixture
async def rest_async_client(registry_cluster, loop):
    async with proxy(registry_cluster) as client:
        yield client


@pytest.fixture
async def rest_async_novalidation_client(registry_cluster, loop):
    async with proxy(registry_cluster, "moldau.rest.subject.check=false") as client:
        yield client


@pytest.fixture
def rest_async():
    return None


@pytest.fixture
def admin_client():
    return KafkaAdminClient(bootstrap_servers=os.environ["KAFKA"])


@pytest.fixture
def producer():
    return KafkaProducer(bootstrap_servers=os.environ["KAFKA"])
