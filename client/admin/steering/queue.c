/* The outcomes come with the group's offsets, and the filter from its configuration. */
#include "client/admin/steering/queue.h"

#include <string.h>

#include "client/admin/configs.h"

/* A broker may send any number. */
static void add_counts(struct share_outcomes *sum, const struct share_outcomes *more)
{
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        if (more->counts[i] > 0 && more->counts[i] < INT64_MAX / SHARE_OUTCOMES - sum->counts[i]) {
            sum->counts[i] += more->counts[i];
        }
    }
}

static void add_row(json_t *rows, const char *topic, const struct share_outcomes *outcomes)
{
    static const struct share_outcomes none;
    if (memcmp(outcomes, &none, sizeof none) == 0) {
        return;
    }
    json_t *row = json_pack("{so}", "topic", json_of_string(topic));
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        json_object_set_new(row, share_outcome_name(i), json_integer(outcomes->counts[i]));
    }
    json_array_append_new(rows, row);
}

static const char *filter_of(struct client *client, struct arena *arena, const char *group)
{
    struct resource_configs configs;
    if (!admin_describe_configs(client, arena, ADMIN_GROUP, (struct strings){&group, 1}, false,
                                &configs)) {
        return NULL;
    }
    return admin_config_value(configs.items, "ottla.share.filter");
}

void admin_add_outcomes(struct client *client, struct arena *arena,
                        const struct group_status *status, json_t *description)
{
    if (status->group.type != GROUP_TYPE_SHARE) {
        return;
    }
    struct share_outcomes total = {0};
    struct share_outcomes topic = {0};
    json_t *rows = json_array();
    EACH(offset, status->shared) {
        add_counts(&total, &offset->outcomes);
        add_counts(&topic, &offset->outcomes);
        if (offset + 1 == status->shared.items + status->shared.count ||
            strcmp(offset[1].key.topic, offset->key.topic) != 0) {
            add_row(rows, offset->key.topic, &topic);
            topic = (struct share_outcomes){0};
        }
    }
    const char *filter = filter_of(client, arena, status->group.id);
    if (filter != NULL && filter[0] != 0) {
        const int64_t *counts = total.counts;
        json_object_set_new(description, "filter", json_of_string(filter));
        json_object_set_new(description, "matched",
                            json_integer(counts[SHARE_OUTCOME_ACCEPTED] +
                                         counts[SHARE_OUTCOME_REJECTED] +
                                         counts[SHARE_OUTCOME_GIVEN_UP]));
        json_object_set_new(description, "filtered", json_integer(counts[SHARE_OUTCOME_FILTERED]));
    }
    json_object_set_new(description, "outcomes", rows);
}
