/* One data directory of a node, with the storage that its partition groups share.
 *
 * server/ owns the parts. A field is set before the shards run and constant afterwards, or is
 * thread-safe. */
#ifndef OTTLA_BROKER_DATA_DIR_H
#define OTTLA_BROKER_DATA_DIR_H

#include "storage/flush/write_pacer.h"

/* The index of the directory that has the metadata log and the node's own files. */
enum { METADATA_DIR = 0 };

struct data_dir {
    struct broker *broker;
    int index; /* in the node's `dirs` */
    struct log_dir *log_dir;
    struct disk_space *disk_space;
    struct journal *journal;
    struct log_writer *writer;
    struct write_pacer pacer;
    _Atomic uint64_t mean_backlog_bytes; /* replica/bypass/run_queue.h */
    struct boot *boot;                   /* what the journal held at startup */
};

#endif
