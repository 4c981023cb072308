/* rpk topic create, delete, list, describe, alter-config and produce. */
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/command/command.h"
#include "cli/redpanda/rpk_call.h"
#include "cli/tools/tools.h"
#include "client/admin/configs.h"
#include "client/admin/topics.h"

struct topic_change {
    bool (*apply)(struct rpk_call *call, const struct topic_change *change, const char *name);
    struct new_topic topic;
    struct strings deleted_keys;
    bool may_exist;
};

/* Prints a status for each topic. Scripts look for the name of the error code. */
static int change_topics(struct rpk_call *call, const struct topic_change *change)
{
    struct strings cells = text_split(call->arena, "TOPIC,STATUS", ',');
    int code = 0;
    if (call->words.count == 0) {
        return command_error("requires at least 1 arg(s), only received 0");
    }
    if (!rpk_connect(call)) {
        return 1;
    }
    EACH(name, call->words) {
        bool is_done = change->apply(call, change, *name);
        struct failure failure = client_failure(call->client);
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

static bool create_one(struct rpk_call *call, const struct topic_change *change, const char *name)
{
    struct new_topic topic = change->topic;
    topic.name = name;
    return admin_create_topic(call->client, call->arena, &topic);
}

int rpk_topic_create(struct rpk_call *call)
{
    struct topic_change change = {create_one, .may_exist = rpk_switch(call, "if-not-exists")};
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
    props_set_pairs(call->arena, &change.topic.configs, rpk_values(call, "topic-config|c|config"));
    return change_topics(call, &change);
}

static bool delete_one(struct rpk_call *call, const struct topic_change *change, const char *name)
{
    (void)change;
    return admin_delete_topics(call->client, call->arena, (struct strings){&name, 1});
}

int rpk_topic_delete(struct rpk_call *call)
{
    return change_topics(call, &(struct topic_change){delete_one});
}

static bool alter_one(struct rpk_call *call, const struct topic_change *change, const char *name)
{
    return admin_alter_config(call->client, call->arena, ADMIN_TOPIC, name, change->topic.configs,
                              change->deleted_keys);
}

int rpk_topic_alter_config(struct rpk_call *call)
{
    struct topic_change change = {alter_one, .deleted_keys = rpk_values(call, "delete")};
    props_set_pairs(call->arena, &change.topic.configs, rpk_values(call, "set|s"));
    return change_topics(call, &change);
}

bool rpk_list_topics(struct rpk_call *call, bool includes_internal, struct strings *cells)
{
    struct arena *arena = call->arena;
    struct topic_infos topics;
    if (!client_fetch_topics(call->client, call->words.count > 0 ? &call->words : NULL, arena,
                             &topics)) {
        return false;
    }
    *cells = text_split(arena, "NAME,PARTITIONS,REPLICAS", ',');
    EACH(topic, topics) {
        if (topic->partitions.count > 0 && (includes_internal || !topic->is_internal)) {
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
    struct strings cells;
    bool includes_internal = rpk_switch(call, "internal|i");
    if (!rpk_connect(call)) {
        return 1;
    }
    if (!rpk_list_topics(call, includes_internal, &cells)) {
        return rpk_fail(call, "request metadata");
    }
    rpk_print_table(cells, 3);
    return 0;
}

/* The properties have a password, so they go to the tool in a file that has no name. */
static int run_tool(struct rpk_call *call, int (*tool)(int, char **), const char *name,
                    const char *action)
{
    struct arena *arena = call->arena;
    if (call->words.count != 1) {
        return command_error("accepts 1 arg(s), received %d", call->words.count);
    }
    int file = rpk_prepare(call) ? memfd_create("rpk", MFD_CLOEXEC) : -1;
    if (file < 0) {
        return 1;
    }
    FILE *out = fdopen(file, "w");
    EACH(setting, call->settings) {
        fprintf(out, "%s=", setting->key);
        for (const char *at = setting->value; *at != '\0'; at++) {
            fprintf(out, strchr("\\\r\n", *at) != NULL ? "\\u%04x" : "%c", *at);
        }
        fputc('\n', out);
    }
    fflush(out);
    const char *const texts[] = {name,
                                 "--topic",
                                 call->words.items[0],
                                 "--command-config",
                                 text_format(arena, "/proc/self/fd/%d", file),
                                 "--bootstrap-server",
                                 props_take(&call->settings, "bootstrap.servers"),
                                 action};
    char *words[sizeof texts / sizeof *texts + 1] = {0};
    int count = 0;
    for (; count < (int)(sizeof texts / sizeof *texts) && texts[count] != NULL; count++) {
        words[count] = text_mutable(arena, texts[count]);
    }
    int code = tool(count, words);
    fclose(out);
    return code;
}

int rpk_topic_describe(struct rpk_call *call)
{
    rpk_values(call, "print-all|a|print-configs|c|print-partitions|p");
    return run_tool(call, kafka_topics_main, "kafka-topics", "--describe");
}

int rpk_topic_produce(struct rpk_call *call)
{
    return run_tool(call, kafka_console_producer_main, "kafka-console-producer", NULL);
}
