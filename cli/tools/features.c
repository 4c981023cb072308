/* kafka-features. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/tools/releases.h"
#include "cli/tools/tools.h"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_BOOTSTRAP_CONTROLLER,
    OPTION_COMMAND_CONFIG,
    {"node-id", "id", "The node to query; any by default.", OPTION_INT32, "describe"},
    {"feature", "name=level", "A feature and its level; only the name for disable.", OPTION_REPEATS,
     "upgrade|downgrade|disable|feature-dependencies"},
    {"release-version", "release", "The levels of a release, such as 4.0.", 0,
     "upgrade|downgrade|version-mapping"},
    {"metadata", "release", "The metadata.version of a release.", 0, "upgrade|downgrade"},
    {"unsafe", NULL, "Downgrade even if metadata is lost.", 0, "downgrade|disable"},
    {"dry-run", NULL, "Only validate the change.", 0, "upgrade|downgrade|disable"},
    {0},
};

static const char *level_text(struct arena *arena, const char *feature, int level)
{
    if (strcmp(feature, RELEASES_METADATA_VERSION) != 0) {
        return text_number(arena, level);
    }
    return releases_name(level) != NULL ? releases_name(level)
                                        : text_format(arena, "UNKNOWN %d", level);
}

static int describe(struct command *command)
{
    struct arena *arena = command->arena;
    int32_t id = (int32_t)options_number(command->options, "node-id", 0);
    struct node_versions versions;
    if (id < 0) {
        return command_error("Invalid node id %d: must be non-negative.", id);
    }
    if (!command_connect(command)) {
        return 1;
    }
    struct target target = options_has(command->options, "node-id") ? TO_NODE(id) : TO_CONTROLLER;
    if (!admin_node_versions(command->client, arena, target, true, &versions)) {
        return command_client_error(command);
    }
    EACH(feature, versions.features) {
        printf("Feature: %-40s  SupportedMinVersion: %-15s  SupportedMaxVersion: %-15s  "
               "FinalizedVersionLevel: %-15s  Epoch: %s\n",
               feature->name, level_text(arena, feature->name, feature->min_level),
               level_text(arena, feature->name, feature->max_level),
               level_text(arena, feature->name, feature->finalized_level),
               versions.features_epoch >= 0 ? text_number(arena, versions.features_epoch) : "-");
    }
    return 0;
}

/* The updates of the options, sorted by name. Prints any error. */
static bool read_updates(struct command *command, const char *verb, struct feature_updates *updates)
{
    assert(updates->count == 0);
    struct arena *arena = command->arena;
    const char *release = options_value(command->options, "release-version");
    const char *metadata = options_value(command->options, "metadata");
    struct strings values = options_values(command->options, "feature");
    struct feature_updates levels = {0};
    if (release != NULL && (metadata != NULL || values.count > 0)) {
        return command_error("Can not specify `release-version` with other feature flags.") == 0;
    }
    if (metadata != NULL) {
        puts(" `metadata` flag is deprecated and may be removed in a future release.");
    }
    if ((release != NULL || metadata != NULL) &&
        !releases_levels(arena, release != NULL ? release : metadata, &levels)) {
        return false;
    }
    EACH_OF(level, levels.items, metadata != NULL ? 1 : levels.count) {
        if (level->level > 0 || strcmp(verb, "upgrade") != 0) {
            *ARRAY_PUSH(arena, *updates) = *level;
        }
    }
    EACH(value, values) {
        struct feature_update *update = ARRAY_PUSH(arena, *updates);
        update->name = *value;
        if (strcmp(verb, "disable") != 0 && !releases_parse_level(arena, *value, update)) {
            return false;
        }
    }
    ARRAY_SORT(*updates, array_compare_names);
    for (int32_t i = 1; i < updates->count; i++) {
        const char *name = updates->items[i].name;
        if (strcmp(updates->items[i - 1].name, name) == 0) {
            return command_error("Feature %s was specified more than once.", name) == 0;
        }
    }
    return updates->count > 0 ||
           command_error("You must specify at least one feature to %s", verb) == 0;
}

/* Stacks for an older Kafka turn a feature on with a level that is already exceeded here. Removes
 * such updates; a mistyped format level stays an error. */
static bool skip_exceeded(struct command *command, struct feature_updates *updates)
{
    struct node_versions versions;
    struct feature_updates kept = {0};
    if (!admin_node_versions(command->client, command->arena, TO_CONTROLLER, true, &versions)) {
        return false;
    }
    EACH(update, *updates) {
        int level = 0;
        EACH(feature, versions.features) {
            level = strcmp(feature->name, update->name) == 0 ? feature->finalized_level : level;
        }
        if (update->level > 0 && level > update->level &&
            !text_starts_with(update->name, "ottla.")) {
            printf("%s is already at %d, which includes %d.\n", update->name, level, update->level);
        } else {
            *ARRAY_PUSH(command->arena, kept) = *update;
        }
    }
    *updates = kept;
    return true;
}

static int update(struct command *command, const char *verb)
{
    struct feature_updates updates = {0};
    bool is_dry_run = options_has(command->options, "dry-run");
    enum feature_change change = strcmp(verb, "upgrade") == 0 ? FEATURE_UPGRADE
                                 : options_has(command->options, "unsafe")
                                     ? FEATURE_UNSAFE_DOWNGRADE
                                     : FEATURE_SAFE_DOWNGRADE;
    if (!command_connect(command) || !read_updates(command, verb, &updates)) {
        return 1;
    }
    assert(updates.count > 0);
    if (change == FEATURE_UPGRADE && getenv("OTTLA_IMAGE_ROOT") != NULL &&
        !skip_exceeded(command, &updates)) {
        return command_client_error(command);
    }
    if (updates.count > 0 &&
        !admin_update_features(command->client, command->arena, updates, change, is_dry_run)) {
        return command_client_error(command);
    }
    int failures = 0;
    EACH(result, updates) {
        const char *level = strcmp(verb, "disable") == 0
                                ? ""
                                : text_format(command->arena, " to %d", result->level);
        if (result->failure.code == KAFKA_NONE) {
            printf("%s %s %sd%s.\n", result->name, is_dry_run ? "can be" : "was", verb, level);
        } else {
            printf("%s not %s %s%s. %s\n", is_dry_run ? "Can" : "Could", verb, result->name, level,
                   result->failure.message);
            failures++;
        }
    }
    return failures > 0
               ? command_error("%d out of %d operation(s) failed.", failures, updates.count)
               : 0;
}

static int upgrade(struct command *command)
{
    return update(command, "upgrade");
}

static int downgrade(struct command *command)
{
    return update(command, "downgrade");
}

static int disable(struct command *command)
{
    return update(command, "disable");
}

int kafka_features_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"describe", "Show the supported and the finalized levels.", describe},
        {"upgrade", "Raise feature levels.", upgrade},
        {"downgrade", "Lower feature levels.", downgrade},
        {"disable", "Lower feature levels to 0.", disable},
        {"version-mapping", "Show the feature levels of a Kafka release.",
         releases_version_mapping},
        {"feature-dependencies", "Show what a feature level requires.",
         releases_feature_dependencies},
        {0},
    };
    static const struct command_spec spec = {"kafka-features", "Shows and changes feature levels.",
                                             specs, .subcommands = subcommands,
                                             .help_succeeds = true};
    return command_main(&spec, count, words);
}
