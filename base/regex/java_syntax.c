/* A recursive descent over Java's grammar. The flags are applied here, so each atom of the output
 * stands for itself: a character is written as its code point, and a class that PCRE2 cannot
 * express (nested, or an intersection) as a group that matches one character. */
#include "base/regex/java_syntax.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "base/regex/java_sets.h"

#define FLAG_LETTERS "idmsuxU"
#define TERMINATORS "\\n\\r\\x85\\x{2028}\\x{2029}"
#define WORD "[\\p{L}\\p{Nd}\\p{Mn}_]"

enum {
    IGNORES_CASE = 1, /* in the order of FLAG_LETTERS */
    UNIX_LINES = 2,
    MULTILINE = 4,
    DOT_ALL = 8,
    UNICODE_CASE = 16,
    COMMENTS = 32,
    UNICODE_SETS = 64,
};
enum { END = -1, NO_CHARACTER = -2, MAX_DEPTH = 50, MAX_CODE_POINT = 0x10ffff };

struct parser {
    struct view text;
    size_t at;
    unsigned flags;
    int depth;
    unsigned group_count;
    const char *error; /* the first; it ends the input */
};

/* A union of characters. */
struct members {
    struct buffer simple; /* the inside of a class */
    struct buffer others; /* alternatives, each after a '|' */
};

static void put_view(struct buffer *output, struct view text)
{
    buffer_append(output, text.data, text.length);
}

static void put_number(struct buffer *output, const char *before, unsigned number, bool is_hex)
{
    char digits[16];
    (void)snprintf(digits, sizeof digits, is_hex ? "%x}" : "%u}", number);
    buffer_append_text(output, before);
    buffer_append_text(output, digits);
}

static int fail(struct parser *parser, const char *error)
{
    assert(error != NULL);
    parser->error = parser->error != NULL ? parser->error : error;
    parser->at = parser->text.length;
    return NO_CHARACTER;
}

static int byte_at(const struct parser *parser, size_t ahead)
{
    assert(parser->at <= parser->text.length);
    return ahead < parser->text.length - parser->at ? parser->text.data[parser->at + ahead] : END;
}

/* The next byte, after the blanks and comments of the flag x. */
static int peek(struct parser *parser)
{
    bool is_comment = false;
    for (int byte; (byte = byte_at(parser, 0)) != END; parser->at++) {
        is_comment = (is_comment || byte == '#') && byte != '\n' && byte != '\r';
        if ((parser->flags & COMMENTS) == 0 || (!is_comment && !isspace(byte))) {
            return byte;
        }
    }
    return END;
}

static bool skip(struct parser *parser, const char *text)
{
    assert(text[0] != '\0');
    size_t length = strlen(text);
    bool is_next = length <= parser->text.length - parser->at &&
                   memcmp(parser->text.data + parser->at, text, length) == 0;
    parser->at += is_next ? length : 0;
    return is_next;
}

static int take_character(struct parser *parser)
{
    assert(parser->at <= parser->text.length);
    const uint8_t *bytes = parser->text.data + parser->at;
    size_t rest = parser->text.length - parser->at;
    size_t length = rest > 0 ? utf8_character_length(bytes, rest) : 0;
    if (length == 0) {
        return fail(parser, rest > 0 ? "it is not UTF-8" : "it ends too early");
    }
    int character = length == 1 ? bytes[0] : bytes[0] & (0xff >> (length + 1));
    for (size_t i = 1; i < length; i++) {
        character = character << 6 | (bytes[i] & 0x3f);
    }
    parser->at += length;
    return character;
}

/* Takes the text before `end`, and `end`. */
static struct view take_until(struct parser *parser, char end)
{
    size_t start = parser->at;
    while (byte_at(parser, 0) != end) {
        if (take_character(parser) == NO_CHARACTER) {
            return VIEW_EMPTY;
        }
    }
    return view_slice(parser->text, start, parser->at++ - start);
}

static int take_number(struct parser *parser, int base, int min_digits, int max_digits, int max)
{
    assert((base == 8 || base == 16) && min_digits <= max_digits && max <= MAX_CODE_POINT);
    int number = 0;
    int count = 0;
    for (int byte; count < max_digits && (byte = byte_at(parser, 0)) != END && isxdigit(byte);
         count++) {
        int digit = isdigit(byte) ? byte - '0' : tolower(byte) - 'a' + 10;
        if (digit >= base || number * base + digit > max) {
            break;
        }
        number = number * base + digit;
        parser->at++;
    }
    return count >= min_digits ? number : fail(parser, "an escape lacks its digits");
}

static int take_utf16(struct parser *parser)
{
    int high = take_number(parser, 16, 4, 4, 0xffff);
    if (high < 0xd800 || high > 0xdbff || !skip(parser, "\\u")) {
        return high;
    }
    int low = take_number(parser, 16, 4, 4, 0xffff);
    return low >= 0xdc00 && low <= 0xdfff ? 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00)
                                          : fail(parser, "a surrogate has no partner");
}

/* After the backslash. */
static int take_escaped_character(struct parser *parser)
{
    assert(parser->text.data[parser->at - 1] == '\\');
    static const char letters[] = "tnrfae";
    int letter = take_character(parser);
    const char *known = letter > 0 && letter < 0x80 ? strchr(letters, letter) : NULL;
    if (known != NULL) {
        return "\t\n\r\f\a\033"[known - letters];
    }
    if (letter == 'x' && skip(parser, "{")) {
        int character = take_number(parser, 16, 1, INT16_MAX, MAX_CODE_POINT);
        return skip(parser, "}") ? character : fail(parser, "\\x{ has no valid code point");
    }
    switch (letter) {
    case '0':
        return take_number(parser, 8, 1, 3, 0xff);
    case 'x':
        return take_number(parser, 16, 2, 2, 0xff);
    case 'u':
        return take_utf16(parser);
    case 'c':
        letter = take_character(parser);
        return letter >= 0 ? letter ^ 0x40 : letter;
    default:
        return letter > 0 && letter < 0x80 && isalnum(letter)
                   ? fail(parser, "it has an unsupported escape")
                   : letter;
    }
}

static void put_range(struct buffer *output, int first, int last)
{
    assert(last <= MAX_CODE_POINT);
    if (first <= last) {
        put_number(output, "\\x{", (unsigned)first, true);
    }
    if (first < last) {
        put_number(output, "-\\x{", (unsigned)last, true);
    }
}

/* Without the flag u, Java folds only ASCII letters. */
static void add_range(struct parser *parser, struct members *members, int first, int last)
{
    static const int starts[] = {'a', 'A'};
    if (first < 0 || last < first) {
        fail(parser, "a range of characters is invalid");
        return;
    }
    put_range(&members->simple, first, last);
    for (int i = 0; i < 2 && (parser->flags & IGNORES_CASE) != 0; i++) {
        int start = starts[i];
        int shift = starts[1 - i] - start;
        put_range(&members->simple, (first > start ? first : start) + shift,
                  (last < start + 25 ? last : start + 25) + shift);
    }
}

/* After the backslash: takes \d, \P{Alpha} or the like, if that is next. */
static bool add_named_set(struct parser *parser, struct members *members)
{
    assert(parser->text.data[parser->at - 1] == '\\');
    int letter = byte_at(parser, 0);
    if (letter <= 0 || strchr("dDsSwWhHvVpP", letter) == NULL) {
        return false;
    }
    struct buffer *output = isupper(letter) ? &members->others : &members->simple;
    struct view name = view_text(tolower(letter) == 'd' ? "Digit" : "Space");
    name = tolower(letter) == 'w' ? view_text("Word") : name;
    parser->at++;
    if (tolower(letter) == 'p' && skip(parser, "{")) {
        name = take_until(parser, '}');
    } else if (tolower(letter) == 'p') {
        size_t start = parser->at;
        take_character(parser);
        name = view_slice(parser->text, start, parser->at - start);
    }
    buffer_append_text(output, isupper(letter) ? "|[^" : "");
    if (tolower(letter) == 'h' || tolower(letter) == 'v') {
        buffer_append_text(output, tolower(letter) == 'h' ? "\\h" : "\\v");
    } else if (!regex_set_append(name, (parser->flags & UNICODE_SETS) != 0,
                                 (parser->flags & IGNORES_CASE) != 0, output)) {
        fail(parser, "it has an unsupported character property");
    }
    buffer_append_text(output, isupper(letter) ? "]" : "");
    return true;
}

static bool is_empty(const struct members *members)
{
    return members->simple.length == 0 && members->others.length == 0;
}

/* Writes an atom that matches one of the members, or one other character, and empties them. */
static void put_members(const struct parser *parser, struct members *members, bool is_negated,
                        struct buffer *output)
{
    assert(members->others.length == 0 || members->others.data[0] == '|');
    bool folds = (parser->flags & IGNORES_CASE) != 0 && (parser->flags & UNICODE_CASE) != 0;
    bool is_simple = members->others.length == 0;
    if (!is_simple) {
        buffer_append_text(output, is_negated ? "(?:(?!" : "(?>");
    }
    if (members->simple.length > 0) {
        buffer_append_text(output, folds ? "(?i:[" : "[");
        buffer_append_text(output, is_negated && is_simple ? "^" : "");
        put_view(output, buffer_view(&members->simple));
        buffer_append_text(output, folds ? "])" : "]");
    }
    if (!is_simple) {
        size_t bar = members->simple.length > 0 ? 0 : 1;
        buffer_append(output, members->others.data + bar, members->others.length - bar);
        buffer_append_text(output, is_negated ? ")(?s:.))" : ")");
    }
    buffer_free(&members->simple);
    buffer_free(&members->others);
}

static int take_member(struct parser *parser)
{
    return skip(parser, "\\") ? take_escaped_character(parser) : take_character(parser);
}

static void add_member(struct parser *parser, struct members *members)
{
    size_t start = parser->at;
    if (skip(parser, "\\") && add_named_set(parser, members)) {
        return;
    }
    parser->at = start;
    int first = take_member(parser);
    int last = first;
    if (peek(parser) == '-' && byte_at(parser, 1) != ']' && byte_at(parser, 1) != '[') {
        parser->at++;
        peek(parser);
        last = take_member(parser);
    }
    add_range(parser, members, first, last);
}

/* After the '['. Each operand of && becomes a lookahead. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by MAX_DEPTH.
static void put_class(struct parser *parser, struct buffer *output)
{
    assert(parser->text.data[parser->at - 1] == '[');
    struct members members = {0};
    struct buffer operands = {0};
    bool is_negated = skip(parser, "^");
    bool is_closed = false;
    if (++parser->depth > MAX_DEPTH) {
        fail(parser, "it is nested too deeply");
    }
    while (!is_closed && peek(parser) != END) {
        is_closed = (!is_empty(&members) || operands.length > 0) && skip(parser, "]");
        if (is_closed && operands.length == 0) {
            break;
        }
        if (is_closed || skip(parser, "&&")) {
            buffer_append_text(&operands, "(?=");
            put_members(parser, &members, false, &operands);
            buffer_append_text(&operands, ")");
        } else if (skip(parser, "[")) {
            buffer_append_text(&members.others, "|");
            put_class(parser, &members.others);
        } else {
            add_member(parser, &members);
        }
    }
    if (!is_closed) {
        fail(parser, "a character class is not closed");
    }
    if (operands.length > 0) {
        buffer_append_text(&members.others, "|");
        put_view(&members.others, buffer_view(&operands));
        buffer_append_text(&members.others, "(?s:.)");
    }
    put_members(parser, &members, is_negated, output);
    buffer_free(&operands);
    parser->depth--;
}

static const char *end_of_line(unsigned flags)
{
    if ((flags & UNIX_LINES) != 0) {
        return (flags & MULTILINE) != 0 ? "(?=\\n|\\z)" : "(?=\\n?\\z)";
    }
    return (flags & MULTILINE) != 0 ? "(?=(?!(?<=\\r)\\n)[" TERMINATORS "]|\\z)"
                                    : "(?=\\z|(?:\\r\\n|(?!(?<=\\r)\\n)[" TERMINATORS "])\\z)";
}

static const char *start_of_line(unsigned flags)
{
    if ((flags & MULTILINE) == 0) {
        return "(?:\\A)";
    }
    return (flags & UNIX_LINES) != 0 ? "(?:(?<![^\\n])(?!\\z))"
                                     : "(?:(?<![^" TERMINATORS "])(?!\\z|(?<=\\r)\\n))";
}

static const char *any_character(unsigned flags)
{
    if ((flags & DOT_ALL) != 0) {
        return "(?s:.)";
    }
    return (flags & UNIX_LINES) != 0 ? "[^\\n]" : "[^" TERMINATORS "]";
}

static void put_name(struct parser *parser, struct buffer *output)
{
    assert(parser->text.data[parser->at - 1] == '<');
    struct view name = take_until(parser, '>');
    for (size_t i = 0; i < name.length; i++) {
        if (!isalnum(name.data[i]) && name.data[i] != '_') {
            fail(parser, "the name of a group is invalid");
        }
    }
    put_view(output, name);
    buffer_append_text(output, ">");
}

/* After the backslash. A number takes further digits while a group of that number has begun. */
static bool put_back_reference(struct parser *parser, struct buffer *output)
{
    int digit = byte_at(parser, 0);
    bool is_named = skip(parser, "k<");
    if (!is_named && (digit < '1' || digit > '9')) {
        return false;
    }
    buffer_append_text(output, (parser->flags & IGNORES_CASE) != 0 ? "(?i:" : "(?:");
    if (is_named) {
        buffer_append_text(output, "\\k<");
        put_name(parser, output);
    } else {
        unsigned group = 0;
        do {
            group = group * 10 + (unsigned)(digit - '0');
            parser->at++;
            digit = byte_at(parser, 0);
        } while (digit >= '0' && digit <= '9' &&
                 group * 10 + (unsigned)(digit - '0') <= parser->group_count);
        put_number(output, "\\g{", group, false);
    }
    buffer_append_text(output, ")");
    return true;
}

/* After the backslash: takes an escape that is neither a character nor a set, if that is next. */
static bool put_special(struct parser *parser, struct buffer *output)
{
    assert(parser->text.data[parser->at - 1] == '\\');
    const char *const meanings[][2] = {
        {"A", "(?:\\A)"},
        {"G", "(?:\\G)"},
        {"z", "(?:\\z)"},
        {"Z", end_of_line(parser->flags & ~(unsigned)MULTILINE)},
        {"R", "(?:\\r\\n|\\v)"},
        {"X", "\\X"},
        {"b", "(?(?<=" WORD ")(?!" WORD ")|(?=" WORD "))"},
        {"B", "(?(?<=" WORD ")(?=" WORD ")|(?!" WORD "))"},
    };
    for (size_t i = 0; i < sizeof meanings / sizeof *meanings; i++) {
        if (skip(parser, meanings[i][0])) {
            buffer_append_text(output, meanings[i][1]);
            return true;
        }
    }
    return put_back_reference(parser, output);
}

/* A brace that starts no quantifier is an error in Java, and a character here. */
static bool put_quantifier(struct parser *parser, struct buffer *output)
{
    int first = byte_at(parser, 0);
    size_t length = 1;
    if (first == '{' && byte_at(parser, 1) >= '0' && byte_at(parser, 1) <= '9') {
        while (byte_at(parser, length) > 0 && strchr("0123456789,", byte_at(parser, length))) {
            length++;
        }
        if (byte_at(parser, length++) != '}') {
            return false;
        }
    } else if (first != '*' && first != '+' && first != '?' && first != '|') {
        return false;
    }
    put_view(output, view_slice(parser->text, parser->at, length));
    parser->at += length;
    return true;
}

static void put_atom(struct parser *parser, struct buffer *output)
{
    struct members members = {0};
    bool is_escaped = skip(parser, "\\");
    if (is_escaped && put_special(parser, output)) {
        return;
    }
    if (!is_escaped || !add_named_set(parser, &members)) {
        int character = is_escaped ? take_escaped_character(parser) : take_character(parser);
        add_range(parser, &members, character, character);
    }
    if (members.others.length > 0) {
        /* A negated set is a class already, which PCRE2 repeats without copying it. */
        buffer_append(output, members.others.data + 1, members.others.length - 1);
        buffer_free(&members.others);
        return;
    }
    put_members(parser, &members, false, output);
}

static void take_flags(struct parser *parser)
{
    assert(parser->text.data[parser->at - 1] == '?');
    bool is_set = true;
    for (int letter; (letter = byte_at(parser, 0)) > 0; parser->at++) {
        const char *known = strchr(FLAG_LETTERS, letter);
        if (known == NULL && (letter != '-' || !is_set)) {
            return;
        }
        unsigned flag = known != NULL ? 1U << (strlen(FLAG_LETTERS) - strlen(known)) : 0;
        flag |= flag == UNICODE_SETS ? UNICODE_CASE : 0;
        parser->flags = is_set ? parser->flags | flag : parser->flags & ~flag;
        is_set = is_set && known != NULL;
    }
}

/* After the '('. False if it only sets flags, which then hold to the end of the enclosing group. */
static bool open_group(struct parser *parser, struct buffer *output)
{
    assert(parser->text.data[parser->at - 1] == '(');
    static const char *const kinds[] = {"?=", "?!", "?>", "?<=", "?<!"};
    bool is_plain = peek(parser) != '?';
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (skip(parser, kinds[i])) {
            buffer_append_text(output, "(");
            buffer_append_text(output, kinds[i]);
            return true;
        }
    }
    if (is_plain || skip(parser, "?<") || skip(parser, "?P<")) {
        parser->group_count++;
        buffer_append_text(output, is_plain ? "(" : "(?<");
        if (!is_plain) {
            put_name(parser, output);
        }
        return true;
    }
    parser->at++;
    take_flags(parser);
    if (skip(parser, ":")) {
        buffer_append_text(output, "(?:");
        return true;
    }
    if (!skip(parser, ")")) {
        fail(parser, "it has an unknown kind of group or flag");
    }
    return false;
}

static void put_pattern(struct parser *parser, struct buffer *output)
{
    assert(parser->at == 0 && parser->error == NULL);
    unsigned outer_flags[MAX_DEPTH];
    int depth = 0;
    while (peek(parser) != END) {
        unsigned flags = parser->flags;
        if (skip(parser, "(")) {
            if (depth == MAX_DEPTH) {
                fail(parser, "it is nested too deeply");
            } else if (open_group(parser, output)) {
                outer_flags[depth++] = flags;
            }
        } else if (skip(parser, ")")) {
            parser->flags = depth > 0 ? outer_flags[--depth] : flags;
            buffer_append_text(output, ")");
        } else if (skip(parser, "[")) {
            put_class(parser, output);
        } else if (skip(parser, ".")) {
            buffer_append_text(output, any_character(flags));
        } else if (skip(parser, "^")) {
            buffer_append_text(output, start_of_line(flags));
        } else if (skip(parser, "$")) {
            buffer_append_text(output, end_of_line(flags));
        } else if (!put_quantifier(parser, output)) {
            put_atom(parser, output);
        }
    }
    assert(parser->depth == 0);
}

/* Writes the characters between \Q and \E as escapes. */
static void remove_quoting(struct parser *parser, struct buffer *output)
{
    assert(parser->at == 0 && output->length == 0);
    bool is_quoted = false;
    while (byte_at(parser, 0) != END) {
        size_t start = parser->at;
        if (skip(parser, is_quoted ? "\\E" : "\\Q")) {
            is_quoted = !is_quoted;
        } else if (is_quoted) {
            int character = take_character(parser);
            put_range(output, character, character);
        } else {
            skip(parser, "\\");
            take_character(parser);
            put_view(output, view_slice(parser->text, start, parser->at - start));
        }
    }
}

const char *regex_translate(struct view pattern, struct buffer *output)
{
    assert(pattern.data != NULL);
    struct buffer unquoted = {0};
    struct parser parser = {.text = pattern};
    remove_quoting(&parser, &unquoted);
    if (parser.error == NULL) {
        parser = (struct parser){.text = buffer_view(&unquoted)};
        put_pattern(&parser, output);
    }
    buffer_free(&unquoted);
    return parser.error;
}
