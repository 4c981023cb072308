#!/usr/bin/env python3
"""Spring Kafka and Spring Cloud Stream's Kafka binder, configured by Spring Boot."""

from collections import Counter

import harness  # isort: skip
import cases
from harness import Application, read, wait_for_values
from ottla import new_broker

TAGS = {"*": "slow"}

GOOD = [f"good{number}" for number in range(40)]
FLAKY, POISON = ["flaky0", "flaky1", "flaky2"], ["poison0", "poison1"]
ORDERS = [*GOOD[:10], *FLAKY, *GOOD[10:20], *POISON, *GOOD[20:]]
ATTEMPTS = 3


def start(broker, application, main_class, *settings, java=harness.java_command):
    arguments = [f"--spring.{one}" for one in settings]
    arguments += [f"--spring.kafka.bootstrap-servers={broker.bootstrap}"]
    command = java(application, "apps." + main_class, *arguments)
    return Application("spring-" + main_class, command)


def start_listener(broker, main_class, *settings, **options):
    earliest = "kafka.consumer.auto-offset-reset=earliest"
    return start(broker, "spring_kafka", main_class, earliest, *settings, **options)


def test_transactions_with_a_dead_letter_topic():
    settings = ["kafka.producer.transaction-id-prefix=billing-"]
    settings += ["kafka.consumer.isolation-level=read_committed"]
    with new_broker() as broker:
        harness.create_topics(broker, "orders", "orders-dlt", "invoices")
        harness.write(broker.bootstrap, "orders", ORDERS)
        with start_listener(broker, "Transactions", *settings) as application:
            wait_for_values(application, broker.bootstrap, "orders-dlt", POISON)
            wait_for_values(application, broker.bootstrap, "invoices", GOOD + FLAKY)
            written = Counter(read(broker.bootstrap, "invoices", "read_uncommitted"))
            assert written == Counter(GOOD + FLAKY * 2 + POISON * ATTEMPTS), written
            harness.crash(broker)
            harness.write(broker.bootstrap, "orders", ["last"])
            wait_for_values(application, broker.bootstrap, "invoices", [*GOOD, *FLAKY, "last"])


def test_retry_and_dead_letter_topics():
    with new_broker() as broker:
        harness.write(broker.bootstrap, "orders", ORDERS)
        with start_listener(broker, "Retries") as application:
            wait_for_values(application, broker.bootstrap, "orders-dlt", POISON)
            wait_for_values(application, broker.bootstrap, "invoices", GOOD + FLAKY)
        retried = Counter(read(broker.bootstrap, "orders-retry"))
        assert retried == Counter(FLAKY + POISON * (ATTEMPTS - 1)), retried


def test_transactions_of_spring_kafka_3_0():
    settings = ["kafka.producer.transaction-id-prefix=billing-"]
    with new_broker() as broker:
        harness.create_topics(broker, "orders", "orders.DLT", "invoices")
        harness.write(broker.bootstrap, "orders", ORDERS)
        with start_listener(
            broker, "Transactions", *settings, java=harness.old_java_command
        ) as old:
            wait_for_values(old, broker.bootstrap, "orders.DLT", POISON)
            wait_for_values(old, broker.bootstrap, "invoices", GOOD + FLAKY)


def run_binder(*more):
    """Returns the offsets of the output records."""
    settings = [
        "bindings.bill-in-0.destination=orders",
        "bindings.bill-in-0.group=billing",
        "bindings.bill-out-0.destination=invoices",
        "kafka.bindings.bill-in-0.consumer.enable-dlq=true",
        *more,
    ]
    settings = ["cloud.stream." + one for one in settings]
    with new_broker(overrides={"auto.create.topics.enable": "false"}) as broker:
        with start(broker, "spring_cloud_stream", "Binder", *settings) as application:
            application.wait_for("its start", lambda: "Started Binder" in application.output())
            harness.write(broker.bootstrap, "orders", ORDERS)
            invoices = [order.upper() for order in GOOD + FLAKY]
            wait_for_values(application, broker.bootstrap, "invoices", invoices)
            wait_for_values(application, broker.bootstrap, "error.orders.billing", POISON)
        return [int(offset) for offset in read(broker.bootstrap, "invoices", form="%o")]


def test_cloud_stream_binder():
    assert run_binder() == list(range(len(GOOD + FLAKY)))


def test_cloud_stream_binder_with_transactions():
    offsets = run_binder(
        "kafka.binder.transaction.transaction-id-prefix=billing-",
        "kafka.binder.required-acks=all",
    )
    assert offsets == list(range(0, 2 * len(GOOD + FLAKY), 2)), "a marker follows each record"


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
