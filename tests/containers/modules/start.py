"""start.py MODE IMAGE: prints "bootstrap HOST:PORT"; stops the container at the end of input."""
import sys

from testcontainers.kafka import KafkaContainer

container = KafkaContainer(sys.argv[2])
with container.with_kraft() if sys.argv[1] == "kraft" else container as kafka:
    print("bootstrap", kafka.get_bootstrap_server(), flush=True)
    sys.stdin.read()
