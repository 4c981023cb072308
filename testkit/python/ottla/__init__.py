"""A real Kafka-compatible cluster for each test: a thin wrapper of `ottla dev`."""

from ._cluster import Cluster, Fault, Node
from ._program import OttlaError

__all__ = ["Cluster", "Fault", "Node", "OttlaError"]
