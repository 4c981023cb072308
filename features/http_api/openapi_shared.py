"""The schemas and operations that several parts of the OpenAPI document use."""

from openapi_terms import (
    FLAG,
    INT,
    INT64_MAX,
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


LOSSES = about(array(TEXT), "What the change would lose or stop.")
CONSENT = {
    "dry_run_": about(FLAG, "Only list the losses."),
    "accept_loss_": about(FLAG, "Without it, a change that has losses gets status 409."),
}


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
        inherited_=about(members(name=TEXT, value=nullable(TEXT)), "What applies without it."),
    )
    changes = mapping({"type": [*SETTING["type"], "null"]})
    return {
        "get": operation(f"The settings of {owner}, with their sources.", items(entry)),
        "patch": operation(
            f"Changes settings of {owner}; null removes one.",
            members(ignored_=IGNORED, losses_=LOSSES),
            takes=body(configs=changes, **CONSENT),
        ),
    }
