/* One Produce request with one partition. */
#include "client/records/batch_append.h"

#include "messages/produce.h"

enum { LAST_PRODUCE_WITH_NAMES = 12 };

bool batch_append(struct client *client, const char *topic, int32_t partition, struct view batch)
{
    struct produce_request_partition_produce_data part = {partition, {batch}};
    struct produce_request_topic_produce_data data = {view_text(topic), .partition_data = &part,
                                                      .partition_data_count = 1};
    const struct produce_request request = {VIEW_NULL, -1,
                                            client_settings(client)->request_timeout_ms, &data, 1};
    struct produce_response response;
    struct arena arena;
    array_arena_init(&arena);
    const struct call call = {TO_LEADER(topic, partition),
                              {API_PRODUCE, &request, 0, LAST_PRODUCE_WITH_NAMES},
                              &response,
                              &arena};
    bool is_done = client_call(client, &call) &&
                   client_check_results(client, response.responses_count, 1) &&
                   client_check_results(client, response.responses->partition_responses_count, 1) &&
                   client_check(client, response.responses->partition_responses->error_code,
                                response.responses->partition_responses->error_message);
    arena_free(&arena);
    return is_done;
}
