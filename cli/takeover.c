/* The takeover gets a dynamic quorum's voter from the code of `ottla format --standalone`. */
#include "cli/takeover.h"

#include <assert.h>

#include "broker/config/key_status.h"
#include "server/broker.h"
#include "server/feature_list.h"
#include "cli/format_voters.h"

static bool check_start(const struct config *config, bool binds_ports)
{
    return broker_check_start(config, &all_features, binds_ports);
}

static bool find_voters(const struct config *config, struct arena *arena,
                        struct quorum_list *voters)
{
    uint32_t fixed;
    uint32_t servers;
    config_list(config, CONFIG_CONTROLLER_QUORUM_VOTERS, &fixed);
    config_list(config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &servers);
    const struct format_settings standalone = {.voters = FORMAT_VOTERS_SELF};
    assert(voters->count == 0);
    return fixed > 0 || servers == 0 || format_find_voters(config, &standalone, arena, voters);
}

int takeover_command(const struct config *config, struct takeover_options options)
{
    bool is_pending = false;
    if (options.action <= TAKEOVER_RUN && takeover_is_pending(config, &is_pending) != STATUS_OK) {
        return 1;
    }
    /* Kafka keeps its data if Ottla would not start with these settings. */
    if (is_pending && !broker_accepts_keys(config)) {
        return 1;
    }
    if (is_pending && options.action == TAKEOVER_RUN) {
        config_log_notes(config); /* as a start does */
    }
    options.find_voters = find_voters;
    options.check_start = check_start;
    return takeover_run(config, &options) ? 0 : 1;
}
