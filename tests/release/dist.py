"""The artifacts under test: those in OTTLA_DIST, or else those that scripts/test has just built."""

import os
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path[1:1] = [f"{TOP}/{one}" for one in ("tests/lib", "tests/containers")]
sys.path.append(f"{TOP}/scripts/parts/release")

import cases
from kcat import kcat

BUILD = Path(os.environ.get("OTTLA_BUILT") or TOP / "build")
FOLDER = TOP / os.environ.get("OTTLA_DIST", BUILD / "dist")
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


def artifact(pattern):
    found = list(FOLDER.glob(pattern))
    if not found and os.geteuid() != 0:
        raise cases.Skip("scripts/release needs root")
    assert len(found) == 1, f"{len(found)} files match {FOLDER}/{pattern}: see scripts/release"
    return found[0]


def produce(bootstrap):
    """Writes batches with each codec, and returns their records."""
    sent = []
    for codec in CODECS:
        lines = [f"{codec} {number} {'é' * number}" for number in range(200)]
        kcat(bootstrap, "-P", "-t", "t", f"-Xcompression.codec={codec}", lines=lines)
        sent += lines
    return sent


def consume(bootstrap):
    return kcat(bootstrap, "-C", "-t", "t", "-e", "-q", "-Xcheck.crcs=true")


def round_trip(bootstrap):
    sent = produce(bootstrap)
    assert consume(bootstrap) == sent
    return sent
