"""Writes the OpenAPI document of the JSON API as a C string: openapi.py VERSION OUTPUT."""

import json
import pathlib
import re
import sys

from openapi_clients import FORCE, HOLDER, LAG_SECONDS, MARKS, RETENTION, WRITER, client_paths
from openapi_mqtt import mqtt_paths
from openapi_terms import (
    FLAG,
    INT,
    INT64_MAX,
    PAGING,
    TEXT,
    Json,
    about,
    array,
    as_json,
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

KNOWN_INT = nullable(INT)
IDS = array(INT)
OFFSET = between(0, INT64_MAX)
PARTITION = {"topic": TEXT, "partition": INT}
ERROR = members(code=about(TEXT, "Kafka's name of the error, or one of the API."), message=TEXT)
DETAILS = about(FLAG, "Adds figures that cost further requests; `limit` is then at most 200.")
SETTING: Json = {"type": ["string", "integer", "boolean"]}
IGNORED = about(array(TEXT), "The given settings that have no effect, if there are any.")
PARTITION_LIST = about(TEXT, "Only these partitions, such as `0,3`.")


def configs(owner: str) -> Json:
    """The operations on the settings of a topic, a broker or a group."""
    entry = members(
        name=TEXT,
        value=nullable(TEXT),
        source=TEXT,
        sensitive=FLAG,
        read_only=FLAG,
        status=nullable(one_of("supported ignored rejected")),
        description=nullable(TEXT),
        allowed=about(nullable(TEXT), "Its range or its choices."),
    )
    changes = mapping({"type": [*SETTING["type"], "null"]})
    return {
        "get": operation(f"The settings of {owner}, with their sources.", items(entry)),
        "patch": operation(
            f"Changes settings of {owner}; null removes one.",
            members(ignored_=IGNORED),
            takes=body(configs=changes),
        ),
    }


def cluster_paths() -> Json:
    """The cluster and its brokers."""
    broker = members(
        id=INT,
        host=about(TEXT, "As advertised on the inter-broker listener."),
        port=INT,
        rack=nullable(TEXT),
        replicas=INT,
        leaders=INT,
        state=one_of("up fenced unreachable"),
        size_bytes=KNOWN_INT,
        free_bytes=KNOWN_INT,
        cordoned=nullable(FLAG),
        problem=nullable(TEXT),
    )
    cluster = members(
        id=TEXT,
        healthy=FLAG,
        topics=INT,
        internal_topics=about(INT, "A part of `topics`."),
        partitions=INT,
        under_replicated=INT,
        offline=INT,
        brokers=array(broker),
    )
    node = members(id=INT, role=one_of("leader follower observer"), lag=KNOWN_INT)
    session = members(
        user=TEXT,
        groups=about(array(TEXT), "Those of the token that count for ACLs."),
        read_only=FLAG,
        version=TEXT,
        cluster_name=about(TEXT, "From ottla.http.cluster.name; may be empty."),
        cluster_operations=array(TEXT),
        external_registry=about(FLAG, "Whether confluent.schema.registry.url is set."),
    )
    load = members(
        id=INT,
        time_ms=about(INT, "The broker's clock, in milliseconds since 1970."),
        records_in=INT,
        bytes_in=INT,
        bytes_out=INT,
        produce_latency=about(
            array(INT), "The Produce requests in each bucket, and those above the last bound."
        ),
        connections=INT,
        resident_bytes=KNOWN_INT,
        disk_free_bytes=KNOWN_INT,
        disk_size_bytes=KNOWN_INT,
        kafka_original_bytes=about(INT, "Of Kafka's files, until `ottla takeover --finish`."),
    )
    stats = members(
        bounds_ms=about(array({"type": "number"}), "The upper bounds of the latency buckets."),
        brokers=array(load),
        complete=about(FLAG, "False if a broker did not respond, and is left out."),
    )
    return {
        "/openapi.json": {"get": operation("This document.", {"type": "object"})},
        "/session": {"get": operation("The caller, and its rights on the cluster.", session)},
        "/cluster": {
            "get": operation("The brokers, and the topics that the caller may describe.", cluster)
        },
        "/quorum": {
            "get": operation(
                "The metadata quorum.", members(active_controller=INT, epoch=INT, nodes=array(node))
            )
        },
        "/stats": {
            "get": operation("The load of each reachable broker, counted since its start.", stats)
        },
        "/brokers/{broker}/configs": configs("a broker, or of all with the id `default`"),
    }


def reassignment_paths() -> Json:
    """Moves of replicas."""
    target = body(
        topic=TEXT,
        partition=between(0),
        replicas=about(array(between(0)), "An empty list cancels the reassignment."),
    )
    moving = members(**PARTITION, replicas=IDS, adding=IDS, removing=IDS)
    move = members(
        **PARTITION,
        current=about(IDS, "The replicas, or the target of a reassignment in progress."),
        replicas=IDS,
        size_bytes=about(KNOWN_INT, "Of one replica."),
    )
    plan = members(
        items=array(move, maxItems=5000),
        total=about(INT, "If it exceeds the items, run these and then ask for a new plan."),
        warnings_=about(array(TEXT), "Such as a majority in one rack. Missing if there is none."),
    )
    drain = about(TEXT, "The brokers to empty, such as `3,4`. Without it, the plan rebalances.")
    failed = about(INT, "Partitions whose preferred leader is unavailable or behind.")
    return {
        "/reassignments": {
            "get": operation("The reassignments in progress.", page(moving), query=PAGING),
            "post": operation(
                "Starts reassignments.", takes=body(partitions=array(target, minItems=1))
            ),
            "delete": operation(
                "Cancels all reassignments and requests to the balancer.", members(cancelled=INT)
            ),
        },
        "/reassignments/plan": {
            "get": operation("Proposes reassignments; starts none.", plan, query={"drain_": drain})
        },
        **balance_paths(),
        "/elections": {
            "post": operation(
                "Elects the preferred leader of every partition.",
                members(elected=INT, failed=failed),
                takes=body(),
            )
        },
    }


def balance_paths() -> Json:
    """The balancer."""
    broker = members(
        broker=INT,
        rack=nullable(TEXT),
        state=one_of("up cordoned draining down dead"),
        replicas=INT,
        planned_replicas=INT,
        size_bytes=INT,
        planned_size_bytes=INT,
        write_rate_bytes=about(INT, "A second, averaged over about five minutes."),
        disk_percent=KNOWN_INT,
    )
    move = members(
        topic=TEXT,
        partitions=about(array(INT), "One partition group."),
        current=IDS,
        replicas=IDS,
        size_bytes=about(INT, "Of one replica."),
        reason=about(nullable(TEXT), "Null if an earlier active controller started the move."),
        state=one_of("planned running waiting"),
    )
    status = members(
        self_balancing=FLAG,
        paused=FLAG,
        rebalancing=FLAG,
        max_rate_bytes=about(INT, "The throttle of each broker, a second."),
        partitions_left=INT,
        to_copy_bytes=INT,
        warnings=array(TEXT),
        brokers=array(broker),
        moves=array(move),
    )
    limit = about({**between(0, 5000), "default": 1000}, "The moves end at so many partitions.")
    request = body(
        action=one_of("drain uncordon rebalance pause resume cancel"),
        brokers_=about(array(between(0), minItems=1, maxItems=1000), "For drain and uncordon."),
    )
    return {
        "/balance": {
            "get": operation("The balancer's state and plan.", status, query={"limit_": limit}),
            "post": operation("Sends the balancer a request, and does not wait.", takes=request),
        },
        "/topics/{topic}/replicas": {
            "post": operation(
                "Starts to change the replication factor.",
                takes=body(replication_factor=between(1, 32767)),
            )
        },
    }


def diagnostic_paths() -> Json:
    """Findings, history and permissions."""
    finding = members(
        severity=one_of("error warning skipped"),
        check=TEXT,
        brokers=IDS,
        problem=TEXT,
        remedy=TEXT,
        link=about(TEXT, "The section of the manual."),
        subject=about(nullable(TEXT), "Of a live finding, like since_ms."),
        since_ms=KNOWN_INT,
        transactional_id=about(nullable(TEXT), "Of the transaction that holds a group."),
        topic=about(nullable(TEXT), "That a live finding names, like the group."),
        group=nullable(TEXT),
    )
    rate = about({"type": "number"}, "Per second.")
    step = members(
        time_ms=about(INT, "The end of its 10 seconds."),
        **dict.fromkeys(("records_in", "bytes_in", "bytes_out"), rate),
        produce_latency=about(array(INT), "Its Produce requests, in the buckets of /stats."),
        disk_used_bytes=about(mapping(INT), "Of each broker's file system with the least space."),
    )
    history = members(time_ms=INT, items=array(step), complete=FLAG)
    held = members(unstable=about(INT, "The offsets from the last stable offsets on."), delayed=INT)
    resource = {
        "resource_type": one_of("TOPIC GROUP CLUSTER TRANSACTIONAL_ID"),
        "resource_name_": about(TEXT, "Without it: on some such resource, or on the cluster."),
    }
    sync_time = members(broker=INT, mean_ms={"type": "number"}, busy_percent={"type": "number"})
    doctor = members(items=array(finding), sync_times=array(sync_time))
    allowed = members(operations=array(TEXT))
    live = members(items=array(finding), complete=about(FLAG, "False if a broker lacks its list."))
    return {
        "/findings": {"get": operation("The doctor's live findings, which cost little.", live)},
        "/doctor": {"get": operation("The findings of `ottla doctor`.", doctor)},
        "/stats/history": {"get": operation("The cluster's load over the last hour.", history)},
        "/topics/{topic}/held": {"get": operation("The records that consumers await.", held)},
        "/permissions": {"get": operation("The caller's rights.", allowed, query=resource)},
    }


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
                takes=body(total=between(1)),
            )
        },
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
    result = members(
        items=array(record),
        next=about(TEXT, "`cursor` for the next request."),
        remaining=about(INT, "The offsets that are still to be read; 0 at the end."),
        scanned_records=INT,
        scanned_bytes=INT,
    )
    query = {
        "partition_": PARTITION_LIST,
        "cursor_": about(TEXT, "Continue at `next` of a response."),
        "offset_": about(OFFSET, "Start at this offset of each partition."),
        "timestamp_": about(OFFSET, "Start at this time, in milliseconds since 1970."),
        "last_": about(OFFSET, "Start this many offsets before the end of each partition."),
        "until_": about(TEXT, "End before these offsets, in the form of `cursor`."),
        "limit_": PAGING["limit_"],
        "wait_ms_": about(between(0, 5000), "Wait this long if there is no record."),
        "isolation_": {**one_of("read_committed read_uncommitted"), "default": "read_committed"},
        "decode_": about(
            {"type": "boolean"}, "Decode and search integers and data with a schema id."
        ),
        "key_": about(TEXT, "The key is this."),
        "contains_": about(TEXT, "The key, the value or a header's value contains this."),
        "header_": about(TEXT, "A header has this name."),
        "header_value_": about(TEXT, "That header has this value."),
        "field_": about(TEXT, "The value is JSON and has this field, such as `items.0.sku`."),
        "equals_": about(TEXT, "That field is this string, or has this JSON text."),
        "where_": about(TEXT, "Such as `total > 100 and (state = open or items.*.sku = lamp)`."),
        "ignore_case_": about(FLAG, "In all conditions, but not in the names of fields."),
        "format_": {**one_of("json jsonl csv"), "default": "json"},
    }
    described = operation("Reads or searches records, for up to a second.", result, query=query)
    success = described["responses"]["200"]
    success["content"] |= {"application/jsonl": {}, "text/csv": {}}
    success["headers"] = {
        "Ottla-Next-Cursor": {"description": "`next`, for jsonl and csv.", "schema": TEXT},
        "Ottla-Remaining": {"description": "`remaining`, for jsonl and csv.", "schema": INT},
    }
    return described


def trace_record() -> Json:
    """The operation that reads the consumption archive."""
    event = members(
        timestamp=INT,
        action=one_of("committed rewound accepted released rejected"),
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
        record_=about(TEXT, "Only this one, as `PARTITION:OFFSET`. It keeps no progress."),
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
        skipped=INT,
        other_groups=INT,
        other_sources=INT,
        need_source=about(INT, "In a dry run: the ones that need `source` or `target`."),
        behind_transaction=about(INT, "Offsets that an open transaction hides."),
        compacted=about(nullable(TEXT), "A destination in which newer values are replaced."),
        sources=members(items=array(members(**source)), unlisted=unlisted),
        reasons=members(items=array(reason), unlisted=unlisted),
        complete=about(FLAG, "If false, repeat the request without `again`."),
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


def group_paths() -> Json:
    """Groups of every type."""
    summary = {"id": TEXT, "type": one_of("classic consumer share streams"), "state": TEXT}
    lag = {"lag": KNOWN_INT, "lag_seconds": LAG_SECONDS}
    member = members(
        id=TEXT,
        instance_id=nullable(TEXT),
        client_id=TEXT,
        host=TEXT,
        partitions=array(members(**PARTITION)),
    )
    wait = members(
        **PARTITION,
        offset=INT,
        key=about(nullable(TEXT), "Its first 36 bytes. Null without one, or without Read."),
        state=one_of("available locked backoff dead-letter"),
        deliveries=INT,
        behind=about(INT, "The examined records that wait for it."),
        oldest=about(FLAG, "It is the oldest open record of its partition."),
        window_full=about(FLAG, "A limit makes all later records of the partition wait."),
        at_limit=about(FLAG, "It is available, but such a limit holds it back too."),
    )
    outcomes = dict.fromkeys("accepted filtered rejected given_up skipped deleted".split(), INT)
    group = members(
        **summary,
        assignor=nullable(TEXT),
        coordinator=INT,
        **lag,
        members=array(member),
        offsets=array(members(**PARTITION, offset=KNOWN_INT, **lag, held_by_=HOLDER)),
        outcomes_=about(array(members(topic=TEXT, **outcomes)), "A share group's ended records."),
        filter_=about(TEXT, "A share group's filter. It needs DescribeConfigs."),
        matched_=about(INT, "With `filter`: the records that were delivered and are complete."),
        filtered_=INT,
        waits_for_=about(array(wait), "Open records of an ordered or filtered share group."),
        complete=about(FLAG, "False if members have more partitions than are shown."),
    )
    reset = body(
        to=one_of("earliest latest offset timestamp"),
        value_=about(OFFSET, "The offset, or the time in milliseconds since 1970."),
        topics_=about(array(TEXT), "The default is those with committed offsets."),
        partition_=between(0),
        share_=about(FLAG, "A group that does not exist yet becomes a share group."),
        force_=FORCE,
        dry_run_=FLAG,
    )
    reopened = about(INT, "A share group's complete records that become open again.")
    step = members(**PARTITION, old_offset=KNOWN_INT, new_offset=KNOWN_INT, reopened_=reopened)
    readers = members(
        items=array(members(**summary, members=INT, **lag)),
        complete=about(FLAG, "False if a coordinator is offline, or checking took over 3 s."),
    )
    listed = members(**summary, protocol=TEXT, members_=KNOWN_INT, lag_=KNOWN_INT)
    listed["properties"]["lag_seconds"] = LAG_SECONDS
    groups = partial_page(listed, "False if a coordinator is offline; its groups are missing.")
    groups["properties"]["unsorted"] = about(INT, "Groups not described within 10 s; listed last.")
    order = about(one_of("name lag lag_seconds"), "The highest lag comes first, with `details`.")
    query = {**PAGING, "details_": DETAILS, "sort_": order}
    return {
        "/groups": {"get": operation("The groups.", groups, query=query)},
        "/topics/{topic}/groups": {
            "get": operation("The groups that read a topic, with their lag on it.", readers)
        },
        "/groups/{group}": {
            "get": operation("A group with its members, offsets and lag.", group),
            "delete": operation("Deletes a group that has no members."),
        },
        "/groups/{group}/configs": configs("a group"),
        "/groups/{group}/offsets": {
            "delete": operation("Deletes a group's offsets in a topic.", query={"topic": TEXT})
        },
        "/groups/{group}/rebalance": {
            "get": operation(
                "The start of the last rebalance; null if the coordinator knows none.",
                members(time_ms=KNOWN_INT, reason=nullable(TEXT)),
            )
        },
        "/groups/{group}/reset": {
            "post": operation(
                "Resets the offsets of a group. Without `force`, it must have no members.",
                items(step),
                takes=reset,
            )
        },
        "/groups/{group}/skip": {
            "post": operation(
                "Completes one record of a share group, also while it has members.",
                takes=body(topic=TEXT, partition=between(0), offset=OFFSET),
            )
        },
    }


def transaction_paths() -> Json:
    """Transactions."""
    whole = members(
        id=TEXT,
        state=TEXT,
        coordinator=INT,
        producer_id=INT,
        timeout_ms_=INT,
        start_ms_=KNOWN_INT,
        partitions_=array(members(**PARTITION)),
        **{key + "_": kind for key, kind in WRITER.items()},
    )
    only_open = about(FLAG, "Only those with an open transaction.")
    query = {**PAGING, "open_": only_open, "details_": DETAILS}
    listed = partial_page(whole, "False if a coordinator is offline; its ids are missing.")
    return {
        "/transactions": {"get": operation("The transactional ids.", listed, query=query)},
        "/transactions/{transaction}": {"get": operation("A transactional id.", whole)},
        "/transactions/{transaction}/abort": {
            "post": operation("Fences the producer, which aborts its open transaction.")
        },
    }


def backup_paths() -> Json:
    """Backups in the remote store."""
    backup = members(
        name=TEXT,
        time_ms=INT,
        topics=INT,
        size_bytes=INT,
        uploaded_bytes=about(INT, "The part that the store did not have yet."),
        scheduled=FLAG,
        this_cluster=FLAG,
        folder=TEXT,
        state=one_of("complete partial damaged"),
        topic_id=about(nullable(TEXT), "With `topic`; the size and the state are then its own."),
    )
    progress = {"backup": nullable(TEXT), "done_bytes": INT, "error": nullable(TEXT)}
    kind = one_of("create verify delete restore adopt dry-run")
    state = one_of("running done failed")
    report = {"id": nullable(TEXT), "losses": array(TEXT), "notes": array(TEXT)}
    blocked = about(FLAG, "It waits for a lost object, or for `accept_loss`.")
    status = members(
        operations=array(members(operation=kind, state=state, **progress, **report)),
        restores=array(members(topic=TEXT, size_bytes=INT, blocked=blocked, **progress)),
    )
    flags = dict.fromkeys(("no_expiry_", "last_upload_", "dry_run_", "accept_loss_"), FLAG)
    restore = body(topic=TEXT, new_name_=TEXT, backup_=TEXT, folder_=TEXT, **flags)
    started = members(id=about(TEXT, "Of the operation in /backups/status."))
    return {
        "/backups": {
            "get": operation("The backups.", page(backup), query={**PAGING, "topic_": TEXT}),
            "post": operation("Starts a backup."),
        },
        "/backups/restore": {"post": operation("Starts a restore.", started, takes=restore)},
        "/backups/status": {"get": operation("Recent operations and running restores.", status)},
    }


def mirror_paths() -> Json:
    """Mirrors of other clusters."""
    states = "running paused draining promoting deleting promoted"
    lag = about(KNOWN_INT, "Offsets that are not copied yet; null while unknown.")
    common = {"name": TEXT, "state": one_of(states), "source": TEXT, "lag": lag}
    topic = members(topic=TEXT, state=one_of(states + " stopped"), partitions=INT, lag=lag)
    partition = members(**PARTITION, end_offset=KNOWN_INT, source_end_offset=KNOWN_INT, lag=lag)
    status = members(
        **common,
        pattern=TEXT,
        acls=FLAG,
        throttle_bytes=KNOWN_INT,
        sync_interval_ms=INT,
        source_id=nullable(TEXT),
        keep_identity=FLAG,
        restarts_=about(array(members(restart=TEXT)), "Clients that cannot follow a switch."),
        losses_=about(array(members(loss=TEXT)), "What a promotion cannot carry."),
        pending_=about(array(members(pending=TEXT)), "What is not copied yet."),
        warnings_=array(members(warning=TEXT)),
        topics=array(topic),
        problems=array(members(topic=nullable(TEXT), problem=TEXT)),
        partitions_=array(partition),
    )
    source = about(TEXT, "The bootstrap servers of the source cluster.")
    options = {
        "settings_": about(mapping(SETTING), "Secret client settings; `source` replaces them all."),
        "pattern_": about(TEXT, "A regular expression for the topics to copy."),
        "acls_": FLAG,
        "throttle_bytes_": about(OFFSET, "Bytes a second for each broker; 0 is no limit."),
        "sync_interval_ms_": between(100),
    }
    summary = members(**common, topic_count=INT, problem_count=INT)
    identity = about(FLAG, "Lets running clients follow their address to this cluster.")
    new_mirror = body(name=TEXT, source=source, keep_identity_=identity, **options)
    accept = {"accept_loss_": about(FLAG, "Goes ahead without what cannot be copied.")}
    promotion = body(force_=about(FLAG, "Does not wait for the source's end."), **accept)
    details = {"partitions_": FLAG, "check_": about(FLAG, "First compares it with its source.")}
    changes = body(source_=source, source_id_=about(TEXT, "Its new cluster id."), **options)
    return {
        "/mirrors": {
            "get": operation("The mirrors.", page(summary), query=PAGING),
            "post": operation("Creates a mirror.", takes=new_mirror, statuses=(201,)),
        },
        "/mirrors/{mirror}": {
            "get": operation("A mirror's status.", status, query=details),
            "patch": operation("Changes a mirror.", takes=changes),
            "delete": operation(
                "Starts to delete a mirror. Its topics become writable.", query=accept
            ),
        },
        "/mirrors/{mirror}/pause": {"post": operation("Pauses a mirror.")},
        "/mirrors/{mirror}/resume": {
            "post": operation("Resumes a mirror and its stopped topics.", query=accept)
        },
        "/mirrors/{mirror}/promote": {
            "post": operation("Starts a promotion, which ends in `promoted`.", takes=promotion)
        },
    }


def security_paths() -> Json:
    """Users, delegation tokens, ACLs and quotas."""
    credential = body(
        mechanism=one_of("SCRAM-SHA-256 SCRAM-SHA-512"),
        password={**TEXT, "minLength": 1},
        iterations_=between(4096, 16384),
    )
    token = members(id=TEXT, hmac=TEXT, owner=TEXT, issued_ms=INT, expires_ms=INT, max_ms=INT)
    new_token = body(
        owner_=about(TEXT, "A user's name. The caller is then a renewer."),
        max_lifetime_ms_=between(1, INT64_MAX),
    )
    acl = {
        "resource_type": one_of("TOPIC GROUP CLUSTER TRANSACTIONAL_ID DELEGATION_TOKEN USER"),
        "resource_name": TEXT,
        "pattern_type_": {**one_of("LITERAL PREFIXED"), "default": "LITERAL"},
        "principal": about(TEXT, "Such as `User:billing`."),
        "host_": {**TEXT, "default": "*"},
        "operation": one_of(
            "ALL READ WRITE CREATE DELETE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS "
            "ALTER_CONFIGS IDEMPOTENT_WRITE CREATE_TOKENS DESCRIBE_TOKENS TWO_PHASE_COMMIT"
        ),
        "permission_": {**one_of("ALLOW DENY"), "default": "ALLOW"},
    }
    name = about(TEXT, "The empty name stands for the default.")
    entity = {"user_": name, "client_id_": name, "ip_": name}
    number: Json = {"type": "number"}
    user = members(name=TEXT, mechanisms=array(TEXT), used_by_brokers_=FLAG)
    return {
        "/users": {"get": operation("The SCRAM users.", page(user), query=PAGING)},
        "/users/{user}": {
            "put": operation("Creates a user, or sets its password.", takes=credential),
            "delete": operation("Deletes a user."),
        },
        "/tokens": {
            "get": operation("The delegation tokens.", page(token), query=PAGING),
            "post": operation("Creates a token.", token, takes=new_token, statuses=(201,)),
        },
        "/tokens/{token}": {"delete": operation("Expires a token.")},
        "/acls": {
            "get": operation("The ACLs.", page(members(**acl)), query=PAGING),
            "post": operation("Adds an ACL.", members(**acl), takes=body(**acl), statuses=(201,)),
            "delete": operation("Removes an ACL.", query=acl),
        },
        "/quotas": {
            "get": operation(
                "The quotas.", page(members(**entity, values=mapping(number))), query=PAGING
            ),
            "patch": operation(
                "Changes the quotas of an entity; null removes one.",
                takes=body(**entity, values=mapping(nullable(number))),
            ),
        },
    }


def document(version: str) -> Json:
    """The whole document."""
    paths: Json = {}
    for part in (
        cluster_paths,
        reassignment_paths,
        diagnostic_paths,
        topic_paths,
        record_paths,
        queue_paths,
        group_paths,
        client_paths,
        transaction_paths,
        backup_paths,
        mirror_paths,
        mqtt_paths,
        security_paths,
    ):
        for path, operations in part().items():
            for method, described in operations.items():
                described["tags"] = [part.__name__.removesuffix("_paths")]
                described["operationId"] = "_".join([method, *re.findall("[a-z]+", path)])
            names = re.findall("{(.*?)}", path)
            parameters = [
                {"name": name, "in": "path", "required": True, "schema": TEXT} for name in names
            ]
            paths[path] = {**operations, "parameters": parameters}
    return {
        "openapi": "3.1.0",
        "info": {"title": "Ottla", "version": version},
        "servers": [{"url": "/api/v1"}],
        "security": [{}, {"basic": []}, {"bearer": []}],
        "paths": paths,
        "components": {
            "responses": {
                "Error": {"description": "An error.", "content": as_json(members(error=ERROR))},
                "TooLarge": {
                    "description": "The request is too large. A body above 1 MiB gets HTML.",
                    "content": as_json(members(error=ERROR)) | {"text/html": {}},
                },
            },
            "securitySchemes": {
                scheme: {"type": "http", "scheme": scheme} for scheme in ("basic", "bearer")
            },
        },
    }


def main() -> None:
    """Writes the C file."""
    version, output = sys.argv[1:]
    text = json.dumps(document(version), separators=(",", ":"))
    pathlib.Path(output).write_text(f"const char api_openapi_document[] = {json.dumps(text)};\n")


if __name__ == "__main__":
    main()
