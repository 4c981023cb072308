"""The security probe (see ../test_security.py) for Python: secure.py confluent|aiokafka|kcat"""

import asyncio
import os
import ssl
import subprocess
import sys
import time

BATCH = 20


def setting(name):
    return os.environ.get("PROBE_" + name)


def batches():
    end, count = time.monotonic() + int(setting("SECONDS")), 0
    while count == 0 or time.monotonic() < end:
        yield [b"%d" % number for number in range(count, count + BATCH)]
        count += BATCH


def librdkafka_settings():
    settings = {
        "bootstrap.servers": setting("SERVER"),
        "broker.address.family": "v4",
        "security.protocol": setting("PROTOCOL"),
        "ssl.ca.location": setting("CA"),
        "ssl.certificate.location": setting("IDENTITY"),
        "ssl.key.location": setting("IDENTITY"),
        "sasl.mechanism": setting("MECHANISM"),
        "sasl.username": setting("USER"),
        "sasl.password": setting("SECRET"),
    }
    return {key: value for key, value in settings.items() if value}


def with_confluent():
    from confluent_kafka import Consumer, Producer, TopicPartition

    def fail(error, _=None):
        if error is not None:
            print(error, flush=True)
            os._exit(1)

    # A connection that is lost under load is replaced; without load it means a failure.
    settings = librdkafka_settings() | ({} if int(setting("SECONDS")) else {"error_cb": fail})
    if setting("MECHANISM") == "OAUTHBEARER":
        settings["oauth_cb"] = lambda _: (setting("SECRET"), time.time() + 600)
    producer, sent, got = Producer({**settings, "enable.idempotence": True}), [], []
    for values in batches():
        for value in values:
            producer.produce(setting("TOPIC"), value, on_delivery=fail)
        producer.flush()
        sent += values
    consumer = Consumer({**settings, "group.id": setting("TOPIC"), "enable.auto.commit": False})
    consumer.assign([TopicPartition(setting("TOPIC"), 0, 0)])
    while len(got) < len(sent):
        got += [message.value() for message in consumer.consume(len(sent) - len(got), 1)]
    assert got == sent


def with_kcat():
    """Debian's librdkafka has Kerberos, and the wheel of confluent-kafka does not."""
    settings = librdkafka_settings()
    principal = settings.pop("sasl.username")
    os.environ["KRB5CCNAME"] = f"{settings['sasl.password']}.{os.getpid()}.cache"
    subprocess.run(["kinit", "-k", "-t", settings.pop("sasl.password"), principal], check=True)
    settings["sasl.kerberos.min.time.before.relogin"] = 0
    words = ["kcat", "-t", setting("TOPIC"), *(f"-X{k}={v}" for k, v in settings.items())]
    sent = b"".join(value + b"\n" for value in next(batches()))
    subprocess.run([*words, "-P"], input=sent, check=True)
    assert subprocess.check_output([*words, "-C", "-c", str(BATCH)]) == sent


async def with_aiokafka():
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
    from aiokafka.abc import AbstractTokenProvider

    class Token(AbstractTokenProvider):
        async def token(self):
            return setting("SECRET")

    context = ssl.create_default_context(cafile=setting("CA"))
    if setting("IDENTITY"):
        context.load_cert_chain(setting("IDENTITY"))
    if setting("MECHANISM") == "GSSAPI":
        os.environ |= {"KRB5_CLIENT_KTNAME": setting("SECRET"), "KRB5CCNAME": "MEMORY:"}
    settings = {
        "bootstrap_servers": setting("SERVER"),
        "security_protocol": setting("PROTOCOL"),
        "ssl_context": context,
        "sasl_mechanism": setting("MECHANISM") or "PLAIN",
        "sasl_plain_username": setting("USER"),
        "sasl_plain_password": setting("SECRET"),
        "sasl_oauth_token_provider": Token(),
    }
    sent, topic = [], setting("TOPIC")
    async with AIOKafkaProducer(**settings) as producer:
        for values in batches():
            await asyncio.gather(*[await producer.send(topic, value) for value in values])
            sent += values
    async with AIOKafkaConsumer(topic, auto_offset_reset="earliest", **settings) as consumer:
        assert [(await consumer.getone()).value for _ in sent] == sent


if __name__ == "__main__":
    {
        "confluent": with_confluent,
        "kcat": with_kcat,
        "aiokafka": lambda: asyncio.run(with_aiokafka()),
    }[sys.argv[1]]()
