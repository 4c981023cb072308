/* Finds the longest turn of a shard and the longest job of each kind of worker, in CPU time.
 *
 * A thread says what it works on. A turn is named after its longest piece of work. The CPU clock is
 * read at most once in a tick of the kernel, so a figure may include up to that much of earlier
 * work. On a thread that has not started a watch, the functions do nothing. */
#ifndef OTTLA_IO_WORK_WATCH_H
#define OTTLA_IO_WORK_WATCH_H

#include <stddef.h>
#include <stdint.h>

enum { WORK_WATCH_MAX_THREADS = 24 }; /* names of threads; further ones are not watched */

struct longest_work {
    const char *thread;
    const char *name;
    uint64_t cpu_ns;
};

/* Starts to watch the calling thread. Threads of one name share their figure. All names here must
 * outlive the process's threads. */
void work_watch_start(const char *thread);

/* The work from now on. */
void work_watch_name(const char *name);

/* A turn or job has ended. One of 250 ms or more is logged, unless a longer one was recent. */
void work_watch_end(void);

/* The longest of each kind of thread. One that is ten minutes old yields to the next. */
size_t work_watch_read(struct longest_work works[WORK_WATCH_MAX_THREADS]);

#endif
