#!/usr/bin/env python3
"""ottla replay with the dead letters that Spring, Connect, Streams and Quarkus write."""

import contextlib
import json
import os
import tempfile
from pathlib import Path

import harness  # isort: skip
import cases
import dead_letters
import wire
from client import Client
from commands import run_ottla
from harness import Application, read, wait_for_values
from ottla import new_broker
from test_connect import Connect
from test_spring import ATTEMPTS, start, start_listener

TAGS = {"*": "slow"}

ORDERS = ["good0", "poison0", "good1"]
BINDINGS = [
    "cloud.stream.bindings.bill-in-0.destination=orders",
    "cloud.stream.bindings.bill-in-0.group=billing",
    "cloud.stream.bindings.bill-out-0.destination=invoices",
    "cloud.stream.kafka.bindings.bill-in-0.consumer.enable-dlq=true",
]
STARTED = "Sink task finished initialization and start"


@contextlib.contextmanager
def broker_with_orders(*topics):
    """Also yields the file whose creation fixes the application."""
    with new_broker() as broker, tempfile.TemporaryDirectory() as folder:
        os.environ["POISON_CURE"] = str(Path(folder, "cure"))
        harness.create_topics(broker, "orders", "invoices", *topics)
        harness.write(broker.bootstrap, "orders", ORDERS)
        yield broker, Path(folder, "cure")


def replay(broker, topic, *words):
    words = ("--source", "orders", "--json", *words)
    return json.loads(run_ottla("replay", topic, "-b", broker.bootstrap, *words).stdout)


def replay_once(broker, topic, group, reason):
    (kind,) = replay(broker, topic, "--dry-run")["reasons"]["items"]
    assert kind["group"] == group and reason in kind["reason"], kind
    done = replay(broker, topic)
    assert (done["replayed"], done["copies"]) == (1, 0), done
    assert replay(broker, topic)["replayed"] == 0


def fix_and_replay(application, broker, cure, topic="orders-dlt", group=None, invoices=ORDERS):
    wait_for_values(application, broker.bootstrap, topic, ["poison0"])
    cure.touch()
    replay_once(broker, topic, group, "")
    wait_for_values(application, broker.bootstrap, "invoices", invoices)
    assert read(broker.bootstrap, topic) == ["poison0"]


def test_spring_with_transactions():
    settings = ["kafka.producer.transaction-id-prefix=billing-"]
    settings += ["kafka.consumer.isolation-level=read_committed"]
    with (
        broker_with_orders("orders-dlt") as (broker, cure),
        start_listener(broker, "Transactions", *settings) as application,
    ):
        fix_and_replay(application, broker, cure, group="billing")


def test_spring_makes_all_retries_again():
    def read_all(topic):
        return read(broker.bootstrap, topic)

    with broker_with_orders() as (broker, cure), start_listener(broker, "Retries") as application:
        wait_for_values(application, broker.bootstrap, "orders-dlt", ["poison0"])
        replay_once(broker, "orders-dlt", "billing", "poison0")
        application.wait_for("the second letter", lambda: len(read_all("orders-dlt")) == 2)
        assert len(read_all("orders-retry")) == 2 * (ATTEMPTS - 1)

        # A copy must lose the count of attempts too.
        run_ottla("topic", "truncate", "orders", "--yes", "-b", broker.bootstrap)
        assert replay(broker, "orders-dlt")["copies"] == 1
        application.wait_for("the third letter", lambda: len(read_all("orders-dlt")) == 3)
        assert len(read_all("orders-retry")) == 3 * (ATTEMPTS - 1)

        cure.touch()
        replay_once(broker, "orders-dlt", "billing", "poison0")
        wait_for_values(application, broker.bootstrap, "invoices", ORDERS)


def test_spring_cloud_stream():
    with (
        broker_with_orders("error.orders.billing") as (broker, cure),
        start(broker, "spring_cloud_stream", "Binder", *BINDINGS) as application,
    ):
        invoices = [order.upper() for order in ORDERS]
        fix_and_replay(application, broker, cure, "error.orders.billing", invoices=invoices)


def test_streams():
    with broker_with_orders("orders-dlt") as (broker, cure):
        command = harness.java_command("streams", "Billing", broker.bootstrap, cure.parent)
        with Application("billing", command) as application:
            fix_and_replay(application, broker, cure)


def test_streams_after_a_failed_send():
    """That dead letter has no copy."""
    large = "x" * 200000
    with broker_with_orders("orders-dlt") as (broker, cure):
        cure.touch()
        harness.write(broker.bootstrap, "orders", [large])
        command = harness.java_command("streams", "Billing", broker.bootstrap, cure.parent)
        with Application("billing", command) as application:
            sizes = application.wait_for(
                "the letter", lambda: read(broker.bootstrap, "orders-dlt", form="%S")
            )
        assert sizes == ["-1"]
        replay_once(broker, "orders-dlt", None, "max.request.size")
        assert sorted(read(broker.bootstrap, "orders")) == sorted([*ORDERS, large, large])


def test_spring_cloud_stream_after_an_earlier_failure():
    """The record has come from a dead letter of another topic, with that one's origin."""
    letters = "error.orders.billing"
    with (
        broker_with_orders(letters, "carts") as (broker, _),
        start(broker, "spring_cloud_stream", "Binder", *BINDINGS) as application,
        Client(broker.port) as client,
    ):
        harness.write(broker.bootstrap, "carts", ["poison1"])
        inherited = dead_letters.headers("binder", "carts", 0, 0)
        client.produce("orders", 0, wire.batch([b"poison1"], headers=inherited))
        wait_for_values(application, broker.bootstrap, letters, ["poison0", "poison1"])
        sources = replay(broker, letters, "--dry-run")["sources"]["items"]
        assert sources == [{"source": "orders", "count": 2}]


def test_quarkus_whose_copy_lacks_a_field():
    whole = "poison1;currency=JPY"
    for strategy in ("dead-letter-queue", "delayed-retry-topic"):
        with broker_with_orders("orders-dlt", "orders_retry_100") as (broker, cure):
            harness.write(broker.bootstrap, "orders", [whole])
            command = harness.java_command("smallrye", "apps.Orders", broker.bootstrap, strategy)
            with Application("smallrye", command) as application:
                wait_for_values(application, broker.bootstrap, "orders-dlt", ["poison0", "poison1"])
                cure.touch()
                done = replay(broker, "orders-dlt")
                assert (done["replayed"], done["copies"]) == (2, 0), (strategy, done)
                application.wait_for(
                    "the bill", lambda a=application: "billed poison1" in a.output()
                )
                assert read(broker.bootstrap, "orders").count(whole) == 2


def test_connect_sink():
    """No order is JSON, and the fix is another converter."""

    def configure(converter):
        connect.request("PUT", "/connectors/sink/config", sink | {"value.converter": converter})

    def task_converter():
        tasks = connect.request("GET", "/connectors/sink/tasks")
        return [task["config"]["value.converter"] for task in tasks]

    text = "org.apache.kafka.connect.storage.StringConverter"
    with broker_with_orders("orders-dlt") as (broker, cure):
        connect, output = Connect(broker.bootstrap, cure.parent), cure.with_name("sink.txt")
        sink = {
            "connector.class": "FileStreamSink",
            "topics": "orders",
            "file": str(output),
            "errors.tolerance": "all",
            "errors.deadletterqueue.topic.name": "orders-dlt",
            "errors.deadletterqueue.context.headers.enable": "true",
        }
        with connect.start("connect-sink") as worker:
            worker.wait_for("a healthy worker", lambda: connect.request("GET", "/health"))
            configure("org.apache.kafka.connect.json.JsonConverter")
            wait_for_values(worker, broker.bootstrap, "orders-dlt", ORDERS)
            configure(text)
            worker.wait_for("the new task", lambda: worker.output().count(STARTED) == 2)
            assert task_converter() == [text]
            done = replay(broker, "orders-dlt")
            assert (done["replayed"], done["copies"]) == (len(ORDERS), 0), done
            assert all("Converting" in one["reason"] for one in done["reasons"]["items"]), done
            worker.wait_for("the lines", lambda: len(output.read_text().split()) >= len(ORDERS))
            assert replay(broker, "orders-dlt")["replayed"] == 0
            assert sorted(output.read_text().split()) == sorted(ORDERS)


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
