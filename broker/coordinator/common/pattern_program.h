/* A pattern compiled to a nondeterministic automaton (Thompson's construction). PCRE2 decides only
 * whether one character is in a class: neither of its matchers is linear for whole patterns. */
#ifndef OTTLA_BROKER_COORDINATOR_COMMON_PATTERN_PROGRAM_H
#define OTTLA_BROKER_COORDINATOR_COMMON_PATTERN_PROGRAM_H

#include <stdbool.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "base/buffer.h"
#include "base/status.h"

enum { PATTERN_INSTRUCTIONS_MAX = UINT16_MAX, PATTERN_ASCII = 128 };

enum pattern_operation {
    PATTERN_CHARACTER, /* consumes the ASCII character `argument` */
    PATTERN_CLASS,     /* consumes a character of the class with the index `argument` */
    PATTERN_ASSERT,    /* goes on if the position has the pattern_position `argument` */
    PATTERN_JUMP,      /* goes on `argument` instructions further */
    PATTERN_FORK,      /* goes on both there and at the next instruction */
    PATTERN_MATCH,
};

enum pattern_position {
    PATTERN_TEXT_START = 1,
    PATTERN_TEXT_END = 2,
    PATTERN_LINE_START = 4,
    PATTERN_LINE_END = 8,
    PATTERN_WORD_BOUNDARY = 16,
    PATTERN_NO_WORD_BOUNDARY = 32,
};

struct pattern_instruction {
    enum pattern_operation operation;
    int32_t argument;
};

struct pattern_class {
    pcre2_code *code;
    int8_t ascii[PATTERN_ASCII]; /* cached results: 1 inside, -1 outside, 0 unknown */
};

struct pattern_program {
    struct pattern_instruction *instructions;
    int32_t count;
    struct pattern_class *classes;
    int32_t class_count;
};

/* Compiles into a zeroed program, which must be freed in any case. False if the expression is not
 * in RE2's syntax, nests deeper than 250 or needs too many instructions. */
MUST_USE bool pattern_compile(struct view expression, struct pattern_program *program);

/* Releases the instructions and the classes. */
void pattern_program_free(struct pattern_program *program);

#endif
