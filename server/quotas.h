/* Sets up the node's quotas from its settings. */
#ifndef OTTLA_SERVER_QUOTAS_H
#define OTTLA_SERVER_QUOTAS_H

struct broker;
struct config;

/* The ledger of client quotas, with the configured windows. */
struct quota_ledger *quotas_new_ledger(const struct config *config);

/* Applies the dynamic limits on new connections. On shard 0, or before it runs. */
void quotas_update_connections(struct broker *broker);

#endif
