/* The metadata is a list such as "again:120,3-5,9". */
#include "client/admin/replay_ledger.h"

#include <inttypes.h>
#include <string.h>

#include "base/min_max.h"
#include "protocol/replay_group.h"

#define AGAIN "again:"

/* The default of offset.metadata.max.bytes is 4096. */
enum { METADATA_MAX_BYTES = 4000, RANGE_MAX_BYTES = 40, GROUPS_MAX = 1000 };

struct ledger_group {
    const char *source; /* both may be null */
    const char *group;
    const char *id;
    struct {
        struct replay_mark *items;
        int32_t count;
    } marks; /* sorted */
};

/* A topic's name has neither separator. */
const char *replay_ledger_group(const struct replay_ledger *ledger, const char *source,
                                const char *group)
{
    return text_format(ledger->arena, REPLAY_GROUP_PREFIX "%s%s%s%s%s", ledger->topic,
                       source != NULL ? "/" : "", source != NULL ? source : "",
                       group != NULL ? ":" : "", group != NULL ? group : "");
}

static bool decode(struct arena *arena, const char *metadata, struct replay_mark *mark)
{
    struct strings parts = text_split(arena, metadata != NULL ? metadata : "", ',');
    int64_t min = 0;
    EACH(part, parts) {
        const char *first = *part;
        const char *last = *part;
        struct offset_range range;
        if (text_starts_with(*part, AGAIN) &&
            text_to_int64(*part + strlen(AGAIN), 0, INT64_MAX, &mark->again_end)) {
            continue;
        }
        if ((strchr(*part, '-') != NULL && !text_cut(arena, *part, '-', &first, &last)) ||
            !text_to_int64(first, min, INT64_MAX - 1, &range.first) ||
            !text_to_int64(last, range.first, INT64_MAX - 1, &range.last)) {
            return false;
        }
        *ARRAY_PUSH(arena, mark->exceptions) = range;
        min = range.last + 1;
    }
    return true;
}

static bool load(struct replay_ledger *ledger, struct ledger_group *group)
{
    struct client *client = ledger->client;
    struct partition_offsets offsets;
    if (!admin_committed_offsets(client, ledger->arena, group->id, &offsets)) {
        return client_failure(client).code == KAFKA_GROUP_AUTHORIZATION_FAILED &&
               failure_set(client_last_failure(client), KAFKA_GROUP_AUTHORIZATION_FAILED,
                           "A replay needs Read on the groups that start with " REPLAY_GROUP_PREFIX
                           "%s, which say what was replayed.",
                           ledger->topic);
    }
    EACH(offset, offsets) {
        struct replay_mark *mark = ARRAY_PUSH(ledger->arena, group->marks);
        *mark = (struct replay_mark){offset->key, offset->offset};
        if (!decode(ledger->arena, offset->metadata, mark)) {
            return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                               "The offsets of group %s are not those of a replay. Delete it.",
                               text_printable(ledger->arena, view_text(group->id)));
        }
    }
    return true;
}

static bool is_same_name(const char *name, struct view other)
{
    return name == NULL ? other.data == NULL : view_is(other, name);
}

/* Null after a failure. */
static const struct ledger_group *find_group(struct replay_ledger *ledger, struct view source,
                                             struct view group)
{
    EACH(known, ledger->groups) {
        if (is_same_name(known->source, source) && is_same_name(known->group, group)) {
            return known;
        }
    }
    struct ledger_group added = {text_or_null(ledger->arena, source),
                                 text_or_null(ledger->arena, group)};
    added.id = replay_ledger_group(ledger, added.source, added.group);
    if (ledger->groups.count == GROUPS_MAX) {
        failure_set(client_last_failure(ledger->client), FAILURE_ARGUMENT,
                    "The dead letters name too many sources and groups. Choose one of each.");
        return NULL;
    }
    if (!load(ledger, &added)) {
        return NULL;
    }
    struct ledger_group *stored = ARRAY_PUSH(ledger->arena, ledger->groups);
    *stored = added;
    return stored;
}

bool replay_ledger_read(struct replay_ledger *ledger, struct view source, struct view group,
                        int32_t partition, struct replay_mark *mark)
{
    const struct topic_partition key = {ledger->topic, partition};
    const struct ledger_group *found = find_group(ledger, source, group);
    const struct replay_mark *stored = found != NULL ? ADMIN_FIND(found->marks, key) : NULL;
    *mark = stored != NULL ? *stored : (struct replay_mark){key};
    return found != NULL;
}

bool replay_mark_covers(struct replay_mark mark, int64_t offset)
{
    bool is_exception = false;
    EACH(range, mark.exceptions) {
        is_exception = is_exception || (offset >= range->first && offset <= range->last);
    }
    return (offset < mark.offset) != is_exception;
}

bool replay_ledger_has(struct replay_ledger *ledger, int32_t partition, int64_t offset,
                       const struct dead_letter *letter, bool *is_replayed)
{
    const struct view group = letter->group;
    bool has_group = group.length > 0 && group.length <= DEAD_LETTER_TEXT_MAX_BYTES &&
                     memchr(group.data, 0, group.length) == NULL;
    *is_replayed = false;
    for (int by_source = 0; by_source <= (letter->topic[0] != '\0'); by_source++) {
        for (int by_group = 0; by_group <= has_group && !*is_replayed; by_group++) {
            struct replay_mark mark;
            if (!replay_ledger_read(ledger, by_source ? view_text(letter->topic) : VIEW_NULL,
                                    by_group ? group : VIEW_NULL, partition, &mark)) {
                return false;
            }
            *is_replayed = replay_mark_covers(mark, offset);
        }
    }
    return true;
}

static void append_range(struct arena *arena, struct offset_ranges *ranges, int64_t first,
                         int64_t last)
{
    if (first > last) {
        return;
    }
    if (ranges->count > 0 && ranges->items[ranges->count - 1].last + 1 == first) {
        ranges->items[ranges->count - 1].last = last;
    } else {
        *ARRAY_PUSH(arena, *ranges) = (struct offset_range){first, last};
    }
}

void offset_ranges_append(struct arena *arena, struct offset_ranges *ranges, int64_t offset)
{
    append_range(arena, ranges, offset, offset);
}

/* The ranges, with `inside` in place of their part from `from` to below `end`. */
static struct offset_ranges splice(struct arena *arena, struct offset_ranges ranges, int64_t from,
                                   int64_t end, struct offset_ranges inside)
{
    struct offset_ranges result = {0};
    EACH(range, ranges) {
        append_range(arena, &result, range->first, min_i64(range->last, from - 1));
    }
    EACH(range, inside) {
        append_range(arena, &result, max_i64(range->first, from), min_i64(range->last, end - 1));
    }
    EACH(range, ranges) {
        append_range(arena, &result, max_i64(range->first, end), range->last);
    }
    return result;
}

struct replay_mark replay_mark_advance(struct arena *arena, struct replay_mark mark, int64_t offset,
                                       struct offset_ranges skipped)
{
    mark.exceptions = splice(arena, mark.exceptions, mark.offset, offset, skipped);
    mark.offset = offset;
    return mark;
}

struct replay_mark replay_mark_add(struct arena *arena, struct replay_mark mark, int64_t offset)
{
    struct offset_ranges one = {0};
    if (offset >= mark.offset) {
        offset_ranges_append(arena, &one, offset);
    }
    mark.exceptions = splice(arena, mark.exceptions, offset, offset + 1, one);
    return mark;
}

bool replay_mark_encode(struct arena *arena, struct replay_mark mark, struct reset_step *step)
{
    const struct offset_range *ranges = mark.exceptions.items;
    const char *text = "";
    int32_t left = mark.exceptions.count;
    for (; left > 0 && strlen(text) + 2 * (size_t)RANGE_MAX_BYTES < METADATA_MAX_BYTES; left--) {
        struct offset_range range = ranges[left - 1];
        text = range.first == range.last ? text_format(arena, ",%" PRId64 "%s", range.first, text)
                                         : text_format(arena, ",%" PRId64 "-%" PRId64 "%s",
                                                       range.first, range.last, text);
    }
    *step = (struct reset_step){
        mark.key, .offset = mark.offset,
        .metadata = mark.again_end > mark.offset
                        ? text_format(arena, AGAIN "%" PRId64 "%s", mark.again_end, text)
                        : text + (*text == ',')};
    return left == 0 || ranges[left - 1].last < mark.offset;
}
