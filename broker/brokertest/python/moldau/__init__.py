"""Kafka-compatible brokers for tests, in memory and on free loopback ports.

The package also registers the pytest fixtures ``moldau_broker`` and ``moldau_simulation``.
"""

import http.client
import importlib.metadata
import json
import logging
import os
import subprocess
import threading
from collections import deque
from collections.abc import Iterable, Mapping
from contextlib import closing
from typing import Literal, Self
from urllib.parse import urlencode, urlsplit

__all__ = ["Anomaly", "Broker", "Incident", "MoldauError", "Simulation"]

type Incident = Literal[
    "lost-ack",
    "leader-killed",
    "rolling-restart",
    "coordinator-moved",
    "consumer-paused",
    "rebalance-storm",
    "zone-lost",
    "none",
]
type Anomaly = Literal["lost", "duplicated", "reordered", "unexpected"]
type _Properties = Mapping[str, str | int | bool]

_LOG_LINES_MAX = 50  # in an error


class MoldauError(Exception):
    """The cluster did not start, has failed, or has rejected a call."""


def _binary() -> str:
    if path := os.environ.get("MOLDAU_BINARY"):
        return path
    for file in importlib.metadata.files("moldau") or []:
        if file.name == "moldau":
            return str(file.locate())
    raise MoldauError("the package moldau has no binary: install its wheel again, or set MOLDAU_BINARY")


class _Cluster:
    """A child process, which exits when its standard input closes and so never outlives this process."""

    bootstrap_servers: str
    """The value for ``bootstrap.servers``."""

    def __init__(
        self, args: list[str], topics: Mapping[str, int] | None, properties: _Properties | None, registry: bool
    ) -> None:
        if not isinstance(topics, Mapping | None):
            raise TypeError(f"topics must map names to numbers of partitions, such as {{'orders': 3}}, not {topics!r}")
        command = [_binary(), *args, "--format=json", "--exit-with-stdin", f"--registry={registry}"]
        command += [f"--topic={name}:{partitions}" for name, partitions in (topics or {}).items()]
        for name, value in (properties or {}).items():
            command.append(f"--set={name}={json.dumps(value) if isinstance(value, bool) else value}")
        pipe = subprocess.PIPE
        try:
            self._process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, errors="replace")
        except OSError as error:
            raise MoldauError(f"cannot run moldau: {error}") from None
        self._closed = False
        self._log: deque[str] = deque(maxlen=_LOG_LINES_MAX)
        self._logger = threading.Thread(target=self._forward_log, daemon=True)
        self._logger.start()
        assert self._process.stdout
        line = self._process.stdout.readline()
        if not line:
            self._process.wait()
            self.close()
            raise MoldauError("moldau exited before it was ready")
        self._addresses: dict[str, str] = json.loads(line)
        self.bootstrap_servers = self._addresses["kafka"]

    def _forward_log(self) -> None:
        for line in self._process.stderr or []:
            self._log.append(line)
            logging.getLogger("moldau").warning("%s", line.rstrip())

    @property
    def registry_url(self) -> str:
        """The URL of the Schema Registry."""
        if "registry" not in self._addresses:
            raise MoldauError("the cluster has no Schema Registry: start it with registry=True")
        return self._addresses["registry"]

    def close(self) -> None:
        """Stop the cluster. Raise MoldauError if it has failed, or if an incident never occurred."""
        if self._closed:
            return
        self._closed = True
        with self._process:
            self._process.terminate()  # a forked child of the test could hold the standard input open
            self._logger.join()
        if status := self._process.returncode:
            raise MoldauError(f"moldau exited with status {status}:\n{''.join(self._log).rstrip()}")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Broker(_Cluster):
    """A running broker, or several. ``topics`` maps names to numbers of partitions."""

    def __init__(
        self,
        *,
        topics: Mapping[str, int] | None = None,
        properties: _Properties | None = None,
        registry: bool = False,
        nodes: int = 1,
    ) -> None:
        super().__init__(["test-broker", f"--nodes={nodes}"], topics, properties, registry)


class Simulation(_Cluster):
    """Three running brokers that suffer incidents. A verdict waits until no effect occurs for ``settle`` seconds."""

    def __init__(
        self,
        *,
        topics: Mapping[str, int] | None = None,
        properties: _Properties | None = None,
        registry: bool = False,
        seed: int = 0,
        settle: float = 5,
    ) -> None:
        args = ["sim", "serve", f"--seed={seed}", f"--settle={round(settle * 1000)}ms"]
        super().__init__(args, topics, properties, registry)

    def inject(self, incident: Incident, *, client_id: str | None = None) -> None:
        """Arm an incident. With ``client_id``, only that client triggers it. A final ``*`` matches any suffix."""
        self._call("/inject", {"incident": incident, "client_id": client_id})

    def expect(self, key: str, id: str) -> None:
        """Declare that an effect must occur exactly once, after the earlier effects with the same key."""
        self._call("/expect", {"key": key, "id": id})

    def report(self, key: str, id: str) -> None:
        """Record that an effect has occurred."""
        self._call("/report", {"key": key, "id": id})

    def pause_point(self, client_id: str) -> None:
        """Block while the incident ``consumer-paused`` pauses this client."""
        self._call("/pause-point", {"client_id": client_id})

    def verify(self, *, allow: Anomaly | Iterable[Anomaly] = (), timeout: float = 30) -> None:
        """Wait for the verdict, and raise AssertionError if it fails. ``timeout`` is in seconds without progress."""
        __tracebackhide__ = True  # pytest shows the caller
        query = urlencode({"allow": allow, "timeout": f"{round(timeout * 1000)}ms"}, doseq=True)
        self._call(f"/verdict?{query}", None)

    def _call(self, path: str, body: Mapping[str, str | None] | None) -> None:
        __tracebackhide__ = True
        # Unlike urllib, http.client ignores the variables that select a proxy.
        with closing(http.client.HTTPConnection(urlsplit(self._addresses["http"]).netloc)) as connection:
            connection.request("POST" if body else "GET", path, json.dumps(body) if body else None)
            response = connection.getresponse()
            text = response.read()
        if response.status == http.HTTPStatus.CONFLICT:
            raise AssertionError(json.loads(text)["error"])
        if response.status >= http.HTTPStatus.BAD_REQUEST:
            raise MoldauError(json.loads(text)["error"])
