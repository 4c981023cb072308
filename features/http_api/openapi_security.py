"""The part of the OpenAPI document on security and quotas."""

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
    mapping,
    members,
    nullable,
    one_of,
    operation,
    page,
)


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
            "get": operation(
                "The ACLs.", page(members(**acl)), query={**PAGING, "principal_": TEXT}
            ),
            "post": operation("Adds an ACL.", members(**acl), takes=body(**acl), statuses=(201,)),
            "delete": operation("Removes an ACL.", query=acl),
        },
        "/quotas": {
            "get": operation(
                "The quotas.", page(members(**entity, values=mapping(number))), query=PAGING
            ),
            "patch": operation(
                "Changes the quotas of an entity; null removes one.",
                takes=body(
                    **entity,
                    values=mapping(nullable(number)),
                    create_=about(FLAG, "Fail if one of the values is set already."),
                ),
            ),
        },
    }
