/* A recursive descent parser, whose tree becomes a chain of comparisons. */
#include "protocol/search/where.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buffer.h"
#include "protocol/search/json_scan.h"
#include "protocol/search/needle.h"

#define SPACE " \t\r\n"
#define DELIMITERS SPACE "()=!<>\""

enum { NUMBER_MAX_BYTES = 64 };

/* A comparison is the set of the outcomes that satisfy it. */
enum { LESS = 1, EQUAL = 2, GREATER = 4, UNORDERED = 8, ANY_OUTCOME = 15, CONTAINS = 16 };

struct where {
    struct where *left; /* null in a comparison */
    struct where *right;
    bool needs_both;
    const struct where *if_met; /* the next comparison; null: this one decides */
    const struct where *if_unmet;
    enum { IN_VALUE, IN_KEY, IN_HEADER } part;
    struct view header;
    struct json_step *path; /* without steps, the part is plain text */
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
    const char *subject; /* of error messages */
    bool ignores_case;
    bool is_filter;
    int terms;
    struct view error;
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
    parser->error = arena_format(parser->arena, "%s needs %s %s%s", parser->subject, what,
                                 *parser->at == 0 ? "at its end." : "before: ", parser->at);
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
    uint8_t *decoded = arena_take(parser->arena, length + 4, 1);
    return (struct view){decoded, json_scan_unescape(&text, decoded, length + 4)};
}

static bool take_dot(struct parser *parser)
{
    bool is_next = *parser->at == '.';
    parser->at += is_next;
    return is_next;
}

static int32_t index_of(struct arena *arena, struct view name, bool is_quoted)
{
    const char *digits = (const char *)arena_format(arena, "%.*s", VIEW_PRINT(name)).data;
    char *end;
    long long index = strtoll(digits, &end, 10);
    if (digits[0] > ' ' && end == digits + name.length && index >= 0 && index <= INT32_MAX) {
        return (int32_t)index;
    }
    return !is_quoted && view_is(name, "*") ? JSON_STEP_ANY : -1;
}

static bool take_path(struct parser *parser, struct where *where)
{
    struct buffer steps = {0};
    struct json_step step;
    do {
        bool is_quoted;
        step.name = take_text(parser, DELIMITERS ".", &is_quoted);
        step.index = index_of(parser->arena, step.name, is_quoted);
        buffer_append(&steps, &step, sizeof step);
        where->step_count++;
    } while (step.name.data != NULL && take_dot(parser));
    where->path = memcpy(arena_take(parser->arena, steps.length, 1), steps.data, steps.length);
    buffer_free(&steps);
    return step.name.data != NULL;
}

static bool take_filter_field(struct parser *parser, struct where *where)
{
    const char *start = parser->at;
    bool is_quoted;
    struct view part = take_text(parser, DELIMITERS ".", &is_quoted);
    if (view_is(part, "key") || view_is(part, "value")) {
        where->part = view_is(part, "key") ? IN_KEY : IN_VALUE;
        return !take_dot(parser) || take_path(parser, where);
    }
    if (view_is(part, "headers") && take_dot(parser)) {
        where->part = IN_HEADER;
        where->header = take_text(parser, DELIMITERS, &is_quoted);
        return where->header.data != NULL;
    }
    parser->at = start;
    return false;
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
    struct where *where = arena_take(arena, 1, sizeof(struct where));
    parser->at += strspn(parser->at, SPACE);
    if (parser->is_filter && !take_filter_field(parser, where)) {
        return expected(parser, "key, headers.NAME or value.PATH");
    }
    if (!parser->is_filter && !take_path(parser, where)) {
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
        parser->error = arena_format(parser->arena, "%s has more than %d terms.", parser->subject,
                                     WHERE_MAX_TERMS);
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
    struct where *pair = arena_take(parser->arena, 1, sizeof(struct where));
    *pair = (struct where){left, parse_list(parser, needs_both), needs_both};
    return pair->right != NULL ? pair : NULL;
}

/* Returns the tree's first comparison. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by WHERE_MAX_TERMS
static const struct where *chain(struct where *tree, const struct where *if_met,
                                 const struct where *if_unmet)
{
    if (tree->left == NULL) {
        tree->if_met = if_met;
        tree->if_unmet = if_unmet;
        return tree;
    }
    const struct where *rest = chain(tree->right, if_met, if_unmet);
    return tree->needs_both ? chain(tree->left, rest, if_unmet) : chain(tree->left, if_met, rest);
}

static const char *parse(struct parser parser, const struct where **where)
{
    struct where *tree = parse_list(&parser, false);
    *where = tree != NULL ? chain(tree, NULL, NULL) : NULL;
    if (*where != NULL && parser.at[strspn(parser.at, SPACE)] != 0) {
        *where = expected(&parser, "\"and\" or \"or\"");
    }
    return (const char *)parser.error.data;
}

const char *where_parse(struct arena *arena, const char *text, bool ignores_case,
                        const struct where **where)
{
    return parse((struct parser){arena, text, "\"where\"", ignores_case}, where);
}

const char *where_parse_filter(struct arena *arena, struct view text, const struct where **where)
{
    const char *copy = memcpy(arena_take(arena, text.length + 1, 1), text.data, text.length);
    if (strlen(copy) < text.length) {
        *where = NULL;
        return "The filter has a zero byte.";
    }
    return parse((struct parser){arena, copy, "The filter", .is_filter = true}, where);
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
    bool is_plain = where->step_count == 0;
    bool is_string = !is_plain && member.data[0] == '"';
    struct view text = is_string ? view_slice(member, 1, member.length - 2) : member;
    long double number;
    int outcome = UNORDERED;
    if (where->outcomes == ANY_OUTCOME) {
        return true;
    }
    if (where->outcomes == CONTAINS) {
        return is_plain ? needle_is_in(&where->operand, text)
                        : needle_is_in_string(&where->operand, text);
    }
    if (where->is_number) {
        if (read_number(text, &number)) {
            outcome = outcome_of((number > where->number) - (number < where->number));
        }
    } else if (is_plain) {
        outcome = outcome_of(view_compare(text, where->operand.text));
    } else if (is_string) {
        outcome = outcome_of(needle_order_of_string(&where->operand, text));
    } else if (!where->is_quoted && view_equal(text, where->operand.text)) {
        outcome = EQUAL;
    }
    return (where->outcomes & outcome) != 0;
}

static bool part_passes(const struct where *where, struct view bytes)
{
    if (bytes.data == NULL) {
        return false;
    }
    return where->step_count == 0
               ? passes(where, bytes)
               : json_scan_any(bytes, where->path, where->step_count, passes, where);
}

const struct where *where_step(const struct where *where, const struct record *record, bool *is_met)
{
    struct view rest = record->headers;
    struct record_header header;
    *is_met = where->part != IN_HEADER &&
              part_passes(where, where->part == IN_KEY ? record->key : record->value);
    while (where->part == IN_HEADER && !*is_met &&
           record_next_header(&rest, &header) == STATUS_OK) {
        *is_met = view_equal(header.key, where->header) && part_passes(where, header.value);
    }
    return *is_met ? where->if_met : where->if_unmet;
}

bool where_matches(const struct where *where, const struct record *record)
{
    bool is_met = true;
    while (where != NULL) {
        where = where_step(where, record, &is_met);
    }
    return is_met;
}
