/* The routes of the REST API, and their handlers. */
#ifndef OTTLA_FEATURES_REGISTRY_ROUTES_H
#define OTTLA_FEATURES_REGISTRY_ROUTES_H

#include "features/registry/query.h"

/* A string is sent as bare text, and null as status 204. */
typedef const struct doc *registry_handler(struct query *query);

enum route_flag {
    ROUTE_STATIC = 1,    /* it does not read the catalog */
    ROUTE_IMMUTABLE = 2, /* a result from memory is good while the topic is unavailable */
    ROUTE_ALIASED = 4,   /* its subject may be an alias */
    ROUTE_EXTERNAL = 8,  /* it calls another registry, so it must hold no lock */
};

struct registry_route {
    const char *pattern; /* "METHOD /path" */
    registry_handler *handle;
    enum acl_operation operation; /* on the path's subject; 0: the handler checks */
    int flags;
};

/* Parses the call's URL and body into the query. */
const struct registry_route *registry_route(struct query *query);

/* The media type for an Accept header, which may be null. Null if none is acceptable. */
const char *registry_response_type(const char *accept);

/* subjects.c */
registry_handler subjects_list, subjects_versions, subjects_version, subjects_text,
    subjects_referrers, subjects_by_metadata, subjects_delete, subjects_delete_version;

/* register.c */
registry_handler register_schema, register_tags, register_lookup, register_test;

/* schemas.c */
registry_handler schemas_list, schemas_by_id, schemas_text, schemas_subjects, schemas_versions,
    schemas_by_guid, schemas_ids_of_guid, contexts_list, contexts_delete;

/* settings.c */
registry_handler settings_get_config, settings_put_config, settings_delete_config,
    settings_get_mode, settings_put_mode, settings_delete_mode;

/* external.c */
registry_handler external_subjects, external_versions, external_version, external_config;

/* validations.c */
registry_handler validations_by_topic, validations_by_record, validations_by_both;

/* The entry that the query's argument names, if the caller may see it. */
const struct entry *schemas_find(const struct query *query, bool by_guid);

#endif
