/* GET /metrics, on the HTTP thread. One scrape runs at a time, and requests that arrive meanwhile
 * share its result. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_SCRAPER_H
#define OTTLA_FEATURES_HTTP_METRICS_SCRAPER_H

#include <stdbool.h>

struct broker;
struct event_base;
struct evhttp_request;
struct http_connections;
struct scraper;

/* Results that slow readers may hold in memory; beyond that a request gets status 503. */
enum { SCRAPER_MAX_RESULTS = 4 };

/* The sources of a port's metrics. They must outlive the scraper's requests. */
struct scrape_sources {
    const struct http_api *registry_api;
    void *registry;
    struct jmx_exporter *exporter; /* may be null */
    bool is_exporter_only; /* its series replace the node's own, except those of the process */
    const struct service_memory *memory;
};

/* Null if the process is out of file descriptors. */
struct scraper *scraper_new(struct broker *broker, struct event_base *base,
                            struct http_connections *connections, struct scrape_sources sources);

/* Responds now or when the scrape is complete. Without `shows_names` it gets only totals. */
void scraper_request(struct scraper *scraper, struct evhttp_request *request, bool shows_names);

/* After the connections and the broker's shards are gone, before the event base. Null is
 * allowed. */
void scraper_free(struct scraper *scraper);

#endif
