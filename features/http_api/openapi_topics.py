"""The part of the OpenAPI document on topics, their records and their queues."""

from openapi_clients import MARKS, RETENTION
from openapi_shared import (
    CONSENT,
    DETAILS,
    ERROR,
    IDS,
    IGNORED,
    KNOWN_INT,
    LOSSES,
    OFFSET,
    PARTITION,
    PARTITION_LIST,
    SETTING,
    configs,
)
from openapi_terms import (
    FLAG,
    INT,
    INT64_MAX,
    PAGING,
    TEXT,
    Json,
    about,
    array,
    between,
    body,
    items,
    mapping,
    members,
    nullable,
    one_of,
    operation,
    page,
    partial_page,
)


def topic_paths() -> Json:
    """Topics."""
    summary = {
        "name": TEXT,
        "internal": FLAG,
        "partition_count": INT,
        "replication_factor": INT,
        "under_replicated": INT,
        "offline": INT,
        "records_": about(KNOWN_INT, "End offsets minus start offsets."),
        "size_bytes_": about(KNOWN_INT, "Of one replica of each partition."),
        "remote_size_bytes_": about(INT, "Of a tiered topic's remote segments."),
        "bytes_in_": about(KNOWN_INT, "Per second, over the last 30 to 60 seconds."),
        "bytes_out_": KNOWN_INT,
        "marks_": MARKS,
        "retention_": RETENTION,
    }
    partition = members(
        partition=INT,
        leader=KNOWN_INT,
        replicas=IDS,
        isr=IDS,
        start_offset=KNOWN_INT,
        end_offset=KNOWN_INT,
        size_bytes=KNOWN_INT,
        remote_size_bytes_=INT,
    )
    new_topic = body(
        name=TEXT,
        partitions_=between(1),
        replication_factor_=between(1, 32767),
        configs_=mapping(SETTING),
    )
    query = {**PAGING, "internal_": about(FLAG, "Also internal topics."), "details_": DETAILS}
    query["sort_"] = about(one_of("name size bytes_in bytes_out"), "A figure sorts highest first.")
    return {
        "/topics": {
            "get": operation("The topics.", page(members(**summary)), query=query),
            "post": operation(
                "Creates a topic.",
                members(name=TEXT, ignored_=IGNORED),
                takes=new_topic,
                statuses=(201,),
            ),
        },
        "/topics/{topic}": {
            "get": operation(
                "A topic and its partitions.",
                members(**summary, id=TEXT, partitions=array(partition)),
            ),
            "delete": operation("Deletes a topic that is not internal."),
        },
        "/topics/{topic}/configs": configs("a topic"),
        "/topics/{topic}/partitions": {
            "post": operation(
                "Raises the partition count of a topic that is not internal.",
                members(losses_=LOSSES),
                takes=body(total=between(1), **CONSENT),
            )
        },
    }


SELECTION = {
    "partition_": PARTITION_LIST,
    "cursor_": about(TEXT, "Continue at `next` of a response."),
    "offset_": about(OFFSET, "Start at this offset of each partition."),
    "timestamp_": about(OFFSET, "Start at this time, in milliseconds since 1970."),
    "last_": about(OFFSET, "Start this many offsets before the end of each partition."),
    "until_": about(TEXT, "End before these offsets, in the form of `cursor`."),
    "until_timestamp_": about(OFFSET, "End before the first record from this time on."),
    "isolation_": {**one_of("read_committed read_uncommitted"), "default": "read_committed"},
    "decode_": about(FLAG, "Show integers and data with a schema id. A search decodes by default."),
    "key_": about(TEXT, "The key is this."),
    "contains_": about(TEXT, "The key, the value or a header's value contains this."),
    "header_": about(TEXT, "A header has this name."),
    "header_value_": about(TEXT, "That header has this value."),
    "field_": about(TEXT, "The value is JSON and has this field, such as `items.*.sku`."),
    "equals_": about(TEXT, "That field is this text, number or word, as with `=` in `where`."),
    "where_": about(TEXT, "Such as `total > 100 and (state = open or items.*.sku = lamp)`."),
    "ignore_case_": about(FLAG, "In all conditions, but not in the names of fields."),
}
PROGRESS = {
    "next": about(TEXT, "`cursor` for the next request."),
    "remaining": about(INT, "The offsets that are still to be read; 0 at the end."),
    "behind_transaction": about(INT, "Further offsets, which an open transaction hides."),
    "undecoded": about(INT, "Values with a schema id that `field` or `where` could not read."),
}


def read_records() -> Json:
    """The operation that browses, searches, tails and exports."""
    pair = {
        "key_": nullable(TEXT),
        "key_base64_": TEXT,
        "value_": nullable(TEXT),
        "value_base64_": TEXT,
    }
    decoded = members(schema_id_=INT, schema_type_=TEXT, json_=TEXT, error_=TEXT)
    origin = members(
        topic=TEXT,
        partition=nullable(INT),
        offset=nullable(INT),
        group=nullable(TEXT),
        reason=nullable(TEXT),
        replayed_=about(nullable(FLAG), "With `replayed=true`. Null if it is unknown."),
    )
    record = members(
        **PARTITION,
        offset=INT,
        timestamp=INT,
        **pair,
        headers=array(members(**pair)),
        key_decoded_=decoded,
        value_decoded_=decoded,
        origin_=about(origin, "Where a dead letter says that it failed; only in JSON."),
    )
    result = members(items=array(record), **PROGRESS, scanned_records=INT, scanned_bytes=INT)
    query = {
        **SELECTION,
        "limit_": about(PAGING["limit_"], "Without this and `wait_ms`, a file is sent whole."),
        "wait_ms_": about(between(0, 5000), "Wait this long if there is no record."),
        "replayed_": about(FLAG, "Say of each dead letter whether it was replayed."),
        "format_": {**one_of("json jsonl csv"), "default": "json"},
    }
    described = operation("Reads or searches records, for up to a second.", result, query=query)
    success = described["responses"]["200"]
    success["content"] |= {"application/jsonl": {}, "text/csv": {}}
    headers = ("Next-Cursor", "Remaining", "Behind-Transaction", "Undecoded")
    success["headers"] = {
        f"Ottla-{header}": {"description": f"`{name}`, for jsonl and csv.", "schema": schema}
        for header, (name, schema) in zip(headers, PROGRESS.items(), strict=True)
    }
    return described


def copy_records() -> Json:
    """The operation that copies a page of records."""
    failed = members(partition=INT, offset=INT, error=ERROR)
    result = members(
        copied=INT,
        kept_partitions=FLAG,
        rejected_count=about(INT, "Records that the target does not take. `next` is behind them."),
        rejected=about(array(failed), "The first 20 of those."),
        stopped_at=about(nullable(failed), "A write has failed. `next` is before this record."),
        **PROGRESS,
    )
    takes = body(
        target=TEXT,
        keep_partitions_=about(FLAG, "By default, if both topics have the same partition count."),
        keep_timestamps_=FLAG,
    )
    summary = "Copies the selected records, for up to a second. Status 207 means that some failed."
    return operation(summary, result, query=SELECTION, takes=takes, statuses=(200, 207))


def trace_record() -> Json:
    """The operation that reads the consumption archive."""
    event = members(
        timestamp=INT,
        action=one_of("committed rewound accepted released rejected missed"),
        cause_=about(TEXT, "Of `missed`, as in the group's gaps."),
        first_offset=about(nullable(INT), "Null for a group's first commit."),
        last_offset=INT,
        sequence=about(INT, "Tells apart equal events of one millisecond."),
        **dict.fromkeys(("group", "client_id", "user", "address", "member_id"), nullable(TEXT)),
    )
    result = members(
        enabled=about(nullable(FLAG), "Whether the archive is on; null without DescribeConfigs."),
        items=array(event),
        next=about(nullable(INT), "`cursor` for the next request; null at the end."),
    )
    query = {"partition": between(0), "offset": OFFSET, "cursor_": OFFSET}
    return operation("Who consumed a record; it searches for a second.", result, query=query)


def record_paths() -> Json:
    """The records of a topic."""
    content: Json = {"description": "A string, null, or any JSON value for its JSON text."}
    pair = {"key_": content, "key_base64_": TEXT, "value_": content, "value_base64_": TEXT}
    ignored: Json = {"description": "Ignored, so that a record that was read can be written."}
    record = members(
        **pair,
        partition_=nullable(between(0)),
        timestamp_=between(-1, INT64_MAX),
        headers_=array(members(**pair)),
        key_decoded_=ignored,
        value_decoded_=ignored,
        origin_=ignored,
        topic_=ignored,
        offset_=ignored,
    )
    subject = about(TEXT, "Encode the JSON with the latest schema of this subject.")
    message = about(TEXT, "Its Protobuf message, if not the first.")
    before = about(between(-1, INT64_MAX), "An offset, or -1 for all records.")
    return {
        "/topics/{topic}/trace": {"get": trace_record()},
        "/topics/{topic}/copy": {"post": copy_records()},
        "/topics/{topic}/records": {
            "get": read_records(),
            "post": operation(
                "Writes records with acks=all. Status 207 means that some of them failed.",
                items(members(partition=INT, offset=KNOWN_INT, error_=ERROR)),
                takes=body(
                    records=array(record, minItems=1, maxItems=10000),
                    key_subject_=subject,
                    key_message_=message,
                    value_subject_=subject,
                    value_message_=message,
                    repartition_=about(FLAG, "Let the key choose, whatever `partition` says."),
                    find_keys_=about(FLAG, "Send a tombstone to each partition that has its key."),
                ),
                statuses=(200, 207),
            ),
            "delete": operation(
                "Deletes the records before an offset.",
                items(members(partition=INT, start_offset=INT)),
                query={"before": before, "partition_": PARTITION_LIST},
            ),
        },
    }


def queue_paths() -> Json:
    """Dead letters and delayed records."""
    replay = body(
        group_=about(TEXT, "Only the dead letters of this group."),
        source_=about(TEXT, "Only those from this topic. A framework's need this or `target`."),
        record_=about(TEXT, "Only this one, as `PARTITION:OFFSET`."),
        until_=about(TEXT, "That of the previous response, so that new dead letters wait."),
        target_=about(TEXT, "Produce to this topic instead of each record's source topic."),
        again_=about(FLAG, "Also those that earlier requests have replayed or skipped."),
        dry_run_=about(FLAG, "Only count. It keeps no progress, so a repeat counts the same."),
    )
    source = {"source": nullable(TEXT), "count": INT}
    reason = members(**source, group=nullable(TEXT), reason=nullable(TEXT))
    unlisted = about(INT, "The dead letters beyond the 20 items.")
    replayed = members(
        replayed=INT,
        copies=about(INT, "Of these, the dead letters' copies in place of their original."),
        replayed_before=about(INT, "By another kind of request, and so left out."),
        until=nullable(TEXT),
        skipped=INT,
        other_groups=INT,
        other_sources=INT,
        need_source=about(INT, "In a dry run: the ones that need `source` or `target`."),
        behind_transaction=about(INT, "Offsets that an open transaction hides."),
        compacted=about(nullable(TEXT), "A destination in which newer values are replaced."),
        sources=members(items=array(members(**source)), unlisted=unlisted),
        reasons=members(items=array(reason), unlisted=unlisted),
        complete=about(FLAG, "If false, repeat the request with `until`, and without `again`."),
    )
    delayed = partial_page(
        members(topic=TEXT, waiting=INT),
        "False if a broker did not respond; its partitions are not counted.",
    )
    return {
        "/topics/{topic}/replay": {
            "post": operation(
                "Replays a dead-letter topic, for about three seconds.", replayed, takes=replay
            )
        },
        "/delayed": {
            "get": operation("The topics with waiting delayed records.", delayed, query=PAGING)
        },
    }
