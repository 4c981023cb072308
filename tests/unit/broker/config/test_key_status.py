#!/usr/bin/env python3
"""The status column of keys.tsv is true: a key is `supported` exactly when the code reads it.

usage: test_key_status.py SOURCE_ROOT
"""

import csv
import re
import sys
from pathlib import Path

# These name keys only to validate, describe or log them.
NOT_READERS = {"settings.c", "key_status.c", "describe.c", "image_settings.c", "alter_configs.c"}
NOT_READERS |= {"group_keys.c"}
# The field of struct topic_settings for each key that is not in the table of topic_config.c.
OTHER_FIELDS = {
    "TOPIC_CONFIG_CLEANUP_POLICY": "deletes",
    "TOPIC_CONFIG_COMPRESSION_TYPE": "compression",
    "TOPIC_CONFIG_CONFLUENT_KEY_SCHEMA_VALIDATION": "subject_strategies",
    "TOPIC_CONFIG_CONFLUENT_KEY_SUBJECT_NAME_STRATEGY": "subject_strategies",
    "TOPIC_CONFIG_CONFLUENT_VALUE_SCHEMA_VALIDATION": "subject_strategies",
    "TOPIC_CONFIG_CONFLUENT_VALUE_SUBJECT_NAME_STRATEGY": "subject_strategies",
    "TOPIC_CONFIG_INTERNAL_SEGMENT_BYTES": "segment_bytes",
    "TOPIC_CONFIG_LOCAL_RETENTION_BYTES": "local_retention_bytes",
    "TOPIC_CONFIG_LOCAL_RETENTION_MS": "local_retention_ms",
    "TOPIC_CONFIG_MESSAGE_DOWNCONVERSION_ENABLE": "converts_down",
    "TOPIC_CONFIG_MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS": "timestamp_after_max_ms",
    "TOPIC_CONFIG_MESSAGE_TIMESTAMP_TYPE": "uses_append_time",
    "TOPIC_CONFIG_MIN_CLEANABLE_DIRTY_RATIO": "min_cleanable_ratio",
    "TOPIC_CONFIG_OTTLA_DELAYED_DELIVERY_ENABLE": "delays_delivery",
    "TOPIC_CONFIG_WRITE_CACHING": "caches_writes",
    "TOPIC_CONFIG_REMOTE_COPY_LAG_BYTES": "copy_lag_bytes",
    "TOPIC_CONFIG_REMOTE_COPY_LAG_MS": "copy_lag_ms",
    "TOPIC_CONFIG_REMOTE_LOG_COPY_DISABLE": "is_copy_disabled",
    "TOPIC_CONFIG_REMOTE_LOG_DELETE_ON_DISABLE": "deletes_on_disable",
    "TOPIC_CONFIG_REMOTE_STORAGE_ENABLE": "is_tiered",
}
PREFIXES = {"broker": "", "topic": "TOPIC_", "group": "GROUP_", "client": "CLIENT_METRICS_"}


def enum_name(row):
    prefix = PREFIXES.get(row["scope"].split("-")[0], "QUOTA_")
    return prefix + "CONFIG_" + re.sub(r"[^A-Z0-9]", "_", row["name"].upper())


def read_keys(root, rows):
    """The enum names of the keys whose value reaches code that acts on it."""
    code = {
        path: re.sub(r"/\*.*?\*/", "", path.read_text(), flags=re.S)
        for folder in ("broker", "features", "server", "cli")
        for path in (root / folder).rglob("*.c")
        if path.name not in NOT_READERS and path.parent.name != "export"  # it reads for Kafka
    }
    resolver = code.pop(root / "broker/config/topic_config.c")
    users = "\n".join([*code.values(), *re.findall(r"return settings->\w+", resolver)])
    read = set(re.findall(r"\b(?:[A-Z_]+_)?CONFIG_\w+", users))
    read |= set(re.findall(r"\bCONFIG_\w+", resolver))
    # A takeover finds Kafka's metadata log by this key; the broker ignores it, and logs that.
    readers = {path.parent.name for path in code if "CONFIG_METADATA_LOG_DIR" in code[path]}
    if readers == {"takeover"}:
        read.remove("CONFIG_METADATA_LOG_DIR")
    fields = dict(re.findall(r"TARGET\((TOPIC_CONFIG_\w+), (\w+)\)", resolver)) | OTHER_FIELDS
    read |= {key for key, field in fields.items() if re.search(rf"(->|\.){field}\b", users)}
    # The SASL mechanisms and the quotas look their keys up by name.
    by_name = "\n".join(
        re.sub(r"/\*.*?\*/", "", path.read_text(), flags=re.S)
        for folder in ("security", "broker/quota")
        for path in (root / folder).rglob("*.c")
    )
    for row in rows:
        if row["name"].startswith(("sasl.", "ottla.oauth.")) or row["scope"].startswith("quota-"):
            read |= {enum_name(row)} if re.search(rf'"{row["name"]}"[,)]', by_name) else set()
        if row["scope"] in ("topic", "group") and enum_name(row) in read:
            names = re.split(r"[,*]", row["broker_synonyms"])
            read |= {enum_name({"scope": "broker", "name": name}) for name in names}
    # The ssl.* keys of outgoing HTTP are read by their prefix.
    for prefix in re.findall(r'http_tls_keys \w+ = {"([a-z0-9.]+)"', users):
        names = re.findall(r'"(ssl\.[a-z.]+)"[,}]', by_name)
        read |= {enum_name({"scope": "broker", "name": prefix + name}) for name in names}
    # The bounds of a group key count if the key does. So does the choice of the only assignor.
    rules = (root / "broker/config/group_keys.c").read_text()
    for key, *bounds in re.findall(r"{(CONFIG_\w+),\s+(\w+),\s+(\w+)}", rules):
        read |= set(bounds) if key in read else set()
    return read | set(re.findall(r"\w+_(?:SHARE|STREAMS)_ASSIGNOR(?:S|_NAME)\b", rules))


def main():
    root = Path(sys.argv[1])
    with open(root / "broker/config/keys.tsv") as file:
        rows = list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
    read = read_keys(root, rows)
    errors = []
    for row in rows:
        is_read, is_supported = enum_name(row) in read, row["status"] == "supported"
        if is_read != is_supported:
            errors.append(f"{row['name']} is {row['status']} but {'' if is_read else 'not '}read")
        if is_supported and row["doc"] == "-" and row["internal"] != "internal":
            errors.append(f"{row['name']} is supported but has no description")
    sys.exit("\n".join(errors) if errors else 0)


if __name__ == "__main__":
    main()
