"""Prints configuration.md for generate_keys.py: key_docs.md, with the keys' tables filled in.

A supported broker key goes to the first subject that matches it. A key without a subject is an
error, so that the page cannot lose one.
"""

import re
import sys
import textwrap
from pathlib import Path
from typing import Any

Key = dict[str, Any]

COMMON = (
    "listeners advertised.listeners listener.security.protocol.map ottla.http.listener log.dirs "
    "node.id cluster.id process.roles controller.quorum.voters broker.rack "
    "auto.create.topics.enable num.partitions default.replication.factor min.insync.replicas "
    "log.retention.hours log.retention.bytes message.max.bytes "
    "ottla.memory.bytes ottla.remote.url ottla.log.level"
)
# The starts of the keys' names, without "ottla.".
SUBJECTS = {
    "Connections": "connections.max.idle max.connection socket. inter.broker. legacy. proxy.",
    "Cluster and replication": "broker. controller.listener controller.quorum metadata. node. "
    "elections. format. replica. two.replicas slow.disk takeover. zookeeper.",
    "Balancing": "balance. auto.leader leader. follower. cordoned.",
    "Topics and records": "delete.topic deletion. topic. internal.topic init. compression. "
    "partitions. "
    "log.message max.decompressed validate. delayed. max.request",
    "Retention and segments": "log.retention log.roll log.segment log.index log.initial "
    "retention.disk",
    "Compaction": "log.clean",
    "Disks and syncs": "log.dir log.flush log.open flush. write. journal. checkpoint. "
    "background. disk. scrub.",
    "Memory and threads": "fetch. max.incremental queued. shards",
    "Share groups": "group.share share. errors.",
    "Streams groups": "group.streams",
    "Consumer groups": "group. offset",
    "Producers and transactions": "producer. transaction",
    "Tiered storage": "remote. log.local log.remote",
    "Backup and restore": "backup. restore.",
    "TLS": "ssl.",
    "OAuth": "sasl.oauthbearer sasl.login oauth. http.oidc",
    "Logins": "sasl. security. delegation. authentication. connection",
    "Authorization and quotas": "authorizer. allow. super. audit. quota. controller.quota",
    "HTTP services": "http. schema. confluent. rest. jmx. metrics. findings.",
    "MQTT": "mqtt.",
    "The process": "config. log.format seccomp.",
}
SCOPES = {
    "BROKER": "broker",
    "TOPIC": "topic",
    "GROUP": "group",
    "CLIENT_METRICS": "client metrics",
    "QUOTA": "client quota",
}
# Only a restore may set this key.
HIDDEN = {"ottla.restore.source"}
# The page has only their names and defaults.
TUNING = (
    "ottla.background.write.bytes ottla.balance.interval.ms ottla.balance.min.bytes "
    "ottla.elections.max ottla.fetch.tail.bytes ottla.findings.busy.bytes.per.second "
    "ottla.findings.stuck.ms ottla.internal.topic.partition.groups ottla.log.open.files "
    "ottla.mqtt.state.segment.bytes ottla.remote.sweep.interval.ms ottla.replica.linger.ms"
)
# As in Kafka, a dynamic value is accepted, but it has no effect.
READ_AT_STARTUP = {"config.providers"}
CHANGES = {"read-only": "restart", "read-only-here": "restart\\*"}


def subject_of(key: Key) -> str:
    for subject, starts in SUBJECTS.items():
        if key["name"].removeprefix("ottla.").startswith(tuple(starts.split())):
            return subject
    sys.exit(f"keys.tsv:{key['line']}: add {key['name']} to SUBJECTS in key_docs.py")


def values(key: Key) -> str:
    allowed: str = key["check"][5] or ""
    if key["type"] == "string" and allowed.startswith("one of "):
        return allowed.removeprefix("one of ")
    allowed = allowed.replace("at least ", "≥").replace("one of ", "")
    return f"{key['type']}: {allowed}".removesuffix(": ")


def change(key: Key) -> str:
    mode: str = "read-only-here" if key["name"] in READ_AT_STARTUP else key["update"]
    return CHANGES.get(mode, mode)


def synonyms(key: Key) -> list[str]:
    return re.findall(r"[a-z][\w.]+", key["broker_synonyms"])


def table(keys: list[Key]) -> str:
    """The keys are of one scope."""
    is_broker = keys[0]["group"] == "BROKER"
    rows = [["key", "values", "default", "change" if is_broker else "broker key", "description"]]
    for key in keys:
        fourth = change(key) if is_broker else ", ".join(f"`{name}`" for name in synonyms(key))
        about = key["doc"] or "For tests."
        rows.append([f"`{key['name']}`", values(key), f"`{key['default']}`", fourth, about])
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in rows]
    lines.insert(1, "|---" * 5 + "|")
    return "\n".join(lines).replace("](", "]\\(")


def without_repetition(key: Key, keys: list[Key]) -> Key:
    """A broker key with the description of its topic or group key refers to that key."""
    for other in keys:
        if other["doc"] == key["doc"] and key["name"] in synonyms(other):
            scope = SCOPES[other["group"]]
            return key | {"doc": f"The default of a {scope}'s `{other['name']}`."}
    return key


def name_list(keys: list[Key]) -> str:
    names = ", ".join(f"`{key['name']}`" for key in keys)
    return textwrap.fill(names, 100, break_long_words=False, break_on_hyphens=False)


def print_page(keys: list[Key]) -> None:
    def chosen(scope: str, status: str) -> list[Key]:
        shown = (key for key in keys if key["name"] not in HIDDEN)
        return [key for key in shown if (key["group"], key["status"]) == (scope, status)]

    broker = {key["name"]: key for key in chosen("BROKER", "supported")}
    common = [broker.pop(name) for name in COMMON.split()]
    tuning = [broker.pop(name) for name in TUNING.split()]
    rest = [without_repetition(key, keys) for key in broker.values()]
    sections = {
        subject: table([key for key in rest if subject_of(key) == subject]) for subject in SUBJECTS
    }
    for scope, title in SCOPES.items():
        if scope != "BROKER" and (found := chosen(scope, "supported")):
            sections[f"{title.capitalize()} keys"] = table(found)
    sections["Tuning keys"] = name_list(
        [key | {"name": f"{key['name']}={key['default']}"} for key in tuning]
    )
    for status in ("rejected", "ignored"):
        for scope, title in SCOPES.items():
            if found := chosen(scope, status):
                sections[f"{status.capitalize()} {title} keys"] = name_list(found)
    index = " ·\n".join(f"[{title}](#{title.lower().replace(' ', '-')})" for title in sections)
    head = Path(__file__).with_suffix(".md").read_text(encoding="utf-8")
    print(head.replace("@COMMON@", table(common)).replace("@INDEX@", index), end="")
    for title, text in sections.items():
        print(f"\n## {title}\n\n{text}")
