"""The part of the OpenAPI document on groups and transactions."""

from openapi_clients import FORCE, HOLDER, LAG_SECONDS, WRITER
from openapi_shared import DETAILS, KNOWN_INT, OFFSET, PARTITION, configs
from openapi_terms import (
    FLAG,
    INT,
    PAGING,
    TEXT,
    Json,
    about,
    array,
    between,
    body,
    items,
    members,
    nullable,
    one_of,
    operation,
    partial_page,
)


def group_paths() -> Json:
    """Groups of every type."""
    summary = {"id": TEXT, "type": one_of("classic consumer share streams"), "state": TEXT}
    at_least = about(INT, "Set if `lag` is null because a partition's is unknown.")
    lag = {"lag": KNOWN_INT, "lag_at_least_": at_least, "lag_seconds": LAG_SECONDS}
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
    causes = "deleted retention disk_limit delete_records reset client_reset"
    gap = members(
        **PARTITION,
        first_offset=INT,
        last_offset=INT,
        missed=about(INT, "Fewer than the offsets between them, if gaps were merged."),
        time_ms=about(INT, "When the gap was found."),
        cause=one_of(causes + " expired_offset evicted_offset given_up skipped"),
        by=about(nullable(TEXT), "The sender of a reset."),
    )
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
        waits_for_=about(array(wait), "Open records of a share group."),
        gaps_=about(nullable(array(gap)), "The newest 100 ranges that it missed; null if unknown."),
        gaps_omitted_=INT,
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
    listed["properties"] |= {"lag_seconds": LAG_SECONDS, "lag_at_least": at_least}
    groups = partial_page(listed, "False if a coordinator is offline; its groups are missing.")
    groups["properties"]["unsorted"] = about(INT, "Groups not described within 10 s; listed last.")
    order = about(one_of("name lag lag_seconds"), "The highest lag comes first, with `details`.")
    query = {**PAGING, "details_": DETAILS, "sort_": order}
    query["active_"] = about(FLAG, "Only groups that have members.")
    skip = body(topic=TEXT, partition=between(0), force_=FORCE, dry_run_=FLAG)
    skip["properties"]["offset"] = about(OFFSET, "Only a dry run does without it, and finds it.")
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
        "/groups/{group}/replay": {
            "post": operation(
                "Delivers again what a share group has given up without a dead letter.",
                members(
                    replayed=INT,
                    repeated=about(INT, "Of those, the records that were complete."),
                    merged=about(INT, "Not replayed, because they lie in merged gaps."),
                    deleted=about(INT, "Not replayed, because the log no longer has them."),
                    dry_run=FLAG,
                ),
                takes=body(
                    topic_=TEXT,
                    again_=about(FLAG, "Also merged gaps, with the complete records in them."),
                    dry_run_=FLAG,
                ),
            )
        },
        "/groups/{group}/skip": {
            "post": operation(
                "Skips an open record of a share group, or the next record of another group.",
                members(offset=INT),
                takes=skip,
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
            "post": operation(
                "Fences the producer, which aborts its open transaction.",
                query={"start_ms_": about(OFFSET, "Only if the one with this start is open.")},
            )
        },
    }
