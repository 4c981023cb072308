/* `ottla recover` with the cluster's own id: makes a stopped controller the only voter of the
 * metadata log, which is its own or a copy of another node's. Partition groups are not touched.
 *
 * If the source has lost its journal, each batch that its segments have beyond the checkpoint
 * becomes an entry again. Entries without a batch are gone, so its index may be lower than it
 * was. */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "broker/config/listeners.h"
#include "broker/metadata/image.h"
#include "broker/peer/node_level.h"
#include "broker/quorum/recovery/recovery_file.h"
#include "broker/replica/peer_service.h"
#include "cli/format_voters.h"
#include "cli/recover_log.h"
#include "cli/recover_state.h"
#include "io/clock.h"
#include "storage/log_dir.h"

/* As in an unclean election: above any term that the lost voters can have reached. */
enum { TERM_MARGIN = 1000 };

/* The metadata log to continue from. */
struct source {
    struct recovery *recovery;
    struct journal_boot *part;
    int64_t last_ms; /* of its last batch; -1: it has none */
    struct history_recovery next;
    bool is_copied; /* by an earlier run */
};

static bool open_existing(struct recovery *recovery, const char *path)
{
    struct log_dir_state state;
    if (log_dir_inspect(path, &state) != STATUS_OK) {
        return false;
    }
    if (!state.is_formatted || !state.has_data) {
        fprintf(stderr, "ottla: %s has no metadata log; check log.dirs or --from\n", path);
        return false;
    }
    const struct log_dir_settings settings = {
        .path = path,
        .node_id = recovery->self.voters[0].node_id,
        .cluster_id = recovery->settings->cluster_id,
        .has_peers = true,
    };
    return log_dir_open(&settings, &recovery->dir) == STATUS_OK &&
           recovery_read_level(recovery, path) && recovery_open_journal(recovery, false);
}

/* If the log ends with the entry of an earlier run, the source of that run still decides which
 * nodes are newer. */
static bool plan(struct source *source, const char *path)
{
    struct recovery *recovery = source->recovery;
    struct history_recovery before;
    enum recovery_state state;
    uint64_t index;
    uint64_t term;
    source->part = boot_find(&recovery->boot, METADATA_GROUP_ID);
    if (recovery_file_read(path, &before, &state) != STATUS_OK) {
        return false;
    }
    if (state == RECOVERY_COPYING) {
        fprintf(stderr, "ottla: %s has an incomplete copy; run the command again with --from\n",
                path);
        return false;
    }
    if (!recovery_find_end(recovery, source->part, &index, &term) ||
        recover_log_verify(recovery->dir, source->part, &source->last_ms) != STATUS_OK) {
        fprintf(stderr,
                "ottla: the metadata log in %s is corrupt or unreadable; use another node's\n",
                path);
        return false;
    }
    uint64_t min_term = divergence_min_term();
    int64_t now_ms = clock_wall_ms();
    source->next = (struct history_recovery){
        .time_ms = now_ms > before.time_ms ? now_ms : before.time_ms + 1,
        .term = (int64_t)(term > min_term ? term : min_term) + TERM_MARGIN,
        .source_term = (int64_t)recovery->metadata_term,
        .source_index = (int64_t)index,
    };
    if (before.time_ms > 0 && source->next.source_term > before.source_term &&
        source->next.source_term <= before.term) {
        source->next.source_term = before.source_term;
        source->next.source_index = before.source_index;
    }
    return history_recovery_is_valid(source->next) ||
           recovery_refuse("the clock of this machine is wrong");
}

static void describe(const struct source *source)
{
    const struct log_dir *dir = source->recovery->dir;
    char when[32] = "the start of the cluster";
    time_t seconds = (time_t)(source->last_ms / 1000);
    struct tm parts;
    if (source->last_ms >= 0 && gmtime_r(&seconds, &parts) != NULL) {
        strftime(when, sizeof when, "%Y-%m-%d %H:%M:%S UTC", &parts);
    }
    printf("The metadata log of node %d in %s ends in term %" PRId64 " at index %" PRId64 ".\n"
           "Changes after %s that only other nodes have are not recovered:\n"
           "  - created and deleted topics, added partitions and reassignments\n"
           "  - configs, ACLs, SCRAM credentials, delegation tokens, quotas and mirrors\n"
           "  - failovers of partitions with two replicas, and unclean elections\n",
           log_dir_identity(dir)->node_id, log_dir_path(dir), source->next.source_term,
           source->next.source_index, when);
    if (source->recovery->has_lost_journal) {
        printf("Its journal is lost, so later changes are not recovered even if it had them.\n");
    }
}

/* The voters that the node starts with: those of a static quorum, or else itself. */
static bool find_voter(struct recovery *node, struct arena *arena, struct quorum_list *listed)
{
    const struct format_settings alone = {.voters = FORMAT_VOTERS_SELF};
    struct view why = VIEW_NULL;
    if (!config_has_role(node->config, "controller")) {
        return recovery_refuse("this node is no controller; run the command on a controller with "
                               "an empty directory, and name this node's directory in --from");
    }
    if (quorum_voters_parse(node->config, arena, &listed->voters, &listed->count, &why) !=
        STATUS_OK) {
        fprintf(stderr, "ottla: %.*s\n", VIEW_PRINT(why));
        return false;
    }
    if (listed->count == 0) {
        return format_find_voters(node->config, &alone, arena, listed) &&
               (listed->count == 1 ||
                recovery_refuse("the properties have neither controller.quorum.voters nor "
                                "controller.quorum.bootstrap.servers"));
    }
    bool is_voter =
        quorum_voter_find(listed->voters, listed->count, node->self.voters[0].node_id) != NULL;
    return is_voter || recovery_refuse("controller.quorum.voters does not name this node");
}

/* Whether a run with this source has filled the directory, and the node has not led since. */
static bool is_repeated(struct recovery *node, const char *path, const struct source *source,
                        struct history_recovery before)
{
    uint64_t index;
    uint64_t term;
    return before.time_ms > 0 && before.source_term == source->next.source_term &&
           before.source_index == source->next.source_index && open_existing(node, path) &&
           recovery_find_end(node, boot_find(&node->boot, METADATA_GROUP_ID), &index, &term) &&
           (int64_t)node->metadata_term == before.term &&
           index == source->recovery->metadata_index + 1;
}

/* A node with data may have partition groups of another history, so its log is never replaced. An
 * earlier run may lack only its last sync, which is then all that remains to do. */
static bool check_empty(struct recovery *node, const char *path, struct source *source)
{
    struct log_dir_state found;
    struct history_recovery before;
    enum recovery_state state;
    if (log_dir_inspect(path, &found) != STATUS_OK ||
        recovery_file_read(path, &before, &state) != STATUS_OK) {
        return false;
    }
    if (!found.has_data || state == RECOVERY_COPYING) {
        return true;
    }
    source->is_copied = state == RECOVERY_COMPLETE && is_repeated(node, path, source, before);
    if (source->is_copied) {
        source->next = before;
    } else {
        fprintf(stderr, "ottla: --from needs an empty directory, but %s has data; move it aside\n",
                path);
    }
    return source->is_copied;
}

/* The directory stays marked as incomplete, so its partition replicas recover from the others. */
static bool copy_source(struct recovery *node, const char *path, const struct source *source)
{
    const struct log_dir_settings settings = {
        .path = path,
        .node_id = node->self.voters[0].node_id,
        .cluster_id = node->settings->cluster_id,
        .has_peers = true,
    };
    if (log_dir_open(&settings, &node->dir) != STATUS_OK) {
        return false;
    }
    node->status = recovery_file_write(path, source->next, RECOVERY_COPYING);
    if (node->status == STATUS_OK) {
        node->status = node_level_write(path, source->recovery->format_level);
    }
    if (node->status == STATUS_OK) {
        node->status = recover_log_copy(source->recovery->dir, node->dir);
    }
    source->part->is_kept = true; /* so that all of its records are written */
    return node->status != STATUS_OK || recovery_open_journal(node, true);
}

/* The file keeps the node from starting until all else is durable. */
static bool rebuild(struct recovery *node, const char *path, const struct source *source,
                    struct quorum_list listed)
{
    const struct raft_member self = {.id = node->self.voters[0].node_id, .flags = RAFT_VOTER};
    if (source->recovery == node) {
        node->status = recovery_file_write(path, source->next, RECOVERY_WRITING);
    } else if (!source->is_copied && !copy_source(node, path, source)) {
        return false;
    }
    if (node->status == STATUS_OK && !source->is_copied) {
        node->members = raft_members_encode(&self, 1);
        recovery_take(node, source->part, source->recovery->metadata_index,
                      (uint64_t)source->next.term - 1);
        while (journal_run_once(node->journal, clock_monotonic_ms())) {
        }
        block_unref(node->members.block);
    }
    if (node->status == STATUS_OK && node->taken == 0 && !source->is_copied) {
        node->status = STATUS_NO_SPACE;
    }
    enum status status = node->status;
    if (status == STATUS_OK && listed.count == 1) {
        status = quorum_file_write(path, listed, listed);
    }
    if (status == STATUS_OK) {
        status = recovery_file_write(path, source->next, RECOVERY_COMPLETE);
    }
    if (status != STATUS_OK) {
        fprintf(stderr, "ottla: cannot write to %s: %s. Run this again before starting the node\n",
                path, status_text(status));
        return false;
    }
    printf("Node %d is now the only voter of cluster %s. Start it first, and then the other nodes "
           "with the directories that they have.\n",
           self.id, node->settings->cluster_id);
    return true;
}

static bool run(struct recovery *node, const char *path, struct source *source, struct arena *arena)
{
    const struct recover_settings *settings = node->settings;
    const char *from = settings->from != NULL ? settings->from : path;
    struct quorum_list listed = {0};
    /* A broker's dry run shows where its log ends. */
    bool needs_voter = settings->accepts_loss || settings->from != NULL;
    if ((needs_voter && !find_voter(node, arena, &listed)) ||
        !open_existing(source->recovery, from) || !plan(source, from) ||
        (settings->from != NULL && !check_empty(node, path, source))) {
        return false;
    }
    describe(source);
    if (settings->accepts_loss) {
        return rebuild(node, path, source, listed);
    }
    printf("Compare all nodes that have their disks, and recover from the highest term, then "
           "index. A node with a newer log would stop, and keep its data.\n"
           "Nothing was changed. To proceed, add --accept-loss%s.\n",
           config_has_role(node->config, "controller") ? "" : " and --from, on a controller");
    return false;
}

bool recover_quorum(struct recovery *node, const char *path, struct arena *arena)
{
    struct quorum_voter self = {.node_id = config_int(node->config, CONFIG_NODE_ID)};
    struct log_dir_identity identity = {0};
    const char *from = node->settings->from;
    if (from != NULL && log_dir_read(from, &identity) != STATUS_OK) {
        return false;
    }
    struct quorum_voter owner = {.node_id = identity.node_id};
    struct recovery other = {
        .config = node->config, .settings = node->settings, .self = {&owner, 1}};
    struct source source = {.recovery = from != NULL ? &other : node};
    node->self = (struct quorum_list){&self, 1};
    bool is_done = run(node, path, &source, arena);
    node->self = (struct quorum_list){0};
    recovery_close(&other);
    return is_done;
}
