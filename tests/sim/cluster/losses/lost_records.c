/* Remembers each loss, and tells the models that keep records of their own. */
#include "tests/sim/cluster/losses/lost_records.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "broker/config/topic_name.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/delay/delay_store.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/growing.h"
#include "tests/sim/cluster/remote/sim_store.h"
#include "tests/sim/cluster/world.h"

struct loss {
    struct uuid topic_id;
    char topic[ADMIN_NAME_BYTES];
    bool is_tier_log;
};

static struct growing losses = {.item_bytes = sizeof(struct loss)};

void lost_records_add(const struct partition *log, int64_t offset)
{
    struct loss *loss = growing_add(&losses);
    loss->topic_id = topic_log_id(log->group);
    snprintf(loss->topic, sizeof loss->topic, "%s", topic_log_name(log->group));
    world_say("%s-%d loses its records from offset %" PRId64 " on", loss->topic, log->number,
              offset);
    if (strcmp(loss->topic, WORK_TOPIC) == 0 && log->number < MODEL_PARTITIONS) {
        model_cut(log->number, offset, client_new_serial());
    }
    loss->is_tier_log = log_role_of(log->number) == LOG_TIERS;
    if (loss->is_tier_log) {
        check_remote_cut(log);
    }
    int32_t owner = log->number & 0xffffff;
    if (loss->is_tier_log && strcmp(loss->topic, WORK_TOPIC) == 0 && owner < MODEL_PARTITIONS) {
        model_lose_below(owner, partition_log_start(group_log(log->group, owner, false)->log));
    }
}

bool lost_records_in(const char *topic)
{
    for (size_t i = 0; i < losses.count; i++) {
        if (strcmp(((const struct loss *)growing_at(&losses, i))->topic, topic) == 0) {
            return true;
        }
    }
    return false;
}

bool lost_records_in_id(struct uuid topic_id)
{
    for (size_t i = 0; i < losses.count; i++) {
        if (uuid_equal(((const struct loss *)growing_at(&losses, i))->topic_id, topic_id)) {
            return true;
        }
    }
    return false;
}

bool lost_records_in_tiers(void)
{
    for (size_t i = 0; i < losses.count; i++) {
        if (((const struct loss *)growing_at(&losses, i))->is_tier_log) {
            return true;
        }
    }
    return false;
}

bool lost_records_in_groups(void)
{
    return lost_records_in(TOPIC_CONSUMER_OFFSETS);
}

bool lost_records_in_transactions(const char *topic)
{
    return lost_records_in(topic) || lost_records_in(TOPIC_TRANSACTION_STATE) ||
           lost_records_in_groups();
}

uint64_t lost_records_count(void)
{
    return losses.count;
}

void lost_records_forget(void)
{
    growing_forget(&losses);
}
