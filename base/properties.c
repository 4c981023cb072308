/* A reader for Java properties. Owns nothing.
 *
 * Happy path: take the natural lines that make a logical line (an odd number of backslashes before
 * the line's end continues it), find the first unescaped separator, unescape both halves. The only
 * input that is refused is a \u without four hexadecimal digits, as in Java. */
#include "base/properties.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "base/utf8.h"

void properties_init(struct properties_reader *reader, struct view text)
{
    assert(reader != NULL);
    *reader = (struct properties_reader){.rest = text};
}

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t' || byte == '\f';
}

static struct view skip_blanks(struct view text)
{
    while (text.length > 0 && is_blank(text.data[0])) {
        text = view_slice(text, 1, text.length - 1);
    }
    return text;
}

/* Takes one natural line without its end off the rest. */
static struct view take_line(struct properties_reader *reader)
{
    struct view rest = reader->rest;
    size_t length = 0;
    while (length < rest.length && rest.data[length] != '\n' && rest.data[length] != '\r') {
        length++;
    }
    size_t next = length < rest.length ? length + 1 : length;
    if (next < rest.length && rest.data[length] == '\r' && rest.data[next] == '\n') {
        next++;
    }
    reader->rest = view_slice(rest, next, rest.length - next);
    reader->line++;
    return view_slice(rest, 0, length);
}

/* Files that were concatenated have a byte order mark at the start of a later line. */
static struct view skip_mark(struct view line)
{
    bool has_mark = line.length >= 3 && memcmp(line.data, "\xef\xbb\xbf", 3) == 0;
    return has_mark ? view_slice(line, 3, line.length - 3) : line;
}

static bool is_continued(struct view line)
{
    size_t count = 0;
    while (count < line.length && line.data[line.length - 1 - count] == '\\') {
        count++;
    }
    return count % 2 == 1;
}

static struct view join(struct arena *arena, struct view a, struct view b)
{
    uint8_t *bytes = arena_take(arena, a.length + b.length + 1, 1);
    if (bytes == NULL) {
        return VIEW_NULL;
    }
    memcpy(bytes, a.data, a.length);
    memcpy(bytes + a.length, b.data, b.length);
    return (struct view){bytes, a.length + b.length};
}

/* The next line that says something, with its continuations; null view when the arena is full. */
static enum status take_logical_line(struct properties_reader *reader, struct arena *arena,
                                     struct view *out)
{
    struct view line = VIEW_EMPTY;
    while (line.length == 0 || line.data[0] == '#' || line.data[0] == '!') {
        if (reader->rest.length == 0) {
            return STATUS_NOT_FOUND;
        }
        line = skip_blanks(skip_mark(take_line(reader)));
    }
    while (is_continued(line)) {
        line = view_slice(line, 0, line.length - 1);
        if (reader->rest.length == 0) {
            break;
        }
        line = join(arena, line, skip_blanks(take_line(reader)));
        if (line.data == NULL) {
            return STATUS_LIMIT;
        }
    }
    *out = line;
    return STATUS_OK;
}

static int hex_digit(uint8_t byte)
{
    if (byte >= '0' && byte <= '9') {
        return byte - '0';
    }
    uint8_t lower = byte | 0x20;
    return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

static uint8_t control_of(uint8_t letter)
{
    switch (letter) {
    case 't':
        return '\t';
    case 'n':
        return '\n';
    case 'r':
        return '\r';
    case 'f':
        return '\f';
    default:
        return letter;
    }
}

/* Reads the four digits of a \u escape; a negative result means that they are not there. */
static int read_unit(struct view digits)
{
    int unit = 0;
    for (size_t i = 0; i < 4; i++) {
        int digit = i < digits.length ? hex_digit(digits.data[i]) : -1;
        if (digit < 0) {
            return -1;
        }
        unit = unit << 4 | digit;
    }
    return unit;
}

/* The code point of a high surrogate and the escaped low surrogate at the start of `rest`; -1 when
 * they are not such a pair. */
static int join_surrogates(int high, struct view rest)
{
    if (high < 0xd800 || high > 0xdbff || rest.length < 6 || memcmp(rest.data, "\\u", 2) != 0) {
        return -1;
    }
    int low = read_unit(view_slice(rest, 2, 4));
    return low >= 0xdc00 && low <= 0xdfff ? 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00) : -1;
}

/* An escaped text is never shorter than what it stands for. */
static enum status unescape(struct view text, struct arena *arena, struct view *out)
{
    uint8_t *bytes = arena_take(arena, text.length + 1, 1);
    if (bytes == NULL) {
        return STATUS_LIMIT;
    }
    size_t length = 0;
    for (size_t i = 0; i < text.length; i++) {
        if (text.data[i] != '\\' || i + 1 == text.length) {
            bytes[length++] = text.data[i];
        } else if (text.data[++i] != 'u') {
            bytes[length++] = control_of(text.data[i]);
        } else {
            int unit = read_unit(view_slice(text, i + 1, text.length - i - 1));
            if (unit < 0) {
                return STATUS_INVALID;
            }
            i += 4;
            int pair = join_surrogates(unit, view_slice(text, i + 1, text.length - i - 1));
            length += utf8_write((uint32_t)(pair < 0 ? unit : pair), bytes + length);
            i += pair < 0 ? 0 : 6;
        }
    }
    assert(length <= text.length);
    *out = (struct view){bytes, length};
    return STATUS_OK;
}

static size_t key_length(struct view line)
{
    size_t at = 0;
    while (at < line.length && line.data[at] != '=' && line.data[at] != ':' &&
           !is_blank(line.data[at])) {
        at += line.data[at] == '\\' ? 2 : 1;
    }
    return at < line.length ? at : line.length;
}

/* Blanks, then at most one = or :, then blanks stand between key and value. */
static struct view after_separator(struct view rest)
{
    rest = skip_blanks(rest);
    if (rest.length > 0 && (rest.data[0] == '=' || rest.data[0] == ':')) {
        rest = skip_blanks(view_slice(rest, 1, rest.length - 1));
    }
    return rest;
}

enum status properties_next(struct properties_reader *reader, struct arena *arena,
                            struct view *key, struct view *value)
{
    assert(reader != NULL && arena != NULL);
    assert(key != NULL && value != NULL);
    struct view line = VIEW_EMPTY;
    enum status status = take_logical_line(reader, arena, &line);
    if (status != STATUS_OK) {
        return status;
    }
    size_t length = key_length(line);
    status = unescape(view_slice(line, 0, length), arena, key);
    if (status == STATUS_OK) {
        struct view rest = after_separator(view_slice(line, length, line.length - length));
        status = unescape(rest, arena, value);
    }
    return status;
}

static bool is_line_end(struct view text, size_t at)
{
    return at < text.length && (text.data[at] == '\n' || text.data[at] == '\r');
}

enum status properties_unescape_value(struct view text, struct arena *arena, struct view *value)
{
    assert(text.data != NULL && value != NULL);
    struct properties_reader reader;
    uint8_t *joined = arena_take(arena, text.length + 1, 1);
    size_t length = 0;
    bool continues = true;
    if (joined == NULL) {
        return STATUS_LIMIT;
    }
    properties_init(&reader, text);
    while (reader.rest.length > 0) {
        size_t rest_length = reader.rest.length;
        struct view line = take_line(&reader);
        bool has_end = line.length < rest_length;
        line = continues ? skip_blanks(line) : line;
        continues = is_continued(line);
        memcpy(joined + length, line.data, line.length);
        length += line.length - (continues ? 1 : 0);
        if (has_end && !continues) {
            joined[length++] = '\n';
        }
    }
    assert(length <= text.length);
    return unescape((struct view){joined, length}, arena, value);
}

bool properties_continues_line(struct view text)
{
    while (text.length > 0 && isspace(text.data[text.length - 1])) {
        text.length--;
    }
    for (size_t at = 0; at < text.length; at += text.data[at] == '\\' ? 2 : 1) {
        if (text.data[at] == '\\' && is_line_end(text, at + 1)) {
            return true;
        }
    }
    return false;
}

bool properties_looks_escaped(struct view text)
{
    for (size_t at = 0; at + 1 < text.length; at += text.data[at] == '\\' ? 2 : 1) {
        if (text.data[at] == '\\' && strchr("\\:=#! \"'$ufnrt\r\n", text.data[at + 1]) == NULL) {
            return false;
        }
    }
    return true;
}
