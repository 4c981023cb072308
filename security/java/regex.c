/* Matching is PCRE2's. The search for further matches and the replacement follow Java's Matcher. */
#include "security/java/regex.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "base/memory.h"
#include "base/utf8.h"
#include "base/regex/java_syntax.h"

enum { MATCH_LIMIT = 1000000, HEAP_LIMIT_KIB = 16 * 1024, GROUP_NAME_BYTES = 64 };

struct java_regex {
    pcre2_code *code;
    pcre2_match_context *limits;
    uint32_t group_count;
};

struct java_regex *java_regex_new(struct view pattern, struct security_failure *failure)
{
    struct buffer translated = {0};
    struct java_regex *regex = memory_new_zero(1, sizeof *regex);
    PCRE2_UCHAR reason[128] = "";
    const char *error = regex_translate(pattern, &translated);
    if (error == NULL) {
        int code = 0;
        PCRE2_SIZE offset;
        regex->code = pcre2_compile(buffer_view(&translated).data, translated.length,
                                    PCRE2_UTF | PCRE2_MATCH_INVALID_UTF, &code, &offset, NULL);
        regex->limits = pcre2_match_context_create(NULL);
        pcre2_get_error_message(code, reason, sizeof reason);
    }
    buffer_free(&translated);
    if (regex->code == NULL || regex->limits == NULL) {
        security_fail(failure, "%s", error != NULL ? error : (const char *)reason);
        java_regex_free(regex);
        return NULL;
    }
    java_regex_limit(regex, MATCH_LIMIT, HEAP_LIMIT_KIB);
    pcre2_pattern_info(regex->code, PCRE2_INFO_CAPTURECOUNT, &regex->group_count);
    return regex;
}

void java_regex_free(struct java_regex *regex)
{
    if (regex != NULL) {
        pcre2_code_free(regex->code);
        pcre2_match_context_free(regex->limits);
        free(regex);
    }
}

void java_regex_limit(struct java_regex *regex, uint32_t steps, uint32_t heap_kib)
{
    pcre2_set_match_limit(regex->limits, steps);
    pcre2_set_heap_limit(regex->limits, heap_kib);
}

uint32_t java_regex_group_count(const struct java_regex *regex)
{
    assert(regex->code != NULL);
    return regex->group_count;
}

static enum java_match search(const struct java_regex *regex, struct view text, size_t from,
                              uint32_t options, pcre2_match_data *data)
{
    assert(text.data != NULL && from <= text.length);
    int code = data == NULL ? PCRE2_ERROR_NOMEMORY
                            : pcre2_match(regex->code, text.data, text.length, from, options, data,
                                          regex->limits);
    if (code >= 0) {
        return JAVA_MATCH;
    }
    return code == PCRE2_ERROR_NOMATCH ? JAVA_NO_MATCH : JAVA_MATCH_FAILED;
}

enum java_match java_regex_matches(const struct java_regex *regex, struct view text)
{
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    enum java_match result = search(regex, text, 0, PCRE2_ANCHORED | PCRE2_ENDANCHORED, data);
    /* PCRE2 matches the valid fragments of a text that is not UTF-8 one by one. */
    if (result == JAVA_MATCH && (pcre2_get_ovector_pointer(data)[0] != 0 ||
                                 pcre2_get_ovector_pointer(data)[1] != text.length)) {
        result = JAVA_NO_MATCH;
    }
    pcre2_match_data_free(data);
    return result;
}

/* Takes what follows a '$'. A number takes digits as long as the pattern has such a group. Negative
 * if there is no such group. */
static int take_group(const struct java_regex *regex, const char **text)
{
    assert((*text)[-1] == '$');
    const char *at = *text;
    if (*at == '{') {
        char name[GROUP_NAME_BYTES] = "";
        size_t length = strcspn(++at, "}");
        if (at[length] != '}' || length >= sizeof name) {
            return -1;
        }
        memcpy(name, at, length);
        *text = at + length + 1;
        return pcre2_substring_number_from_name(regex->code, (PCRE2_SPTR)name);
    }
    int group = -1;
    for (int next = 0; isdigit((uint8_t)*at); at++) {
        next = next * 10 + (*at - '0');
        if (next > (int)regex->group_count) {
            break;
        }
        group = next;
    }
    *text = at;
    return group;
}

/* Without `groups` it only checks the replacement. */
static bool expand(const struct java_regex *regex, const char *at, struct view text,
                   const PCRE2_SIZE *groups, struct buffer *output)
{
    assert(at != NULL);
    while (*at != '\0' && output->length <= JAVA_REGEX_RESULT_MAX_BYTES) {
        char letter = *at++;
        if (letter != '$') {
            if (letter == '\\' && *at == '\0') {
                return false;
            }
            buffer_append(output, letter == '\\' ? at++ : &letter, 1);
            continue;
        }
        int group = take_group(regex, &at);
        if (group < 0) {
            return false;
        }
        assert(group <= (int)regex->group_count);
        const PCRE2_SIZE *bounds = groups != NULL ? groups + 2 * (size_t)group : NULL;
        if (bounds != NULL && bounds[0] != PCRE2_UNSET && bounds[1] > bounds[0]) {
            buffer_append(output, text.data + bounds[0], bounds[1] - bounds[0]);
        }
    }
    return *at == '\0';
}

bool java_regex_takes(const struct java_regex *regex, const char *replacement)
{
    struct buffer ignored = {0};
    bool is_valid = expand(regex, replacement, VIEW_EMPTY, NULL, &ignored);
    buffer_free(&ignored);
    return is_valid;
}

bool java_regex_replace(const struct java_regex *regex, struct view text, const char *replacement,
                        bool replaces_all, struct buffer *output)
{
    assert(output->length == 0);
    pcre2_match_data *data = pcre2_match_data_create_from_pattern(regex->code, NULL);
    enum java_match result;
    size_t copied = 0;
    size_t from = 0;
    while ((result = search(regex, text, from, 0, data)) == JAVA_MATCH) {
        const PCRE2_SIZE *groups = pcre2_get_ovector_pointer(data);
        assert(groups[0] >= copied && groups[1] >= groups[0]);
        buffer_append(output, text.data + copied, groups[0] - copied);
        result = expand(regex, replacement, text, groups, output) ? result : JAVA_MATCH_FAILED;
        copied = groups[1];
        from = copied;
        bool is_empty = groups[0] == groups[1];
        if (result != JAVA_MATCH || !replaces_all || (is_empty && from == text.length)) {
            break;
        }
        if (is_empty) {
            size_t length = utf8_character_length(text.data + from, text.length - from);
            from += length > 0 ? length : 1;
        }
    }
    pcre2_match_data_free(data);
    buffer_append(output, text.data + copied, text.length - copied);
    return result != JAVA_MATCH_FAILED && output->length <= JAVA_REGEX_RESULT_MAX_BYTES;
}

static bool substitute(struct buffer *text, const char *pattern, const char *replacement)
{
    assert(text->data != NULL);
    uint8_t result[JAVA_REGEX_RESULT_MAX_BYTES + 1];
    PCRE2_SIZE length = sizeof result;
    PCRE2_SIZE offset;
    int error;
    pcre2_code *code =
        pcre2_compile((PCRE2_SPTR)pattern, PCRE2_ZERO_TERMINATED,
                      PCRE2_UTF | PCRE2_UCP | PCRE2_MATCH_INVALID_UTF, &error, &offset, NULL);
    bool is_done =
        code != NULL &&
        pcre2_substitute(code, text->data, text->length, 0,
                         PCRE2_SUBSTITUTE_GLOBAL | PCRE2_SUBSTITUTE_EXTENDED, NULL, NULL,
                         (PCRE2_SPTR)replacement, PCRE2_ZERO_TERMINATED, result, &length) >= 0;
    pcre2_code_free(code);
    text->length = 0;
    buffer_append(text, result, is_done ? length : 0);
    return is_done;
}

bool java_change_case(struct buffer *text, bool to_upper)
{
    /* PCRE2 has Unicode's one-to-one mappings. The rows before each last are the exceptions. */
    static const char *const steps[2][4][2] = {
        {{"\\x{130}", "i\\x{307}"},
         {"(?<=\\p{L})\\x{3a3}(?!\\p{L})", "\\x{3c2}"},
         {"\\x{3a3}", "\\x{3c3}"},
         {"\\p{Lu}+", "\\L$0"}},
        {{"\\x{df}", "SS"}, {"\\x{131}", "I"}, {"\\x{17f}", "S"}, {"\\p{Ll}+", "\\U$0"}},
    };
    bool is_ascii = true;
    for (size_t i = 0; i < text->length; i++) {
        uint8_t byte = text->data[i];
        is_ascii = is_ascii && byte < 0x80;
        text->data[i] = (uint8_t)(to_upper ? toupper(byte) : tolower(byte));
    }
    bool is_done = true;
    for (size_t i = 0; i < 4 && is_done && !is_ascii; i++) {
        is_done = substitute(text, steps[to_upper][i][0], steps[to_upper][i][1]);
    }
    return is_done;
}
