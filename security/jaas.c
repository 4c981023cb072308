/* The grammar is that of Java's ConfigFile: words, quoted strings with backslash escapes, and both
 * kinds of C comments. Unlike Java, it also takes a number as a value, and a last section without
 * its semicolon. */
#include "security/jaas.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/memory.h"

enum { TOKEN_END = 0, TOKEN_TEXT = 256, TOKEN_BAD };

struct parser {
    struct view input;
    size_t at;
    int line;
    int token;        /* one of the above, or a punctuation character */
    const char *text; /* of TOKEN_TEXT */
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
        if (has_next(parser, "//")) {
            skip_past(parser, "\n");
        } else if (has_next(parser, "/*")) {
            parser->at += 2;
            skip_past(parser, "*/");
        } else if (isspace(parser->input.data[parser->at])) {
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
    for (int digits = letter <= '3' ? 2 : 1; digits > 0 && !is_at_end(parser); digits--) {
        uint8_t next = parser->input.data[parser->at];
        if (next < '0' || next > '7') {
            break;
        }
        number = number * 8 + (unsigned)(take(parser) - '0');
    }
    return (uint8_t)number;
}

/* False if the string does not end on its line, or has a zero byte. */
static bool take_quoted(struct parser *parser, uint8_t quote)
{
    while (!is_at_end(parser) && !has_next(parser, "\n")) {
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
    return false;
}

static bool is_word_letter(uint8_t letter)
{
    return letter > ' ' && strchr("{};=\"'", letter) == NULL;
}

static void advance(struct parser *parser)
{
    skip_blanks(parser);
    parser->scratch.length = 0;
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
        parser->token = first > ' ' ? first : TOKEN_BAD;
    }
    if (parser->token == TOKEN_TEXT) {
        struct view text = parser->scratch.length > 0 ? buffer_view(&parser->scratch) : VIEW_EMPTY;
        parser->text = (const char *)arena_copy(parser->arena, text).data;
    }
}

/* Takes the token if it is of that kind. */
static bool expect(struct parser *parser, int token, const char *what)
{
    if (parser->token == TOKEN_BAD) {
        return security_fail(parser->failure,
                             "line %d has a control character or a string without its closing "
                             "quote",
                             parser->line);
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
        void *copy = arena_take(parser->arena, 1, options.length);
        assert(copy != NULL);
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
    bool is_valid;
    advance(&parser);
    do {
        is_valid = has_sections ? parse_section(&parser) : parse_entry(&parser, NULL);
    } while (is_valid && parser.token != TOKEN_END);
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

const struct jaas_entry *jaas_find(const struct jaas_entry *entries, const char *section,
                                   enum sasl_mechanism mechanism)
{
    /* The package is not compared: shaded jars and IBM's Java have others. */
    static const char *const classes[SASL_MECHANISM_COUNT] = {
        [SASL_PLAIN] = "PlainLoginModule",         [SASL_SCRAM_SHA_256] = "ScramLoginModule",
        [SASL_SCRAM_SHA_512] = "ScramLoginModule", [SASL_OAUTHBEARER] = "OAuthBearerLoginModule",
        [SASL_GSSAPI] = "Krb5LoginModule",
    };
    assert(mechanism < SASL_MECHANISM_COUNT);
    for (const struct jaas_entry *entry = entries; entry != NULL; entry = entry->next) {
        const char *dot = strrchr(entry->module, '.');
        bool is_in_section =
            section == NULL || (entry->section != NULL && strcmp(entry->section, section) == 0);
        if (is_in_section &&
            strcmp(dot != NULL ? dot + 1 : entry->module, classes[mechanism]) == 0) {
            return entry;
        }
    }
    return NULL;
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

bool jaas_user(const struct sasl_settings *settings, const char *module, const char **name,
               const char **password, struct security_failure *failure)
{
    *name = jaas_option(settings->jaas, "username");
    *password = jaas_option(settings->jaas, "password");
    if (*name == NULL || *password == NULL || **name == '\0' || **password == '\0') {
        security_fail(failure, "%s has no %s with the options username and password",
                      settings->jaas_source, module);
        return false;
    }
    return true;
}
