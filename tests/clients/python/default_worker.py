"""A share consumer with default settings. tests/lib/share_workers.py describes its jobs."""

import os
import sys
import time

from confluent_kafka import ShareConsumer

consumer = ShareConsumer(
    {"bootstrap.servers": sys.argv[1], "group.id": sys.argv[2], "log_level": 2}
)
consumer.subscribe(sys.argv[3:])
while True:
    for job in consumer.poll(1):
        assert job.error() is None, job.error()
        name = b" librdkafka %s %d\n" % (job.key(), job.offset())
        os.write(1, b"begin" + name)
        if job.value() == b"crash":
            time.sleep(0.3)
            os._exit(3)
        time.sleep(int(job.value()) / 1000)
        os.write(1, b"end" + name)
