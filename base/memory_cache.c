/* Stacks of pointers for each size class. Nothing is stored inside a kept piece, so a write after
 * free cannot redirect an allocation. */
#include "base/memory_cache.h"

#include <assert.h>
#include <malloc.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/sanitizer.h"

/* Classes are 16 bytes apart up to 256, and then eight to each power of two. */
enum { LINEAR_STEP = 16, LINEAR_CLASSES = 16, STEP_BITS = 3, CLASS_COUNT = 82 };
enum { THREAD_PIECES = 64, REFILL_BYTES = 128 * 1024, LARGE_BYTES = 8 * 1024 };
enum { PREFETCH_BYTES = 1024, LINE_BYTES = 64 };

struct thread_class {
    size_t count;
    void *pieces[THREAD_PIECES];
};

struct thread_cache {
    size_t bytes;
    struct thread_class classes[CLASS_COUNT];
};

struct depot_class {
    void **pieces;
    size_t count;
    size_t capacity;
    size_t unused; /* the min count since the last trim */
};

static _Thread_local struct thread_cache *own;

static struct {
    pthread_mutex_t lock;
    size_t bytes;
    size_t limit_bytes;
    size_t thread_count;
    struct depot_class classes[CLASS_COUNT];
} depot = {.lock = PTHREAD_MUTEX_INITIALIZER};

static size_t class_bytes(size_t number)
{
    assert(number < CLASS_COUNT);
    if (number <= LINEAR_CLASSES) {
        return number * LINEAR_STEP;
    }
    size_t above = number - LINEAR_CLASSES;
    return ((1U << STEP_BITS) + above % (1U << STEP_BITS)) << (above / (1U << STEP_BITS) + 5);
}

/* The largest class of at most this size. */
static size_t class_within(size_t size)
{
    if (size < (size_t)LINEAR_CLASSES * LINEAR_STEP) {
        return size / LINEAR_STEP;
    }
    size_t power = 63 - (size_t)__builtin_clzl(size);
    return LINEAR_CLASSES + ((power - 9) << STEP_BITS) + (size >> (power - STEP_BITS));
}

/* The depot's lock is held. False if the depot is full. */
static bool deposit(size_t number, void *piece)
{
    struct depot_class *class = &depot.classes[number];
    /* Log tails free their chunks in bursts, which must leave room for the pieces of requests. */
    size_t limit = class_bytes(number) > LARGE_BYTES ? depot.limit_bytes / 2 : depot.limit_bytes;
    if (depot.bytes + class_bytes(number) > limit) {
        return false;
    }
    if (class->count == class->capacity) {
        size_t capacity = class->capacity * 2 + THREAD_PIECES;
        void **pieces = realloc(class->pieces, capacity * sizeof *pieces);
        if (pieces == NULL) {
            return false;
        }
        class->pieces = pieces;
        class->capacity = capacity;
    }
    class->pieces[class->count++] = piece;
    depot.bytes += class_bytes(number);
    return true;
}

/* Moves the oldest pieces of a class to the depot, and frees those that it has no room for. */
static void spill(size_t number, size_t count)
{
    struct thread_class *class = &own->classes[number];
    size_t kept = 0;
    assert(count <= class->count);
    pthread_mutex_lock(&depot.lock);
    while (kept < count && deposit(number, class->pieces[kept])) {
        kept++;
    }
    pthread_mutex_unlock(&depot.lock);
    for (size_t i = kept; i < count; i++) {
        free(class->pieces[i]);
    }
    class->count -= count;
    memmove(class->pieces, class->pieces + count, class->count * sizeof class->pieces[0]);
    own->bytes -= count * class_bytes(number);
}

static void refill(size_t number)
{
    struct thread_class *class = &own->classes[number];
    struct depot_class *source = &depot.classes[number];
    size_t size = class_bytes(number);
    size_t count =
        own->bytes + REFILL_BYTES > MEMORY_CACHE_THREAD_MAX_BYTES ? 1 : REFILL_BYTES / size;
    assert(class->count == 0 && count > 0);
    count = count < THREAD_PIECES / 2 ? count : THREAD_PIECES / 2;
    pthread_mutex_lock(&depot.lock);
    count = count < source->count ? count : source->count;
    source->count -= count;
    source->unused = source->unused < source->count ? source->unused : source->count;
    depot.bytes -= count * size;
    for (; class->count < count; class->count++) {
        class->pieces[class->count] = source->pieces[source->count + class->count];
    }
    pthread_mutex_unlock(&depot.lock);
    own->bytes += count * size;
}

bool memory_cache_serves(size_t size)
{
    return own != NULL && size <= MEMORY_CACHE_PIECE_MAX_BYTES;
}

void *memory_cache_take(size_t *size)
{
    assert(*size > 0);
    if (!memory_cache_serves(*size)) {
        return NULL;
    }
    size_t number = class_within(*size - 1) + 1;
    struct thread_class *class = &own->classes[number];
    *size = class_bytes(number);
    if (class->count == 0) {
        refill(number);
    }
    if (class->count == 0) {
        return NULL;
    }
    own->bytes -= *size;
    /* With thousands of requests in flight, the next piece has left the CPU's caches. */
    for (size_t at = 0; class->count > 1 && at < *size && at < PREFETCH_BYTES; at += LINE_BYTES) {
        __builtin_prefetch((char *)class->pieces[class->count - 2] + at, 1);
    }
    return class->pieces[--class->count];
}

bool memory_cache_keep(void *memory)
{
    size_t number = own != NULL ? class_within(malloc_usable_size(memory)) : 0;
    if (number == 0 || number >= CLASS_COUNT) {
        return false;
    }
    struct thread_class *class = &own->classes[number];
    assert(class->count < THREAD_PIECES);
    class->pieces[class->count++] = memory;
    own->bytes += class_bytes(number);
    if (class->count == THREAD_PIECES || own->bytes > MEMORY_CACHE_THREAD_MAX_BYTES) {
        spill(number, (class->count + 1) / 2);
    }
    return true;
}

void memory_cache_set_limit(size_t bytes)
{
    pthread_mutex_lock(&depot.lock);
    depot.limit_bytes = bytes;
    pthread_mutex_unlock(&depot.lock);
}

void memory_cache_start(void)
{
    assert(own == NULL && class_bytes(CLASS_COUNT - 1) == MEMORY_CACHE_PIECE_MAX_BYTES);
    own = HAS_ADDRESS_SANITIZER ? NULL : calloc(1, sizeof *own);
    pthread_mutex_lock(&depot.lock);
    depot.thread_count++;
    pthread_mutex_unlock(&depot.lock);
}

void memory_cache_flush(void)
{
    for (size_t number = 1; own != NULL && number < CLASS_COUNT; number++) {
        if (own->classes[number].count > 0) {
            spill(number, own->classes[number].count);
        }
    }
    assert(own == NULL || own->bytes == 0);
}

void memory_cache_trim(bool all)
{
    for (size_t number = 1; number < CLASS_COUNT; number++) {
        struct depot_class *class = &depot.classes[number];
        pthread_mutex_lock(&depot.lock);
        size_t count = all ? class->count : class->unused;
        assert(count <= class->count);
        for (size_t i = 0; i < count; i++) {
            free(class->pieces[--class->count]);
        }
        depot.bytes -= count * class_bytes(number);
        class->unused = class->count;
        if (class->count == 0) {
            free(class->pieces);
            *class = (struct depot_class){0};
        }
        pthread_mutex_unlock(&depot.lock);
    }
}

void memory_cache_stop(void)
{
    memory_cache_flush();
    free(own);
    own = NULL;
    pthread_mutex_lock(&depot.lock);
    assert(depot.thread_count > 0);
    bool is_last = --depot.thread_count == 0;
    pthread_mutex_unlock(&depot.lock);
    if (is_last) {
        memory_cache_trim(true);
    }
}

size_t memory_cache_depot_bytes(void)
{
    pthread_mutex_lock(&depot.lock);
    size_t bytes = depot.bytes;
    pthread_mutex_unlock(&depot.lock);
    return bytes;
}
