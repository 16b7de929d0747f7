"""The driver of kafka-python."""

import threading
from contextlib import closing

from kafka import KafkaConsumer, KafkaProducer, TopicPartition

import driver

# The client can lose its assignment if a poll times out during a rebalance, and the rebalance ends before the next poll.
GROUP_POLL_MS = 120_000


class KafkaPython:
    def __init__(self) -> None:
        self.producer: KafkaProducer | None = None

    def read(self, command: driver.Read, stop: threading.Event) -> None:
        consumer = KafkaConsumer(
            bootstrap_servers=command.brokers,
            client_id=command.client_id,
            isolation_level=command.isolation,
            max_partition_fetch_bytes=command.fetch_bytes,
            fetch_max_wait_ms=driver.FETCH_WAIT_MS,
        )
        with closing(consumer):
            partition = TopicPartition(command.topic, 0)
            consumer.assign([partition])
            if command.origin == "start":
                consumer.seek_to_beginning(partition)
            elif command.origin == "time":
                consumer.seek(partition, consumer.offsets_for_times({partition: command.position})[partition].offset)
            else:
                consumer.seek(partition, command.position)
            consume(consumer, stop, driver.POLL_MS)

    def join(self, brokers: str, topic: str, stop: threading.Event) -> None:
        consumer = KafkaConsumer(
            topic,
            bootstrap_servers=brokers.split(","),
            group_id=topic,
            auto_offset_reset="earliest",
            auto_commit_interval_ms=driver.COMMIT_INTERVAL_MS,
            heartbeat_interval_ms=driver.HEARTBEAT_INTERVAL_MS,
            session_timeout_ms=driver.SESSION_TIMEOUT_MS,
        )
        with closing(consumer):
            consume(consumer, stop, GROUP_POLL_MS)

    def produce(self, brokers: str, topic: str, partition: int, key: bytes) -> None:
        if self.producer is None:
            self.producer = KafkaProducer(bootstrap_servers=brokers.split(","))
        self.producer.send(topic, key=key, value=key, partition=partition).get()

    def open(self, command: driver.Open) -> driver.Producer:
        return NamedProducer(command)


class NamedProducer:
    def __init__(self, command: driver.Open) -> None:
        self.client = KafkaProducer(
            bootstrap_servers=command.brokers,
            client_id=command.name,
            transactional_id=command.transactional_id,
            reconnect_backoff_max_ms=1000,
        )
        if command.transactional_id:
            self.client.init_transactions()

    def send(self, topic: str, partition: int, key: bytes, done: driver.Done) -> None:
        result = self.client.send(topic, key=key, value=key, partition=partition)
        result.add_callback(lambda _: done(None))
        result.add_errback(done)

    def begin(self) -> None:
        self.client.begin_transaction()

    def commit(self) -> None:
        self.client.commit_transaction()

    def abort(self) -> None:
        self.client.abort_transaction()

    def close(self) -> None:
        self.client.close(timeout=0)


def consume(consumer: KafkaConsumer, stop: threading.Event, poll_ms: int) -> None:
    while not stop.is_set():
        for records in consumer.poll(timeout_ms=poll_ms).values():
            for record in records:
                driver.print_record(record.offset, record.timestamp, record.key, record.value, record.headers)


driver.serve(KafkaPython())
