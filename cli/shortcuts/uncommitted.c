/* A read_uncommitted Fetch lists no aborted transactions, so this follows their markers. */
#include "cli/shortcuts/uncommitted.h"

#include <inttypes.h>
#include <string.h>

#include "cli/command/command.h"

#define REMEDY " --read-committed leaves such records out."

enum { MAX_OPEN = 4096, TOPIC_BYTES = 256 };

struct open_transaction {
    int64_t producer_id;
    int64_t first_offset;
    int32_t partition;
    char topic[TOPIC_BYTES];
};

static size_t count_of(const struct uncommitted *watch)
{
    return watch->open.length / sizeof(struct open_transaction);
}

static struct open_transaction *find(const struct uncommitted *watch, const struct consumed *one)
{
    struct open_transaction *all = (struct open_transaction *)watch->open.data;
    for (size_t i = count_of(watch); i-- > 0;) {
        if (all[i].producer_id == one->batch->producer_id && all[i].partition == one->partition &&
            strcmp(all[i].topic, one->topic) == 0) {
            return &all[i];
        }
    }
    return NULL;
}

static void tell_open(struct uncommitted *watch, const struct open_transaction *open)
{
    if (!watch->has_told_open) {
        watch->has_told_open = true;
        command_error("WARN Offset %" PRId64 " of %s-%d is in a transaction that may be open or "
                      "aborted." REMEDY,
                      open->first_offset, open->topic, open->partition);
    }
}

/* A marker's key has a version and a type of two bytes each. */
static bool is_abort(const struct record *marker)
{
    return marker->key.length >= 4 && marker->key.data[2] == 0 && marker->key.data[3] == 0;
}

static void end(struct uncommitted *watch, struct open_transaction *open, bool is_aborted)
{
    if (is_aborted) {
        watch->has_told_aborted = true;
        command_error("WARN Offset %" PRId64 " of %s-%d is in an aborted transaction." REMEDY,
                      open->first_offset, open->topic, open->partition);
    }
    watch->open.length -= sizeof *open;
    memmove(open, watch->open.data + watch->open.length, sizeof *open);
}

void uncommitted_note(struct uncommitted *watch, const struct consumed *consumed)
{
    if (watch->has_told_aborted || !batch_has(consumed->batch, BATCH_TRANSACTIONAL)) {
        return;
    }
    struct open_transaction *open = find(watch, consumed);
    bool is_marker = batch_has(consumed->batch, BATCH_CONTROL);
    if (open != NULL && is_marker) {
        end(watch, open, is_abort(&consumed->record));
    } else if (open == NULL && !is_marker) {
        struct open_transaction added = {consumed->batch->producer_id, consumed->record.offset,
                                         consumed->partition};
        snprintf(added.topic, sizeof added.topic, "%s", consumed->topic);
        if (!consumed->is_stable || count_of(watch) == MAX_OPEN) {
            tell_open(watch, &added);
        }
        if (count_of(watch) < MAX_OPEN) {
            buffer_append(&watch->open, &added, sizeof added);
        }
    }
}

void uncommitted_finish(struct uncommitted *watch)
{
    if (count_of(watch) > 0 && !watch->has_told_aborted) {
        tell_open(watch, (const struct open_transaction *)watch->open.data);
    }
    buffer_free(&watch->open);
}
