#!/usr/bin/env python3
"""Makes keys.h, keys.c or docs/configuration.md from keys.tsv.

  generate_keys.py header|source|docs keys.tsv OUTPUT

A new key is one line in keys.tsv. Fails with the line's number when a column makes no sense.
"""
import csv
import re
import sys
import textwrap

TYPES = ("boolean", "string", "int", "short", "long", "double", "list", "class", "password")
SCOPES = {
    "broker": ("BROKER", "CONFIG_"),
    "broker-quota": ("BROKER", "CONFIG_"),
    "topic": ("TOPIC", "TOPIC_CONFIG_"),
    "group": ("GROUP", "GROUP_CONFIG_"),
    "client-metrics": ("CLIENT_METRICS", "CLIENT_METRICS_CONFIG_"),
    "quota-user-client": ("QUOTA", "QUOTA_CONFIG_"),
    "quota-ip": ("QUOTA", "QUOTA_CONFIG_"),
}
# read-only-here: per-broker in Kafka, and so in DescribeConfigs, but Ottla reads it only at startup.
UPDATES = {"read-only": "RESTART", "read-only-here": "PER_BROKER", "per-broker": "PER_BROKER",
           "cluster-wide": "CLUSTER_WIDE"}
STATUSES = ("supported", "ignored", "rejected")
IMPORTANCE = {"high": 0, "medium": 1, "low": 2}
LIMITS = {"int": (-2**31, 2**31 - 1), "short": (-2**15, 2**15 - 1), "long": (-2**63, 2**63 - 1)}
NUMBER = r"-?[0-9]+(?:\.[0-9]+)?"


def fail(line, text):
    sys.exit(f"keys.tsv:{line}: {text}")


def read_keys(path):
    with open(path, encoding="utf-8") as file:
        keys = list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
    for line, key in enumerate(keys, start=2):
        key["line"] = line
        if key["scope"] not in SCOPES or key["type"] not in TYPES or key["status"] not in STATUSES:
            fail(line, "unknown scope, type or status, or a column is missing")
        key["group"], prefix = SCOPES[key["scope"]]
        key["enum"] = prefix + re.sub(r"[^A-Z0-9]", "_", key["name"].upper())
        key["default_text"] = {"(required)": None, "(null)": None, "(empty)": ""}.get(
            key["default"], key["default"])
        key["doc"] = None if key["doc"] == "-" else key["doc"]
        key["check"] = read_check(key)
    groups = [key["group"] for key in keys]
    if groups != sorted(groups, key=list(dict.fromkeys(groups)).index):
        fail(1, "keys of one scope must stand together")
    return keys


def read_check(key):
    """(kind, low, high, or-value, choices, text for people)"""
    valid, name = key["valid"], "NONE"
    low, high = LIMITS.get(key["type"], (0, 0))
    ranged = re.fullmatch(rf"\[({NUMBER}),\.\.\.(?:,({NUMBER}))?\](?: or ({NUMBER}))?", valid)
    if ranged:
        if key["type"] not in LIMITS and key["type"] != "double":
            fail(key["line"], "a range needs a number")
        low = ranged[1]
        top = ranged[2] or (repr(sys.float_info.max) if key["type"] == "double" else high)
        text = f"{low} to {ranged[2]}" if ranged[2] else f"at least {low}"
        text += f", or {ranged[3]}" if ranged[3] else ""
        return ("RANGE", low, top, ranged[3], [], text)
    listed = re.fullmatch(r"(\(case insensitive\) )?\[([A-Za-z0-9_., ]+)\]", valid)
    if listed:
        choices = [word.strip() for word in listed[2].split(",")]
        name = "CHOICES_ANY_CASE" if listed[1] else "CHOICES"
        return (name, low, high, None, choices, "one of " + ", ".join(choices))
    if valid in ("non-empty string", "non-empty list"):
        # An empty list is the default of the keys that Kafka marks so: it means "not set".
        name = "NOT_EMPTY" if key["type"] != "list" else "NONE"
        return (name, low, high, None, [], "not empty" if name == "NOT_EMPTY" else None)
    if valid.startswith("[partitionId]"):
        return ("THROTTLED", 0, 0, None, [], "* or partition:broker,partition:broker...")
    if valid == "host:count,...":
        return ("ADDRESS_LIMITS", 0, 0, None, [], "host:count,host:count...")
    if valid in ("-", "custom", "non-null string") or valid.startswith("[latest"):
        return ("NONE", low, high, None, [], None)
    fail(key["line"], f"cannot read the valid column {valid!r}")


def c_text(text):
    if text is None:
        return "NULL"
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


def synonyms(key, by_name):
    out = []
    if key["broker_synonyms"] == "-":
        return out
    for word in key["broker_synonyms"].split(","):
        name, _, factor = word.partition("*")
        if ("BROKER", name) not in by_name:
            fail(key["line"], f"synonym {name} is no broker key")
        out.append((by_name[("BROKER", name)], factor or "1"))
    return out


def header(keys):
    print("/* Generated from keys.tsv: every configuration key, one number each. */")
    print("#ifndef OTTLA_BROKER_CONFIG_KEYS_H\n#define OTTLA_BROKER_CONFIG_KEYS_H\n")
    print('#include "broker/config/key_info.h"\n\nenum config_key {')
    for number, key in enumerate(keys):
        print(f"    {key['enum']} = {number},")
    print(f"    CONFIG_KEY_COUNT = {len(keys)},")
    for group in dict.fromkeys(key["group"] for key in keys):
        numbers = [n for n, key in enumerate(keys) if key["group"] == group]
        print(f"    {group}_CONFIG_FIRST = {numbers[0]},")
        print(f"    {group}_CONFIG_COUNT = {len(numbers)},")
    print("};\n")
    print("/* Indexed by enum config_key; in each scope sorted as in keys.tsv. */")
    print("extern const struct config_key_info config_keys[CONFIG_KEY_COUNT];\n\n#endif")


def source(keys):
    by_name = {(key["group"], key["name"]): key["enum"] for key in keys}
    print('/* Generated from keys.tsv. */\n#include "broker/config/keys.h"\n\n#include <stddef.h>\n')
    for key in keys:
        key["synonyms"] = synonyms(key, by_name)
        if key["check"][4]:
            words = ", ".join(c_text(word) for word in key["check"][4])
            print(f"static const char *const choices_{key['enum']}[] = {{{words}, NULL}};")
        if key["synonyms"]:
            words = ", ".join(f"{{{enum}, {factor}}}" for enum, factor in key["synonyms"])
            print(f"static const struct config_synonym synonyms_{key['enum']}[] = {{{words}}};")
    print("\nconst struct config_key_info config_keys[CONFIG_KEY_COUNT] = {")
    for key in keys:
        row(key)
    print("};")


def is_unlisted(key):
    """Kafka lists the replication throttles only once somebody has set them."""
    return key["internal"] == "internal" or key["scope"] == "broker-quota"


def row(key):
    kind, low, high, or_value, choices, text = key["check"]
    fields = {
        "name": c_text(key["name"]),
        "default_text": c_text(key["default_text"]),
        "documentation": c_text(key["doc"]),
        "allowed": c_text(text),
        "type": "CONFIG_TYPE_" + key["type"].upper(),
        "scope": "CONFIG_SCOPE_" + key["group"],
        "update": "CONFIG_UPDATE_" + UPDATES.get(key["update"], "ALWAYS"),
        "check": "CONFIG_CHECK_" + kind,
        "status": "CONFIG_STATUS_" + key["status"].upper(),
        "importance": IMPORTANCE[key["importance"]],
        "internal": "true" if is_unlisted(key) else "false",
        "required": "true" if key["default"] == "(required)" else "false",
        "low": f"(double){low}" if low != -2**63 else "(double)INT64_MIN",
        "high": f"(double){high}",
    }
    if choices:
        fields["choices"] = "choices_" + key["enum"]
    if key["synonyms"]:
        fields["synonyms"] = "synonyms_" + key["enum"]
        fields["synonym_count"] = len(key["synonyms"])
    if or_value is not None:
        fields.update(has_or="true", or_value=or_value)
    text = ", ".join(f".{name} = {value}" for name, value in fields.items())
    print(f"    [{key['enum']}] = {{{text}}},")


def cell(text):
    return text.replace("|", "\\|").replace("](", "]\\(")


def supported_table(keys):
    print("| key | type | default | valid values | update mode | description |")
    print("|---|---|---|---|---|---|")
    for key in keys:
        about = [key["doc"]] if key["doc"] else ["For tests."]
        if key["broker_synonyms"] != "-":
            about.append("Defaults to " + ", ".join(
                f"`{word}`" for word in key["broker_synonyms"].split(",")) + ".")
        words = [f"`{key['name']}`", key["type"], f"`{key['default']}`",
                 key["check"][5] or "", key["update"].replace("-here", "\\*"), " ".join(about)]
        print("| " + " | ".join(cell(word) for word in words) + " |")


def name_list(keys):
    names = ", ".join(f"`{key['name']}`" for key in keys)
    print(textwrap.fill(names, 100, break_long_words=False, break_on_hyphens=False))


def docs(keys):
    print(DOCS_HEAD)
    titles = {"BROKER": "broker", "TOPIC": "topic", "GROUP": "group",
              "CLIENT_METRICS": "client metrics", "QUOTA": "client quota"}
    for status in ("supported", "rejected", "ignored"):
        for group, title in titles.items():
            chosen = [key for key in keys if (key["group"], key["status"]) == (group, status)]
            if chosen:
                print(f"\n## {status.capitalize()} {title} keys\n")
                (supported_table if status == "supported" else name_list)(chosen)


DOCS_HEAD = """\
# Configuration

Ottla takes Kafka's keys and values. Without any setting it runs as a single node that listens for
`PLAINTEXT` on port 9092 and keeps its data in `./data`. Its own keys are `ottla.*`, `journal.*`,
`checkpoint.interval.ms`, `flush.policy` and `cluster.id`.

Key lists: [broker](#supported-broker-keys), [topic](#supported-topic-keys),
[group](#supported-group-keys), [rejected](#rejected-broker-keys), [ignored](#ignored-broker-keys). This page
is generated from `broker/config/keys.tsv` by `broker/config/generate_keys.py`.

## Sources

The first of these that has a key wins:

1. `--override key=value` on the command line.
2. `KAFKA_CFG_LOG_RETENTION_MS` in the environment, for `log.retention.ms` (`_` is a dot, `__` an
   underscore, `___` a dash).
3. `KAFKA_LOG_RETENTION_MS`, spelled the same way.
4. The aliases `KAFKA_KRAFT_CLUSTER_ID` and then `CLUSTER_ID` for `cluster.id`, and
   `KAFKA_LOG4J_ROOT_LOGLEVEL` for `ottla.log.level`.
5. The Java properties file named on the command line, of at most 1 MiB. It may be in UTF-8, UTF-16
   or UTF-32, with or without a byte order mark. A value that is not valid UTF-8 is read as
   ISO 8859-1, except for directories and `cluster.id`, which are taken byte for byte.
6. The default below.

Variables may have [the escapes of a properties file](java-settings.md#variables).

An invalid value stops the start with one line that gives the key and what is allowed. A value has
at most 32,767 bytes.

## Config providers

A value from any of these sources may contain references, which are resolved once at startup:

| reference | value | Kafka's class |
|---|---|---|
| `${env:NAME}` | an environment variable | `EnvVarConfigProvider` |
| `${file:/etc/node.properties:rack}` | a key of a properties file | `FileConfigProvider` |
| `${dir:/run/secrets:rack}` | the content of a file in a directory | `DirectoryConfigProvider` |

These three names work without a declaration. Kafka's declarations work too, with
`param.allowed.paths` (file, dir) and `param.allowlist.pattern` (env):

```properties
config.providers=secrets
config.providers.secrets.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.secrets.param.allowed.paths=/run/secrets
broker.rack=${secrets:/run/secrets:rack}
```

Kafka keeps a reference that it cannot resolve as text. Ottla stops the start, unless the key is
ignored or unknown.

## Status of a key

| status | when it is set |
|---|---|
| supported | It has the effect described below. |
| ignored | It is validated and shown by DescribeConfigs, but has no effect. One log line lists the ignored keys that are set: at startup, and when they are set dynamically or for a topic or group. |
| rejected | It asks for protection or a feature that this version lacks. A broker key stops the start unless its value is empty or the default, also in the form `listener.name.NAME.key`. Setting a rejected key through the admin API fails. |

Names that are not on this page are listed in the log as unknown.

## Dynamic changes

| update mode | meaning |
|---|---|
| cluster-wide | It can be changed while brokers run, for one broker or for all. |
| per-broker | It can be changed while brokers run, for one broker; the keys of TLS stores [for one listener](tls.md#replace-a-certificate). |
| per-topic, per-group, per-entity | A change takes effect at once. |
| read-only | It is read at startup, and a dynamic change is rejected. |
| read-only\\* | The same. Kafka can change it at run time, and DescribeConfigs does not mark it as read-only. |

`max.connections` and `max.connections.per.ip` cannot be set below 10 dynamically, because a tool
needs some connections to undo that.

## Group configs

A consumer, share or streams group can have values of its own, which may be set before it exists and
stay when it is deleted:

```
ottla kafka-configs --bootstrap-server localhost:9092 --alter --group workers \\
    --add-config share.auto.offset.reset=earliest
```

| rule | when it is violated |
|---|---|
| A value lies within the active controller's `group.TYPE.min.*` and `group.TYPE.max.*` keys, and a session timeout exceeds the heartbeat interval. | INVALID_CONFIG. A broker with narrower bounds clamps the value to them. |
| The broker's defaults obey the same rules, and its assignors are built in. | Kafka does not start. Ottla logs a warning, uses the numbers as given and skips the assignor. |
| The group id and each value have at most 1,024 bytes. | INVALID_REQUEST, INVALID_CONFIG |
| A cluster has at most 100,000 values, and one request changes at most 1 MiB. | POLICY_VIOLATION |
| The cluster format level is at least 5. | UNSUPPORTED_VERSION |"""


def main():
    what, table, output = sys.argv[1:]
    sys.stdout = open(output, "w", encoding="utf-8")
    {"header": header, "source": source, "docs": docs}[what](read_keys(table))
    sys.stdout.close()


if __name__ == "__main__":
    main()
