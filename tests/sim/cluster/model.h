/* What clients know for certain, and what they saw: for every partition of the topics that
 * producers write to, which record is at which offset.
 *
 * A record has a serial number of its own (its value). Acknowledged or read once, it stays at its
 * offset and at no other, unless the log is cut (losses/lost_records.h).
 */
#ifndef OTTLA_TESTS_SIM_CLUSTER_MODEL_H
#define OTTLA_TESTS_SIM_CLUSTER_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { MODEL_PARTITIONS = 4 };

/* Nothing was written yet; and forgets it again. */
void model_start(void);
void model_end(void);

/* A producer was told that its record is at this offset. */
void model_acked(int partition, int64_t offset, uint64_t serial);

/* A consumer read this record there. */
void model_read(int partition, int64_t offset, uint64_t serial);

/* The partition has lost its records from this offset on. Those with a serial number below
 * `next_serial` may be reported there still, or be written again. */
void model_cut(int partition, int64_t offset, uint64_t next_serial);

/* The list of the remote segments is lost, and with it the records that are no longer local. */
void model_lose_below(int partition, int64_t offset);
int64_t model_first_kept(int partition);

/* How often that has happened. */
size_t model_cut_count(int partition);

/* The lowest offset of the cuts after the first `skipped` ones; INT64_MAX if there is none. */
int64_t model_cut_offset(int partition, size_t skipped);

/* After the latest cut, a batch from before it has committed, and ends at this offset. */
void model_append_older(int partition, int64_t end);

/* The lowest offset of a new record after the cuts with the numbers from `from` to below `to`. */
int64_t model_first_new(int partition, size_t from, size_t to);

/* A new batch is committed, so the cuts so far have given an offset to a second record. */
void model_append(int partition);
size_t model_reused_cut_count(int partition);

/* Offsets below are known to be read by the caller: every acknowledged record among them was. */
void model_check_read(int partition, int64_t end_offset);

/* How many records were acknowledged, and the end of what is known of a partition. */
uint64_t model_acked_count(void);
int64_t model_end_offset(int partition);

#endif
