"""The part of the OpenAPI document on clients, lag in time and the guards of topics."""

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
    members,
    nullable,
    one_of,
    operation,
    partial_page,
)

LAG_SECONDS = about(nullable(INT), "The age of the oldest record that is next in its partition.")
MARKS = about(
    array(one_of("protected read_only waits_for_groups mirrored")),
    "Missing if the topic has none, and in a list without `details`.",
)
RETENTION = about(
    members(cleanup_policy=TEXT, ms=nullable(INT), bytes=nullable(INT)),
    "Missing without DescribeConfigs on the topic, and in a list without `details`.",
)
FORCE = about(FLAG, "Removes a consumer group's members, which rejoin. Needs Delete on the group.")
COMPLETE = "False if a broker did not respond."
NUMBER: Json = {"type": "number"}
WRITER = dict.fromkeys(("client_id", "user", "address"), nullable(TEXT))
HOLDER = about(
    members(transactional_id=nullable(TEXT), producer_id=INT, start_ms=nullable(INT), **WRITER),
    "The open transaction at which a read_committed consumer waits, if there is one.",
)


def recent_paths() -> Json:
    """Slow requests and changes."""
    phases = ("total_ms", "queue_ms", "handling_ms", "sync_ms", "replication_ms", "throttle_ms")
    slow = members(
        **dict.fromkeys(("time_ms", "node"), INT),
        **dict.fromkeys(("request", "client_id", "user", "address"), TEXT),
        **dict.fromkeys(("topic", "error"), nullable(TEXT)),
        partition=nullable(INT),
        **dict.fromkeys(phases, NUMBER),
    )
    change = members(
        **dict.fromkeys(("time_ms", "node"), INT),
        **dict.fromkeys(("user", "address", "api", "result", "client_id_"), TEXT),
        token_=about(FLAG, "The user had logged in with a delegation token."),
        request=about({"type": "object"}, "As in the audit log."),
    )
    query = {"limit_": {**between(1, 1000), "default": 100}}
    sender = about(TEXT, "A part of the client id, user or address.")
    return {
        "/clients/slow": {
            "get": operation(
                "The slowest requests of the last five to ten minutes.",
                members(items=array(slow), complete=about(FLAG, COMPLETE)),
                query={**query, "topic_": TEXT, "search_": sender},
            )
        },
        "/changes": {
            "get": operation(
                "The newest changes. Needs Alter on the cluster.",
                members(items=array(change), complete=about(FLAG, COMPLETE)),
                query={**query, "search_": about(TEXT, "A part of any field, in the same case.")},
            )
        },
    }


def client() -> Json:
    """One connection."""
    topic = members(
        name=TEXT,
        produces=FLAG,
        consumes=FLAG,
        records_written=INT,
        last_written_ms=nullable(INT),
        last_read_ms=nullable(INT),
    )
    return members(
        node=INT,
        **dict.fromkeys(("listener", "address", "user"), TEXT),
        **dict.fromkeys(("client_id", "software", "software_version", "group"), nullable(TEXT)),
        **dict.fromkeys(("opened_ms", "idle_ms", "requests", "bytes_in", "bytes_out"), INT),
        closed_ms=nullable(INT),
        close_reason=nullable(TEXT),
        legacy_versions=about(FLAG, "It has sent a version that Kafka 4 no longer serves."),
        last_error=nullable(members(request=TEXT, error=TEXT, time_ms=INT)),
        topics=array(topic),
    )


def client_paths() -> Json:
    """Clients."""
    clients = partial_page(client(), "False if a broker did not respond, or has too many.")
    clients["properties"]["hints"] = about(array(TEXT), "On a wrong advertised address.")
    query = {
        **PAGING,
        "search_": about(TEXT, "A part of the address, user, client id, software or group."),
        "state_": {**one_of("open closed all"), "default": "open"},
        **dict.fromkeys(("user_", "client_id_", "group_", "topic_"), TEXT),
        "producers_": about(FLAG, "Only clients that write."),
        "errors_": about(FLAG, "Only connections that got an error."),
        "partition_": between(0),
        "offset_": about(between(0, INT64_MAX), "Only those that may have written this record."),
        "sort_": one_of("name bytes_in bytes_out"),
    }
    counters = ("bytes_in", "bytes_out", "requests", "connections", "throttled_ms")
    rates = about(members(**dict.fromkeys(counters, NUMBER)), "Per second, on all brokers.")
    application = members(
        name=about(TEXT, "The client id without the UUID or the number of an instance."),
        user=TEXT,
        **dict.fromkeys(("software", "software_version"), about(TEXT, "Empty if unknown.")),
        **dict.fromkeys(("connections", "hosts", "with_errors", "bytes_in", "bytes_out"), INT),
        **dict.fromkeys(("groups", "writes", "reads"), about(array(TEXT), "The first 20 by name.")),
        last_minute=rates,
        last_5_minutes=rates,
    )
    applications = partial_page(application, clients["properties"]["complete"]["description"])
    applications["properties"]["hints"] = clients["properties"]["hints"]
    errors = members(
        items=array(members(request=TEXT, error=TEXT, count=INT)), complete=about(FLAG, COMPLETE)
    )
    hold = members(group=nullable(TEXT), held_bytes=INT)
    use = members(
        last_written_ms=nullable(INT),
        last_read_ms=about(nullable(INT), "By a Kafka client, since the brokers started."),
        disk_limit_keeps_ms=about(nullable(INT), "Its history, if a disk limit has cut that."),
        holds=about(array(hold), "Expired records that wait for ottla.retention.groups."),
        complete=about(FLAG, COMPLETE),
    )
    return {
        **recent_paths(),
        "/clients": {"get": operation("The connections of all brokers.", clients, query=query)},
        "/clients/applications": {
            "get": operation(
                "The connections and rates by application.",
                applications,
                query={**PAGING, "sort_": one_of("name bytes_in bytes_out")},
            )
        },
        "/clients/errors": {"get": operation("The errors since each broker's start.", errors)},
        "/topics/{topic}/use": {"get": operation("A topic's last write and read.", use)},
    }
