"""The part of the OpenAPI document on brokers, reassignments, balancing and diagnostics."""

from openapi_shared import IDS, KNOWN_INT, PARTITION, configs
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
    mapping,
    members,
    nullable,
    one_of,
    operation,
    page,
)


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
        complete=about(FLAG, "If false, `healthy` covers only the brokers, not the controllers."),
        controller_problems_=array(members(problem=TEXT)),
        topics=INT,
        internal_topics=about(INT, "A part of `topics`."),
        partitions=INT,
        under_replicated=INT,
        offline=INT,
        brokers=array(broker),
    )
    heard = about(KNOWN_INT, "How long ago the active controller heard from it.")
    role = one_of("leader follower observer")
    node = members(id=INT, role=role, lag=KNOWN_INT, last_heard_ms=heard)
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
        "/brokers/{broker}": {"delete": operation("Unregisters a drained and stopped broker.")},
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
        rebalance_cancelled=about(FLAG, "The last rebalance did not finish."),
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
