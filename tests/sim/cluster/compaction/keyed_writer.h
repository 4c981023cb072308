/* A client that creates a compacted topic with tiny segments, writes values and tombstones to it,
 * and reassigns it now and then. check_compaction judges the result. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_COMPACTION_KEYED_WRITER_H
#define OTTLA_TESTS_SIM_CLUSTER_COMPACTION_KEYED_WRITER_H

#define KEYED_TOPIC "compacted"

/* It writes until the other clients are told to stop. */
void keyed_writer_start(void);

#endif
