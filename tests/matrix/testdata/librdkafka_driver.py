"""The driver of librdkafka, through confluent-kafka."""

import threading
from contextlib import closing, suppress
from typing import cast

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

import driver


class Librdkafka:
    def __init__(self) -> None:
        self.producer: Producer | None = None

    def read(self, command: driver.Read, stop: threading.Event) -> None:
        consumer = Consumer({
            "bootstrap.servers": command.brokers,
            "client.id": command.client_id,
            "group.id": command.client_id,
            "enable.auto.commit": False,
            "auto.offset.reset": "error",
            "check.crcs": True,
            "isolation.level": command.isolation,
            "max.partition.fetch.bytes": command.fetch_bytes,
            "fetch.wait.max.ms": driver.FETCH_WAIT_MS,
        })
        with closing(consumer):
            offset = OFFSET_BEGINNING if command.origin == "start" else command.position
            partitions = [TopicPartition(command.topic, 0, offset)]
            if command.origin == "time":
                partitions = consumer.offsets_for_times(partitions)
            consumer.assign(partitions)
            consume(consumer, stop)

    def join(self, brokers: str, topic: str, stop: threading.Event) -> None:
        consumer = Consumer({
            "bootstrap.servers": brokers,
            "group.id": topic,
            "auto.offset.reset": "earliest",
            "auto.commit.interval.ms": driver.COMMIT_INTERVAL_MS,
            "heartbeat.interval.ms": driver.HEARTBEAT_INTERVAL_MS,
            "session.timeout.ms": driver.SESSION_TIMEOUT_MS,
        })
        with closing(consumer):
            consumer.subscribe([topic])
            consume(consumer, stop)

    def produce(self, brokers: str, topic: str, partition: int, key: bytes) -> None:
        if self.producer is None:
            self.producer = Producer({"bootstrap.servers": brokers, "enable.idempotence": True})
        results: list[KafkaError | None] = []
        self.producer.produce(topic, key=key, value=key, partition=partition, on_delivery=lambda error, _: results.append(error))
        self.producer.flush()
        if results != [None]:
            raise KafkaException(*results)

    def open(self, command: driver.Open) -> driver.Producer:
        return NamedProducer(command)


class NamedProducer:
    def __init__(self, command: driver.Open) -> None:
        transactional = {"transactional.id": command.transactional_id} if command.transactional_id else {}
        self.client = Producer({
            "bootstrap.servers": command.brokers,
            "client.id": command.name,
            "enable.idempotence": True,
            "linger.ms": 0,
            "reconnect.backoff.max.ms": 1000,
            # The client otherwise needs five minutes to notice a topic that was missing at its last refresh.
            "topic.metadata.refresh.interval.ms": 3000,
            **transactional,
        })
        if transactional:
            self.client.init_transactions()
        self.closed = threading.Event()
        threading.Thread(target=self.deliver_results, daemon=True).start()

    def deliver_results(self) -> None:
        while not self.closed.is_set():
            # A fatal error is raised here, and the records get their own errors.
            with suppress(KafkaException, SystemError):
                self.client.poll(1)

    def send(self, topic: str, partition: int, key: bytes, done: driver.Done) -> None:
        self.client.produce(topic, key=key, value=key, partition=partition, on_delivery=lambda error, _: done(error))

    def begin(self) -> None:
        self.client.begin_transaction()

    def commit(self) -> None:
        self.client.commit_transaction()

    def abort(self) -> None:
        self.client.abort_transaction()

    def close(self) -> None:
        self.closed.set()


def consume(consumer: Consumer, stop: threading.Event) -> None:
    while not stop.is_set():
        message = consumer.poll(driver.POLL_MS / 1000)
        if message is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        headers = cast(list[tuple[str, bytes]], message.headers() or [])
        driver.print_record(cast(int, message.offset()), message.timestamp()[1], message.key() or b"", message.value(), headers)


driver.serve(Librdkafka())
