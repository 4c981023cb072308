/* The list of losses. Its array and the text of its last item are allocated together, so that
 * omitted losses are counted without further memory. */
#include "base/losses.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

struct storage {
    struct view items[LOSSES_MAX + 1];
    char summary[64];
};

/* The whole list if the arena has no room for one. */
static struct view unlisted = {(const uint8_t *)"The losses cannot be listed.", 28};

__attribute__((format(printf, 2, 0))) static struct view
format_loss(struct arena *arena, const char *format, va_list arguments)
{
    char text[LOSS_MAX_BYTES + 2];
    int length = vsnprintf(text, sizeof text, format, arguments);
    if (length > LOSS_MAX_BYTES) {
        length = LOSS_MAX_BYTES;
        while (length > 0 && (text[length] & 0xc0) == 0x80) { /* inside a UTF-8 character */
            length--;
        }
    }
    return length < 0 ? VIEW_NULL : arena_format(arena, "%.*s", length, text);
}

void losses_add(struct losses *losses, const char *format, ...)
{
    assert(losses->arena != NULL && losses->count <= LOSSES_MAX + 1);
    if (losses->items == NULL) {
        losses->items = arena_take(losses->arena, 1, sizeof(struct storage));
    }
    if (losses->items == NULL || losses->items == &unlisted) {
        *losses = (struct losses){losses->arena, &unlisted, 1, losses->omitted + 1};
        return;
    }
    struct view text = VIEW_NULL;
    if (losses->omitted == 0 && losses->count < LOSSES_MAX) {
        va_list arguments;
        va_start(arguments, format);
        text = format_loss(losses->arena, format, arguments);
        va_end(arguments);
    }
    losses->count += losses->omitted == 0;
    if (text.data == NULL) {
        struct storage *storage = (struct storage *)losses->items;
        snprintf(storage->summary, sizeof storage->summary, "Further losses: %" PRId64 ".",
                 ++losses->omitted);
        text = view_text(storage->summary);
    }
    losses->items[losses->count - 1] = text;
}

void losses_append(struct losses *losses, const struct losses *more)
{
    for (int32_t i = 0; i < more->count - (more->omitted > 0); i++) {
        losses_add(losses, "%.*s", VIEW_PRINT(more->items[i]));
    }
    for (int64_t i = 0; i < more->omitted; i++) {
        losses_add(losses, "A further loss cannot be listed.");
    }
}
