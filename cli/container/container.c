/* Runs the image's rules in order: variables, properties file, volume, derived settings, owner. */
#include "cli/container/container.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/config_file.h"
#include "cli/format.h"
#include "cli/container/bitnami.h"
#include "cli/container/early_users.h"
#include "cli/container/families.h"
#include "cli/container/health.h"
#include "cli/container/node_password.h"
#include "cli/container/owner.h"
#include "cli/container/rendered.h"
#include "cli/container/rules.h"
#include "cli/container/startup.h"
#include "cli/container/unmet.h"
#include "cli/container/variables.h"
#include "cli/container/volume.h"
#include "cli/container/zookeeper/meeting.h"
#include "cli/takeover.h"
#include "io/random.h"
#include "storage/dirs/previous_cluster.h"

struct container {
    enum container_purpose purpose;
    struct plan plan;
    const struct config_sources *sources;
    struct manifest manifest;
    int health_file;
    struct member *member; /* null unless the cluster meets in ZooKeeper */
};

/* Where stacks mount or edit a broker's properties. The image's own copies have no settings. */
static const char *const properties_paths[] = {
    "/mnt/shared/config/server.properties",
    "/bitnami/kafka/config/server.properties",
    "/opt/bitnami/kafka/config/server.properties",
    "/opt/kafka/config/server.properties",
    "/opt/kafka/config/kraft/server.properties",
    "/kafka/config/server.properties",
    "/etc/kafka/kafka.properties",
    "/etc/kafka/server.properties",
    "/etc/kafka/kraft/server.properties",
};

struct container *container_open(enum container_purpose purpose)
{
    if (variable_image_root() == NULL) {
        return NULL;
    }
    struct container *container = memory_new_zero(1, sizeof *container);
    container->purpose = purpose;
    arena_init(&container->plan.arena, SIZE_MAX / 2);
    container->plan.root = plan_text(&container->plan, "%s", variable_image_root());
    container->health_file = purpose == CONTAINER_SERVE ? health_begin(container->plan.root) : -1;
    return container;
}

static bool has_settings(struct plan *plan, const char *path)
{
    return !config_file_is_absent(path) && !rendered_is_blank(plan, path);
}

static const char *find_properties(struct plan *plan)
{
    variable_fill("OTTLA_MOUNTED_CONF_DIR", variable("KAFKA_MOUNTED_CONF_DIR"));
    const char *directory = variable("OTTLA_MOUNTED_CONF_DIR");
    const char *path = plan_text(plan, "%s/server.properties", directory != NULL ? directory : "");
    if (directory != NULL && has_settings(plan, path)) {
        return path;
    }
    for (size_t i = 0; i < sizeof properties_paths / sizeof *properties_paths; i++) {
        path = plan_text(plan, "%s%s", plan->root, properties_paths[i]);
        if (has_settings(plan, path)) {
            return path;
        }
    }
    return NULL;
}

/* Strimzi's image works in /opt/kafka, so its stacks name their files relative to that. */
static const char *resolve_relative(struct plan *plan, const char *path)
{
    if (path == NULL || *path == '/' || has_settings(plan, path)) {
        return path;
    }
    const char *home = plan_text(plan, "%s/opt/kafka", plan->root);
    const char *mounted = plan_text(plan, "%s/%s", home, path);
    if (!has_settings(plan, mounted)) {
        return path;
    }
    if (config_file_is_absent(path) && chdir(home) != 0) {
        log_warn(PLAN_LOG, "Cannot change to %s, so relative paths in %s may fail.", home, path);
    }
    return mounted;
}

enum status container_prepare(struct container *container, struct config_sources *sources)
{
    assert(container != NULL && container->sources == NULL);
    if (container->purpose == CONTAINER_SERVE) {
        rendered_write(&container->plan);
    }
    sources->file_path = resolve_relative(&container->plan, sources->file_path);
    if (sources->file_path == NULL || rendered_is_blank(&container->plan, sources->file_path)) {
        sources->file_path = find_properties(&container->plan);
    }
    if (sources->file_path != NULL) {
        rendered_prefer_edits(&container->plan, sources->file_path);
    }
    enum status status = variables_normalize(&container->plan);
    sources->environment = environ;
    container->sources = sources;
    return status;
}

static enum status reload(struct container *container, struct config **config)
{
    struct plan *plan = &container->plan;
    struct config_sources sources = *container->sources;
    int given = sources.override_count;
    sources.override_count += plan->setting_count;
    const char **overrides =
        arena_require(&plan->arena, (size_t)sources.override_count + 1, sizeof *overrides);
    for (int i = 0; i < sources.override_count; i++) {
        overrides[i] = i < given ? sources.overrides[i] : plan->settings[i - given];
    }
    sources.overrides = overrides;
    struct config *effective = NULL;
    char why[CONFIG_WHY_BYTES];
    enum status status = config_load(&sources, &effective, why);
    if (status != STATUS_OK) {
        log_error("config", "%s", why);
        return status;
    }
    config_free(*config);
    *config = effective;
    return STATUS_OK;
}

enum status container_configure(struct container *container, struct container_rule *rule,
                                struct config **config)
{
    struct plan *plan = &container->plan;
    assert(container->sources != NULL && *config != NULL);
    if (container->sources->file_path != NULL) {
        log_info(PLAN_LOG, "Reading %s; the environment overrides it.",
                 container->sources->file_path);
    }
    enum status status = volume_choose(plan, *config);
    status = status == STATUS_OK ? unmet_check(plan, *config) : status;
    if (status == STATUS_OK && rule != NULL) {
        status = rule->apply(rule, plan, *config) ? reload(container, config) : STATUS_INVALID;
    }
    if (status == STATUS_OK) {
        status = meeting_prepare(plan, *config, &container->member);
    }
    if (status == STATUS_OK && families_derive_confluent_local(plan, *config)) {
        status = reload(container, config);
    }
    if (status == STATUS_OK) {
        rules_derive(plan, *config);
        status = reload(container, config);
    }
    if (status == STATUS_OK && plan->is_bitnami) {
        status = bitnami_derive(plan, *config, container->purpose == CONTAINER_SERVE);
        status = status == STATUS_OK ? reload(container, config) : status;
    }
    if (container->purpose == CONTAINER_SERVE) {
        early_users_take(plan);
    }
    if (status == STATUS_OK && container->member != NULL) {
        status =
            meeting_hold(plan, *config, container->member, container->purpose == CONTAINER_SERVE);
        status = status == STATUS_OK ? reload(container, config) : status;
    }
    /* Before the change of user, since only root may be able to read a password file. */
    if (status == STATUS_OK && container->purpose == CONTAINER_SERVE &&
        !startup_load_manifest(plan, *config, &container->manifest)) {
        status = STATUS_INVALID;
    }
    if (status == STATUS_OK && container->purpose != CONTAINER_INSPECT) {
        status = owner_become(plan, *config, container->health_file);
        status = status == STATUS_OK ? previous_cluster_finish(plan->data_path) : status;
        status = status == STATUS_OK ? volume_mark(plan) : status;
        status = status == STATUS_OK ? node_password_save(plan) : status;
    }
    if (status == STATUS_OK && container->purpose == CONTAINER_SERVE && rule != NULL) {
        status = rule->save(rule, plan) ? STATUS_OK : STATUS_IO;
    }
    return status;
}

const char *container_cluster_id(const struct container *container, const struct config *config,
                                 const char *wanted)
{
    const char *stored = container != NULL ? container->plan.stored.cluster_id : "";
    assert(wanted != NULL);
    return stored[0] != '\0' && rules_is_only_controller(config) ? stored : wanted;
}

/* A dynamic quorum (KIP-853) and the first SCRAM users need a formatted directory, which the images
 * create. Otherwise the broker formats its directory itself. */
static int format_if_needed(struct container *container, const struct config *config)
{
    const struct plan *plan = &container->plan;
    if (plan->stored.cluster_id[0] != '\0') {
        if (plan->user_count > 0) {
            log_info(PLAN_LOG, "SCRAM users are created only with a new volume; change them with "
                               "kafka-configs.");
        }
        return 0;
    }
    bool has_voters = plan_is_given(config, CONFIG_CONTROLLER_QUORUM_VOTERS);
    bool has_servers = plan_is_given(config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS);
    const char *voters = variable("OTTLA_INITIAL_CONTROLLERS");
    char new_id[UUID_TEXT_LENGTH + 1];
    uuid_text(random_uuid(), new_id);
    struct format_settings settings = {
        .cluster_id = plan_is_given(config, CONFIG_CLUSTER_ID)
                          ? config_string(config, CONFIG_CLUSTER_ID)
                          : new_id,
        .users = plan->users,
        .user_count = plan->user_count,
    };
    if ((has_voters || has_servers) && !config_has_role(config, "controller")) {
        return 0;
    }
    if (has_voters || !has_servers) {
        return plan->user_count > 0 ? format_run(config, &settings) : 0;
    }
    settings.voters = voters != NULL ? FORMAT_VOTERS_LISTED : FORMAT_VOTERS_SELF;
    settings.initial_voters = voters;
    return voters != NULL || rules_is_only_controller(config) ? format_run(config, &settings) : 0;
}

int container_take_over(struct container *container, const struct config *config,
                        const struct takeover_options *given)
{
    struct plan *plan = &container->plan;
    struct member *member = container->member;
    struct takeover_options options = *given;
    assert(plan->data_path != NULL);
    if (member != NULL) {
        options.zookeeper = &member->session;
        options.zookeeper_timeout_ms = member->timeout_ms;
    }
    int code = takeover_command(config, options);
    if (code != 0 || options.action != TAKEOVER_START || !plan->has_provisional_id) {
        return code;
    }
    if (log_dir_read(plan->data_path, &plan->stored) != STATUS_OK) {
        return 1;
    }
    if (member != NULL) {
        struct roster known = member_known(member, &plan->arena);
        known.cluster_id = plan->stored.cluster_id;
        member_remember(member, &plan->arena, &known);
    }
    return 0;
}

int container_serve(struct container *container, const struct config *config)
{
    assert(container->purpose == CONTAINER_SERVE && container->plan.data_path != NULL);
    int code = container->member != NULL
                   ? meeting_format(&container->plan, config, container->member)
                   : format_if_needed(container, config);
    fflush(stdout);
    return code != 0 ? code
                     : startup_run_broker(&container->plan, config, &container->manifest,
                                          container->health_file, container->member);
}

void container_close(struct container *container)
{
    if (container == NULL) {
        return;
    }
    if (container->health_file >= 0) {
        close(container->health_file);
    }
    member_release(container->member);
    arena_free(&container->plan.arena);
    free(container);
}

int container_configure_main(int count, char **words)
{
    struct container *container = count == 1 ? container_open(CONTAINER_MAINTAIN) : NULL;
    if (container == NULL) {
        fprintf(stderr, "ottla %s takes no arguments, and runs only in the image.\n", words[0]);
        return 2;
    }
    rendered_write(&container->plan);
    container_close(container);
    return 0;
}

int container_health_main(int count, char **words)
{
    if (count > 1) {
        fprintf(stderr, "ottla: unexpected argument: %s\nSee ottla --help.\n", words[1]);
        return 2;
    }
    const char *root = variable_image_root();
    return health_check(root != NULL ? root : "");
}
