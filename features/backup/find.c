/* Chooses the source of an operation. Without a name, the cluster's own backups come first, then
 * those of its lineage. It never guesses between forks, clusters, or topics of one name: it lists
 * the candidates in the operation's notes, and fails. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "features/backup/lineage.h"
#include "features/backup/state.h"

enum { MAX_CANDIDATES = 64 };

/* The last backup of a topic id or of a cluster, or the uploads of a tiered topic. */
struct candidate {
    struct backup_summary summary; /* without a name for uploads */
    struct uuid topic_id;
    bool is_continued; /* a newer candidate was restored from it */
};

struct search {
    struct operation *operation;
    struct object_store *store;
    struct store_error *error;
    struct backup_summaries all;
    bool is_forked;
    int count;
    struct candidate candidates[MAX_CANDIDATES]; /* the newest first */
};

static struct object_name folder_of(const struct search *search, const struct candidate *candidate)
{
    const struct object_name cluster = layout_cluster(candidate->summary.store_id);
    struct view topic = view_text(search->operation->topic);
    return topic.length > 0 ? layout_topic(cluster.text, topic, candidate->topic_id) : cluster;
}

static void add_candidate(struct search *search, struct candidate candidate)
{
    const char *folder = search->operation->folder.text;
    if (search->count == MAX_CANDIDATES ||
        (folder[0] != '\0' && strcmp(folder, folder_of(search, &candidate).text) != 0)) {
        return;
    }
    for (int i = 0; i < search->count; i++) {
        const struct candidate *newer = &search->candidates[i];
        if (search->is_forked && !backup_same_writer(&newer->summary, &candidate.summary)) {
            continue;
        }
        if (uuid_equal(newer->topic_id, candidate.topic_id)) {
            return;
        }
        candidate.is_continued |=
            uuid_equal(newer->topic_id, lineage_topic_id(newer->topic_id, candidate.topic_id,
                                                         &candidate.summary.name));
    }
    search->candidates[search->count++] = candidate;
}

static enum status add_backup(struct search *search, const struct backup_summary *summary)
{
    struct operation *operation = search->operation;
    struct backup_metadata metadata;
    struct arena arena;
    if (operation->topic[0] == '\0') {
        add_candidate(search, (struct candidate){*summary});
        return STATUS_OK;
    }
    arena_init(&arena, SIZE_MAX / 2);
    enum status status =
        catalog_read_metadata(search->store, summary, &arena, &metadata, search->error);
    const struct backup_metadata_topic *topic =
        status == STATUS_OK ? backup_find_topic(&metadata, view_text(operation->topic)) : NULL;
    if (topic != NULL) {
        add_candidate(search, (struct candidate){*summary, topic->topic_id});
    } else if (search->count > 0 && (status == STATUS_NOT_FOUND || status == STATUS_CORRUPT)) {
        losses_add(&operation->notes, "An older backup was not searched: %s.", search->error->text);
        status = STATUS_OK;
    }
    arena_free(&arena);
    return status;
}

/* Adds the tiered topics of the wanted name in a cluster's folder. */
static enum status add_uploads(struct search *search, struct uuid store_id)
{
    struct operation *operation = search->operation;
    const struct object_name topics =
        object_name("%s" LAYOUT_TOPICS, layout_cluster(store_id).text);
    struct buffer names = {0};
    enum status status = object_list(search->store, topics.text, &names, search->error);
    EACH_OBJECT(name, &names) {
        const struct object_name folder = object_name("%s%s", topics.text, name);
        struct candidate candidate = {.summary.store_id = store_id};
        struct backup_metadata description;
        if (status != STATUS_OK || !layout_topic_id(name, &candidate.topic_id) ||
            strcmp(folder.text, folder_of(search, &candidate).text) != 0) {
            continue;
        }
        status = catalog_read_description(search->store, folder.text, &operation->arena,
                                          &description, search->error);
        if (status == STATUS_OK && view_is(description.topics->name, operation->topic) &&
            (search->is_forked || description.adopted_ms == operation->summary.adopted_ms)) {
            candidate.summary.adopted_ms = description.adopted_ms;
            add_candidate(search, candidate);
        }
        status = status == STATUS_NOT_FOUND || status == STATUS_CORRUPT ? STATUS_OK : status;
    }
    buffer_free(&names);
    return status;
}

static enum status add_all_uploads(struct search *search)
{
    struct buffer names = {0};
    enum status status = object_list(search->store, LAYOUT_ROOT, &names, search->error);
    search->is_forked = true;
    EACH_OBJECT(name, &names) {
        struct uuid id;
        if (status == STATUS_OK &&
            uuid_parse(view_slice(view_text(name), 0, strlen(name) - 1), &id) == STATUS_OK) {
            status = add_uploads(search, id);
        }
    }
    buffer_free(&names);
    return status;
}

static void note_candidate(struct search *search, const struct candidate *candidate)
{
    struct operation *operation = search->operation;
    const struct backup_summary *summary = &candidate->summary;
    if (summary->name.text[0] == '\0') {
        losses_add(
            &operation->notes,
            "--last-upload --folder %s has a tiered topic of that name, which is in no backup.",
            folder_of(search, candidate).text);
        return;
    }
    const char *option = operation->type == OPERATION_RESTORE ? "--backup " : "";
    losses_add(&operation->notes, "%s%s is the last backup of %s%s%s.",
               operation->type == OPERATION_RESTORE_CLUSTER ? "ottla.restore.backup=" : option,
               summary->name.text, folder_of(search, candidate).text,
               summary->parent.text[0] != '\0' ? ", whose cluster was restored from " : "",
               summary->parent.text);
}

static enum status add_own(struct search *search)
{
    const struct operation *operation = search->operation;
    const struct backup_summary *self = &operation->summary;
    enum status status = STATUS_OK;
    for (size_t i = search->all.count; i > 0 && status == STATUS_OK; i--) {
        const struct backup_summary *summary = &search->all.items[i - 1];
        if (backup_same_writer(summary, self) ||
            (search->count > 0 && strcmp(summary->name.text, self->parent.text) == 0)) {
            status = add_backup(search, summary);
        }
    }
    int backed_up = search->count;
    if (status == STATUS_OK && operation->type == OPERATION_RESTORE) {
        status = add_uploads(search, self->store_id);
    }
    while (!operation->to_last_upload && search->count > backed_up) {
        note_candidate(search, &search->candidates[--search->count]);
    }
    return status;
}

/* Narrows the search to the cluster's lineage, if that has a backup. */
static enum status narrow_to_lineage(struct search *search)
{
    const struct backup_summary *self = &search->operation->summary;
    struct backup_summaries *all = &search->all;
    size_t count = 0;
    for (size_t i = 0; i < all->count; i++) {
        if (uuid_equal(all->items[i].lineage, self->lineage)) {
            all->items[count++] = all->items[i];
        }
    }
    all->count = count > 0 ? count : all->count;
    enum status status = lineage_is_forked(search->store, all, count > 0 ? self : NULL,
                                           &search->is_forked, search->error);
    search->is_forked |= count > 0 && !search->operation->owns_folder;
    return status;
}

static bool is_named(const struct operation *operation)
{
    return operation->backup.text[0] != '\0' || operation->folder.text[0] != '\0';
}

static enum status add_candidates(struct search *search)
{
    const struct operation *operation = search->operation;
    const char *name = operation->backup.text;
    enum status status = STATUS_OK;
    /* The schedule cannot name a backup, so it takes the newest that is readable. */
    if (name[0] == '\0' && search->all.unreadable > 0 &&
        operation->type != OPERATION_VERIFY_SLICE) {
        return store_fail(search->error, STATUS_CORRUPT,
                          "the summary of a backup is corrupt or of a later "
                          "version, so the newest backup is unknown; name one");
    }
    search->is_forked = is_named(operation);
    if (!is_named(operation)) {
        status = operation->owns_folder ? add_own(search) : STATUS_OK;
        if (status != STATUS_OK || search->count > 0) {
            return status;
        }
        status = narrow_to_lineage(search);
    }
    bool has_backup = false;
    for (size_t i = search->all.count; i > 0 && status == STATUS_OK; i--) {
        if (name[0] == '\0' || strcmp(search->all.items[i - 1].name.text, name) == 0) {
            has_backup = true;
            status = add_backup(search, &search->all.items[i - 1]);
        }
    }
    if (status == STATUS_OK && search->count == 0 && name[0] == '\0' && operation->to_last_upload &&
        operation->type == OPERATION_RESTORE) {
        status = add_all_uploads(search);
    }
    if (status != STATUS_OK || search->count > 0) {
        return status;
    }
    return has_backup ? store_fail(search->error, STATUS_NOT_FOUND, "topic %s is not in %s",
                                   operation->topic, name[0] != '\0' ? name : "any backup")
                      : store_fail(search->error, STATUS_NOT_FOUND, "the store has no backup%s%s",
                                   name[0] != '\0' ? " " : "", name);
}

static enum status choose(struct search *search)
{
    struct operation *operation = search->operation;
    const struct candidate *first = search->candidates;
    bool is_ambiguous = search->is_forked && !is_named(operation);
    assert(search->count > 0 && !first->is_continued);
    for (int i = 1; i < search->count; i++) {
        is_ambiguous |= !search->candidates[i].is_continued;
    }
    for (int i = 0; i < search->count && is_ambiguous; i++) {
        note_candidate(search, &search->candidates[i]);
    }
    if (is_ambiguous) {
        return store_fail(
            search->error, STATUS_INVALID, "%s; name one",
            search->is_forked
                ? "the store has backups of several clusters, or of another copy of this one"
                : "several topics have had that name");
    }
    operation->is_own =
        operation->owns_folder && backup_same_writer(&operation->summary, &first->summary);
    operation->summary = first->summary;
    if (operation->type == OPERATION_DELETE) {
        return STATUS_OK;
    }
    return first->summary.name.text[0] != '\0'
               ? catalog_read_metadata(search->store, &first->summary, &operation->arena,
                                       &operation->metadata, search->error)
               : catalog_read_description(search->store, folder_of(search, first).text,
                                          &operation->arena, &operation->metadata, search->error);
}

enum status backup_find(struct remote_job *job)
{
    struct operation *operation = container_of(job, struct operation, job);
    struct search search = {operation, operation_store(operation), &job->error};
    assert(search.store != NULL && operation->summary.name.text[0] == '\0');
    enum status status =
        catalog_list(search.store, &operation->backups->catalog, &search.all, &job->error);
    status = status == STATUS_OK ? add_candidates(&search) : status;
    status = status == STATUS_OK ? choose(&search) : status;
    free(search.all.items);
    return status;
}
