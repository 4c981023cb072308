/* Two FIFO queues, each with one checker. Only the head of a queue has state in its checker. */
#include "broker/api/records/validation.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/api/records/schema_lookup.h"
#include "broker/node.h"
#include "broker/request/request_quota.h"
#include "messages/errors.h"

enum {
    TURN_CREDIT = 1024 * 1024,      /* of each queue: a few milliseconds with gzip */
    LARGE_CREDIT = 16 * 1024 * 1024 /* a request that needs more moves to the second queue */
};

struct validation_queue {
    struct list requests;
    struct batch_checker checker;
};

struct validator {
    struct shard *shard;
    struct shard_task task;
    struct validation_queue usual;
    struct validation_queue large;
    struct validation_queue parked; /* for the Schema Registry */
    struct schema_cache *schemas;
    int64_t credit; /* left for the usual queue until the task runs */
};

static struct validation *head_of(const struct validation_queue *queue)
{
    struct list_link *link = list_first(&queue->requests);
    return link == NULL ? NULL : container_of(link, struct validation, link);
}

static bool may_wait(const struct validation *validation)
{
    for (int32_t i = 0; i < validation->count; i++) {
        const struct batch_check *check = &validation->checks[i];
        if (check->settings != NULL &&
            (check->schema_ids != NULL || batch_check_uses_codec(check))) {
            return true;
        }
    }
    return false;
}

/* True when all checks are complete. */
static bool run_checks(struct validation *validation, struct batch_checker *checker,
                       int64_t *credit)
{
    int64_t before = *credit;
    struct quota_span span;
    quota_span_begin(&span, validation->request, validation->request->home);
    while (validation->next < validation->count && *credit > 0) {
        struct batch_check *check = &validation->checks[validation->next];
        if (check->settings == NULL || batch_checker_run(checker, check, credit)) {
            validation->next++;
        }
    }
    quota_span_end(&span);
    validation->spent += before - *credit;
    return validation->next == validation->count;
}

/* The request may be freed when this returns. */
static void finish(struct validator *validator, struct validation *validation)
{
    struct connection *connection = validation->request->connection;
    assert(connection != NULL && validation->next == validation->count);
    list_remove(&validation->link);
    if (validation->successor != NULL) {
        list_push_back(&validator->usual.requests, &validation->successor->link);
    } else {
        assert(connection->validating == validation);
        connection->validating = NULL;
    }
    validation->done(validation);
}

static void schema_looked_up(struct shard *shard, struct mail *mail);

/* Finishes the validation, or parks it for one lookup. */
static void check_schemas(struct validator *validator, struct validation *validation)
{
    assert(validation->lookup == NULL);
    for (; validation->approved < validation->count; validation->approved++) {
        struct batch_check *check = &validation->checks[validation->approved];
        if (check->schema_ids != NULL) {
            validation->lookup = schema_lookup_next(&validator->schemas, validator->shard, check);
        }
        if (validation->lookup != NULL) {
            const struct schema_directory *directory = validator->shard->broker->schemas;
            validation->lookup->validation = validation;
            validation->lookup->mail.run = schema_looked_up;
            list_remove(&validation->link);
            list_push_back(&validator->parked.requests, &validation->link);
            directory->ask(directory->context, validation->lookup);
            return;
        }
    }
    finish(validator, validation);
}

static void schema_looked_up(struct shard *shard, struct mail *mail)
{
    struct schema_lookup *lookup = container_of(mail, struct schema_lookup, mail);
    struct validation *validation = lookup->validation;
    if (validation != NULL) {
        struct validator *validator = shard->validator;
        assert(validation->lookup == lookup);
        validation->lookup = NULL;
        schema_lookup_apply(validator->schemas, &validation->checks[validation->approved],
                            lookup->status);
        check_schemas(validator, validation);
        shard_background(shard, &validator->task); /* for the connection's next request */
    }
    free(lookup);
}

static void run_queue(struct validator *validator, struct validation_queue *queue, int64_t *credit)
{
    struct validation *head;
    while (*credit > 0 && (head = head_of(queue)) != NULL) {
        if (run_checks(head, &queue->checker, credit)) {
            check_schemas(validator, head);
        } else if (queue == &validator->usual && head->spent > LARGE_CREDIT) {
            batch_checker_abandon(&queue->checker); /* its current batch starts again */
            list_remove(&head->link);
            list_push_back(&validator->large.requests, &head->link);
        }
    }
    if (head_of(&validator->usual) != NULL || head_of(&validator->large) != NULL) {
        shard_background(validator->shard, &validator->task);
    }
}

static void run_turn(struct shard_task *task)
{
    struct validator *validator = container_of(task, struct validator, task);
    int64_t large_credit = TURN_CREDIT;
    validator->credit = TURN_CREDIT;
    run_queue(validator, &validator->usual, &validator->credit);
    run_queue(validator, &validator->large, &large_credit);
}

void validation_start(struct validation *validation)
{
    struct connection *connection = validation->request->connection;
    struct validator *validator = validation->request->home->validator;
    struct validation *before = connection == NULL ? NULL : connection->validating;
    assert(validation->done != NULL && validation->next == 0);
    if (before == NULL && !may_wait(validation)) {
        struct batch_checker checker = {0}; /* allocates nothing without a codec */
        int64_t credit = INT64_MAX;
        bool is_complete = run_checks(validation, &checker, &credit);
        assert(is_complete);
        (void)is_complete;
        validation->done(validation);
        return;
    }
    assert(connection != NULL); /* forwarded batches are not checked again */
    connection->validating = validation;
    if (before != NULL) {
        assert(before->successor == NULL);
        before->successor = validation;
        return;
    }
    bool is_first = head_of(&validator->usual) == NULL;
    list_push_back(&validator->usual.requests, &validation->link);
    if (is_first) {
        run_queue(validator, &validator->usual, &validator->credit);
    }
}

static void cancel_queue(struct validator *validator, struct validation_queue *queue)
{
    struct validation *head;
    batch_checker_abandon(&queue->checker);
    while ((head = head_of(queue)) != NULL) {
        if (head->lookup != NULL) {
            head->lookup->validation = NULL;
        }
        for (int32_t i = head->approved; i < head->next; i++) {
            if (head->checks[i].schema_ids != NULL && head->checks[i].error == KAFKA_NONE) {
                head->checks[i].error = KAFKA_NOT_LEADER_OR_FOLLOWER;
            }
        }
        for (; head->next < head->count; head->next++) {
            head->checks[head->next].error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        }
        finish(validator, head);
    }
}

void validator_cancel_all(struct shard *shard)
{
    struct validator *validator = shard->validator;
    cancel_queue(validator, &validator->large); /* first: successors join the usual queue */
    cancel_queue(validator, &validator->parked);
    cancel_queue(validator, &validator->usual);
    list_unlink(&validator->task.link);
}

void validator_open(struct shard *shard)
{
    struct validator *validator = memory_new_zero(1, sizeof *validator);
    validator->shard = shard;
    validator->task.run = run_turn;
    validator->credit = TURN_CREDIT;
    list_init(&validator->usual.requests);
    list_init(&validator->large.requests);
    list_init(&validator->parked.requests);
    shard->validator = validator;
}

void validator_close(struct shard *shard)
{
    struct validator *validator = shard->validator;
    assert(head_of(&validator->usual) == NULL && head_of(&validator->large) == NULL);
    batch_checker_free(&validator->usual.checker);
    batch_checker_free(&validator->large.checker);
    assert(head_of(&validator->parked) == NULL);
    free(validator->schemas);
    free(validator);
    shard->validator = NULL;
}
