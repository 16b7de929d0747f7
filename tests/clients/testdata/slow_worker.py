"""Works 0.2 s on each job of the topic "jobs" with default settings, and prints the job."""

import sys
import time

from confluent_kafka import ShareConsumer

with ShareConsumer({"bootstrap.servers": sys.argv[1], "group.id": "workers"}) as consumer:
    consumer.subscribe(["jobs"])
    while True:
        for message in consumer.poll(1.0):
            time.sleep(0.2)
            print(int(message.value()), flush=True)
