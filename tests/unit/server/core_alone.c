/* A broker without any feature: core_alone server --override KEY=VALUE.. */
#include <stdio.h>

#include "server/broker.h"

enum { MAX_OVERRIDES = 32 };

int main(int count, char **words)
{
    const char *overrides[MAX_OVERRIDES];
    struct config_sources sources = {.overrides = overrides};
    for (int i = 3; i < count && sources.override_count < MAX_OVERRIDES; i += 2) {
        overrides[sources.override_count++] = words[i];
    }
    struct config *config;
    char why[CONFIG_WHY_BYTES];
    if (config_load(&sources, &config, why) != STATUS_OK) {
        fprintf(stderr, "%s\n", why);
        return 2;
    }
    int code = broker_run(config, &(struct feature_list){0}, NULL);
    config_free(config);
    return code;
}
