"""The part of the OpenAPI document on backups and mirrors."""

from openapi_shared import KNOWN_INT, OFFSET, PARTITION, SETTING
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
    flags["group_offsets_"] = about(FLAG, "By default, if the topic keeps its name.")
    restore = body(topic=TEXT, new_name_=TEXT, backup_=TEXT, folder_=TEXT, **flags)
    started = members(
        id=about(TEXT, "Of the operation in /backups/status."),
        groups_=about(array(TEXT), "Those that have got their offsets back."),
        losses_=about(array(TEXT), "Offsets that were not restored; the status is then 207."),
    )
    backups = page(backup)
    backups["properties"]["has_store"] = about(FLAG, "Whether ottla.remote.url is set.")
    backups["properties"]["topic_names"] = about(array(TEXT), "With `backup`: its topics.")
    query = {**PAGING, "topic_": TEXT, "backup_": TEXT}
    return {
        "/backups": {
            "get": operation("The backups.", backups, query=query),
            "post": operation("Starts a backup."),
        },
        "/backups/restore": {
            "post": operation("Starts a restore.", started, takes=restore, statuses=(200, 207))
        },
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
    opens = about(FLAG, "Copies although this cluster would not enforce the source's ACLs.")
    new_mirror = body(
        name=TEXT, source=source, keep_identity_=identity, accept_loss_=opens, **options
    )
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
