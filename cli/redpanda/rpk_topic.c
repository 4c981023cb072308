/* The commands of rpk topic that do not read or write records. */
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/command/command.h"
#include "cli/redpanda/rpk_call.h"
#include "cli/redpanda/rpk_offset.h"
#include "cli/tools/tools.h"
#include "client/admin/guards.h"
#include "client/redpanda/properties.h"
#include "client/util/pattern.h"

#define LIST_COLUMNS "NAME,PARTITIONS,REPLICAS"

struct topic_change {
    struct list_result *(*apply)(struct rpk_call *call, const struct topic_change *change,
                                 struct strings names);
    struct new_topic topic;
    struct strings deleted_keys;
    bool may_exist;
    bool has_patterns;
    bool is_confirmed;
};

bool rpk_match_topics(struct rpk_call *call)
{
    struct strings all;
    struct strings matched = {0};
    if (!admin_list_topics(call->client, call->arena, false, &all)) {
        return false;
    }
    const char *error =
        pattern_select(call->arena, strings_join(call->arena, call->words, "|"), all, &matched);
    call->words = matched;
    return error == NULL ||
           failure_set(client_last_failure(call->client), FAILURE_ARGUMENT, "%s", error);
}

bool rpk_find_partitions(struct rpk_call *call, struct strings topics, struct strings numbers,
                         struct topic_partitions *partitions)
{
    struct topic_infos infos;
    if (!admin_describe_topics(call->client, call->arena, topics, &infos)) {
        return false;
    }
    *partitions =
        numbers.count == 0 ? admin_partitions_of(call->arena, infos) : (struct topic_partitions){0};
    EACH(topic, infos) {
        EACH(number, numbers) {
            int32_t index;
            if (!text_to_int32(*number, &index) || client_find_partition(topic, index) == NULL) {
                return failure_set(client_last_failure(call->client), FAILURE_ARGUMENT,
                                   "Topic %s has no partition %s.", topic->name, *number);
            }
            *ARRAY_PUSH(call->arena, *partitions) = (struct topic_partition){topic->name, index};
        }
    }
    admin_sort_unique(partitions);
    return true;
}

/* Prints a status for each topic. Scripts look for the name of the error code. */
static int change_topics(struct rpk_call *call, const struct topic_change *change)
{
    struct strings cells = text_split(call->arena, "TOPIC,STATUS", ',');
    struct internal_topics internal = {0};
    int code = 0;
    if (!rpk_expect_words(call, true) || !rpk_connect(call)) {
        return 1;
    }
    if (change->has_patterns &&
        (!rpk_match_topics(call) || !guards_read_internal(call->client, call->arena, &internal))) {
        return rpk_fail(call, "match the topics");
    }
    struct strings due = {0};
    EACH(name, call->words) {
        if (!change->has_patterns || !guards_is_internal(internal, *name)) {
            strings_add(call->arena, &due, *name);
        }
    }
    const struct list_result *next = change->apply(call, change, due);
    EACH(name, call->words) {
        if (change->has_patterns && guards_is_internal(internal, *name)) {
            RPK_ROW(call, &cells, *name, "KEPT: delete the Schema Registry's topic by its name");
            continue;
        }
        struct failure failure = next++->failure;
        bool is_done = client_check_failure(call->client, failure);
        const char *status = "OK";
        if (!is_done &&
            (failure.code <= FAILURE_INTERRUPTED || failure.code == KAFKA_REQUEST_TIMED_OUT)) {
            return rpk_fail(call, text_format(call->arena, "change topic %s", *name));
        }
        if (!is_done && failure.code == KAFKA_TOPIC_ALREADY_EXISTS && change->may_exist) {
            status = "OK (topic already exists)";
        } else if (!is_done) {
            status = text_format(call->arena, "%s: %s", kafka_error_name((int16_t)failure.code),
                                 failure.message);
            code = 1;
        }
        strings_add(call->arena, &cells, *name);
        strings_add(call->arena, &cells, status);
    }
    rpk_print_table(cells, 2);
    return code;
}

static void take_configs(struct rpk_call *call, const char *flags, struct props *configs)
{
    struct props all = {0};
    props_set_pairs(call->arena, &all, rpk_values(call, flags));
    EACH(setting, all) {
        /* A name without a dot is that of a cluster property. */
        if (strchr(setting->key, '.') != NULL && redpanda_is_needless(call->arena, *setting)) {
            rpk_note_needless(setting->key);
        } else {
            props_set(call->arena, configs, setting->key, setting->value);
        }
    }
}

static struct list_result *create_all(struct rpk_call *call, const struct topic_change *change,
                                      struct strings names)
{
    struct new_topic *topics = ARRAY_NEW(call->arena, names.count, struct new_topic);
    for (int32_t i = 0; i < names.count; i++) {
        topics[i] = change->topic;
        topics[i].name = names.items[i];
    }
    return admin_create_topics(call->client, call->arena, topics, names.count);
}

int rpk_topic_create(struct rpk_call *call)
{
    struct topic_change change = {create_all, .may_exist = rpk_switch(call, "if-not-exists")};
    int64_t partitions = -1;
    int64_t replicas = -1;
    if (!text_to_int64(rpk_value(call, "partitions|p", "-1"), -1, INT32_MAX, &partitions) ||
        !text_to_int64(rpk_value(call, "replicas|r", "-1"), -1, INT16_MAX, &replicas)) {
        return command_error("--partitions and --replicas must be numbers");
    }
    change.topic.partitions = (int32_t)partitions;
    change.topic.replication_factor = (int16_t)replicas;
    if (rpk_switch(call, "compact")) {
        props_set(call->arena, &change.topic.configs, "cleanup.policy", "compact");
    }
    take_configs(call, "topic-config|c|config", &change.topic.configs);
    return change_topics(call, &change);
}

/* Redpanda's command has no flag and no question, so a topic's name confirms its deletion. */
static struct list_result *delete_all(struct rpk_call *call, const struct topic_change *change,
                                      struct strings names)
{
    return guarded_delete_all(call->client, call->arena, names,
                              change->has_patterns ? CONSENT_NONE : CONSENT_CONFIRMED,
                              (struct strings){0});
}

int rpk_topic_delete(struct rpk_call *call)
{
    return change_topics(
        call, &(struct topic_change){delete_all, .has_patterns = rpk_switch(call, "regex|r")});
}

static struct list_result *alter_all(struct rpk_call *call, const struct topic_change *change,
                                     struct strings names)
{
    struct config_changes changes = {0};
    EACH(name, names) {
        *ARRAY_PUSH(call->arena, changes) =
            (struct config_change){*name, change->topic.configs, change->deleted_keys};
    }
    return guarded_alter_all(call->client, call->arena, changes,
                             change->is_confirmed ? CONSENT_CONFIRMED : CONSENT_BY_NAME);
}

int rpk_topic_alter_config(struct rpk_call *call)
{
    struct topic_change change = {alter_all, .deleted_keys = rpk_values(call, "delete|d"),
                                  .is_confirmed = rpk_switch(call, "no-confirm")};
    take_configs(call, "set|s", &change.topic.configs);
    return change_topics(call, &change);
}

static struct list_result *grow_all(struct rpk_call *call, const struct topic_change *change,
                                    struct strings names)
{
    struct list_result *results = ARRAY_NEW(call->arena, names.count, struct list_result);
    struct topic_growth *growths = ARRAY_NEW(call->arena, names.count, struct topic_growth);
    struct ints places = {0};
    struct topic_infos topics;
    bool is_read = client_fetch_topics(call->client, &names, call->arena, &topics);
    for (int32_t i = 0; i < names.count; i++) {
        const struct topic_info *topic = is_read ? ARRAY_FIND(topics, names.items[i]) : NULL;
        int code = topic != NULL ? topic->error_code : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        results[i].failure = is_read ? failure_of(call->arena, code, VIEW_NULL)
                                     : client_copy_failure(call->client, call->arena);
        if (topic != NULL && code == KAFKA_NONE) {
            growths[places.count] = (struct topic_growth){
                topic->name, topic->partitions.count + change->topic.partitions};
            ints_add(call->arena, &places, i);
        }
    }
    const struct list_result *next =
        admin_grow_topics(call->client, call->arena, growths, places.count);
    EACH(place, places) {
        results[*place] = *next++;
    }
    return results;
}

int rpk_topic_add_partitions(struct rpk_call *call)
{
    int64_t added = 0;
    if (!text_to_int64(rpk_value(call, "num|n", ""), 1, INT32_MAX / 2, &added)) {
        return command_error("--num must be the number of partitions to add");
    }
    return change_topics(call,
                         &(struct topic_change){grow_all, .topic.partitions = (int32_t)added});
}

int rpk_topic_trim_prefix(struct rpk_call *call)
{
    struct arena *arena = call->arena;
    struct strings numbers = rpk_list(call, "partitions|p");
    struct strings cells = text_split(arena, "TOPIC,PARTITION,NEW-START-OFFSET", ',');
    struct topic_partitions partitions = {0};
    struct partition_offsets offsets;
    struct rpk_range range;
    if (!rpk_range_parse(arena, rpk_value(call, "offset|o", ""), &range) || range.has_end) {
        return command_error("--offset must be an offset, end, or @TIME");
    }
    if (!rpk_expect_words(call, false) || !rpk_connect(call)) {
        return 1;
    }
    if (!rpk_find_partitions(call, call->words, numbers, &partitions) ||
        !rpk_offsets_find(call, partitions, range.start, &offsets)) {
        return rpk_fail(call, "find the offsets");
    }
    const char *topic = call->words.items[0];
    if (!guards_check(call->client, arena, topic, GUARDED_TRUNCATION, CONSENT_CONFIRMED)) {
        return rpk_fail(call, "trim the topic");
    }
    EACH(offset, offsets) {
        RPK_ROW(call, &cells, offset->key.topic, text_number(arena, offset->key.partition),
                text_number(arena, offset->offset));
    }
    rpk_print_table(cells, 3);
    if (!rpk_confirm(call, "Delete all records before these offsets?")) {
        return 1;
    }
    return guarded_truncate(call->client, arena, topic, offsets, CONSENT_CONFIRMED)
               ? 0
               : rpk_fail(call, "trim every partition");
}

bool rpk_list_topics(struct rpk_call *call, bool includes_internal, struct strings *cells)
{
    struct arena *arena = call->arena;
    struct topic_infos topics;
    struct internal_topics internal;
    if (!client_fetch_topics(call->client, call->words.count > 0 ? &call->words : NULL, arena,
                             &topics) ||
        !guards_read_internal(call->client, arena, &internal)) {
        return false;
    }
    *cells = text_split(arena, LIST_COLUMNS, ',');
    EACH(topic, topics) {
        if (topic->partitions.count > 0 &&
            (includes_internal || !guards_is_internal(internal, topic->name))) {
            strings_add(arena, cells, topic->name);
            strings_add(arena, cells, text_number(arena, topic->partitions.count));
            strings_add(arena, cells,
                        text_number(arena, topic->partitions.items[0].replicas.count));
        }
    }
    return true;
}

int rpk_topic_list(struct rpk_call *call)
{
    struct strings cells = text_split(call->arena, LIST_COLUMNS, ',');
    bool has_patterns = rpk_switch(call, "regex|r") && call->words.count > 0;
    bool includes_internal =
        rpk_switch(call, "internal|i") || (call->words.count > 0 && !has_patterns);
    if (!rpk_connect(call)) {
        return 1;
    }
    if (has_patterns && !rpk_match_topics(call)) {
        return rpk_fail(call, "match the topics");
    }
    if ((!has_patterns || call->words.count > 0) &&
        !rpk_list_topics(call, includes_internal, &cells)) {
        return rpk_fail(call, "request metadata");
    }
    rpk_print_table(cells, 3);
    return 0;
}

/* The properties have a password, so they go to the tool in a file that has no name. */
int rpk_topic_describe(struct rpk_call *call)
{
    struct arena *arena = call->arena;
    rpk_values(call, "print-all|a|print-configs|c|print-partitions|p|print-summary|s");
    int file =
        rpk_expect_words(call, false) && rpk_prepare(call) ? memfd_create("rpk", MFD_CLOEXEC) : -1;
    FILE *out = file >= 0 ? fdopen(file, "w") : NULL;
    if (out == NULL) {
        return 1;
    }
    EACH(setting, call->settings) {
        fprintf(out, "%s=", setting->key);
        for (const char *at = setting->value; *at != '\0'; at++) {
            fprintf(out, strchr("\\\r\n", *at) != NULL ? "\\u%04x" : "%c", *at);
        }
        fputc('\n', out);
    }
    fflush(out);
    const char *const texts[] = {"kafka-topics",
                                 "--topic",
                                 call->words.items[0],
                                 "--command-config",
                                 text_format(arena, "/proc/self/fd/%d", file),
                                 "--bootstrap-server",
                                 props_take(&call->settings, "bootstrap.servers"),
                                 "--describe"};
    char *words[sizeof texts / sizeof *texts + 1] = {0};
    int count = 0;
    for (; count < (int)(sizeof texts / sizeof *texts); count++) {
        words[count] = text_mutable(arena, texts[count]);
    }
    int code = kafka_topics_main(count, words);
    fclose(out);
    return code;
}
