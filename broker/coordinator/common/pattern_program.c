/* Parses RE2's syntax by recursive descent. Jumps are relative and the instructions of a
 * subexpression are contiguous, so a repetition copies them. */
#include "broker/coordinator/common/pattern_program.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/utf8.h"

enum { DEPTH_MAX = 250, REPEAT_MAX = 1000, UNBOUNDED = -1, CODE_POINT_MAX = 0x10ffff };
enum { FLAG_CASELESS = 1, FLAG_MULTILINE = 2, FLAG_DOT_ALL = 4, FLAG_UNGREEDY = 8 };

struct parser {
    const uint8_t *at;
    const uint8_t *end;
    struct pattern_program *program;
    int32_t capacity;
    int32_t emitted; /* includes instructions that a repetition has dropped */
    int flags;
    int depth;
    bool is_quoting;          /* between \Q and \E */
    struct buffer class_text; /* of the current class, in PCRE2's syntax */
};

static int peek(const struct parser *parser, ptrdiff_t ahead)
{
    return parser->end - parser->at > ahead ? parser->at[ahead] : -1;
}

static bool is_one_of(int character, const char *characters)
{
    return character > 0 && strchr(characters, character) != NULL;
}

static bool take(struct parser *parser, const char *text)
{
    size_t length = strlen(text);
    bool is_next =
        (size_t)(parser->end - parser->at) >= length && memcmp(parser->at, text, length) == 0;
    parser->at += is_next ? length : 0;
    return is_next;
}

static bool reserve(struct parser *parser, int32_t count)
{
    struct pattern_program *program = parser->program;
    parser->emitted += count;
    if (parser->emitted > PATTERN_INSTRUCTIONS_MAX) {
        return false;
    }
    if (program->count + count > parser->capacity) {
        parser->capacity = 2 * (program->count + count);
        program->instructions = memory_resize(program->instructions, (size_t)parser->capacity,
                                              sizeof *program->instructions);
    }
    return true;
}

static bool insert(struct parser *parser, int32_t index, enum pattern_operation operation,
                   int32_t argument)
{
    struct pattern_program *program = parser->program;
    assert(index <= program->count);
    if (!reserve(parser, 1)) {
        return false;
    }
    struct pattern_instruction *at = program->instructions + index;
    memmove(at + 1, at, (size_t)(program->count++ - index) * sizeof *at);
    *at = (struct pattern_instruction){operation, argument};
    return true;
}

static bool emit(struct parser *parser, enum pattern_operation operation, int32_t argument)
{
    return insert(parser, parser->program->count, operation, argument);
}

/* Characters and classes ---------------------------------------------------------------------- */

static void class_add(struct parser *parser, const char *text)
{
    buffer_append(&parser->class_text, text, strlen(text));
}

static void class_add_range(struct parser *parser, int32_t first, int32_t last)
{
    char text[32];
    (void)snprintf(text, sizeof text, "\\x{%x}-\\x{%x}", (unsigned)first, (unsigned)last);
    class_add(parser, text);
}

static bool emit_class(struct parser *parser)
{
    struct pattern_program *program = parser->program;
    uint32_t options = PCRE2_UTF | PCRE2_ANCHORED | PCRE2_DOTALL |
                       ((parser->flags & FLAG_CASELESS) != 0 ? PCRE2_CASELESS : 0);
    int error;
    PCRE2_SIZE offset;
    pcre2_code *code = pcre2_compile(parser->class_text.data, parser->class_text.length, options,
                                     &error, &offset, NULL);
    parser->class_text.length = 0;
    if (code == NULL) {
        return false;
    }
    int32_t index = program->class_count++;
    if ((index & (index - 1)) == 0) {
        program->classes =
            memory_resize(program->classes, 2 * (size_t)index + 1, sizeof *program->classes);
    }
    program->classes[index] = (struct pattern_class){code};
    return emit(parser, PATTERN_CLASS, index);
}

/* `character` is -1 after a syntax error. */
static bool emit_character(struct parser *parser, int32_t character)
{
    if (character < 0) {
        return false;
    }
    if (character < PATTERN_ASCII &&
        ((parser->flags & FLAG_CASELESS) == 0 || !isalpha(character))) {
        return emit(parser, PATTERN_CHARACTER, character);
    }
    class_add(parser, "[");
    class_add_range(parser, character, character);
    class_add(parser, "]");
    return emit_class(parser);
}

/* The next code point as it is written, or -1. */
static int32_t read_plain(struct parser *parser)
{
    size_t left = (size_t)(parser->end - parser->at);
    size_t length = left > 0 ? utf8_character_length(parser->at, left) : 0;
    if (length == 0) {
        return -1;
    }
    int32_t character = length == 1 ? *parser->at : *parser->at & (0x7f >> length);
    for (size_t i = 1; i < length; i++) {
        character = character << 6 | (parser->at[i] & 0x3f);
    }
    parser->at += length;
    return character;
}

/* -1 if there are too few digits. A large number saturates above every limit of the syntax. */
static int32_t read_number(struct parser *parser, int base, int min_digits, int max_digits)
{
    static const char digits[] = "0123456789abcdef";
    int32_t number = 0;
    int count = 0;
    for (; count < max_digits && parser->at < parser->end; count++, parser->at++) {
        const char *digit = memchr(digits, tolower(*parser->at), (size_t)base);
        if (digit == NULL) {
            break;
        }
        number = number > CODE_POINT_MAX ? number : number * base + (int32_t)(digit - digits);
    }
    return count >= min_digits ? number : -1;
}

/* The next code point, which may be escaped, or -1. */
static int32_t read_character(struct parser *parser)
{
    static const char letters[] = "afnrtv";
    if (!take(parser, "\\")) {
        return read_plain(parser);
    }
    if (take(parser, "x{")) {
        int32_t character = read_number(parser, 16, 1, INT32_MAX);
        return take(parser, "}") && character <= CODE_POINT_MAX ? character : -1;
    }
    if (take(parser, "x")) {
        return read_number(parser, 16, 2, 2);
    }
    if (is_one_of(peek(parser, 0), "01234567")) { /* a single digit from 1 on is a backreference */
        return read_number(parser, 8, peek(parser, 0) == '0' ? 1 : 2, 3);
    }
    int32_t character = read_plain(parser);
    if (character < 0 || character >= PATTERN_ASCII || !isalnum(character)) {
        return character;
    }
    return is_one_of(character, letters) ? "\a\f\n\r\t\v"[strchr(letters, character) - letters]
                                         : -1;
}

/* The length of `OPENING ^? NAME CLOSING` at the position, or 0. */
static ptrdiff_t name_length(const struct parser *parser, ptrdiff_t opening, const char *closing)
{
    ptrdiff_t length = opening + (peek(parser, opening) == '^');
    while (isalpha(peek(parser, length)) || peek(parser, length) == '_') {
        length++;
    }
    for (; *closing != 0; closing++) {
        if (peek(parser, length++) != *closing) {
            return 0;
        }
    }
    return length;
}

/* The length of a class such as \d, \pL or \p{Greek} at the position, or 0. */
static ptrdiff_t escaped_class_length(const struct parser *parser)
{
    if (peek(parser, 0) != '\\') {
        return 0;
    }
    if (is_one_of(peek(parser, 1), "pP")) {
        return isalpha(peek(parser, 2)) ? 3
               : peek(parser, 2) == '{' ? name_length(parser, 3, "}")
                                        : 0;
    }
    return is_one_of(peek(parser, 1), "dDsSwW") ? 2 : 0;
}

static void class_copy(struct parser *parser, ptrdiff_t length)
{
    buffer_append(&parser->class_text, parser->at, (size_t)length);
    parser->at += length;
}

/* After the opening bracket. Unlike PCRE2, RE2 takes a hyphen after a class, as in [\w-.]. */
static bool parse_class(struct parser *parser)
{
    class_add(parser, take(parser, "^") ? "[^" : "[");
    do {
        bool is_posix = peek(parser, 0) == '[' && peek(parser, 1) == ':';
        ptrdiff_t named = is_posix ? name_length(parser, 2, ":]") : escaped_class_length(parser);
        if (named > 0) {
            class_copy(parser, named);
            continue;
        }
        int32_t first = read_character(parser);
        int32_t last = peek(parser, 1) != ']' && take(parser, "-") ? read_character(parser) : first;
        if (first < 0 || last < first) {
            return false;
        }
        class_add_range(parser, first, last);
    } while (!take(parser, "]"));
    class_add(parser, "]");
    return emit_class(parser);
}

/* Structure ----------------------------------------------------------------------------------- */

static bool parse_alternatives(struct parser *parser);

/* The flags of (?i) or (?i-s:, up to the parenthesis or the colon. */
static bool parse_flags(struct parser *parser)
{
    static const char letters[] = "imsU"; /* in the order of their bits */
    bool clears = false;
    bool is_complete = true;
    while (!is_one_of(peek(parser, 0), ":)")) {
        if (!clears && take(parser, "-")) {
            clears = true;
            is_complete = false;
        } else if (is_one_of(peek(parser, 0), letters)) {
            int flag = 1 << (strchr(letters, *parser->at++) - letters);
            parser->flags = clears ? parser->flags & ~flag : parser->flags | flag;
            is_complete = true;
        } else {
            return false;
        }
    }
    return is_complete;
}

static bool parse_group_name(struct parser *parser)
{
    const uint8_t *start = parser->at;
    while (isalnum(peek(parser, 0)) || peek(parser, 0) == '_') {
        parser->at++;
    }
    return parser->at > start && take(parser, ">");
}

/* After the opening parenthesis. Leaves `operand` alone for (?i), which is no operand. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static bool parse_group(struct parser *parser, int32_t *operand)
{
    int outer_flags = parser->flags;
    if (take(parser, "?P<") || take(parser, "?<")) {
        if (!parse_group_name(parser)) {
            return false;
        }
    } else if (take(parser, "?")) {
        if (!parse_flags(parser)) {
            return false;
        }
        if (*parser->at++ == ')') {
            return true;
        }
    }
    *operand = parser->program->count;
    if (++parser->depth > DEPTH_MAX || !parse_alternatives(parser)) {
        return false;
    }
    parser->depth--;
    parser->flags = outer_flags;
    return take(parser, ")");
}

static int read_assertion(struct parser *parser)
{
    bool is_multiline = (parser->flags & FLAG_MULTILINE) != 0;
    return take(parser, "^")     ? (is_multiline ? PATTERN_LINE_START : PATTERN_TEXT_START)
           : take(parser, "$")   ? (is_multiline ? PATTERN_LINE_END : PATTERN_TEXT_END)
           : take(parser, "\\A") ? PATTERN_TEXT_START
           : take(parser, "\\z") ? PATTERN_TEXT_END
           : take(parser, "\\b") ? PATTERN_WORD_BOUNDARY
           : take(parser, "\\B") ? PATTERN_NO_WORD_BOUNDARY
                                 : 0;
}

/* One item that is no repetition. Sets `operand` to its first instruction. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static bool parse_item(struct parser *parser, int32_t *operand)
{
    if (take(parser, parser->is_quoting ? "\\E" : "\\Q")) {
        parser->is_quoting = !parser->is_quoting;
        return true;
    }
    if (!parser->is_quoting && take(parser, "(")) {
        return parse_group(parser, operand);
    }
    *operand = parser->program->count;
    if (parser->is_quoting) {
        return emit_character(parser, read_plain(parser));
    }
    int position = read_assertion(parser);
    if (position != 0) {
        return emit(parser, PATTERN_ASSERT, position);
    }
    if (take(parser, "[")) {
        return parse_class(parser);
    }
    if (take(parser, ".")) {
        class_add(parser, (parser->flags & FLAG_DOT_ALL) != 0 ? "." : "[^\\n]");
        return emit_class(parser);
    }
    if (escaped_class_length(parser) > 0) {
        class_copy(parser, escaped_class_length(parser));
        return emit_class(parser);
    }
    return emit_character(parser, read_character(parser));
}

/* Takes a repetition operator. A brace that starts none is an ordinary character. */
static bool read_repetition(struct parser *parser, int32_t *min, int32_t *max)
{
    const uint8_t *start = parser->at;
    if (is_one_of(peek(parser, 0), "*+?")) {
        *min = *start == '+';
        *max = *start == '?' ? 1 : UNBOUNDED;
        parser->at++;
    } else if (take(parser, "{")) {
        *min = read_number(parser, 10, 1, INT32_MAX);
        *max = take(parser, ",") ? read_number(parser, 10, 1, INT32_MAX) : *min;
        parser->at = *min >= 0 && take(parser, "}") ? parser->at : start;
    }
    if (parser->at == start) {
        return false;
    }
    (void)take(parser, "?"); /* laziness does not change whether the whole id matches */
    return true;
}

/* Repeats the instructions from `start` on. */
static bool repeat(struct parser *parser, int32_t start, int32_t min, int32_t max)
{
    struct pattern_program *program = parser->program;
    int32_t length = program->count - start;
    int32_t copies = max != UNBOUNDED ? max : min > 0 ? min : 1;
    if (min > REPEAT_MAX || max > REPEAT_MAX || (max != UNBOUNDED && max < min)) {
        return false;
    }
    if (copies == 0 || length == 0) {
        program->count = start;
        return true;
    }
    int32_t end = start + copies * length + (copies - min) + (max == UNBOUNDED);
    if (min == 0 && !insert(parser, start, PATTERN_FORK, end - start)) {
        return false;
    }
    for (int32_t i = 1; i < copies; i++) {
        if ((i >= min && !emit(parser, PATTERN_FORK, end - program->count)) ||
            !reserve(parser, length)) {
            return false;
        }
        memcpy(program->instructions + program->count, program->instructions + start + (min == 0),
               (size_t)length * sizeof *program->instructions);
        program->count += length;
    }
    return max != UNBOUNDED || emit(parser, PATTERN_FORK, -length);
}

// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static bool parse_sequence(struct parser *parser)
{
    int32_t operand = -1; /* where the instructions start that a repetition applies to */
    while (parser->at < parser->end && (parser->is_quoting || !is_one_of(*parser->at, "|)"))) {
        int32_t min = 0;
        int32_t max = 0;
        if (!parser->is_quoting && read_repetition(parser, &min, &max)) {
            if (operand < 0 || !repeat(parser, operand, min, max)) {
                return false;
            }
            operand = -1; /* a** and a++ are errors */
        } else if (!parse_item(parser, &operand)) {
            return false;
        }
    }
    return true;
}

/* Until the end is known, the jump after each alternative holds the index of the previous one. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static bool parse_alternatives(struct parser *parser)
{
    struct pattern_program *program = parser->program;
    int32_t last_jump = -1;
    for (int32_t start = program->count;; start = program->count) {
        if (!parse_sequence(parser)) {
            return false;
        }
        if (!take(parser, "|")) {
            break;
        }
        if (!insert(parser, start, PATTERN_FORK, program->count + 2 - start) ||
            !emit(parser, PATTERN_JUMP, last_jump)) {
            return false;
        }
        last_jump = program->count - 1;
    }
    while (last_jump >= 0) {
        struct pattern_instruction *jump = &program->instructions[last_jump];
        int32_t previous = jump->argument;
        jump->argument = program->count - last_jump;
        last_jump = previous;
    }
    return true;
}

bool pattern_compile(struct view expression, struct pattern_program *program)
{
    assert(expression.data != NULL && program->count == 0);
    struct parser parser = {expression.data, expression.data + expression.length, program};
    bool is_valid =
        parse_alternatives(&parser) && parser.at == parser.end && emit(&parser, PATTERN_MATCH, 0);
    buffer_free(&parser.class_text);
    return is_valid;
}

void pattern_program_free(struct pattern_program *program)
{
    for (int32_t i = 0; i < program->class_count; i++) {
        pcre2_code_free(program->classes[i].code);
    }
    free(program->classes);
    free(program->instructions);
}
