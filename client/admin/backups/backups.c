/* Any broker forwards the requests about operations to the active controller. */
#include "client/admin/backups/backups.h"

#include <assert.h>

#include "io/random.h"

bool admin_list_backups(struct client *client, struct arena *arena,
                        struct list_backups_request request, struct list_backups_response *response)
{
    return client_request(client, TO_ANY, API_LIST_BACKUPS, &request, arena, response) &&
           client_check(client, response->error_code, response->error_message);
}

bool admin_start_backup_operation(struct client *client, struct arena *arena,
                                  struct start_backup_operation_request *request)
{
    struct start_backup_operation_response response;
    struct view *const texts[] = {&request->backup, &request->topic, &request->new_name};
    assert(request->operation.length > 0);
    for (size_t i = 0; i < sizeof texts / sizeof(struct view *); i++) {
        *texts[i] = texts[i]->data != NULL ? *texts[i] : VIEW_EMPTY;
    }
    /* A controller of 0.7.0 checks its format level for these fields only under this name.
     * Accepted losses have to be known in full. */
    if (view_is(request->operation, "restore") &&
        (request->is_dry_run || request->accepts_loss || request->to_last_upload ||
         request->wants_offsets || request->folder.data != NULL)) {
        request->operation = VIEW_LITERAL("restore.v2");
        request->is_full |= request->accepts_loss;
    }
    request->id = random_uuid();
    return client_request(client, TO_CONTROLLER, API_START_BACKUP_OPERATION, request, arena,
                          &response) &&
           client_check(client, response.error_code, response.error_message);
}

bool admin_backup_status(struct client *client, struct arena *arena,
                         struct describe_backup_operations_response *response)
{
    return client_request(client, TO_ANY, API_DESCRIBE_BACKUP_OPERATIONS,
                          &describe_backup_operations_request_default, arena, response) &&
           client_check(client, response->error_code, VIEW_NULL);
}

static json_t *id_or_none(struct uuid id)
{
    char text[UUID_TEXT_LENGTH + 1];
    uuid_text(id, text);
    return uuid_is_zero(id) ? json_null() : json_string(text);
}

json_t *backup_json(const struct list_backups_response_backup *backup)
{
    json_t *json =
        json_pack("{s:o, s:I, s:I, s:I, s:I, s:b, s:b, s:o}", "name", json_of_text(backup->name),
                  "time_ms", (json_int_t)backup->time_ms, "topics", (json_int_t)backup->topic_count,
                  "size_bytes", (json_int_t)backup->size_bytes, "uploaded_bytes",
                  (json_int_t)backup->uploaded_bytes, "scheduled", backup->is_scheduled,
                  "this_cluster", backup->is_own, "folder", json_of_text(backup->folder));
    assert(json != NULL);
    const char *state = backup->is_damaged ? "damaged" : "complete";
    json_object_set_new(json, "state", json_string(backup->is_partial ? "partial" : state));
    json_object_set_new(json, "topic_id", id_or_none(backup->topic_id));
    return json;
}

static json_t *text_or_none(struct view text)
{
    return text.length > 0 ? json_of_text(text) : json_null();
}

json_t *backup_operations_json(const struct describe_backup_operations_response *response)
{
    json_t *operations = json_array();
    json_t *restores = json_array();
    EACH_FIELD(each, response->operations) {
        const char *state = !each->is_done ? "running" : each->error.length > 0 ? "failed" : "done";
        json_array_append_new(operations,
                              json_pack("{s:o, s:o, s:s, s:I, s:o, s:o, s:o, s:o}", "operation",
                                        json_of_text(each->operation), "backup",
                                        text_or_none(each->backup), "state", state, "done_bytes",
                                        (json_int_t)each->done_bytes, "error",
                                        text_or_none(each->error), "id", id_or_none(each->id),
                                        "losses", json_of_texts(each->losses, each->losses_count),
                                        "notes", json_of_texts(each->notes, each->notes_count)));
    }
    EACH_FIELD(each, response->restores) {
        json_array_append_new(
            restores,
            json_pack("{s:o, s:o, s:I, s:I, s:o, s:b}", "topic", json_of_text(each->topic),
                      "backup", json_of_text(each->backup), "done_bytes",
                      (json_int_t)each->done_bytes, "size_bytes", (json_int_t)each->size_bytes,
                      "error", text_or_none(each->error), "blocked", each->is_blocked));
    }
    return json_pack("{s:o, s:o}", "operations", operations, "restores", restores);
}
