"""The MQTT paths of the OpenAPI document."""

from openapi_terms import (
    FLAG,
    INT,
    PAGING,
    TEXT,
    Json,
    about,
    array,
    members,
    nullable,
    one_of,
    operation,
    page,
)


def mqtt_paths() -> Json:
    """MQTT clients, sessions and retained messages."""
    expiry = about(nullable(INT), "Counted from the disconnect or the publication; null: never.")
    session = members(
        client_id=TEXT,
        user=TEXT,
        address=TEXT,
        node=about(nullable(INT), "The broker of its connection; null while it is offline."),
        version=one_of("3.1 3.1.1 5"),
        has_will=FLAG,
        since_ms=about(INT, "When it connected or disconnected."),
        expiry_seconds=expiry,
        subscription_count=INT,
        subscriptions=about(array(TEXT), "The first 20 filters."),
    )
    retained = members(
        topic=TEXT, user=TEXT, qos=INT, size_bytes=INT, timestamp_ms=INT, expiry_seconds=expiry
    )
    backlog = members(
        queued=about(INT, "Unsent messages of QoS 1 and 2, without those of shared subscriptions."),
        in_flight=about(INT, "Sent, and not acknowledged."),
        oldest_ms=about(nullable(INT), "The timestamp of the oldest counted message."),
        complete=about(FLAG, "False after 10,000 messages, 3 s, or an unreadable partition."),
        may_have_lost=about(FLAG, "Retention has deleted records that the session had not read."),
    )
    one_session = members(**session["properties"], backlog=backlog)
    one_retained = members(**retained["properties"], client_id=TEXT, payload_base64=TEXT)
    return {
        "/mqtt/clients": {"get": operation("The MQTT clients.", page(session), query=PAGING)},
        "/mqtt/clients/{client}": {"delete": operation("Starts to disconnect an MQTT client.")},
        "/mqtt/sessions": {
            "get": operation("The persistent MQTT sessions.", page(session), query=PAGING)
        },
        "/mqtt/sessions/{client}": {
            "get": operation("The session of an MQTT client, with its backlog.", one_session),
            "delete": operation("Ends an MQTT session."),
        },
        "/mqtt/retained/{topic}": {
            "get": operation("A retained MQTT message, with its payload.", one_retained),
            "delete": operation("Deletes a retained MQTT message; subscribers are not notified."),
        },
        "/mqtt/retained": {
            "get": operation("The retained MQTT messages.", page(retained), query=PAGING)
        },
    }
