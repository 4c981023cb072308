/* stdin is polled together with the producer's sockets, so linger.ms holds while it is idle. */
#include "cli/records/produce_lines.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cli/command/command.h"
#include "cli/records/line_splitter.h"
#include "client/admin/configs.h"
#include "client/util/interrupt.h"

enum { READ_BYTES = 64 * 1024, REPORTED_FAILURES_MAX = 100 };
enum { JSON_BYTES_PER_BYTE = 6 }; /* \u0000; the producer limits the decoded record */

struct session {
    struct produce_lines *run;
    struct client *client;
    struct producer *producer;
    struct line_splitter splitter;
    int reported;
    bool has_stopped; /* before the end of the input */
};

static void report(struct session *session, int32_t count, struct failure failure)
{
    assert(failure.code != KAFKA_NONE && count > 0);
    session->run->failed += count;
    if (session->reported < REPORTED_FAILURES_MAX) {
        session->reported++;
        bool is_named = session->run->names_exceptions;
        command_error("ERROR Error when sending %d message%s to topic %s: %s%s%s", count,
                      count == 1 ? "" : "s", session->run->topic,
                      is_named ? failure_exception(failure.code) : "", is_named ? ": " : "",
                      failure.message);
    }
}

static void delivered(void *context, const struct delivery *delivery)
{
    struct session *session = context;
    if (delivery->failure.code == KAFKA_NONE) {
        session->run->acknowledged += delivery->record_count;
        if (session->run->confirm != NULL) {
            session->run->confirm(session->run->converter, delivery);
        }
    } else {
        report(session, delivery->record_count, delivery->failure);
    }
}

/* A topic with one partition takes the records of all. Returns an error message, or null. */
static const char *place(struct session *session, struct producer_record *record)
{
    const struct produce_lines *run = session->run;
    if (run->repartitions || run->base.partition >= 0 || record->partition <= 0) {
        record->partition =
            run->repartitions || run->base.partition >= 0 ? run->base.partition : record->partition;
        return NULL;
    }
    int32_t count = producer_partition_count(session->producer);
    record->partition = count == 1 ? 0 : record->partition;
    return count > 0 && record->partition >= count
               ? "The topic lacks the partition (--repartition places records by their keys)"
               : NULL;
}

/* False if reading is to stop. After an oversized record the others are still sent. */
static bool send_line(struct session *session, struct view line, int64_t number)
{
    struct produce_lines *run = session->run;
    struct producer_record record = run->base;
    struct arena arena;
    if (run->skips_blank_lines && view_trim_blanks(line).length == 0) {
        return true;
    }
    array_arena_init(&arena);
    const char *error = run->parse != NULL ? run->parse(&arena, line, &record)
                                           : line_parser_parse(&run->parser, &arena, line, &record);
    error = error == NULL && run->convert != NULL ? run->convert(run->converter, &record) : error;
    error = error == NULL ? place(session, &record) : error;
    bool goes_on = error == NULL;
    if (error != NULL) {
        command_error("%s on line number %" PRId64 ": '%.*s'", error, number, VIEW_PRINT(line));
        run->failed++;
    } else if (!producer_send(session->producer, &record)) {
        report(session, 1, client_failure(session->client));
        goes_on = client_failure(session->client).code == KAFKA_MESSAGE_TOO_LARGE;
    }
    arena_free(&arena);
    return goes_on &&
           (!run->is_synchronous || (producer_flush(session->producer) && run->failed == 0));
}

static bool send_input(struct session *session, struct view input)
{
    struct line_splitter *splitter = &session->splitter;
    enum line_result result;
    struct view line;
    while ((result = line_splitter_next(splitter, &input, &line)) != LINE_NEEDS_INPUT) {
        if (result == LINE_UTF16) {
            command_error("The input is UTF-16. Save it as UTF-8, or pipe it through "
                          "iconv -f UTF-16 -t UTF-8.");
            session->run->failed++;
            return false;
        }
        if (result == LINE_TOO_LONG) {
            struct last_failure failure;
            failure_set(&failure, KAFKA_MESSAGE_TOO_LARGE,
                        "Line %" PRId64 " is longer than max.request.size (%zu).", splitter->number,
                        (size_t)session->run->settings.max_request_bytes);
            report(session, 1, (struct failure){failure.code, failure.message});
        } else if (!send_line(session, line, splitter->number)) {
            session->has_stopped = true;
            return false;
        }
    }
    return true;
}

/* The margin is for compression, which can add bytes. */
static void grow_batches(struct session *session)
{
    int32_t bytes = admin_max_batch_bytes(session->client, session->run->topic);
    producer_allow_batches(session->producer, (size_t)(bytes - bytes / 16));
    session->run->grows_batches = false;
}

static void send_stdin(struct session *session)
{
    struct produce_lines *run = session->run;
    bool prompts = run->prompt != NULL && isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
    uint8_t bytes[READ_BYTES];
    size_t total_bytes = 0;
    for (ssize_t count = -1; count != 0;) {
        if (prompts) {
            fputs(run->prompt, stdout);
            fflush(stdout);
        }
        if (!producer_wait(session->producer, STDIN_FILENO, UINT64_MAX)) {
            return;
        }
        count = read(STDIN_FILENO, bytes, sizeof bytes);
        if (count < 0 && errno != EAGAIN && errno != EINTR) {
            command_error("Cannot read standard input: %s", strerror(errno));
            run->failed++;
            return;
        }
        struct view input = count > 0 ? (struct view){bytes, (size_t)count} : VIEW_NULL;
        if (count >= 0 && !send_input(session, input)) {
            return;
        }
        total_bytes += input.length;
        if (run->grows_batches && total_bytes >= READ_BYTES) {
            grow_batches(session);
        }
        if (run->progress != NULL) {
            run->progress(run);
        }
    }
}

int produce_lines_run(struct client *client, struct produce_lines *run)
{
    assert(run->acknowledged == 0 && run->failed == 0);
    struct session session = {run, client,
                              .splitter.max_bytes = (size_t)run->settings.max_request_bytes};
    session.splitter.max_bytes *= run->parse != NULL ? JSON_BYTES_PER_BYTE : 1;
    session.splitter.ignores_breaks = run->has_one_record;
    int interrupt = interrupt_open();
    client_settings(client)->interrupt_fd = interrupt;
    session.producer = producer_new(client, run->topic, &run->settings, delivered, &session);
    if (run->values.count == 0) {
        send_stdin(&session);
    }
    for (int32_t i = 0; i < run->values.count; i++) {
        if (!send_line(&session, view_text(run->values.items[i]), i + 1)) {
            session.has_stopped = i + 1 < run->values.count;
            session.splitter.number = i + 1;
            break;
        }
    }
    /* The first signal ends the input; another one ends the wait for acknowledgements. */
    int code = interrupt_take(interrupt);
    if (!producer_flush(session.producer)) {
        code = interrupt_take(interrupt);
        code = code != 0 ? code : command_error("%s", client_failure(client).message);
    }
    producer_free(session.producer);
    buffer_free(&session.splitter.partial);
    if (run->failed > 0) {
        command_error("%" PRId64 " of %" PRId64 " records were not acknowledged.", run->failed,
                      run->failed + run->acknowledged);
    }
    if (session.has_stopped && !run->names_exceptions) {
        command_error("The input behind line %" PRId64 " was not read.", session.splitter.number);
    }
    return code != 0 ? code : run->failed > 0;
}
