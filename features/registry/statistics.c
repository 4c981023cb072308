/* Versions are counted at each scrape, so that a reload of the topic counts nothing twice. */
#include "features/registry/statistics.h"

#include <event2/http.h>

#include "io/clock.h"

_Static_assert(SCHEMA_PROTOBUF + 1 == FIGURES_SCHEMA_TYPES, "one count for each type");

void statistics_count(struct statistics *statistics, const struct http_api_call *call)
{
    pthread_mutex_lock(&statistics->lock);
    histogram_add(&statistics->figures.durations, (clock_monotonic_ns() - call->arrival_ns) / 1000);
    statistics->figures.failures += call->status >= HTTP_BADREQUEST;
    pthread_mutex_unlock(&statistics->lock);
}

static void count_catalog(const struct catalog *catalog, struct registry_figures *figures)
{
    *figures = (struct registry_figures){figures->durations, figures->failures, true};
    EACH_HASHED(const struct subject, subject, catalog->subjects) {
        figures->subjects += catalog_version(subject, VERSION_LATEST, false) != NULL;
        EACH_IN(const struct version, version, subject->versions) {
            figures->versions[version->entry->identity.type]++;
            figures->deleted_versions[version->entry->identity.type] += version->is_deleted;
        }
    }
}

struct registry_figures statistics_sample(struct statistics *statistics, struct store *store)
{
    pthread_mutex_lock(&statistics->lock);
    if (atomic_load(&store->synced_ns) != 0 && pthread_rwlock_tryrdlock(&store->image_lock) == 0) {
        count_catalog(&store->image.catalog, &statistics->figures);
        pthread_rwlock_unlock(&store->image_lock);
    }
    const struct registry_figures figures = statistics->figures;
    pthread_mutex_unlock(&statistics->lock);
    return figures;
}
