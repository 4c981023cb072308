"""First inputs for fuzz_stores: small stores with the password "secret" and few iterations."""

import ssl
import struct
import subprocess
import tempfile
from pathlib import Path

NEW = "req -x509 -newkey ed25519 -nodes"
JKS_KEY = bytes.fromhex("3040300c060a2b060104012a021101010430") + bytes(48)
JCEKS_KEY = bytes.fromhex("303e301a06092b060104012a021301300d0408" + "01" * 8 + "0201020420")
SEALED = (
    b"\xac\xed\0\5sr\0\1A" + bytes(9) + b"\0\2[\0\1at\0\2[BL\0\1bq\0~\0\1xp"
    b"ur\0\2[B" + bytes(9) + b"\0\0xp\0\0\0\1Xt\0\1Y"
)


def sized(data):
    return struct.pack(">I", len(data)) + data


def java_stores(der):
    certificate = b"\0\5X.509" + sized(der)
    for tag, entry in (
        (1, sized(JKS_KEY) + b"\0\0\0\1" + certificate),
        (1, sized(JCEKS_KEY + bytes(32)) + b"\0\0\0\1" + certificate),
        (2, certificate),
        (3, SEALED),
    ):
        yield struct.pack(">4I", 0xCECECECE, 2, 1, tag) + b"\0\1a" + bytes(8) + entry + bytes(20)


def stores_seeds():
    with tempfile.TemporaryDirectory() as folder:

        def openssl(words):
            return subprocess.run(
                ["openssl", *words.split()], cwd=folder, check=True, capture_output=True
            ).stdout

        constraints = "-addext nameConstraints=permitted;DNS:example"
        openssl(f"{NEW} -subj /CN=ca -keyout ca.key -out ca {constraints}")
        names = "-addext subjectAltName=DNS:*.example,IP:::1"
        openssl(f"{NEW} -subj /CN=a -keyout key -out own -CA ca -CAkey ca.key {names}")
        own, authority = (Path(folder, name).read_bytes() for name in ("own", "ca"))
        yield Path(folder, "key").read_bytes() + own + authority
        yield from java_stores(ssl.PEM_cert_to_DER_cert(own.decode()))
        secret = "-passout pass:secret -iter 2"
        legacy = "-v1 PBE-SHA1-RC4-128 -provider legacy -provider default"
        for scheme in ("-v1 PBE-SHA1-3DES", "-v2 aes128", legacy):
            yield openssl(f"pkcs8 -topk8 -in key {secret} {scheme}") + own
        openssl("ecparam -name P-256 -genkey -noout -out ec")
        yield openssl("ec -in ec -aes128 -passout pass:secret")
        for options in ("", "-legacy", "-certpbe NONE -name a", "-certpbe NONE -keypbe NONE"):
            yield openssl(
                f"pkcs12 -export -inkey key -in own -certfile ca {secret} {options} -nomac"
            )
        yield openssl(f"pkcs12 -export -inkey key -in own {secret}")
    yield sized(b"listener.name.ssl.ssl.keystore.key") + sized(b"value")
