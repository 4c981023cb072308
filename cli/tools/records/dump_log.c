/* kafka-dump-log. Files are mapped read-only, and their kind follows from their suffix. */
#include "cli/tools/records/dump.h"
#include "cli/tools/tools.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/command/command.h"

static const struct option_spec options[] = {
    {"files", "file,...", "Segments (.log), their indexes, and snapshots."},
    {"deep-iteration", NULL, "Print each record, not only each batch."},
    {"print-data-log", NULL, "Also print keys and values."},
    {"skip-record-metadata", NULL, "Print only keys and values, and no control records."},
    {"offsets-decoder", NULL, "Decode the records of __consumer_offsets."},
    {"transaction-log-decoder", NULL, "Decode the records of __transaction_state."},
    {"share-group-state-decoder", NULL, "Decode the records of __share_group_state."},
    {"cluster-metadata-decoder", NULL, "Decode the records of __cluster_metadata."},
    {"remote-log-metadata-decoder", NULL, "Decode the records of __remote_log_metadata."},
    {"key-decoder-class", "class", "Only StringDecoder is available.", OPTION_OPTIONAL_VALUE},
    {"value-decoder-class", "class", "Only StringDecoder is available.", OPTION_OPTIONAL_VALUE},
    {"max-bytes", "bytes", "Read only so much of each segment.", OPTION_INT32},
    {"max-message-size", "bytes", "Not needed: batches of any size are read.", OPTION_INT32},
    {"index-sanity-check", NULL, "Only check the size of each index."},
    {"verify-index-only", NULL, "Check each index against its segment, without printing it."},
    {0},
};

static bool map_file(const char *path, struct view *bytes)
{
    struct stat status = {0};
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    void *data = MAP_FAILED;
    if (fd >= 0 && fstat(fd, &status) == 0) {
        data = status.st_size > 0 ? mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_SHARED, fd, 0)
                                  : NULL;
    }
    if (data == MAP_FAILED) {
        command_error("Cannot read %s: %s", path, strerror(errno));
    }
    if (fd >= 0) {
        close(fd);
    }
    *bytes = data != MAP_FAILED && data != NULL ? (struct view){data, (size_t)status.st_size}
                                                : VIEW_EMPTY;
    return data != MAP_FAILED;
}

static void unmap_file(struct view bytes)
{
    if (bytes.length > 0) {
        munmap((void *)(uintptr_t)bytes.data, bytes.length);
    }
}

static bool dump_index(struct arena *arena, const struct dump_file *file, const char *suffix,
                       const struct dump_settings *settings)
{
    assert(suffix > file->path);
    struct view segment;
    if (!map_file(text_format(arena, "%.*s.log", (int)(suffix - file->path), file->path),
                  &segment)) {
        return false;
    }
    bool is_done = strcmp(suffix, ".index") == 0 ? dump_offset_index(file, segment, settings)
                                                 : dump_time_index(file, segment, settings);
    unmap_file(segment);
    return is_done;
}

static bool dump_by_suffix(struct arena *arena, struct dump_file *file, const char *suffix,
                           const struct dump_settings *settings)
{
    char *end;
    file->base_offset = strtoll(file->name, &end, 10);
    bool has_offset =
        end > file->name && file->base_offset >= 0 && file->base_offset < INT64_MAX - UINT32_MAX;
    if (strcmp(suffix, ".snapshot") == 0) {
        dump_producer_snapshot(file);
        return true;
    }
    if (strcmp(suffix, ".txnindex") == 0) {
        return dump_transaction_index(file);
    }
    if (strcmp(file->name, "bootstrap.checkpoint") == 0) {
        puts("KRaft bootstrap snapshot");
    } else if (!has_offset) {
        return command_error("The name of %s does not start with an offset.", file->path) == 0;
    } else if (strcmp(suffix, ".checkpoint") == 0) {
        printf("Snapshot end offset: %" PRId64 ", epoch: %ld\n", file->base_offset,
               strtol(end + 1, NULL, 10));
    } else if (strcmp(suffix, ".log") == 0) {
        printf("Log starting offset: %" PRId64 "\n", file->base_offset);
    } else {
        return dump_index(arena, file, suffix, settings);
    }
    return dump_segment(file, settings);
}

static bool dump_path(struct arena *arena, const char *path, const struct dump_settings *settings)
{
    const char *known[] = {".log", ".checkpoint", ".index", ".timeindex", ".txnindex", ".snapshot"};
    const char *slash = strrchr(path, '/');
    struct dump_file file = {path, slash != NULL ? slash + 1 : path};
    const char *suffix = strrchr(file.name, '.');
    printf("Dumping %s\n", path);
    if (suffix == NULL ||
        !strings_contain((struct strings){known, sizeof known / sizeof known[0]}, suffix)) {
        command_error("Ignoring unknown file %s", path);
        return true;
    }
    bool is_done = map_file(path, &file.bytes) && dump_by_suffix(arena, &file, suffix, settings);
    unmap_file(file.bytes);
    return is_done;
}

static const char *read_settings(const struct options *given, struct dump_settings *settings)
{
    static const char *const decoders[] = {[INTERNAL_OFFSETS] = "offsets-decoder",
                                           [INTERNAL_TRANSACTIONS] = "transaction-log-decoder",
                                           [INTERNAL_SHARE_STATE] = "share-group-state-decoder",
                                           [INTERNAL_METADATA] = "cluster-metadata-decoder",
                                           [INTERNAL_REMOTE_LOG] = "remote-log-metadata-decoder"};
    *settings = (struct dump_settings){
        .prints_data =
            options_count(given, "print-data-log|key-decoder-class|value-decoder-class") > 0,
        .skips_record_metadata = options_has(given, "skip-record-metadata"),
        .max_bytes = options_number(given, "max-bytes", -1),
        .checks_sanity_only = options_has(given, "index-sanity-check"),
        .verifies_only = options_has(given, "verify-index-only")};
    EACH(option, given->given) {
        for (int topic = INTERNAL_OFFSETS; topic <= INTERNAL_REMOTE_LOG; topic++) {
            if (options_is(option, decoders[topic])) {
                settings->decoder = topic;
            }
        }
        if ((options_is(option, "key-decoder-class") ||
             options_is(option, "value-decoder-class")) &&
            option->value != NULL && strstr(option->value, "StringDecoder") == NULL) {
            return text_format(given->arena, "%s cannot be loaded: this tool runs no Java code.",
                               option->value);
        }
    }
    settings->prints_records = settings->prints_data || settings->decoder != INTERNAL_NONE ||
                               options_has(given, "deep-iteration");
    return NULL;
}

static int run(struct command *command)
{
    struct dump_settings settings;
    const char *error = read_settings(command->options, &settings);
    if (error != NULL || !command_require(command, "files")) {
        return error != NULL ? command_error("%s", error) : 1;
    }
    struct strings paths =
        text_split(command->arena, options_value(command->options, "files"), ',');
    int code = 0;
    EACH(path, paths) {
        code = dump_path(command->arena, *path, &settings) ? code : 1;
    }
    return code;
}

int kafka_dump_log_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-dump-log", "Prints the files of a partition's log, and checks them.", options, run};
    return command_main(&spec, count, words);
}
