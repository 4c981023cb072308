/* What a share consumer says of a range of records (KIP-932). */
#ifndef OTTLA_PROTOCOL_SHARE_ACKNOWLEDGEMENT_H
#define OTTLA_PROTOCOL_SHARE_ACKNOWLEDGEMENT_H

#include "messages/share_acknowledge.h"

#define SHARE_ACKNOWLEDGEMENT share_acknowledge_request_acknowledgement_batch

/* The values are Kafka's. */
enum share_acknowledge_type { SHARE_GAP, SHARE_ACCEPT, SHARE_RELEASE, SHARE_REJECT, SHARE_RENEW };

#endif
