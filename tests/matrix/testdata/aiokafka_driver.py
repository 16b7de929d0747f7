"""The driver of aiokafka."""

import asyncio
import threading
from collections.abc import Coroutine

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

import driver


class Aiokafka:
    """Runs all commands on one event loop, which has its own thread."""

    def __init__(self) -> None:
        self.producer: AIOKafkaProducer | None = None
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def run(self, work: Coroutine[None, None, None]) -> None:
        asyncio.run_coroutine_threadsafe(work, self.loop).result()

    def read(self, command: driver.Read, stop: threading.Event) -> None:
        self.run(read(command, stop))

    def join(self, brokers: str, topic: str, stop: threading.Event) -> None:
        self.run(join(brokers, topic, stop))

    def produce(self, brokers: str, topic: str, partition: int, key: bytes) -> None:
        self.run(self.send(brokers, topic, partition, key))

    async def send(self, brokers: str, topic: str, partition: int, key: bytes) -> None:
        if self.producer is None:
            self.producer = AIOKafkaProducer(bootstrap_servers=brokers, enable_idempotence=True)
            await self.producer.start()
        await self.producer.send_and_wait(topic, key=key, value=key, partition=partition)

    def open(self, command: driver.Open) -> driver.Producer:
        producer = NamedProducer(self)
        self.run(producer.start(command))
        return producer


class NamedProducer:
    client: AIOKafkaProducer

    def __init__(self, library: Aiokafka) -> None:
        self.run = library.run

    async def start(self, command: driver.Open) -> None:
        self.client = AIOKafkaProducer(
            bootstrap_servers=command.brokers,
            client_id=command.name,
            enable_idempotence=True,
            transactional_id=command.transactional_id,
        )
        await self.client.start()

    def send(self, topic: str, partition: int, key: bytes, done: driver.Done) -> None:
        async def enqueue() -> None:
            result = await self.client.send(topic, key=key, value=key, partition=partition)
            result.add_done_callback(lambda finished: done(finished.exception()))

        self.run(enqueue())

    def begin(self) -> None:
        self.run(self.client.begin_transaction())

    def commit(self) -> None:
        self.run(self.client.commit_transaction())

    def abort(self) -> None:
        self.run(self.client.abort_transaction())

    def close(self) -> None:
        self.run(self.client.stop())


async def read(command: driver.Read, stop: threading.Event) -> None:
    consumer = AIOKafkaConsumer(
        bootstrap_servers=command.brokers,
        client_id=command.client_id,
        auto_offset_reset="earliest",
        isolation_level=command.isolation,
        max_partition_fetch_bytes=command.fetch_bytes,
        fetch_max_wait_ms=driver.FETCH_WAIT_MS,
    )
    async with consumer:
        partition = TopicPartition(command.topic, 0)
        offset = command.position
        if command.origin == "time":
            found = await consumer.offsets_for_times({partition: command.position})
            offset = found[partition].offset
        consumer.assign([partition])
        if command.origin != "start":
            consumer.seek(partition, offset)
        await consume(consumer, stop)


async def join(brokers: str, topic: str, stop: threading.Event) -> None:
    consumer = AIOKafkaConsumer(
        topic,
        bootstrap_servers=brokers,
        group_id=topic,
        auto_offset_reset="earliest",
        auto_commit_interval_ms=driver.COMMIT_INTERVAL_MS,
        heartbeat_interval_ms=driver.HEARTBEAT_INTERVAL_MS,
        session_timeout_ms=driver.SESSION_TIMEOUT_MS,
    )
    async with consumer:
        await consume(consumer, stop)


async def consume(consumer: AIOKafkaConsumer, stop: threading.Event) -> None:
    while not stop.is_set():
        fetched = await consumer.getmany(timeout_ms=driver.POLL_MS)
        for records in fetched.values():
            for record in records:
                driver.print_record(record.offset, record.timestamp, record.key, record.value, record.headers)


driver.serve(Aiokafka())
