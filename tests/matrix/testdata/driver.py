"""The command loop of the Python drivers. The package comment in ../doc.go describes the commands."""

import sys
import threading
import zlib
from collections.abc import Callable, Iterable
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


class Library(Protocol):
    """The commands of one client. read and join run in their own thread until stop is set."""

    def read(self, command: Read, stop: threading.Event) -> None: ...

    def join(self, brokers: str, topic: str, stop: threading.Event) -> None: ...

    def produce(self, brokers: str, topic: str, partition: int, key: bytes) -> None: ...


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


def serve(library: Library) -> None:
    """Runs the commands on the standard input."""
    stop = threading.Event()
    print_line("ready")
    for line in sys.stdin:
        match line.split():
            case ["read", brokers, topic, client_id, isolation, fetch_bytes, origin, position]:
                command = Read(brokers, topic, client_id, isolation, int(fetch_bytes), origin, int(position))
                consumer = _start(partial(library.read, command, stop))
            case ["join", brokers, topic]:
                consumer = _start(partial(library.join, brokers, topic, stop))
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
