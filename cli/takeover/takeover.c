/* A takeover reads Kafka's metadata, stages Ottla's directories beside Kafka's files, syncs them,
 * and then exchanges the two. A failure before the exchange removes the staged files. */
#include "cli/takeover/takeover.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "broker/data_dir.h"
#include "cli/takeover/kraft_log.h"
#include "cli/takeover/manifest.h"
#include "cli/takeover/zookeeper_mode.h"
#include "io/clock.h"
#include "io/random.h"
#include "storage/dirs/journal_link.h"
#include "storage/space/pinned_bytes.h"

struct takeover {
    const struct config *config;
    const struct takeover_options *options;
    struct arena arena;
    struct workspace workspace;
};

static void report(const struct takeover *takeover, const char *line)
{
    if (takeover->options->action == TAKEOVER_START) {
        log_info(TAKEOVER_LOG, "%s", line);
    } else {
        puts(line);
    }
}

#define REPORT(takeover, ...) report((takeover), text_format(&(takeover)->arena, __VA_ARGS__))

/* Beside Ottla's metadata directory, an unreadable one is only offline. */
static bool find_kafka_data(const struct workspace *workspace, bool *is_found)
{
    enum status failure = STATUS_OK;
    *is_found = false;
    EACH(path, workspace->listed) {
        struct log_dir_state state;
        enum status status = log_dir_inspect(*path, &state);
        if (status == STATUS_OK && state.has_data) {
            *is_found = false;
            return true;
        }
        status = status == STATUS_OK && !*is_found ? kafka_dir_exists(*path, is_found) : status;
        failure = status != STATUS_OK ? status : failure;
    }
    return files_check(failure, "read", "a directory of log.dirs");
}

static bool check_single_node(const struct config *config)
{
    uint32_t voters;
    config_list(config, CONFIG_CONTROLLER_QUORUM_VOTERS, &voters);
    if (voters > 1) {
        return TAKEOVER_FAIL(
            "This node is part of a larger cluster: controller.quorum.voters has %u "
            "nodes.",
            voters);
    }
    return config_has_role(config, "broker") == config_has_role(config, "controller") ||
           TAKEOVER_FAIL("This node is part of a larger cluster: process.roles is only %s.",
                         config_string(config, CONFIG_PROCESS_ROLES));
}

/* A metadata.log.dir outside log.dirs is only read. */
static bool read_kraft(struct catalog *catalog)
{
    const char *given = config_string(catalog->config, CONFIG_METADATA_LOG_DIR);
    struct kafka_dir home = {.path = given != NULL && given[0] != '\0' ? given : NULL};
    assert(catalog->cluster_id != NULL);
    EACH(dir, catalog->dirs) {
        bool has_log = false;
        if (home.path == NULL && !files_look_up(dir->path, KAFKA_METADATA_FOLDER, &has_log)) {
            return false;
        }
        home.path = has_log ? dir->path : home.path;
    }
    if (home.path == NULL) {
        return TAKEOVER_FAIL("No directory has " KAFKA_METADATA_FOLDER ". Set log.dirs and "
                             "metadata.log.dir as they were for Kafka.");
    }
    return kafka_dir_identify(&home) &&
           (strcmp(home.identity.cluster_id, catalog->cluster_id) == 0 ||
            TAKEOVER_FAIL("%s belongs to another cluster than log.dirs.", home.path)) &&
           kraft_log_read(PATH_IN(home.path, KAFKA_METADATA_FOLDER), catalog->kafka_node_id,
                          &catalog->metadata);
}

static bool choose_cluster_id(struct catalog *catalog)
{
    const char *given = text_of(catalog->arena, config_text(catalog->config, CONFIG_CLUSTER_ID));
    if (catalog->cluster_id == NULL) {
        catalog->cluster_id = given[0] != '\0' ? given : text_uuid(catalog->arena, random_uuid());
    }
    return given[0] == '\0' || strcmp(given, catalog->cluster_id) == 0 ||
           TAKEOVER_FAIL("The data is that of cluster %s, but cluster.id is %s.",
                         catalog->cluster_id, given);
}

static bool read_catalog(const struct takeover *takeover, struct catalog *catalog)
{
    const struct takeover_options *options = takeover->options;
    if (!check_single_node(takeover->config) ||
        !catalog_read_dirs(catalog, takeover->workspace.listed)) {
        return false;
    }
    const struct kafka_dir *first = &catalog->dirs.items[0];
    log_info(TAKEOVER_LOG, "Reading the data of Kafka broker %d (%s) in %s%s. %s",
             catalog->kafka_node_id, first->uses_zookeeper ? "ZooKeeper" : "KRaft", first->path,
             catalog->dirs.count > 1 ? " and further directories" : "",
             first->is_clean
                 ? "It was shut down cleanly."
                 : "It has not shut down cleanly, so its unsynced segments are checked.");
    bool is_read = first->uses_zookeeper ? zookeeper_mode_read(catalog, options->zookeeper,
                                                               options->zookeeper_timeout_ms)
                                         : read_kraft(catalog);
    return is_read && choose_cluster_id(catalog) && catalog_find_topics(catalog);
}

static bool stage(struct workspace *workspace, struct staging *staging, int64_t original_bytes)
{
    struct file *file_systems[DATA_DIRS_MAX] = {0};
    const struct kafka_dirs dirs = staging->catalog->dirs;
    assert(dirs.count > 0 && dirs.count <= DATA_DIRS_MAX && workspace->dirs.count == 0);
    bool is_staged = true;
    staging->targets = ARRAY_NEW(workspace->arena, dirs.count, const char *);
    for (int32_t i = 0; i < dirs.count && is_staged; i++) {
        const char *path = dirs.items[i].path;
        enum status status = file_open_file_system(path, &file_systems[i]);
        staging->targets[i] = text_format(workspace->arena, "%s/" WORKSPACE_STAGED, path);
        is_staged = (status == STATUS_UNSUPPORTED || files_check(status, "open", path)) &&
                    workspace_add(workspace, path);
    }
    is_staged = is_staged && staging_run(staging) && manifest_write(workspace, staging) &&
                files_write(PATH_IN(staging->targets[0], WORKSPACE_ORIGIN), VIEW_EMPTY) &&
                files_write(PATH_IN(staging->targets[0], PINNED_BYTES_NAME),
                            view_text(text_number(workspace->arena, original_bytes)));
    for (int32_t i = 0; i < dirs.count; i++) {
        /* A broker that runs as root keeps its access to the linked segments only if their folders
         * need it too (server/hardening/capabilities.h). */
        files_copy_owner(PATH_IN(dirs.items[i].path, WORKSPACE_NAME),
                         PATH_IN(dirs.items[i].path, "meta.properties"));
        is_staged = is_staged &&
                    files_sync_tree(PATH_IN(dirs.items[i].path, WORKSPACE_NAME), file_systems[i]);
        file_unref(file_systems[i]);
    }
    return is_staged && workspace_check_stopped(workspace);
}

static void print_topics(const struct catalog *catalog)
{
    printf("%10s %14s %12s  %s\n", "PARTITIONS", "OFFSETS", "SIZE", "TOPIC");
    EACH(topic, catalog->topics) {
        uint64_t offsets = 0;
        int64_t bytes = 0;
        EACH(partition, topic->partitions) {
            assert(partition->log.end_offset >= partition->log.start_offset);
            offsets += (uint64_t)(partition->log.end_offset - partition->log.start_offset);
            bytes += partition->log.size_bytes;
        }
        printf("%10d %14" PRIu64 " %12s  %s\n", topic->partitions.count, offsets,
               files_size_text(catalog->arena, bytes), topic->name);
    }
}

static void report_result(struct takeover *takeover, const struct staging *staging,
                          uint64_t elapsed_ms)
{
    const struct catalog *catalog = staging->catalog;
    const struct security_image *security = &catalog->metadata.security;
    const char *contents = text_format(
        &takeover->arena,
        "%d topics, %" PRId64 " partitions, %s of records, %zu ACLs, %zu SCRAM "
        "credentials and %zu quotas",
        catalog->topics.count, staging->partition_count,
        files_size_text(&takeover->arena, staging->size_bytes), record_table_count(security->acls),
        record_table_count(security->credentials), record_table_count(security->quotas));
    if (takeover->options->is_dry_run) {
        print_topics(catalog);
        REPORT(takeover, "Cluster %s can be taken over: %s. Nothing was changed.",
               catalog->cluster_id, contents);
    } else {
        REPORT(takeover,
               "Took over Kafka's cluster %s in %" PRIu64
               " ms: %s. %s of segments had to be copied.",
               catalog->cluster_id, elapsed_ms, contents,
               files_size_text(&takeover->arena, staging->copied_bytes));
    }
}

static bool take_over(struct takeover *takeover)
{
    struct workspace *workspace = &takeover->workspace;
    struct catalog catalog = {&takeover->arena, takeover->config};
    struct staging staging = {&catalog};
    struct tree_size original = {0};
    bool is_dry_run = takeover->options->is_dry_run;
    uint64_t started_ms = clock_monotonic_ms();
    assert(workspace->phase == PHASE_NONE);
    bool is_done =
        read_catalog(takeover, &catalog) &&
        takeover->options->find_voters(takeover->config, &takeover->arena, &staging.voters) &&
        takeover->options->check_start(takeover->config,
                                       takeover->options->action == TAKEOVER_START);
    EACH(dir, catalog.dirs) {
        is_done = is_done && workspace_measure(&takeover->arena, dir->path, &original);
    }
    is_done = is_done &&
              (is_dry_run ? staging_run(&staging) : stage(workspace, &staging, original.bytes));
    if (!is_done) {
        (void)(is_dry_run || workspace_complete(workspace));
        log_error(TAKEOVER_LOG,
                  "Kafka's data was not taken over, and is unchanged. Remove the cause "
                  "above, or start Ottla on an empty directory and copy the data from the running "
                  "Kafka with `ottla mirror`. See docs/guide/migrate.md.");
    } else if (!is_dry_run) {
        is_done = workspace_enter(workspace, PHASE_SAVING) && workspace_complete(workspace);
    }
    if (is_done) {
        report_result(takeover, &staging, clock_monotonic_ms() - started_ms);
    }
    kafka_metadata_free(&catalog.metadata);
    return is_done;
}

static struct tree_size measure_originals(const struct workspace *workspace)
{
    struct tree_size size = {0};
    assert(workspace->phase == PHASE_SERVING);
    EACH(dir, workspace->dirs) {
        files_measure(PATH_IN(*dir, WORKSPACE_ORIGINAL), &size);
    }
    return size;
}

static void report_originals(struct takeover *takeover)
{
    const struct tree_size size = measure_originals(&takeover->workspace);
    REPORT(takeover,
           "Kafka's original files in " WORKSPACE_NAME "/ hold %s, of which %s is not shared "
           "with Ottla's logs. Retention cannot free them. `ottla takeover --finish` removes them, "
           "and "
           "`ottla takeover --undo` returns to them.",
           files_size_text(&takeover->arena, size.bytes),
           files_size_text(&takeover->arena, size.unshared_bytes));
}

/* A later takeover has the same directory ids, and must be able to overwrite the folders of their
 * journals. One that cannot be found does not prevent an undo. */
static bool release_journals(struct takeover *takeover, struct strings *folders)
{
    uint32_t count;
    const struct view *roots = config_list(takeover->config, CONFIG_OTTLA_JOURNAL_DIRS, &count);
    bool is_done = true;
    EACH(dir, takeover->workspace.dirs) {
        struct journal_link *link;
        if (journal_link_open(*dir, roots, count, &link) == STATUS_OK && link != NULL &&
            link->lock != NULL && !link->is_orphan) {
            is_done = is_done && files_check(journal_link_release(link), "write to", link->path);
            strings_add(&takeover->arena, folders, text_mutable(&takeover->arena, link->path));
        }
        journal_link_free(link);
    }
    return is_done;
}

static bool discard(struct takeover *takeover)
{
    struct strings folders = {0};
    bool is_done = release_journals(takeover, &folders) &&
                   workspace_enter(&takeover->workspace, PHASE_DISCARDING) &&
                   workspace_complete(&takeover->workspace);
    EACH(folder, folders) {
        is_done = is_done && files_check(file_remove_tree(*folder), "remove", *folder);
    }
    return is_done;
}

static bool undo(struct takeover *takeover)
{
    struct workspace *workspace = &takeover->workspace;
    bool is_dry_run = takeover->options->is_dry_run;
    EACH(dir, workspace->dirs) {
        bool exists;
        if (!files_check(kafka_dir_exists(PATH_IN(*dir, WORKSPACE_ORIGINAL), &exists), "read",
                         *dir)) {
            return false;
        }
        if (!exists) {
            return TAKEOVER_FAIL("%s/" WORKSPACE_ORIGINAL " has lost Kafka's files.", *dir);
        }
    }
    if (!manifest_check_dirs(workspace) || !(is_dry_run || workspace_check_stopped(workspace)) ||
        !manifest_print_changes(workspace)) {
        return false;
    }
    EACH(dir, workspace->listed) {
        if (!strings_contain(workspace->dirs, *dir)) {
            REPORT(takeover, "%s was not Kafka's, and keeps Ottla's files. Empty it after an undo.",
                   *dir);
        }
    }
    if (!is_dry_run && !discard(takeover)) {
        return false;
    }
    report(takeover,
           is_dry_run ? "Nothing was changed."
                      : "Kafka's files are restored. Starting Ottla would take them over again.");
    return true;
}

static bool finish(struct takeover *takeover)
{
    struct workspace *workspace = &takeover->workspace;
    const char *size =
        files_size_text(&takeover->arena, measure_originals(workspace).unshared_bytes);
    if (takeover->options->is_dry_run) {
        REPORT(takeover, "Removing Kafka's original files would free %s now. Nothing was changed.",
               size);
        return true;
    }
    if (!manifest_check_dirs(workspace) || !workspace_enter(workspace, PHASE_REMOVING) ||
        !workspace_complete(workspace)) {
        return false;
    }
    REPORT(takeover, "Removed Kafka's original files, which freed %s. The takeover is final.",
           size);
    return true;
}

static bool resume(struct takeover *takeover)
{
    struct workspace *workspace = &takeover->workspace;
    assert(workspace_is_interrupted(workspace));
    bool moves = workspace->phase != PHASE_NONE && workspace->phase != PHASE_REMOVING;
    if (takeover->options->is_dry_run) {
        return workspace->phase == PHASE_NONE ||
               TAKEOVER_FAIL("An earlier command was interrupted. Repeat it without --dry-run.");
    }
    report(takeover, "Completing an interrupted takeover command.");
    return (!moves || (manifest_check_dirs(workspace) && workspace_check_stopped(workspace))) &&
           workspace_complete(workspace);
}

static bool run_action(struct takeover *takeover)
{
    struct workspace *workspace = &takeover->workspace;
    enum takeover_action action = takeover->options->action;
    bool was_interrupted = workspace_is_interrupted(workspace);
    if (was_interrupted && !resume(takeover)) {
        return false;
    }
    const char *dirs = strings_join(&takeover->arena, workspace->listed, ", ");
    bool is_kafkas = false;
    if (workspace->phase == PHASE_NONE && !find_kafka_data(workspace, &is_kafkas)) {
        return false;
    }
    if (action == TAKEOVER_UNDO || action == TAKEOVER_FINISH) {
        if (workspace->phase == PHASE_SERVING) {
            return action == TAKEOVER_UNDO ? undo(takeover) : finish(takeover);
        }
        return (was_interrupted && is_kafkas == (action == TAKEOVER_UNDO)) ||
               TAKEOVER_FAIL("There is no unfinished takeover in %s%s.", dirs,
                             is_kafkas ? "; the data is Kafka's" : "");
    }
    if (is_kafkas) {
        return (takeover->options->is_dry_run || workspace_check_stopped(workspace)) &&
               take_over(takeover);
    }
    return action == TAKEOVER_START || workspace->phase == PHASE_SERVING ||
           TAKEOVER_FAIL("There is no data of Kafka to take over in %s.", dirs);
}

bool takeover_run(const struct config *config, const struct takeover_options *options)
{
    struct takeover takeover = {config, options};
    struct workspace *workspace = &takeover.workspace;
    assert(options->action != TAKEOVER_START || !options->is_dry_run);
    array_arena_init(&takeover.arena);
    bool is_done = workspace_open(workspace, &takeover.arena, config);
    bool has_work = options->action != TAKEOVER_START || workspace->dirs.count > 0;
    is_done = is_done && (has_work || find_kafka_data(workspace, &has_work));
    is_done = is_done && (!has_work || (workspace_lock(workspace) && run_action(&takeover)));
    if (is_done && workspace->phase == PHASE_SERVING && options->action <= TAKEOVER_RUN) {
        report_originals(&takeover);
    }
    workspace_close(workspace);
    arena_free(&takeover.arena);
    return is_done;
}

enum status takeover_is_pending(const struct config *config, bool *is_pending)
{
    struct arena arena;
    struct workspace workspace;
    array_arena_init(&arena);
    bool is_known = workspace_open(&workspace, &arena, config);
    *is_pending = workspace_is_interrupted(&workspace);
    is_known = is_known && (*is_pending || find_kafka_data(&workspace, is_pending));
    arena_free(&arena);
    return is_known ? STATUS_OK : STATUS_IO;
}

enum status takeover_applies_to(const char *path, bool *applies)
{
    enum status status = file_exists_in(path, WORKSPACE_NAME, applies);
    if (status == STATUS_OK && !*applies) {
        status = file_exists_in(path, WORKSPACE_ORIGIN, applies);
    }
    return status == STATUS_OK && !*applies ? kafka_dir_exists(path, applies) : status;
}

bool takeover_read_identity(const char *path, struct log_dir_identity *identity)
{
    const struct path original = files_join(path, WORKSPACE_ORIGINAL);
    struct log_dir_state state;
    if (!files_check(log_dir_inspect(path, &state), "read", path)) {
        return false;
    }
    struct kafka_dir dir = {.path = state.is_formatted ? path : original.text};
    bool is_read = kafka_dir_identify(&dir);
    *identity = dir.identity;
    return is_read;
}
