/* Runs a pattern's automaton on all paths at once. The sets of paths are cached as the states of a
 * deterministic automaton, so a character of most ids costs one table lookup. */
#include "broker/coordinator/common/pattern.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/memory.h"
#include "base/utf8.h"
#include "broker/coordinator/common/pattern_program.h"

/* Matching runs on an event loop. Only transitions that are not cached take steps. */
enum { FIRST_STEPS = 8000000, STEPS_PER_BYTE = 200, CACHE_MAX_BYTES = 4 * 1024 * 1024 };

/* The character on one side of a position. */
enum side { SIDE_NONE, SIDE_NEWLINE, SIDE_WORD, SIDE_OTHER };

struct state {
    UT_hash_handle hh;
    struct state *next[PATTERN_ASCII]; /* null: not known yet */
    int8_t accepts;                    /* 1 yes, -1 no, 0 not known yet */
    int32_t count;
    uint16_t key[]; /* the side of the last character, then `count` instructions to go on at */
};

struct id_pattern {
    struct pattern_program program;
    pcre2_match_data *match_data;
    struct state *states;
    size_t cached_bytes;
    int64_t steps_left;

    /* Scratch space for one transition, with an element for each instruction. */
    uint64_t round;
    uint64_t *reached_in; /* the last round that reached the instruction */
    uint16_t *reached;
    int32_t reached_count;
    uint16_t *key;
};

struct id_pattern *id_pattern_new(struct view expression)
{
    assert(expression.data != NULL);
    struct id_pattern *pattern = memory_new_zero(1, sizeof *pattern);
    pattern->match_data = pcre2_match_data_create(1, NULL);
    if (expression.length > ID_PATTERN_LONGEST || pattern->match_data == NULL ||
        !pattern_compile(expression, &pattern->program)) {
        id_pattern_free(pattern);
        return NULL;
    }
    size_t count = (size_t)pattern->program.count;
    pattern->steps_left = FIRST_STEPS;
    pattern->reached_in = memory_new_zero(count, sizeof *pattern->reached_in);
    pattern->reached = memory_new_zero(count, sizeof *pattern->reached);
    pattern->key = memory_new_zero(count + 1, sizeof *pattern->key);
    return pattern;
}

static void clear_states(struct id_pattern *pattern)
{
    struct state *state = pattern->states;
    HASH_CLEAR(hh, pattern->states);
    while (state != NULL) {
        struct state *next = state->hh.next;
        free(state);
        state = next;
    }
    pattern->cached_bytes = 0;
}

/* The state whose key is in the scratch space. */
static struct state *find_state(struct id_pattern *pattern, int32_t count)
{
    size_t key_bytes = (size_t)(count + 1) * sizeof *pattern->key;
    struct state *state;
    HASH_FIND(hh, pattern->states, pattern->key, key_bytes, state);
    if (state == NULL) {
        state = memory_new_zero(1, sizeof *state + key_bytes);
        state->count = count;
        memcpy(state->key, pattern->key, key_bytes);
        HASH_ADD_KEYPTR(hh, pattern->states, state->key, key_bytes, state);
        pattern->cached_bytes += sizeof *state + key_bytes;
    }
    return state;
}

static int position_between(enum side before, enum side after)
{
    return (before == SIDE_NONE ? PATTERN_TEXT_START : 0) |
           (before <= SIDE_NEWLINE ? PATTERN_LINE_START : 0) |
           (after == SIDE_NONE ? PATTERN_TEXT_END : 0) |
           (after <= SIDE_NEWLINE ? PATTERN_LINE_END : 0) |
           ((before == SIDE_WORD) != (after == SIDE_WORD) ? PATTERN_WORD_BOUNDARY
                                                          : PATTERN_NO_WORD_BOUNDARY);
}

static void reach(struct id_pattern *pattern, int32_t index)
{
    assert(index >= 0 && index < pattern->program.count);
    if (pattern->reached_in[index] != pattern->round) {
        pattern->reached_in[index] = pattern->round;
        pattern->reached[pattern->reached_count++] = (uint16_t)index;
    }
}

/* Lists the instructions that the state reaches without consuming a character. */
static void expand(struct id_pattern *pattern, const struct state *state, enum side after)
{
    int position = position_between((enum side)state->key[0], after);
    pattern->round++;
    pattern->reached_count = 0;
    for (int32_t i = 1; i <= state->count; i++) {
        reach(pattern, state->key[i]);
    }
    for (int32_t i = 0; i < pattern->reached_count; i++) {
        int32_t index = pattern->reached[i];
        struct pattern_instruction at = pattern->program.instructions[index];
        if (at.operation == PATTERN_JUMP || at.operation == PATTERN_FORK) {
            reach(pattern, index + at.argument);
        }
        if (at.operation == PATTERN_FORK ||
            (at.operation == PATTERN_ASSERT && (position & at.argument) != 0)) {
            reach(pattern, index + 1);
        }
    }
    pattern->steps_left -= pattern->reached_count;
}

static bool is_in_class(struct id_pattern *pattern, struct pattern_class *class,
                        struct view character)
{
    int8_t uncached = 0;
    int8_t *result = character.length == 1 ? &class->ascii[*character.data] : &uncached;
    if (*result == 0) {
        size_t bytes = 0;
        (void)pcre2_pattern_info(class->code, PCRE2_INFO_SIZE, &bytes);
        pattern->steps_left -= (int64_t)bytes / 8; /* PCRE2 searches a class from its start */
        int found = pcre2_match(class->code, character.data, character.length, 0, 0,
                                pattern->match_data, NULL);
        *result = found >= 0 ? 1 : -1;
    }
    return *result > 0;
}

/* The state after one valid character. It may free all other states. */
static struct state *advance(struct id_pattern *pattern, struct state *state, struct view character)
{
    uint8_t first = *character.data;
    enum side side = first == '\n'                                               ? SIDE_NEWLINE
                     : first == '_' || (first < PATTERN_ASCII && isalnum(first)) ? SIDE_WORD
                                                                                 : SIDE_OTHER;
    int32_t count = 0;
    expand(pattern, state, side);
    pattern->key[0] = (uint16_t)side;
    for (int32_t i = 0; i < pattern->reached_count; i++) {
        struct pattern_instruction at = pattern->program.instructions[pattern->reached[i]];
        if ((at.operation == PATTERN_CHARACTER && at.argument == first) ||
            (at.operation == PATTERN_CLASS &&
             is_in_class(pattern, &pattern->program.classes[at.argument], character))) {
            pattern->key[++count] = (uint16_t)(pattern->reached[i] + 1);
        }
    }
    if (pattern->cached_bytes > CACHE_MAX_BYTES) {
        clear_states(pattern);
    } else if (first < PATTERN_ASCII) {
        state->next[first] = find_state(pattern, count);
        return state->next[first];
    }
    return find_state(pattern, count);
}

enum status id_pattern_match(struct id_pattern *pattern, struct view id)
{
    assert(id.data != NULL);
    pattern->steps_left += STEPS_PER_BYTE * (int64_t)id.length;
    pattern->key[0] = SIDE_NONE;
    pattern->key[1] = 0;
    struct state *state = find_state(pattern, 1);
    for (size_t at = 0; at < id.length && state->count > 0;) {
        if (id.data[at] < PATTERN_ASCII && state->next[id.data[at]] != NULL) {
            state = state->next[id.data[at++]];
            continue;
        }
        if (pattern->steps_left < 0) {
            return STATUS_LIMIT;
        }
        size_t length = utf8_character_length(id.data + at, id.length - at);
        state = advance(pattern, state,
                        length > 0 ? view_slice(id, at, length) : VIEW_LITERAL(UTF8_REPLACEMENT));
        at += length > 0 ? length : 1;
    }
    if (state->accepts == 0) {
        expand(pattern, state, SIDE_NONE);
        state->accepts = pattern->reached_in[pattern->program.count - 1] == pattern->round ? 1 : -1;
    }
    return state->accepts > 0 ? STATUS_OK : STATUS_NOT_FOUND;
}

void id_pattern_free(struct id_pattern *pattern)
{
    if (pattern != NULL) {
        clear_states(pattern);
        pattern_program_free(&pattern->program);
        pcre2_match_data_free(pattern->match_data);
        free(pattern->reached_in);
        free(pattern->reached);
        free(pattern->key);
        free(pattern);
    }
}
