/* The image's parsers: the mount table and KAFKA_CREATE_TOPICS. */
#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "cli/container/mounts.h"
#include "cli/container/topic_list.h"
#include "protocol/codec.h"

enum { ARENA_BYTES = 1 << 19 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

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
    free(list);
    arena_free(&arena);
    return 0;
}
