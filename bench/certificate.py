"""The TLS identity that all brokers of a benchmark share."""

import os
import subprocess
from dataclasses import dataclass


@dataclass(frozen=True)
class Store:
    keys: str
    certificate: str


def make_store(home: str) -> Store:
    """A PEM store with a self-signed RSA certificate for the loopback address."""
    key, certificate, store = (os.path.join(home, "tls." + end) for end in ("key", "crt", "pem"))
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=bench"]
    command += ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate]
    subprocess.run(command, check=True, capture_output=True)
    with open(store, "w") as out, open(key) as first, open(certificate) as second:
        out.write(first.read() + second.read())
    return Store(store, certificate)
