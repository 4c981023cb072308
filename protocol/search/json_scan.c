/* A validating recursive descent over RFC 8259, and a count of tokens. */
#include "protocol/search/json_scan.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"

enum { DEPTH_MAX = 2048, OFF_PATH = -1, ESCAPE_MAX_BYTES = 6 };

/* Jansson's allocations with malloc's overhead. A name is counted as a string too. */
enum { OBJECT_BYTES = 256, ARRAY_BYTES = 160, STRING_BYTES = 96, NAME_BYTES = 16, ITEM_BYTES = 64 };

struct scanner {
    const uint8_t *at;
    const uint8_t *end;
    const struct json_step *path;
    int32_t step_count;
    int depth;
    struct view found;
    bool (*test)(void *context, struct view value); /* may be null */
    void *context;
    bool has_passed;
};

static int peek(const struct scanner *scanner)
{
    return scanner->at < scanner->end ? *scanner->at : -1;
}

static bool take(struct scanner *scanner, int character)
{
    bool is_next = peek(scanner) == character;
    scanner->at += is_next;
    return is_next;
}

static void skip_space(struct scanner *scanner)
{
    while (take(scanner, ' ') || take(scanner, '\n') || take(scanner, '\t') ||
           take(scanner, '\r')) {
    }
}

static bool take_token(struct scanner *scanner, int character)
{
    skip_space(scanner);
    return take(scanner, character);
}

static bool skip_digits(struct scanner *scanner)
{
    const uint8_t *start = scanner->at;
    while (isdigit(peek(scanner))) {
        scanner->at++;
    }
    return scanner->at > start;
}

static bool skip_number(struct scanner *scanner)
{
    (void)take(scanner, '-');
    if (!(take(scanner, '0') || skip_digits(scanner)) ||
        (take(scanner, '.') && !skip_digits(scanner))) {
        return false;
    }
    if (!take(scanner, 'e') && !take(scanner, 'E')) {
        return true;
    }
    (void)(take(scanner, '+') || take(scanner, '-'));
    return skip_digits(scanner);
}

static bool skip_word(struct scanner *scanner, const char *word)
{
    while (*word != 0 && take(scanner, *word)) {
        word++;
    }
    return *word == 0;
}

static bool skip_escape(struct scanner *scanner)
{
    if (!take(scanner, 'u')) {
        return peek(scanner) > 0 && strchr("\"\\/bfnrt", *scanner->at++) != NULL;
    }
    for (int i = 0; i < 4; i++, scanner->at++) {
        if (!isxdigit(peek(scanner))) {
            return false;
        }
    }
    return true;
}

/* Passes the ASCII characters that stand for themselves, eight at a time where it can. */
static void skip_plain(struct scanner *scanner)
{
    const uint64_t ones = UINT64_MAX / 255;
    const uint8_t *at = scanner->at;
    for (uint64_t word; scanner->end - at >= (ptrdiff_t)sizeof word; at += sizeof word) {
        memcpy(&word, at, sizeof word);
        /* Each term has the high bit of some byte set if a byte is of its kind. */
        if (((word | (word - ones * ' ') | ((word ^ ones * '"') - ones) |
              ((word ^ ones * '\\') - ones)) &
             ones * 0x80) != 0) {
            break;
        }
    }
    while (at < scanner->end && *at >= ' ' && *at < 0x80 && *at != '"' && *at != '\\') {
        at++;
    }
    scanner->at = at;
}

static bool skip_string(struct scanner *scanner)
{
    bool is_valid = take(scanner, '"');
    while (is_valid && !take(scanner, '"')) {
        if (take(scanner, '\\')) {
            is_valid = skip_escape(scanner);
        } else if (peek(scanner) < 0x80) {
            is_valid = peek(scanner) >= ' ';
            skip_plain(scanner);
        } else {
            size_t length =
                utf8_character_length(scanner->at, (size_t)(scanner->end - scanner->at));
            scanner->at += length;
            is_valid = length > 0;
        }
    }
    return is_valid;
}

/* Whether a valid string, with its quotes, spells the name. */
static bool spells(struct view quoted, struct view name)
{
    assert(quoted.length >= 2);
    struct view inside = view_slice(quoted, 1, quoted.length - 2);
    if (memchr(inside.data, '\\', inside.length) == NULL) {
        return view_equal(inside, name);
    }
    while (inside.length > 0) {
        uint8_t piece[64];
        size_t length = json_scan_unescape(&inside, piece, sizeof piece);
        if (!view_starts_with(name, (struct view){piece, length})) {
            return false;
        }
        name = view_slice(name, length, name.length - length);
    }
    return name.length == 0;
}

static bool scan_value(struct scanner *scanner, int32_t steps_taken);

/* After the opening bracket or brace. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static bool scan_container(struct scanner *scanner, bool is_object, int32_t steps_taken)
{
    const struct json_step *step = steps_taken != OFF_PATH && steps_taken < scanner->step_count
                                       ? &scanner->path[steps_taken]
                                       : NULL;
    int closing = is_object ? '}' : ']';
    if (take_token(scanner, closing)) {
        return true;
    }
    int64_t index = 0;
    do {
        bool is_on_path = step != NULL && step->index == index++;
        if (is_object) {
            skip_space(scanner);
            const uint8_t *start = scanner->at;
            if (!skip_string(scanner)) {
                return false;
            }
            struct view name = {start, (size_t)(scanner->at - start)};
            is_on_path = step != NULL && spells(name, step->name);
        }
        is_on_path = is_on_path || (step != NULL && step->index == JSON_STEP_ANY);
        scanner->found = is_on_path ? VIEW_NULL : scanner->found;
        if ((is_object && !take_token(scanner, ':')) ||
            !scan_value(scanner, is_on_path ? steps_taken + 1 : OFF_PATH)) {
            return false;
        }
    } while (take_token(scanner, ','));
    return take(scanner, closing);
}

// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static bool scan_value(struct scanner *scanner, int32_t steps_taken)
{
    skip_space(scanner);
    const uint8_t *start = scanner->at;
    int first = peek(scanner);
    bool is_valid;
    if (take(scanner, '{') || take(scanner, '[')) {
        is_valid =
            ++scanner->depth <= DEPTH_MAX && scan_container(scanner, first == '{', steps_taken);
        scanner->depth--;
    } else {
        is_valid = first == '"'   ? skip_string(scanner)
                   : first == 't' ? skip_word(scanner, "true")
                   : first == 'f' ? skip_word(scanner, "false")
                   : first == 'n' ? skip_word(scanner, "null")
                                  : skip_number(scanner);
    }
    if (steps_taken == scanner->step_count) {
        scanner->found = (struct view){start, (size_t)(scanner->at - start)};
        if (is_valid && scanner->test != NULL && !scanner->has_passed) {
            scanner->has_passed = scanner->test(scanner->context, scanner->found);
        }
    }
    return is_valid;
}

static bool scan_all(struct scanner *scanner)
{
    assert(scanner->at != NULL && scanner->step_count > 0);
    bool is_valid = scan_value(scanner, 0);
    skip_space(scanner);
    return is_valid && scanner->at == scanner->end;
}

struct view json_scan_find(struct view text, const struct json_step *path, int32_t step_count)
{
    struct scanner scanner = {text.data, text.data + text.length, path, step_count};
    return scan_all(&scanner) ? scanner.found : VIEW_NULL;
}

bool json_scan_each(struct view text, const struct json_step *path, int32_t step_count,
                    bool (*test)(void *context, struct view value), void *context)
{
    struct scanner scanner = {text.data,    text.data + text.length, path, step_count,
                              .test = test, .context = context};
    return scan_all(&scanner);
}

/* The UTF-16 unit of the \u escape at the start of the text, or -1. */
static int32_t escaped_unit(struct view text)
{
    char digits[5] = "";
    if (text.length < ESCAPE_MAX_BYTES || text.data[0] != '\\' || text.data[1] != 'u') {
        return -1;
    }
    memcpy(digits, text.data + 2, 4);
    return strspn(digits, "0123456789abcdefABCDEF") == 4 ? (int32_t)strtol(digits, NULL, 16) : -1;
}

static struct view after(struct view text, size_t count)
{
    return view_slice(text, count, text.length - count);
}

/* The text starts with a backslash. */
static size_t take_escape(struct view *text, uint8_t *out)
{
    static const char letters[] = "\"\\/bfnrt";
    int32_t unit = escaped_unit(*text);
    if (unit < 0) {
        const char *letter =
            text->length > 1 ? memchr(letters, text->data[1], sizeof letters - 1) : NULL;
        *out = letter != NULL ? (uint8_t)"\"\\/\b\f\n\r\t"[letter - letters] : '\\';
        *text = after(*text, letter != NULL ? 2 : 1);
        return 1;
    }
    *text = after(*text, ESCAPE_MAX_BYTES);
    int32_t low = unit >> 10 == 0x36 ? escaped_unit(*text) : -1;
    if (low >= 0xdc00 && low <= 0xdfff) {
        *text = after(*text, ESCAPE_MAX_BYTES);
        unit = 0x10000 + ((unit & 0x3ff) << 10 | (low & 0x3ff));
    }
    return utf8_write((uint32_t)unit, out);
}

size_t json_scan_unescape(struct view *text, uint8_t *out, size_t room)
{
    size_t length = 0;
    while (text->length > 0 && length + 4 <= room) {
        if (text->data[0] == '\\') {
            length += take_escape(text, out + length);
        } else {
            out[length++] = text->data[0];
            *text = after(*text, 1);
        }
    }
    return length;
}

size_t json_scan_tree_bytes(struct view text)
{
    enum { COPIED_DEPTH = 3 };
    size_t bytes = 0;
    size_t bytes_before_value = 0;
    size_t largest_value = 0;
    int64_t depth = 0;
    bool is_in_string = false;
    for (size_t i = 0; i < text.length; i++) {
        uint8_t character = text.data[i];
        if (character == '"') {
            is_in_string = !is_in_string;
            bytes += is_in_string ? STRING_BYTES : 0;
        } else if (is_in_string) {
            i += character == '\\';
        } else if (character == '{' || character == '[') {
            bytes_before_value = ++depth == COPIED_DEPTH ? bytes : bytes_before_value;
            bytes += ITEM_BYTES + (character == '{' ? OBJECT_BYTES : ARRAY_BYTES);
        } else if (character == '}' || character == ']') {
            size_t value = depth-- == COPIED_DEPTH ? bytes - bytes_before_value : 0;
            largest_value = value > largest_value ? value : largest_value;
        } else {
            bytes += character == ',' ? ITEM_BYTES : character == ':' ? NAME_BYTES : 0;
        }
    }
    return bytes + largest_value + 2 * text.length;
}
