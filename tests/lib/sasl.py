"""SASL logins on a test client, and the settings of a broker that asks for them."""

import base64
import hashlib
import hmac
import os
import struct

from client import NONE, Client
from ottla import Broker, free_port

UNSUPPORTED_MECHANISM, ILLEGAL_STATE, FAILED = 33, 34, 58
HASHES = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}
NUMBERS = {"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule required"


def password_of(user):
    return user + "-secret"


def plain_users(*users):
    options = " ".join(f'user_{user}="{password_of(user)}"' for user in users)
    return f"{PLAIN_MODULE} {options};"


def sasl_broker(settings=None, users=("alice", "bob"), **arguments):
    """A broker with a plain listener, and SASL_PLAINTEXT with PLAIN and SCRAM at `sasl_port`."""
    broker = Broker(**arguments)
    broker.sasl_port = free_port()
    broker.overrides = {
        "listeners": f"PLAINTEXT://{broker.bootstrap},SASL_PLAINTEXT://127.0.0.1:{broker.sasl_port}",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": plain_users(*users),
        "ottla.authentication.timeout.ms": 600000,  # so that it hides no missing close
        **(settings or {}),
    }
    return broker


def upsertion(user, password, mechanism="SCRAM-SHA-256", iterations=4096):
    salt = os.urandom(20)
    salted = hashlib.pbkdf2_hmac(HASHES[mechanism], password.encode(), salt, iterations)
    return {
        "name": user,
        "mechanism": NUMBERS[mechanism],
        "iterations": iterations,
        "salt": salt,
        "saltedPassword": salted,
    }


def alter_users(client, upsertions=(), deletions=()):
    """{user: error code}"""
    response = client.call(
        "AlterUserScramCredentials", 0, upsertions=list(upsertions), deletions=list(deletions)
    )
    return {result["user"]: result["errorCode"] for result in response["results"]}


def scram_messages(mechanism, user, password, extension=""):
    """Yields the client's messages, and is sent the server's. It checks the server's signature."""
    name = HASHES[mechanism]
    escaped = user.replace("=", "=3D").replace(",", "=2C")
    first = f"n={escaped},r={os.urandom(12).hex()}{extension}"
    challenge = (yield b"n,," + first.encode()).decode()
    fields = dict(field.split("=", 1) for field in challenge.split(","))
    salt = base64.b64decode(fields["s"])
    salted = hashlib.pbkdf2_hmac(name, password.encode(), salt, int(fields["i"]))
    key = hmac.digest(salted, b"Client Key", name)
    final = f"c=biws,r={fields['r']}"
    transcript = f"{first},{challenge},{final}".encode()
    mask = hmac.digest(hashlib.new(name, key).digest(), transcript, name)
    proof = bytes(a ^ b for a, b in zip(key, mask, strict=True))
    signature = yield final.encode() + b",p=" + base64.b64encode(proof)
    expected = hmac.digest(hmac.digest(salted, b"Server Key", name), transcript, name)
    assert signature == b"v=" + base64.b64encode(expected), signature


def plain_messages(user, password):
    yield f"\0{user}\0{password}".encode()


def messages_of(mechanism, user, password, extension=""):
    if mechanism == "PLAIN":
        return plain_messages(user, password)
    return scram_messages(mechanism, user, password, extension)


def log_in(client, user, password=None, mechanism="PLAIN", extension=""):
    """The last response of the login, which has its error code."""
    response = client.call("SaslHandshake", 1, mechanism=mechanism)
    messages = messages_of(mechanism, user, password or password_of(user), extension)
    try:
        while response["errorCode"] == NONE:
            message = messages.send(response.get("authBytes"))
            response = client.call("SaslAuthenticate", 2, authBytes=message)
    except StopIteration:
        pass
    return response


def log_in_without_headers(client, user, password, mechanism):
    """As after SaslHandshake version 0. A failure closes the connection."""
    assert client.call("SaslHandshake", 0, mechanism=mechanism)["errorCode"] == NONE
    messages, answer = messages_of(mechanism, user, password), None
    try:
        while True:
            message = messages.send(answer)
            client.socket.sendall(struct.pack(">i", len(message)) + message)
            answer = client.exactly(struct.unpack(">i", client.exactly(4))[0])
    except StopIteration:
        pass


def session(port, user, password=None, mechanism="PLAIN", extension=""):
    """A client that has logged in."""
    client = Client(port, 10.0)
    response = log_in(client, user, password, mechanism, extension)
    assert response["errorCode"] == NONE, response
    return client


def login_error(port, user, password=None, mechanism="PLAIN", extension=""):
    with Client(port, 10.0) as client:
        return log_in(client, user, password, mechanism, extension)["errorCode"]
