/* `ottla cluster changes`. */
#include "cli/shortcuts/people.h"

#include <stdlib.h>

#include "cli/shortcuts/report.h"
#include "client/admin/steering/recent.h"
#include "protocol/steering.h"

static json_t *row_of(json_t *change)
{
    char *request = json_dumps(json_object_get(change, "request"), JSON_COMPACT);
    json_t *row = json_pack(
        "{sosO?sO?sO?sO?sO?so}", "time",
        report_time(json_integer_value(json_object_get(change, "time_ms"))), "user",
        json_object_get(change, "user"), "client", json_object_get(change, "client_id"), "address",
        json_object_get(change, "address"), "request", json_object_get(change, "api"), "result",
        json_object_get(change, "result"), "change", json_of_string(request));
    free(request);
    return row;
}

int people_changes(struct command *command)
{
    int64_t limit = options_number(command->options, "limit", RECENT_DEFAULT_LIMIT);
    const struct recent_filter filter = {NULL, options_value(command->options, "search"),
                                         (int32_t)limit};
    struct recent_list list;
    struct report_rows rows = {0};
    if (limit < 1 || limit > CHANGES_MAX_LISTED) {
        return command_usage_error(command, "--limit takes 1 to %d.", CHANGES_MAX_LISTED);
    }
    int code = people_begin(command, 0, 0, "");
    if (code != 0) {
        return code;
    }
    if (!admin_list_changes(command->client, command->arena, filter, &list)) {
        return people_error(command, "list the changes");
    }
    for (size_t i = 0; i < json_array_size(list.items); i++) {
        json_t *change = json_array_get(list.items, i);
        report_add_row(command, &rows,
                       options_has(command->options, "json") ? json_incref(change)
                                                             : row_of(change));
    }
    report_end_rows(command, &rows, "No such changes.");
    json_decref(list.items);
    if (list.silent_nodes.count > 0) {
        return command_error("The list lacks changes of these brokers, which are unreachable, "
                             "could not store them, or are not Ottla: %s.",
                             ints_join(command->arena, list.silent_nodes, ", "));
    }
    return 0;
}
