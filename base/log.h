/* One event, one line on standard error: time, level, part, what happened, why, what to do.
 *
 * The level is looked at before anything is formatted. Lines are cut at 1 kB; control characters
 * that come from clients are shown as '?'. Safe from every thread.
 */
#ifndef OTTLA_BASE_LOG_H
#define OTTLA_BASE_LOG_H

#include <stdbool.h>
#include <stddef.h>

enum log_level { LOG_DEBUG, LOG_INFO, LOG_WARN, LOG_ERROR, LOG_OFF };

/* Lines below this level are dropped. Process-wide; starts at LOG_INFO. */
void log_set_level(enum log_level level);

/* The level that is set. */
enum log_level log_level(void);

/* The level's name in log lines and in Kafka's protocol; "FATAL" for LOG_OFF. */
const char *log_level_name(enum log_level level);

/* From now on each line is a JSON object with the keys time, level, component and message. Invalid
 * UTF-8 in the message becomes U+FFFD. */
void log_use_json(void);

/* Whether a line of this level would be written. */
bool log_enabled(enum log_level level);

/* Writes a line; use the macros below, which skip the formatting when the level is off. */
void log_write(enum log_level level, const char *part, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

enum { LOG_LINE_BYTES = 3200 };

/* Makes a line in the current format, with its line break, and returns its length. The message has
 * at most 1 kB, and no control characters. */
size_t log_format(char line[LOG_LINE_BYTES], enum log_level level, const char *part,
                  const char *message);

/* From now on, lines go to this function instead of standard error. Null undoes that. */
void log_set_output(void (*output)(const char *line, size_t length));

/* Kinds of INFO lines that can come by the thousand. Each kind is rate-limited on its own. */
enum log_event {
    LOG_EVENT_LEADER,
    LOG_EVENT_ISR,
    LOG_EVENT_REBALANCE,
    LOG_EVENT_TOPIC,
    LOG_EVENT_TRANSACTION,
    LOG_EVENT_LOGIN,
    LOG_EVENT_THROTTLE,
    LOG_EVENT_CHANGE,
    LOG_EVENT_CLIENT_CHANGE,
    LOG_EVENTS
};

enum { LOG_EVENT_MAX_LINES = 100, LOG_EVENT_PERIOD_S = 10 };

/* Counts an event and returns whether its line is to be written: only the first
 * LOG_EVENT_MAX_LINES of a period are, unless the level is DEBUG. Reads no clock. */
bool log_event_admit(enum log_event event);

/* Ends the period, with one line for each kind that says how many lines were suppressed. The
 * process calls it every LOG_EVENT_PERIOD_S and before it exits. */
void log_events_end_period(void);

#define log_event(event, part, ...) \
    (log_event_admit(event) ? log_write(LOG_INFO, (part), __VA_ARGS__) : (void)0)
#define log_at(level, part, ...) \
    (log_enabled(level) ? log_write((level), (part), __VA_ARGS__) : (void)0)
#define log_debug(part, ...) log_at(LOG_DEBUG, part, __VA_ARGS__)
#define log_info(part, ...) log_at(LOG_INFO, part, __VA_ARGS__)
#define log_warn(part, ...) log_at(LOG_WARN, part, __VA_ARGS__)
#define log_error(part, ...) log_at(LOG_ERROR, part, __VA_ARGS__)

#endif
