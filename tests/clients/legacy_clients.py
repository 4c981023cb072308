"""Clients that need the request versions that Kafka 4.0 removed, and how they are installed.

Each toolchain is separate from that of the current clients, so a run without them fetches nothing.
"""

import os
import shutil
from pathlib import Path

import toolchains

FOLDER = Path(toolchains.CLIENTS, "legacy")
JAVA_VERSIONS = ("0.10.0.1", "0.10.2.2", "1.1.1")


def python(script):
    folder = toolchains.venv(str(FOLDER / "requirements.txt"), toolchains.python_3_11())
    return [os.path.join(folder, "bin", "python"), str(FOLDER / script)]


def kafka_node():
    """Its snappy codec is an optional native module, which the lock file leaves out."""
    sources = [*FOLDER.glob("*.js*"), Path(toolchains.CLIENTS, "node", "scenario.js")]
    env = toolchains.tool_environment()
    with toolchains.cached("kafka-node", sources) as (folder, new):
        if new:
            for path in sources:
                shutil.copy(path, folder)
            toolchains.run(["npm", "ci", "--no-audit", "--no-fund"], cwd=folder, env=env)
    return [toolchains.node(), os.path.join(folder, "kafka-node.js")]


def java(version):
    option = "-Dkafka.version=" + version
    classes = toolchains.maven_program("java-clients-" + version, FOLDER / "Legacy.java", option)
    small = ["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
    return ["java", *small, "-cp", classes, "Legacy"]


def sarama(version):
    source = os.path.join(toolchains.CLIENTS, "go")
    folder = toolchains.go_build("go-legacy", source, "-modfile=legacy.go.mod", "./sarama")
    return ["env", "SARAMA_VERSION=" + version, os.path.join(folder, "sarama")]


def codecs(*names):
    return ["compression_of_" + name for name in ("none", *names)]


ALL_CODECS = codecs("gzip", "snappy", "lz4")
COMMON = ["produce_consume", "sizes", "rebalance"]
FULL = [*COMMON, *ALL_CODECS, "nulls", "offsets_by_time"]

# As CLIENTS of run.py.
CLIENTS = {
    "kafka-node": (kafka_node, [*COMMON, *codecs("gzip")]),
    "pykafka": (lambda: python("client_pykafka.py"), [*COMMON, *ALL_CODECS, "nulls"]),
    "faust": (lambda: python("client_faust.py"), ["produce_consume", *codecs("gzip")]),
    "old-sarama": (lambda: sarama("default"), [*FULL, "headers", "idempotent", "admin"]),
    "old-sarama-0.10.2.0": (lambda: sarama("0.10.2.0"), FULL),
    **{
        "java-" + version: (lambda v=version: java(v), FULL[:-1] if version < "0.10.1" else FULL)
        for version in JAVA_VERSIONS
    },
}
