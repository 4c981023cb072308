/* Flush rules in a hash table by partition group, guarded by groups_lock. Messages are counted for
 * the whole partition group, so each of its partitions is synced at least as often as in Kafka. */
#include "storage/journal/journal_flush.h"

#include <assert.h>
#include <stdlib.h>
#define HASH_FUNCTION HASH_FNV /* the default hash function trips -Wimplicit-fallthrough */
#include <uthash.h>

#include "base/memory.h"
#include "storage/journal/journal_state.h"

struct journal_flush_entry {
    uint64_t group;
    struct journal_flush_rule rule;
    uint64_t unsynced_messages;
    uint64_t last_sequence; /* of the frame with the group's latest entry */
    UT_hash_handle hh;
};

static struct journal_flush_entry *find(struct journal *journal, uint64_t group)
{
    struct journal_flush_entry *entry = NULL;
    HASH_FIND(hh, journal->flush_rules, &group, sizeof group, entry);
    return entry;
}

void journal_set_flush_rule(struct journal *journal, uint64_t group,
                            const struct journal_flush_rule *rule)
{
    assert(rule == NULL || (rule->count_messages != NULL && rule->delay_ms <= INT64_MAX));
    if (journal->settings.flush != JOURNAL_FLUSH_INTERVAL) {
        return;
    }
    pthread_mutex_lock(&journal->groups_lock);
    struct journal_flush_entry *entry = find(journal, group);
    if (rule != NULL && entry == NULL) {
        entry = memory_new_zero(1, sizeof *entry);
        entry->group = group;
        HASH_ADD(hh, journal->flush_rules, group, sizeof entry->group, entry);
    }
    if (rule != NULL) {
        entry->rule = *rule;
    } else if (entry != NULL) {
        HASH_DEL(journal->flush_rules, entry);
        free(entry);
    }
    pthread_mutex_unlock(&journal->groups_lock);
}

void journal_flush_note(struct journal *journal, const struct journal_record *record)
{
    if (journal->settings.flush != JOURNAL_FLUSH_INTERVAL || record->kind != JOURNAL_ENTRY) {
        return;
    }
    pthread_mutex_lock(&journal->groups_lock);
    struct journal_flush_entry *entry = find(journal, record->group);
    if (entry != NULL) {
        assert(journal->frame.sequence > journal->synced);
        if (entry->last_sequence <= journal->synced) {
            entry->unsynced_messages = 0;
        }
        entry->last_sequence = journal->frame.sequence;
        entry->unsynced_messages += entry->rule.count_messages(record);
        bool is_due = entry->unsynced_messages >= entry->rule.messages;
        uint64_t due_ms = journal->now_ms + (is_due ? 0 : entry->rule.delay_ms);
        journal->sync_due_ms = due_ms < journal->sync_due_ms ? due_ms : journal->sync_due_ms;
    }
    pthread_mutex_unlock(&journal->groups_lock);
}

void journal_flush_free(struct journal *journal)
{
    struct journal_flush_entry *entry = journal->flush_rules;
    HASH_CLEAR(hh, journal->flush_rules);
    while (entry != NULL) {
        struct journal_flush_entry *next = entry->hh.next;
        free(entry);
        entry = next;
    }
}
