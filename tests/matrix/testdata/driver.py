"""The command loop of the Python drivers. The package comment in ../doc.go describes the commands."""

import sys
import threading
import zlib
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from typing import Protocol

FETCH_WAIT_MS = 100
COMMIT_INTERVAL_MS = 200
HEARTBEAT_INTERVAL_MS = 500
SESSION_TIMEOUT_MS = 6000
POLL_MS = 50

_output = threading.Lock()


@dataclass
class Read:
    """The arguments of a read command."""

    brokers: str
    topic: str
    client_id: str
    isolation: str
    fetch_bytes: int
    origin: str
    position: int


@dataclass
class Open:
    """The arguments of an open command."""

    name: str
    brokers: str
    transactional_id: str | None


Done = Callable[[object], None]
"""Receives the error of a record, or None."""


class Producer(Protocol):
    """A named producer of one client."""

    def send(self, topic: str, partition: int, key: bytes, done: Done) -> None: ...

    def begin(self) -> None: ...

    def commit(self) -> None: ...

    def abort(self) -> None: ...

    def close(self) -> None: ...


class Library(Protocol):
    """The commands of one client. read and join run in their own thread until stop is set."""

    def read(self, command: Read, stop: threading.Event) -> None: ...

    def join(self, brokers: str, topic: str, stop: threading.Event) -> None: ...

    def produce(self, brokers: str, topic: str, partition: int, key: bytes) -> None: ...

    def open(self, command: Open) -> Producer: ...


def print_line(line: str) -> None:
    with _output:
        print(line.replace("\n", " "), flush=True)


def print_record(offset: int, timestamp: int, key: bytes, value: bytes | None, headers: Iterable[tuple[str, bytes]]) -> None:
    checksum = "null" if value is None else zlib.crc32(value)
    pairs = "".join(f"{name}={text.decode()};" for name, text in headers)
    print_line(f"record {offset} {timestamp} {key.hex()} {checksum} [{pairs}]")


def _start(consume: Callable[[], None]) -> threading.Thread:
    def run() -> None:
        try:
            consume()
        except Exception as error:
            print_line(f"error {error!r}")

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return thread


class _NamedProducer:
    """Runs the commands of a producer in its own thread."""

    producer: Producer

    def __init__(self, library: Library, name: str) -> None:
        self.library = library
        self.name = name
        self.thread = ThreadPoolExecutor(max_workers=1)

    def run(self, verb: str, arguments: list[str]) -> None:
        if verb == "send":
            for record in arguments:
                self.send(*record.split(":"))
        elif verb == "close":
            self.thread.shutdown(wait=False)
            self.producer.close()
        else:
            try:
                self.control(verb, arguments)
                self.report(verb, None)
            except Exception as error:
                self.report(verb, error)

    def control(self, verb: str, arguments: list[str]) -> None:
        if verb == "open":
            transactional_id = arguments[2] if len(arguments) > 2 else None
            self.producer = self.library.open(Open(self.name, arguments[0], transactional_id))
        else:
            {"begin": self.producer.begin, "commit": self.producer.commit, "abort": self.producer.abort}[verb]()

    def send(self, topic: str, partition: str, key: str) -> None:
        try:
            self.producer.send(topic, int(partition), key.encode(), partial(self.report, key))
        except Exception as error:
            self.report(key, error)

    def report(self, what: str, error: object) -> None:
        print_line(f"{self.name} ok {what}" if error is None else f"{self.name} failed {what} {error!r}")


def serve(library: Library) -> None:
    """Runs the commands on the standard input."""
    stop = threading.Event()
    named: dict[str, _NamedProducer] = {}
    print_line("ready")
    for line in sys.stdin:
        match line.split():
            case ["read", brokers, topic, client_id, isolation, fetch_bytes, origin, position]:
                command = Read(brokers, topic, client_id, isolation, int(fetch_bytes), origin, int(position))
                consumer = _start(partial(library.read, command, stop))
            case ["join", brokers, topic]:
                consumer = _start(partial(library.join, brokers, topic, stop))
            case ["producer", name, verb, *arguments]:
                if verb == "open":
                    named[name] = _NamedProducer(library, name)
                target = named.pop(name) if verb == "close" else named[name]
                target.thread.submit(target.run, verb, arguments)
            case ["stop"]:
                stop.set()
                consumer.join()
                stop.clear()
                print_line("stopped")
            case ["produce", brokers, topic, partition, key]:
                try:
                    library.produce(brokers, topic, int(partition), key.encode())
                    print_line("acked")
                except Exception as error:
                    print_line(f"rejected {error!r}")
            case _:
                raise ValueError(f"unknown command: {line}")
