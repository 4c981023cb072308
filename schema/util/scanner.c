/* White space, comments, brackets and numeric escapes. */
#include "schema/util/scanner.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "base/utf8.h"

struct scanner scanner_start(struct task *task, struct view text, bool has_comments)
{
    const char *start = task_copy(task, text.data, text.length);
    struct scanner scanner = {task, start, start, has_comments};
    task_step(task, text.length / 16);
    size_t ascii = 0;
    while ((int8_t)start[ascii] > 0) {
        ascii++;
    }
    for (size_t i = ascii, length; i < text.length; i += length) {
        length = text.data[i] < 0x80 ? text.data[i] != 0
                                     : utf8_character_length(text.data + i, text.length - i);
        if (length == 0) {
            scanner.at += i;
            scanner_expected(&scanner, "UTF-8 text without zero bytes");
        }
    }
    scanner.at += strncmp(start, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    scanner.start = scanner.at;
    return scanner;
}

void scanner_expected(const struct scanner *scanner, const char *what)
{
    int line = 1;
    int column = 1;
    assert(scanner->at >= scanner->start);
    for (const char *at = scanner->start; at < scanner->at; at++) {
        line += *at == '\n';
        column = *at == '\n' ? 1 : column + ((*at & 0xc0) != 0x80);
    }
    task_reject(scanner->task, "Expected %s at line %d, column %d", what, line, column);
}

char scanner_peek(struct scanner *scanner)
{
    for (;;) {
        while (isspace((uint8_t)*scanner->at)) {
            scanner->at++;
        }
        const char *at = scanner->at;
        if (!scanner->has_comments || at[0] != '/' || (at[1] != '/' && at[1] != '*')) {
            return *at;
        }
        const char *end = at[1] == '/' ? at + strcspn(at, "\r\n") : strstr(at + 2, "*/");
        if (end == NULL) {
            scanner_expected(scanner, "an end of the comment");
        }
        scanner->at = at[1] == '/' ? end : end + 2;
    }
}

bool scanner_take(struct scanner *scanner, char character)
{
    assert(character != 0);
    bool is_next = scanner_peek(scanner) == character;
    scanner->at += is_next;
    return is_next;
}

void scanner_expect(struct scanner *scanner, char character)
{
    if (!scanner_take(scanner, character)) {
        scanner_expected(scanner, task_format(scanner->task, "'%c'", character));
    }
}

void scanner_open(struct scanner *scanner, char bracket)
{
    scanner_expect(scanner, bracket);
    if (++scanner->nesting > SCHEMA_MAX_NESTING) {
        task_fail(scanner->task, TASK_LIMIT, "The text is nested more than %d levels deep",
                  SCHEMA_MAX_NESTING);
    }
}

bool scanner_close(struct scanner *scanner, char bracket)
{
    assert(scanner->nesting > 0);
    bool is_next = scanner_take(scanner, bracket);
    scanner->nesting -= is_next;
    return is_next;
}

uint32_t scanner_digits(struct scanner *scanner, uint32_t base, int min, int max)
{
    static const char digits[] = "0123456789abcdef";
    uint32_t value = 0;
    assert(base <= 16 && max <= 8);
    for (int i = 0; i < max; i++, scanner->at++) {
        const char *digit = memchr(digits, tolower((uint8_t)*scanner->at), base);
        if (digit == NULL && i < min) {
            scanner_expected(scanner, "a valid escape sequence");
        } else if (digit == NULL) {
            break;
        }
        value = value * base + (uint32_t)(digit - digits);
    }
    return value;
}

uint32_t scanner_utf16(struct scanner *scanner)
{
    uint32_t high = scanner_digits(scanner, 16, 4, 4);
    if (high < 0xd800 || high > 0xdfff) {
        return high;
    }
    if (high < 0xdc00 && strncmp(scanner->at, "\\u", 2) == 0) {
        scanner->at += 2;
        uint32_t low = scanner_digits(scanner, 16, 4, 4);
        if (low >= 0xdc00 && low <= 0xdfff) {
            return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
        }
    }
    scanner_expected(scanner, "a complete surrogate pair");
}
