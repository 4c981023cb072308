/* Open connections and the brokers' rates are sorted together by application. */
#include "client/admin/steering/applications.h"

#include <string.h>

#include "io/clock.h"

/* A healthy client gets retriable errors at each leader change. */
enum { RETRIABLE_ERROR_MS = 30000 };

/* An open connection, or one broker's rates. */
struct application_part {
    const char *key;
    struct view names[4]; /* as in the key */
    const struct describe_clients_response_client *connection;
    const struct describe_clients_response_application *rates;
};

struct application_parts {
    struct application_part *items;
    int32_t count;
};

struct totals {
    struct strings hosts;
    struct strings groups;
    struct strings writes;
    struct strings reads;
    uint64_t bytes_in;
    uint64_t bytes_out;
    int connections;
    int with_errors;
};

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
    EACH_OF(name, names.items, count < APPLICATION_MAX_NAMES ? count : APPLICATION_MAX_NAMES) {
        json_array_append_new(array, json_of_string(*name));
    }
    return array;
}

static void add_connection(struct arena *arena, struct totals *totals,
                           const struct describe_clients_response_client *facts)
{
    char *host = text_mutable(arena, text_of(arena, facts->address));
    char *colon = strrchr(host, ':');
    host[colon != NULL ? (size_t)(colon - host) : strlen(host)] = 0;
    strings_add(arena, &totals->hosts, host);
    if (facts->group.length > 0) {
        strings_add(arena, &totals->groups, text_of(arena, facts->group));
    }
    EACH_FIELD(topic, facts->topics) {
        if (topic->is_producer) {
            strings_add(arena, &totals->writes, text_of(arena, topic->name));
        }
        if (topic->is_consumer) {
            strings_add(arena, &totals->reads, text_of(arena, topic->name));
        }
    }
    totals->connections++;
    totals->bytes_in += (uint64_t)facts->bytes_in;
    totals->bytes_out += (uint64_t)facts->bytes_out;
    totals->with_errors += facts->last_error != KAFKA_NONE &&
                           (!kafka_error_is_retriable(facts->last_error) ||
                            facts->last_error_ms > clock_wall_ms() - RETRIABLE_ERROR_MS);
}

static json_t *rates_json(const double *per_second)
{
    return json_pack("{sfsfsfsfsf}", "bytes_in", per_second[CLIENT_BYTES_IN], "bytes_out",
                     per_second[CLIENT_BYTES_OUT], "requests", per_second[CLIENT_REQUESTS],
                     "connections", per_second[CLIENT_CONNECTIONS], "throttled_ms",
                     per_second[CLIENT_MUTED_MS]);
}

json_t *application_json(struct arena *arena, const struct application_sum *sum)
{
    const struct view *names = sum->parts->names;
    struct totals totals = {0};
    EACH_OF(part, sum->parts, sum->part_count) {
        if (part->connection != NULL) {
            add_connection(arena, &totals, part->connection);
            continue;
        }
        strings_add(arena, &totals.hosts, text_of(arena, part->rates->host));
        totals.bytes_in += (uint64_t)part->rates->closed[CLIENT_BYTES_IN];
        totals.bytes_out += (uint64_t)part->rates->closed[CLIENT_BYTES_OUT];
    }
    return json_pack("{sososososisisisIsIsososososo}", "name", json_of_text(names[0]), "user",
                     json_of_text(names[1]), "software", json_of_text(names[2]), "software_version",
                     json_of_text(names[3]), "connections", totals.connections, "hosts",
                     count_distinct(&totals.hosts), "with_errors", totals.with_errors, "bytes_in",
                     (json_int_t)totals.bytes_in, "bytes_out", (json_int_t)totals.bytes_out,
                     "groups", first_names(totals.groups), "writes", first_names(totals.writes),
                     "reads", first_names(totals.reads), "last_minute",
                     rates_json(sum->last_minute), "last_5_minutes",
                     rates_json(sum->last_five_minutes));
}

static void add_part(struct arena *arena, struct application_parts *parts,
                     struct application_part part)
{
    part.key = text_format(arena, "%s\t%s\t%s\t%s", text_of(arena, part.names[0]),
                           text_of(arena, part.names[1]), text_of(arena, part.names[2]),
                           text_of(arena, part.names[3]));
    *ARRAY_PUSH(arena, *parts) = part;
}

/* A figure from the network may be anything, but JSON has no NaN. */
static double sane(double rate)
{
    return rate > 0 && rate < 1e15 ? rate : 0;
}

bool admin_list_applications(struct client *client, struct arena *arena, const char *search,
                             struct client_list *clients, struct application_sums *sums)
{
    struct describe_clients_request filter = describe_clients_request_default;
    struct application_parts parts = {0};
    filter.states = CLIENTS_OPEN;
    filter.search = view_text(search);
    filter.include_applications = true;
    *sums = (struct application_sums){0};
    if (!admin_list_clients(client, arena, filter, CLIENTS_BY_NAME, clients)) {
        return false;
    }
    EACH(listed, *clients) {
        const struct describe_clients_response_client *facts = listed->facts;
        add_part(arena, &parts,
                 (struct application_part){.names = {client_application_name(facts->client_id),
                                                     facts->user, facts->software_name,
                                                     facts->software_version},
                                           .connection = facts});
    }
    EACH(rates, clients->applications) {
        if (rates->closed_count >= CLIENT_COUNTERS && rates->last_minute_count >= CLIENT_COUNTERS &&
            rates->last_five_minutes_count >= CLIENT_COUNTERS) {
            add_part(
                arena, &parts,
                (struct application_part){.names = {rates->name, rates->user, rates->software_name,
                                                    rates->software_version},
                                          .rates = rates});
        }
    }
    ARRAY_SORT(parts, array_compare_names);
    EACH(part, parts) {
        if (part == parts.items || strcmp(part->key, part[-1].key) != 0) {
            *ARRAY_PUSH(arena, *sums) = (struct application_sum){part->key, part};
        }
        struct application_sum *sum = &sums->items[sums->count - 1];
        sum->part_count++;
        for (int i = 0; part->rates != NULL && i < CLIENT_COUNTERS; i++) {
            sum->last_minute[i] += sane(part->rates->last_minute[i]);
            sum->last_five_minutes[i] += sane(part->rates->last_five_minutes[i]);
        }
    }
    return true;
}
