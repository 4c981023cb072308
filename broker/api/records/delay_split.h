/* Splits a produced batch that mixes ordinary and delayed records. Both parts keep the producer,
 * sequence and offset range of the whole, like batches from which compaction removed records. */
#ifndef OTTLA_BROKER_API_RECORDS_DELAY_SPLIT_H
#define OTTLA_BROKER_API_RECORDS_DELAY_SPLIT_H

#include "broker/api/records/batch_rules.h"

/* For a batch with valid records: sets check->repacked and check->header to the ordinary records,
 * and check->delayed to the others. */
void delay_split(struct batch_check *check);

#endif
