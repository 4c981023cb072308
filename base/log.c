/* Log lines on standard error, one write each so that threads do not mix. The level, the
 * format and the rate limits are the only process-wide state: they belong to standard error. */
#include "base/log.h"

#include <assert.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "base/utf8.h"

/* A byte of the message takes at most three in JSON, so a line stays within PIPE_BUF. */
enum { MESSAGE_BYTES = 1024, PREFIX_BYTES = 128 };
_Static_assert(LOG_LINE_BYTES == PREFIX_BYTES + 3 * MESSAGE_BYTES, "the longest line fits");

static atomic_int lowest_level = LOG_INFO;
static atomic_bool is_json;
static void (*_Atomic line_output)(const char *line, size_t length);
static atomic_ulong event_counts[LOG_EVENTS]; /* in the current period */

static const char *const names[] = {"DEBUG", "INFO", "WARN", "ERROR", "FATAL"};

void log_set_level(enum log_level level)
{
    assert(level <= LOG_OFF);
    atomic_store_explicit(&lowest_level, (int)level, memory_order_relaxed);
}

bool log_enabled(enum log_level level)
{
    return (int)level >= atomic_load_explicit(&lowest_level, memory_order_relaxed);
}

enum log_level log_level(void)
{
    return (enum log_level)atomic_load_explicit(&lowest_level, memory_order_relaxed);
}

const char *log_level_name(enum log_level level)
{
    assert(level <= LOG_OFF);
    return names[level];
}

void log_use_json(void)
{
    atomic_store_explicit(&is_json, true, memory_order_relaxed);
}

static size_t write_prefix(char *line, enum log_level level, const char *part, bool as_json)
{
    struct timeval now;
    struct tm utc;
    char seconds[sizeof "2000-01-01T00:00:00"] = "";
    gettimeofday(&now, NULL);
    gmtime_r(&now.tv_sec, &utc);
    strftime(seconds, sizeof seconds, "%Y-%m-%dT%H:%M:%S", &utc);
    int length = snprintf(
        line, PREFIX_BYTES,
        as_json ? "{\"time\":\"%s.%03dZ\",\"level\":\"%s\",\"component\":\"%s\",\"message\":\""
                : "%s.%03dZ %s %s: ",
        seconds, (int)(now.tv_usec / 1000), names[level], part);
    assert(length > 0 && length < PREFIX_BYTES);
    return (size_t)length;
}

/* The message has no control characters. Returns the end of what was written. */
static char *write_json_message(char *to, const char *message, size_t length)
{
    for (size_t at = 0; at < length;) {
        size_t taken = utf8_character_length((const uint8_t *)message + at, length - at);
        if (message[at] == '"' || message[at] == '\\') {
            *to++ = '\\';
        }
        to = taken > 0 ? mempcpy(to, message + at, taken) : mempcpy(to, UTF8_REPLACEMENT, 3);
        at += taken > 0 ? taken : 1;
    }
    return mempcpy(to, "\"}", 2);
}

size_t log_format(char line[LOG_LINE_BYTES], enum log_level level, const char *part,
                  const char *message)
{
    size_t length = strlen(message);
    bool as_json = atomic_load_explicit(&is_json, memory_order_relaxed);
    char *end = line + write_prefix(line, level, part, as_json);
    end = as_json ? write_json_message(end, message, length) : mempcpy(end, message, length);
    assert(end < line + LOG_LINE_BYTES);
    *end++ = '\n';
    return (size_t)(end - line);
}

void log_set_output(void (*output)(const char *line, size_t length))
{
    atomic_store(&line_output, output);
}

void log_write(enum log_level level, const char *part, const char *format, ...)
{
    assert(level < LOG_OFF);
    char message[MESSAGE_BYTES] = "";
    char line[LOG_LINE_BYTES];
    va_list list;
    va_start(list, format);
    int wanted = vsnprintf(message, sizeof message, format, list);
    va_end(list);
    size_t length = wanted < 0 ? 0 : wanted < MESSAGE_BYTES ? (size_t)wanted : MESSAGE_BYTES - 1;
    for (size_t i = 0; i < length; i++) {
        if ((unsigned char)message[i] < ' ' || message[i] == 0x7f) {
            message[i] = '?';
        }
    }
    message[length] = '\0';
    length = log_format(line, level, part, message);
    void (*output)(const char *line, size_t length) = atomic_load(&line_output);
    if (output != NULL) {
        output(line, length);
        return;
    }
    ssize_t written = write(STDERR_FILENO, line, length);
    (void)written;
}

bool log_event_admit(enum log_event event)
{
    assert(event < LOG_EVENTS);
    if (log_enabled(LOG_DEBUG) || !log_enabled(LOG_INFO)) {
        return log_enabled(LOG_INFO);
    }
    return atomic_fetch_add_explicit(&event_counts[event], 1, memory_order_relaxed) <
           LOG_EVENT_MAX_LINES;
}

void log_events_end_period(void)
{
    static const char *const subjects[LOG_EVENTS] = {
        "leader changes", "ISR changes", "consumer group rebalances", "topic changes",
        "transaction timeouts", "logins", "throttled clients", "admin requests",
        "offset resets, aborts and deleted records"};
    for (int i = 0; i < LOG_EVENTS; i++) {
        unsigned long count = atomic_exchange_explicit(&event_counts[i], 0, memory_order_relaxed);
        if (count > LOG_EVENT_MAX_LINES) {
            log_info("server", "Suppressed %lu more lines about %s: the limit is %d in %d s, "
                     "except at log level DEBUG.", count - LOG_EVENT_MAX_LINES, subjects[i],
                     LOG_EVENT_MAX_LINES, LOG_EVENT_PERIOD_S);
        }
    }
}
