/* Checks the keys of the PROXY protocol against the listeners of all protocols. */
#ifndef OTTLA_SERVER_PROXY_CHECK_H
#define OTTLA_SERVER_PROXY_CHECK_H

#include "base/status.h"

struct broker;

/* Once the listeners, the voters and MQTT are configured. A failure is logged. */
MUST_USE enum status proxy_check(struct broker *broker);

#endif
