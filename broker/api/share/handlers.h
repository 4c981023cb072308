/* The handlers of the share APIs that partition leaders and share coordinators serve. */
#ifndef OTTLA_BROKER_API_SHARE_HANDLERS_H
#define OTTLA_BROKER_API_SHARE_HANDLERS_H

#include <stdint.h>

struct request;

/* ShareFetch. */
void share_fetch_handle(struct request *request);

/* ShareAcknowledge. */
void share_acknowledge_handle(struct request *request);

/* PeerShareWakeup. */
void peer_share_wakeup_handle(struct request *request);

/* DescribeGaps and ReplayShareRecords. */
void describe_gaps_handle(struct request *request);
void replay_share_records_handle(struct request *request);

/* SkipShareRecord. */
void skip_share_record_handle(struct request *request);

/* InitializeShareGroupState, ReadShareGroupState, WriteShareGroupState, DeleteShareGroupState and
 * ReadShareGroupStateSummary. */
void share_state_handle(struct request *request);

/* Responds to one of those with the error in every partition. */
void share_state_deny(struct request *request, int16_t error);

#endif
