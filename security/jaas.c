/* The grammar is that of Java's ConfigFile: words, quoted strings with backslash escapes, both
 * kinds of C comments, and comments after one slash. Unlike Java, it also takes any word as a
 * value, and a last section without its semicolon. */
#include "security/jaas.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "io/config_file.h"

enum { TOKEN_END = 0, TOKEN_TEXT = 256, TOKEN_BAD };

struct parser {
    struct view input;
    size_t at;
    int line;
    int token;        /* one of the above, or a punctuation character */
    const char *text; /* of TOKEN_TEXT */
    int open_line;    /* of the first string without its closing quote, or 0 */
    bool has_octal;   /* the token has an octal escape, which is a character of ISO 8859-1 */
    struct arena *arena;
    struct buffer scratch;
    const struct jaas_entry **tail;
    struct security_failure *failure;
};

static bool has_next(const struct parser *parser, const char *text)
{
    size_t length = strlen(text);
    assert(parser->at <= parser->input.length);
    return parser->input.length - parser->at >= length &&
           memcmp(parser->input.data + parser->at, text, length) == 0;
}

static bool is_at_end(const struct parser *parser)
{
    return parser->at == parser->input.length;
}

static bool is_at_line_end(const struct parser *parser)
{
    return is_at_end(parser) || has_next(parser, "\n") || has_next(parser, "\r");
}

static uint8_t take(struct parser *parser)
{
    assert(!is_at_end(parser));
    uint8_t letter = parser->input.data[parser->at++];
    parser->line += letter == '\n';
    return letter;
}

static void skip_past(struct parser *parser, const char *end)
{
    while (!is_at_end(parser) && !has_next(parser, end)) {
        take(parser);
    }
    for (size_t i = 0; i < strlen(end) && !is_at_end(parser); i++) {
        take(parser);
    }
}

static void skip_blanks(struct parser *parser)
{
    while (!is_at_end(parser)) {
        if (has_next(parser, "/*")) {
            parser->at += 2;
            skip_past(parser, "*/");
        } else if (has_next(parser, parser->token == '=' ? "//" : "/")) {
            while (!is_at_line_end(parser)) {
                take(parser);
            }
        } else if (parser->input.data[parser->at] <= ' ') {
            take(parser);
        } else {
            return;
        }
    }
}

static uint8_t take_escaped(struct parser *parser)
{
    static const char letters[] = "abfnrtv";
    static const char meanings[] = "\a\b\f\n\r\t\v";
    uint8_t letter = take(parser);
    const char *known = letter != 0 ? strchr(letters, letter) : NULL;
    if (letter < '0' || letter > '7') {
        return known != NULL ? (uint8_t)meanings[known - letters] : letter;
    }
    unsigned number = (unsigned)(letter - '0');
    parser->has_octal = true;
    for (int digits = letter <= '3' ? 2 : 1; digits > 0 && !is_at_end(parser); digits--) {
        uint8_t next = parser->input.data[parser->at];
        if (next < '0' || next > '7') {
            break;
        }
        number = number * 8 + (unsigned)(take(parser) - '0');
    }
    return (uint8_t)number;
}

/* As in Java, the end of the line ends a string too. False if it has a zero byte. */
static bool take_quoted(struct parser *parser, uint8_t quote)
{
    while (!is_at_end(parser) && !has_next(parser, "\n") && !has_next(parser, "\r\n")) {
        uint8_t letter = take(parser);
        if (letter == quote) {
            return true;
        }
        letter = letter == '\\' && !is_at_end(parser) ? take_escaped(parser) : letter;
        if (letter == 0) {
            return false;
        }
        buffer_append(&parser->scratch, &letter, 1);
    }
    parser->open_line = parser->open_line > 0 ? parser->open_line : parser->line;
    return true;
}

static bool is_word_letter(uint8_t letter)
{
    return letter > ' ' && strchr("{};=\"'", letter) == NULL;
}

static void advance(struct parser *parser)
{
    skip_blanks(parser);
    parser->scratch.length = 0;
    parser->has_octal = false;
    if (is_at_end(parser)) {
        parser->token = TOKEN_END;
        return;
    }
    uint8_t first = take(parser);
    parser->token = TOKEN_TEXT;
    if (first == '"' || first == '\'') {
        parser->token = take_quoted(parser, first) ? TOKEN_TEXT : TOKEN_BAD;
    } else if (is_word_letter(first)) {
        buffer_append(&parser->scratch, &first, 1);
        while (!is_at_end(parser) && is_word_letter(parser->input.data[parser->at]) &&
               !has_next(parser, "//") && !has_next(parser, "/*")) {
            buffer_append(&parser->scratch, &parser->input.data[parser->at++], 1);
        }
    } else {
        parser->token = first;
    }
    if (parser->token == TOKEN_TEXT) {
        struct view text = parser->scratch.length > 0 ? buffer_view(&parser->scratch) : VIEW_EMPTY;
        text = parser->has_octal ? config_file_utf8(text, parser->arena) : text;
        parser->text = (const char *)arena_copy(parser->arena, text).data;
    }
}

/* Takes the token if it is of that kind. */
static bool expect(struct parser *parser, int token, const char *what)
{
    if (parser->token == TOKEN_BAD || (parser->token != token && parser->open_line > 0)) {
        return security_fail(parser->failure,
                             "line %d has a control character or a string without its closing "
                             "quote",
                             parser->open_line > 0 ? parser->open_line : parser->line);
    }
    if (parser->token != token) {
        return security_fail(parser->failure, "%s is missing in line %d", what, parser->line);
    }
    advance(parser);
    return true;
}

static bool is_flag(const struct parser *parser)
{
    static const char *const flags[] = {"required", "requisite", "sufficient", "optional"};
    for (size_t i = 0; i < sizeof flags / sizeof *flags && parser->token == TOKEN_TEXT; i++) {
        if (strcasecmp(parser->text, flags[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool parse_options(struct parser *parser, struct jaas_entry *entry)
{
    struct buffer options = {0};
    bool is_valid = true;
    while (is_valid && parser->token == TOKEN_TEXT) {
        struct jaas_option option = {.name = parser->text};
        advance(parser);
        is_valid = expect(parser, '=', "the '=' of an option, or the ';' after the last one,");
        option.value = parser->text;
        is_valid = is_valid && expect(parser, TOKEN_TEXT, "the value of an option");
        buffer_append(&options, &option, sizeof option);
    }
    if (options.length > 0) {
        void *copy = arena_require(parser->arena, 1, options.length);
        entry->options = memcpy(copy, options.data, options.length);
        entry->option_count = options.length / sizeof *entry->options;
    }
    buffer_free(&options);
    return is_valid;
}

static bool parse_entry(struct parser *parser, const char *section)
{
    struct jaas_entry *entry = arena_take(parser->arena, 1, sizeof *entry);
    assert(entry != NULL && *parser->tail == NULL);
    entry->section = section;
    entry->module = parser->text;
    *parser->tail = entry;
    parser->tail = &entry->next;
    return expect(parser, TOKEN_TEXT, "the class name of a login module") &&
           expect(parser, is_flag(parser) ? TOKEN_TEXT : TOKEN_BAD,
                  "'required' after the login module") &&
           parse_options(parser, entry) && expect(parser, ';', "the ';' after the last option");
}

static bool parse_section(struct parser *parser)
{
    const char *section = parser->text;
    bool is_valid = expect(parser, TOKEN_TEXT, "the name of a section") &&
                    expect(parser, '{', "the '{' after the name of a section");
    while (is_valid && parser->token == TOKEN_TEXT) {
        is_valid = parse_entry(parser, section);
    }
    return is_valid && expect(parser, '}', "the '}' at the end of a section") &&
           (parser->token == TOKEN_END || expect(parser, ';', "the ';' after a section"));
}

static bool parse(struct view text, bool has_sections, struct arena *arena,
                  const struct jaas_entry **entries, struct security_failure *failure)
{
    struct parser parser = {
        .input = text, .line = 1, .arena = arena, .tail = entries, .failure = failure};
    *entries = NULL;
    if (text.length > JAAS_MAX_BYTES) {
        return security_fail(failure, "it is larger than %d bytes", JAAS_MAX_BYTES);
    }
    advance(&parser);
    bool is_valid = has_sections || parse_entry(&parser, NULL);
    while (is_valid && parser.token != TOKEN_END) {
        is_valid = has_sections ? parse_section(&parser) : parse_entry(&parser, NULL);
    }
    buffer_free(&parser.scratch);
    return is_valid;
}

bool jaas_parse_value(struct view text, struct arena *arena, const struct jaas_entry **entries,
                      struct security_failure *failure)
{
    return parse(text, false, arena, entries, failure);
}

bool jaas_parse_file(struct view text, struct arena *arena, const struct jaas_entry **entries,
                     struct security_failure *failure)
{
    return parse(text, true, arena, entries, failure);
}

const struct jaas_entry *jaas_section(const struct jaas_entry *entries, const char *section,
                                      const struct java_property *properties, struct arena *arena)
{
    assert(entries == NULL || entries->section != NULL);
    const struct jaas_entry *first = NULL;
    const struct jaas_entry **tail = &first;
    for (const struct jaas_entry *entry = entries; entry != NULL; entry = entry->next) {
        if (strcmp(entry->section, section) != 0) {
            continue;
        }
        struct jaas_entry *copy = arena_take(arena, 1, sizeof *copy);
        struct jaas_option *options = arena_take(arena, entry->option_count + 1, sizeof *options);
        assert(copy != NULL && options != NULL);
        for (size_t i = 0; i < entry->option_count; i++) {
            options[i].name = entry->options[i].name;
            options[i].value = java_options_expand(properties, entry->options[i].value, arena);
        }
        *copy = (struct jaas_entry){section, entry->module, options, entry->option_count};
        *tail = copy;
        tail = &copy->next;
    }
    return first;
}

bool jaas_is_for(const struct jaas_entry *entry, enum sasl_mechanism mechanism)
{
    /* The package is not compared: shaded jars and IBM's Java have others. */
    static const char *const classes[SASL_MECHANISM_COUNT] = {
        [SASL_PLAIN] = "PlainLoginModule",         [SASL_SCRAM_SHA_256] = "ScramLoginModule",
        [SASL_SCRAM_SHA_512] = "ScramLoginModule", [SASL_OAUTHBEARER] = "OAuthBearerLoginModule",
        [SASL_GSSAPI] = "Krb5LoginModule",
    };
    assert(mechanism < SASL_MECHANISM_COUNT);
    const char *dot = strrchr(entry->module, '.');
    return strcmp(dot != NULL ? dot + 1 : entry->module, classes[mechanism]) == 0;
}

const struct jaas_entry *jaas_find(const struct jaas_entry *entries, enum sasl_mechanism mechanism)
{
    while (entries != NULL && !jaas_is_for(entries, mechanism)) {
        entries = entries->next;
    }
    return entries;
}

const char *jaas_option(const struct jaas_entry *entry, const char *name)
{
    for (size_t i = entry != NULL ? entry->option_count : 0; i > 0; i--) {
        if (strcmp(entry->options[i - 1].name, name) == 0) {
            return entry->options[i - 1].value;
        }
    }
    return NULL;
}

const char *jaas_any_option(const struct jaas_entry *entries, const char *name)
{
    const char *value = NULL;
    for (; entries != NULL && value == NULL; entries = entries->next) {
        value = jaas_option(entries, name);
    }
    return value;
}

/* Kafka's PLAIN and SCRAM modules both put their options into one subject, and either mechanism
 * takes the first that it finds there. */
static const char *credential(const struct sasl_settings *settings, const char *name)
{
    assert(strcmp(name, "username") == 0 || strcmp(name, "password") == 0);
    const char *value = NULL;
    if (jaas_option(settings->jaas, "username") != NULL &&
        jaas_option(settings->jaas, "password") != NULL) {
        return jaas_option(settings->jaas, name);
    }
    for (const struct jaas_entry *at = settings->modules; at != NULL && !value; at = at->next) {
        bool has_user = jaas_is_for(at, SASL_PLAIN) || jaas_is_for(at, SASL_SCRAM_SHA_256);
        value = has_user ? jaas_option(at, name) : NULL;
    }
    return value;
}

bool jaas_user(const struct sasl_settings *settings, const char *module, const char **name,
               const char **password, struct security_failure *failure)
{
    *name = credential(settings, "username");
    *password = credential(settings, "password");
    if (*name == NULL || *password == NULL || **name == '\0' || **password == '\0') {
        security_fail(failure, "%s has no %s with the options username and password",
                      settings->jaas_source, module);
        return false;
    }
    return true;
}
