/* A recursive descent parser, whose tree becomes a chain of comparisons. The parser moves each
 * `not` down to the comparisons (De Morgan's laws), and turns a list into an `or`. */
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

/* Syntax of SQL, CEL, jq and the shell. In an unquoted word it would silently never match. */
#define FOREIGN "[]{},;|*`~"
#define FOREIGN_IN_NAME FOREIGN "'?%+"
#define FOREIGN_IN_OPERAND FOREIGN "$"

enum { NUMBER_MAX_BYTES = 64, HEX_MAX_BYTES = 18, SCHEMA_ID_BYTES = 5 };

/* A comparison is the set of the outcomes that satisfy it. */
enum { LESS = 1, EQUAL = 2, GREATER = 4, UNORDERED = 8, ANY_OUTCOME = 15 };
enum { CONTAINS = 16, IN_LIST = 32 };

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
    bool is_negated;
    bool is_filter;
    struct needle operand;
    const char *keyword; /* "true", "false" or "null" for such a word in any case; else null */
    bool is_number;
    long double number; /* it holds every 64-bit integer */
};

struct parser {
    struct arena *arena;
    const char *at;
    const char *subject; /* of error messages */
    bool ignores_case;
    bool is_filter;
    bool is_negated; /* by the enclosing `not`s */
    int terms;
    struct view error;
};

/* One comparison on one record. */
struct trial {
    const struct where *where;
    bool has_field;
    bool has_passed;
    bool is_unreadable;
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
                   (token[0] < 'a' || strchr(DELIMITERS "'[", at[length]) != NULL);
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

/* A string of SQL, in which '' is a quote. A backslash is an escape in CEL but not in SQL, so the
 * result for a text with one is the null view. */
static struct view take_single_quoted(struct parser *parser)
{
    size_t length = 0;
    uint8_t *text = arena_take(parser->arena, strlen(parser->at), 1);
    const char *at = parser->at + 1;
    for (; at[0] != '\'' || at[1] == '\''; at += at[0] == '\'' ? 2 : 1) {
        if (*at == 0 || *at == '\\') {
            return VIEW_NULL;
        }
        text[length++] = (uint8_t)*at;
    }
    parser->at = at + 1;
    return (struct view){text, length};
}

static bool is_foreign(struct view word, const char *characters)
{
    /* Also a no-break space and typographic quotes, which come with pasted text. */
    static const char *const marks[] = {"&&", "\u00a0", "\u2018", "\u2019", "\u201c", "\u201d"};
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++) {
        if (memmem(word.data, word.length, marks[i], strlen(marks[i])) != NULL) {
            return true;
        }
    }
    return strcspn((const char *)word.data, characters) < word.length;
}

/* The null view if there is no name. "$" is the root in JSONPath. */
static struct view take_name(struct parser *parser, bool is_step, bool *is_quoted)
{
    const char *start = parser->at;
    struct view name = take_text(parser, is_step ? DELIMITERS "." : DELIMITERS, is_quoted);
    if (name.data == NULL || *is_quoted || (is_step && view_is(name, "*"))) {
        return name;
    }
    if (is_foreign(name, FOREIGN_IN_NAME) || view_is(name, "$")) {
        parser->at = start;
        return VIEW_NULL;
    }
    return name;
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
        step.name = take_name(parser, true, &is_quoted);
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
        where->header = take_name(parser, false, &is_quoted);
        return where->header.data != NULL;
    }
    parser->at = start;
    return false;
}

/* Its outcomes, or 0. */
static int take_operator(struct parser *parser)
{
    static const struct {
        const char *token;
        int outcomes;
    } operators[] = {{"<=", LESS | EQUAL},
                     {">=", GREATER | EQUAL},
                     {"!=", ANY_OUTCOME & ~EQUAL},
                     {"<>", ANY_OUTCOME & ~EQUAL},
                     {"==", EQUAL},
                     {"=", EQUAL},
                     {"<", LESS},
                     {">", GREATER},
                     {"in", IN_LIST},
                     {"contains", CONTAINS},
                     {"exists", ANY_OUTCOME}};
    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++) {
        if (take(parser, operators[i].token)) {
            return operators[i].outcomes;
        }
    }
    return 0;
}

/* Such as 100L, 1.5f, 7u and 0x1F. */
static bool is_foreign_number(struct view word)
{
    const char *text = (const char *)word.data;
    long double number;
    if (word.length > 2 && word.length <= HEX_MAX_BYTES && strncasecmp(text, "0x", 2) == 0) {
        return 2 + strspn(text + 2, "0123456789abcdefABCDEF") == word.length;
    }
    return strchr("lLuUfFdD", text[word.length - 1]) != NULL &&
           read_number(view_slice(word, 0, word.length - 1), &number);
}

static bool is_filter_field(struct view word)
{
    const struct view part = {word.data, strcspn((const char *)word.data, DELIMITERS ".,]")};
    return view_is(part, "key") || view_is(part, "value") ||
           view_starts_with(word, VIEW_LITERAL("headers."));
}

/* Interprets an unquoted operand. Returns what is needed in its place, or null. */
static const char *read_word(struct where *where, struct view word)
{
    static const char *const keywords[] = {"true", "false", "null"};
    for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++) {
        where->keyword = view_is_any_case(word, keywords[i]) ? keywords[i] : where->keyword;
    }
    where->is_number = read_number(word, &where->number);
    if (is_foreign(word, FOREIGN_IN_OPERAND) || word.data[word.length - 1] == '\'' ||
        (where->is_filter && is_filter_field(word))) {
        return "a number, a plain word or a text in quotes";
    }
    if (where->step_count == 0 && where->outcomes == EQUAL && view_is_any_case(word, "null")) {
        return "\"not exists\", or a text in quotes,";
    }
    return is_foreign_number(word) ? "a decimal number or a text in quotes" : NULL;
}

/* Completes a copy of the comparison. A word ends at one of `ends`. */
static struct where *parse_operand(struct parser *parser, struct where comparison, const char *ends)
{
    const char *start = parser->at += strspn(parser->at, SPACE);
    bool is_quoted = true;
    struct view text =
        *start == '\'' ? take_single_quoted(parser) : take_text(parser, ends, &is_quoted);
    if (text.data == NULL) {
        return expected(parser, *start == '\''
                                    ? "a closing quote, or double quotes for a backslash,"
                                    : "a number, a word or a text in double quotes");
    }
    const char *needed = is_quoted ? NULL : read_word(&comparison, text);
    if (needed != NULL) {
        parser->at = start;
        return expected(parser, needed);
    }
    comparison.operand = needle_prepare(parser->arena, text, parser->ignores_case);
    return memcpy(arena_take(parser->arena, 1, sizeof comparison), &comparison, sizeof comparison);
}

static bool count_term(struct parser *parser)
{
    if (++parser->terms > WHERE_MAX_TERMS) {
        parser->error = arena_format(parser->arena, "%s has more than %d terms.", parser->subject,
                                     WHERE_MAX_TERMS);
    }
    return parser->terms <= WHERE_MAX_TERMS;
}

/* Null if `right` is. */
static struct where *join(struct parser *parser, struct where *left, struct where *right,
                          bool needs_both)
{
    struct where *pair = arena_take(parser->arena, 1, sizeof(struct where));
    *pair = (struct where){left, right, needs_both};
    return right != NULL ? pair : NULL;
}

/* The values after `in`: (a, b) as in SQL, or [a, b] as in CEL. */
static struct where *parse_values(struct parser *parser, struct where comparison)
{
    bool has_brackets = take(parser, "[");
    if (!has_brackets && !take(parser, "(")) {
        return expected(parser, "a list such as (a, b)");
    }
    comparison.outcomes = EQUAL;
    struct where *any = parse_operand(parser, comparison, DELIMITERS ",]");
    while (any != NULL && take(parser, ",")) {
        struct where *next =
            count_term(parser) ? parse_operand(parser, comparison, DELIMITERS ",]") : NULL;
        any = join(parser, any, next, comparison.is_negated);
    }
    if (any == NULL || take(parser, has_brackets ? "]" : ")")) {
        return any;
    }
    return expected(parser, "a comma or the end of the list");
}

static struct where *parse_comparison(struct parser *parser)
{
    struct where *where = arena_take(parser->arena, 1, sizeof(struct where));
    parser->at += strspn(parser->at, SPACE);
    if (parser->is_filter && !take_filter_field(parser, where)) {
        return expected(parser, "key, headers.NAME or value.PATH");
    }
    if (!parser->is_filter && !take_path(parser, where)) {
        return expected(parser, "a field");
    }
    bool has_not = take(parser, "not");
    where->is_negated = parser->is_negated != has_not;
    where->is_filter = parser->is_filter;
    where->outcomes = take_operator(parser);
    switch (where->outcomes) {
    case 0:
        return expected(parser, "one of = != < <= > >= in contains exists");
    case ANY_OUTCOME:
        return where;
    case IN_LIST:
        return parse_values(parser, *where);
    default:
        return parse_operand(parser, *where, DELIMITERS);
    }
}

/* Before an operator, "not" is the name of a field. */
static bool take_not(struct parser *parser)
{
    struct parser ahead = *parser;
    return take(&ahead, "not") && take_operator(&ahead) == 0 && take(parser, "not");
}

static struct where *parse_list(struct parser *parser, bool needs_both);

// NOLINTNEXTLINE(misc-no-recursion): bounded by WHERE_MAX_TERMS
static struct where *parse_term(struct parser *parser)
{
    if (!count_term(parser)) {
        return NULL;
    }
    if (take_not(parser)) {
        parser->is_negated = !parser->is_negated;
        struct where *negated = parse_term(parser);
        parser->is_negated = !parser->is_negated;
        return negated;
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
    return join(parser, left, parse_list(parser, needs_both), needs_both != parser->is_negated);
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

static const char *parse(struct parser *parser, const struct where **where)
{
    struct where *tree = parse_list(parser, false);
    *where = tree != NULL ? chain(tree, NULL, NULL) : NULL;
    if (*where != NULL && parser->at[strspn(parser->at, SPACE)] != 0) {
        *where = expected(parser, "\"and\" or \"or\"");
    }
    return (const char *)parser->error.data;
}

const char *where_parse(struct arena *arena, const char *text, bool ignores_case,
                        const struct where **where)
{
    return parse(&(struct parser){arena, text, "\"where\"", ignores_case}, where);
}

const char *where_parse_filter(struct arena *arena, struct view text, const struct where **where)
{
    const char *copy = memcpy(arena_take(arena, text.length + 1, 1), text.data, text.length);
    if (strlen(copy) < text.length) {
        *where = NULL;
        return "The filter has a zero byte.";
    }
    return parse(&(struct parser){arena, copy, "The filter", .is_filter = true}, where);
}

const char *where_check_filter(struct arena *arena, struct view text)
{
    const struct where *where;
    return text.length > 0 ? where_parse_filter(arena, text, &where) : NULL;
}

static int outcome_of(int order)
{
    if (order == 0) {
        return EQUAL;
    }
    return order < 0 ? LESS : GREATER;
}

static bool passes(const struct where *where, struct view member)
{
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
    } else if (where->keyword != NULL && view_is(text, where->keyword)) {
        outcome = EQUAL;
    } else if (is_plain) {
        outcome = outcome_of(view_compare(text, where->operand.text));
    } else if (is_string) {
        outcome = outcome_of(needle_order_of_string(&where->operand, text));
    }
    return (where->outcomes & outcome) != 0;
}

static bool try_member(void *context, struct view member)
{
    struct trial *trial = context;
    trial->has_field = true;
    trial->has_passed = trial->has_passed || passes(trial->where, member);
    return trial->has_passed;
}

/* A schema id starts with a zero byte, and so do most binary numbers. */
static bool is_binary(struct view bytes)
{
    return bytes.length > 0 && bytes.data[0] == 0;
}

/* The JSON object or array behind a schema id; else all the bytes. */
static struct view without_schema_id(struct view bytes)
{
    bool has_id = is_binary(bytes) && bytes.length > SCHEMA_ID_BYTES &&
                  (bytes.data[SCHEMA_ID_BYTES] == '{' || bytes.data[SCHEMA_ID_BYTES] == '[');
    return has_id ? view_slice(bytes, SCHEMA_ID_BYTES, bytes.length - SCHEMA_ID_BYTES) : bytes;
}

static void try_part(struct trial *trial, struct view bytes)
{
    const struct where *where = trial->where;
    if (bytes.data == NULL) {
        trial->is_unreadable |= !where->is_filter;
    } else if (where->step_count > 0) {
        trial->is_unreadable |= !json_scan_each(where->is_filter ? without_schema_id(bytes) : bytes,
                                                where->path, where->step_count, try_member, trial);
    } else {
        bool compares = where->outcomes != ANY_OUTCOME && where->outcomes != CONTAINS;
        trial->is_unreadable |= compares && is_binary(bytes) && !is_binary(where->operand.text);
        try_member(trial, bytes);
    }
}

const struct where *where_step(const struct where *where, const struct record *record, bool *is_met,
                               bool *has_unreadable)
{
    struct trial trial = {where};
    struct view rest = record->headers;
    struct record_header header;
    if (where->part != IN_HEADER) {
        try_part(&trial, where->part == IN_KEY ? record->key : record->value);
    }
    while (where->part == IN_HEADER && record_next_header(&rest, &header) == STATUS_OK) {
        if (view_equal(header.key, where->header)) {
            try_part(&trial, header.value);
        }
    }
    if (trial.is_unreadable) {
        *has_unreadable = true;
        *is_met = where->is_filter;
    } else if (where->is_negated) {
        /* As in SQL, a comparison with a missing field is not met under `not` either. */
        *is_met = !trial.has_passed && (trial.has_field || where->outcomes == ANY_OUTCOME);
    } else {
        *is_met = trial.has_passed;
    }
    return *is_met ? where->if_met : where->if_unmet;
}

bool where_matches(const struct where *where, const struct record *record)
{
    bool is_met = true;
    bool has_unreadable = false;
    while (where != NULL) {
        where = where_step(where, record, &is_met, &has_unreadable);
    }
    return is_met;
}
