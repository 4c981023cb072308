/* A recursive descent parser, and the evaluation of its tree. */
#include "services/http_api/search/where.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/util/text.h"
#include "services/http_api/search/json_scan.h"
#include "services/http_api/search/needle.h"

#define SPACE " \t\r\n"
#define DELIMITERS SPACE "()=!<>\""

enum { NUMBER_MAX_BYTES = 64 };

/* A comparison is the set of the outcomes that satisfy it. */
enum { LESS = 1, EQUAL = 2, GREATER = 4, UNORDERED = 8, ANY_OUTCOME = 15, CONTAINS = 16 };

struct where {
    const struct where *left; /* null in a comparison */
    const struct where *right;
    bool needs_both;
    struct json_step *path;
    int32_t step_count;
    int outcomes;
    struct needle operand;
    bool is_quoted;
    bool is_number;
    long double number; /* it holds every 64-bit integer */
};

struct parser {
    struct arena *arena;
    const char *at;
    bool ignores_case;
    int terms;
    const char *error;
};

static bool read_number(struct view text, long double *number)
{
    char digits[NUMBER_MAX_BYTES + 1] = "";
    char *end;
    if (text.length == 0 || text.length > NUMBER_MAX_BYTES) {
        return false;
    }
    memcpy(digits, text.data, text.length);
    errno = 0;
    *number = strtold(digits, &end);
    return errno == 0 && end == digits + text.length &&
           strspn(digits, "+-.0123456789eE") == text.length;
}

static struct where *expected(struct parser *parser, const char *what)
{
    parser->at += strspn(parser->at, SPACE);
    if (*parser->at == 0) {
        parser->error = text_format(parser->arena, "\"where\" needs %s at its end.", what);
    } else {
        parser->error =
            text_format(parser->arena, "\"where\" needs %s before: %s", what, parser->at);
    }
    return NULL;
}

/* A word must end at a delimiter. */
static bool take(struct parser *parser, const char *token)
{
    const char *at = parser->at + strspn(parser->at, SPACE);
    size_t length = strlen(token);
    bool is_next = strncasecmp(at, token, length) == 0 &&
                   (token[0] < 'a' || strchr(DELIMITERS, at[length]) != NULL);
    parser->at = is_next ? at + length : parser->at;
    return is_next;
}

/* A JSON string, or the characters up to a delimiter or one of `ends`. The null view if neither. */
static struct view take_text(struct parser *parser, const char *ends, bool *is_quoted)
{
    const char *start = parser->at;
    *is_quoted = *start == '"';
    size_t length = *is_quoted ? 1 : strcspn(start, ends);
    while (*is_quoted && start[length] != '"' && start[length] != 0) {
        length += start[length] == '\\' && start[length + 1] != 0 ? 2 : 1;
    }
    if (length == 0 || (*is_quoted && start[length] == 0)) {
        return VIEW_NULL;
    }
    parser->at += length + *is_quoted;
    struct view text = {(const uint8_t *)start + *is_quoted, length - *is_quoted};
    if (!*is_quoted) {
        return text;
    }
    uint8_t *decoded = ARRAY_NEW(parser->arena, (int32_t)length + 4, uint8_t);
    return (struct view){decoded, json_scan_unescape(&text, decoded, length + 4)};
}

static bool take_path(struct parser *parser, struct where *where)
{
    struct arena *arena = parser->arena;
    parser->at += strspn(parser->at, SPACE);
    for (;; parser->at++) {
        bool is_quoted;
        struct json_step step = {take_text(parser, DELIMITERS ".", &is_quoted)};
        if (step.name.data == NULL) {
            return false;
        }
        if (!text_to_int32(text_of(arena, step.name), &step.index) || step.index < 0) {
            step.index = !is_quoted && view_is(step.name, "*") ? JSON_STEP_ANY : -1;
        }
        *ARRAY_PUSH_TO(arena, where->path, where->step_count) = step;
        if (*parser->at != '.') {
            return true;
        }
    }
}

static struct where *parse_comparison(struct parser *parser)
{
    static const struct {
        const char *token;
        int outcomes;
    } operators[] = {{"<=", LESS | EQUAL},
                     {">=", GREATER | EQUAL},
                     {"!=", ANY_OUTCOME & ~EQUAL},
                     {"==", EQUAL},
                     {"=", EQUAL},
                     {"<", LESS},
                     {">", GREATER},
                     {"contains", CONTAINS},
                     {"exists", ANY_OUTCOME}};
    struct arena *arena = parser->arena;
    struct where *where = ARRAY_NEW(arena, 1, struct where);
    if (!take_path(parser, where)) {
        return expected(parser, "a field");
    }
    for (size_t i = 0; i < sizeof operators / sizeof *operators && where->outcomes == 0; i++) {
        where->outcomes = take(parser, operators[i].token) ? operators[i].outcomes : 0;
    }
    if (where->outcomes == 0) {
        return expected(parser, "one of = != < <= > >= contains exists");
    }
    if (where->outcomes == ANY_OUTCOME) {
        return where;
    }
    parser->at += strspn(parser->at, SPACE);
    struct view text = take_text(parser, DELIMITERS, &where->is_quoted);
    if (text.data == NULL) {
        return expected(parser, "a number, a word or a text in double quotes");
    }
    where->operand = needle_prepare(arena, text, parser->ignores_case);
    where->is_number = !where->is_quoted && read_number(text, &where->number);
    return where;
}

static struct where *parse_list(struct parser *parser, bool needs_both);

// NOLINTNEXTLINE(misc-no-recursion): bounded by WHERE_MAX_TERMS
static struct where *parse_term(struct parser *parser)
{
    if (++parser->terms > WHERE_MAX_TERMS) {
        parser->error =
            text_format(parser->arena, "\"where\" has more than %d terms.", WHERE_MAX_TERMS);
        return NULL;
    }
    if (!take(parser, "(")) {
        return parse_comparison(parser);
    }
    struct where *inner = parse_list(parser, false);
    return inner == NULL || take(parser, ")") ? inner : expected(parser, "\")\"");
}

/* Terms joined by `and`, or such lists joined by `or`. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by WHERE_MAX_TERMS
static struct where *parse_list(struct parser *parser, bool needs_both)
{
    struct where *left = needs_both ? parse_term(parser) : parse_list(parser, true);
    if (left == NULL || !take(parser, needs_both ? "and" : "or")) {
        return left;
    }
    struct where *pair = ARRAY_NEW(parser->arena, 1, struct where);
    *pair = (struct where){left, parse_list(parser, needs_both), needs_both};
    return pair->right != NULL ? pair : NULL;
}

const char *where_parse(struct arena *arena, const char *text, bool ignores_case,
                        const struct where **where)
{
    struct parser parser = {arena, text, ignores_case};
    *where = parse_list(&parser, false);
    if (*where != NULL && parser.at[strspn(parser.at, SPACE)] != 0) {
        *where = expected(&parser, "\"and\" or \"or\"");
    }
    return parser.error;
}

static int outcome_of(int order)
{
    if (order == 0) {
        return EQUAL;
    }
    return order < 0 ? LESS : GREATER;
}

static bool passes(const void *context, struct view member)
{
    const struct where *where = context;
    bool is_string = member.data[0] == '"';
    struct view text = is_string ? view_slice(member, 1, member.length - 2) : member;
    long double number;
    int outcome = UNORDERED;
    if (where->outcomes == ANY_OUTCOME) {
        return true;
    }
    if (where->outcomes == CONTAINS) {
        return needle_is_in_string(&where->operand, text);
    }
    if (where->is_number) {
        if (read_number(text, &number)) {
            outcome = outcome_of((number > where->number) - (number < where->number));
        }
    } else if (is_string) {
        outcome = outcome_of(needle_order_of_string(&where->operand, text));
    } else if (!where->is_quoted && view_equal(text, where->operand.text)) {
        outcome = EQUAL;
    }
    return (where->outcomes & outcome) != 0;
}

// NOLINTNEXTLINE(misc-no-recursion): bounded by WHERE_MAX_TERMS
bool where_matches(const struct where *where, struct view value)
{
    if (where->left == NULL) {
        return value.data != NULL &&
               json_scan_any(value, where->path, where->step_count, passes, where);
    }
    bool is_met = where_matches(where->left, value);
    return is_met == where->needs_both ? where_matches(where->right, value) : is_met;
}
