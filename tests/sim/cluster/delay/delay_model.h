/* The model of delayed delivery. It sees the batches of the delay topic's logs as they are proposed
 * and committed, and requires that each record is delivered once, in order and not early. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_DELAY_DELAY_MODEL_H
#define OTTLA_TESTS_SIM_CLUSTER_DELAY_DELAY_MODEL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"

#define DELAY_TOPIC "delayed"

struct partition;

/* Forgets all records. */
void delay_model_start(void);

/* Whether the topic's retention is so short that a retried batch may be accepted twice. */
bool delay_model_trims(void);

/* Whether lost records have ended the model, so that it requires nothing more. */
bool delay_model_is_void(void);

/* Whether the brokers have announced that the topic may have lost its tail. Of two batches that
 * were not committed, one of its logs may then have the second, while another lacks the first. */
bool delay_model_has_lost_tail(void);

/* The wall clock of a node that has had no clock fault. */
int64_t delay_model_time_ms(void);

/* Registers a record and returns its serial number, which is to be its value. `time_ms` is the
 * value of its header. */
uint32_t delay_model_add(bool is_delayed, bool is_relative, int64_t time_ms);

/* The next serial number. */
uint32_t delay_model_count(void);

/* The producer got a response for the batch with these records. */
void delay_model_acknowledged(uint32_t first_serial, uint32_t count, int64_t base_offset);

/* A leader proposes this batch for the topic's own log. */
void delay_model_proposed(struct view batch);

/* A batch is committed to one of the topic's logs. */
void delay_model_committed(const struct partition *log, struct view batch);

/* Whether all transactions have ended, and all records that are due on every node are delivered. */
bool delay_model_is_settled(void);

/* Sets the clocks of all nodes past the last due time, if a record waits. */
void delay_model_pass_time(void);

#endif
