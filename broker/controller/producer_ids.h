/* Gaps in the sequence of producer ids. After a promotion, a restore or a takeover, running
 * producers may hold ids that this cluster has not issued. A new producer with such an id would
 * have its records dropped as duplicates, so the cluster continues far above them.
 *
 * A gap has 2^33 ids and a random number of up to 2^38 more. Two clusters that each issue a
 * million ids after a gap overlap with a probability below 10^-5. Shards drop their blocks from
 * before a gap. */
#ifndef OTTLA_BROKER_CONTROLLER_PRODUCER_IDS_H
#define OTTLA_BROKER_CONTROLLER_PRODUCER_IDS_H

#include <stdbool.h>
#include <stdint.h>

struct record_list;

/* Adds the record that continues 2^33 ids above `next_id`, and a random distance of up to 2^38
 * more. Two clusters that continue from the same state therefore get different ids too. */
void producer_ids_skip(struct record_list *records, int64_t next_id);

/* Whether the id lies before a gap, in a cluster whose next block starts at `next_id`. Such an id
 * is not issued any more. */
bool producer_id_is_before_gap(int64_t id, int64_t next_id);

#endif
