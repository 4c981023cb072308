/* The copy has the roster's format, without requests and process tokens, and with the origin. */
#include "cli/container/zookeeper/member.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/file_whole.h"

static const char *const origin_names[] = {"", "founder", "joiner", "single"};

struct member *member_new(void)
{
    struct member *member = memory_new_zero(1, sizeof *member);
    atomic_init(&member->references, 1);
    array_arena_init(&member->arena);
    member->session.socket.fd = -1;
    return member;
}

void member_release(struct member *member)
{
    if (member == NULL || atomic_fetch_sub(&member->references, 1) > 1) {
        return;
    }
    zookeeper_close(&member->session);
    arena_free(&member->arena);
    free(member->copy);
    free(member);
}

bool member_load(struct member *member)
{
    struct buffer text = {0};
    struct roster known = {.origin = ""};
    assert(member->origin == MEMBER_NEW);
    enum status status = file_read_whole(member->path, ROSTER_MAX_BYTES, &text);
    if (status == STATUS_NOT_FOUND) {
        return true;
    }
    bool is_read = status == STATUS_OK && roster_parse(&member->arena, buffer_view(&text), &known);
    for (int i = MEMBER_FOUNDER; i <= MEMBER_SINGLE && is_read; i++) {
        member->origin =
            strcmp(known.origin, origin_names[i]) == 0 ? (enum member_origin)i : member->origin;
    }
    if (member->origin != MEMBER_NEW) {
        member->copy = view_copy_text(buffer_view(&text));
    } else {
        log_error(MEMBER_LOG, "Cannot read %s. Replace it with the file of another broker.",
                  member->path);
    }
    buffer_free(&text);
    return member->origin != MEMBER_NEW;
}

struct roster member_known(const struct member *member, struct arena *arena)
{
    struct roster known;
    /* Only an own host name that no other node could dial makes the text invalid. */
    if (!roster_parse(arena, view_text(member->copy), &known)) {
        known.brokers.count = 0;
    }
    return known;
}

bool member_remember(struct member *member, struct arena *arena, const struct roster *roster)
{
    struct roster known = {roster->cluster_id, roster->created_ms,
                           .origin = origin_names[member->origin]};
    assert(member->origin != MEMBER_NEW);
    EACH(broker, roster->brokers) {
        if (broker->state == ROSTER_MEMBER || member->origin == MEMBER_SINGLE) {
            *ARRAY_PUSH(arena, known.brokers) = *broker;
            known.brokers.items[known.brokers.count - 1].process = "";
        }
    }
    const char *text = roster_format(arena, &known);
    if (member->copy != NULL && strcmp(member->copy, text) == 0) {
        return false;
    }
    free(member->copy);
    member->copy = memory_copy_text(text);
    return true;
}

bool member_store(const struct member *member)
{
    enum status status = file_replace(member->path, view_text(member->copy), true);
    if (status != STATUS_OK) {
        log_error(MEMBER_LOG, "Cannot write %s: %s.", member->path, status_text(status));
    }
    return status == STATUS_OK;
}

void member_replace_cluster(struct roster *roster, const char *cluster_id, int64_t created_ms)
{
    int32_t kept = 0;
    EACH(broker, roster->brokers) {
        if (broker->state != ROSTER_MEMBER) {
            broker->state = ROSTER_WAITING;
            roster->brokers.items[kept++] = *broker;
        }
    }
    roster->brokers.count = kept;
    roster->cluster_id = cluster_id;
    roster->created_ms = created_ms;
}

/* An entry with this broker's id and address is from its former data directory. */
static bool has_other_member(const struct member *member, const struct roster *roster)
{
    const struct roster_broker *same = roster_find(roster, member->self.id);
    return roster_members(roster, member->self.id) > 0 ||
           (same != NULL && same->state == ROSTER_MEMBER &&
            strcmp(same->endpoints.items[0], member->self.endpoints.items[0]) != 0);
}

/* Of two clusters the older one stays, because it is the more likely to have data. */
static bool adopt(const struct member *member, struct arena *arena, const struct roster *known,
                  struct roster *roster)
{
    bool is_older = known->created_ms != roster->created_ms
                        ? known->created_ms < roster->created_ms
                        : strcmp(known->cluster_id, roster->cluster_id) < 0;
    if (has_other_member(member, roster) && (!is_older || member->origin == MEMBER_SINGLE)) {
        return false;
    }
    member_replace_cluster(roster, known->cluster_id, known->created_ms);
    EACH(broker, known->brokers) {
        if (broker->state == ROSTER_MEMBER && roster_find(roster, broker->id) == NULL) {
            roster_put(arena, roster, broker);
        }
    }
    return true;
}

enum member_verdict member_reconcile(const struct member *member, struct arena *arena,
                                     struct roster *roster)
{
    const struct roster known = member_known(member, arena);
    assert(member->self.state == ROSTER_MEMBER);
    bool is_changed =
        strcmp(known.cluster_id, roster->cluster_id) != 0 || known.created_ms != roster->created_ms;
    if (is_changed && !adopt(member, arena, &known, roster)) {
        return MEMBER_FOREIGN;
    }
    const struct roster_broker *own = roster_find(roster, member->self.id);
    if (own == NULL || own->state != ROSTER_MEMBER ||
        strcmp(own->process, member->self.process) != 0) {
        roster_put(arena, roster, &member->self);
        is_changed = true;
    }
    EACH(broker, roster->brokers) {
        if (broker->state == ROSTER_WAITING && member->origin != MEMBER_SINGLE) {
            broker->state = ROSTER_ADMITTED;
            is_changed = true;
        }
    }
    return is_changed ? MEMBER_CHANGED : MEMBER_AGREES;
}
