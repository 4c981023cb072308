/* Writes to the topics that the admin clients delete and create again. Each record has the id of
 * its topic, so a record of an earlier topic of the same name is recognised anywhere. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_TOPICS_TOPIC_WRITER_H
#define OTTLA_TESTS_SIM_CLUSTER_TOPICS_TOPIC_WRITER_H

/* Writes until the clients stop. */
void topic_writer_start(void);

/* Requires each acknowledged record to be committed at its offset, and forgets the run. */
void topic_writer_finish(void);

#endif
