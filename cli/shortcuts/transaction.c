/* `ottla transaction`. */
#include "cli/shortcuts/people.h"

#include <string.h>

#include "cli/shortcuts/report.h"
#include "client/admin/steering/open_transactions.h"
#include "io/clock.h"

static const struct option_spec options[] = {
    {"all", NULL, "Also the transactional ids without an open transaction.", 0, "list"},
    OPTION_YES,
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

static bool is_open(const struct transaction_info *transaction)
{
    return strcmp(transaction->state, "Ongoing") == 0 ||
           text_starts_with(transaction->state, "Prepare");
}

static json_t *row_of(struct command *command, const struct transaction_info *transaction,
                      struct known_writers *writers)
{
    json_t *topics = json_array();
    EACH(key, transaction->partitions) {
        if (key == transaction->partitions.items || strcmp(key->topic, key[-1].topic) != 0) {
            json_array_append_new(topics, json_of_string(key->topic));
        }
    }
    bool has_start = is_open(transaction) && transaction->start_ms >= 0;
    json_t *row =
        json_pack("{sososIsoso}", "id", json_of_string(transaction->id), "state",
                  json_of_string(transaction->state), "producer_id",
                  (json_int_t)transaction->producer_id, "open_seconds",
                  json_of_number(has_start ? (clock_wall_ms() - transaction->start_ms) / 1000 : -1),
                  "topics", topics);
    writer_to_json(
        admin_find_writer(command->client, command->arena, writers, transaction->producer_id), row);
    return row;
}

static int list(struct command *command)
{
    const struct transaction_filter any = {.min_duration_ms = -1};
    struct transaction_infos all;
    struct known_writers writers = {0};
    struct report_rows rows = {0};
    bool wants_all = options_has(command->options, "all");
    if (!people_expect_words(command, 0, 0, "transactional id")) {
        return 2;
    }
    if (!people_connect(command)) {
        return 1;
    }
    if (!admin_list_transactions(command->client, command->arena, &any, &all)) {
        return people_error(command, "list the transactions");
    }
    int code = all.is_complete ? 0 : 1;
    struct strings open = {0};
    EACH(listed, all) {
        if (is_open(listed)) {
            strings_add(command->arena, &open, listed->id);
        }
    }
    const struct transaction_info *next =
        admin_describe_transactions(command->client, command->arena, open);
    EACH(listed, all) {
        const struct transaction_info *described = is_open(listed) ? next++ : NULL;
        struct transaction_info whole = *listed;
        whole.start_ms = -1;
        if (described != NULL && client_check_failure(command->client, described->failure)) {
            whole = *described;
        } else if (described != NULL) {
            code = people_error(command, "describe transaction %s",
                                text_printable(command->arena, view_text(listed->id)));
        }
        if (wants_all || is_open(&whole)) {
            report_add_row(command, &rows, row_of(command, &whole, &writers));
        }
    }
    report_end_rows(command, &rows, wants_all ? "No transactional ids." : "No open transactions.");
    command_warn_if_partial(all.is_complete, "transactions");
    return code;
}

static int abort_transaction(struct command *command)
{
    struct transaction_info transaction;
    int code = people_begin(command, 1, 1, "transactional id");
    if (code != 0) {
        return code;
    }
    const char *id = command->options->words.items[0];
    const char *shown = text_printable(command->arena, view_text(id));
    if (!admin_describe_transaction(command->client, command->arena, id, &transaction)) {
        return people_error(command, "describe transaction %s", shown);
    }
    if (strcmp(transaction.state, "Ongoing") != 0) {
        return command_error("%s has no open transaction; its state is %s.", shown,
                             text_printable(command->arena, view_text(transaction.state)));
    }
    if (!people_confirm(
            command,
            text_format(command->arena,
                        "Discard the records of transaction %s, and fence its producer?", shown))) {
        return 1;
    }
    if (!admin_abort_open(command->client, command->arena, id, transaction.start_ms)) {
        return people_error(command, "abort transaction %s", shown);
    }
    return report_done(command, json_pack("{so}", "aborted", json_of_string(id)),
                       text_format(command->arena, "Aborted transaction %s.", shown));
}

int people_transaction_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"list", "List the open transactions with their age, topics and client.", list},
        {"abort", "Abort a transaction. Its producer is fenced, and must start again.",
         abort_transaction},
        {0},
    };
    static const struct command_spec spec = {"ottla transaction",
                                             "Shows and aborts open transactions.",
                                             options,
                                             NULL,
                                             subcommands,
                                             "[transactional id]",
                                             true,
                                             2};
    return command_main(&spec, count, words);
}
