/* The JSON parser (RFC 8259). */
#include "schema/util/doc.h"

#include <assert.h>
#include <string.h>

#include "schema/util/scanner.h"

enum { NUMBER_MAX_BYTES = 1000 };

static void read_escape(struct scanner *in, struct sink *out)
{
    static const char letters[] = "\"\\/bfnrtu";
    const char *letter = memchr(letters, *in->at, sizeof letters - 1);
    assert(in->at[-1] == '\\');
    if (letter == NULL) {
        scanner_expected(in, "a valid escape sequence");
    }
    in->at++;
    uint32_t code =
        *letter == 'u' ? scanner_utf16(in) : (uint8_t)"\"\\/\b\f\n\r\t"[letter - letters];
    if (code == 0) {
        sink_text(out, DOC_NUL);
    } else {
        sink_code_point(out, code);
    }
}

static const char *read_string(struct scanner *in)
{
    struct sink out = {in->task};
    scanner_expect(in, '"');
    for (;;) {
        const char *start = in->at;
        while ((uint8_t)*in->at >= ' ' && *in->at != '"' && *in->at != '\\') {
            in->at++;
        }
        sink_bytes(&out, start, (size_t)(in->at - start));
        if ((uint8_t)*in->at < ' ') {
            scanner_expected(in, "the end of the string");
        }
        if (*in->at++ == '"') {
            return sink_string(&out);
        }
        read_escape(in, &out);
    }
}

static void skip_digits(struct scanner *in, const char *what)
{
    size_t count = strspn(in->at, "0123456789");
    if (count == 0) {
        scanner_expected(in, what);
    }
    in->at += count;
}

static struct doc *read_literal(struct scanner *in)
{
    static const char *const words[] = {"null", "true", "false"};
    const char *start = in->at;
    for (int i = 0; i < 3; i++) {
        if (strncmp(start, words[i], strlen(words[i])) == 0) {
            in->at += strlen(words[i]);
            return doc_new(in->task, i == 0 ? DOC_NULL : DOC_BOOLEAN, words[i]);
        }
    }
    in->at += *in->at == '-';
    if (*in->at == '0') {
        in->at++;
    } else {
        skip_digits(in, "a JSON value");
    }
    if (*in->at == '.') {
        in->at++;
        skip_digits(in, "a digit");
    }
    if (*in->at == 'e' || *in->at == 'E') {
        in->at += 1 + (in->at[1] == '+' || in->at[1] == '-');
        skip_digits(in, "a digit");
    }
    if (in->at - start > NUMBER_MAX_BYTES) {
        scanner_expected(in, "a number of at most 1000 characters");
    }
    return doc_new(in->task, DOC_NUMBER, task_copy(in->task, start, (size_t)(in->at - start)));
}

static struct doc *read_value(struct scanner *in)
{
    char first = scanner_peek(in);
    if (first != '{' && first != '[') {
        return first == '"' ? doc_string(in->task, read_string(in)) : read_literal(in);
    }
    struct doc *doc = first == '{' ? doc_object(in->task) : doc_array(in->task);
    scanner_open(in, first);
    while (!scanner_close(in, first == '{' ? '}' : ']')) {
        if (doc->items.count > 0 && !scanner_take(in, ',')) {
            scanner_expected(in, first == '{' ? "',' or '}'" : "',' or ']'");
        }
        if (first == '{') {
            const char *name = read_string(in);
            scanner_expect(in, ':');
            doc_set(in->task, doc, name, read_value(in));
        } else {
            doc_push(in->task, doc, read_value(in));
        }
    }
    return doc;
}

struct doc *doc_parse(struct task *task, struct view text, int flags)
{
    struct scanner in = scanner_start(task, text, (flags & DOC_COMMENTS) != 0);
    struct doc *doc = read_value(&in);
    assert(in.nesting == 0);
    if (scanner_peek(&in) != 0) {
        scanner_expected(&in, "the end of the text");
    }
    return doc;
}

struct doc *doc_parse_next(struct scanner *in)
{
    return scanner_peek(in) != 0 ? read_value(in) : NULL;
}
