/* A leader knows only the producer id. Its coordinator has the transactional id, and the list of
 * clients has its connection. */
#include "client/admin/steering/open_transactions.h"

#include <inttypes.h>

#include "io/clock.h"

enum { MAX_HOLDERS = 8 };

const struct describe_clients_response_client *admin_find_writer(struct client *client,
                                                                 struct arena *arena,
                                                                 struct known_writers *writers,
                                                                 int64_t producer_id)
{
    struct describe_clients_request filter = describe_clients_request_default;
    filter.states = CLIENTS_OPEN | CLIENTS_CLOSED;
    filter.only_producers = true;
    if (!writers->is_listed &&
        !admin_list_clients(client, arena, filter, CLIENTS_BY_NAME, &writers->clients)) {
        writers->clients.count = 0;
    }
    writers->is_listed = true;
    const struct describe_clients_response_client *latest = NULL;
    int64_t latest_ms = -1;
    EACH(listed, writers->clients) {
        EACH_FIELD(topic, listed->facts->topics) {
            if (topic->producer_id == producer_id && topic->written_ms > latest_ms) {
                latest = listed->facts;
                latest_ms = topic->written_ms;
            }
        }
    }
    return latest;
}

void writer_to_json(const struct describe_clients_response_client *writer, json_t *object)
{
    const struct describe_clients_response_client none = {0};
    writer = writer != NULL ? writer : &none;
    json_object_set_new(object, "client_id", json_of_text(writer->client_id));
    json_object_set_new(object, "user", json_of_text(writer->user));
    json_object_set_new(object, "address", json_of_text(writer->address));
}

struct holder admin_find_holder(struct client *client, struct arena *arena, struct holders *holders,
                                int64_t producer_id)
{
    const struct transaction_filter filter = {-1, NULL, &producer_id, 1};
    struct holder holder = {producer_id, .start_ms = -1};
    struct transaction_infos found;
    struct transaction_info whole;
    EACH(known, *holders) {
        if (known->producer_id == producer_id) {
            return *known;
        }
    }
    if (holders->count == MAX_HOLDERS) {
        return holder;
    }
    if (admin_list_transactions(client, arena, &filter, &found) && found.count > 0) {
        holder.id = found.items->id;
        if (admin_describe_transaction(client, arena, holder.id, &whole)) {
            holder.start_ms = whole.start_ms;
        }
    }
    holder.writer = admin_find_writer(client, arena, &holders->writers, producer_id);
    *ARRAY_PUSH(arena, *holders) = holder;
    return holder;
}

const char *holder_text(struct arena *arena, struct holder holder)
{
    const char *text = holder.id != NULL ? text_format(arena, "transaction \"%s\"", holder.id)
                                         : text_format(arena, "a transaction of producer %" PRId64,
                                                       holder.producer_id);
    if (holder.writer != NULL) {
        text = text_format(arena, "%s of client \"%s\" at %s", text,
                           text_of(arena, holder.writer->client_id),
                           text_of(arena, holder.writer->address));
    }
    if (holder.start_ms >= 0) {
        text = text_format(arena, "%s, open for %" PRId64 " s", text,
                           (clock_wall_ms() - holder.start_ms) / 1000);
    }
    return text;
}

json_t *holder_json(struct holder holder)
{
    json_t *out =
        json_pack("{sosIso}", "transactional_id", json_of_string(holder.id), "producer_id",
                  (json_int_t)holder.producer_id, "start_ms", json_of_number(holder.start_ms));
    writer_to_json(holder.writer, out);
    return out;
}
