/* Draws the choices of choice_table.c, and finds the pairs of values that no seed has. */
#include "tests/sim/cluster/choices.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "protocol/crc32c.h"
#include "tests/sim/cluster/choice_table.h"
#include "tests/sim/cluster/world.h"

enum { SLOTS = CHOICE_COUNT * CHOICE_MAX_VALUES, MAX_OPTIONS_BYTES = 1024 };

static int places[CHOICE_COUNT]; /* of the drawn values in their rows */
static bool is_forced[CHOICE_COUNT];
static bool is_ruled_out[CHOICE_COUNT][CHOICE_MAX_VALUES]; /* by the forced ones, indirectly */
static char forced_options[MAX_OPTIONS_BYTES];

static uint64_t draw(uint64_t seed, const char *name, uint64_t bound)
{
    return world_mix(world_mix(seed) + crc32c(view_text(name))) % bound;
}

bool choices_chance(uint64_t seed, const char *name, uint64_t once_in)
{
    return draw(seed, name, once_in) == 0;
}

static struct choice_value value_at(enum choice choice, int place)
{
    return (struct choice_value){choice, choice_rows[choice].values[place].value};
}

int chosen(enum choice choice)
{
    return value_at(choice, places[choice]).value;
}

static bool is_same(struct choice_value a, struct choice_value b)
{
    return a.choice == b.choice && a.value == b.value;
}

static bool exclude_each_other(struct choice_value a, struct choice_value b)
{
    bool found = a.choice == b.choice && a.value != b.value;
    for (const struct choice_exclusion *at = choice_exclusions; at->reason != NULL; at++) {
        found |= is_same(at->first, a) && is_same(at->second, b);
        found |= is_same(at->first, b) && is_same(at->second, a);
    }
    return found;
}

/* Whether the forced choices, and those before `undrawn`, leave this value open. */
static bool is_open(struct choice_value value, enum choice undrawn)
{
    bool fits = true;
    for (enum choice other = CHOICE_NONE + 1; other < CHOICE_COUNT && fits; other++) {
        bool is_fixed = other < undrawn || is_forced[other];
        fits = !is_fixed || !exclude_each_other(value, value_at(other, places[other]));
    }
    return fits;
}

/* Whether the two leave some choice without a value, with the help of the forced ones. */
static bool cannot_meet(struct choice_value a, struct choice_value b)
{
    bool has_value = true;
    for (enum choice choice = CHOICE_NONE + 1; choice < CHOICE_COUNT && has_value; choice++) {
        has_value = false;
        for (int i = 0; i < CHOICE_MAX_VALUES && !has_value; i++) {
            struct choice_value value = value_at(choice, i);
            has_value = choice_rows[choice].values[i].weight > 0 && is_open(value, CHOICE_NONE) &&
                        !exclude_each_other(value, a) && !exclude_each_other(value, b);
        }
    }
    return !has_value;
}

static int draw_place(uint64_t seed, enum choice choice)
{
    const struct choice_row *row = &choice_rows[choice];
    unsigned ends[CHOICE_MAX_VALUES];
    unsigned sum = 0;
    for (int i = 0; i < CHOICE_MAX_VALUES; i++) {
        bool is_possible = row->values[i].weight > 0 && is_open(value_at(choice, i), choice) &&
                           !is_ruled_out[choice][i];
        sum += is_possible ? row->values[i].weight : 0;
        ends[i] = sum;
    }
    world_require(sum > 0, "the other choices exclude every value of %s", row->name);
    uint64_t number = draw(seed, row->name, sum);
    int place = 0;
    while (number >= ends[place]) {
        place++;
    }
    return place;
}

void choices_draw(uint64_t seed)
{
    for (enum choice choice = CHOICE_NONE + 1; choice < CHOICE_COUNT; choice++) {
        assert(choice_rows[choice].name != NULL);
        places[choice] = draw_place(seed, choice);
    }
}

static void rule_out(void)
{
    for (enum choice choice = CHOICE_NONE + 1; choice < CHOICE_COUNT; choice++) {
        for (int i = 0; i < CHOICE_MAX_VALUES; i++) {
            is_ruled_out[choice][i] = cannot_meet(value_at(choice, i), value_at(choice, i));
        }
    }
}

bool choices_force(const char *text)
{
    for (int slot = CHOICE_MAX_VALUES; slot < SLOTS; slot++) {
        enum choice choice = slot / CHOICE_MAX_VALUES;
        int place = slot % CHOICE_MAX_VALUES;
        const struct choice_row *row = &choice_rows[choice];
        char full[80];
        snprintf(full, sizeof full, "%s=%d", row->name, row->values[place].value);
        bool is_named = strcmp(text, full) == 0 ||
                        (strcmp(text, row->name) == 0 && row->values[place].value == 1);
        if (is_named && row->values[place].weight > 0 &&
            is_open(value_at(choice, place), CHOICE_NONE)) {
            size_t length = strlen(forced_options);
            snprintf(forced_options + length, sizeof forced_options - length, "--%s ", text);
            is_forced[choice] = true;
            places[choice] = place;
            rule_out();
            return true;
        }
    }
    return false;
}

const char *choices_forced_options(void)
{
    return forced_options;
}

static bool has_effect(enum choice choice)
{
    struct choice_value needs = choice_rows[choice].needs;
    return needs.choice == CHOICE_NONE ||
           (chosen(needs.choice) == needs.value && has_effect(needs.choice));
}

void choices_tell(void)
{
    for (enum choice choice = CHOICE_NONE + 1; choice < CHOICE_COUNT; choice++) {
        if (has_effect(choice)) {
            fprintf(stderr, "%s=%d ", choice_rows[choice].name, chosen(choice));
        }
    }
    fprintf(stderr, "\n");
}

/* Whether the table or an option keeps the two apart, or apart from what they need. */
static bool have_reason(struct choice_value a, struct choice_value b)
{
    for (; a.choice != CHOICE_NONE; a = choice_rows[a.choice].needs) {
        struct choice_value other = b;
        for (; other.choice != CHOICE_NONE; other = choice_rows[other.choice].needs) {
            if (cannot_meet(a, other)) {
                return true;
            }
        }
    }
    return false;
}

static void note_pairs(bool (*met)[SLOTS])
{
    int slots[CHOICE_COUNT];
    int count = 0;
    for (enum choice choice = CHOICE_NONE + 1; choice < CHOICE_COUNT; choice++) {
        if (has_effect(choice)) {
            slots[count++] = (int)choice * CHOICE_MAX_VALUES + places[choice];
        }
    }
    for (int i = 0; i < count; i++) {
        for (int k = i + 1; k < count; k++) {
            met[slots[i]][slots[k]] = true;
        }
    }
}

static bool value_in(int slot, struct choice_value *out)
{
    *out = value_at(slot / CHOICE_MAX_VALUES, slot % CHOICE_MAX_VALUES);
    return choice_rows[out->choice].values[slot % CHOICE_MAX_VALUES].weight > 0;
}

size_t choices_report_unmet(uint64_t first_seed, uint64_t count, size_t max_printed)
{
    bool (*met)[SLOTS] = memory_new_zero(SLOTS, sizeof *met);
    size_t unmet = 0;
    for (uint64_t i = 0; i < count; i++) {
        choices_draw(first_seed + i);
        note_pairs(met);
    }
    for (int i = 0; i < SLOTS; i++) {
        struct choice_value a;
        struct choice_value b;
        for (int k = i + 1; k < SLOTS && value_in(i, &a); k++) {
            if (value_in(k, &b) && !met[i][k] && !have_reason(a, b) && unmet++ < max_printed) {
                printf("never together: %s=%d and %s=%d\n", choice_rows[a.choice].name, a.value,
                       choice_rows[b.choice].name, b.value);
            }
        }
    }
    free(met);
    return unmet;
}
