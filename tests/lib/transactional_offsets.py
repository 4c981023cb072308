"""Sends a group's offsets to a transaction of librdkafka."""

import queue
import threading

from confluent_kafka import KafkaException


def send_offsets(producer, offsets, metadata, timeout_s):
    """Enforces the call's timeout, which librdkafka ignores (its issues 5456 and 5511)."""
    errors = queue.SimpleQueue()

    def call():
        try:
            producer.send_offsets_to_transaction(offsets, metadata, timeout_s)
            errors.put(None)
        except KafkaException as error:
            errors.put(str(error))

    threading.Thread(target=call, daemon=True).start()
    try:
        failure = errors.get(timeout=2 * timeout_s)
    except queue.Empty:
        failure = "send_offsets_to_transaction has outlasted its timeout"
        print(failure, flush=True)
    if failure:
        raise KafkaException(failure)
