/* The image's parsers: the mount table, KAFKA_CREATE_TOPICS, the roster in ZooKeeper and Redpanda's
 * flags. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "cli/container/mounts.h"
#include "cli/container/topic_list.h"
#include "cli/redpanda/broker_keys.h"
#include "cli/redpanda/start_flags.h"
#include "client/redpanda/properties.h"
#include "client/zookeeper/relay.h"
#include "protocol/codec.h"

enum { ARENA_BYTES = 1 << 19 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_roster(struct arena *arena, struct view text)
{
    struct roster roster;
    struct roster again;
    struct alter_user_scram_credentials_request users;
    if (!roster_parse(arena, text, &roster)) {
        return;
    }
    const char *formatted = roster_format(arena, &roster);
    assert(roster_parse(arena, view_text(formatted), &again));
    assert(strcmp(roster_format(arena, &again), formatted) == 0);
    EACH(request, roster.requests) {
        assert(!relay_read_users(request->request, arena, &users) ||
               relay_allows(request->request));
    }
}

static void fuzz_redpanda(struct arena *arena, const char *line)
{
    struct props flags = {0};
    struct props props = {0};
    struct broker_keys keys;
    struct scram_login user;
    bool is_first;
    if (start_flags_parse(arena, text_split(arena, line, ' '), &flags) == NULL &&
        start_flags_apply(arena, &flags, &props) == NULL &&
        broker_keys_read_user(arena, props_take(&flags, "user"), &user) == NULL &&
        broker_keys_derive(arena, &props, user, (struct cluster_users){user.name}, &keys) == NULL) {
        assert(broker_keys_other_seeds(arena, &props, &is_first).count <= props.count);
        assert(keys.local_server != NULL && props_take(&keys.keys, "listeners") != NULL);
        struct http_keys http = {.secures_ports = strlen(line) % 2 == 0};
        if (broker_keys_derive_http(arena, &props, &keys, &http) == NULL) {
            assert(http.keys.count < 64);
        }
        EACH(prop, props) {
            assert(!redpanda_is_needless(arena, *prop) || !redpanda_is_safeguard(arena, *prop));
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct view text = size > 0 ? (struct view){data, size} : VIEW_EMPTY;
    struct arena arena;
    struct mounts mounts;
    log_set_level(LOG_OFF);
    arena_init(&arena, ARENA_BYTES);
    if (mounts_parse(text, &arena, &mounts) == STATUS_OK) {
        for (size_t i = 0; i < mounts.count; i++) {
            assert(mounts_find(&mounts, mounts.items[i].point) == &mounts.items[i]);
        }
    }
    char *list = view_copy_text(text);
    struct create_topics_request request;
    if (topic_list_parse(list, ",", &arena, &request) == STATUS_OK) {
        struct buffer encoded = {0};
        assert(message_encode_to(&create_topics_request_type, 7, &request, &encoded) == STATUS_OK);
        buffer_free(&encoded);
    }
    arena_free(&arena);
    array_arena_init(&arena);
    fuzz_roster(&arena, text);
    fuzz_redpanda(&arena, list);
    arena_free(&arena);
    free(list);
    return 0;
}
