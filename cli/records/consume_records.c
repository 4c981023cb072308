/* stdout is flushed after each Fetch response, before the consumer can commit it. */
#include "cli/records/consume_records.h"

#include <assert.h>
#include <errno.h>
#include <stdio_ext.h>

#include "cli/command/command.h"
#include "client/util/interrupt.h"
#include "io/clock.h"

enum outcome { GOES_ON, DONE, CLIENT_FAILED, PRINT_FAILED, OUTPUT_CLOSED };

static enum outcome print_response(struct consumer *consumer, struct consume_records *run)
{
    struct consumed consumed;
    enum status status = STATUS_OK;
    while (run->count != run->max_records && !ferror(stdout) &&
           (status = consumer_next(consumer, &consumed)) == STATUS_OK) {
        run->count++;
        if (!run->print(run->context, &consumed)) {
            return PRINT_FAILED;
        }
    }
    if (ferror(stdout) || fflush(stdout) != 0) {
        return errno == EPIPE ? OUTPUT_CLOSED : PRINT_FAILED;
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return CLIENT_FAILED;
    }
    return run->count == run->max_records || consumer_is_at_end(consumer) ? DONE : GOES_ON;
}

static enum outcome print_all(struct consumer *consumer, struct consume_records *run)
{
    enum outcome outcome = run->max_records == 0 ? DONE : GOES_ON;
    uint64_t last_ms = clock_monotonic_ms();
    while (outcome == GOES_ON) {
        uint64_t deadline = run->idle_ms < 0 ? UINT64_MAX : last_ms + (uint64_t)run->idle_ms;
        int64_t count = run->count;
        outcome = consumer_poll(consumer, deadline) ? print_response(consumer, run) : CLIENT_FAILED;
        if (run->count > count) {
            last_ms = clock_monotonic_ms();
        } else if (outcome == GOES_ON && clock_monotonic_ms() >= deadline) {
            run->has_timed_out = true;
            outcome = DONE;
        }
    }
    return outcome;
}

int consume_records_run(struct client *client, struct consume_records *run)
{
    assert(run->count == 0 && run->max_records >= -1);
    int interrupt = interrupt_open();
    client_settings(client)->interrupt_fd = interrupt;
    struct consumer *consumer = consumer_new(client, &run->settings, &run->subscription);
    enum outcome outcome = print_all(consumer, run);
    struct failure failure = client_failure(client);
    int code = interrupt_take(interrupt);
    if (outcome == CLIENT_FAILED && code == 0) {
        code = run->names_exceptions
                   ? command_error("ERROR %s: %s", failure_exception(failure.code), failure.message)
                   : command_error("ERROR %s", failure.message);
    } else if (outcome == OUTPUT_CLOSED) {
        /* A reader such as `head` has had enough, which is no failure. */
        __fpurge(stdout);
        clearerr(stdout);
    } else if (outcome == PRINT_FAILED) {
        code = 1;
    }
    if (!consumer_close(consumer, outcome == DONE || outcome == CLIENT_FAILED)) {
        command_error("WARN The last offsets were not committed, so the group will read some "
                      "records again: %s",
                      client_failure(client).message);
    }
    return code;
}
