/* The open connections, summed by application: a name from the client id, a user and a library. */
#include <string.h>

#include "client/admin/steering/clients.h"
#include "client/util/text.h"
#include "services/http_api/handlers.h"

enum { UUID_CHARACTERS = 36, MAX_NAMES = 20 };

struct connection {
    const char *key; /* equal within an application */
    const char *name;
    const struct describe_clients_response_client *facts;
};

/* Libraries add a UUID or a number for each instance or thread, as in consumer-billing-3. */
static const char *application_name(struct arena *arena, struct view client_id)
{
    char *name = text_mutable(arena, text_of(arena, client_id));
    size_t length = strlen(name);
    for (size_t at = 1; at + UUID_CHARACTERS <= length; at++) {
        const char *uuid = name + at;
        if (uuid[-1] == '-' && uuid[8] == '-' && uuid[23] == '-' &&
            strspn(uuid, "0123456789abcdef-") >= UUID_CHARACTERS) {
            length = at > 1 ? at - 1 : length;
        }
    }
    size_t digits = length;
    while (digits > 0 && name[digits - 1] >= '0' && name[digits - 1] <= '9') {
        digits--;
    }
    name[digits > 1 && digits < length && name[digits - 1] == '-' ? digits - 1 : length] = 0;
    return name;
}

static int32_t count_distinct(struct strings *names)
{
    int32_t count = 0;
    ARRAY_SORT(*names, array_compare_names);
    EACH(name, *names) {
        if (count == 0 || strcmp(*name, names->items[count - 1]) != 0) {
            names->items[count++] = *name;
        }
    }
    return count;
}

static json_t *first_names(struct strings names)
{
    int32_t count = count_distinct(&names);
    json_t *array = json_array();
    EACH_OF(name, names.items, count < MAX_NAMES ? count : MAX_NAMES) {
        json_array_append_new(array, json_of_string(*name));
    }
    return array;
}

static json_t *application_of(struct arena *arena, const struct connection *first, int32_t count)
{
    struct strings hosts = {0};
    struct strings groups = {0};
    struct strings writes = {0};
    struct strings reads = {0};
    uint64_t bytes_in = 0;
    uint64_t bytes_out = 0;
    int with_errors = 0;
    EACH_OF(one, first, count) {
        char *host = text_mutable(arena, text_of(arena, one->facts->address));
        char *colon = strrchr(host, ':');
        host[colon != NULL ? (size_t)(colon - host) : strlen(host)] = 0;
        strings_add(arena, &hosts, host);
        if (one->facts->group.length > 0) {
            strings_add(arena, &groups, text_of(arena, one->facts->group));
        }
        EACH_FIELD(topic, one->facts->topics) {
            if (topic->is_producer) {
                strings_add(arena, &writes, text_of(arena, topic->name));
            }
            if (topic->is_consumer) {
                strings_add(arena, &reads, text_of(arena, topic->name));
            }
        }
        bytes_in += (uint64_t)one->facts->bytes_in;
        bytes_out += (uint64_t)one->facts->bytes_out;
        with_errors += one->facts->last_error != KAFKA_NONE;
    }
    return json_pack(
        "{sososososisisisIsIsososo}", "name", json_of_string(first->name), "user",
        json_of_text(first->facts->user), "software", json_of_text(first->facts->software_name),
        "software_version", json_of_text(first->facts->software_version), "connections", count,
        "hosts", count_distinct(&hosts), "with_errors", with_errors, "bytes_in",
        (json_int_t)bytes_in, "bytes_out", (json_int_t)bytes_out, "groups", first_names(groups),
        "writes", first_names(writes), "reads", first_names(reads));
}

json_t *api_list_applications(struct exchange *exchange)
{
    struct arena *arena = exchange->arena;
    struct page page = api_page(exchange);
    struct describe_clients_request filter = describe_clients_request_default;
    struct client_list clients;
    filter.states = CLIENTS_OPEN;
    filter.search = view_text(page.search);
    if (!api_ready(exchange) ||
        !admin_list_clients(exchange->client, arena, filter, CLIENTS_BY_NAME, &clients)) {
        return NULL;
    }
    struct connection *all = ARRAY_NEW(arena, clients.count + 1, struct connection);
    for (int32_t i = 0; i < clients.count; i++) {
        const struct describe_clients_response_client *facts = clients.items[i].facts;
        const char *name = application_name(arena, facts->client_id);
        const char *key = text_format(arena, "%s\t%s\t%s\t%s", name, text_of(arena, facts->user),
                                      text_of(arena, facts->software_name),
                                      text_of(arena, facts->software_version));
        all[i] = (struct connection){key, name, facts};
    }
    array_sort(all, clients.count, sizeof *all, array_compare_names);
    for (int32_t first = 0, end = 0; first < clients.count; first = end) {
        while (end < clients.count && strcmp(all[end].key, all[first].key) == 0) {
            end++;
        }
        if (page_takes_key(&page, all[first].key)) {
            page_add(&page, application_of(arena, all + first, end - first));
            page.has_more = !api_hold(exchange, (size_t)MAX_NAMES * API_ITEM_BYTES);
        }
    }
    return api_finish_clients(&page, &clients);
}
