"""Runs share consumers of librdkafka that ask for one record at a time, until it is killed.

Arguments: BOOTSTRAP TOPIC GROUP CONSUMERS WORK_MS
Each finished record prints its consumer, key and offset."""
import os
import sys
import threading
import time

from confluent_kafka import ShareConsumer

bootstrap, topic, group, consumers, work_ms = sys.argv[1:]


def consume(number: int) -> None:
    with ShareConsumer({"bootstrap.servers": bootstrap, "group.id": group, "max.poll.records": 1}) as consumer:
        consumer.subscribe([topic])
        while True:
            for record in consumer.poll(1.0):
                time.sleep(int(work_ms) / 1000)
                os.write(1, b"%d %s %d\n" % (number, record.key(), record.offset()))


for i in range(int(consumers)):
    threading.Thread(target=consume, args=(i,)).start()
