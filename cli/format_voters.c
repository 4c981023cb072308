/* Each rule that is broken is one line on standard error. */
#include "cli/format_voters.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "broker/metadata/feature_levels.h"
#include "broker/metadata/format_level.h"
#include "broker/config/endpoint.h"
#include "broker/config/value.h"
#include "broker/quorum/cluster.h"
#include "io/host_name.h"

static bool is_given(const struct config *config, enum config_key key)
{
    uint32_t count;
    config_list(config, key, &count);
    return count > 0;
}

static bool refuse(const char *why)
{
    assert(why[0] != '\0');
    fprintf(stderr, "ottla: %s\n", why);
    return false;
}

/* Where the configuration says who votes, or nobody else is meant, there is nothing to be told. */
static bool check_options(const struct config *config, const struct format_settings *settings,
                          const struct listeners *listeners)
{
    bool is_new =
        settings->voters == FORMAT_VOTERS_SELF || settings->voters == FORMAT_VOTERS_LISTED;
    bool is_controller = config_has_role(config, "controller");
    if (is_new && is_given(config, CONFIG_CONTROLLER_QUORUM_VOTERS)) {
        return refuse("controller.quorum.voters defines a static quorum, which conflicts with "
                      "--standalone and --initial-controllers. Replace it with "
                      "controller.quorum.bootstrap.servers, or format without these options");
    }
    if (settings->voters == FORMAT_VOTERS_SELF && !is_controller) {
        return refuse("--standalone is for controllers, and process.roles has no controller");
    }
    if (settings->voters == FORMAT_VOTERS_LISTED &&
        !is_given(config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS)) {
        return refuse("--initial-controllers needs controller.quorum.bootstrap.servers in the "
                      "properties");
    }
    if (settings->voters == FORMAT_VOTERS_UNTOLD && is_controller &&
        !is_given(config, CONFIG_CONTROLLER_QUORUM_VOTERS) &&
        cluster_asks_others(config, listeners)) {
        return refuse("controller.quorum.voters is not set, so the initial voters are unknown. "
                      "Pass --standalone (the first controller of a new cluster), "
                      "--initial-controllers (a new cluster with several controllers) or "
                      "--no-initial-controllers (this node joins an existing cluster)");
    }
    return true;
}

/* This node alone, at its listener of controllers; its port stays 0 without one. */
static struct quorum_voter find_self(const struct config *config, const struct listeners *listeners,
                                     struct view host_name)
{
    struct quorum_voter self = {.node_id = config_int(config, CONFIG_NODE_ID)};
    assert(host_name.length > 0);
    for (int i = 0; i < listeners->count && self.port == 0; i++) {
        const struct listener *listener = &listeners->items[i];
        bool has_host = listener->advertised_host.data != NULL;
        if (listener->is_controller || listener->hosts_quorum) {
            self.host = has_host ? listener->advertised_host : listener->host;
            self.host =
                self.host.length == 0 || host_is_wildcard(self.host) ? host_name : self.host;
            self.port = has_host && listener->advertised_port != 0 ? listener->advertised_port
                                                                   : listener->port;
        }
    }
    return self;
}

/* Whether none of the voters before it is the same node or directory. */
static bool is_new_among(const struct quorum_list *voters, const struct quorum_voter *voter)
{
    for (int i = 0; i < voters->count; i++) {
        if (voters->voters[i].node_id == voter->node_id ||
            uuid_equal(voters->voters[i].directory_id, voter->directory_id)) {
            return false;
        }
    }
    return true;
}

static bool read_list(const char *text, struct arena *arena, struct quorum_list *voters)
{
    struct view *items = NULL;
    uint32_t count = 0;
    enum status status = config_list_split(view_text(text), arena, &items, &count);
    assert(voters->count == 0 && voters->voters != NULL);
    if (status != STATUS_OK || count == 0 || count > QUORUM_VOTER_LIMIT) {
        return refuse("--initial-controllers names no voters, or too many");
    }
    for (uint32_t i = 0; i < count; i++) {
        struct quorum_voter voter;
        if (!quorum_voter_parse_first(items[i], &voter) || voter.port == 0) {
            fprintf(stderr,
                    "ottla: --initial-controllers: %.*s must look like "
                    "id@host:port:directoryId, with a directory id as random-uuid prints them\n",
                    VIEW_PRINT(items[i]));
            return false;
        }
        if (!is_new_among(voters, &voter)) {
            return refuse("--initial-controllers names a node or a directory twice");
        }
        voters->voters[voters->count++] = voter;
    }
    return true;
}

bool format_find_voters(const struct config *config, const struct format_settings *settings,
                        struct arena *arena, struct quorum_list *voters)
{
    struct listeners listeners;
    struct view why = VIEW_NULL;
    enum status status = listeners_resolve(config, NULL, arena, &listeners, &why);
    voters->voters = arena_take(arena, QUORUM_VOTER_LIMIT, sizeof *voters->voters);
    voters->count = 0;
    if (status != STATUS_OK || voters->voters == NULL) {
        fprintf(stderr, "ottla: %.*s\n", VIEW_PRINT(why));
        return false;
    }
    if (!check_options(config, settings, &listeners)) {
        return false;
    }
    if (settings->voters == FORMAT_VOTERS_LISTED) {
        return read_list(settings->initial_voters, arena, voters);
    }
    if (settings->voters == FORMAT_VOTERS_SELF &&
        is_given(config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS)) {
        char host_name[HOST_NAME_CANONICAL_BYTES];
        host_name_own(host_name);
        voters->voters[0] = find_self(config, &listeners, arena_copy(arena, view_text(host_name)));
        voters->count = 1;
        return voters->voters[0].port != 0 ||
               refuse("--standalone needs a controller listener with a fixed port "
                      "(controller.listener.names)");
    }
    return true;
}

static bool check_feature(const char *text, const struct feature features[FEATURE_COUNT])
{
    const char *mark = strrchr(text, '=');
    struct view name =
        mark == NULL ? VIEW_NULL : (struct view){(const uint8_t *)text, (size_t)(mark - text)};
    int64_t level = -1;
    if (mark == NULL || !config_number_parse(view_text(mark + 1), &level) || level < 0) {
        fprintf(stderr, "ottla: --feature takes name=level, not %s\n", text);
        return false;
    }
    const struct feature *feature = features_find(features, name);
    int64_t fixed = feature == NULL ? 0 : feature->level;
    /* Scripts for Kafka turn the features of transactions and groups off with level 0. */
    if (level < fixed && feature->lowest == 0 && !view_is(name, "kraft.version")) {
        fprintf(stderr,
                "ottla: --feature %s has no effect: the level is %d, and clients of the "
                "older protocols work with it\n",
                text, feature->level);
        return true;
    }
    if (level != fixed) {
        fprintf(stderr, "ottla: --feature %s: %s\n", text,
                feature == NULL ? "this feature is not supported, so its level must be 0"
                : view_is(name, "kraft.version")
                    ? "it is 0 with controller.quorum.voters, and 1 without"
                    : "the only supported level is that of release " FEATURES_RELEASE);
    }
    return level == fixed;
}

/* "4.4" and "4.4.0" are that release too. */
static bool is_release(const char *text)
{
    size_t length = strcspn(FEATURES_RELEASE, "-");
    return strcmp(text, FEATURES_RELEASE) == 0 || (strncmp(text, FEATURES_RELEASE, length) == 0 &&
                                                   (text[length] == '\0' || text[length] == '.'));
}

bool format_check_features(const struct config *config, const struct format_settings *settings)
{
    struct feature features[FEATURE_COUNT];
    bool is_good = settings->release == NULL || is_release(settings->release);
    if (!is_good) {
        fprintf(stderr, "ottla: --release-version %s: only " FEATURES_RELEASE " is supported\n",
                settings->release);
    }
    features_list(!is_given(config, CONFIG_CONTROLLER_QUORUM_VOTERS), FORMAT_LEVEL_LATEST,
                  features);
    for (int i = 0; i < settings->feature_count && is_good; i++) {
        is_good = check_feature(settings->features[i], features);
    }
    assert(settings->feature_count >= 0);
    return is_good;
}
