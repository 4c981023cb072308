/* Anyone who reaches ZooKeeper can write the document, so every field is checked. */
#include "client/zookeeper/roster.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "client/util/json.h"

enum { FORMAT_VERSION = 1, CLUSTER_ID_MAX_BYTES = 64, ENDPOINT_MAX_BYTES = 300 };

static const char *const state_names[] = {"waiting", "admitted", "member"};

const char *roster_address(const char *endpoint)
{
    const char *mark = strstr(endpoint, "://");
    assert(mark != NULL);
    return mark + strlen("://");
}

static bool is_endpoint(struct arena *arena, const char *text)
{
    struct address address;
    for (const char *at = text; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~' || *at == ',') {
            return false;
        }
    }
    return strlen(text) <= ENDPOINT_MAX_BYTES && strstr(text, "://") != NULL &&
           client_parse_address(arena, text, &address);
}

static bool parse_strings(struct arena *arena, const json_t *list, struct strings *strings)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        if (text == NULL) {
            return false;
        }
        strings_add(arena, strings, text_of(arena, view_text(text)));
    }
    return json_is_array(list);
}

static bool parse_broker(struct arena *arena, json_t *object, struct roster *roster)
{
    struct roster_broker broker = {0};
    json_int_t id = -1;
    const char *state = "";
    int is_generated = 0;
    int relays = 0;
    int sets_acl = 0;
    json_t *endpoints = NULL;
    if (json_unpack(object, "{sI ss sb sb sb ss so}", "id", &id, "state", &state, "generated_id",
                    &is_generated, "relays", &relays, "sets_acl", &sets_acl, "process",
                    &broker.process, "endpoints", &endpoints) != 0 ||
        id < 0 || id >= INT32_MAX || roster_find(roster, (int32_t)id) != NULL ||
        !parse_strings(arena, endpoints, &broker.endpoints) || broker.endpoints.count == 0) {
        return false;
    }
    EACH(endpoint, broker.endpoints) {
        if (!is_endpoint(arena, *endpoint)) {
            return false;
        }
    }
    while (broker.state < ROSTER_MEMBER && strcmp(state, state_names[broker.state]) != 0) {
        broker.state++;
    }
    broker.id = (int32_t)id;
    broker.is_id_generated = is_generated != 0;
    broker.relays = relays != 0;
    broker.sets_acl = sets_acl != 0;
    broker.process = text_of(arena, view_text(broker.process));
    *ARRAY_PUSH(arena, roster->brokers) = broker;
    return strcmp(state, state_names[broker.state]) == 0;
}

static bool parse_request(struct arena *arena, json_t *object, struct roster *roster)
{
    struct roster_request *request = ARRAY_PUSH(arena, roster->requests);
    const char *id = "";
    const char *frame = "";
    json_t *response = NULL;
    int is_queued = 0;
    int is_taken = 0;
    if (json_unpack(object, "{ss sb sb ss so}", "id", &id, "queued", &is_queued, "taken", &is_taken,
                    "request", &frame, "response", &response) != 0) {
        return false;
    }
    *request =
        (struct roster_request){text_of(arena, view_text(id)), is_queued != 0, is_taken != 0};
    const char *text = json_string_value(response);
    if (text != NULL && text[0] == '\0') {
        request->response = VIEW_EMPTY;
    } else if (text != NULL && !base64_decode(arena, view_text(text), &request->response)) {
        return false;
    }
    return base64_decode(arena, view_text(frame), &request->request) && request->request.length > 0;
}

static bool parse_document(struct arena *arena, json_t *document, struct roster *roster)
{
    int version = 0;
    json_int_t created_ms = 0;
    const char *cluster_id = "";
    const char *origin = "";
    json_t *brokers = NULL;
    json_t *requests = NULL;
    if (json_unpack(document, "{si ss sI so so s?s}", "version", &version, "cluster_id",
                    &cluster_id, "created_ms", &created_ms, "brokers", &brokers, "requests",
                    &requests, "origin", &origin) != 0 ||
        version != FORMAT_VERSION || strlen(cluster_id) > CLUSTER_ID_MAX_BYTES || created_ms < 0 ||
        !json_is_array(brokers) || json_array_size(brokers) > ROSTER_BROKERS_MAX) {
        return false;
    }
    roster->cluster_id = text_of(arena, view_text(cluster_id));
    roster->origin = text_of(arena, view_text(origin));
    roster->created_ms = created_ms;
    for (size_t i = 0; i < json_array_size(brokers); i++) {
        if (!parse_broker(arena, json_array_get(brokers, i), roster)) {
            return false;
        }
    }
    for (size_t i = 0; i < json_array_size(requests); i++) {
        if (!parse_request(arena, json_array_get(requests, i), roster)) {
            return false;
        }
    }
    return true;
}

bool roster_parse(struct arena *arena, struct view text, struct roster *roster)
{
    *roster = (struct roster){.cluster_id = "", .origin = "", .version = ZOOKEEPER_NO_VERSION};
    if (text.length == 0 || text.length > ROSTER_MAX_BYTES) {
        return text.length == 0;
    }
    json_t *document = json_loadb((const char *)text.data, text.length, 0, NULL);
    bool is_valid = document != NULL && parse_document(arena, document, roster);
    json_decref(document);
    return is_valid;
}

static json_t *json_of_strings(struct strings strings)
{
    json_t *list = json_array();
    EACH(text, strings) {
        json_array_append_new(list, json_of_string(*text));
    }
    return list;
}

const char *roster_format(struct arena *arena, const struct roster *roster)
{
    json_t *brokers = json_array();
    EACH(broker, roster->brokers) {
        json_array_append_new(
            brokers, json_pack("{si ss sb sb sb ss so}", "id", broker->id, "state",
                               state_names[broker->state], "generated_id", broker->is_id_generated,
                               "relays", broker->relays, "sets_acl", broker->sets_acl, "process",
                               broker->process, "endpoints", json_of_strings(broker->endpoints)));
    }
    json_t *requests = json_array();
    EACH(request, roster->requests) {
        json_array_append_new(requests, json_pack("{ss sb sb so so}", "id", request->id, "queued",
                                                  request->is_queued, "taken", request->is_taken,
                                                  "request", json_of_bytes(request->request),
                                                  "response", json_of_bytes(request->response)));
    }
    json_t *document = json_pack(
        "{si so sI so so ss*}", "version", FORMAT_VERSION, "cluster_id",
        json_of_string(roster->cluster_id), "created_ms", (json_int_t)roster->created_ms, "brokers",
        brokers, "requests", requests, "origin", roster->origin[0] != '\0' ? roster->origin : NULL);
    size_t length = json_dumpb(document, NULL, 0, JSON_COMPACT);
    assert(length > 0 && length < INT32_MAX);
    char *text = ARRAY_NEW(arena, (int32_t)length + 1, char);
    json_dumpb(document, text, length, JSON_COMPACT);
    json_decref(document);
    return text;
}

bool roster_read(struct zookeeper *session, struct arena *arena, struct roster *roster)
{
    struct view text;
    int32_t version;
    if (!zookeeper_read(session, &text, &version)) {
        return false;
    }
    if (!roster_parse(arena, text, roster)) {
        return failure_set(&session->failure, FAILURE_PROTOCOL,
                           "its node %s is malformed or from a newer release; delete it",
                           session->path);
    }
    roster->origin = "";
    roster->version = version;
    return true;
}

bool roster_write(struct zookeeper *session, struct arena *arena, const struct roster *roster)
{
    struct view text = view_text(roster_format(arena, roster));
    bool is_written = false;
    if (text.length > ROSTER_MAX_BYTES || roster->brokers.count > ROSTER_BROKERS_MAX) {
        return failure_set(&session->failure, FAILURE_ARGUMENT,
                           "its node %s would exceed %d brokers or %d bytes", session->path,
                           ROSTER_BROKERS_MAX, ROSTER_MAX_BYTES);
    }
    return zookeeper_write(session, text, roster->version, &is_written) && is_written;
}

struct roster_broker *roster_find(const struct roster *roster, int32_t id)
{
    EACH(broker, roster->brokers) {
        if (broker->id == id) {
            return broker;
        }
    }
    return NULL;
}

void roster_put(struct arena *arena, struct roster *roster, const struct roster_broker *broker)
{
    struct roster_broker *known = roster_find(roster, broker->id);
    *(known != NULL ? known : ARRAY_PUSH(arena, roster->brokers)) = *broker;
}

struct roster_request *roster_find_request(const struct roster *roster, const char *id)
{
    EACH(request, roster->requests) {
        if (strcmp(request->id, id) == 0) {
            return request;
        }
    }
    return NULL;
}

void roster_remove_request(struct roster *roster, struct roster_request *request)
{
    ptrdiff_t after = roster->requests.items + --roster->requests.count - request;
    assert(after >= 0);
    memmove(request, request + 1, (size_t)after * sizeof *request);
}

int roster_members(const struct roster *roster, int32_t except_id)
{
    int count = 0;
    EACH(broker, roster->brokers) {
        count += broker->state == ROSTER_MEMBER && broker->id != except_id;
    }
    return count;
}
