/* AlterBalance and DescribeBalance. Both wait for samples and then run as controller commands, so
 * a deposed controller does not report a drain as finished. */
#include <assert.h>

#include "broker/api/controller_request.h"
#include "features/balance/api/handlers.h"
#include "features/balance/balancer.h"
#include "features/balance/commands.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "messages/api_keys.h"

struct balance_wait {
    struct sample_wait wait;
    struct request *request;
};

static enum status make_alter(const struct controller *controller, struct request *request,
                              struct record_list *records, void *response)
{
    (void)controller;
    struct model model = balancer_model(request->home->broker, &request->arena);
    struct refusal refusal = balance_alter(&model, request->message, records);
    balancer_wake(request->home->broker);
    assert(refusal.error == KAFKA_NONE || records->count == 0);
    *(struct alter_balance_response *)response = (struct alter_balance_response){
        .error_code = (int16_t)refusal.error, .error_message = refusal.why};
    return STATUS_OK;
}

static void fail_alter(void *response, int16_t error)
{
    *(struct alter_balance_response *)response =
        (struct alter_balance_response){.error_code = error};
}

static enum status make_describe(const struct controller *controller, struct request *request,
                                 struct record_list *records, void *response)
{
    struct model model = balancer_model(request->home->broker, &request->arena);
    assert(model.image == controller->image && records->count == 0);
    balance_describe(&model, request->message, response);
    return STATUS_OK;
}

static void fail_describe(void *response, int16_t error)
{
    *(struct describe_balance_response *)response =
        (struct describe_balance_response){.error_code = error};
}

static void start_command(struct shard *shard, struct mail *mail)
{
    static const struct controller_request_kind alter = {make_alter, fail_alter};
    static const struct controller_request_kind describe = {make_describe, fail_describe};
    struct request *request = request_of_mail(mail);
    assert(shard == request->home);
    controller_request_start(request, request->api_key == API_ALTER_BALANCE ? &alter : &describe);
}

static void sampled(struct sample_wait *wait)
{
    struct request *request = container_of(wait, struct balance_wait, wait)->request;
    request_send(request, request->home, start_command);
}

static void await_samples(struct shard *shard, struct mail *mail)
{
    struct request *request = request_of_mail(mail);
    struct balance_wait *own = request_take(request, 1, sizeof *own);
    assert(shard->number == 0);
    *own = (struct balance_wait){{.done = sampled}, request};
    balancer_await_samples(shard->broker, &own->wait);
}

void balance_handle(struct request *request)
{
    request_send(request, &request->home->broker->shards[0], await_samples);
}
