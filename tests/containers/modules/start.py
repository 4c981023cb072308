"""start.py MODE IMAGE: prints "bootstrap HOST:PORT [URL]", and stops at the end of input."""
import sys

from testcontainers.kafka import KafkaContainer, RedpandaContainer

mode, image = sys.argv[1:]
container = RedpandaContainer(image) if mode == "redpanda" else KafkaContainer(image)
with container.with_kraft() if mode == "kraft" else container as kafka:
    urls = [kafka.get_schema_registry_address()] if mode == "redpanda" else []
    print("bootstrap", kafka.get_bootstrap_server(), *urls, flush=True)
    sys.stdin.read()
