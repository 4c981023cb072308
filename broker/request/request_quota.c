/* A Produce request is charged on arrival, so that pipelining cannot outrun the quota. */
#include "broker/request/request_quota.h"

#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "base/log.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/request/authorize.h"
#include "io/clock.h"
#include "protocol/api_table.h"

enum { SHOWN_BYTES = 200, NS_PER_PERCENT = 10 * 1000 * 1000 };

struct request_quota {
    struct quota_account accounts[QUOTA_CLIENT_TYPES]; /* constant: other shards read them */
    int32_t throttle_ms;
    int32_t controller_ms; /* of a response whose version has no throttle time */
};

static int shown(struct view text)
{
    return text.length < SHOWN_BYTES ? (int)text.length : SHOWN_BYTES;
}

static struct quota_verdict charge(const struct request *request, struct shard *here,
                                   const struct quota_account *account, double amount,
                                   enum quota_mode mode)
{
    struct quota_verdict verdict =
        quota_ledger_charge(here->broker->quotas, account, amount, mode, clock_monotonic_ms());
    assert(account->type < QUOTA_CLIENT_TYPES);
    here->counters.throttled[account->type] += verdict.throttle_ms > 0 ? 1 : 0;
    here->counters.throttle_ms[account->type] += (uint64_t)verdict.throttle_ms;
    if (verdict.should_log) {
        const struct principal *principal = request_principal(request);
        struct view client_id = request->client_id.data != NULL ? request->client_id : VIEW_EMPTY;
        log_event(LOG_EVENT_THROTTLE, "quota",
                  "Throttling user %.*s, client id \"%.*s\" at %.*s for %d ms: %s=%.15g is "
                  "exceeded.",
                  shown(principal->user), (const char *)principal->user.data, shown(client_id),
                  (const char *)client_id.data, VIEW_PRINT(principal->address), verdict.throttle_ms,
                  quota_key(account->type), account->rate);
    }
    return verdict;
}

/* Charges one of the request's accounts, if it has that quota. Returns whether it is admitted. */
static bool charge_client(struct request *request, enum quota_type type, double amount,
                          enum quota_mode mode)
{
    struct request_quota *quota = request->quota;
    assert(quota != NULL && request->connection != NULL);
    if (quota->accounts[type].rate == 0) {
        return true;
    }
    struct quota_verdict verdict =
        charge(request, request->home, &quota->accounts[type], amount, mode);
    if (verdict.throttle_ms > quota->throttle_ms) {
        quota->throttle_ms = verdict.throttle_ms;
    }
    return verdict.is_admitted;
}

/* The requests with which a node opens a link, and which have no principal yet. */
static bool is_handshake(int16_t key)
{
    return key == API_SASL_HANDSHAKE || key == API_SASL_AUTHENTICATE || key == API_API_VERSIONS ||
           api_is_for_peers(key);
}

bool request_quota_begin(struct request *request)
{
    struct connection *connection = request->connection;
    struct shard *shard = request->home;
    struct view user = request_principal(request)->user;
    struct quota_limit limits[QUOTA_CLIENT_TYPES];
    assert(connection != NULL && request->quota == NULL);
    if (connection->peer != NULL || connection->listener->is_controller ||
        is_handshake(request->api_key)) {
        return true;
    }
    if (!quota_rules_find(shard->metadata->cluster->security.quotas, user, request->client_id,
                          limits)) {
        return true;
    }
    request->quota = request_take(request, 1, sizeof *request->quota);
    for (enum quota_type type = QUOTA_PRODUCE; type < QUOTA_CLIENT_TYPES; type++) {
        request->quota->accounts[type] = quota_ledger_account(
            shard->broker->quotas, type, limits[type], user, request->client_id);
    }
    if (request->api_key == API_PRODUCE) {
        charge_client(request, QUOTA_PRODUCE, (double)request->frame_length, QUOTA_PERMISSIVE);
        connection_mute(connection, request->quota->throttle_ms);
    }
    return true;
}

void quota_span_start(struct quota_span *span, const struct request *request, struct shard *here)
{
    const struct quota_account *account = &request->quota->accounts[QUOTA_REQUEST];
    if (account->rate > 0 && !here->is_in_quota_span) {
        here->is_in_quota_span = true;
        *span = (struct quota_span){here, *account, clock_monotonic_ns()};
    }
}

void quota_span_charge(const struct quota_span *span)
{
    uint64_t now_ns = clock_monotonic_ns();
    assert(span->shard->is_in_quota_span && now_ns >= span->start_ns);
    span->shard->is_in_quota_span = false;
    quota_ledger_record(span->shard->broker->quotas, &span->account,
                        (double)(now_ns - span->start_ns) / NS_PER_PERCENT, clock_monotonic_ms());
}

size_t request_quota_fetch_limit(const struct request *request, size_t max_bytes)
{
    const struct quota_account *account = &request->quota->accounts[QUOTA_FETCH];
    assert(request->api_key == API_FETCH || request->api_key == API_SHARE_FETCH);
    if (account->rate == 0) {
        return max_bytes;
    }
    double burst = quota_ledger_burst(request->home->broker->quotas, account);
    burst = burst < 1 ? 1 : burst; /* with 0 a fetch would not wait for records */
    return burst < (double)max_bytes ? (size_t)burst : max_bytes;
}

bool request_quota_admits_fetch(struct request *request, size_t bytes)
{
    assert(request->api_key == API_FETCH);
    return charge_client(request, QUOTA_FETCH, (double)bytes, QUOTA_STRICT);
}

void request_quota_charge_share_fetch(struct request *request, size_t bytes)
{
    assert(request->api_key == API_SHARE_FETCH);
    charge_client(request, QUOTA_FETCH, (double)bytes, QUOTA_PERMISSIVE);
}

void request_quota_charge_partitions(struct request *request, int32_t partitions)
{
    assert(partitions > 0);
    charge_client(request, QUOTA_MUTATION, partitions, QUOTA_PERMISSIVE);
}

/* Null if the version of the response has no throttle time. */
static const struct message_field *throttle_field(const struct request *request)
{
    const struct message_struct *body = request->api->response->body;
    for (unsigned i = 0; i < body->plain_count; i++) {
        const struct message_field *field = &body->fields[i];
        if (strcmp(field->name, "throttleTimeMs") == 0 &&
            request->api_version >= field->first_version &&
            request->api_version <= field->last_version) {
            return field;
        }
    }
    return NULL;
}

/* Most responses begin with the field. The few others, such as Produce, are encoded again. */
static void write_throttle_time(struct request *request, int32_t throttle_ms)
{
    const struct message_type *type = request->api->response;
    const struct message_field *field = throttle_field(request);
    if (field == type->body->fields) {
        store_be32(request->answer.data + request->answer_body, (uint32_t)throttle_ms);
    } else if (field != NULL) {
        struct view body = arena_copy(&request->arena, request_answer_body(request));
        uint8_t *response = request_take(request, 1, type->body->size_bytes);
        assert(field->kind == FIELD_INT32);
        if (message_decode(type, request->api_version, &body, &request->arena, response) ==
            STATUS_OK) {
            memcpy(response + field->offset, &throttle_ms, sizeof throttle_ms);
            request_encode(request, response);
        }
    }
}

static bool is_mutation(const struct request *request)
{
    return request->api_key == API_CREATE_TOPICS || request->api_key == API_DELETE_TOPICS ||
           request->api_key == API_CREATE_PARTITIONS;
}

void request_quota_note_response(struct request *request, const void *response)
{
    if (is_mutation(request) && throttle_field(request) == NULL) {
        const struct message_field *field = request->api->response->body->fields;
        assert(field->kind == FIELD_INT32);
        memcpy(&request->quota->controller_ms, (const uint8_t *)response + field->offset,
               sizeof request->quota->controller_ms);
    }
}

/* The active controller, which may be another node, reports a mutation quota in the response. */
static int32_t controller_throttle_ms(const struct request *request)
{
    if (!is_mutation(request) || request->silent || throttle_field(request) == NULL) {
        return request->quota->controller_ms;
    }
    struct view body = request_answer_body(request);
    assert(throttle_field(request) == request->api->response->body->fields);
    return body.length >= sizeof(int32_t) ? (int32_t)load_be32(body.data) : 0;
}

void request_quota_settle(struct request *request)
{
    struct request_quota *quota = request->quota;
    int32_t before_ms = quota->throttle_ms;
    assert(request->connection != NULL && before_ms >= 0);
    if (!request->silent) { /* as in Kafka, only the byte rate throttles acks=0 */
        charge_client(request, QUOTA_REQUEST, 0, QUOTA_PERMISSIVE);
    }
    int32_t controller_ms = controller_throttle_ms(request);
    int32_t throttle_ms = controller_ms > quota->throttle_ms ? controller_ms : quota->throttle_ms;
    request->trace.throttle_ms = throttle_ms;
    if (request->api_key != API_PRODUCE || throttle_ms > before_ms) {
        connection_mute(request->connection, throttle_ms);
    }
    if (throttle_ms > 0 && !request->silent) {
        write_throttle_time(request, throttle_ms);
    }
}

bool mutation_quota_begin(struct mutation_quota *quota, const struct request *request,
                          const struct record_table *quotas, enum quota_mode mode)
{
    const struct principal *principal = request_principal(request);
    struct quota_limit limits[QUOTA_CLIENT_TYPES];
    bool is_of_node = principal->address.length == 0;
    *quota = (struct mutation_quota){.request = request, .mode = mode};
    if (!is_of_node && quota_rules_find(quotas, principal->user, request->client_id, limits)) {
        quota->account =
            quota_ledger_account(request->home->broker->quotas, QUOTA_MUTATION,
                                 limits[QUOTA_MUTATION], principal->user, request->client_id);
    }
    return quota->account.rate > 0;
}

bool mutation_quota_admits(void *context, int32_t partitions)
{
    struct mutation_quota *quota = context;
    assert(partitions >= 0 && quota->account.type == QUOTA_MUTATION);
    struct quota_verdict verdict = charge(quota->request, &quota->request->home->broker->shards[0],
                                          &quota->account, partitions, quota->mode);
    if (verdict.throttle_ms > quota->throttle_ms) {
        quota->throttle_ms = verdict.throttle_ms;
    }
    return verdict.is_admitted;
}
