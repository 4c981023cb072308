"""Scenes for DescribeClientQuotas and AlterClientQuotas. No entity matches the oracle's clients."""

from client import wait_for

ENTITIES = (
    [("user", "u1")],
    [("user", "u2")],
    [("client-id", "c1")],
    [("user", "u1"), ("client-id", "c1")],
    [("client-id", None), ("user", "u2")],
    [("user", None), ("client-id", "c2")],
    [("ip", "127.0.0.9")],
    [("ip", "127.0.0.9"), ("user", "u1")],
    [("user", "")],
    [("group", "g")],
    [],
)
KEYS = ("producer_byte_rate", "consumer_byte_rate", "request_percentage", "unknown")
KEYS += ("controller_mutation_rate", "connection_creation_rate")
VALUES = (None, None, 1.0, 1000.0, 5e6, 2.5, 0.0, -1.0, 2.0**31, 2.0**63, 1e19)
TYPES = ("user", "user", "client-id", "client-id", "ip", "group", "")
MATCHES = ((0, "u1"), (0, "c1"), (1, None), (2, None), (2, None), (0, None), (1, "u1"), (3, None))


def entity_of(entry):
    return frozenset((part["entityType"], part["entityName"]) for part in entry["entity"])


def described(world, **values):
    """For each broker: the error code, and the values as a set."""
    return [
        (
            response["errorCode"],
            {
                (entity_of(entry), value["key"], value["value"])
                for entry in response["entries"] or ()
                for value in entry["values"]
            },
        )
        for response in world.pair.each("DescribeClientQuotas", world.rng.randrange(2), **values)
    ]


def client_quotas(world):
    """A random change, and then random filters."""
    rng, pair = world.rng, world.pair
    entries = [
        {
            "entity": [{"entityType": kind, "entityName": name} for kind, name in entity],
            "ops": [
                {"key": key, "value": value or 0.0, "remove": value is None}
                for key, value in zip(
                    rng.sample(KEYS, rng.randrange(3)), rng.sample(VALUES, 2), strict=False
                )
            ],
        }
        for entity in rng.sample(ENTITIES, rng.randrange(5))
    ]
    options = {"entries": entries, "validateOnly": rng.random() < 0.1}
    errors = [
        {entity_of(entry): entry["errorCode"] for entry in response["entries"]}
        for response in pair.each("AlterClientQuotas", rng.randrange(2), **options)
    ]
    pair.observe("AlterClientQuotas.errorCode", *errors)

    def agree():
        kafka, ottla = described(world, components=[])
        return kafka == ottla

    wait_for("equal quotas", agree, 5)  # Kafka's broker applies a change after the response
    for _ in range(3):
        components = [
            dict(
                zip(("entityType", "matchType", "match"), (kind, *rng.choice(MATCHES)), strict=True)
            )
            for kind in rng.sample(TYPES, rng.randrange(3))
        ]
        results = described(world, components=components, strict=rng.random() < 0.5)
        pair.observe("DescribeClientQuotas", *results)
