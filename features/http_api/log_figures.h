/* The offsets and sizes of partitions, as far as their leaders give them in a short time. */
#ifndef OTTLA_FEATURES_HTTP_API_LOG_FIGURES_H
#define OTTLA_FEATURES_HTTP_API_LOG_FIGURES_H

#include "client/admin/offsets.h"
#include "features/http_api/exchange.h"

struct log_figures {
    struct partition_offsets starts;
    struct partition_offsets ends;
    struct partition_offsets sizes;
    struct partition_offsets remote_sizes;
};

/* -1: unknown. */
struct log_figure {
    int64_t start;
    int64_t end;
    int64_t size_bytes;        /* of the leader's replica; it needs Describe on the cluster */
    int64_t remote_size_bytes; /* likewise; -1 also without remote segments */
};

/* Asks for the partitions of the sorted topics. It limits the time of later calls too. */
struct log_figures log_figures_read(struct exchange *exchange, struct topic_infos topics);

/* The figures of one partition. */
struct log_figure log_figure(const struct log_figures *figures, const char *topic,
                             int32_t partition);

#endif
