/* Ranks the mounts at known paths: one with Ottla's data, then one that the user mounted, then the
 * image's anonymous volume. Among equals the order of the table decides. */
#include "cli/container/volume.h"

#include <assert.h>
#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "cli/takeover/takeover.h"
#include "cli/takeover/workspace.h"
#include "cli/container/mounts.h"
#include "io/file.h"

/* The image's VOLUME, and the only data directory of release 0.1.0's image. */
#define IMAGE_VOLUME "/data"
#define KAFKA_DATA "/var/lib/kafka/data"
/* An empty file in each directory that the image has formatted, from release 0.6.0 on. */
#define MARK_FILE ".image"

/* Some paths often have other uses. Without a broker's data, such a mount counts only if it is
 * empty, or if it has no visible files of the user. */
enum condition { ALWAYS, IF_EMPTY, IF_UNUSED };

static const struct known_path {
    const char *pattern;
    const char *below;
    enum condition counts;
} known_paths[] = {
    {KAFKA_DATA, ""},
    {"/var/lib/kafka", "/data"},
    {"/bitnami/kafka/data", ""},
    {"/bitnami/kafka", "/data"},
    {"/bitnami", "/kafka/data"},
    {"/kafka/data", ""},
    {"/kafka/kafka-logs*", ""},
    {"/kafka", "/data", IF_UNUSED},
    {"/tmp/kafka-logs", ""},
    {"/tmp/kraft-*-logs", ""},
    {"/opt/kafka/data", ""},
    {"/opt/kafka/kafka-logs", ""},
    {"/var/lib/redpanda/data", ""},
    {"/var/lib/redpanda", "/data"},
    {IMAGE_VOLUME, "", IF_UNUSED},
    {KAFKA_DATA "/*", "", IF_EMPTY},
    {"/kafka/data/*", "", IF_EMPTY},
    {IMAGE_VOLUME "/*", "", IF_EMPTY},
    {"/var/lib/kafka/log", "", IF_EMPTY},
    {"/opt/kafka/logs", "", IF_EMPTY},
};

enum rank { RANK_NONE, RANK_ANONYMOUS, RANK_MOUNTED, RANK_ANONYMOUS_DATA, RANK_DATA };

struct candidate {
    const char *path;
    enum rank rank;
};

struct survey {
    struct mounts mounts;
    struct candidate best;
    const char *rival;   /* another mounted directory with Ottla's data */
    const char *mounted; /* the first known path that the user mounted */
    const char *foreign; /* a directory with Kafka's data on such a mount, or taken over there */
    const char *other_foreign; /* a second one with Kafka's data */
    const char *occupied;      /* a mount that was passed over for the user's files */
    const char *unreadable;    /* a directory whose content is unknown after an I/O error */
};

struct contents {
    struct log_dir_state state;
    bool is_foreign;
    bool is_kafkas; /* see takeover_applies_to */
};

static bool note_entry(void *is_fresh, const char *name, bool is_directory)
{
    *(bool *)is_fresh = is_directory && strcmp(name, "lost+found") == 0;
    return *(bool *)is_fresh;
}

enum status volume_is_fresh(const char *path, bool *is_fresh)
{
    *is_fresh = true;
    return file_list(path, note_entry, is_fresh);
}

/* Such a directory is no candidate for holding this user's data. If it is chosen all the same,
 * opening it fails. */
static bool is_denied(const char *path)
{
    return access(path, R_OK | X_OK) != 0 && (errno == EACCES || errno == ELOOP);
}

static struct contents inspect(struct survey *survey, const char *path)
{
    struct contents found = {0};
    if (is_denied(path)) {
        return found;
    }
    enum status status = log_dir_inspect(path, &found.state);
    status = status == STATUS_OK ? takeover_applies_to(path, &found.is_kafkas) : status;
    if (status == STATUS_OK && found.state.is_formatted) {
        status = log_dir_is_foreign(path, &found.is_foreign);
    }
    survey->unreadable = status != STATUS_OK ? path : survey->unreadable;
    return found;
}

static bool holds_data(struct survey *survey, const char *path)
{
    const struct contents found = inspect(survey, path);
    return found.state.is_formatted && !found.is_foreign;
}

static bool is_empty(struct survey *survey, const char *path)
{
    bool is_fresh = false;
    if (!is_denied(path) && volume_is_fresh(path, &is_fresh) != STATUS_OK) {
        survey->unreadable = path;
    }
    return is_fresh;
}

static bool note_unexpected(void *expected, const char *name, bool is_directory)
{
    (void)is_directory;
    const char **pattern = expected;
    *pattern = fnmatch(*pattern, name, FNM_EXTMATCH) == 0 ? *pattern : NULL;
    return *pattern != NULL;
}

static bool has_only(struct survey *survey, const char *path, const char *pattern)
{
    if (!is_denied(path) && file_list_if_present(path, note_unexpected, &pattern) != STATUS_OK) {
        survey->unreadable = path;
    }
    return pattern != NULL;
}

/* A directory that has lost its meta.properties still has its lock file. The engine fills a new
 * volume at /kafka with the image's bin, config and data. */
static bool is_unused(struct survey *survey, const struct mount *mount, const char *path)
{
    bool counts = mount->is_anonymous || !has_only(survey, path, "!(.lock)") ||
                  (has_only(survey, path, "@(.*|lost+found)") &&
                   has_only(survey, mount->point, "@(.*|lost+found|bin|config|data|kafka-logs*)"));
    survey->occupied = counts ? survey->occupied : mount->point;
    return counts;
}

static int is_disk_error(const char *path, int error)
{
    (void)path;
    return error != ENOENT && error != ENOTDIR && error != EACCES && error != ELOOP;
}

static bool is_same_directory(const char *a, const char *b)
{
    struct stat one;
    struct stat other;
    return stat(a, &one) == 0 && stat(b, &other) == 0 && one.st_dev == other.st_dev &&
           one.st_ino == other.st_ino;
}

/* Kafka's directory may be two levels down: kafka/data, data/NODE_ID, kafka-logs-HOSTNAME. It stays
 * there after a takeover. */
static void find_foreign(struct plan *plan, const char *point, struct survey *survey)
{
    glob_t found = {0};
    const char *pattern = plan_text(plan, "%s{,/*,/*/*}", point);
    if (glob(pattern, GLOB_BRACE | GLOB_ONLYDIR, is_disk_error, &found) == GLOB_ABORTED) {
        survey->unreadable = point;
        return; /* glob has freed the paths */
    }
    for (size_t i = 0; i < found.gl_pathc; i++) {
        if (strstr(found.gl_pathv[i], "/" WORKSPACE_NAME "/") != NULL) {
            continue;
        }
        struct survey below = {0};
        const struct contents contents = inspect(&below, found.gl_pathv[i]);
        survey->unreadable = below.unreadable != NULL ? point : survey->unreadable;
        if (!contents.is_kafkas && !contents.is_foreign) {
            continue;
        }
        const char *path = plan_text(plan, "%s", found.gl_pathv[i]);
        if (survey->foreign == NULL) {
            survey->foreign = path;
        } else if (!is_same_directory(path, survey->foreign)) {
            survey->other_foreign = path;
        }
    }
    globfree(&found);
}

/* A volume that was first mounted at another known path has its data at another depth. */
static struct candidate rank_mount(struct plan *plan, const struct known_path *known,
                                   const struct mount *mount, struct survey *survey)
{
    const char *const places[] = {known->below, "", "/data", "/kafka/data"};
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        const char *path = plan_text(plan, "%s%s", mount->point, places[i]);
        if (holds_data(survey, path)) {
            return (struct candidate){path, mount->is_anonymous ? RANK_ANONYMOUS_DATA : RANK_DATA};
        }
    }
    const char *path = plan_text(plan, "%s%s", mount->point, known->below);
    if (mount->is_read_only || (known->counts == IF_EMPTY && !is_empty(survey, mount->point)) ||
        (known->counts == IF_UNUSED && !is_unused(survey, mount, path))) {
        return (struct candidate){path, RANK_NONE};
    }
    return (struct candidate){path, mount->is_anonymous ? RANK_ANONYMOUS : RANK_MOUNTED};
}

static void consider(struct plan *plan, const struct known_path *known, const struct mount *mount,
                     struct survey *survey)
{
    struct stat info;
    if (stat(mount->point, &info) != 0) {
        survey->unreadable = is_disk_error(mount->point, errno) ? mount->point : survey->unreadable;
        return;
    }
    if (!S_ISDIR(info.st_mode)) {
        return;
    }
    struct candidate candidate = rank_mount(plan, known, mount, survey);
    if (candidate.rank < RANK_ANONYMOUS_DATA) {
        find_foreign(plan, mount->point, survey);
    }
    if (candidate.rank != RANK_NONE && !mount->is_anonymous && survey->mounted == NULL) {
        survey->mounted = mount->point;
    }
    if (candidate.rank > survey->best.rank) {
        survey->best = candidate;
    } else if (candidate.rank == RANK_DATA &&
               !is_same_directory(candidate.path, survey->best.path)) {
        survey->rival = candidate.path;
    }
}

void volume_read_mounts(struct plan *plan, struct mounts *mounts)
{
    const char *path = plan_text(plan, "%s/proc/self/mountinfo", plan->root);
    FILE *file = fopen(path, "re");
    char *text = NULL;
    size_t capacity = 0;
    ssize_t length = file != NULL ? getdelim(&text, &capacity, '\0', file) : -1;
    if (length <= 0 || mounts_parse((struct view){(const uint8_t *)text, (size_t)length},
                                    &plan->arena, mounts) != STATUS_OK) {
        log_warn(PLAN_LOG, "Cannot read %s, so no volume is detected.", path);
    }
    free(text);
    if (file != NULL) {
        (void)fclose(file);
    }
}

static struct survey survey_mounts(struct plan *plan)
{
    struct survey survey = {0};
    volume_read_mounts(plan, &survey.mounts);
    for (size_t i = 0; i < sizeof known_paths / sizeof *known_paths; i++) {
        const char *pattern = plan_text(plan, "%s%s", plan->root, known_paths[i].pattern);
        for (size_t k = 0; k < survey.mounts.count; k++) {
            if (fnmatch(pattern, survey.mounts.items[k].point, FNM_PATHNAME) == 0) {
                consider(plan, &known_paths[i], &survey.mounts.items[k], &survey);
            }
        }
    }
    assert((survey.best.rank == RANK_NONE) == (survey.best.path == NULL));
    return survey;
}

/* The mount of a path that may be relative, lead through links, or not exist yet. */
static const struct mount *mount_of(const struct mounts *mounts, const char *path)
{
    char *copy = memory_copy_text(path);
    char *existing = copy;
    char *real = realpath(existing, NULL);
    while (real == NULL && strcmp(existing, ".") != 0 && strcmp(existing, "/") != 0) {
        existing = dirname(existing);
        real = realpath(existing, NULL);
    }
    const struct mount *mount = real != NULL ? mounts_find(mounts, real) : NULL;
    free(real);
    free(copy);
    return mount;
}

/* The user's directory: of several, the one with the metadata log. Null when none is given. */
static const char *given_directory(struct plan *plan, const struct config *config,
                                   struct survey *survey)
{
    if (!plan_is_given(config, CONFIG_LOG_DIRS) && !plan_is_given(config, CONFIG_LOG_DIR)) {
        return NULL;
    }
    uint32_t count = 0;
    const struct view *paths = config_data_directories(config, &count);
    const char *chosen = NULL;
    struct contents best = {0};
    assert(count > 0);
    survey->unreadable = NULL; /* the other mounts do not matter */
    for (uint32_t i = 0; i < count; i++) {
        const char *path = plan_text(plan, "%.*s", (int)paths[i].length, paths[i].data);
        const struct contents found = inspect(survey, path);
        if (chosen == NULL || found.state.has_data ||
            (!best.state.is_formatted && !best.is_kafkas && found.is_kafkas)) {
            chosen = path;
            best = found;
        }
    }
    if (best.state.has_data) {
        survey->unreadable = NULL; /* a secondary directory is only offline */
    }
    return chosen;
}

static bool outlives_container(const struct mount *mount)
{
    return mount != NULL && !mount->is_anonymous && !mount->is_memory;
}

static void log_choice(const struct survey *survey, const char *path)
{
    const struct mount *mount = mount_of(&survey->mounts, path);
    if (outlives_container(mount)) {
        log_info(PLAN_LOG, "Data directory %s is on the volume mounted at %s.", path, mount->point);
    } else if (survey->mounted != NULL && (mount == NULL || mount->point != survey->mounted)) {
        log_warn(PLAN_LOG,
                 "Data directory %s is NOT on the volume mounted at %s, and is lost when "
                 "the container is removed. Stop the broker, move its data into the volume, and "
                 "remove log.dirs (KAFKA_LOG_DIRS) or point it there.",
                 path, survey->mounted);
    } else if (mount != NULL && mount->is_memory) {
        log_warn(PLAN_LOG, "Data directory %s is in memory, and is lost when the container stops.",
                 path);
    } else {
        log_warn(PLAN_LOG,
                 "No volume is mounted for data directory %s: the data is lost when the "
                 "container is removed. Mount a volume at %s to keep it.",
                 path, path);
    }
}

/* Release 0.1.0's image set KAFKA_LOG_DIRS=/data, which won over a file's log.dirs and any
 * log.dir. Its data must not be left behind. */
static bool is_overruled(struct plan *plan, const struct config *config, const char *given,
                         struct survey *survey)
{
    const char *old = plan_text(plan, "%s" IMAGE_VOLUME, plan->root);
    if (config_origin(config, CONFIG_LOG_DIRS) > CONFIG_ORIGIN_FILE || holds_data(survey, given) ||
        !holds_data(survey, old)) {
        return false;
    }
    log_warn(PLAN_LOG,
             "Using %s, which holds data, instead of the configured %s. Set "
             "KAFKA_LOG_DIRS to use another directory.",
             old, given);
    plan->data_path = old;
    return true;
}

/* Whether log.dirs names only new directories that end with the container, although a volume is
 * there for the data. One in memory is meant so, and Kafka's files on the volume may be stale. */
static bool misses_volume(struct plan *plan, const struct config *config, struct survey *survey)
{
    uint32_t count = 0;
    const struct view *paths = config_data_directories(config, &count);
    bool misses = (survey->best.rank == RANK_MOUNTED || survey->best.rank == RANK_DATA) &&
                  survey->foreign == NULL && survey->mounted != NULL &&
                  access(survey->mounted, W_OK) == 0;
    for (uint32_t i = 0; i < count && misses; i++) {
        const char *path = plan_text(plan, "%.*s", VIEW_PRINT(paths[i]));
        const struct mount *mount = mount_of(&survey->mounts, path);
        const struct contents found = inspect(survey, path);
        misses = (mount == NULL || (mount->is_anonymous && !mount->is_memory)) &&
                 !found.state.is_formatted && !found.is_kafkas;
    }
    if (misses) {
        log_warn(PLAN_LOG,
                 "Using %s instead of the configured %.*s, which is on no volume and would be lost "
                 "with the container. Remove log.dirs (KAFKA_LOG_DIRS).",
                 survey->best.path, VIEW_PRINT(paths[0]));
    }
    return misses;
}

static enum status choose_mounted(struct plan *plan, const struct survey *survey)
{
    bool takes_foreign = survey->foreign != NULL && survey->best.rank < RANK_ANONYMOUS_DATA;
    const char *rival = takes_foreign ? survey->other_foreign : survey->rival;
    if (rival != NULL) {
        log_error(PLAN_LOG,
                  "%s and %s both hold a broker's data. Set KAFKA_LOG_DIRS to one of "
                  "them.",
                  takes_foreign ? survey->foreign : survey->best.path, rival);
        return STATUS_INVALID;
    }
    const char *volume = plan_text(plan, "%s" IMAGE_VOLUME, plan->root);
    if (!takes_foreign && survey->occupied != NULL && survey->best.rank < RANK_MOUNTED) {
        log_warn(PLAN_LOG, "Not using %s, which holds other files. KAFKA_LOG_DIRS can name it.",
                 survey->occupied);
    }
    if (takes_foreign) {
        plan->data_path = survey->foreign;
    } else if (survey->best.path != NULL) {
        plan->data_path = survey->best.path;
    } else if (mounts_find(&survey->mounts, volume) == NULL) {
        plan->data_path = volume;
    } else {
        plan->data_path = plan_text(plan, "%s" KAFKA_DATA, plan->root);
    }
    return STATUS_OK;
}

/* The other rules know a directory with data by its cluster id, so it needs one at once. */
static enum status read_identity(struct plan *plan, const struct config *config)
{
    const char *path = plan->data_path;
    struct log_dir_state state;
    bool is_kafkas = false;
    enum status status = log_dir_inspect(path, &state);
    if (status == STATUS_OK && !(state.has_data && state.is_formatted)) {
        status = takeover_applies_to(path, &is_kafkas);
    }
    if (status != STATUS_OK || !is_kafkas) {
        return status == STATUS_OK ? log_dir_read(path, &plan->stored) : status;
    }
    if (!takeover_read_identity(path, &plan->stored)) {
        return STATUS_INVALID;
    }
    plan->has_provisional_id = plan->stored.cluster_id[0] == '\0';
    if (plan->has_provisional_id) {
        snprintf(plan->stored.cluster_id, sizeof plan->stored.cluster_id, "%s",
                 plan_is_given(config, CONFIG_CLUSTER_ID) ? config_string(config, CONFIG_CLUSTER_ID)
                                                          : "unknown");
    }
    return STATUS_OK;
}

enum status volume_choose(struct plan *plan, const struct config *config)
{
    assert(plan->data_path == NULL);
    struct survey survey = survey_mounts(plan);
    const char *given = given_directory(plan, config, &survey);
    bool is_given = given != NULL && !is_overruled(plan, config, given, &survey);
    if (is_given && misses_volume(plan, config, &survey)) {
        given = NULL;
        is_given = false;
    }
    if (survey.unreadable != NULL) {
        log_error(PLAN_LOG, "Cannot read %s, which may hold the broker's data. Check the volume.",
                  survey.unreadable);
        return STATUS_IO;
    }
    enum status status = given == NULL ? choose_mounted(plan, &survey) : STATUS_OK;
    if (status != STATUS_OK) {
        return status;
    }
    if (is_given) {
        plan->data_path = given;
    } else {
        plan_set(plan, CONFIG_LOG_DIRS, plan->data_path);
    }
    bool is_redpandas;
    status = file_exists_in(plan->data_path, "redpanda/controller", &is_redpandas);
    if (status == STATUS_OK && is_redpandas) {
        log_error(PLAN_LOG,
                  "%s holds Redpanda's data, which Ottla cannot read. Use an empty volume.",
                  plan->data_path);
        return STATUS_INVALID;
    }
    status = status == STATUS_OK ? read_identity(plan, config) : status;
    if (status == STATUS_OK) {
        bool is_marked = false;
        status = file_exists_in(plan->data_path, MARK_FILE, &is_marked);
        plan->is_inherited = plan->stored.cluster_id[0] != '\0' && !is_marked;
        plan->is_chosen = given == NULL;
        log_choice(&survey, plan->data_path);
        if (!outlives_container(mount_of(&survey.mounts, plan->data_path)) &&
            !plan_is_given(config, CONFIG_OTTLA_LOG_DIR_EPHEMERAL)) {
            plan_set(plan, CONFIG_OTTLA_LOG_DIR_EPHEMERAL, "true");
        }
    }
    uint32_t count = 0;
    const struct view *paths = is_given ? config_data_directories(config, &count) : NULL;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        if (!view_is(paths[i], plan->data_path)) {
            log_choice(&survey, plan_text(plan, "%.*s", VIEW_PRINT(paths[i])));
        }
    }
    paths = config_list(config, CONFIG_OTTLA_JOURNAL_DIRS, &count);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        const char *path = plan_text(plan, "%.*s", VIEW_PRINT(paths[i]));
        if (!outlives_container(mount_of(&survey.mounts, path))) {
            log_warn(PLAN_LOG,
                     "No volume is mounted for journal directory %s. The broker cannot start "
                     "without its journal, so mount one there.",
                     path);
        }
    }
    return status;
}

enum status volume_mark(struct plan *plan)
{
    if (plan->stored.cluster_id[0] != '\0') {
        return STATUS_OK;
    }
    /* The format step syncs the directory. */
    const char *path = plan_text(plan, "%s/" MARK_FILE, plan->data_path);
    enum status status = file_replace(path, VIEW_EMPTY, false);
    if (status != STATUS_OK) {
        log_error(PLAN_LOG, "Cannot write %s: %s.", path, status_text(status));
    }
    return status;
}
