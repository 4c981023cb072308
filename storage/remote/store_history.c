/* Each token is an object of its own, so a late write replaces nothing, and the store needs no
 * conditional writes.
 *
 * A store with versions keeps removed names in its index. So the check lists from shortly before
 * its own tokens, and lists the whole folder only if it finds no token there. */
#include "storage/remote/store_history.h"

#include <assert.h>
#include <inttypes.h>

#include "base/identity.h"

enum { NUMBER_DIGITS = 18 };
enum { OLDER_TOKENS = 2 }; /* that a listing covers, so a removal has a second try */

struct object_name history_token_name(struct history_token token)
{
    char id[UUID_TEXT_LENGTH + 1];
    assert(token.number >= 0);
    uuid_text(token.id, id);
    return object_name("%0*" PRId64 ".%s", NUMBER_DIGITS, token.number, id);
}

struct history_token history_token_parse(struct view text)
{
    struct history_token token = {0};
    bool is_valid =
        text.length == NUMBER_DIGITS + 1 + UUID_TEXT_LENGTH && text.data[NUMBER_DIGITS] == '.' &&
        uuid_parse(view_slice(text, NUMBER_DIGITS + 1, UUID_TEXT_LENGTH), &token.id) == STATUS_OK;
    for (int i = 0; i < NUMBER_DIGITS && is_valid; i++) {
        is_valid = text.data[i] >= '0' && text.data[i] <= '9';
        token.number = token.number * 10 + (text.data[i] - '0');
    }
    return is_valid && token.number > 0 ? token : (struct history_token){0};
}

bool history_token_equal(struct history_token a, struct history_token b)
{
    return a.number == b.number && (a.number == 0 || identity_of_uuid(a.id, b.id) == IDENTITY_SAME);
}

enum store_state store_history_compare(const struct store_history *own, struct history_token newest)
{
    if (history_token_equal(own->current, newest) || history_token_equal(own->previous, newest)) {
        return STORE_SAME;
    }
    return newest.number < own->previous.number ? STORE_OLDER : STORE_FORKED;
}

/* Lists the names from the cursor on, or all of them if no token is among those. */
static enum status list_recent(struct object_store *store, const char *history,
                               struct history_cursor *cursor, struct buffer *names,
                               struct store_error *error)
{
    if (cursor == NULL || cursor->number <= OLDER_TOKENS) {
        return object_list(store, history, names, error);
    }
    const struct object_name first =
        object_name("%0*" PRId64, NUMBER_DIGITS, cursor->number - OLDER_TOKENS);
    struct object_listing listing = {names, first.text, .bookmark = &cursor->bookmark,
                                     .is_tail = true};
    enum status status = object_list_part(store, history, &listing, error);
    EACH_OBJECT(name, names) {
        if (status == STATUS_OK && history_token_parse(view_text(name)).number > 0) {
            return STATUS_OK;
        }
    }
    cursor->bookmark.length = 0; /* the store may have rejected it */
    names->length = 0;
    return status == STATUS_OK ? object_list(store, history, names, error) : status;
}

enum status store_history_sync(struct object_store *store, const char *folder,
                               struct history_cursor *cursor, struct history_token added,
                               struct history_token *newest, struct store_error *error)
{
    const struct object_name history = object_name("%s" LAYOUT_HISTORY, folder);
    struct buffer names = {0};
    enum status status = STATUS_OK;
    if (added.number > 0) {
        status = object_put(store,
                            object_name("%s%s", history.text, history_token_name(added).text).text,
                            LAYOUT_NO_CONTENT, error);
    }
    status = status == STATUS_OK ? list_recent(store, history.text, cursor, &names, error) : status;
    bool removes = status == STATUS_OK; /* old tokens do no harm, so a failure is no error */
    *newest = added;
    EACH_OBJECT(name, &names) {
        struct history_token token = history_token_parse(view_text(name));
        struct store_error unused;
        if (token.number > newest->number) {
            *newest = token;
        } else if (token.number == newest->number && !history_token_equal(token, *newest)) {
            newest->id = (struct uuid){0};
        } else if (removes && token.number > 0 && token.number < added.number - 1) {
            removes = object_remove(store, object_name("%s%s", history.text, name).text, &unused) ==
                      STATUS_OK;
        }
    }
    buffer_free(&names);
    return status;
}
