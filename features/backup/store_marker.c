/* The cluster's folder in the store. Its name is a random id in the metadata log, so two clusters
 * never share one, even with the same URL and cluster.id. The marker is written before that id is
 * committed: a node that cannot find it has another store, or an unmounted directory.
 *
 * An adoption makes a missing, older or forked folder the cluster's. It starts a history above the
 * folder's, which stops any other cluster there. The backups so far then count as a fork's. */
#include <assert.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/identity.h"
#include "base/log.h"
#include "features/backup/state.h"
#include "broker/config/value.h"
#include "io/clock.h"
#include "io/random.h"

#define TOKEN_KEY "store.token"
#define PREVIOUS_TOKEN_KEY "store.token.previous"
#define ADOPTING_KEY "store.adopting"
#define ADOPTED_KEY "store.adopted.ms"
#define MAX_TIME_MS INT64_C(253402300799999) /* the last that the name of a backup can hold */

enum { MARKER_VERSION = 1, MARKER_MAX_BYTES = 65536 };

/* More tokens than another cluster can store during an adoption. */
enum { ADOPTION_GAP = 1000000 };

static enum status write_marker(struct remote_job *job)
{
    const struct backups *backups = container_of(job, struct operation, job)->backups;
    json_t *root = json_pack("{s:i, s:o?}", "version", MARKER_VERSION, "cluster_id",
                             json_string(backups->broker->cluster_id));
    char *text = json_dumps(root, 0);
    assert(text != NULL);
    enum status status = object_put(
        job->node->store,
        object_name("%s" LAYOUT_MARKER, layout_cluster(backups->proposed_store_id).text).text,
        view_text(text), &job->error);
    free(text);
    json_decref(root);
    return status;
}

static void record_id(struct metadata_command *command, struct image *image,
                      struct record_list *records)
{
    if (uuid_is_zero(backups_read_id(image, STORE_ID_KEY))) {
        backups_record_id(
            records, STORE_ID_KEY,
            container_of(command, struct operation, command)->backups->proposed_store_id);
    }
}

static void marker_written(struct operation *operation)
{
    operation_command(operation, record_id, operation_end);
}

void store_claim(struct operation *operation)
{
    if (!uuid_is_zero(operation->summary.store_id)) {
        operation_end(operation);
        return;
    }
    if (uuid_is_zero(operation->backups->proposed_store_id)) {
        operation->backups->proposed_store_id = random_uuid();
    }
    operation_job(operation, write_marker, marker_written);
}

enum status store_marker_read(struct remote_job *job, const char *cluster_id, bool *is_valid)
{
    const struct object_range all = {.length = MARKER_MAX_BYTES, .is_whole = true};
    struct buffer bytes = {0};
    enum status status =
        object_get(job->node->store, object_name("%s" LAYOUT_MARKER, job->node->folder.text).text,
                   all, &bytes, &job->error);
    json_t *root = json_loadb((const char *)buffer_view(&bytes).data, bytes.length, 0, NULL);
    struct view owner = view_text(json_string_value(json_object_get(root, "cluster_id")));
    *is_valid = status == STATUS_OK &&
                json_integer_value(json_object_get(root, "version")) == MARKER_VERSION &&
                identity_of_text(view_text(cluster_id), owner) != IDENTITY_DIFFERENT;
    json_decref(root);
    buffer_free(&bytes);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

struct store_history store_history_of(const struct image *image)
{
    return (struct store_history){history_token_parse(backups_read(image, TOKEN_KEY)),
                                  history_token_parse(backups_read(image, PREVIOUS_TOKEN_KEY))};
}

void store_history_record(struct record_list *records, const struct store_history *history)
{
    backups_record(records, TOKEN_KEY, history_token_name(history->current).text);
    backups_record(records, PREVIOUS_TOKEN_KEY, history_token_name(history->previous).text);
}

int64_t store_adopted_ms(const struct image *image)
{
    struct view text = backups_read(image, ADOPTED_KEY);
    int64_t time_ms;
    return text.data != NULL && config_number_parse(text, &time_ms) ? time_ms : 0;
}

bool store_is_adopting(const struct image *image)
{
    return view_is(backups_read(image, ADOPTING_KEY), "true");
}

void store_record_adopting(struct record_list *records, bool is_adopting)
{
    backups_record(records, ADOPTING_KEY, is_adopting ? "true" : "false");
}

/* The adoption gets a time above that of every backup in the folder, whatever their clocks were. */
static enum status prepare_adoption(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    struct backup_summary *own = &operation->summary;
    struct backup_summaries all = {0};
    job->node->store->home = NULL; /* the adoption may create it again */
    enum status status =
        catalog_list(job->node->store, &operation->backups->catalog, &all, &job->error);
    own->adopted_ms = own->adopted_ms < clock_wall_ms() ? clock_wall_ms() : own->adopted_ms + 1;
    for (size_t i = 0; i < all.count; i++) {
        const struct backup_summary *backup = &all.items[i];
        int64_t time_ms = backups_name_time(&backup->name);
        if (uuid_equal(backup->store_id, own->store_id) && time_ms >= own->adopted_ms &&
            time_ms < MAX_TIME_MS) {
            own->adopted_ms = time_ms + 1;
        }
    }
    free(all.items);
    return status == STATUS_OK
               ? store_history_sync(job->node->store, job->node->folder.text, NULL,
                                    (struct history_token){0}, &operation->token, &job->error)
               : status;
}

/* The token has no predecessor, so no node uses the folder before the token is stored. */
static void record_adoption(struct metadata_command *command, struct image *image,
                            struct record_list *records)
{
    struct operation *operation = container_of(command, struct operation, command);
    struct history_token *token = &operation->token;
    int64_t own = store_history_of(image).current.number;
    *token = (struct history_token){(own > token->number ? own : token->number) + ADOPTION_GAP,
                                    random_uuid()};
    store_history_record(records, &(struct store_history){*token, *token});
    store_record_adopting(records, true);
    backups_record(records, ADOPTED_KEY,
                   object_name("%" PRId64, operation->summary.adopted_ms).text);
}

static enum status write_adoption(struct remote_job *job)
{
    const struct operation *operation = container_of(job, struct operation, job);
    struct history_token newest;
    enum status status = store_history_sync(job->node->store, job->node->folder.text, NULL,
                                            operation->token, &newest, &job->error);
    return status == STATUS_OK ? write_marker(job) : status;
}

static void adopted(struct operation *operation)
{
    const struct remote_node *node = operation->backups->broker->remote;
    log_info("remote",
             "Adopted the folder %s of the remote store %s. Tiered topics keep their local "
             "segments until the next backup.",
             node->folder.text, node->url);
    operation->backups->needs_full_cleanup = true;
    operation_check_store(operation, STORE_NEED_SAME, operation_end);
}

static void adoption_committed(struct operation *operation)
{
    operation_job(operation, write_adoption, adopted);
}

static void adoption_prepared(struct operation *operation)
{
    operation_command(operation, record_adoption, adoption_committed);
}

void store_adopt(struct operation *operation)
{
    struct backups *backups = operation->backups;
    if (uuid_is_zero(operation->summary.store_id) || backups->check.state == STORE_SAME) {
        operation_end(operation);
    } else {
        backups->proposed_store_id = operation->summary.store_id;
        operation_job(operation, prepare_adoption, adoption_prepared);
    }
}
