/* The JVM reads JAVA_TOOL_OPTIONS, its command line and _JAVA_OPTIONS, and the last value of a
 * property wins. The launcher puts JDK_JAVA_OPTIONS at the start of the command line. */
#include "io/java_options.h"

#include <assert.h>
#include <ctype.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "io/config_file.h"

#define OPTIONS_FILE "-XX:VMOptionsFile="

enum syntax {
    SYNTAX_SCRIPT, /* split at blanks by kafka-run-class.sh */
    SYNTAX_JVM,    /* quotes protect blanks */
    SYNTAX_FILE,   /* also comments, and escapes between quotes */
};

/* Weakest first. */
static const struct {
    const char *name;
    enum syntax syntax;
} variables[] = {
    {"JAVA_TOOL_OPTIONS", SYNTAX_JVM},    {"JDK_JAVA_OPTIONS", SYNTAX_JVM},
    {"KAFKA_HEAP_OPTS", SYNTAX_SCRIPT},   {"KAFKA_JVM_PERFORMANCE_OPTS", SYNTAX_SCRIPT},
    {"KAFKA_GC_LOG_OPTS", SYNTAX_SCRIPT}, {"KAFKA_JMX_OPTS", SYNTAX_SCRIPT},
    {"KAFKA_LOG4J_OPTS", SYNTAX_SCRIPT},  {"JAVA_DEBUG_OPTS", SYNTAX_SCRIPT},
    {"KAFKA_OPTS", SYNTAX_SCRIPT},        {"EXTRA_ARGS", SYNTAX_SCRIPT},
    {"_JAVA_OPTIONS", SYNTAX_JVM},
};

struct reader {
    struct arena *arena;
    const char *variable;
    const struct java_property *properties;
};

static bool skip(const char **text, const char *prefix)
{
    assert(prefix[0] != '\0');
    bool is_next = strncmp(*text, prefix, strlen(prefix)) == 0;
    *text += is_next ? strlen(prefix) : 0;
    return is_next;
}

static const char *keep(struct arena *arena, struct buffer *text)
{
    const char *copy = (const char *)arena_copy(arena, buffer_view(text)).data;
    buffer_free(text);
    return copy;
}

static bool is_quote(char letter)
{
    return letter == '"' || letter == '\'';
}

/* Quotes around an option or its value are dropped: compose files and unit files often keep some
 * that were meant for a shell. */
static const char *take_script_word(const char *at, struct buffer *word)
{
    assert(word->length == 0);
    for (; *at != '\0' && !isspace((uint8_t)*at); at++) {
        char after = at[strspn(at, "\"'")];
        bool is_outer = word->length == 0 || word->data[word->length - 1] == '=' || after == '\0' ||
                        isspace((uint8_t)after);
        buffer_append(word, at, is_quote(*at) && is_outer ? 0 : 1);
    }
    return at;
}

static const char *take_quoted_word(const char *at, enum syntax syntax, struct buffer *word)
{
    assert(syntax != SYNTAX_SCRIPT);
    char quote = '\0';
    for (; *at != '\0' && (quote != '\0' || !isspace((uint8_t)*at)); at++) {
        if (quote == '\0' && *at == '#' && syntax == SYNTAX_FILE) {
            return at + strcspn(at, "\r\n");
        }
        if (quote == '\0' && is_quote(*at)) {
            quote = *at;
        } else if (*at == quote) {
            quote = '\0';
        } else if (quote == '\0' || *at != '\\' || at[1] == '\0' || syntax != SYNTAX_FILE) {
            buffer_append(word, at, 1);
        } else if (at[1] == '\r' || at[1] == '\n') {
            at += strspn(at + 1, " \t\r\n");
        } else {
            buffer_append(word, ++at, 1);
        }
    }
    return at;
}

/* Null at the end of the text, or if the arena is full. */
static const char *take_word(struct arena *arena, const char **text, enum syntax syntax)
{
    struct buffer word = {0};
    const char *at = *text + strspn(*text, " \t\r\n\f\v");
    if (*at == '\0') {
        return NULL;
    }
    *text =
        syntax == SYNTAX_SCRIPT ? take_script_word(at, &word) : take_quoted_word(at, syntax, &word);
    assert(*text > at);
    return keep(arena, &word);
}

static void add(struct reader *reader, struct view name, const char *value)
{
    assert(reader->variable != NULL);
    struct java_property *property = arena_take(reader->arena, 1, sizeof *property);
    const char *copy = (const char *)arena_copy(reader->arena, name).data;
    if (property != NULL && copy != NULL) {
        *property = (struct java_property){copy, value, reader->variable, reader->properties};
        reader->properties = property;
    }
}

static void add_option(struct reader *reader, const char *word)
{
    if (skip(&word, "-D")) {
        size_t length = strcspn(word, "=");
        add(reader, view_slice(view_text(word), 0, length), word + length + (word[length] == '='));
    } else if (skip(&word, JAVA_AGENT)) {
        add(reader, VIEW_LITERAL(JAVA_AGENT), word);
    }
}

static void read_file(struct reader *reader, const char *path)
{
    struct view content;
    struct view why;
    if (config_file_read(path, reader->arena, &content, &why) != STATUS_OK) {
        add(reader, view_text(path), NULL);
        return;
    }
    const char *text = (const char *)arena_copy(reader->arena, content).data;
    for (const char *word; text && (word = take_word(reader->arena, &text, SYNTAX_FILE));) {
        add_option(reader, word);
    }
}

static const char *value_of(char *const *environment, const char *name)
{
    assert(strchr(name, '=') == NULL);
    for (char *const *at = environment; at != NULL && *at != NULL; at++) {
        const char *value = *at;
        if (skip(&value, name) && skip(&value, "=")) {
            return value;
        }
    }
    return "";
}

const struct java_property *java_options_read(char *const *environment, bool is_broker,
                                              struct arena *arena)
{
    struct reader reader = {arena};
    bool debugs = value_of(environment, "KAFKA_DEBUG")[0] != '\0';
    for (size_t i = 0; i < sizeof variables / sizeof *variables; i++) {
        reader.variable = variables[i].name;
        if ((!is_broker && strcmp(reader.variable, "EXTRA_ARGS") == 0) ||
            (!debugs && strcmp(reader.variable, "JAVA_DEBUG_OPTS") == 0)) {
            continue;
        }
        const char *text = value_of(environment, reader.variable);
        for (const char *word; (word = take_word(arena, &text, variables[i].syntax)) != NULL;) {
            if (skip(&word, "@") || skip(&word, OPTIONS_FILE)) {
                read_file(&reader, word);
            } else {
                add_option(&reader, word);
            }
        }
    }
    return reader.properties;
}

const struct java_property *java_options_find(const struct java_property *properties,
                                              const char *name)
{
    assert(name != NULL);
    while (properties != NULL &&
           (properties->value == NULL || strcmp(properties->name, name) != 0)) {
        properties = properties->next;
    }
    return properties;
}

const char *java_options_value(const struct java_property *properties, const char *name)
{
    const struct java_property *found = java_options_find(properties, name);
    return found != NULL && found->value[0] != '\0' ? found->value : NULL;
}

static bool append_property(const struct java_property *properties, const char *name,
                            struct buffer *output)
{
    char space[PATH_MAX];
    struct passwd entry;
    struct passwd *user = NULL;
    const struct java_property *found = java_options_find(properties, name);
    const char *value = NULL;
    if (found != NULL) {
        value = found->value;
    } else if (strcmp(name, "/") == 0 || strcmp(name, "file.separator") == 0) {
        value = "/";
    } else if (strcmp(name, "java.io.tmpdir") == 0) {
        value = "/tmp";
    } else if (strcmp(name, "user.dir") == 0) {
        value = getcwd(space, sizeof space);
    } else if ((strcmp(name, "user.home") == 0 || strcmp(name, "user.name") == 0) &&
               getpwuid_r(getuid(), &entry, space, sizeof space, &user) == 0 && user != NULL) {
        value = strcmp(name, "user.home") == 0 ? user->pw_dir : user->pw_name;
    }
    if (value != NULL) {
        buffer_append(output, value, strlen(value));
    }
    return value != NULL;
}

const char *java_options_expand(const struct java_property *properties, const char *text,
                                struct arena *arena)
{
    assert(text != NULL);
    struct buffer output = {0};
    const char *start;
    const char *end;
    while ((start = strstr(text, "${")) != NULL && (end = strchr(start, '}')) != NULL &&
           output.length <= CONFIG_FILE_MAX_BYTES) {
        char *name = view_copy_text((struct view){(const uint8_t *)start + 2, end - start - 2});
        buffer_append(&output, text, (size_t)(start - text));
        if (!append_property(properties, name, &output)) {
            buffer_append(&output, start, (size_t)(end + 1 - start));
        }
        free(name);
        text = end + 1;
    }
    buffer_append(&output, text, strlen(text));
    return keep(arena, &output);
}

static const char *decode_url_path(const char *at, struct arena *arena)
{
    struct buffer path = {0};
    skip(&at, "//localhost");
    at += strncmp(at, "///", 3) == 0 ? 2 : 0;
    for (; *at != '\0'; at++) {
        uint8_t byte = (uint8_t)*at;
        if (byte == '%' && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2])) {
            byte = (uint8_t)strtol((const char[]){at[1], at[2], '\0'}, NULL, 16);
            at += 2;
        }
        buffer_append(&path, &byte, 1);
    }
    return keep(arena, &path);
}

const char *java_options_path(const struct java_property *properties, const char *name,
                              struct arena *arena)
{
    const char *value = java_options_value(properties, name);
    /* "==" tells Java to read no other file. */
    const char *path =
        value != NULL ? java_options_expand(properties, value + strspn(value, "="), arena) : NULL;
    path = path != NULL && skip(&path, "file:") ? decode_url_path(path, arena) : path;
    return path != NULL && path[0] != '\0' ? path : NULL;
}

const char *java_options_jaas_file(const struct java_property *properties, struct arena *arena)
{
    const char *path = java_options_path(properties, JAVA_JAAS_FILE, arena);
    if (path != NULL) {
        return path;
    }
    path = java_options_expand(properties, "${user.home}/.java.login.config", arena);
    return path != NULL && !config_file_is_absent(path) ? path : NULL;
}
