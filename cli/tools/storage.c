/* kafka-storage. Its format is `ottla format`. */
#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/format.h"
#include "cli/node_command.h"
#include "cli/tools/releases.h"
#include "cli/tools/tools.h"

static const struct option_spec specs[] = {
    {"config|c", "file", "The node's properties file.", 0, "format|info"},
    {"cluster-id|t", "id", "The cluster id; see random-uuid.", 0, "format"},
    {"ignore-formatted|g", NULL, "Skip formatted directories instead of failing.", 0, "format"},
    {"standalone|s", NULL, "This node is the only initial voter of a dynamic quorum.", 0, "format"},
    {"initial-controllers|I", "id@host:port:directory,...",
     "The initial voters of a dynamic quorum.", 0, "format"},
    {"no-initial-controllers|N", NULL, "This node joins a dynamic quorum.", 0, "format"},
    {"release-version|r", "release", "A Kafka release; format supports only 4.4.", 0,
     "format|version-mapping"},
    {"feature|f", "name=level", "A feature level.", OPTION_REPEATS, "format|feature-dependencies"},
    {"add-scram|S", "credential", "A first user: SCRAM-SHA-256=[name=NAME,password=PASSWORD].",
     OPTION_REPEATS, "format"},
    {0},
};

static int format(struct command *command)
{
    const struct options *options = command->options;
    if (!command_require(command, "config") || !command_require(command, "cluster-id")) {
        return 1;
    }
    /* `ottla format` has the same long options. */
    char **words = ARRAY_NEW(command->arena, options->given.count + 3, char *);
    int count = 0;
    words[count++] = text_mutable(command->arena, "ottla");
    words[count++] = text_mutable(command->arena, "format");
    EACH(given, options->given) {
        const char *names = given->spec->names;
        const char *word =
            text_format(command->arena, "--%.*s%s%s", (int)strcspn(names, "|"), names,
                        given->value != NULL ? "=" : "", given->value != NULL ? given->value : "");
        words[count++] = text_mutable(command->arena, word);
    }
    assert(words[count] == NULL);
    return node_command_main(count, words, NULL) == 0 ? 0 : 1;
}

static int print_random_uuid(struct command *command)
{
    assert(command->options->given.count == 0);
    return format_random_uuid();
}

struct survey {
    struct strings found;
    struct strings problems;
    struct props metadata; /* of the first formatted directory */
};

static void compare_property(struct arena *arena, struct survey *survey, struct props *metadata,
                             const char *key, const char *problem)
{
    assert(survey->metadata.count > 0);
    if (!view_equal(view_text(props_take(&survey->metadata, key)),
                    view_text(props_take(metadata, key)))) {
        strings_add(arena, &survey->problems, problem);
    }
}

static void survey_directory(struct arena *arena, const char *path, struct survey *survey)
{
    assert(path != NULL);
    const char *file = text_format(arena, "%s/meta.properties", path);
    struct stat status;
    struct props metadata = {0};
    const char *problem = NULL;
    if (stat(path, &status) != 0) {
        problem = errno == ENOENT ? text_format(arena, "%s does not exist", path)
                                  : text_format(arena, "%s: %s", path, strerror(errno));
    } else if (!S_ISDIR(status.st_mode)) {
        problem = text_format(arena, "%s is not a directory", path);
    } else {
        strings_add(arena, &survey->found, path);
        problem = access(file, F_OK) != 0 && errno == ENOENT
                      ? text_format(arena, "%s is not formatted.", path)
                      : props_load(arena, file, &metadata);
    }
    if (problem != NULL) {
        strings_add(arena, &survey->problems, problem);
    } else if (survey->metadata.count == 0) {
        survey->metadata = metadata;
    } else {
        compare_property(arena, survey, &metadata, "cluster.id",
                         "Mismatched cluster IDs between storage directories.");
        compare_property(arena, survey, &metadata, "node.id",
                         "Mismatched node IDs between storage directories.");
    }
}

static void print_section(struct arena *arena, const char *one, const char *several,
                          struct strings lines)
{
    if (lines.count > 0) {
        printf("%s\n  %s\n\n", lines.count == 1 ? one : several,
               strings_join(arena, lines, "\n  "));
    }
}

static int info(struct command *command)
{
    struct arena *arena = command->arena;
    struct node_settings settings;
    struct survey survey = {0};
    if (!command_require(command, "config") ||
        !node_command_settings(arena, options_value(command->options, "config"),
                               (struct strings){0}, NULL, &settings)) {
        return 1;
    }
    strings_sort_unique(&settings.directories);
    EACH(path, settings.directories) {
        survey_directory(arena, *path, &survey);
    }
    print_section(arena, "Found log directory:", "Found log directories:", survey.found);
    struct strings pairs = {0};
    ARRAY_SORT(survey.metadata, array_compare_names);
    EACH(prop, survey.metadata) {
        strings_add(arena, &pairs, text_format(arena, "%s=%s", prop->key, prop->value));
    }
    if (pairs.count > 0) {
        printf("Found metadata: {%s}\n\n", strings_join(arena, pairs, ", "));
    }
    print_section(arena, "Found problem:", "Found problems:", survey.problems);
    return survey.problems.count > 0;
}

int kafka_storage_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"format", "Format the log directories of a node.", format},
        {"info", "Show the state of the log directories.", info},
        {"random-uuid", "Print a new cluster id.", print_random_uuid},
        {"version-mapping", "Show the feature levels of a Kafka release.",
         releases_version_mapping},
        {"feature-dependencies", "Show what a feature level requires.",
         releases_feature_dependencies},
        {0},
    };
    static const struct command_spec spec = {
        "kafka-storage", "Formats and inspects the log directories of a node.", specs,
        .subcommands = subcommands, .help_succeeds = true};
    return command_main(&spec, count, words);
}
