/* Prints the authorizer's decisions on the cases of tests/cluster/test_acl_decisions.py, which
 * describes the lines of the input. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/authorizer/acl_cache.h"
#include "broker/authorizer/acl_filter.h"
#include "broker/authorizer/authorizer.h"
#include "broker/metadata/security_image.h"

enum { MOST_WORDS = 8, LINE_BYTES = 2048 };

struct world {
    struct config *config;
    struct arena arena;
    const struct authorizer *authorizer;
    struct security_image image;
    struct acl_cache *cache;
    uint64_t next_id;
};

static int8_t number(const char *word)
{
    return (int8_t)strtol(word, NULL, 10);
}

static struct view text(const char *word)
{
    return strcmp(word, "(null)") == 0 ? VIEW_NULL : view_text(word);
}

static void release(struct world *world)
{
    security_image_free(&world->image);
    config_free(world->config);
    arena_free(&world->arena);
    world->authorizer = NULL;
}

static void reset(struct world *world, char **words)
{
    char why[CONFIG_WHY_BYTES];
    const char *const settings[] = {
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", words[1],
        words[2]};
    const struct config_sources sources = {.overrides = settings, .override_count = 3};
    release(world);
    if (config_load(&sources, &world->config, why) != STATUS_OK ||
        authorizer_open(world->config, &world->arena, &world->authorizer) != STATUS_OK) {
        abort();
    }
}

static struct access_control_entry_record read_acl(char **words)
{
    return (struct access_control_entry_record){.resource_type = number(words[1]),
                                                .resource_name = text(words[2]),
                                                .pattern_type = number(words[3]),
                                                .principal = text(words[4]),
                                                .host = text(words[5]),
                                                .operation = number(words[6]),
                                                .permission_type = number(words[7])};
}

static void add(struct world *world, char **words)
{
    struct access_control_entry_record acl = read_acl(words);
    world->next_id++;
    memcpy(acl.id.bytes, &world->next_id, sizeof world->next_id);
    security_image_apply(&world->image, &access_control_entry_record_type, &acl);
}

static uint32_t count_matches(const struct world *world, char **words)
{
    const struct access_control_entry_record filter = read_acl(words);
    struct acl_range range = acl_filter_range(&filter, world->image.acls);
    uint32_t count = 0;
    for (size_t at = range.first; at < range.end; at++) {
        count += acl_filter_matches(&filter, record_table_at(world->image.acls, at));
    }
    return count;
}

static uint32_t decide(struct world *world, char **words)
{
    char address[64];
    (void)snprintf(address, sizeof address, strchr(words[2], ':') != NULL ? "[%s]:1" : "%s:1",
                   words[2]);
    char *groups = words[1];
    const char *user = strsep(&groups, "|");
    for (char *at = groups; at != NULL && *at != '\0'; at++) {
        *at = (char)(*at == '|' ? '\n' : *at);
    }
    const struct principal principal = {text(user), text(address), .groups = view_text(groups)};
    const struct acl_question question = {world->image.acls, &principal,
                                          authorizer_policy(world->authorizer, &principal),
                                          (enum acl_resource)number(words[3])};
    return strcmp(words[0], "any") == 0
               ? acl_allows_any(&question, (enum acl_operation)number(words[4]))
               : acl_cache_allowed_operations(&world->cache, &question, text(words[4]));
}

int main(void)
{
    struct world world = {0};
    char line[LINE_BYTES];
    arena_init(&world.arena, SIZE_MAX / 2);
    while (fgets(line, sizeof line, stdin) != NULL) {
        char *words[MOST_WORDS];
        char *rest = line;
        for (int i = 0; i < MOST_WORDS; i++) {
            words[i] = rest != NULL ? strsep(&rest, "\t\n") : line;
        }
        if (strcmp(words[0], "reset") == 0) {
            reset(&world, words);
        } else if (strcmp(words[0], "acl") == 0) {
            add(&world, words);
        } else {
            printf("%u\n", strcmp(words[0], "filter") == 0 ? count_matches(&world, words)
                                                           : decide(&world, words));
        }
    }
    acl_cache_free(world.cache);
    release(&world);
    return 0;
}
