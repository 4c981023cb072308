/* StartBackupOperation and DescribeBackupOperations, on shard 0 of the active controller. */
#include <assert.h>

#include "broker/api/access.h"
#include "features/backup/api/handlers.h"
#include "broker/api/forward.h"
#include "features/backup/backups.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/request/authorize.h"
#include "messages/api_keys.h"
#include "messages/errors.h"

static void try_next_controller(struct shard *shard, struct mail *mail)
{
    struct request *request = request_of_mail(mail);
    assert(shard == request->home);
    if (shard->broker->closing || !forward_after_all(request)) {
        access_respond_with_error(request, KAFKA_NOT_CONTROLLER);
    }
}

static void serve(struct shard *shard, struct mail *mail)
{
    struct request *request = request_of_mail(mail);
    assert(shard->number == 0);
    if (!backups_is_controller(shard->broker)) {
        request_send(request, request->home, try_next_controller);
    } else if (request->api_key == API_START_BACKUP_OPERATION) {
        const char *fault = backups_start(shard->broker, request->message);
        request_answer(request, shard,
                       &(struct start_backup_operation_response){
                           .error_code = fault != NULL ? KAFKA_INVALID_REQUEST : KAFKA_NONE,
                           .error_message = view_text(fault)});
    } else {
        struct describe_backup_operations_response response = {0};
        struct arena arena;
        arena_init(&arena, SIZE_MAX / 2);
        backups_describe(shard->broker, request->message, &arena, &response);
        request_answer(request, shard, &response);
        arena_free(&arena);
    }
}

bool backup_operations_check(struct request *request)
{
    const struct describe_backup_operations_request *describe =
        request->api_key == API_DESCRIBE_BACKUP_OPERATIONS ? request->message : NULL;
    if (describe != NULL && !uuid_is_zero(describe->offsets_of) &&
        !request_may_quietly(request, request->home, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        access_respond_with_error(request, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
        return false;
    }
    return true;
}

void backup_operations_handle(struct request *request)
{
    request_send(request, &request->home->broker->shards[0], serve);
}
