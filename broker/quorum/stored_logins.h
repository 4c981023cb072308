/* The SCRAM users in a node's own copy of the metadata log. */
#ifndef OTTLA_BROKER_QUORUM_STORED_LOGINS_H
#define OTTLA_BROKER_QUORUM_STORED_LOGINS_H

struct credentials;
struct partition_log;

/* Lets those users log in until the first image replaces them. The node gets that image only from
 * a leader that has logged in, perhaps under another name than the node's own. */
void stored_logins_load(struct partition_log *log, struct credentials *credentials);

#endif
