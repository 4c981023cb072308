"""The expected values of an archive as JSON: the attributes of the objects that wrote its data.

A value that JSON lacks is an object with one key, which names its type. An instance names its
class, so a class or an attribute that an archive has cannot be renamed.
"""

import importlib
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

from client import Tail

COLLECTIONS = {"tuple": tuple, "set": set}


def encode(value, live):
    """`live` is {name: object} of what each run makes anew, such as a cluster."""
    if value is None or isinstance(value, (str, int, float)):
        return value
    if isinstance(value, list):
        return [encode(one, live) for one in value]
    if isinstance(value, bytes):
        return {"bytes": value.hex()}
    if isinstance(value, Tail):
        return {"tail": value.data.hex()}
    if isinstance(value, dict):
        return {"dict": [encode(list(pair), live) for pair in value.items()]}
    if type(value) in COLLECTIONS.values():
        return {type(value).__name__: encode(list(value), live)}
    for name, one in live.items():
        if one is value:
            return {"live": name}
    fields = {name: encode(one, live) for name, one in vars(value).items()}
    return {f"{type(value).__module__}.{type(value).__name__}": fields}


def decode(value, live):
    if isinstance(value, list):
        return [decode(one, live) for one in value]
    if not isinstance(value, dict):
        return value
    ((kind, content),) = value.items()
    if kind == "bytes":
        return bytes.fromhex(content)
    if kind == "tail":
        return Tail(bytes.fromhex(content))
    if kind == "dict":
        return dict(decode(content, live))
    if kind in COLLECTIONS:
        return COLLECTIONS[kind](decode(content, live))
    if kind == "live":
        return live[content]
    module, name = kind.split(".")
    instance = object.__new__(getattr(importlib.import_module(module), name))
    vars(instance).update({name: decode(one, live) for name, one in content.items()})
    return instance
