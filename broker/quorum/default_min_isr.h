/* min.insync.replicas of a controller-only node. As in Kafka, it becomes the dynamic default of a
 * new cluster. Nodes with both roles keep it static, so that editing their files changes it. */
#ifndef OTTLA_BROKER_QUORUM_DEFAULT_MIN_ISR_H
#define OTTLA_BROKER_QUORUM_DEFAULT_MIN_ISR_H

struct config;
struct metadata_log;
struct record_list;

/* Adds the record, if there is one, to the first batch of a metadata log. */
void default_min_isr_record(const struct config *config, struct record_list *records);

/* Warns once, when the metadata is current, if this node's static value has no effect. */
void default_min_isr_check(struct metadata_log *log);

#endif
