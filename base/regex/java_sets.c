/* The names are those of java.util.regex.Pattern in Java 17. Only common blocks are listed. */
#include "base/regex/java_sets.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#define CASED "\\p{Lowercase}\\p{Uppercase}\\p{Lt}"
#define GRAPHIC "\\p{L}\\p{M}\\p{N}\\p{P}\\p{S}\\p{Cf}\\p{Co}"
#define HEX "\\p{Nd}\\p{Hex_Digit}"

enum { NAME_MAX_BYTES = 64 };

/* Names are in lower case, without '_', '-' and blanks. */
static const struct set {
    const char *name;
    const char *members;
    const char *unicode;  /* with the flag U or the prefix Is; null: the same */
    const char *caseless; /* with the flag i; null: the same */
} sets[] = {
    {"lower", "a-z", "\\p{Lowercase}", "a-zA-Z"},
    {"upper", "A-Z", "\\p{Uppercase}", "a-zA-Z"},
    {"ascii", "\\x00-\\x7f"},
    {"alpha", "a-zA-Z", "\\p{Alphabetic}"},
    {"digit", "0-9", "\\p{Nd}"},
    {"alnum", "a-zA-Z0-9", "\\p{Alphabetic}\\p{Nd}"},
    {"punct", "\\x21-\\x2f\\x3a-\\x40\\x5b-\\x60\\x7b-\\x7e", "\\p{P}"},
    {"graph", "\\x21-\\x7e", GRAPHIC},
    {"print", "\\x20-\\x7e", GRAPHIC "\\p{Zs}"},
    {"blank", "\\x20\\t", "\\p{Zs}\\t"},
    {"cntrl", "\\x00-\\x1f\\x7f", "\\p{Cc}"},
    {"xdigit", "0-9a-fA-F", HEX},
    {"space", "\\x20\\x09-\\x0d", "\\p{White_Space}"},
    {"word", "a-zA-Z0-9\\x5f", "\\p{Alphabetic}\\p{M}\\p{Nd}\\p{Pc}\\x{200c}\\x{200d}"},
    {"lu", "\\p{Lu}", NULL, "\\p{L&}"},
    {"ll", "\\p{Ll}", NULL, "\\p{L&}"},
    {"lt", "\\p{Lt}", NULL, "\\p{L&}"},
    {"lc", "\\p{L&}"},
    {"ld", "\\p{L}\\p{Nd}"},
    {"l1", "\\x00-\\xff"},
    {"all", "\\p{Any}"},
    {"letter", "\\p{L}"},
    {"lowercase", "\\p{Lowercase}", NULL, CASED},
    {"uppercase", "\\p{Uppercase}", NULL, CASED},
    {"titlecase", "\\p{Lt}", NULL, CASED},
    {"punctuation", "\\p{P}"},
    {"control", "\\p{Cc}"},
    {"hexdigit", HEX},
    {"javalowercase", "\\p{Lowercase}", NULL, CASED},
    {"javauppercase", "\\p{Uppercase}", NULL, CASED},
    {"javatitlecase", "\\p{Lt}", NULL, CASED},
    {"javaalphabetic", "\\p{Alphabetic}"},
    {"javaideographic", "\\p{Ideographic}"},
    {"javadigit", "\\p{Nd}"},
    {"javaletter", "\\p{L}"},
    {"javaletterordigit", "\\p{L}\\p{Nd}"},
    {"javaspacechar", "\\p{Z}"},
    {"javaisocontrol", "\\p{Cc}"},
    {"javajavaidentifierstart", "\\p{L}\\p{Nl}\\p{Sc}\\p{Pc}"},
    {"javajavaidentifierpart", "\\p{L}\\p{Nl}\\p{Sc}\\p{Pc}\\p{Nd}\\p{Mc}\\p{Mn}\\p{Cf}"},
    {"javawhitespace", "\\x09-\\x0d\\x1c-\\x20\\x{1680}\\x{2000}-\\x{2006}\\x{2008}-\\x{200a}"
                       "\\x{2028}\\x{2029}\\x{205f}\\x{3000}"},
    {"inbasiclatin", "\\x00-\\x7f"},
    {"inlatin1supplement", "\\x80-\\xff"},
    {"inlatinextendeda", "\\x{100}-\\x{17f}"},
    {"inlatinextendedb", "\\x{180}-\\x{24f}"},
    {"incombiningdiacriticalmarks", "\\x{300}-\\x{36f}"},
    {"ingreek", "\\x{370}-\\x{3ff}"},
    {"incyrillic", "\\x{400}-\\x{4ff}"},
    {"inhebrew", "\\x{590}-\\x{5ff}"},
    {"inarabic", "\\x{600}-\\x{6ff}"},
    {"inthai", "\\x{e00}-\\x{e7f}"},
    {"inhiragana", "\\x{3040}-\\x{309f}"},
    {"inkatakana", "\\x{30a0}-\\x{30ff}"},
    {"incjkunifiedideographs", "\\x{4e00}-\\x{9fff}"},
    {"inhangulsyllables", "\\x{ac00}-\\x{d7af}"},
};

static const char *after(const char *name, const char *prefix, const char *alternative)
{
    if (strncmp(name, prefix, strlen(prefix)) == 0) {
        return name + strlen(prefix);
    }
    return strncmp(name, alternative, strlen(alternative)) == 0 ? name + strlen(alternative) : NULL;
}

static const char *members_of(const struct set *set, bool is_unicode, bool ignores_case)
{
    assert(set->members != NULL);
    bool is_wide = is_unicode && set->unicode != NULL;
    if (ignores_case && set->caseless != NULL) {
        return is_wide ? CASED : set->caseless;
    }
    return is_wide ? set->unicode : set->members;
}

bool regex_set_append(struct view name, bool is_unicode, bool ignores_case, struct buffer *output)
{
    assert(name.data != NULL);
    char folded[NAME_MAX_BYTES + 1] = "";
    size_t length = 0;
    for (size_t i = 0; i < name.length; i++) {
        uint8_t letter = name.data[i];
        if (letter == '_' || letter == '-' || letter == ' ') {
            continue;
        }
        if (length == NAME_MAX_BYTES || (!isalnum(letter) && letter != '=')) {
            return false;
        }
        folded[length++] = (char)tolower(letter);
    }
    const char *block = after(folded, "blk=", "block=");
    const char *script = after(folded, "sc=", "script=");
    const char *category = after(folded, "gc=", "generalcategory=");
    const char *property = after(folded, "is", "is");
    const char *key = category != NULL ? category : folded;
    key = property != NULL ? property : key;
    for (size_t i = 0; i < sizeof sets / sizeof *sets; i++) {
        const char *block_name = after(sets[i].name, "in", "in");
        if (block != NULL ? block_name != NULL && strcmp(block_name, block) == 0
                          : strcmp(sets[i].name, key) == 0) {
            buffer_append_text(output,
                               members_of(&sets[i], is_unicode || property != NULL, ignores_case));
            return true;
        }
    }
    buffer_append_text(output, script != NULL ? "\\p{sc:" : "\\p{");
    buffer_append_text(output, script != NULL ? script : key);
    buffer_append_text(output, "}");
    return block == NULL;
}
