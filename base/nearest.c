/* The distance counts insertions, deletions, replacements and swaps of neighbours. It ignores the
 * case of ASCII letters. */
#include "base/nearest.h"

#include <ctype.h>

#include "base/min_max.h"

enum { MAX_BYTES = 128, MAX_EDITS = 3, MIN_START_BYTES = 3 };

static bool is_same(uint8_t a, uint8_t b)
{
    return tolower(a) == tolower(b);
}

static size_t distance(struct view a, struct view b)
{
    uint8_t rows[3][MAX_BYTES + 1];
    for (size_t i = 0; i <= a.length; i++) {
        uint8_t *row = rows[i % 3];
        const uint8_t *above = rows[(i + 2) % 3];
        for (size_t k = 0; k <= b.length; k++) {
            uint64_t edits = i + k;
            if (i > 0 && k > 0) {
                edits = min_u64(above[k - 1] + !is_same(a.data[i - 1], b.data[k - 1]),
                                min_u64(above[k], row[k - 1]) + 1);
            }
            if (i > 1 && k > 1 && is_same(a.data[i - 1], b.data[k - 2]) &&
                is_same(a.data[i - 2], b.data[k - 1])) {
                edits = min_u64(edits, rows[(i + 1) % 3][k - 2] + 1U);
            }
            row[k] = (uint8_t)edits;
        }
    }
    return rows[a.length % 3][b.length];
}

static bool is_start_of(struct view start, struct view whole)
{
    return start.length >= MIN_START_BYTES && start.length < whole.length &&
           view_starts_with(whole, start) &&
           (whole.data[start.length] == '.' || whole.data[start.length] == '-');
}

void nearest_offer(struct nearest *nearest, struct view candidate)
{
    const struct view word = nearest->word;
    size_t longer = max_u64(word.length, candidate.length);
    size_t gap = longer - min_u64(word.length, candidate.length);
    size_t allowed = min_u64(longer / 4, MAX_EDITS);
    size_t cost = gap <= allowed && longer <= MAX_BYTES ? distance(word, candidate) : SIZE_MAX;
    if (cost > allowed) {
        bool is_near = is_start_of(word, candidate) || is_start_of(candidate, word);
        cost = is_near ? MAX_EDITS + gap : SIZE_MAX;
    }
    if (cost != SIZE_MAX && (nearest->best.data == NULL || cost < nearest->cost)) {
        nearest->best = candidate;
        nearest->cost = cost;
    }
}
