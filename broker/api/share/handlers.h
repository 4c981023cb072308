/* The handlers of the share APIs that share coordinators serve. */
#ifndef OTTLA_BROKER_API_SHARE_HANDLERS_H
#define OTTLA_BROKER_API_SHARE_HANDLERS_H

#include <stdint.h>

struct request;

/* DescribeGaps and ReplayShareRecords. */
void describe_gaps_handle(struct request *request);
void replay_share_records_handle(struct request *request);

/* InitializeShareGroupState, ReadShareGroupState, WriteShareGroupState, DeleteShareGroupState and
 * ReadShareGroupStateSummary. */
void share_state_handle(struct request *request);

/* Responds to one of those with the error in every partition. */
void share_state_deny(struct request *request, int16_t error);

#endif
