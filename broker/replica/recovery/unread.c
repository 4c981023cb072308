/* Failed reads of a replica that stays online: a leader transfers its leadership. */

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/read.h"
#include "io/clock.h"
#include "io/problems.h"

enum { HAND_OVER_EVERY_MS = 10 * 1000 };

void unread_log(struct group *group, enum status status)
{
    struct raft_event transfer = {.kind = RAFT_EVENT_TRANSFER, .node = RAFT_NO_NODE};
    uint64_t now_ms = clock_monotonic_ms();
    assert(!group_is_closed(group) && now_ms >= group->read_failed_ms);
    bool is_due =
        group->read_failed_ms == 0 || now_ms - group->read_failed_ms >= HAND_OVER_EVERY_MS;
    bool is_local = status == STATUS_IO || status == STATUS_CORRUPT;
    if (status == STATUS_IO) {
        problem_note(PROBLEM_DISK_READ, ABOUT_GROUP(group), "Reads of %s fail.",
                     GROUP_LABEL(group));
    }
    if (!is_local || !is_due || !group->leads || !group_is_replicated(group)) {
        return;
    }
    group->read_failed_ms = now_ms;
    problem_note(PROBLEM_DISK_HANDOVER, ABOUT_GROUP(group),
                 "Cannot read the log of %s; transferring its leadership to another replica.",
                 GROUP_LABEL(group));
    group_step(group, &transfer);
}

struct unread_mail {
    struct mail mail;
    uint64_t group;
    enum status status;
};

static void told(struct shard *shard, struct mail *mail)
{
    struct unread_mail *unread = container_of(mail, struct unread_mail, mail);
    struct group *group = replicas_group(shard->replicas, unread->group);
    if (group != NULL) {
        unread_log(group, unread->status);
    }
    free(unread);
}

void unread_tell(struct shard *from, uint64_t group, enum status status)
{
    struct unread_mail *unread = memory_new_zero(1, sizeof *unread);
    assert(status != STATUS_OK);
    unread->group = group;
    unread->status = status;
    unread->mail.run = told;
    shard_post(broker_shard_of(from->broker, group), &unread->mail);
}

void unread_metadata(struct group *group, enum status status)
{
    assert(group->topic == NULL && status != STATUS_OK);
    atomic_store(&group->shard->broker->metadata_is_unread, true);
    log_writer_fail(group->dir->writer, status);
}
