/* Each sub-command is a few requests to the registry. */
#include "cli/shortcuts/schema.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/command/profile_files.h"
#include "cli/shortcuts/people.h"
#include "cli/shortcuts/registry_choice.h"
#include "cli/shortcuts/report.h"
#include "schema/schema.h"
#include "schema/util/line_diff.h"

static const struct option_spec options[] = {
    {"type", "format", "avro, protobuf or json. The default follows from the file's content.", 0,
     "check|register"},
    {"reference", "name=subject", "Refer to the latest version of that subject.", OPTION_REPEATS,
     "check|register"},
    {"normalize", NULL, "Normalise the schema.", 0, "check|register"},
    {"permanent", NULL, "Remove what was deleted before, so that its id no longer resolves.", 0,
     "delete"},
    OPTION_REGISTRY,
    OPTION_JSON,
    OPTION_YES,
    OPTION_PROFILE,
    OPTION_COMMAND_CONFIG,
    {"command-property|X", "key=value", "A client setting, such as basic.auth.user.info.",
     OPTION_REPEATS},
    {0},
};

struct action {
    struct command *command;
    struct remote_registry registry;
    const char *subject; /* these two may be null */
    const char *argument;
    int code;
};

static void print_lines(const struct action *action, const char *text)
{
    for (size_t length; *text != 0; text += length + (text[length] != 0)) {
        length = strcspn(text, "\n");
        puts(text_printable(action->command->arena, (struct view){(const uint8_t *)text, length}));
    }
}

/* Null if the response is printed already, as JSON. */
static const struct doc *unless_json(struct task *task, const struct action *action,
                                     const struct doc *response)
{
    if (!options_has(action->command->options, "json")) {
        return response;
    }
    puts(doc_print(task, response, 0));
    return NULL;
}

static const char *subject_path(struct task *task, const struct action *action, const char *suffix)
{
    assert(action->subject != NULL);
    return task_format(task, "/subjects/%s%s", remote_quote(task, action->subject), suffix);
}

static void run_list(struct task *task, void *context)
{
    const struct action *action = context;
    const char *path =
        action->subject != NULL ? subject_path(task, action, "/versions") : "/subjects";
    EACH_IN(const struct doc, item,
            doc_items(
                unless_json(task, action, remote_call(task, &action->registry, "GET", path, NULL)),
                DOC_ARRAY)) {
        print_lines(action, item->text != NULL ? item->text : "");
    }
}

static void run_show(struct task *task, void *context)
{
    const struct action *action = context;
    const struct doc *version =
        remote_version(task, &action->registry, action->subject,
                       action->argument != NULL ? action->argument : "latest");
    if (unless_json(task, action, version) != NULL) {
        print_lines(action, remote_member(task, version, "schema"));
    }
}

static const char *comparable_text(struct task *task, const struct doc *version)
{
    static const char *const extras[] = {"references", "metadata", "ruleSet"};
    const char *text = remote_member(task, version, "schema");
    if (!same_text(doc_get_text(task, version, "schemaType"), "PROTOBUF")) {
        text = doc_print(task, doc_parse(task, view_text(text), DOC_COMMENTS), DOC_INDENTED);
    }
    for (size_t i = 0; i < sizeof extras / sizeof extras[0]; i++) {
        const struct doc *extra = doc_get(task, version, extras[i]);
        if (extra != NULL && extra->items.count > 0) {
            text = task_format(task, "%s\n%s: %s", text, extras[i],
                               doc_print(task, extra, DOC_INDENTED | DOC_SORTED));
        }
    }
    return text;
}

static const char *second_latest(struct task *task, const struct action *action)
{
    struct vector numbers = doc_items(
        remote_call(task, &action->registry, "GET", subject_path(task, action, "/versions"), NULL),
        DOC_ARRAY);
    if (numbers.count < 2) {
        task_reject(task, "The subject %s has only one version.", action->subject);
    }
    return doc_print(task, numbers.items[numbers.count - 2], 0);
}

static void run_diff(struct task *task, void *context)
{
    const struct action *action = context;
    struct strings words = action->command->options->words;
    struct doc *lines = doc_array(task);
    const struct doc *before =
        remote_version(task, &action->registry, action->subject,
                       words.count > 1 ? words.items[1] : second_latest(task, action));
    const struct doc *after = remote_version(task, &action->registry, action->subject,
                                             words.count > 2 ? words.items[2] : "latest");
    EACH_IN(const char, line,
            line_diff(task, comparable_text(task, before), comparable_text(task, after))) {
        doc_push(task, lines, doc_string(task, line));
    }
    if (unless_json(task, action, lines) != NULL) {
        print_lines(action, task_format(task, "--- version %s\n+++ version %s",
                                        remote_member(task, before, "version"),
                                        remote_member(task, after, "version")));
        EACH_IN(const struct doc, line, lines->items) {
            print_lines(action, line->text);
        }
    }
}

static const struct doc *post_file(struct task *task, const struct action *action,
                                   const char *prefix)
{
    const struct options *given = action->command->options;
    struct arena *arena = action->command->arena;
    struct strings pairs = options_values(given, "reference");
    struct doc *references = doc_array(task);
    struct doc *body = doc_object(task);
    const char *text = NULL;
    assert(action->argument != NULL);
    const char *error = props_read_text(arena, action->argument, &text);
    if (error != NULL) {
        task_reject(task, "%s", error);
    }
    EACH(pair, pairs) {
        struct doc *reference = vector_add(task, &references->items, doc_object(task));
        const char *name;
        const char *subject;
        if (!text_cut(arena, *pair, '=', &name, &subject)) {
            task_reject(task, "--reference takes name=subject, not '%s'.", *pair);
        }
        doc_set_text(task, reference, "name", name);
        doc_set_text(task, reference, "subject", subject);
        doc_set_integer(task, reference, "version", -1);
    }
    doc_set_text(task, body, "schema", text);
    doc_set_text(task, body, "schemaType",
                 options_has(given, "type") ? text_upper(arena, options_value(given, "type"))
                 : same_text(strrchr(action->argument, '.'), ".avsc")
                     ? "AVRO"
                     : schema_type_names[schema_guess_type(text)]);
    doc_set(task, body, "references", references);
    return remote_call(task, &action->registry, "POST",
                       task_format(task, "%s%s?verbose=true%s", prefix,
                                   subject_path(task, action, "/versions"),
                                   options_has(given, "normalize") ? "&normalize=true" : ""),
                       body);
}

static void run_check(struct task *task, void *context)
{
    struct action *action = context;
    const struct doc *result = post_file(task, action, "/compatibility");
    action->code = !doc_is_true(doc_get(task, result, "is_compatible"));
    if (unless_json(task, action, result) != NULL) {
        puts(action->code == 0 ? "The schema is compatible." : "The schema is not compatible:");
        EACH_IN(const struct doc, message,
                doc_items(doc_get(task, result, "messages"), DOC_ARRAY)) {
            print_lines(action,
                        message->text != NULL && !text_starts_with(message->text, "{oldSchema:")
                            ? message->text
                            : "");
        }
    }
}

static void run_register(struct task *task, void *context)
{
    const struct doc *result = unless_json(task, context, post_file(task, context, ""));
    if (result != NULL) {
        print_lines(context,
                    task_format(task, "The schema has id %s.", remote_member(task, result, "id")));
    }
}

static void run_delete(struct task *task, void *context)
{
    struct action *action = context;
    const char *version = action->argument;
    if (version != NULL && *version == 0) {
        task_reject(task, "The version is empty.");
    }
    const char *what = version != NULL
                           ? task_format(task, "version %s of %s", version, action->subject)
                           : task_format(task, "all versions of %s", action->subject);
    const char *path = task_format(
        task, "%s%s",
        subject_path(
            task, action,
            version != NULL ? task_format(task, "/versions/%s", remote_quote(task, version)) : ""),
        options_has(action->command->options, "permanent") ? "?permanent=true" : "");
    action->code =
        !people_ask(action->command,
                    task_format(task, "Delete %s in %s?", what,
                                strings_join(action->command->arena, action->registry.urls, ",")));
    if (action->code == 0 &&
        unless_json(task, action, remote_call(task, &action->registry, "DELETE", path, NULL)) !=
            NULL) {
        print_lines(action, task_format(task, "Deleted %s.", what));
    }
}

static int perform(struct command *command, int min_words, int max_words,
                   void (*run)(struct task *task, void *action))
{
    struct strings words = command->options->words;
    struct task task;
    assert(max_words <= 3);
    if (!people_expect_words(command, min_words, max_words,
                             min_words == 2 ? "subject and a file" : "subject")) {
        return 2;
    }
    people_set_defaults(command);
    if (!profile_apply(command, options_has(command->options, "registry|command-config") ||
                                    getenv("OTTLA_SCHEMA_REGISTRY_URL") != NULL)) {
        return 1;
    }
    EACH(setting, command->props) {
        setting->is_used = true; /* most of a profile is for the brokers */
    }
    if (!command_load_config(command)) {
        return 1;
    }
    props_set_pairs(command->arena, &command->props,
                    options_values(command->options, "command-property"));
    struct action action = {command, people_registry(command),
                            words.count > 0 ? words.items[0] : NULL,
                            words.count > 1 ? words.items[1] : NULL};
    if (!people_registry_is_a_guess(command)) {
        props_warn_unused(command->arena, &command->props);
    } else if (command_start_client(command, "ottla")) {
        people_check_registry(command, &action.registry);
    } else {
        return 1;
    }
    task_init(&task);
    int code = task_try(&task, run, &action)
                   ? action.code
                   : command_error("%s", text_printable(command->arena, view_text(task.message)));
    task_free(&task);
    return code;
}

static int list(struct command *command)
{
    return perform(command, 0, 1, run_list);
}

static int show(struct command *command)
{
    return perform(command, 1, 2, run_show);
}

static int diff(struct command *command)
{
    return perform(command, 1, 3, run_diff);
}

static int check(struct command *command)
{
    return perform(command, 2, 2, run_check);
}

static int register_file(struct command *command)
{
    return perform(command, 2, 2, run_register);
}

static int delete_versions(struct command *command)
{
    return perform(command, 1, 2, run_delete);
}

int people_schema_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"list", "List the subjects, or the versions of one.", list},
        {"show", "Print a subject's latest schema, or that of a version.", show},
        {"diff", "Compare two versions of a subject; by default the last two.", diff},
        {"check", "Test whether a file may become a subject's next version.", check},
        {"register", "Register a file under a subject.", register_file},
        {"delete", "Delete a subject, or a version.", delete_versions},
        {0},
    };
    static const struct command_spec spec = {
        "ottla schema", "Manages the schemas of a Schema Registry.",
        options,        NULL,
        subcommands,    "[subject] [version ... | file]",
        true,           2};
    return command_main(&spec, count, words);
}
