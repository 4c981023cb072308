/* The descriptors of the messages show where their lists, names and errors are. A result belongs to
 * the element with its name, or with its position if the results have no names. */
#include "client/admin/list_call.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "messages/find_coordinator.h"

enum { FIRST_BATCHED_FIND = 4, KEY_TYPE_TRANSACTION = 1, SHRINK_FACTOR = 8 };
enum { MAX_ITEMS = 1000, MAX_CHANGES = 250 };

/* An array field of a generated struct. */
struct wire_array {
    uint8_t *items;
    int32_t count;
};

struct element {
    struct view name;
    int32_t index;
    int32_t repeat; /* the earlier elements with this name */
    int32_t node;   /* -1: the target decides */
    bool is_settled;
};

struct elements {
    struct element *items;
    int32_t count;
};

struct list_call {
    struct client *client;
    struct arena *arena;
    struct target target;
    struct channel_request request;
    const struct message_field *request_list;
    const struct message_field *response_list;
    const struct message_field *result_name; /* null: the results go by position */
    struct list_result *results;
    struct elements pending;
    struct retry retry;
    int32_t max_items;
    bool must_shrink; /* a part may have been too large */
};

static struct wire_array array_in(const void *message, const struct message_field *field)
{
    struct wire_array array = {0};
    memcpy(&array, (const uint8_t *)message + field->offset, sizeof(void *) + sizeof(int32_t));
    return array;
}

static size_t element_bytes(const struct message_field *field)
{
    return field->structure != NULL ? field->structure->size_bytes : sizeof(struct view);
}

/* The last array; with a message, the last one that is not empty. */
static const struct message_field *find_list(const struct message_struct *shape,
                                             const void *message)
{
    const struct message_field *found = NULL;
    EACH_OF(field, shape->fields, shape->plain_count) {
        if ((field->flags & FIELD_ARRAY) != 0 &&
            (message == NULL || array_in(message, field).count > 0)) {
            found = field;
        }
    }
    return found;
}

static const struct message_field *find_name(const struct message_struct *shape)
{
    EACH_OF(field, shape->fields, shape->plain_count) {
        if (field->kind == FIELD_STRING && strcmp(field->name, "errorMessage") != 0) {
            return field;
        }
    }
    return NULL;
}

static struct view view_at(const uint8_t *item, const struct message_field *field)
{
    return *(const struct view *)(item + (field != NULL ? field->offset : 0));
}

static struct failure failure_in(struct arena *arena, const struct message_struct *shape,
                                 const uint8_t *item)
{
    int code = KAFKA_NONE;
    struct view message = VIEW_NULL;
    EACH_OF(field, shape->fields, shape->plain_count) {
        if (strcmp(field->name, "errorCode") == 0) {
            code = *(const int16_t *)(item + field->offset);
        } else if (strcmp(field->name, "errorMessage") == 0) {
            message = view_at(item, field);
        }
    }
    return failure_of(arena, code, message);
}

static int compare_names(const void *a, const void *b)
{
    return view_compare(((const struct element *)a)->name, ((const struct element *)b)->name);
}

static int compare_names_in_order(const void *a, const void *b)
{
    int order = compare_names(a, b);
    return order != 0 ? order
                      : ((const struct element *)a)->index - ((const struct element *)b)->index;
}

static int compare_parts(const void *a, const void *b)
{
    const struct element *left = a;
    const struct element *right = b;
    int order = left->repeat - right->repeat;
    order = order != 0 ? order : client_compare_ids(&left->node, &right->node);
    return order != 0 ? order : left->index - right->index;
}

static struct list_call begin(struct client *client, struct arena *arena, struct target target,
                              struct channel_request request)
{
    struct list_call call = {client, arena, target, request};
    call.request_list = find_list(api_find(request.api)->request->body, request.body);
    call.response_list = find_list(api_find(request.api)->response->body, NULL);
    assert(call.response_list != NULL);
    call.result_name = find_name(call.response_list->structure);
    call.retry = client_retry_start(client);
    call.max_items = target.kind == TARGET_CONTROLLER ? MAX_CHANGES : MAX_ITEMS;
    const struct message_field *field = call.request_list;
    struct wire_array list = field != NULL ? array_in(request.body, field) : (struct wire_array){0};
    call.results = ARRAY_NEW(arena, list.count, struct list_result);
    call.pending = (struct elements){ARRAY_NEW(arena, list.count, struct element), list.count};
    for (int32_t i = 0; i < list.count; i++) {
        struct view name = view_at(list.items + (size_t)i * element_bytes(field),
                                   field->structure != NULL ? find_name(field->structure) : NULL);
        call.pending.items[i] = (struct element){name, i, .node = -1};
        call.results[i].coordinator.id = -1;
    }
    ARRAY_SORT(call.pending, compare_names_in_order);
    for (int32_t i = 1; i < list.count && call.result_name != NULL; i++) {
        struct element *element = &call.pending.items[i];
        element->repeat = compare_names(element - 1, element) == 0 ? element[-1].repeat + 1 : 0;
    }
    return call;
}

/* The size of a request can be the cause of these, such as a limit on its partitions. */
static bool may_depend_on_size(int code)
{
    return code == KAFKA_POLICY_VIOLATION || code == FAILURE_PROTOCOL || code == FAILURE_ARGUMENT;
}

static void set_failure(struct list_call *call, struct elements part, struct element *element,
                        struct failure failure, bool is_retried)
{
    bool is_split = part.count > 1 && may_depend_on_size(failure.code);
    call->results[element->index].failure = failure;
    call->must_shrink |= is_split;
    element->is_settled = !is_retried && !is_split;
}

static void take_results(struct list_call *call, struct elements part, struct wire_array results)
{
    const struct message_struct *shape = call->response_list->structure;
    if (call->result_name != NULL) {
        ARRAY_SORT(part, compare_names);
    }
    EACH(element, part) {
        element->is_settled = true;
        call->results[element->index].failure = (struct failure){
            FAILURE_PROTOCOL, "The response lacks the result. See the broker's log."};
    }
    for (int32_t i = 0; i < results.count; i++) {
        uint8_t *item = results.items + (size_t)i * shape->size_bytes;
        struct element *element = &part.items[i];
        if (call->result_name != NULL) {
            const struct element wanted = {view_at(item, call->result_name)};
            element =
                bsearch(&wanted, part.items, (size_t)part.count, sizeof wanted, compare_names);
        }
        if (element == NULL) {
            continue;
        }
        int moved = client_routing_error(call->target.kind, shape, item);
        struct failure failure = moved != KAFKA_NONE ? failure_of(call->arena, moved, VIEW_NULL)
                                                     : failure_in(call->arena, shape, item);
        set_failure(call, part, element, failure, moved != KAFKA_NONE);
        call->results[element->index].item = failure.code == KAFKA_NONE ? item : NULL;
    }
}

static const void *request_of(const struct list_call *call, struct elements part)
{
    size_t body_bytes = api_find(call->request.api)->request->body->size_bytes;
    size_t bytes = element_bytes(call->request_list);
    struct wire_array all = array_in(call->request.body, call->request_list);
    struct wire_array list = {array_new(call->arena, part.count, bytes), part.count};
    for (int32_t i = 0; i < part.count; i++) {
        memcpy(list.items + (size_t)i * bytes, all.items + (size_t)part.items[i].index * bytes,
               bytes);
    }
    uint8_t *body = memcpy(array_new(call->arena, 1, body_bytes), call->request.body, body_bytes);
    memcpy(body + call->request_list->offset, &list, sizeof(void *) + sizeof(int32_t));
    return body;
}

static bool goes_by_name(const struct list_call *call)
{
    return call->target.kind == TARGET_COORDINATOR || call->target.kind == TARGET_TRANSACTION;
}

/* An element whose coordinator is not known yet goes alone. */
static bool find_target(struct list_call *call, const struct element *first, struct target *target)
{
    *target = first->node >= 0 ? TO_NODE(first->node) : call->target;
    if (first->node >= 0 || !goes_by_name(call)) {
        return true;
    }
    target->name = text_of(call->arena, first->name);
    const struct node_info *node =
        client_coordinator_of(call->client, *target, call->retry.deadline);
    if (node != NULL) {
        call->results[first->index].coordinator = (struct node_info){
            node->id, {text_of(call->arena, view_text(node->address.host)), node->address.port}};
    }
    return node != NULL;
}

/* A response with a routing error fails the call, but has the results of the other elements. */
static void send_part(struct list_call *call, struct elements part)
{
    struct client *client = call->client;
    size_t response_bytes = api_find(call->request.api)->response->body->size_bytes;
    struct call once = {call->target, call->request, array_new(call->arena, 1, response_bytes),
                        call->arena};
    once.request.body = request_of(call, part);
    bool is_done = find_target(call, part.items, &once.target) &&
                   client_call_once(client, &once, call->retry.deadline);
    struct wire_array results = array_in(once.response, call->response_list);
    if (results.count == part.count) {
        take_results(call, part, results);
        return;
    }
    if (is_done) {
        (void)client_check_results(client, results.count, part.count);
    }
    struct failure failure = client_copy_failure(client, call->arena);
    EACH(element, part) {
        set_failure(call, part, element, failure, kafka_error_is_retriable(failure.code));
    }
}

/* Sends each of the elements once. Progress renews the time for retries. An old broker that lacks
 * the request is not asked for the coordinators of the other names. */
static void send_parts(struct list_call *call, struct elements due)
{
    ARRAY_SORT(due, compare_parts);
    for (int32_t start = 0, end = 0; start < due.count; start = end) {
        const struct element *first = &due.items[end++];
        while (end < due.count && end - start < call->max_items &&
               (first->node >= 0 || !goes_by_name(call)) && due.items[end].node == first->node &&
               due.items[end].repeat == first->repeat) {
            end++;
        }
        send_part(call, (struct elements){&due.items[start], end - start});
        struct failure failure = call->results[first->index].failure;
        for (; failure.code == KAFKA_UNSUPPORTED_VERSION && first->node < 0 && goes_by_name(call) &&
               end < due.count;
             end++) {
            call->results[due.items[end].index].failure = failure;
            due.items[end].is_settled = true;
        }
        if (first->is_settled) {
            call->retry.deadline = client_retry_start(call->client).deadline;
        }
    }
}

struct list_result *admin_find_coordinators(struct client *client, struct arena *arena,
                                            enum target_kind kind, struct strings keys)
{
    struct find_coordinator_request request = find_coordinator_request_default;
    request.key_type = kind == TARGET_TRANSACTION ? KEY_TYPE_TRANSACTION : 0;
    request.coordinator_keys = text_views(arena, keys);
    request.coordinator_keys_count = keys.count;
    struct list_call call =
        begin(client, arena, TO_ANY,
              (struct channel_request){API_FIND_COORDINATOR, &request, FIRST_BATCHED_FIND});
    send_parts(&call, call.pending);
    EACH_OF(result, call.results, keys.count) {
        const struct find_coordinator_response_coordinator *found = result->item;
        if (found != NULL) {
            result->coordinator =
                (struct node_info){found->node_id, {text_of(arena, found->host), found->port}};
        }
    }
    return call.results;
}

/* Moves the elements that can be sent to the front, and returns them. */
static struct elements locate(struct list_call *call)
{
    struct strings names = {0};
    EACH(element, call->pending) {
        strings_add(call->arena, &names, text_of(call->arena, element->name));
    }
    const struct list_result *found =
        admin_find_coordinators(call->client, call->arena, call->target.kind, names);
    struct elements due = {call->pending.items, 0};
    for (int32_t i = 0; i < names.count; i++) {
        struct element element = call->pending.items[i];
        int code = found[i].failure.code;
        element.node = found[i].coordinator.id;
        call->results[element.index] =
            (struct list_result){NULL, found[i].failure, found[i].coordinator};
        if (code == KAFKA_NONE || code == KAFKA_UNSUPPORTED_VERSION || may_depend_on_size(code)) {
            call->pending.items[i] = due.items[due.count];
            due.items[due.count++] = element;
        } else {
            call->pending.items[i].is_settled = !kafka_error_is_retriable(code);
        }
    }
    return due;
}

static void drop_settled(struct list_call *call)
{
    const struct elements all = call->pending;
    call->pending.count = 0;
    EACH(element, all) {
        if (!element->is_settled) {
            element->node = -1;
            call->pending.items[call->pending.count++] = *element;
        }
    }
}

/* False when the time is over. */
static bool prepare_retry(struct list_call *call)
{
    if (call->must_shrink) {
        call->max_items = (call->max_items + SHRINK_FACTOR - 1) / SHRINK_FACTOR;
        call->must_shrink = false;
        return true;
    }
    (void)client_check_failure(call->client, call->results[call->pending.items->index].failure);
    return client_backoff(call->client, &call->retry);
}

struct list_result *admin_call_list(struct client *client, struct arena *arena,
                                    struct target target, struct channel_request request)
{
    struct list_call call = begin(client, arena, target, request);
    do {
        send_parts(&call,
                   goes_by_name(&call) && call.pending.count > 1 ? locate(&call) : call.pending);
        drop_settled(&call);
    } while (call.pending.count > 0 && prepare_retry(&call));
    EACH(element, call.pending) {
        call.results[element->index].failure = client_copy_failure(client, arena);
    }
    return call.results;
}

bool admin_check_list(struct client *client, const struct list_result *results, int32_t count)
{
    EACH_OF(result, results, count) {
        if (!client_check_failure(client, result->failure)) {
            return false;
        }
    }
    return true;
}
