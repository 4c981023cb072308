/* Tables of Apache Kafka 4.4's metadata versions and features. */
#include "cli/tools/releases.h"

#include <assert.h>
#include <string.h>

enum { FIRST_LEVEL = 7, LATEST_PRODUCTION_LEVEL = 33, MAX_FEATURE_LEVEL = 2 };

/* From FIRST_LEVEL on. */
static const char *const names[] = {
    "3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1",
    "3.6-IV2", "3.7-IV0", "3.7-IV1", "3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0",
    "3.9-IV0", "4.0-IV0", "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0", "4.1-IV1",
    "4.2-IV0", "4.2-IV1", "4.3-IV0", "4.4-IV0", "4.4-IV1", "4.4-IV2", "4.5-IV0",
};

static const struct feature_row {
    const char *name;
    int since[MAX_FEATURE_LEVEL]; /* the metadata.version that enables level 1, 2; 0: no level */
    int min_metadata;             /* the metadata.version that level 1 depends on, or 0 */
} features[] = {
    {"kraft.version", {21}},
    {"transaction.version", {24, 24}},
    {"group.version", {22}},
    {"eligible.leader.replicas.version", {26}, 23},
    {"share.version", {28, 31}},
    {"streams.version", {29}},
    {0},
};

const char *releases_name(int level)
{
    int index = level - FIRST_LEVEL;
    return index >= 0 && index < (int)(sizeof names / sizeof names[0]) ? names[index] : NULL;
}

/* "4.0" and "4.0.1" name the last production version of 4.0. Returns 0 if there is none. */
static int level_of(struct arena *arena, const char *release)
{
    struct strings parts = text_split(arena, release, '.');
    const char *key =
        parts.count > 2 ? text_format(arena, "%s.%s", parts.items[0], parts.items[1]) : release;
    const char *prefix = text_format(arena, "%s-", key);
    int found = 0;
    for (int level = FIRST_LEVEL; releases_name(level) != NULL; level++) {
        if (strcmp(releases_name(level), key) == 0 ||
            (level <= LATEST_PRODUCTION_LEVEL && text_starts_with(releases_name(level), prefix))) {
            found = level;
        }
    }
    return found;
}

bool releases_levels(struct arena *arena, const char *release, struct feature_updates *levels)
{
    assert(release != NULL);
    int metadata = level_of(arena, release);
    if (metadata == 0) {
        command_error("Unknown metadata.version '%s'. Supported metadata.version are: %s to %s",
                      release, names[0], releases_name(LATEST_PRODUCTION_LEVEL));
        return false;
    }
    *levels = (struct feature_updates){0};
    *ARRAY_PUSH(arena, *levels) =
        (struct feature_update){RELEASES_METADATA_VERSION, (int16_t)metadata};
    for (const struct feature_row *row = features; row->name != NULL; row++) {
        int16_t level = 0;
        while (level < MAX_FEATURE_LEVEL && row->since[level] != 0 &&
               row->since[level] <= metadata) {
            level++;
        }
        *ARRAY_PUSH(arena, *levels) = (struct feature_update){row->name, level};
    }
    return true;
}

bool releases_parse_level(struct arena *arena, const char *text, struct feature_update *level)
{
    const char *name;
    const char *value;
    int64_t number;
    if (!text_cut(arena, text, '=', &name, &value) ||
        !text_to_int64(text_trim(arena, value), 0, INT16_MAX, &number)) {
        command_error("Can't parse feature=level string %s: expected a level from 0 to %d, as in "
                      "group.version=1.",
                      text, INT16_MAX);
        return false;
    }
    *level = (struct feature_update){text_trim(arena, name), (int16_t)number};
    return true;
}

int releases_version_mapping(struct command *command)
{
    const char *release = options_value(command->options, "release-version");
    release = release != NULL ? release : releases_name(LATEST_PRODUCTION_LEVEL);
    struct feature_updates levels;
    if (!releases_levels(command->arena, release, &levels)) {
        return 1;
    }
    assert(levels.count > 0);
    printf("%s=%d (%s)\n", levels.items->name, levels.items->level, release);
    EACH_OF(level, levels.items + 1, levels.count - 1) {
        printf("%s=%d\n", level->name, level->level);
    }
    return 0;
}

static int print_dependencies(const char *name, int level)
{
    assert(level >= 0);
    if (strcmp(name, RELEASES_METADATA_VERSION) == 0) {
        if (releases_name(level) == NULL) {
            return command_error("Unknown metadata.version %d", level);
        }
        printf("%s=%d (%s) has no dependencies.\n", name, level, releases_name(level));
        return 0;
    }
    const struct feature_row *row = features;
    while (row->name != NULL && strcmp(row->name, name) != 0) {
        row++;
    }
    if (row->name == NULL) {
        return command_error("Unknown feature: %s", name);
    }
    if (level > MAX_FEATURE_LEVEL || (level > 0 && row->since[level - 1] == 0)) {
        return command_error("Feature level %d is not supported for feature %s", level, name);
    }
    if (level > 0 && row->min_metadata != 0) {
        printf("%s=%d requires:\n    " RELEASES_METADATA_VERSION "=%d (%s)\n", name, level,
               row->min_metadata, releases_name(row->min_metadata));
    } else {
        printf("%s=%d has no dependencies.\n", name, level);
    }
    return 0;
}

int releases_feature_dependencies(struct command *command)
{
    if (!command_require(command, "feature")) {
        return 1;
    }
    struct strings values = options_values(command->options, "feature");
    EACH(value, values) {
        struct feature_update level;
        if (!releases_parse_level(command->arena, *value, &level) ||
            print_dependencies(level.name, level.level) != 0) {
            return 1;
        }
    }
    return 0;
}
