/* The one list of features. Without this file, the core links and runs alone. */
#include "server/feature_list.h"

#include "features/all.h"
#include "features/http_api/api.h"
#include "features/registry/registry.h"
#include "features/rest_proxy/proxy.h"

static const struct node_feature *const items[] = {
    &http_feature,        &backup_feature, &balance_feature, &mirror_feature,
    &consumption_feature, &queues_feature, &mqtt_feature,
};

static const struct http_services http_services = {{&json_api, &registry_api, &rest_proxy_api}};

const struct feature_list all_features = {items, sizeof items / sizeof(void *), &http_services};
