"""Share consumers of librdkafka for test_share_order.py, which describes arguments and output."""

import os
import random
import sys
import threading
import time
import traceback

from confluent_kafka import AcknowledgeType, ShareConsumer


def work(chance):
    config = {"bootstrap.servers": ",".join(sys.argv[3:]), "group.id": "workers", "log_level": 2}
    consumer = ShareConsumer(
        config | {"share.acknowledgement.mode": "explicit", "max.poll.records": 3}
    )
    consumer.subscribe(["jobs"])
    while True:
        for job in consumer.poll(1):
            assert job.error() is None, job.error()
            time.sleep(chance.random() / 50)
            if chance.randrange(10) == 0:
                consumer.acknowledge(job, AcknowledgeType.RELEASE)
                continue
            os.write(1, b"librdkafka %s %d\n" % (job.key(), job.offset()))
            consumer.acknowledge(job, AcknowledgeType.ACCEPT)


def fail(failure):
    traceback.print_exception(failure.exc_value)
    os._exit(1)


threading.excepthook = fail
for number in range(int(sys.argv[1])):
    threading.Thread(target=work, args=[random.Random(int(sys.argv[2]) + number)]).start()
