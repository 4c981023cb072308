/* The readers of Kafka's files and znodes, in a dry run of a takeover. The input is a list of
 * parts, each a kind:1, a length:2 and its bytes. A part is appended to a file, as it is or as a
 * record in a valid batch, or it is the content of the next znode that is read. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "cli/takeover/kraft_log.h"
#include "cli/takeover/staging.h"
#include "cli/takeover/znodes.h"
#include "protocol/records.h"

#define FIRST "/00000000000000000000"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const folders[] = {KAFKA_METADATA_FOLDER, "t-0", "__share_group_state-0"};
static const char *const files[] = {"meta.properties",
                                    KAFKA_METADATA_FOLDER FIRST ".log",
                                    KAFKA_METADATA_FOLDER
                                    "/00000000000000000001-0000000001.checkpoint",
                                    "recovery-point-offset-checkpoint",
                                    "log-start-offset-checkpoint",
                                    ".kafka_cleanshutdown",
                                    "t-0" FIRST ".log",
                                    "t-0" FIRST ".index",
                                    "t-0" FIRST ".timeindex",
                                    "t-0" FIRST ".txnindex",
                                    "t-0" FIRST ".log.swap",
                                    "t-0/00000000000000000001.snapshot",
                                    "t-0/00000000000000000002.log",
                                    "t-0/leader-epoch-checkpoint",
                                    "__share_group_state-0" FIRST ".log"};

enum {
    FILES = sizeof files / sizeof *files,
    ZNODE = 15,
    AS_RECORD = 16,
    AS_CONTROL = 32,
    HEAD = 3
};

static bool next_part(struct view *input, uint8_t *kind, struct view *part)
{
    if (input->length < HEAD || load_be16(input->data + 1) > input->length - HEAD) {
        return false;
    }
    *kind = input->data[0];
    *part = view_slice(*input, HEAD, load_be16(input->data + 1));
    *input = view_slice(*input, HEAD + part->length, input->length - HEAD - part->length);
    return true;
}

static bool get_node(void *input, const char *path, struct arena *arena, struct view *data)
{
    uint8_t kind = 0;
    (void)path;
    (void)arena;
    while (kind != ZNODE && next_part(input, &kind, data)) {
    }
    *data = kind == ZNODE ? *data : VIEW_NULL;
    return true;
}

static bool list_node(void *input, const char *path, struct arena *arena, struct strings *names)
{
    struct view data = VIEW_NULL;
    if (get_node(input, path, arena, &data) && data.length > 0) {
        *names = text_split(arena, text_of(arena, data), ',');
    }
    return true;
}

/* A record's key is the first four bytes of its part. */
static void write_file(const char *root, int number, struct view input)
{
    struct buffer content = {0};
    struct view part;
    uint8_t kind;
    for (int64_t offset = 0; next_part(&input, &kind, &part);) {
        if ((kind & ZNODE) == number && (kind & AS_RECORD) != 0 && part.length >= 4) {
            struct batch_builder builder;
            batch_builder_start(&builder);
            builder.header.base_offset = offset++;
            builder.header.attributes = (kind & AS_CONTROL) != 0 ? BATCH_CONTROL : 0;
            batch_builder_add(&builder, 1, view_slice(part, 0, 4),
                              view_slice(part, 4, part.length - 4), NULL, 0);
            batch_builder_finish(&builder, 0, &content);
        } else if ((kind & ZNODE) == number) {
            buffer_append(&content, part.data, part.length);
        }
    }
    assert(content.length == 0 || files_write(PATH_IN(root, files[number]), buffer_view(&content)));
    buffer_free(&content);
}

static void dry_run(const char *root, const struct config *config, struct view input)
{
    struct arena arena;
    struct catalog catalog = {&arena, config};
    const struct znode_source source = {get_node, list_node, &input};
    array_arena_init(&arena);
    bool is_read =
        catalog_read_dirs(&catalog, (struct strings){&root, 1}) &&
        (catalog.dirs.items[0].uses_zookeeper
             ? znodes_read(&source, true, &arena, &catalog.metadata, &catalog.cluster_id)
             : kraft_log_read(PATH_IN(root, folders[0]), catalog.kafka_node_id, &catalog.metadata));
    if (is_read && catalog.cluster_id != NULL && catalog_find_topics(&catalog) &&
        staging_run(&(struct staging){&catalog})) {
        EACH(topic, catalog.topics) {
            assert(strchr(topic->name, '/') == NULL);
            EACH(partition, topic->partitions) {
                assert(partition->log.start_offset <= partition->log.end_offset);
            }
        }
    }
    kafka_metadata_free(&catalog.metadata);
    arena_free(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct config *config;
    char why[CONFIG_WHY_BYTES];
    char root[] = "/dev/shm/ottla-fuzz-XXXXXX";
    log_set_level(LOG_OFF);
    assert(config != NULL || config_load(&(struct config_sources){0}, &config, why) == STATUS_OK);
    assert(mkdtemp(root) != NULL);
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        assert(files_make_directory(PATH_IN(root, folders[i])));
    }
    for (int i = 0; i < FILES; i++) {
        write_file(root, i, (struct view){data, size});
    }
    dry_run(root, config, (struct view){data, size});
    assert(file_remove_tree(root) == STATUS_OK);
    return 0;
}
