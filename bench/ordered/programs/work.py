"""Runs share consumers of librdkafka that ask for POLL_RECORDS at a time, until it is killed.

Arguments: POLL_RECORDS BOOTSTRAP TOPIC GROUP CONSUMERS WORK_MS
Each finished record prints its consumer, key and offset."""
import os
import sys
import threading
import time

from confluent_kafka import ShareConsumer

poll_records, bootstrap, topic, group, consumers, work_ms = sys.argv[1:]


def consume(number: int) -> None:
    config = {"bootstrap.servers": bootstrap, "group.id": group, "max.poll.records": int(poll_records)}
    with ShareConsumer(config) as consumer:
        consumer.subscribe([topic])
        while True:
            for record in consumer.poll(1.0):
                time.sleep(int(work_ms) / 1000)
                os.write(1, b"%d %s %d\n" % (number, record.key(), record.offset()))


for i in range(int(consumers)):
    threading.Thread(target=consume, args=(i,)).start()
