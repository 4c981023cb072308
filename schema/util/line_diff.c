/* The longest common subsequence of the lines between the common start and the common end. If its
 * table would be too large, those lines count as replaced. */
#include "schema/util/line_diff.h"

#include <assert.h>
#include <string.h>

enum { CELLS_MAX = 4000000 };

static struct vector lines_of(struct task *task, const char *text)
{
    struct vector lines = {0};
    for (size_t length; *text != 0; text += length + (text[length] != 0)) {
        length = strcspn(text, "\n");
        vector_add(task, &lines, task_copy(task, text, length));
    }
    return lines;
}

static void add_line(struct task *task, struct vector *out, char mark, const char *line)
{
    assert(line != NULL);
    vector_add(task, out, task_format(task, "%c%s", mark, line));
}

static void align(struct task *task, struct vector old, struct vector now, int head,
                  struct vector *out)
{
    size_t rows = (size_t)(old.count - head);
    size_t columns = (size_t)(now.count - head);
    size_t width = columns + 1;
    assert(head <= old.count && head <= now.count);
    uint16_t *common =
        rows * columns <= CELLS_MAX ? task_take(task, (rows + 1) * width, sizeof *common) : NULL;
    for (size_t i = common != NULL ? rows : 0; i-- > 0;) {
        for (size_t j = columns; j-- > 0;) {
            uint16_t *cell = &common[i * width + j];
            *cell = same_text(old.items[head + i], now.items[head + j])
                        ? (uint16_t)(cell[width + 1] + 1)
                    : cell[width] > cell[1] ? cell[width]
                                            : cell[1];
        }
    }
    for (size_t i = 0, j = 0; i < rows || j < columns;) {
        if (i < rows && j < columns && same_text(old.items[head + i], now.items[head + j])) {
            add_line(task, out, ' ', old.items[head + i++]);
            j++;
        } else if (i < rows && (j == columns || common == NULL ||
                                common[(i + 1) * width + j] >= common[i * width + j + 1])) {
            add_line(task, out, '-', old.items[head + i++]);
        } else {
            add_line(task, out, '+', now.items[head + j++]);
        }
    }
}

struct vector line_diff(struct task *task, const char *before, const char *after)
{
    struct vector old = lines_of(task, before);
    struct vector now = lines_of(task, after);
    struct vector out = {0};
    int total = now.count;
    while (out.count < old.count && out.count < now.count &&
           same_text(old.items[out.count], now.items[out.count])) {
        add_line(task, &out, ' ', now.items[out.count]);
    }
    while (out.count < old.count && out.count < now.count &&
           same_text(old.items[old.count - 1], now.items[now.count - 1])) {
        old.count--;
        now.count--;
    }
    align(task, old, now, out.count, &out);
    for (int i = now.count; i < total; i++) {
        add_line(task, &out, ' ', now.items[i]);
    }
    return out;
}
